/*
 * drain: prepare a net for shutdown.  All faults are lifted first, so that the
 * bytes that they held are delivered.
 */

#include <signal.h>

#include "inside.h"

static void
lift_all_faults(struct net *net)
{
	struct fault_hits hits = { 0 };
	struct answer ignored = { 0 };
	struct link *link;

	chaos_stop(net, NULL);
	sched_free_all(net);
	for (size_t i = 0; i < net->nodes_cnt; i++)
		if (net->traffic->is_paused(net, net->nodes[i]))
			(void)node_signal(net, net->nodes[i], SIGCONT,
			    &ignored);
	for (size_t i = 0; i < net->nodes_cnt; i++)
		for (size_t j = 0; j < net->nodes_cnt; j++) {
			if ((link = net->links[i][j]) == NULL)
				continue;
			flap_stop(net, link);
			fault_lift(net, link, FAULT_BIT(FAULT_KINDS) - 1,
			    &hits);
		}
}

/*
 * Drop the sources that wait.  Otherwise clearing the schedule would satisfy a
 * "wait idle", and the scenario could go on to set new faults.
 */
static void
cancel_waits(struct net *net)
{
	struct source *source, *next;

	for (source = net->ctl->sources; source != NULL; source = next) {
		next = source->next;
		if (source->waiting)
			source_free(net, source);
	}
}

void
net_drain(struct net *net, struct mono deadline)
{
	cancel_waits(net);
	lift_all_faults(net);
	net->ctl->draining = true;
	if (net->traffic->drain != NULL)
		net->traffic->drain(net, net_step, deadline);
}
