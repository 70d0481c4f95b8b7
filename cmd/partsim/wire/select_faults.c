/*
 * select_faults: decide whether a fault hits a connection or a message.
 *
 * A decision depends only on the seed and on the identity of the connection or
 * message, so the same run has the same faults.  A flow has a bit for each
 * fault that hits it, which is decided once: when the fault is set, or when the
 * connection opens.
 */

#include "wire.h"

static struct rand_key
make_conn_rand_key(struct net *net, const struct conn *conn,
    const char *purpose)
{
	struct rand_key key = rand_from_seed(net->seed);

	key = rand_mix_text(key, conn->link->from->name);
	key = rand_mix_text(key, conn->link->to->name);
	key = rand_mix_text(key, conn->listener->name);
	key = rand_mix_number(key, conn->ordinal);
	return rand_mix_text(key, purpose);
}

struct rand_key
flow_make_rand_key(struct net *net, const struct flow *flow,
    const char *purpose)
{
	return rand_mix_number(make_conn_rand_key(net, flow->conn, purpose),
	    flow->side + 1);
}

void
flow_log_hit(const struct flow *flow, enum fault_kind kind, uint64_t frame)
{
	log_fault_decision(flow->conn->net, &(struct decision){
		.from = (unsigned char)flow->link->from->index,
		.to = (unsigned char)flow->link->to->index,
		.kind = (unsigned char)kind,
		.side = (unsigned char)flow->side,
		.socket = flow->conn->listener->name,
		.ordinal = flow->conn->ordinal,
		.frame = frame,
	});
}

/* Both flows of a connection use the same random key, so they agree. */
bool
flow_roll_for_fault(struct flow *flow, enum fault_kind kind)
{
	struct net *net = flow->conn->net;
	struct fault *fault = &flow->link->fault[kind];

	/* A "connect" fault does not affect established connections. */
	if (!fault->on || (kind == FAULT_CONNECT && (flow->side != 0 ||
	    flow->conn->end[1].connected)))
		return false;
	if (FAULT_BIT(kind) & FAULT_FRAMED)
		return !flow->unframed;
	if (fault->count > 0 && fault->used >= fault->count)
		return false;
	if (fault->p < 1 && rand_draw_unit(make_conn_rand_key(net, flow->conn,
	    fault_names[kind])) >= fault->p)
		return false;
	fault->used++;
	/*
	 * If both nodes are isolated, log only one decision: users see one cut.
	 */
	if ((fault->p < 1 || fault->count > 0) && (kind != FAULT_ISOLATE_TO ||
	    !(flow->hit & FAULT_BIT(FAULT_ISOLATE_FROM))))
		flow_log_hit(flow, kind, 0);
	return true;
}

bool
fault_selects_message(struct net *net, struct flow *flow, enum fault_kind kind)
{
	const struct fault *fault = &flow->link->fault[kind];

	return (flow->hit & FAULT_BIT(kind)) &&
	    (fault->count == 0 || fault->used < fault->count) &&
	    rand_draw_unit(rand_mix_number(flow_make_rand_key(net, flow,
	    fault_names[kind]), flow->frames)) < fault->p;
}

void
fault_count_message(struct flow *flow, enum fault_kind kind)
{
	flow->link->fault[kind].used++;
	flow_log_hit(flow, kind, flow->frames);
}

void
flow_update_blocked(struct flow *flow)
{
	flow->blocked = false;
	flow->mode = NETCTL_MODE_HOLD;
	for (int kind = 0; kind < FAULT_CONNECT; kind++) {
		if (!(flow->hit & FAULT_BIT(kind)))
			continue;
		flow->blocked = true;
		if (flow->link->fault[kind].mode > flow->mode)
			flow->mode = flow->link->fault[kind].mode;
	}
}

void
conn_select_faults(struct conn *conn)
{
	for (unsigned int side = 0; side < 2; side++) {
		struct flow *flow = &conn->flow[side];

		for (int kind = 0; kind < FAULT_RESET; kind++)
			if (flow_roll_for_fault(flow, (enum fault_kind)kind))
				flow->hit |= FAULT_BIT(kind);
		flow->limit_from = flow->out;
		flow_update_blocked(flow);
	}
}
