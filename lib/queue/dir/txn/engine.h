/*
 * engine: keep page, index and journal in step, across crashes and boots.  This
 * is how the verbs reach the index.
 *
 * killed in		leaves				cleaned up by the next
 * an append		bytes after the tail		append
 * moving the tail	too high a next number		holder of APPEND
 * waiting to sync	messages that are not visible	push or waiting consumer
 * a sync		a sync whose lock is free	open or push
 * a new segment	log/.BASE, or an unused file	append or boot
 * a change		records that the index lacks	transaction
 * loading ids		entries for ids that still lag	load or push
 * a checkpoint		state/.tmp-*			checkpoint
 * a compaction		log/.cBASE			compaction or boot
 * unlinking segments	too large a disk size		compaction or full push
 * rebuild or verify	a file in index/		rebuild or verify
 */
#ifndef LIB_QUEUE_DIR_TXN_ENGINE_H
#define LIB_QUEUE_DIR_TXN_ENGINE_H

#include "lib/queue/dir/index/txn.h"

struct engine;

/* Open the page, and recover if needed.  Close *enginep even after a failure. */
int	engine_open(struct engine **enginep, struct disk *disk);
void	engine_close(struct engine *engine);
/* Reopen the page if it was removed or replaced.  ENOENT: the queue is gone. */
int	engine_refresh_page(struct engine *engine);
/*
 * After a failed call: if the cause was that only the page was removed, reopen
 * it and return true; the call can then be repeated.
 */
bool	engine_reopen_for_retry(struct engine *engine);
/* Outside INDEX: make our journal records durable. */
int	engine_sync(struct engine *engine);

/* --- retry_when_full.c, change.c ------------------------------------------------- */

typedef int (*txn_fn)(struct txn *tx, void *arg);

/*
 * Call fn under INDEX with an index that is up to date, and return its result.
 * The transaction is committed unless that is -1.
 *
 * If the index proves damaged, it is rebuilt and fn is called again; what fn had
 * committed to the journal stands.  So a journal_commit() that must not happen
 * twice has to be fn's last act.
 */
int	txn_run(struct engine *engine, txn_fn fn, void *arg);
/* The same, but the index may lack deferred claims; see journal/deferred_claims.c. */
int	txn_run_lazy(struct engine *engine, txn_fn fn, void *arg);
/*
 * The errno with which the index refused the last commit, or 0.  The changes
 * that are in the journal stand even so; the others are lost.
 */
int	txn_commit_error(const struct engine *engine);
/* Apply the records that killed processes left. */
int	engine_catch_up(struct engine *engine);
/*
 * Call before journaling what an earlier look at the log found.  EIO: the log
 * has lost messages since lost_gen, so numbers may now mean other messages.
 */
int	txn_check_no_loss(const struct txn *tx, uint64_t lost_gen);

/* --- load_ids.c, checkpoint_policy.c, reclaim.c, bad_blocks.c -------- */

/* The caller of these functions must hold no lock. */

/*
 * Enter lagging ids in the way of index/id_bulk_load.h, if that pays.  It reports no
 * failure: the caller's own transaction enters the rest, or meets the error.
 */
void	engine_load_ids(struct engine *engine);

int	checkpoint_make(struct engine *engine);
/*
 * Sync our records and wake all waiters.  With a checkpoint, two files know of
 * the change, so that one damaged block cannot undo it.
 */
int	engine_publish(struct engine *engine, bool checkpoint);

struct reclaim_seen {		/* at the last reclaim_while_waiting() */
	uint64_t finished;
	bool idle;
};

/* Give back space if enough messages were finished. */
int	reclaim_if_due(struct engine *engine);
/* Give back all that can be, unless another process is at it. */
int	reclaim_all(struct engine *engine, uint64_t *freed_bytes);
/* The same for a producer that waits for room; call it about once a second. */
void	reclaim_while_waiting(struct engine *engine, struct reclaim_seen *seen);
/* Replace segments with unreadable blocks, once their loss is journaled. */
int	reclaim_bad_blocks(struct engine *engine);

/* --- reserve_space.c: blocks set aside for a full disk --------------------- */

/* Fails if not all of them could be allocated. */
int	reserve_fill(struct disk *disk);
/* The same, if the next checkpoint will hold so many ids. */
int	reserve_for_ids(struct disk *disk, uint64_t ids_cnt);

/* --- for verifying --------------------------------------------------- */

/* Read a checkpoint through.  EBADMSG: it is damaged. */
int	checkpoint_verify(struct disk *disk, uint64_t applied);
/* Make index file gen from checkpoint and journal. */
int	rebuild_index_file(struct txn *tx, uint64_t gen);

#endif /* LIB_QUEUE_DIR_TXN_ENGINE_H */
