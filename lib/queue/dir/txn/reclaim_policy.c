/*
 * reclaim_policy: decide when to free the disk space of finished messages.
 *
 * Consumers make a pass over the segments each time they have finished a
 * segment's worth of messages.  A pass examines every old segment that remains,
 * and may write a checkpoint.  So passes become rarer as those segments and the
 * checkpoint grow.
 */

#include <sys/file.h>
#include <sys/param.h>

#include <assert.h>
#include <errno.h>

#include "free_segments.h"

/* A "step" is the number of message bytes finished between two passes. */
/* This short step applies while the disk is full. */
#define STEP_FULL	(UINT64_C(1) << 20)
/* No step is longer than this, unless a segment is. */
#define STEP_MAX	(UINT64_C(1) << 30)
/* Each old segment that remains lengthens the step by this much. */
#define STEP_SEGMENT	(UINT64_C(16) << 10)
/* The step also includes this many times the size of the last checkpoint. */
#define STEP_CHECKPOINTS 4U
/* A longer step is used only if the disk has room for this many steps. */
#define FREE_STEPS_MIN	4

static uint64_t
min_bytes_between_passes(const struct disk *disk)
{
	if (word_get(&disk->page.ctl->no_space) != 0)
		return STEP_FULL;
	return disk->log.limit;
}

/* If the disk is full or max-bytes is set, freeing space is not postponed. */
static uint64_t
max_bytes_between_passes(const struct disk *disk)
{
	if (word_get(&disk->page.ctl->no_space) != 0 ||
	    attr_cached(disk, ATTR_MAX_BYTES) != 0)
		return min_bytes_between_passes(disk);
	return MAX(disk->log.limit, STEP_MAX);
}

static uint64_t
choose_bytes_to_next_pass(const struct disk *disk, uint64_t kept_cnt)
{
	uint64_t checkpoint = word_get(&disk->page.ctl->checkpoint_bytes);
	uint64_t step = STEP_CHECKPOINTS * checkpoint + STEP_SEGMENT * kept_cnt;

	if (step < min_bytes_between_passes(disk) ||
	    fs_has_less_free(&disk->files, FREE_STEPS_MIN * step))
		return min_bytes_between_passes(disk);
	return MIN(step, max_bytes_between_passes(disk));
}

static int
run_reclaim_pass(struct engine *engine, bool force, uint64_t *freed)
{
	struct disk *disk = engine->disk;
	uint64_t finished = word_get(&disk->page.ctl->now.finished_bytes);
	struct reclaim_result result;
	int rc, saved_errno;

	*freed = 0;
	/* If another process is making a pass, ours is not needed. */
	if (flock(disk->files.state_fd, LOCK_EX | LOCK_NB) == -1)
		return errno == EWOULDBLOCK ? 0 : -1;
	rc = segments_free(engine, force, &result);
	saved_errno = errno;
	flock(disk->files.state_fd, LOCK_UN);
	*freed = result.freed_bytes;
	if (*freed > 0) {
		(void)disk_recount_freed_bytes(disk);
		disk_invalidate_readers(disk);
		disk_close_stale_segments(disk);
		page_wake_waiters(&disk->page);
	}
	(void)reserve_fill(disk);
	if (rc == 0)
		word_put(&disk->page.ctl->reclaim_at,
		    finished +
		    choose_bytes_to_next_pass(disk, result.kept_cnt));
	errno = saved_errno;
	return rc;
}

/*
 * Freeing segments moves their ids into a checkpoint.  That pays only if the
 * log is at least as large as the ids would be there.
 */
static bool
is_reclaim_worthwhile(const struct engine *engine)
{
	const struct disk *disk = engine->disk;
	uint64_t freed = word_get(&disk->page.ctl->freed_bytes);
	uint64_t cost = checkpoint_bytes_for_ids(engine);

	return cost == 0 || wal_tail(&disk->log) >= freed + cost;
}

int
reclaim_if_due(struct engine *engine)
{
	const struct disk *disk = engine->disk;
	uint64_t finished, due_at, freed;
	struct control *ctl;
	bool due;

	assert(disk_is_unlocked(engine->disk));
	if (journal_roll_if_overdue(engine) == -1)
		return -1;
	ctl = disk->page.ctl;
	finished = word_get(&ctl->now.finished_bytes);
	due_at = word_get(&ctl->reclaim_at);
	due = due_at != 0 && due_at <= finished;
	if (due_at <= finished ||
	    due_at > finished + max_bytes_between_passes(disk))
		word_put(&ctl->reclaim_at,
		    finished + min_bytes_between_passes(disk));
	if (due && is_reclaim_worthwhile(engine) &&
	    run_reclaim_pass(engine, false, &freed) == -1)
		return -1;
	return checkpoint_if_due(engine);
}

/* End the newest segment, so that the pass can free it, too. */
static int
roll_and_reclaim(struct engine *engine, bool force, uint64_t *freed_bytes)
{
	int rc = disk_roll_log(engine->disk);

	assert(disk_is_unlocked(engine->disk));
	/* The new segment needs one block, which the reserve can spare. */
	if (rc == -1 && fs_is_full_errno(errno) &&
	    disk_lock(engine->disk, LOCK_INDEX) == 0) {
		reserve_release(engine->disk, true);
		rc = disk_roll_log(engine->disk);
		disk_unlock(engine->disk, LOCK_INDEX);
	}
	if (rc == -1 && !fs_is_full_errno(errno))
		return -1;
	return run_reclaim_pass(engine, force, freed_bytes);
}

int
reclaim_all(struct engine *engine, uint64_t *freed_bytes)
{
	int rc;

	do
		rc = roll_and_reclaim(engine, true, freed_bytes);
	while (rc == -1 && engine_reopen_for_retry(engine));
	return rc;
}

/*
 * Finished messages can fill max-bytes before a pass is due.  So a waiting
 * producer makes passes while consumers work, and a forced one when they stop.
 */
void
reclaim_while_waiting(struct engine *engine, struct reclaim_seen *seen)
{
	uint64_t finished = word_get(&engine->disk->page.ctl->now.finished),
	    freed;
	bool idle = finished == seen->finished;

	if (attr_cached(engine->disk, ATTR_MAX_BYTES) == 0 ||
	    (idle && seen->idle))
		return;
	seen->finished = finished;
	seen->idle = idle;
	(void)roll_and_reclaim(engine, idle, &freed);
}
