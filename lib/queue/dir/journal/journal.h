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
	uint32_t batch_cnt, acks_cnt;	/* All its records; the J_ACKs. */
	size_t staged_len;		/* Bytes of records already applied. */
	bool *staged_written;		/* See journal_stage(); or NULL. */
	struct wal_place unsynced;	/* our latest batch; end 0: all synced */
	bool refused;			/* An append has failed. */
};

/* Add a record to the batch.  The index does not show it before the commit. */
int	journal_add(struct txn *tx, const struct record *r);
/* Add a J_BACK for the one row of claim `no` that begins at start. */
int	journal_add_back(struct txn *tx, uint32_t group, uint64_t no,
	    bool uncounted, uint64_t due_ns, uint64_t start);
bool	journal_has_pending(const struct txn *tx);
void	journal_discard(struct txn *tx);

/*
 * Append the batch, if any, and apply it; engine_sync() makes it durable.  After
 * 0 the change stands, but the index may be broken: check before reading on.
 */
int	journal_commit(struct txn *tx);
/* The same, when view_take() was already called for the batch's claim. */
int	journal_commit_taken(struct txn *tx);
/* Append the batch, and count it as applied: the caller sees to its effect. */
int	journal_append(struct txn *tx);
/*
 * Apply the records that were added, but leave them in the batch, so that they
 * share one write with later ones.  That write sets *written.  The transaction
 * must either commit the batch or fail.
 */
int	journal_stage(struct txn *tx, bool *written);
/* Add one record and commit. */
int	journal_write(struct txn *tx, const struct record *r);

/* Apply all from root->applied to the journal's tail. */
int	journal_redo(struct txn *tx);
/* Read the batch at *pos.  0: there is none, and *pos is where to look next. */
int	journal_read_batch(struct disk *disk, uint64_t *pos, uint64_t tail,
	    const unsigned char **body, struct wal_batch *b);

/* Read the J_CLAIM; its rows are good until the journal is read again. */
int	journal_read_deferred(struct txn *tx,
	    const struct deferred_claim *claim, struct record *r);
/* Enter all deferred claims into the index. */
int	journal_apply_deferred(struct txn *tx);

/* deferred_claims.c.  Call these two first and last in a transaction. */
int	defer_load(struct txn *tx);
int	defer_save(struct txn *tx);
/* May this J_CLAIM, the batch's last record, be deferred? */
bool	defer_is_possible(const struct txn *tx, const struct record *claim);
/*
 * Append the batch without applying it.  The claim's messages must lie after
 * the group's cursor, and their keys must have no entries in the index.
 */
int	defer_claim(struct txn *tx, const struct record *claim,
	    struct mono expected_by);
/* If claim `no` is deferred, forget it; the caller then acknowledges it. */
bool	defer_forget(struct txn *tx, uint64_t no);
uint64_t defer_count_messages(const struct txn *tx, uint32_t group);

/* apply.c; viewed: as for journal_commit_taken(). */
int	apply_record(struct txn *tx, const struct record *r, bool viewed);
/* All that remains of a claim and its acknowledgement. */
int	apply_finished(struct txn *tx, struct group *g, const struct range *r,
	    uint64_t bytes);

#endif /* LIB_QUEUE_DIR_JOURNAL_JOURNAL_H */
