/*
 * select_faults: whether a fault hits a connection, or a message.  It is a
 * function of the seed and of what it is asked about, so that the same run has
 * the same faults.  Each flow carries one bit for every fault of its link that
 * hits it, decided when the fault is set or the connection opens, and never
 * again.
 */

#include "wire.h"

static struct rand_key
conn_key(struct net *n, const struct conn *c, const char *purpose)
{
	struct rand_key key = rand_from_seed(n->seed);

	key = rand_mix_text(key, c->link->from->name);
	key = rand_mix_text(key, c->link->to->name);
	key = rand_mix_text(key, c->listener->name);
	key = rand_mix_number(key, c->ordinal);
	return rand_mix_text(key, purpose);
}

struct rand_key
flow_make_rand_key(struct net *n, const struct flow *d, const char *purpose)
{
	return rand_mix_number(conn_key(n, d->conn, purpose), d->side + 1);
}

void
flow_log_hit(const struct flow *d, enum fault_kind k, uint64_t frame)
{
	log_decision(d->conn->net, &(struct decision){
		.from = (unsigned char)d->link->from->index,
		.to = (unsigned char)d->link->to->index,
		.kind = (unsigned char)k,
		.side = (unsigned char)d->side,
		.socket = d->conn->listener->name,
		.ordinal = d->conn->ordinal,
		.frame = frame,
	});
}

/* Both directions of a connection ask the same question, so they agree. */
bool
flow_select_fault(struct flow *d, enum fault_kind k)
{
	struct net *n = d->conn->net;
	struct fault *f = &d->link->fault[k];

	/* Connections that are through already are none of connect's. */
	if (!f->on || (k == FAULT_CONNECT && (d->side != 0 ||
	    d->conn->end[1].connected)))
		return false;
	if (FAULT_BIT(k) & FAULT_FRAMED)
		return !d->unframed;
	if (f->count > 0 && f->used >= f->count)
		return false;
	if (f->p < 1 && rand_draw_unit(conn_key(n, d->conn, fault_names[k])) >=
	    f->p)
		return false;
	f->used++;
	/* The isolations of both ends are one cut to the reader. */
	if ((f->p < 1 || f->count > 0) && (k != FAULT_ISOLATE_TO ||
	    !(d->hit & FAULT_BIT(FAULT_ISOLATE_FROM))))
		flow_log_hit(d, k, 0);
	return true;
}

bool
fault_selects_message(struct net *n, struct flow *d, enum fault_kind k)
{
	const struct fault *f = &d->link->fault[k];

	return (d->hit & FAULT_BIT(k)) && (f->count == 0 || f->used <
	    f->count) && rand_draw_unit(rand_mix_number(flow_make_rand_key(n, d,
	    fault_names[k]), d->frames)) < f->p;
}

void
fault_count_message(struct flow *d, enum fault_kind k)
{
	d->link->fault[k].used++;
	flow_log_hit(d, k, d->frames);
}

void
flow_update_blocked(struct flow *d)
{
	d->blocked = false;
	d->mode = NETCTL_MODE_HOLD;
	for (int k = 0; k < FAULT_CONNECT; k++) {
		if (!(d->hit & FAULT_BIT(k)))
			continue;
		d->blocked = true;
		if (d->link->fault[k].mode > d->mode)
			d->mode = d->link->fault[k].mode;
	}
}

void
conn_select_faults(struct conn *c)
{
	for (unsigned int s = 0; s < 2; s++) {
		struct flow *d = &c->flow[s];

		for (int k = 0; k < FAULT_RESET; k++)
			if (flow_select_fault(d, (enum fault_kind)k))
				d->hit |= FAULT_BIT(k);
		d->limit_from = d->out;
		flow_update_blocked(d);
	}
}
