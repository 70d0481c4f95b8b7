/*
 * journal: append records, and apply them to the index.
 *
 * Every change goes the same way: decide by reading the index, add records,
 * commit.  After a crash the next process applies, with the same code, the
 * records that the index has not seen.
 */
#ifndef LIB_QUEUE_DIR_JOURNAL_JOURNAL_H
#define LIB_QUEUE_DIR_JOURNAL_JOURNAL_H

#include "record.h"

struct journal {
	struct buf batch;		/* records added but not committed */
	uint32_t batch_cnt;
	struct wal_place unsynced;	/* our latest batch; end 0: all synced */
};

/* Add a record to the batch.  The index does not show it before the commit. */
int	journal_add(struct txn *tx, const struct record *r);
/* Add a J_BACK for the one row of claim `no` that begins at start. */
int	journal_add_back(struct txn *tx, uint32_t group, uint64_t no,
	    bool uncounted, uint64_t due_ns, uint64_t start);
bool	journal_pending(const struct txn *tx);
void	journal_discard(struct txn *tx);

/*
 * Append the batch, if any, and apply it; engine_sync() makes it durable.  After
 * 0 the change stands, but the index may be broken: check before reading on.
 */
int	journal_commit(struct txn *tx);
/* The same, when view_take() was already called for the batch's claim. */
int	journal_commit_taken(struct txn *tx);
/* Add one record and commit. */
int	journal_write(struct txn *tx, const struct record *r);

/* Apply all from root->applied to the journal's tail. */
int	journal_redo(struct txn *tx);
/* Read the batch at *pos.  0: there is none, and *pos is where to look next. */
int	journal_next(struct disk *disk, uint64_t *pos, uint64_t tail,
	    const unsigned char **body, struct wal_batch *b);

/* apply.c; viewed: as for journal_commit_taken(). */
int	apply_record(struct txn *tx, const struct record *r, bool viewed);

#endif /* LIB_QUEUE_DIR_JOURNAL_JOURNAL_H */
