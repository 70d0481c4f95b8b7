/*
 * multi: WATCH, MULTI and EXEC.  The client's node collects the transaction,
 * and the leader gets it as one command.  So a watch outlasts a change of the
 * leader.
 */

#include <string.h>

#include "serve.h"

static void
reset_transaction(struct conn *conn)
{
	buf_release(&conn->multi.txn.body);
	conn->multi = (struct multi){ 0 };
}

/* If WATCH fails, the EXEC must fail too: the client may have pipelined it. */
static void
on_watch_reply(struct slot *slot, struct resp_arg *reply)
{
	struct conn *conn = slot->conn;
	const char *error;

	if (conn == NULL)
		return;
	conn->paused = false;
	error = fsm_txn_watch(&conn->multi.txn, reply, conn->multi.asked_cnt);
	conn->multi.watch_failed |= error != NULL;
	if (reply->data[0] != '-')
		*reply = resp_str_arg(
		    error == NULL ? "+OK\r\n" : "-" FSM_TXN_TOOBIG "\r\n");
	forward_advise_upgrade(slot, reply);
}

void
multi_watch(const struct request *request)
{
	struct conn *conn = request->conn;
	static struct resp_arg words[RESP_ARGS_MAX];

	if (conn->multi.open) {
		conn_reply_raw(conn,
		    "-ERR WATCH inside MULTI is not allowed\r\n");
		return;
	}
	memcpy(words, request->argv, request->argc * sizeof(*request->argv));
	words[0] = resp_str_arg(FSM_STAMP);
	conn->multi.asked_cnt = request->argc - 1;
	conn->multi.watching = conn->paused = true;
	forward_other_command(conn, words, request->argc, on_watch_reply);
}

void
multi_begin(const struct request *request)
{
	struct conn *conn = request->conn;

	conn_reply_raw(conn,
	    conn->multi.open ? "-ERR MULTI calls can not be nested\r\n" :
	    "+OK\r\n");
	conn->multi.open = true;
}

void
multi_exec(const struct request *request)
{
	struct conn *conn = request->conn;
	struct fsm_txn_request packed;

	if (!conn->multi.open) {
		conn_reply_error(conn, "ERR EXEC without MULTI");
		return;
	}
	if (conn->multi.has_error) {
		conn_reply_error(conn,
		    "EXECABORT Transaction discarded because of previous "
		    "errors.");
	} else if (conn->multi.watch_failed) {
		conn_reply_raw(conn, FSM_TXN_CHANGED);
	} else {
		fsm_txn_build_request(&conn->multi.txn, &packed);
		forward_other_command(conn, packed.argv, packed.argc,
		    forward_advise_upgrade);
	}
	reset_transaction(conn);
}

/* Run DISCARD, or UNWATCH outside MULTI. */
void
multi_discard(const struct request *request)
{
	struct conn *conn = request->conn;

	if (!conn->multi.open && resp_is(request->argv, "DISCARD")) {
		conn_reply_error(conn, "ERR DISCARD without MULTI");
		return;
	}
	reset_transaction(conn);
	conn_reply_raw(conn, "+OK\r\n");
}

void
multi_queue(const struct request *request)
{
	const char *error;

	if (request->command != NULL &&
	    (request->command->flags & RUNS_SCRIPT) != 0)
		error = "ERR a transaction cannot contain scripts; use a "
		    "pipeline without MULTI";
	else
		error = fsm_txn_add(&request->conn->multi.txn, request->argv,
		    request->argc);
	if (error != NULL)
		conn_reply_error(request->conn, error);
	else
		conn_reply_raw(request->conn, "+QUEUED\r\n");
}
