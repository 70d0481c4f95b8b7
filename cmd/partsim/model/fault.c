/* fault: store the faults of each link, and count their effects on traffic. */

#include "model.h"

const char *const fault_names[FAULT_KINDS] = {
	"partition", "cut", "cut", "cut",
	"oneway", "hold", "flap", "chaos", "connect",
	"delay", "chaos-delay", "rate", "chaos-rate", "slice", "limit-bytes",
	"loss", "dup", "reorder", "corrupt", "reset", "reset", "half-close",
	"powercut"
};

enum fault_kind
fault_shown_as(enum fault_kind kind)
{
	return kind == FAULT_ISOLATE_FROM ||
	    kind == FAULT_ISOLATE_TO ? FAULT_CUT : kind;
}

enum fault_kind
fault_counted_as(enum fault_kind kind)
{
	return (FAULT_BIT(kind) & FAULT_OF_CHAOS) ? FAULT_CHAOS :
	    fault_shown_as(kind);
}

void
fault_note_change(struct net *net)
{
	net->changes += net->changed != net->verbs;
	net->changed = net->verbs;
	net->changed_by = net->verb;
}

/*
 * Had the fault ended by the time of the verb with this number?  An event, such
 * as a reset, still counts during its own verb.
 */
static bool
ended_before_verb(const struct fault *fault, enum fault_kind kind,
    uint64_t verb)
{
	return !fault->on && fault->ended + (kind >= FAULT_RESET) <= verb;
}

static uint64_t
sum_current_effects(const struct net *net, enum fault_kind kind)
{
	const struct fault *fault;
	uint64_t sum = 0;

	for (size_t i = 0; i < net->nodes_cnt; i++)
		for (size_t j = 0; j < net->nodes_cnt; j++)
			if (net->links[i][j] != NULL) {
				fault = &net->links[i][j]->fault[kind];
				sum += ended_before_verb(fault, kind,
				    net->verbs) ? 0 : fault->effects;
			}
	return sum;
}

void
fault_recount_effects(struct net *net, enum fault_kind kind)
{
	enum fault_kind shown = fault_shown_as(kind);

	/* The effects of all faults of one chaos run add up. */
	if (fault_counted_as(kind) == FAULT_CHAOS)
		return;
	net->fault_effects[shown] = 0;
	for (kind = shown; fault_shown_as(kind) == shown; kind++)
		net->fault_effects[shown] += sum_current_effects(net, kind);
}

void
fault_reset_effects(struct net *net, struct link *link, enum fault_kind kind)
{
	struct fault *fault = &link->fault[kind];

	fault->effects = 0;
	fault->first_ns = 0;
	if (net->fault_effects[fault_counted_as(kind)] > 0)
		fault_recount_effects(net, kind);
	net->fault_ever[fault_counted_as(kind)] = true;
	link->faulted = net->verbs;
}

void
fault_expire_old_effects(struct net *net)
{
	for (size_t i = 0; i < net->nodes_cnt; i++)
		for (size_t j = 0; j < net->nodes_cnt; j++)
			if (net->links[i][j] != NULL)
				net->links[i][j]->faulted = net->verbs;
}

bool
fault_is_same_as(const struct net *net, const struct fault *fault,
    const struct netctl *command)
{
	/*
	 * Setting such a fault again restarts its counter, so it is always new.
	 */
	if (command->count > 0 || command->verb == NETCTL_LIMIT)
		return false;
	return fault->on && fault->mode == command->mode &&
	    fault->dist == command->dist && fault->p == command->p &&
	    fault->count == command->count &&
	    fault->time_ns == command->time_ns &&
	    fault->time2_ns == command->time2_ns &&
	    fault->number == command->number &&
	    (command->p >= 1 || fault->seed == net->seed);
}

void
fault_store(struct net *net, struct link *link, enum fault_kind kind,
    const struct netctl *command)
{
	struct fault *fault = &link->fault[kind];

	if (!fault_is_same_as(net, fault, command))
		fault_note_change(net);
	link->faults |= FAULT_BIT(kind);
	fault->on = true;
	fault->mode = command->mode;
	fault->dist = command->dist;
	fault->p = command->p;
	fault->seed = net->seed;
	fault->count = command->count;
	fault->used = 0;
	fault->time_ns = command->time_ns;
	fault->time2_ns = command->time2_ns;
	fault->number = command->number;
}

unsigned int
fault_remove(struct net *net, struct link *link, unsigned int kinds)
{
	unsigned int removed = 0;

	for (int kind = 0; kind < FAULT_KINDS; kind++) {
		if (!(kinds & FAULT_BIT(kind)) || !link->fault[kind].on)
			continue;
		link->fault[kind].on = false;
		link->fault[kind].ended = net->verbs;
		removed |= FAULT_BIT(kind);
	}
	if (removed == 0)
		return 0;
	fault_note_change(net);
	link->faults &= ~removed;
	return removed;
}

void
fault_count_effect(struct net *net, struct link *link, enum fault_kind kind)
{
	struct fault *fault = &link->fault[kind];

	if (fault->effects++ == 0)
		fault->first_ns = net->loop.now_ns;
	link->bitten = true;
	net->fault_effects[fault_counted_as(kind)]++;
}

void
fault_record_one_shot(struct net *net, struct link *link, enum fault_kind kind)
{
	link->fault[kind].events++;
	link->fault[kind].ended = net->verbs;
	fault_reset_effects(net, link, kind);
}

void
fault_count_node_effects(struct net *net, enum fault_kind kind,
    uint64_t effects)
{
	net->fault_ever[kind] = true;
	net->fault_effects[kind] += effects;
}

uint64_t
fault_sum_effects(const struct link *link, uint64_t newest)
{
	uint64_t sum = 0;

	for (int kind = 0; kind < FAULT_KINDS; kind++)
		if (!ended_before_verb(&link->fault[kind],
		    (enum fault_kind)kind, newest))
			sum += link->fault[kind].effects;
	return sum;
}

void
fault_set(struct net *net, struct link *link, enum fault_kind kind,
    const struct netctl *command, struct fault_hits *hits)
{
	net->traffic->set_fault(net, link, kind, command, hits);
}

void
fault_lift(struct net *net, struct link *link, unsigned int kinds,
    struct fault_hits *hits)
{
	net->traffic->lift_faults(net, link, kinds, hits);
}
