/* tally: how each node has answered the operations that began after a time. */
#ifndef CMD_LINCHECK_RUN_DRIVE_TALLY_H
#define CMD_LINCHECK_RUN_DRIVE_TALLY_H

#include "cmd/lincheck/common/nodes.h"
#include "cmd/lincheck/history/op.h"
#include "lib/base/clock.h"

struct tally {
	struct mono since;
	uint64_t answering;		/* The nodes that said ok or fail. */
	uint64_t writing;		/* Those that acknowledged a write. */
	uint64_t reading;		/* Those that served a read. */
	uint64_t unread;		/* Those that missed a probe. */
	/* When a node last began to answer, to write, or to read again. */
	struct mono last_joined;
	uint64_t writes[NODE_SET_MAX];
	struct mono first_write[NODE_SET_MAX];	/* When it was acknowledged. */
	uint64_t vain_writes[NODE_SET_MAX];

	/*
	 * These outlast a restart of the tally: when the last write began, and
	 * the last one that succeeded.
	 */
	struct mono last_attempt, last_write;
};

/* Forget the counts, and ignore the operations that have already begun. */
void	tally_restart(struct tally *tally);
void	tally_add(struct tally *tally, size_t node, struct mono sent,
	    enum op_class outcome, bool is_write);
void	tally_add_probe(struct tally *tally, size_t node, struct mono sent,
	    enum op_class outcome);

/* Count the writes that these nodes have acknowledged. */
uint64_t tally_count_writes(const struct tally *tally, uint64_t nodes);

#endif /* CMD_LINCHECK_RUN_DRIVE_TALLY_H */
