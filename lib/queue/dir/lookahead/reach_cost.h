/*
 * reach_cost: how far the consumers of a group have looked ahead, and whether that
 * still pays.
 *
 * Looking ahead spares the view an entry for each blocked message, but every
 * take has to check all passed keys again.  Delayed messages and retries pile
 * up among those.  So the consumers add up their checks, and once these have
 * cost as much as the entries would, the group's cursor catches up.  The cost
 * of a message is then bounded, however long the queue has been in use.
 */
#ifndef LIB_QUEUE_DIR_LOOKAHEAD_REACH_COST_H
#define LIB_QUEUE_DIR_LOOKAHEAD_REACH_COST_H

#include "ahead.h"

/* To get a delayed message into the view is worth this many blocked ones. */
#define BLOCKED_PER_DELAYED	32U

struct reach {
	uint64_t seq;		/* No consumer has read this message yet. */
	uint64_t checks;	/* The view would have spared this many. */
};

/* If nobody is ahead of the group's cursor, reach->seq is that cursor. */
int	reach_load(struct txn *tx, const struct group *g, struct reach *reach);
/* Add to the stored reach a take that has ended with `taken` messages. */
int	reach_add_take(struct txn *tx, const struct group *g,
	    const struct reach *stored, const struct ahead *a, uint64_t taken);
/* Should the messages before reach->seq be entered in the view? */
bool	reach_is_too_costly(const struct txn *tx, const struct group *g,
	    const struct reach *reach);

#endif /* LIB_QUEUE_DIR_LOOKAHEAD_REACH_COST_H */
