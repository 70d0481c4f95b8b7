/* watch: wait for what the store does, as its clients see it. */
#ifndef CMD_LINCHECK_RUN_NEMESIS_WATCH_H
#define CMD_LINCHECK_RUN_NEMESIS_WATCH_H

#include "cluster.h"

struct watch {
	struct cluster *cluster;
	size_t usual_writers_cnt;	/* before the first fault */
	int64_t stall_ns;		/* Writes usually pause for less. */
	uint64_t writers;		/* Those of the last survey. */
	uint64_t usual_readers;		/* before the first fault */
	uint64_t lapsed_readers;	/* We gave up waiting for them. */
	/* Why watch_start() or watch_recovery() has failed. */
	char complaint[CLUSTER_DOUBT_MAX / 4];
	uint64_t suspects;		/* The complaint is about these. */
};

/* What a fault did to the writes. */
struct failover {
	bool others_stalled;
	bool victims_went_on;
	int64_t took_ns;		/* to the end of a clear stall, or 0 */
};

/* Learn how the healthy store behaves.  Returns false if it is not healthy. */
bool	watch_start(struct watch *watch, struct mono deadline);

/* Wait until it takes writes like that again; the tally then says when. */
bool	watch_recovery(struct watch *watch, struct mono deadline);

/*
 * Probe the nodes until the tally has as many readers as at the start.  Returns
 * 0, or the nodes that are missing.  Later calls do not wait for these again.
 */
uint64_t watch_readers(struct watch *watch, struct mono deadline);

/* Wait for one more write of these nodes in the tally. */
bool	watch_one_write(struct watch *watch, uint64_t nodes,
	    struct mono deadline);

/* Wait until the other nodes have acknowledged writes for a second. */
struct failover watch_failover(struct watch *watch, uint64_t victims,
	    struct mono deadline);

/* Do the nodes that take writes sync their disks for them? */
bool	watch_syncs(struct watch *watch, int64_t patience_ns);

#endif /* CMD_LINCHECK_RUN_NEMESIS_WATCH_H */
