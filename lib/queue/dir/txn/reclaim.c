/*
 * reclaim: decide when to give space back to the disk.
 *
 * Consumers do it each time they have finished a segment's worth of messages.
 * A pass looks at all that old messages have left behind, and may write a
 * checkpoint of it.  So the more there is of that, the rarer the passes become.
 */

#include <sys/file.h>
#include <sys/param.h>

#include <assert.h>
#include <errno.h>

#include "free_segments.h"

/* The step is the number of bytes that are finished between two passes. */
#define STEP_FULL	(UINT64_C(1) << 20)	/* The disk is full. */
#define STEP_MAX	(UINT64_C(1) << 30)	/* Or a larger segment. */
#define STEP_SEGMENT	(UINT64_C(16) << 10)	/* For each that is kept. */
#define STEP_CHECKPOINTS 4U

static uint64_t
shortest_step(const struct disk *disk)
{
	if (word_get(&disk->page.ctl->no_space) != 0)
		return STEP_FULL;
	return disk->log.limit;
}

/* Where room is scarce, finished messages must not stay to save work. */
static uint64_t
longest_step(const struct disk *disk)
{
	if (word_get(&disk->page.ctl->no_space) != 0 ||
	    attr_cached(disk, ATTR_MAX_BYTES) != 0)
		return shortest_step(disk);
	return MAX(disk->log.limit, STEP_MAX);
}

static uint64_t
choose_step(const struct disk *disk, uint64_t kept_cnt)
{
	uint64_t checkpoint = word_get(&disk->page.ctl->checkpoint_bytes);
	uint64_t step = STEP_CHECKPOINTS * checkpoint + STEP_SEGMENT * kept_cnt;

	if (step < shortest_step(disk) ||
	    fs_has_less_free(&disk->files, 4 * step))
		return shortest_step(disk);
	return MIN(step, longest_step(disk));
}

static int
run_pass(struct engine *engine, bool force, uint64_t *freed)
{
	struct disk *disk = engine->disk;
	uint64_t finished = word_get(&disk->page.ctl->now.finished_bytes);
	struct reclaim_result harvest;
	int rc, saved;

	*freed = 0;
	/* If another process is making a pass, ours is not needed. */
	if (flock(disk->files.state_fd, LOCK_EX | LOCK_NB) == -1)
		return errno == EWOULDBLOCK ? 0 : -1;
	rc = segments_free(engine, force, &harvest);
	saved = errno;
	flock(disk->files.state_fd, LOCK_UN);
	*freed = harvest.freed_bytes;
	if (*freed > 0) {
		(void)disk_count_freed(disk);
		disk_announce_segments(disk);
		disk_close_stale(disk);
		page_wake_waiters(&disk->page);
	}
	(void)reserve_fill(disk);
	if (rc == 0)
		word_put(&disk->page.ctl->reclaim_at,
		    finished + choose_step(disk, harvest.kept_cnt));
	errno = saved;
	return rc;
}

/* A pass moves the ids of the log into a checkpoint, which may be larger. */
static bool
is_worth_a_pass(const struct engine *engine)
{
	const struct disk *disk = engine->disk;
	uint64_t freed = word_get(&disk->page.ctl->freed_bytes);
	uint64_t cost = checkpoint_cost_of_ids(engine);

	return cost == 0 || wal_tail(&disk->log) >= freed + cost;
}

int
reclaim_if_due(struct engine *engine)
{
	const struct disk *disk = engine->disk;
	uint64_t finished, at, freed;
	struct control *ctl;
	bool due;

	assert(disk_is_unlocked(engine->disk));
	if (journal_roll_if_overdue(engine) == -1)
		return -1;
	ctl = disk->page.ctl;
	finished = word_get(&ctl->now.finished_bytes);
	at = word_get(&ctl->reclaim_at);
	due = at != 0 && at <= finished;
	if (at <= finished || at > finished + longest_step(disk))
		word_put(&ctl->reclaim_at, finished + shortest_step(disk));
	if (due && is_worth_a_pass(engine) &&
	    run_pass(engine, false, &freed) == -1)
		return -1;
	return checkpoint_if_due(engine);
}

/* End the newest segment, so that the pass can free it, too. */
static int
roll_and_reclaim(struct engine *engine, bool force, uint64_t *freed_bytes)
{
	int r = disk_roll_log(engine->disk);

	assert(disk_is_unlocked(engine->disk));
	/* The new segment needs one block, which the reserve can spare. */
	if (r == -1 && fs_refused_space(errno) &&
	    disk_lock(engine->disk, LOCK_INDEX) == 0) {
		reserve_release(engine->disk, true);
		r = disk_roll_log(engine->disk);
		disk_unlock(engine->disk, LOCK_INDEX);
	}
	if (r == -1 && !fs_refused_space(errno))
		return -1;
	return run_pass(engine, force, freed_bytes);
}

int
reclaim_all(struct engine *engine, uint64_t *freed_bytes)
{
	int r;

	do
		r = roll_and_reclaim(engine, true, freed_bytes);
	while (r == -1 && engine_reopen_for_retry(engine));
	return r;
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
