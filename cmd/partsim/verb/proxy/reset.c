/*
 * reset: the verbs reset and half-close, which act once on open connections.
 *
 * Each use draws its victims again, so the number of uses on the link is part
 * of the random key.
 */

#include <inttypes.h>

#include "inside.h"

struct ending {
	const struct netctl *command;
	struct fault_hits hits;
};

/*
 * Decide whether the verb hits this flow.  If so, count the hit and return
 * true.
 */
static bool
draw_whether_hit(struct net *net, struct ending *ending, struct flow *flow,
    enum fault_kind kind)
{
	uint64_t number = flow->link->fault[kind].events;

	if (ending->command->count > 0 &&
	    ending->hits.conns >= ending->command->count)
		return false;
	if (ending->command->p < 1 &&
	    rand_draw_unit(rand_mix_number(flow_make_rand_key(net, flow,
	    fault_names[kind]), number)) >= ending->command->p)
		return false;
	ending->hits.conns++;
	if (ending->command->p < 1 || ending->command->count > 0)
		flow_log_hit(flow, kind, number);
	fault_count_effect(net, flow->link, kind);
	fault_note_change(net);
	return true;
}

static void
reset_link_connections(struct net *net, struct link *link, void *arg)
{
	struct ending *ending = arg;
	enum fault_kind kind = ending->command->chaos ? FAULT_CHAOS_RESET :
	    FAULT_RESET;
	struct flow *flow, *next;

	ending->hits.links++;
	fault_record_one_shot(net, link, kind);
	for (flow = find_oldest_flow(link); flow != NULL; flow = next) {
		next = flow->prev;
		if (flow->side != 0 ||
		    !draw_whether_hit(net, ending, flow, kind))
			continue;
		if (conn_reset(flow->conn))
			ending->hits.reset++;
		else
			ending->hits.closed++;
	}
}

static void
half_close_link_flows(struct net *net, struct link *link, void *arg)
{
	struct ending *ending = arg;
	struct flow *flow, *next;

	ending->hits.links++;
	fault_record_one_shot(net, link, FAULT_HALFCLOSE);
	for (flow = find_oldest_flow(link); flow != NULL; flow = next) {
		next = flow->prev;
		if (flow->closed_in || flow->discard ||
		    !draw_whether_hit(net, ending, flow, FAULT_HALFCLOSE))
			continue;
		if (flow_enqueue_end(flow, CHUNK_END) == -1) {
			(void)conn_reset(flow->conn);
			continue;
		}
		flow->discard = true;
		/*
		 * The end of file follows the queued bytes, or is sent now if
		 * there are none.
		 */
		flow_pump(flow);
	}
}

void
verb_reset_or_half_close(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	struct ending ending = { .command = command };
	bool reset = command->verb == NETCTL_RESET;

	if (for_each_link(net, command->a, command->b, reset, answer, reset ?
	    reset_link_connections : half_close_link_flows, &ending) == -1)
		return;
	if (reset)
		answer_result(answer, "conns=%" PRIu64 " reset=%" PRIu64
		    " closed=%" PRIu64, ending.hits.conns, ending.hits.reset,
		    ending.hits.closed);
	else
		answer_result(answer, "conns=%" PRIu64, ending.hits.conns);
}
