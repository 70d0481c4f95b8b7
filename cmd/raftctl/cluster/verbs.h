/* verbs: the verbs that inspect and manage the cluster itself. */
#ifndef CMD_RAFTCTL_CLUSTER_VERBS_H
#define CMD_RAFTCTL_CLUSTER_VERBS_H

#include "cmd/raftctl/base/options.h"

verb_fn	ctl_status, ctl_wait, ctl_member, ctl_transfer, ctl_snapshot;
verb_fn	ctl_print_leader;

/* These verbs work only on directories, and get no client. */
verb_fn	ctl_init, ctl_recover;

/*
 * With an explicit -W, wait until the cluster's directory has a node.  Subtract
 * the time that this took from opt->wait_ns.
 */
void	ctl_wait_for_directory(struct options *opt);

/* Exit with an error unless the node is a member of the cluster. */
void	member_exit_if_unknown(struct client *client, uint64_t id);

#endif /* CMD_RAFTCTL_CLUSTER_VERBS_H */
