/* inside: what the files of txn/ share. */
#ifndef LIB_QUEUE_DIR_TXN_INSIDE_H
#define LIB_QUEUE_DIR_TXN_INSIDE_H

#include "lib/queue/dir/journal/journal.h"
#include "engine.h"

#define ID_BYTES	150U		/* its two entries in a checkpoint */

struct engine {
	struct disk *disk;
	struct journal journal;
	struct txn txn;			/* reused by every transaction */
	int commit_error;
	bool is_in_txn;			/* Transactions do not nest. */
};

struct change {
	txn_fn fn;
	void *arg;
	bool lazy;			/* Claims may stay deferred. */
	int result, commit_error;
};

/* change.c: as txn_run(), but it makes no room for the journal. */
int	change_run(struct engine *engine, struct change *c);

/* recover.c.  Unlike other users of a struct txn, these take the locks. */

/* If the shared page cannot be trusted, fill it anew. */
int	recover_shared_page(struct txn *tx);
/* Fill a new private page and an index in memory; write no file. */
int	snapshot_build(struct txn *tx);

/* Make a new index: a file that the page names, or else one in memory. */
int	rebuild_index(struct txn *tx);
/* Under INDEX: remove the index from the disk to free its blocks. */
void	evict_index(struct txn *tx);

/* As checkpoint_make(), but it makes no room. */
int	checkpoint_write(struct engine *engine);
/* Under INDEX: keep only the newest checkpoint, if that one is whole. */
int	checkpoint_drop_older(struct disk *disk);
/* Load the newest valid checkpoint into an empty index: 1, 0 none, -1. */
int	checkpoint_load(struct txn *tx, uint64_t *applied);
/* Read only its root. */
int	checkpoint_read_root(const struct disk *disk, uint64_t applied,
	    struct root *root);
/* Turn the reserve into the file state/name. */
int	reserve_take(struct disk *disk, const char *name);
/* Does the journal have its reserve? */
bool	reserve_has_journal(const struct disk *disk);
/* Under INDEX: remove what killed processes have half made of the reserve. */
void	reserve_free_abandoned(struct disk *disk);
/* Under INDEX: free the journal's reserve; with `all`, also state/.room. */
void	reserve_release(struct disk *disk, bool all);

/* full_disk.c: replace the journal by a checkpoint, to make room for it. */
int	space_recover(struct engine *engine);
/* Did the last call fail because the disk is full?  Keeps errno. */
bool	space_ran_out(const struct disk *disk);
/* Begin a new journal segment if a full disk has delayed that. */
int	journal_roll_if_overdue(struct engine *engine);

/*
 * checkpoint_policy.c: the bytes of ids that the next checkpoint will hold, as
 * of our last transaction.  It is 0 where room is too scarce to put a
 * checkpoint off.
 */
uint64_t checkpoint_cost_of_ids(const struct engine *engine);
int	checkpoint_if_due(struct engine *engine);

#endif /* LIB_QUEUE_DIR_TXN_INSIDE_H */
