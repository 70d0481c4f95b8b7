/*
 * space: keep the journal short, and make room for it on a full disk.
 *
 * Consumers have to write to the journal long before a segment of messages can
 * be freed.  A checkpoint replaces the journal, but it needs room itself.  That
 * room comes from the reserve, then from the index, and as a last resort from
 * the older of the two checkpoints.
 */

#include <sys/param.h>

#include <errno.h>
#include <time.h>

#include "lib/num.h"
#include "inside.h"

#define DUE_BYTES	(UINT64_C(16) << 20)	/* of journal */
#define DUE_CHECKPOINTS	4U	/* Or this many times its size. */
#define RECOVER_TRIES	3

enum sacrifice { RESERVE, INDEX, OLDER_CHECKPOINT };

bool
space_ran_out(const struct disk *disk)
{
	uint64_t needed = 2 * word_get(&disk->page.ctl->checkpoint_bytes);
	int errnum = errno;
	bool full = errnum == EDQUOT;

	if (errnum == ENOSPC)
		full = fs_nearly_full(&disk->files) ||
		    fs_has_less(&disk->files, needed);
	errno = errnum;
	return full;
}

/* Begin a segment of the journal, without reserving blocks for it. */
static int
begin_bare_segment(struct disk *disk)
{
	int rc;

	disk->journal.bare = true;
	reserve_release(disk, false);
	rc = wal_roll(&disk->journal);
	if (rc == -1 && fs_refused_space(errno)) {
		reserve_release(disk, true);
		rc = wal_roll(&disk->journal);
	}
	disk->journal.bare = false;
	return rc;
}

/* Under INDEX.  The new segment leaves nothing for the checkpoint to sync. */
static int
replace_journal(struct engine *engine, enum sacrifice sacrifice)
{
	struct disk *disk = engine->disk;

	if (sacrifice == INDEX)
		evict_index(&engine->txn);
	if (sacrifice == OLDER_CHECKPOINT && checkpoint_drop_older(disk) == -1)
		return -1;
	if (begin_bare_segment(disk) == -1 || checkpoint_write(engine) == -1)
		return -1;
	(void)reserve_fill(disk);
	if (reserve_has_journal(disk))
		return 0;
	if (sacrifice == OLDER_CHECKPOINT)
		return checkpoint_drop_older(disk);
	errno = ENOSPC;
	return -1;
}

static int
recover_once(struct engine *engine)
{
	enum sacrifice sacrifice = RESERVE;
	int rc, saved;

	if (disk_lock(engine->disk, LOCK_INDEX) == -1)
		return -1;
	while ((rc = replace_journal(engine, sacrifice)) == -1 &&
	    fs_refused_space(errno) && sacrifice != OLDER_CHECKPOINT)
		sacrifice++;
	saved = errno;
	(void)reserve_fill(engine->disk);
	disk_unlock(engine->disk, LOCK_INDEX);
	errno = saved;
	return rc;
}

int
space_recover(struct engine *engine)
{
	static const struct timespec pause = { 0, 50 * NUM_NS_PER_MS };

	/* Another process may have the blocks in a file that it is writing. */
	for (int tries = 1; recover_once(engine) == -1; tries++) {
		if (!fs_refused_space(errno) || tries == RECOVER_TRIES)
			return -1;
		(void)nanosleep(&pause, NULL);
	}
	return 0;
}

int
checkpoint_make(struct engine *engine)
{
	engine_load_ids(engine);
	if (checkpoint_write(engine) == 0)
		return 0;
	if (!space_ran_out(engine->disk))
		return -1;
	return space_recover(engine);
}

uint64_t
checkpoint_cost_of_ids(const struct engine *engine)
{
	const struct root *root = engine->txn.root;
	const struct disk *disk = engine->disk;
	uint64_t bytes = (root->ids_next - root->ids_first) * ID_BYTES;

	if (bytes == 0 || word_get(&disk->page.ctl->no_space) != 0 ||
	    attr_now(disk, ATTR_MAX_BYTES) != 0 ||
	    fs_has_less(&disk->files, bytes * DUE_CHECKPOINTS * 2))
		return 0;
	return bytes;
}

int
checkpoint_if_due(struct engine *engine)
{
	const struct control *ctl = engine->disk->page.ctl;
	uint64_t last_bytes = word_get(&ctl->checkpoint_bytes);
	uint64_t journal_bytes = wal_tail(&engine->disk->journal) -
	    word_get(&ctl->checkpointed);

	if (journal_bytes < MAX(DUE_BYTES, DUE_CHECKPOINTS * last_bytes) ||
	    journal_bytes < DUE_CHECKPOINTS * checkpoint_cost_of_ids(engine))
		return 0;
	return checkpoint_make(engine);
}

/* The journal could not begin a new segment when it was time. */
static bool
journal_overdue(const struct disk *disk)
{
	const struct wal *journal = &disk->journal;
	uint64_t base = wal_base(journal);

	return wal_tail(journal) - base > wal_limit(journal, base);
}

int
journal_renew(struct engine *engine)
{
	struct disk *disk = engine->disk;
	int rc = 0;

	if (!journal_overdue(disk))
		return 0;
	if (disk_lock(disk, LOCK_INDEX) == -1)
		return -1;
	if (journal_overdue(disk))
		rc = wal_roll(&disk->journal);
	if (rc == -1 && space_ran_out(disk))
		rc = recover_once(engine);
	disk_unlock(disk, LOCK_INDEX);
	return rc;
}

int
engine_publish(struct engine *engine, bool checkpoint)
{
	if (engine_sync(engine) == -1)
		return -1;
	page_ring(&engine->disk->page);
	return checkpoint ? checkpoint_make(engine) : 0;
}
