/* node_tally: count how each node has answered since a given time. */
#ifndef CMD_LINCHECK_RUN_DRIVE_NODE_TALLY_H
#define CMD_LINCHECK_RUN_DRIVE_NODE_TALLY_H

#include "cmd/lincheck/common/node_set.h"
#include "cmd/lincheck/history/op_and_values.h"
#include "lib/base/clock.h"

struct tally {
	struct mono since;
	uint64_t answering;		/* These nodes answered ok or fail. */
	uint64_t writing;		/* These nodes acknowledged a write. */
	uint64_t reading;		/* These nodes served a read. */
	uint64_t unread;		/* A probe of these nodes failed. */
	/* The last time that a node began to answer, write or read again. */
	struct mono last_joined;
	uint64_t writes[NODE_SET_MAX];
	/* The time at which each node acknowledged its first write. */
	struct mono first_write[NODE_SET_MAX];
	uint64_t unacked_writes[NODE_SET_MAX];

	/*
	 * The start times of the last write, and of the last successful one.
	 * tally_reset() keeps them.
	 */
	struct mono last_attempt, last_write;
};

/* Forget the counts, and ignore the operations that have already begun. */
void	tally_reset(struct tally *tally);
void	tally_add(struct tally *tally, size_t node, struct mono sent,
	    enum op_class outcome, bool is_write);
void	tally_add_probe(struct tally *tally, size_t node, struct mono sent,
	    enum op_class outcome);

/* Count the writes that these nodes have acknowledged. */
uint64_t tally_count_writes(const struct tally *tally, uint64_t nodes);

#endif /* CMD_LINCHECK_RUN_DRIVE_NODE_TALLY_H */
