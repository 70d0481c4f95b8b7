/*
 * ahead_cost: track how far a group's consumers have read ahead (their
 * "reach"), and decide whether reading ahead still pays.
 *
 * Reading ahead saves an index entry for each blocked message, but every take
 * has to check all passed keys again.  Delayed messages and retries pile up
 * among those.  So the consumers add up their checks, and once these have cost
 * as much as the entries would, the group's cursor catches up.  The cost of a
 * message is then bounded, however long the queue has been in use.
 */
#ifndef LIB_QUEUE_DIR_LOOKAHEAD_AHEAD_COST_H
#define LIB_QUEUE_DIR_LOOKAHEAD_AHEAD_COST_H

#include "ahead_cursor.h"

/* Indexing one delayed message justifies indexing this many blocked ones. */
#define BLOCKED_PER_DELAYED	32U

struct reach {
	uint64_t seq;		/* No consumer has read this message yet. */
	/*
	 * Indexing the passed messages would have saved this many key checks.
	 */
	uint64_t checks;
};

/*
 * Read how far the group's consumers have read ahead.  If none is ahead of the
 * group's cursor, reach->seq is that cursor.
 */
int	ahead_cost_load(struct txn *tx, const struct group *group,
	    struct reach *reach);
/* Update the stored reach and its cost after a take of `taken` messages. */
int	ahead_cost_add_take(struct txn *tx, const struct group *group,
	    const struct reach *stored, const struct ahead *ahead,
	    uint64_t taken);
/* Has reading ahead cost so much that the passed messages should be indexed? */
bool	ahead_is_too_costly(const struct txn *tx, const struct group *group,
	    const struct reach *reach);

#endif /* LIB_QUEUE_DIR_LOOKAHEAD_AHEAD_COST_H */
