/*
 * fault: a fault belongs to a directed link; each direction of a
 * connection carries one bit for every fault of its link that hits it, decided
 * when the fault is set or the connection opens, and never again.
 */

#include <errno.h>

#include "wire.h"

/* What is under way waits no longer than what comes now. */
static void
undelay(struct flow *d)
{
	int64_t last = d->conn->net->loop.now_ns;

	for (int k = FAULT_DELAY; k <= FAULT_CHAOS_DELAY; k++)
		if (d->hit & FAULT_BIT(k))
			last += d->link->fault[k].time_ns +
			    d->link->fault[k].time2_ns;
	for (struct chunk *ck = d->head; ck != NULL; ck = ck->next)
		if (ck->at_ns > last)
			ck->at_ns = last;
}

static void
end_conn(struct conn *c, struct fault_hits *h)
{
	if (conn_reset(c))
		h->reset++;
	else
		h->closed++;
}

/* After its hits have changed. */
static void
flow_refresh(struct flow *d, struct fault_hits *h)
{
	bool was = d->blocked;

	flow_update_blocked(d);
	if (!was && d->blocked)
		flow_hold(d);
	if (d->lost_bytes && !d->blocked && !flow_drops_input(d)) {
		end_conn(d->conn, h);
		return;
	}
	if (!(d->hit & FAULT_DELAYS))
		undelay(d);
	if (!(d->hit & FAULT_BIT(FAULT_SLICE)))
		d->not_before_ns = 0;
	rate_refresh(d);
	/* Its timer was for the faults of before. */
	timer_disarm(&d->conn->net->loop, &d->timer);
	flow_run_later(d);
	conn_dial(d->conn);
}

/* Listeners of the link refuse while some fault for all of it says so. */
static void
refresh_ports(struct net *n, struct link *l, struct fault_hits *h)
{
	const struct fault *f;
	bool refuse = false;

	for (int k = 0; k <= FAULT_CONNECT; k++) {
		f = &l->fault[k];
		if (f->on && f->mode == NETCTL_MODE_REFUSE && f->p >= 1 &&
		    f->count == 0)
			refuse = true;
	}
	for (struct listener *p = l->proxy->listeners; p != NULL;
	    p = p->link_next)
		if (listener_set_refusing(n, p, refuse) == -1) {
			h->error = errno;
			h->cannot_listen = p->listen.tcp ? p->node->name :
			    p->listen.path;
		}
}

/* --- setting and lifting ----------------------------------------------- */

static void
count_conn(struct net *n, struct conn *c, struct fault_hits *h)
{
	if (c->counted == n->verbs)
		return;
	c->counted = n->verbs;
	h->conns++;
}

/*
 * A verb sets its fault on one link after the other.  A connection that the
 * first one resets is gone for the others, but counts for them as well.
 */
static void
count_ended(const struct net *n, const struct conn *c)
{
	struct link *l;

	for (unsigned int s = 0; s < 2; s++) {
		l = c->flow[s].link;
		if (l->proxy->ended_by != n->verbs)
			l->proxy->ended = 0;
		l->proxy->ended++;
		l->proxy->ended_by = n->verbs;
	}
}

static void
hit_flow(struct net *n, struct flow *d, enum fault_kind k,
    struct fault_hits *h)
{
	const struct fault *f = &d->link->fault[k];
	struct conn *c = d->conn;

	if (c->gone)			/* both directions are on this link */
		return;
	d->hit &= ~FAULT_BIT(k);
	if ((FAULT_BIT(k) & FAULT_FRAMED) && d->unframed) {
		h->unframed += c->missed != n->verbs;
		c->missed = n->verbs;
	}
	if (!flow_select_fault(d, k)) {
		flow_refresh(d, h);
		return;
	}
	count_conn(n, c, h);
	d->hit |= FAULT_BIT(k);
	if (FAULT_BIT(k) & FAULT_DELAYS)
		undelay(d);
	if (k == FAULT_SLICE)
		d->not_before_ns = 0;
	if (k == FAULT_LIMIT)
		d->limit_from = d->out;
	if ((FAULT_BIT(k) & FAULT_BLOCKS) && f->mode >= NETCTL_MODE_RESET) {
		fault_count_effect(n, d->link, k);
		if (k != FAULT_CONNECT)
			count_ended(n, c);
		end_conn(c, h);
		return;
	}
	/* What an earlier fault has stopped now waits for this one. */
	if ((FAULT_BIT(k) & FAULT_BLOCKS) && flow_is_held(d) &&
	    (d->queued + d->partial.len > 0 || (d->side == 0 && c->deferred)))
		fault_count_effect(n, d->link, k);
	flow_refresh(d, h);
}

void
wire_set_fault(struct net *n, struct link *l, enum fault_kind k,
    const struct netctl *c, struct fault_hits *h)
{
	struct flow *d, *next;

	rate_catch_up(n, l);
	fault_store(n, l, k, c);
	if (l->proxy->ended_by == n->verbs)
		l->fault[k].used = l->proxy->ended;
	h->links++;
	refresh_ports(n, l, h);
	for (d = find_oldest_flow(l); d != NULL; d = next) {
		next = d->prev;
		hit_flow(n, d, k, h);
	}
}

void
wire_lift_faults(struct net *n, struct link *l, unsigned int kinds,
    struct fault_hits *h)
{
	struct flow *d, *next;
	unsigned int had = fault_remove(n, l, kinds);

	if (had == 0)
		return;
	rate_catch_up(n, l);
	h->links++;
	refresh_ports(n, l, h);
	for (d = find_oldest_flow(l); d != NULL; d = next) {
		next = d->prev;
		if (!(d->hit & had) || d->conn->gone)
			continue;
		count_conn(n, d->conn, h);
		d->hit &= ~had;
		flow_refresh(d, h);
	}
}
