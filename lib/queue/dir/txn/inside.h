/* inside: the private declarations that the files of txn/ share. */
#ifndef LIB_QUEUE_DIR_TXN_INSIDE_H
#define LIB_QUEUE_DIR_TXN_INSIDE_H

#include "lib/queue/dir/journal/journal.h"
#include "engine.h"

/* The two entries of one id take about this many bytes in a checkpoint. */
#define ID_BYTES	150U

struct engine {
	struct disk *disk;
	struct journal journal;
	/* All transactions reuse this struct. */
	struct txn txn;
	int commit_error;
	bool is_in_txn;			/* Transactions do not nest. */
};

struct change {
	txn_fn fn;
	void *arg;
	/* Deferred claims need not be entered in the index first. */
	bool lazy;
	int result, commit_error;
};

/* Work like txn_run(), but do not try to make room if the disk is full. */
int	change_run(struct engine *engine, struct change *change);

/* The next two functions, in recover.c, take the locks themselves. */

/* Recover the queue from its files, unless the control page is valid. */
int	recover_shared_page(struct txn *tx);
/* Build a private control page and index in memory, without writing a file. */
int	recover_in_memory(struct txn *tx);

/* Rebuild the index: in a new shared file, or in memory if the disk is full. */
int	rebuild_index(struct txn *tx);
/* Delete the index file to free its blocks.  The caller holds LOCK_INDEX. */
void	evict_index_from_disk(struct txn *tx);

/* Write a checkpoint, but do not try to make room if the disk is full. */
int	checkpoint_write(struct engine *engine);
/*
 * Verify the newest checkpoint, and then delete the older ones and their
 * journal.  The caller holds LOCK_INDEX.
 */
int	checkpoint_drop_older(struct disk *disk);
/*
 * Fill the index from the newest valid checkpoint, and set *applied to its
 * journal position.  Return 1, or 0 if there is none, or -1 on error.
 */
int	checkpoint_load(struct txn *tx, uint64_t *applied);
/* Read only the index's counters from the header of a checkpoint. */
int	checkpoint_read_root(const struct disk *disk, uint64_t applied,
	    struct root *root);
/*
 * Rename the file of reserved blocks to state/name, to write into its blocks.
 */
int	reserve_rename_file(struct disk *disk, const char *name);
/* Try to reserve the minimum of blocks for the journal; return true if done. */
bool	reserve_try_for_journal(const struct disk *disk);
/*
 * Remove the incomplete checkpoints and journal segments of killed processes.
 * The caller holds LOCK_INDEX.
 */
void	reserve_remove_temp_files(struct disk *disk);
/*
 * Free the blocks that are reserved for the journal.  If `all` is set, delete
 * state/.room too.  The caller holds LOCK_INDEX.
 */
void	reserve_release(struct disk *disk, bool all);

/* Make room on a full disk by replacing the journal with a checkpoint. */
int	space_recover(struct engine *engine);
/* Did the last call fail because the disk is full?  errno is preserved. */
bool	space_ran_out(const struct disk *disk);
/* Begin a new journal segment if a full disk has delayed that. */
int	journal_roll_if_overdue(struct engine *engine);

/*
 * Estimate the bytes that ids will take in the next checkpoint, as of our last
 * transaction.  Return 0 if space is too scarce to postpone a checkpoint.
 */
uint64_t checkpoint_bytes_for_ids(const struct engine *engine);
int	checkpoint_if_due(struct engine *engine);

#endif /* LIB_QUEUE_DIR_TXN_INSIDE_H */
