/*
 * node_query_relay: "NODE n ms command..." runs a command on another node,
 * which the client may be unable to reach.  Each query has its own connection,
 * and fails with NOANSWER after the timeout.
 */

#include <stdlib.h>

#include "serve.h"
#include "lib/base/exits.h"

/* Each query needs a descriptor, so allow one for this many connections. */
#define CONNS_PER_QUERY	16

struct node_query {
	/* Callbacks cast this member to its struct, so it must be first. */
	struct call call;
	struct slot *slot;
	uv_timer_t timer;
};

static size_t queries_cnt;

static void
free_query(uv_handle_t *h)
{
	free(h->data);
}

static void
finish_query(struct node_query *query)
{
	queries_cnt--;
	call_close(&query->call);
	uv_close((uv_handle_t *)&query->timer, free_query);
}

static void
relay_answer_to_client(struct call *call, const unsigned char *data, size_t len)
{
	struct node_query *query = (struct node_query *)call;

	slot_reply(query->slot, data, len);
	finish_query(query);
}

static void
reply_no_answer(struct call *call, const char *why)
{
	struct node_query *query = (struct node_query *)call;
	char text[64];

	(void)why;
	(void)snprintf(text, sizeof(text), "NOANSWER from n%llu",
	    (unsigned long long)call->to);
	slot_reply_error(query->slot, text);
	finish_query(query);
}

static void
on_query_timeout(uv_timer_t *t)
{
	reply_no_answer(t->data, "timeout");
}

void
node_query_start(struct node *node, struct conn *conn, uint64_t to, uint64_t ms,
    const struct buf *command)
{
	struct node_query *query;

	if (queries_cnt * CONNS_PER_QUERY >= node->conns_max) {
		conn_reply_error(conn, "BUSY too many requests are waiting");
		return;
	}
	query = node_alloc(sizeof(*query));
	queries_cnt++;
	query->slot = slot_new(conn);
	slot_mark_blocked(query->slot, NULL, NULL);
	query->call.to = to;
	query->call.urgent = true;
	query->call.answer = relay_answer_to_client;
	query->call.ended = reply_no_answer;
	(void)uv_timer_init(node->loop, &query->timer);
	query->timer.data = query;
	if (!call_open(&query->call, &node->peers, to)) {
		reply_no_answer(&query->call, "no connection");
		return;
	}
	call_send(&query->call, command);
	(void)uv_timer_start(&query->timer, on_query_timeout, ms, 0);
}
