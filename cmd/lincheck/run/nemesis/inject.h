/* inject: make one fault, and wait until the store has recovered from it. */
#ifndef CMD_LINCHECK_RUN_NEMESIS_INJECT_H
#define CMD_LINCHECK_RUN_NEMESIS_INJECT_H

#include "watch_availability.h"

enum kind { ISOLATE, PAUSE, KILL, POWERCUT, STALE, KINDS };

struct injection_kind {
	const char *name;
	enum netctl_verb verb;		/* This verb begins the fault. */
	size_t nodes_min;
	bool applies_to_groups;
};

extern const struct injection_kind injection_kinds[KINDS];

struct injector {
	struct cluster *cluster;
	struct watch *watch;
	int64_t limit_ns;		/* The longest duration of one fault. */
	/* The store has this long to start or to recover. */
	int64_t recovery_ns;
	struct mono end;		/* No fault begins later. */
	uint64_t ever_isolated;		/* These nodes have been isolated. */
	/* The callback runs after each fault and the wait for its recovery. */
	void (*after_injection)(void *arg);
	void *arg;
	/* For complaints about the last fault: its name, and what it undid. */
	char last_fault[128], last_damage[CLUSTER_DOUBT_MAX];
};

/* Has the time for faults passed, or is the cluster halted? */
bool	inject_must_stop(const struct injector *injector);

/* Return a bare majority, with a bit for each node, from "first" onwards. */
uint64_t inject_choose_majority(const struct cluster *cluster, size_t first);

/*
 * Inject a fault on the victims, repair it, and await the recovery.  The fault
 * lasts until the other nodes have taken over, but at least hold_ns.  A node's
 * first isolation also outlasts that node's timeouts.  Return the fault's
 * effect on the writes.
 */
struct failover inject_fault(struct injector *injector, enum kind kind,
	    uint64_t victims, int64_t hold_ns);

/*
 * Inject the fault "stale" on a node.  verb, a kill or a power cut, stops the
 * other nodes.
 */
void	inject_stale_node(struct injector *injector, size_t node,
	    enum netctl_verb verb);

#endif /* CMD_LINCHECK_RUN_NEMESIS_INJECT_H */
