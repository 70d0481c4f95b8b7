/*
 * engine: run transactions for the verbs, and keep the control page, the index
 * and the journal consistent across crashes and reboots.
 *
 * A process may be killed at any point.  This table shows who cleans up:
 *
 * killed in		leaves				cleaned up by the next
 * an append		bytes after the tail		append
 * moving the tail	too high a next number		holder of LOCK_APPEND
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

/*
 * Open the control page, and recover the queue if needed.  The caller must
 * close *enginep even after a failure.
 */
int	engine_open(struct engine **enginep, struct disk *disk);
void	engine_close(struct engine *engine);
/*
 * Reopen the control page if it was removed or replaced.  Fail with ENOENT if
 * the whole queue is gone.
 */
int	engine_reopen_if_stale(struct engine *engine);
/*
 * If the last call failed only because the control page was removed, reopen the
 * page and return true.  The caller can then repeat the call.
 */
bool	engine_reopen_for_retry(struct engine *engine);
/* Make our journal records durable.  The caller must hold no lock. */
int	engine_sync(struct engine *engine);

/* --- retry_when_full.c, run_change.c ------------------------------------- */

typedef int (*txn_fn)(struct txn *tx, void *arg);

/*
 * Lock the index, bring it up to date, call fn, and return its result.  The
 * transaction is committed unless that is -1.
 *
 * If the index proves damaged, it is rebuilt and fn is called again.  Records
 * that fn has committed stay in the journal.  So a journal_commit() that must
 * not happen twice has to be the last thing that fn does.
 */
int	txn_run(struct engine *engine, txn_fn fn, void *arg);
/*
 * Work like txn_run(), but leave deferred claims out of the index; see
 * journal/deferred_claims.c.
 */
int	txn_run_keep_deferred(struct engine *engine, txn_fn fn, void *arg);
/*
 * Return the errno of the last commit of the index, or 0 if it succeeded.
 * After a failed commit, only the changes that are in the journal survive.
 */
int	txn_last_commit_errno(const struct engine *engine);
/* Apply the journal records that killed processes wrote but did not apply. */
int	engine_catch_up(struct engine *engine);
/*
 * Fail with EIO if the log has lost messages since its count of losses was
 * lost_gen.  Call this before journaling message numbers that were read
 * earlier, because lost numbers are used again.
 */
int	txn_check_no_loss(const struct txn *tx, uint64_t lost_gen);

/* --- load_ids.c, checkpoint_policy.c, reclaim_policy.c, bad_blocks.c ----- */

/* The caller of these functions must hold no lock. */

/*
 * If the index lacks many ids, enter them by a bulk load.  Failures are not
 * reported: the caller's own transaction enters the rest, or meets the error.
 */
void	engine_load_ids(struct engine *engine);

/* Write a checkpoint.  If the disk is full, make room for it. */
int	checkpoint_make(struct engine *engine);
/*
 * Sync our journal records, and wake all waiting processes.  A checkpoint
 * stores the change in a second file, so that one damaged block cannot undo it.
 */
int	engine_sync_and_wake(struct engine *engine, bool with_checkpoint);

/* reclaim_while_waiting() keeps this state from one call to the next. */
struct reclaim_seen {
	uint64_t finished;
	bool idle;
};

/* Free disk space if enough messages have been finished since the last time. */
int	reclaim_if_due(struct engine *engine);
/* Free as much disk space as possible, unless another process is doing so. */
int	reclaim_all(struct engine *engine, uint64_t *freed_bytes);
/* Free space while a producer waits for room.  Call it about once a second. */
void	reclaim_while_waiting(struct engine *engine, struct reclaim_seen *seen);
/* Replace segments with unreadable blocks, once their loss is journaled. */
int	replace_unreadable_segments(struct engine *engine);

/* --- reserve_space.c: blocks set aside for a full disk ------------------- */

/* Allocate the reserved blocks.  Fail if the disk cannot supply all of them. */
int	reserve_fill(struct disk *disk);
/* Allocate the reserved blocks, including room to checkpoint ids_cnt ids. */
int	reserve_for_ids(struct disk *disk, uint64_t ids_cnt);

/* --- for verifying ------------------------------------------------------- */

/*
 * Read the whole checkpoint of journal position `applied`.  Fail with EBADMSG
 * if it is damaged.
 */
int	checkpoint_verify(struct disk *disk, uint64_t applied);
/* Build index file number gen from the newest checkpoint and the journal. */
int	rebuild_index_file(struct txn *tx, uint64_t gen);

#endif /* LIB_QUEUE_DIR_TXN_ENGINE_H */
