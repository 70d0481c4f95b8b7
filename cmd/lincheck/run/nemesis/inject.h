/* inject: make one fault, and wait until the store has recovered from it. */
#ifndef CMD_LINCHECK_RUN_NEMESIS_INJECT_H
#define CMD_LINCHECK_RUN_NEMESIS_INJECT_H

#include "watch.h"

enum kind { ISOLATE, PAUSE, KILL, POWERCUT, STALE, KINDS };

struct strike_kind {
	const char *name;
	enum netctl_verb verb;		/* The fault begins with it. */
	size_t nodes_min;
	bool strikes_groups;
};

extern const struct strike_kind strike_kinds[KINDS];

struct striker {
	struct cluster *cluster;
	struct watch *watch;
	int64_t limit_ns;		/* of one fault */
	int64_t recovery_ns;		/* for the store to start or recover */
	struct mono end;		/* No fault begins later. */
	uint64_t ever_isolated;		/* A set of nodes. */
	void (*after_strike)(void *arg);	/* Its row is complete. */
	void *arg;
	/* For complaints about the last fault: its name, and what it undid. */
	char last_fault[128], last_damage[CLUSTER_DOUBT_MAX];
};

/* Has the time for faults passed, or is the cluster halted? */
bool	strike_is_over(const struct striker *striker);

/* Return a bare majority, with a bit for each node, from "first" onwards. */
uint64_t strike_choose_majority(const struct cluster *cluster, size_t first);

/*
 * The fault lasts until the other nodes have taken over, but at least hold_ns.
 * A node's first isolation also outlasts that node's timeouts.
 * Returns what it did to the writes.
 */
struct failover strike_nodes(struct striker *striker, enum kind kind,
	    uint64_t victims, int64_t hold_ns);

/* The other nodes are stopped with this verb: a kill or a power cut. */
void	strike_stale(struct striker *striker, size_t node,
	    enum netctl_verb verb);

#endif /* CMD_LINCHECK_RUN_NEMESIS_INJECT_H */
