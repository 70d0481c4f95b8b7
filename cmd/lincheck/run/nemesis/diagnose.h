/* diagnose: say what became of the servers of a store that does not work. */
#ifndef CMD_LINCHECK_RUN_NEMESIS_DIAGNOSE_H
#define CMD_LINCHECK_RUN_NEMESIS_DIAGNOSE_H

#include "cluster.h"

struct servers_text {			/* It lasts until its statement ends. */
	char text[CLUSTER_DOUBT_MAX / 2];
};

/*
 * Describe the nodes whose servers have exited, and then the suspects.  Each
 * clause ends with "; ".  The text is empty if partsim has started no server.
 */
struct servers_text servers_describe(const struct cluster *cluster,
	    uint64_t suspects);

/*
 * Do the same for a run without a nemesis, from the status of its net.  If the
 * net does not know a suspect, any of its nodes may be meant.
 */
struct servers_text servers_describe_net(const struct net_status *status,
	    const struct drive_plan *load, uint64_t suspects);

#endif /* CMD_LINCHECK_RUN_NEMESIS_DIAGNOSE_H */
