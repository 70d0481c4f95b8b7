/* final_reads: read all data back at each node, until the store has settled. */
#ifndef CMD_LINCHECK_RUN_DRIVE_FINAL_READS_H
#define CMD_LINCHECK_RUN_DRIVE_FINAL_READS_H

#include "drive.h"

struct final_plan {
	/* The store has a leader, and the other nodes may refuse to read. */
	bool accepts_refusals;
	/* An old client may still be connected to a deposed leader. */
	bool needs_new_clients;
	void (*between_rounds)(void *arg);	/* Optional. */
	void *arg;
};

struct final_result {
	/* A read before this time may have met a store that was recovering. */
	struct mono settled_from;
	/* These nodes refused the final read of keys that they had served. */
	uint64_t refusing_nodes;
	/* The clients of these nodes did not start, or wait for a server. */
	uint64_t suspects;
	/* The reason why the final reads are inconclusive, or "". */
	char doubt[SLOT_NODE_MAX + 128];
};

void	final_read_all(struct drive *drive, const struct final_plan *plan,
	    struct final_result *result);

#endif /* CMD_LINCHECK_RUN_DRIVE_FINAL_READS_H */
