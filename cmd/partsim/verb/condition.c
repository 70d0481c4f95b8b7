/* condition: check the condition of an assert or a wait. */

#include <inttypes.h>

#include "verb.h"
#include "lib/base/exits.h"

struct tally {
	uint64_t carried, conns, effects, links, blocked, open, missing;
	/* The number of the last verb that set a fault. */
	uint64_t newest;
};

static void
find_newest_fault(struct net *net, struct link *link, void *arg)
{
	struct tally *tally = arg;

	(void)net;
	if (link->faulted > tally->newest)
		tally->newest = link->faulted;
}

/*
 * Count blocked and open links.  Only assert does so, because examining the
 * socket files in every turn of a wait would be too slow.
 */
static void
tally_link_state(struct net *net, struct link *link, void *arg)
{
	struct tally *tally = arg;
	struct link_health health = net->traffic->examine_link(net, link);

	tally->links++;
	tally->blocked += link_is_blocked(net, link) ? 1 : 0;
	tally->open += health.open ? 1 : 0;
	tally->missing += health.missing;
}

static void
tally_link_traffic(struct net *net, struct link *link, void *arg)
{
	struct tally *tally = arg;

	(void)net;
	tally->carried += link->carried;
	tally->conns += link->calls;
	tally->effects += fault_sum_effects(link, tally->newest);
}

static int
check_all_faults_had_effect(const struct net *net, char *why, size_t why_len)
{
	bool any = false;

	for (int kind = 0; kind < FAULT_KINDS; kind++) {
		if (!net->fault_ever[kind])
			continue;
		any = true;
		if (net->fault_effects[kind] == 0) {
			(void)snprintf(why, why_len, "%s touched nothing",
			    fault_names[kind]);
			return 0;
		}
	}
	if (!any)
		(void)snprintf(why, why_len, "no fault was ever set");
	return any;
}

static int
check_all_nodes_listen(struct net *net, const struct netctl *command,
    struct answer *answer, char *why, size_t why_len)
{
	bool named[NETCTL_NODES_MAX + 1];
	int port = (int)command->number, holds = 1;

	if (node_set_parse(net, command->a, named, answer) == -1)
		return -1;
	for (size_t i = 0; holds == 1 && i < net->nodes_cnt; i++) {
		if (!named[i])
			continue;
		holds = net->traffic->find_port(net, net->nodes[i], port,
		    answer);
		(void)snprintf(why, why_len,
		    "%s does not listen on TCP port %d", net->nodes[i]->name,
		    port);
	}
	/* An assertion asks only about the present. */
	if (command->verb == NETCTL_ASSERT && answer->status == EX_UNAVAILABLE)
		return 0;
	return holds;
}

int
condition_check(struct net *net, const struct netctl *command,
    struct answer *answer, char *why, size_t why_len)
{
	struct tally tally = { 0 };
	bool asks_state = command->what == NETCTL_BLOCKED ||
	    command->what == NETCTL_OPEN;
	char missing[48] = "";

	if (command->what == NETCTL_PORT)
		return check_all_nodes_listen(net, command, answer, why,
		    why_len);
	if (command->what == NETCTL_IDLE && net->ctl->chaos.failed) {
		answer_fail(answer, EX_UNAVAILABLE, "%s",
		    chaos_explain_failure(&net->ctl->chaos));
		return -1;
	}
	if (command->what == NETCTL_IDLE) {
		(void)snprintf(why, why_len, "%zu lines are scheduled%s",
		    net->ctl->scheds_cnt,
		    net->ctl->chaos.running ? ", and chaos goes on" : "");
		return net->ctl->scheds_cnt == 0 && !net->ctl->chaos.running;
	}
	if (command->what == NETCTL_EFFECT && command->a == NULL)
		return check_all_faults_had_effect(net, why, why_len);
	if (command->what == NETCTL_EFFECT && for_each_link(net, command->a,
	    command->b, true, answer, find_newest_fault, &tally) == -1)
		return -1;
	if (for_each_link(net, command->a, command->b,
	    command->what == NETCTL_EFFECT, answer, asks_state ?
	    tally_link_state : tally_link_traffic, &tally) == -1)
		return -1;
	if (tally.missing > 0)
		(void)snprintf(missing, sizeof(missing), "; missing sockets: %"
		    PRIu64, tally.missing);
	switch (command->what) {
	case NETCTL_EFFECT:
		(void)snprintf(why, why_len, "nothing between %s and %s was "
		    "touched", command->a, command->b);
		return tally.effects > 0;
	case NETCTL_BLOCKED:
		(void)snprintf(why, why_len,
		    "%" PRIu64 " of %" PRIu64 " links from %s to %s are open%s",
		    tally.links - tally.blocked, tally.links, command->a,
		    command->b, tally.open + tally.blocked == tally.links ? "" :
		    " to some connections");
		return tally.blocked == tally.links;
	case NETCTL_OPEN:
		(void)snprintf(why, why_len, "%" PRIu64 " of %" PRIu64
		    " links from %s to %s are blocked%s%s",
		    tally.links - tally.open, tally.links, command->a,
		    command->b, tally.open + tally.blocked == tally.links ? "" :
		    " for some connections", missing);
		return tally.open == tally.links;
	case NETCTL_CARRIED:
		(void)snprintf(why, why_len,
		    "%s to %s carried %" PRIu64 " bytes, not %" PRIu64,
		    command->a, command->b, tally.carried, command->number);
		return tally.carried >= command->number;
	default:
		(void)snprintf(why, why_len,
		    "%s to %s: %" PRIu64 " connections, not %" PRIu64,
		    command->a, command->b, tally.conns, command->number);
		return tally.conns == command->number;
	}
}
