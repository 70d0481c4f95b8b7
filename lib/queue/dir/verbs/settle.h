/* settle: the steps that claims and receipts have in common. */
#ifndef LIB_QUEUE_DIR_VERBS_SETTLE_H
#define LIB_QUEUE_DIR_VERBS_SETTLE_H

#include "verbs.h"

/* The row of claim `no` that begins at seq: 1 held, 2 fenced, 0 gone, -1. */
int	settle_row(struct txn *tx, uint32_t group, uint64_t no, uint64_t seq,
	    struct claim_row *c);
/* Add the record that gives the row this fate. */
int	settle_fate(struct txn *tx, uint32_t group, const struct claim_row *row,
	    const struct queue_fate *f);

struct settlements {
	struct queue_settlement *list;
	size_t cnt;
	bool written;			/* The journal has their records. */
};

/* Apply the settlements, unless they are written; see journal_stage(). */
int	settlements_stage(struct txn *tx, struct settlements *all);
/* Outside INDEX: write them if that is still needed, and set each errnum. */
int	settlements_finish(struct queue *q, struct settlements *all);
/* The same for unwritten ones, each alone, while claims may stay deferred. */
int	settlements_finish_lazily(struct queue *q, struct settlements *all);

/* Afterwards: wake waiters and give back space.  Keeps errno. */
void	settle_announce(struct queue *q);

#endif /* LIB_QUEUE_DIR_VERBS_SETTLE_H */
