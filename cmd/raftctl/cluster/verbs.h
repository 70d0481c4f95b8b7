/* verbs: those that manage the cluster itself. */
#ifndef CMD_RAFTCTL_CLUSTER_VERBS_H
#define CMD_RAFTCTL_CLUSTER_VERBS_H

#include "cmd/raftctl/base/options.h"

verb_fn	ctl_status, ctl_wait, ctl_member, ctl_transfer, ctl_snapshot;
verb_fn	ctl_leader;
verb_fn	ctl_init, ctl_recover;		/* on directories alone: no client */

/*
 * With an explicit -W, wait until the cluster's directory has a node.  Subtract
 * the time that this took from opt->wait_ns.
 */
void	ctl_wait_for_directory(struct options *opt);

void	member_exit_if_unknown(struct client *client, uint64_t id);	/* exit if it is none */

#endif /* CMD_RAFTCTL_CLUSTER_VERBS_H */
