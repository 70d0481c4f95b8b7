/*
 * reset: what happens once.  A reset or a half-close is drawn anew each
 * time it is asked for, so its number on the link is part of the decision.
 */

#include <inttypes.h>

#include "inside.h"

struct ending {
	const struct netctl *c;
	struct fault_hits hits;
};

static bool
is_chosen(struct net *n, struct ending *e, struct flow *d,
    enum fault_kind k)
{
	uint64_t number = d->link->fault[k].events;

	if (e->c->count > 0 && e->hits.conns >= e->c->count)
		return false;
	if (e->c->p < 1 && rand_draw_unit(rand_mix_number(flow_make_rand_key(n,
	    d, fault_names[k]), number)) >= e->c->p)
		return false;
	e->hits.conns++;
	if (e->c->p < 1 || e->c->count > 0)
		flow_log_hit(d, k, number);
	fault_count_effect(n, d->link, k);
	fault_note_change(n);
	return true;
}

static void
reset_one(struct net *n, struct link *l, void *arg)
{
	struct ending *e = arg;
	enum fault_kind k = e->c->chaos ? FAULT_CHAOS_RESET : FAULT_RESET;
	struct flow *d, *next;

	e->hits.links++;
	fault_record_event(n, l, k);
	for (d = find_oldest_flow(l); d != NULL; d = next) {
		next = d->prev;
		if (d->side != 0 || !is_chosen(n, e, d, k))
			continue;
		if (conn_reset(d->conn))
			e->hits.reset++;
		else
			e->hits.closed++;
	}
}

static void
half_close_one(struct net *n, struct link *l, void *arg)
{
	struct ending *e = arg;
	struct flow *d, *next;

	e->hits.links++;
	fault_record_event(n, l, FAULT_HALFCLOSE);
	for (d = find_oldest_flow(l); d != NULL; d = next) {
		next = d->prev;
		if (d->closed_in || d->discard ||
		    !is_chosen(n, e, d, FAULT_HALFCLOSE))
			continue;
		if (flow_enqueue_end(d, CHUNK_END) == -1) {
			(void)conn_reset(d->conn);
			continue;
		}
		d->discard = true;
		/* In order behind what is under way; at once if nothing is. */
		flow_pump(d);
	}
}

void
verb_reset_or_half_close(struct net *n, const struct netctl *c,
    struct answer *a)
{
	struct ending e = { .c = c };
	bool reset = c->verb == NETCTL_RESET;

	if (for_each_link(n, c->a, c->b, reset, a, reset ? reset_one :
	    half_close_one, &e) == -1)
		return;
	if (reset)
		answer_result(a, "conns=%" PRIu64 " reset=%" PRIu64
		    " closed=%" PRIu64, e.hits.conns, e.hits.reset,
		    e.hits.closed);
	else
		answer_result(a, "conns=%" PRIu64, e.hits.conns);
}
