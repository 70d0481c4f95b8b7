/*
 * cluster: the nodes of a run in their net, and the faults that they have now.
 *
 * Errors:  the first verb that fails halts the cluster.  After that, as after a
 *          signal, no fault begins and no wait lasts, but faults are still
 *          repaired.  So a sequence of steps need not check each of them.
 */
#ifndef CMD_LINCHECK_RUN_NEMESIS_CLUSTER_H
#define CMD_LINCHECK_RUN_NEMESIS_CLUSTER_H

#include "cmd/lincheck/history/faults/experiment.h"
#include "cmd/lincheck/run/drive/drive.h"
#include "cmd/lincheck/run/drive/net.h"

#define CLUSTER_DOUBT_MAX	2048

/* The last time that a server of a node ended by itself. */
struct server_exit {
	bool has_happened;
	bool left_processes;		/* It may have started a daemon. */
	int status;			/* or -1 if partsim does not say */
};

struct cluster {
	struct drive *drive;
	struct experiment *experiment;
	struct netctl_client net;
	struct net_status status;
	const struct net_node *nodes[DRIVE_NODES_MAX];	/* as in -n */
	size_t nodes_cnt;
	uint64_t all, isolated, paused, down;	/* Sets of nodes. */
	uint64_t crashed;		/* They exited; the reader clears it. */
	/* How servers have ended since the last fault began. */
	struct server_exit exits[DRIVE_NODES_MAX];
	/* What power cuts undid, a line for each node; the reader clears it. */
	struct buf undone;
	uint64_t ever_cut;		/* These nodes have lost power. */
	/* The files that a node's first cut emptied; the reader clears it. */
	struct buf first_emptied;
	bool isolation_has_bitten;
	struct mono next_check;		/* for servers that have exited */
	bool is_halted;
	char doubt[CLUSTER_DOUBT_MAX];	/* Why the run cannot pass, or "". */
};

struct cluster_names {			/* It lasts until its statement ends. */
	char text[DRIVE_NODES_MAX * (NETCTL_NAME_MAX + 1)];
};

/* Find the nodes in the net, or end the program. */
void	cluster_connect(struct cluster *cluster, const struct drive_plan *load);

struct cluster_names cluster_name(const struct cluster *cluster,
	    uint64_t nodes);

/* Keep the run from passing.  Each reason also becomes a warning. */
void	cluster_doubt(struct cluster *cluster, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));

bool	cluster_is_halted(const struct cluster *cluster);

/* Carry the load on for a moment.  Returns false once the wait has to end. */
bool	cluster_step(struct cluster *cluster, struct mono deadline);

/* If the status of the node shows that a server has ended, keep that. */
void	cluster_note_exit(struct server_exit *last,
	    const struct net_node *node);

/* Update the status, and restart the servers that have exited by themselves. */
void	cluster_check_servers(struct cluster *cluster);

/* Isolate, pause or kill the nodes, or cut their power. */
void	cluster_break(struct cluster *cluster, enum netctl_verb verb,
	    uint64_t nodes);

/* End the faults that cluster_break() has given these nodes. */
void	cluster_repair(struct cluster *cluster, uint64_t nodes);

#endif /* CMD_LINCHECK_RUN_NEMESIS_CLUSTER_H */
