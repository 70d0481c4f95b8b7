/* settle: record the outcome of taken messages, for claims and for receipts. */
#ifndef LIB_QUEUE_DIR_VERBS_SETTLE_H
#define LIB_QUEUE_DIR_VERBS_SETTLE_H

#include "verbs.h"

enum {
	ROW_GONE,	/* The claim no longer has the message. */
	ROW_HELD,
	ROW_FENCED,	/* An administrator has ended the claim. */
};

/* Find the claim's row that begins at seq.  Return a ROW_ constant, or -1. */
int	settle_find_claim_row(struct txn *tx, uint32_t group, uint64_t claim_no,
	    uint64_t seq, struct claim_row *claim);
/*
 * Add the journal record that acknowledges a row, puts it back or makes it a
 * dead letter.
 */
int	settle_add_record(struct txn *tx, uint32_t group,
	    const struct claim_row *row,
	    const struct queue_disposition *disposition);

struct settlements {
	struct queue_settlement *list;
	size_t cnt;
	bool written;			/* The journal has their records. */
};

/*
 * Apply the settlements to the index, unless the journal has them already.
 * Their records are written with the transaction's next commit of the journal.
 */
int	settlements_stage(struct txn *tx, struct settlements *all);
/*
 * Write the settlements if that is still needed, set each errnum, and release
 * the holders of empty claims.  The caller holds no lock.
 */
int	settlements_finish(struct queue *q, struct settlements *all);
/*
 * Finish unwritten settlements in one transaction each, so that deferred claims
 * can stay out of the index.
 */
int	settlements_finish_one_by_one(struct queue *q, struct settlements *all);

/*
 * After settling, wake waiters and reclaim disk space.  This preserves errno.
 */
void	settle_wake_and_reclaim(struct queue *q);

#endif /* LIB_QUEUE_DIR_VERBS_SETTLE_H */
