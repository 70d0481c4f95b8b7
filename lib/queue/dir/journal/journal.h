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
	/* These records have been added, but not yet written. */
	struct buf batch;
	/* The batch has batch_cnt records, of which acks_cnt are J_ACK. */
	uint32_t batch_cnt, acks_cnt;
	/*
	 * journal_apply_unwritten() has already applied this many bytes of
	 * records.
	 */
	size_t staged_len;
	/*
	 * Writing the batch sets *staged_written, unless the pointer is NULL.
	 */
	bool *staged_written;
	/* The location of our latest batch.  Its end is 0 once it is synced. */
	struct wal_place unsynced;
	bool refused;			/* The last append has failed. */
};

/* Add a record to the batch.  The index does not show it before the commit. */
int	journal_add(struct txn *tx, const struct record *record);
/*
 * Add a J_BACK record that gives back the claim row beginning at message
 * `start`.  If `uncounted` is set, the delivery does not count as a try.
 */
int	journal_add_give_back(struct txn *tx, uint32_t group_no,
	    uint64_t claim_no, bool uncounted, uint64_t due_ns, uint64_t start);
bool	journal_has_pending(const struct txn *tx);
void	journal_discard(struct txn *tx);

/*
 * Write the pending records to the journal, and apply them to the index.
 * engine_sync() makes them durable.  A result of 0 means that they are written,
 * but the caller must check index_is_broken() before it reads on.
 */
int	journal_commit(struct txn *tx);
/*
 * Commit a claim whose messages view_remove_claimed() has already removed from
 * the view.
 */
int	journal_commit_claim(struct txn *tx);
/*
 * Write the pending records, and count them as applied without applying them.
 * The caller must account for their effect.
 */
int	journal_write_unapplied(struct txn *tx);
/*
 * Apply the records that were added, but leave them in the batch, so that they
 * share one write with later ones.  That write sets *written.  The transaction
 * must either commit the batch or fail.
 */
int	journal_apply_unwritten(struct txn *tx, bool *written);
/* Add one record and commit. */
int	journal_add_and_commit(struct txn *tx, const struct record *record);

/* Apply the journal records that the index has not seen yet. */
int	journal_redo(struct txn *tx);
/*
 * Read the journal batch at *pos and return 1.  If no valid batch is there,
 * advance *pos to the next place to try, and return 0.  Return -1 on error.
 */
int	journal_read_batch(struct disk *disk, uint64_t *pos, uint64_t tail,
	    const unsigned char **body, struct wal_batch *batch);

/*
 * Read the J_CLAIM record of a deferred claim.  Its rows are valid until the
 * journal is read again.
 */
int	journal_read_deferred(struct txn *tx,
	    const struct deferred_claim *claim, struct record *record);
/* Enter all deferred claims into the index. */
int	journal_apply_deferred(struct txn *tx);

/* --- deferred_claims.c --------------------------------------------------- */

/* A transaction loads the deferred claims first, and saves them last. */
int	defer_load(struct txn *tx);
int	defer_save(struct txn *tx);
/* May this J_CLAIM, the last record added, be left out of the index? */
bool	defer_is_possible(const struct txn *tx, const struct record *claim);
/*
 * Write the claim to the journal without applying it to the index.  Its
 * messages must lie after the group's cursor, and their keys must have no
 * entries in the index.
 */
int	defer_claim(struct txn *tx, const struct record *claim,
	    struct mono expected_by);
/*
 * Remove a claim from the list of deferred ones, and return whether it was
 * listed.  If it was, the caller must acknowledge its messages.
 */
bool	defer_forget(struct txn *tx, uint64_t claim_no);
uint64_t defer_count_messages(const struct txn *tx, uint32_t group_no);

/* --- apply.c ------------------------------------------------------------- */

/*
 * Apply one journal record to the index.  For a claim, view_is_updated means
 * that the caller has already called view_remove_claimed().
 */
int	apply_record(struct txn *tx, const struct record *record,
	    bool view_is_updated);
/* Mark a range of messages as finished, and delete their retry notes. */
int	apply_finished(struct txn *tx, struct group *group,
	    const struct range *range, uint64_t bytes);

#endif /* LIB_QUEUE_DIR_JOURNAL_JOURNAL_H */
