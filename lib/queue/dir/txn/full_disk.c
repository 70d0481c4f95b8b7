/*
 * full_disk: make room for the journal on a full disk.
 *
 * Consumers have to write to the journal long before a segment of messages can
 * be freed.  A checkpoint replaces the journal, but it needs room itself.  That
 * room comes from the reserve, then from the index, and as a last resort from
 * the older of the two checkpoints.
 */

#include <errno.h>
#include <time.h>

#include "inside.h"
#include "lib/base/num.h"

#define RECOVER_TRIES	3

/* To make room on a full disk, files are given up in this order. */
enum sacrifice { GIVE_UP_RESERVE, GIVE_UP_INDEX, GIVE_UP_OLDER_CHECKPOINT };

bool
space_ran_out(const struct disk *disk)
{
	uint64_t needed = 2 * word_get(&disk->page.ctl->checkpoint_bytes);
	int errnum = errno;
	bool full = errnum == EDQUOT;

	if (errnum == ENOSPC)
		full = fs_nearly_full(&disk->files) ||
		    fs_has_less_free(&disk->files, needed);
	errno = errnum;
	return full;
}

/* Begin a segment of the journal, without reserving blocks for it. */
static int
roll_journal_without_reserve(struct disk *disk)
{
	int rc;

	disk->journal.skip_reserve = true;
	reserve_release(disk, false);
	rc = wal_roll(&disk->journal);
	if (rc == -1 && fs_is_full_errno(errno)) {
		reserve_release(disk, true);
		rc = wal_roll(&disk->journal);
	}
	disk->journal.skip_reserve = false;
	return rc;
}

/*
 * Begin a new journal segment and write a checkpoint, so that old segments can
 * be deleted.  The caller holds LOCK_INDEX.  Once the new segment has begun,
 * the checkpoint has no journal records left to sync.
 */
static int
replace_journal_by_checkpoint(struct engine *engine, enum sacrifice sacrifice)
{
	struct disk *disk = engine->disk;

	if (sacrifice == GIVE_UP_INDEX)
		evict_index_from_disk(&engine->txn);
	if (sacrifice == GIVE_UP_OLDER_CHECKPOINT &&
	    checkpoint_drop_older(disk) == -1)
		return -1;
	if (roll_journal_without_reserve(disk) == -1 ||
	    checkpoint_write(engine) == -1)
		return -1;
	(void)reserve_fill(disk);
	if (reserve_try_for_journal(disk))
		return 0;
	if (sacrifice == GIVE_UP_OLDER_CHECKPOINT)
		return checkpoint_drop_older(disk);
	errno = ENOSPC;
	return -1;
}

static int
try_to_make_room(struct engine *engine)
{
	enum sacrifice sacrifice = GIVE_UP_RESERVE;
	int rc, saved_errno;

	if (disk_lock(engine->disk, LOCK_INDEX) == -1)
		return -1;
	while ((rc = replace_journal_by_checkpoint(engine, sacrifice)) == -1 &&
	    fs_is_full_errno(errno) && sacrifice != GIVE_UP_OLDER_CHECKPOINT)
		sacrifice++;
	saved_errno = errno;
	(void)reserve_fill(engine->disk);
	disk_unlock(engine->disk, LOCK_INDEX);
	errno = saved_errno;
	return rc;
}

int
space_recover(struct engine *engine)
{
	static const struct timespec pause = { 0, 50 * NUM_NS_PER_MS };

	/*
	 * Retry, because another process may hold the reserved blocks in a file
	 * that it is still writing.
	 */
	for (int tries = 1; try_to_make_room(engine) == -1; tries++) {
		if (!fs_is_full_errno(errno) || tries == RECOVER_TRIES)
			return -1;
		(void)nanosleep(&pause, NULL);
	}
	return 0;
}

/* Has the journal's newest segment grown beyond its size limit? */
static bool
is_journal_roll_overdue(const struct disk *disk)
{
	const struct wal *journal = &disk->journal;
	uint64_t base = wal_newest_base(journal);

	return wal_tail(journal) - base > wal_segment_limit(journal, base);
}

int
journal_roll_if_overdue(struct engine *engine)
{
	struct disk *disk = engine->disk;
	int rc = 0;

	if (!is_journal_roll_overdue(disk))
		return 0;
	if (disk_lock(disk, LOCK_INDEX) == -1)
		return -1;
	if (is_journal_roll_overdue(disk))
		rc = wal_roll(&disk->journal);
	if (rc == -1 && space_ran_out(disk))
		rc = try_to_make_room(engine);
	disk_unlock(disk, LOCK_INDEX);
	return rc;
}
