/* inside: what the files of txn/ share. */
#ifndef LIB_QUEUE_DIR_TXN_INSIDE_H
#define LIB_QUEUE_DIR_TXN_INSIDE_H

#include "lib/queue/dir/journal/journal.h"
#include "engine.h"

struct engine {
	struct disk *disk;
	struct journal journal;
	struct txn txn;			/* reused by every transaction */
};

/* recover.c.  Unlike other users of a struct txn, these take the locks. */

/* If the shared page cannot be trusted, fill it anew. */
int	recover_shared(struct txn *tx);
/* Fill a new private page and an index in memory; write no file. */
int	snapshot_build(struct txn *tx);

/* Make a new index file, and name it in the page. */
int	rebuild_shared(struct txn *tx);
/* Load the newest valid checkpoint into an empty index: 1, 0 none, -1. */
int	checkpoint_load(struct txn *tx, uint64_t *applied);
/* Read only its root. */
int	checkpoint_root(const struct disk *disk, uint64_t applied,
	    struct root *root);
/* Turn the reserve into the file state/name. */
int	reserve_take(struct disk *disk, const char *name);
int	checkpoint_if_due(struct engine *engine);
/* Begin a new journal segment if a full disk has delayed that. */
int	journal_renew(struct engine *engine);

#endif /* LIB_QUEUE_DIR_TXN_INSIDE_H */
