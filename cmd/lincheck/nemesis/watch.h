/* watch: wait for what the store does, as its clients see it. */
#ifndef CMD_LINCHECK_NEMESIS_WATCH_H
#define CMD_LINCHECK_NEMESIS_WATCH_H

#include "cluster.h"

struct watch {
	struct cluster *cluster;
	size_t usual_writers_cnt;	/* before the first fault */
	int64_t stall_ns;		/* Writes usually pause for less. */
	uint64_t writers;		/* Those of the last survey. */
	/* Why watch_start() or watch_recovery() has failed. */
	char complaint[CLUSTER_DOUBT_MAX / 2];
};

/* Learn how the healthy store behaves.  Returns false if it is not healthy. */
bool	watch_start(struct watch *watch, struct mono deadline);

/* Wait until it behaves like that again.  Returns when, or MONO_NEVER. */
struct mono watch_recovery(struct watch *watch, struct mono deadline);

/* Wait for one more write of these nodes in the tally. */
bool	watch_one_write(struct watch *watch, uint64_t nodes,
	    struct mono deadline);

/*
 * Wait until these nodes have acknowledged writes for a second.  Returns true
 * if their writes stalled before that.
 */
bool	watch_failover(struct watch *watch, uint64_t nodes,
	    struct mono deadline);

/* Do the nodes that take writes sync their disks for them? */
bool	watch_syncs(struct watch *watch, int64_t patience_ns);

#endif /* CMD_LINCHECK_NEMESIS_WATCH_H */
