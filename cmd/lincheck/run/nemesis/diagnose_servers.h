/*
 * diagnose_servers: report the state of the servers of a store that does not
 * work.
 */
#ifndef CMD_LINCHECK_RUN_NEMESIS_DIAGNOSE_SERVERS_H
#define CMD_LINCHECK_RUN_NEMESIS_DIAGNOSE_SERVERS_H

#include "cluster_control.h"

/* The text is in a struct so that a function can return it. */
struct diagnosis {
	char text[CLUSTER_DOUBT_MAX / 2];
};

/*
 * Describe the nodes whose servers have exited, and then the suspects.  Each
 * clause ends with "; ".  The text is empty if partsim has started no server.
 */
struct diagnosis diagnose_cluster(const struct cluster *cluster,
	    uint64_t suspects);

/*
 * Describe the servers of a run that has no nemesis, from the status of its
 * net.  If a suspect's name is not that of a node, all nodes are suspects.
 */
struct diagnosis diagnose_servers_in_net(const struct net_status *status,
	    const struct drive_plan *load, uint64_t suspects);

#endif /* CMD_LINCHECK_RUN_NEMESIS_DIAGNOSE_SERVERS_H */
