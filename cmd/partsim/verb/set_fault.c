/* set_fault: set and lift faults on the links that a verb names. */

#include <inttypes.h>
#include <signal.h>

#include "verb.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/netctl/fault_change.h"

struct setting {
	unsigned int kinds;		/* The kinds of faults to lift. */
	const struct netctl *command;
	struct fault_hits hits;
	int64_t rtt_ns;
	const struct link *unframed;
};

static void
set_on_link(struct net *net, struct link *link, void *arg)
{
	struct setting *setting = arg;
	struct netctl_change change = netctl_link_change(setting->command,
	    link->from->name, link->to->name);
	uint64_t links = setting->hits.links;

	for (enum fault_kind kind = 0; kind < FAULT_KINDS; kind++) {
		if (!(change.begins & FAULT_BIT(kind)))
			continue;
		if (!fault_is_same_as(net, &link->fault[kind],
		    setting->command))
			fault_reset_effects(net, link, kind);
		link->faulted = net->verbs;
		fault_set(net, link, kind, setting->command, &setting->hits);
	}
	/* A link between two isolated nodes has two faults, but counts once. */
	setting->hits.links = links + 1;
}

static void
lift_from_link(struct net *net, struct link *link, void *arg)
{
	struct setting *setting = arg;

	if (setting->kinds & FAULT_BIT(FAULT_FLAP))
		flap_stop(net, link);
	fault_lift(net, link, setting->kinds, &setting->hits);
}

static int64_t
compute_mean_delay(const struct link *link)
{
	const struct fault *fault;
	int64_t sum = 0;

	for (int kind = FAULT_DELAY; kind <= FAULT_CHAOS_DELAY; kind++) {
		fault = &link->fault[kind];
		if (fault->on)
			sum += fault->time_ns + (fault->dist == NETCTL_EXP ||
			    fault->dist == NETCTL_PARETO ? fault->time2_ns : 0);
	}
	return sum;
}

static void
find_longest_rtt(struct net *net, struct link *link, void *arg)
{
	struct setting *setting = arg;
	const struct link *back =
	    net->links[link->to->index][link->from->index];
	int64_t rtt = compute_mean_delay(link) +
	    (back != NULL ? compute_mean_delay(back) : 0);

	if (rtt > setting->rtt_ns)
		setting->rtt_ns = rtt;
}

static void
find_unframed_link(struct net *net, struct link *link, void *arg)
{
	struct setting *setting = arg;

	(void)net;
	if (link->frame == NETCTL_RAW)
		setting->unframed = link;
}

/* No framing is suggested, because a wrong one stops the traffic. */
static void
refuse_unframed(const struct netctl *command, const struct link *link,
    struct answer *answer)
{
	const char *with_hosts = "; otherwise " NETCTL_HOSTS_ADVICE;

	if (netctl_table[command->verb].flags & NETCTL_NEEDS_PROXY)
		with_hosts = "";
	answer_fail(answer, EX_CONFIG,
	    "%s %s %s: no framing is declared; if the "
	    "protocol is one in partsim frame -h, declare it%s",
	    command->words[0], link->from->name, link->to->name, with_hosts);
}

void
verb_fault(struct net *net, const struct netctl *command, struct answer *answer)
{
	struct setting setting = { .command = command };
	unsigned int kinds = netctl_change(command).begins;
	bool both_ways = command->verb != NETCTL_ONEWAY && !command->oneway;
	const char *b = command->verb == NETCTL_ISOLATE ? "all" : command->b;
	char text[24];

	if ((kinds & FAULT_FRAMED) && net->traffic->needs_framing) {
		if (for_each_link(net, command->a, b, both_ways, answer,
		    find_unframed_link, &setting) == -1)
			return;
		if (setting.unframed != NULL) {
			refuse_unframed(command, setting.unframed, answer);
			return;
		}
	}
	if (for_each_link(net, command->a, b, both_ways, answer, set_on_link,
	    &setting) == -1)
		return;
	answer_add_fault_counts(answer, &setting.hits);
	if (kinds & FAULT_DELAYS) {
		(void)for_each_link(net, command->a, b, both_ways, answer,
		    find_longest_rtt, &setting);
		answer_result(answer, "rtt=%s",
		    num_format_duration(setting.rtt_ns, text, sizeof(text)));
	} else if (kinds & FAULT_RATES) {
		answer_result(answer, "rate=%" PRIu64 "B/s", command->number);
	}
}

void
verb_lift(struct net *net, const struct netctl *command, struct answer *answer)
{
	struct setting setting = { .kinds = netctl_change(command).ends };

	if (command->a == NULL) {
		if (setting.kinds == FAULT_BLOCKS)
			chaos_stop(net, NULL);
		for (size_t i = 0; i < net->nodes_cnt; i++)
			for (size_t j = 0; j < net->nodes_cnt; j++)
				if (net->links[i][j] != NULL)
					lift_from_link(net, net->links[i][j],
					    &setting);
	} else if (for_each_link(net, command->a, command->b, true, answer,
	    lift_from_link, &setting) == -1) {
		return;
	}
	answer_add_fault_counts(answer, &setting.hits);
}

void
verb_liveness(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	struct setting setting = { .kinds = netctl_change(command).ends };
	bool named[NETCTL_NODES_MAX + 1];
	struct answer ignored = { 0 };

	if (node_set_parse(net, command->a, named, answer) == -1)
		return;
	chaos_stop_without_repair(net);
	for (size_t i = 0; i < net->nodes_cnt; i++) {
		for (size_t j = 0; j < net->nodes_cnt; j++) {
			if (net->links[i][j] == NULL)
				continue;
			flap_stop(net, net->links[i][j]);
			if (named[i] && named[j])
				lift_from_link(net, net->links[i][j], &setting);
		}
		if (named[i]) {
			(void)node_signal(net, net->nodes[i], SIGCONT,
			    &ignored);
			chaos_restart_if_killed(net, net->nodes[i]);
		}
	}
	answer_add_fault_counts(answer, &setting.hits);
}
