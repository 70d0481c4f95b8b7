/*
 * multi: WATCH, MULTI and EXEC.  The client's node collects the transaction,
 * and the leader gets it as one command.  So a watch outlasts a change of the
 * leader.
 */

#include <string.h>

#include "serve.h"

static void
forget(struct conn *c)
{
	buf_release(&c->multi.txn.body);
	c->multi = (struct multi){ 0 };
}

/*
 * A client that sends EXEC without waiting for this answer must not write
 * unguarded.
 */
static void
on_stamps(struct slot *s, struct resp_arg *reply)
{
	struct conn *c = s->conn;
	const char *error;

	if (c == NULL)
		return;
	c->paused = false;
	error = fsm_txn_watch(&c->multi.txn, reply, c->multi.asked_cnt);
	c->multi.unguarded |= error != NULL;
	if (reply->data[0] != '-')
		*reply = resp_word(
		    error == NULL ? "+OK\r\n" : "-" FSM_TXN_TOOBIG "\r\n");
	forward_explain(s, reply);
}

void
multi_watch(const struct request *q)
{
	struct conn *c = q->conn;
	static struct resp_arg words[RESP_ARGS_MAX];

	if (c->multi.open) {
		conn_text(c, "-ERR WATCH inside MULTI is not allowed\r\n");
		return;
	}
	memcpy(words, q->argv, q->argc * sizeof(*q->argv));
	words[0] = resp_word(FSM_STAMP);
	c->multi.asked_cnt = q->argc - 1;
	c->multi.watching = c->paused = true;
	forward_for(c, words, q->argc, on_stamps);
}

void
multi_begin(const struct request *q)
{
	struct conn *c = q->conn;

	conn_text(c,
	    c->multi.open ? "-ERR MULTI calls can not be nested\r\n" :
	    "+OK\r\n");
	c->multi.open = true;
}

void
multi_exec(const struct request *q)
{
	struct conn *c = q->conn;
	struct fsm_txn_request r;

	if (!c->multi.open) {
		conn_error(c, "ERR EXEC without MULTI");
		return;
	}
	if (c->multi.spoiled) {
		conn_error(c,
		    "EXECABORT Transaction discarded because of previous "
		    "errors.");
	} else if (c->multi.unguarded) {
		conn_text(c, FSM_TXN_CHANGED);
	} else {
		fsm_txn_build_request(&c->multi.txn, &r);
		forward_for(c, r.argv, r.argc, forward_explain);
	}
	forget(c);
}

/* DISCARD, and UNWATCH outside MULTI */
void
multi_discard(const struct request *q)
{
	struct conn *c = q->conn;

	if (!c->multi.open && resp_is(q->argv, "DISCARD")) {
		conn_error(c, "ERR DISCARD without MULTI");
		return;
	}
	forget(c);
	conn_text(c, "+OK\r\n");
}

void
multi_queue(const struct request *q)
{
	const char *error;

	if (q->command != NULL && (q->command->flags & RUNS_SCRIPT) != 0)
		error = "ERR a transaction cannot contain scripts; use a "
		    "pipeline without MULTI";
	else
		error = fsm_txn_add(&q->conn->multi.txn, q->argv, q->argc);
	if (error != NULL)
		conn_error(q->conn, error);
	else
		conn_text(q->conn, "+QUEUED\r\n");
}
