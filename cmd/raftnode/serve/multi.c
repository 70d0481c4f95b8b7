/*
 * multi: WATCH, MULTI and EXEC.  The client's node collects the transaction, and the leader
 * gets it as one command.  So a watch outlasts a change of the leader.
 */

#include <string.h>

#include "serve.h"

static void
forget(struct conn *c)
{
	buf_release(&c->multi.txn.body);
	c->multi = (struct multi){ 0 };
}

/* A client that sends EXEC without waiting for this answer must not write unguarded. */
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
		*reply = resp_word(error == NULL ? "+OK\r\n" : "-" FSM_TXN_TOOBIG "\r\n");
	forward_explain(s, reply);
}

static void
do_watch(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	static struct resp_arg words[RESP_ARGS_MAX];

	if (c->multi.open) {
		conn_text(c, "-ERR WATCH inside MULTI is not allowed\r\n");
		return;
	}
	memcpy(words, argv, argc * sizeof(*argv));
	words[0] = resp_word(FSM_STAMP);
	c->multi.asked_cnt = argc - 1;
	c->multi.watching = c->paused = true;
	forward_for(c, words, argc, false, on_stamps);
}

static void
do_multi(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argv;
	(void)argc;
	conn_text(c, c->multi.open ? "-ERR MULTI calls can not be nested\r\n" : "+OK\r\n");
	c->multi.open = true;
}

static void
do_exec(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct fsm_txn_request r;

	(void)argv;
	(void)argc;
	if (!c->multi.open) {
		conn_error(c, "ERR EXEC without MULTI");
		return;
	}
	if (c->multi.spoiled) {
		conn_error(c, "EXECABORT Transaction discarded because of previous errors.");
	} else if (c->multi.unguarded) {
		conn_text(c, FSM_TXN_CHANGED);
	} else {
		fsm_txn_request(&c->multi.txn, &r);
		forward_for(c, r.argv, r.argc, c->multi.txn.writes, forward_explain);
	}
	forget(c);
}

/* DISCARD, and UNWATCH outside MULTI */
static void
do_discard(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argc;
	if (!c->multi.open && resp_is(argv, "DISCARD")) {
		conn_error(c, "ERR DISCARD without MULTI");
		return;
	}
	forget(c);
	conn_text(c, "+OK\r\n");
}

const struct verb multi_verbs[] = {
	{ "MULTI", 1, 1, do_multi },
	{ "EXEC", 1, 1, do_exec },
	{ "WATCH", 2, RESP_ARGS_MAX, do_watch },
	{ "UNWATCH", 1, 1, do_discard },
	{ "DISCARD", 1, 1, do_discard },
	{ NULL, 0, 0, NULL }
};

bool
multi_queues(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	const char *error;

	if (!c->multi.open || resp_is(argv, "EXEC") || resp_is(argv, "DISCARD") ||
	    resp_is(argv, "MULTI") || resp_is(argv, "WATCH") || resp_is(argv, "QUIT"))
		return false;
	if (resp_is(argv, "EVAL") || resp_is(argv, "EVALSHA"))
		conn_error(c, "ERR a transaction cannot contain scripts; use a pipeline "
		    "without MULTI");
	else if ((error = fsm_txn_add(&c->multi.txn, argv, argc)) != NULL)
		conn_error(c, error);
	else
		conn_text(c, "+QUEUED\r\n");
	return true;
}
