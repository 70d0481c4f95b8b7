/* tally: how each node has answered the operations that began after a time. */
#ifndef CMD_LINCHECK_RUN_TALLY_H
#define CMD_LINCHECK_RUN_TALLY_H

#include "cmd/lincheck/history/op.h"
#include "lib/clock.h"

#define TALLY_NODES_MAX	64

/* A set of nodes is a uint64_t, with a bit for each place in -n. */
#define NODE_BIT(node)	(UINT64_C(1) << (node))

struct tally {
	struct mono since;
	uint64_t answering;		/* The nodes that said ok or fail. */
	uint64_t writing;		/* Those that acknowledged a write. */
	struct mono last_joined;	/* When one of these sets last grew. */
	uint64_t writes[TALLY_NODES_MAX];
	uint64_t vain_writes[TALLY_NODES_MAX];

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

/* Count the writes that these nodes have acknowledged. */
uint64_t tally_count_writes(const struct tally *tally, uint64_t nodes);

#endif /* CMD_LINCHECK_RUN_TALLY_H */
