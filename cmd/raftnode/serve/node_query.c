/*
 * node_query: what a client wants to know of another node, which it may not be
 * able to reach itself: NODE n ms command...  The node is asked over a
 * connection of its own; one that does not answer in time is said to have given
 * no answer.
 */

#include <stdlib.h>

#include "serve.h"
#include "lib/base/exits.h"

#define CONNS_PER_RELAY	16	/* each relay takes a descriptor, too */

struct relay {
	struct call call;	/* must be first */
	struct slot *slot;
	uv_timer_t timer;
};

static size_t relays_cnt;

static void
on_closed(uv_handle_t *h)
{
	free(h->data);
}

static void
leave(struct relay *r)
{
	relays_cnt--;
	call_end(&r->call);
	uv_close((uv_handle_t *)&r->timer, on_closed);
}

static void
on_answer(struct call *c, const unsigned char *data, size_t len)
{
	struct relay *r = (struct relay *)c;

	slot_reply(r->slot, data, len);
	leave(r);
}

static void
on_ended(struct call *c, const char *why)
{
	struct relay *r = (struct relay *)c;
	char text[64];

	(void)why;
	(void)snprintf(text, sizeof(text), "NOANSWER from n%llu",
	    (unsigned long long)c->to);
	slot_error(r->slot, text);
	leave(r);
}

static void
on_timer(uv_timer_t *t)
{
	on_ended(t->data, "timeout");
}

void
relay_add(struct node *n, struct conn *c, uint64_t to, uint64_t ms,
    const struct buf *command)
{
	struct relay *r;

	if (relays_cnt * CONNS_PER_RELAY >= n->conns_max) {
		conn_error(c, "BUSY too many requests are waiting");
		return;
	}
	r = node_alloc(sizeof(*r));
	relays_cnt++;
	r->slot = slot_new(c);
	slot_waits(r->slot, NULL, NULL);
	r->call.to = to;
	r->call.urgent = true;
	r->call.answer = on_answer;
	r->call.ended = on_ended;
	(void)uv_timer_init(n->loop, &r->timer);
	r->timer.data = r;
	if (!call_begin(&r->call, &n->peers, to)) {
		on_ended(&r->call, "no connection");
		return;
	}
	call_send(&r->call, command);
	(void)uv_timer_start(&r->timer, on_timer, ms, 0);
}
