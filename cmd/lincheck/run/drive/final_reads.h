/* final_reads: read everything back at each node, until the store has settled. */
#ifndef CMD_LINCHECK_RUN_DRIVE_FINAL_READS_H
#define CMD_LINCHECK_RUN_DRIVE_FINAL_READS_H

#include "drive.h"

struct final_plan {
	/* The store has a leader, and the other nodes may refuse to read. */
	bool accepts_refusals;
	/* An old client may still be connected to a deposed leader. */
	bool needs_new_clients;
	void (*between_rounds)(void *arg);	/* It may be NULL. */
	void *arg;
};

struct final_result {
	struct mono settled_from;	/* Earlier reads may be too early. */
	/* These nodes of shards were not read for keys that they had served. */
	uint64_t deserters;
	/* Either the clients or the servers of these nodes cause the doubt. */
	uint64_t suspects;
	/* Why the history cannot show that the store is right, or "". */
	char doubt[SEAT_NODE_MAX + 128];
};

void	final_read_all(struct drive *drive, const struct final_plan *plan,
	    struct final_result *result);

#endif /* CMD_LINCHECK_RUN_DRIVE_FINAL_READS_H */
