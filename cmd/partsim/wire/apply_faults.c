/*
 * apply_faults: apply a new or lifted fault to the listeners and open
 * connections of a link.
 */

#include <errno.h>

#include "wire.h"

/* Queued bytes must not wait longer than bytes that arrive now would. */
static void
cap_queued_delays(struct flow *flow)
{
	int64_t last = flow->conn->net->loop.now_ns;

	for (int kind = FAULT_DELAY; kind <= FAULT_CHAOS_DELAY; kind++)
		if (flow->hit & FAULT_BIT(kind))
			last += flow->link->fault[kind].time_ns +
			    flow->link->fault[kind].time2_ns;
	for (struct chunk *chunk = flow->head; chunk != NULL;
	    chunk = chunk->next)
		if (chunk->at_ns > last)
			chunk->at_ns = last;
}

static void
reset_and_count(struct conn *conn, struct fault_hits *hits)
{
	if (conn_reset(conn))
		hits->reset++;
	else
		hits->closed++;
}

/* Update a flow after the set of faults that hit it has changed. */
static void
reapply_faults(struct flow *flow, struct fault_hits *hits)
{
	bool was_blocked = flow->blocked;

	flow_update_blocked(flow);
	if (!was_blocked && flow->blocked)
		flow_count_block_effects(flow);
	if (flow->lost_bytes && !flow->blocked && !flow_drops_input(flow)) {
		reset_and_count(flow->conn, hits);
		return;
	}
	if (!(flow->hit & FAULT_DELAYS))
		cap_queued_delays(flow);
	if (!(flow->hit & FAULT_BIT(FAULT_SLICE)))
		flow->not_before_ns = 0;
	rate_resize_request(flow);
	/* The timer was set for the previous faults. */
	timer_disarm(&flow->conn->net->loop, &flow->timer);
	flow_run_later(flow);
	conn_dial(flow->conn);
}

/*
 * A link's listeners refuse while a fault in mode refuse hits all its
 * connections.
 */
static void
set_listeners_refusing(struct net *net, struct link *link,
    struct fault_hits *hits)
{
	const struct fault *fault;
	bool refuse = false;

	for (int kind = 0; kind <= FAULT_CONNECT; kind++) {
		fault = &link->fault[kind];
		if (fault->on && fault->mode == NETCTL_MODE_REFUSE &&
		    fault->p >= 1 && fault->count == 0)
			refuse = true;
	}
	for (struct listener *listener = link->proxy->listeners;
	    listener != NULL; listener = listener->link_next)
		if (listener_set_refusing(net, listener, refuse) == -1) {
			hits->error = errno;
			hits->cannot_listen = listener->listen.tcp ?
			    listener->node->name : listener->listen.path;
		}
}

/* --- setting and lifting ----------------------------------------------- */

static void
count_connection_once(struct net *net, struct conn *conn,
    struct fault_hits *hits)
{
	if (conn->counted == net->verbs)
		return;
	conn->counted = net->verbs;
	hits->conns++;
}

/*
 * A verb sets its fault on one link after the other.  A connection that the
 * first one resets is gone for the others, but counts for them as well.
 */
static void
count_reset_on_both_links(const struct net *net, const struct conn *conn)
{
	struct link *link;

	for (unsigned int side = 0; side < 2; side++) {
		link = conn->flow[side].link;
		if (link->proxy->ended_by != net->verbs)
			link->proxy->ended = 0;
		link->proxy->ended++;
		link->proxy->ended_by = net->verbs;
	}
}

static void
apply_fault_to_flow(struct net *net, struct flow *flow, enum fault_kind kind,
    struct fault_hits *hits)
{
	const struct fault *fault = &flow->link->fault[kind];
	struct conn *conn = flow->conn;

	/*
	 * If a node has connected to itself, both flows are on this link, and
	 * the first may have reset the connection.
	 */
	if (conn->gone)
		return;
	flow->hit &= ~FAULT_BIT(kind);
	if ((FAULT_BIT(kind) & FAULT_FRAMED) && flow->unframed) {
		hits->unframed += conn->missed != net->verbs;
		conn->missed = net->verbs;
	}
	if (!flow_roll_for_fault(flow, kind)) {
		reapply_faults(flow, hits);
		return;
	}
	count_connection_once(net, conn, hits);
	flow->hit |= FAULT_BIT(kind);
	if (FAULT_BIT(kind) & FAULT_DELAYS)
		cap_queued_delays(flow);
	if (kind == FAULT_SLICE)
		flow->not_before_ns = 0;
	if (kind == FAULT_LIMIT)
		flow->limit_from = flow->out;
	if ((FAULT_BIT(kind) & FAULT_BLOCKS) &&
	    fault->mode >= NETCTL_MODE_RESET) {
		fault_count_effect(net, flow->link, kind);
		if (kind != FAULT_CONNECT)
			count_reset_on_both_links(net, conn);
		reset_and_count(conn, hits);
		return;
	}
	/*
	 * Bytes that an earlier fault holds count as an effect of this one too.
	 */
	if ((FAULT_BIT(kind) & FAULT_BLOCKS) && flow_is_held(flow) &&
	    (flow->queued + flow->partial.len > 0 ||
	    (flow->side == 0 && conn->deferred)))
		fault_count_effect(net, flow->link, kind);
	reapply_faults(flow, hits);
}

void
wire_set_fault(struct net *net, struct link *link, enum fault_kind kind,
    const struct netctl *command, struct fault_hits *hits)
{
	struct flow *flow, *next;

	rate_credit_elapsed_time(net, link);
	fault_store(net, link, kind, command);
	if (link->proxy->ended_by == net->verbs)
		link->fault[kind].used = link->proxy->ended;
	hits->links++;
	set_listeners_refusing(net, link, hits);
	for (flow = find_oldest_flow(link); flow != NULL; flow = next) {
		next = flow->prev;
		apply_fault_to_flow(net, flow, kind, hits);
	}
}

void
wire_lift_faults(struct net *net, struct link *link, unsigned int kinds,
    struct fault_hits *hits)
{
	struct flow *flow, *next;
	unsigned int removed = fault_remove(net, link, kinds);

	if (removed == 0)
		return;
	rate_credit_elapsed_time(net, link);
	hits->links++;
	set_listeners_refusing(net, link, hits);
	for (flow = find_oldest_flow(link); flow != NULL; flow = next) {
		next = flow->prev;
		if (!(flow->hit & removed) || flow->conn->gone)
			continue;
		count_connection_once(net, flow->conn, hits);
		flow->hit &= ~removed;
		reapply_faults(flow, hits);
	}
}
