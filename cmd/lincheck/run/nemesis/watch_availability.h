/*
 * watch_availability: wait until the clients see the store start, fail over or
 * recover.
 */
#ifndef CMD_LINCHECK_RUN_NEMESIS_WATCH_AVAILABILITY_H
#define CMD_LINCHECK_RUN_NEMESIS_WATCH_AVAILABILITY_H

#include "cluster_control.h"

struct watch {
	struct cluster *cluster;
	/* This many nodes took writes before the first fault. */
	size_t usual_writers_cnt;
	/* A longer pause between two writes counts as a stall. */
	int64_t stall_ns;
	/* These nodes took writes in the last survey. */
	uint64_t writers;
	/* These nodes served reads before the first fault. */
	uint64_t usual_readers;
	/* These nodes stopped serving reads, and are no longer waited for. */
	uint64_t lapsed_readers;
	/*
	 * The reason why watch_learn_healthy_baseline() or
	 * watch_await_recovery() has failed.
	 */
	char complaint[CLUSTER_DOUBT_MAX / 4];
	uint64_t suspects;	/* The complaint is about these nodes. */
};

/* The effect of a fault on the writes at its victims and at the other nodes. */
struct failover {
	bool others_stalled;
	bool victims_went_on;
	/* The time until writes resumed after a clear stall, or 0. */
	int64_t took_ns;
};

/* Learn how the healthy store behaves.  Returns false if it is not healthy. */
bool	watch_learn_healthy_baseline(struct watch *watch, struct mono deadline);

/*
 * Wait until the store takes writes as it did at the start, or return false.
 * The tally's last_joined then has the time of the recovery.
 */
bool	watch_await_recovery(struct watch *watch, struct mono deadline);

/*
 * Probe the nodes until the tally has as many readers as at the start.  Returns
 * 0, or the nodes that are missing.  Later calls do not wait for these again.
 */
uint64_t watch_await_readable_nodes(struct watch *watch, struct mono deadline);

/* Wait until one of the nodes acknowledges a new write, or return false. */
bool	watch_await_write(struct watch *watch, uint64_t nodes,
	    struct mono deadline);

/* Wait until the other nodes have acknowledged writes for a second. */
struct failover watch_await_failover(struct watch *watch, uint64_t victims,
	    struct mono deadline);

/* Do the nodes that take writes sync their disks for them? */
bool	watch_are_writes_synced(struct watch *watch, int64_t patience_ns);

#endif /* CMD_LINCHECK_RUN_NEMESIS_WATCH_AVAILABILITY_H */
