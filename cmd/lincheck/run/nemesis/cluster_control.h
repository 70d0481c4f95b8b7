/*
 * cluster_control: inject and repair faults through partsim, and track the
 * nodes.
 *
 * Errors:  the first verb that fails halts the cluster.  After that, as after a
 *          signal, no fault begins and no wait lasts, but faults are still
 *          repaired.  So a sequence of steps need not check each of them.
 */
#ifndef CMD_LINCHECK_RUN_NEMESIS_CLUSTER_CONTROL_H
#define CMD_LINCHECK_RUN_NEMESIS_CLUSTER_CONTROL_H

#include "cmd/lincheck/history/faults/experiment_record.h"
#include "cmd/lincheck/run/drive/drive.h"
#include "cmd/lincheck/run/drive/net_status.h"

#define CLUSTER_DOUBT_MAX	2048

/* The most recent exit of a node's server that no fault had caused. */
struct server_exit {
	bool has_happened;
	bool left_processes;		/* It may have started a daemon. */
	int status;			/* The exit status, or -1 if unknown. */
};

struct cluster {
	struct drive *drive;
	struct experiment *experiment;
	struct netctl_client net;
	struct net_status status;
	/* The nodes, in the order of -n. */
	const struct net_node *nodes[DRIVE_NODES_MAX];
	size_t nodes_cnt;
	uint64_t all, isolated, paused, down;	/* Sets of nodes. */
	/* A server of these nodes has exited.  Each survey clears the set. */
	uint64_t crashed;
	/* The exits of servers since the last fault began. */
	struct server_exit exits[DRIVE_NODES_MAX];
	/* A line for each node on what power cuts undid; inject.c clears it. */
	struct buf undone;
	uint64_t ever_cut;		/* These nodes have lost power. */
	/* The files that a node's first cut emptied; inject.c clears it. */
	struct buf first_emptied;
	bool isolation_touched_traffic;
	/* A direct connection has bypassed an isolation of these nodes. */
	uint64_t bypassed;
	/* The time of the next check for servers that have exited. */
	struct mono next_check;
	bool is_halted;
	/* The first reason why the run cannot pass, or "". */
	char doubt[CLUSTER_DOUBT_MAX];
};

/* A list of names with commas, in a struct so that a function can return it. */
struct cluster_names {
	char text[DRIVE_NODES_MAX * (NETCTL_NAME_MAX + 1)];
};

/* Find the nodes in the net, or end the program. */
void	cluster_connect(struct cluster *cluster, const struct drive_plan *load);

struct cluster_names cluster_format_names(const struct cluster *cluster,
	    uint64_t nodes);

/* Keep the run from passing.  Each reason also becomes a warning. */
void	cluster_forbid_pass(struct cluster *cluster, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));

bool	cluster_is_halted(const struct cluster *cluster);

/*
 * Run the load for one step.  Return false if the deadline has passed or the
 * cluster is halted.
 */
bool	cluster_step_load(struct cluster *cluster, struct mono deadline);

/* Update *last if the node's status shows that a server has ended. */
void	cluster_record_server_exit(struct server_exit *last,
	    const struct net_node *node);

/* Update the status, and restart the servers that have exited by themselves. */
void	cluster_poll_and_restart_crashed(struct cluster *cluster);

/* Isolate, pause or kill the nodes, or cut their power. */
void	cluster_begin_fault(struct cluster *cluster, enum netctl_verb verb,
	    uint64_t nodes);

/* End the faults that cluster_begin_fault() has given these nodes. */
void	cluster_repair(struct cluster *cluster, uint64_t nodes);

#endif /* CMD_LINCHECK_RUN_NEMESIS_CLUSTER_CONTROL_H */
