/*
 * engine: open the control page, and open it again when it was replaced.
 *
 * It is a cache, and is thrown away when the machine was booted since, or the
 * directory is a copy.
 */

#include "engine.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdlib.h>
#include <unistd.h>

#include "inside.h"
#include "lib/os/durable_file.h"
#include "lib/queue/dir/disk/boot_check.h"
#include "lib/queue/dir/disk/sigbus.h"

#define SNAPSHOT_NS	INT64_C(500000000)	/* then look again */
#define LOOKS		5		/* at words that others write */

/* The page as others keep it, if it is worth something: 1, 0, -1. */
static int
map_others(struct disk *disk)
{
	enum page_validity worth;
	struct stat st;

	disk->page.fd = openat(disk->files.dirfd, "control",
	    O_RDONLY | FSDUR_INSIDE);
	if (disk->page.fd == -1)
		return errno == ENOENT ? 0 : -1;
	if (fstat(disk->page.fd, &st) == -1)
		return -1;
	if (st.st_size < (off_t)CONTROL_SIZE)
		return 0;
	if (disk_map(disk, PROT_READ, false) == -1 ||
	    (worth = boot_check_page(disk)) == PAGE_CHECK_FAILED)
		return -1;
	/* Words that do not agree may be about to be changed, or be damaged. */
	for (int i = 0; worth == PAGE_INCONSISTENT && i < LOOKS; i++)
		worth = boot_check_page(disk);
	/* PAGE_OLDER_THAN_LOGS may only mean that somebody is appending. */
	return worth == PAGE_VALID || worth == PAGE_OLDER_THAN_LOGS;
}

/*
 * For a process that may not write.  If the shared page is out of date, or more
 * than the depth is wanted, build a private page and index in memory.
 */
static int
open_snapshot(struct engine *engine, bool depth_only)
{
	struct page *page = &engine->disk->page;
	int got = map_others(engine->disk);

	page->readonly = depth_only;
	if (got == -1 || (got == 1 && depth_only))
		return got == -1 ? -1 : 0;
	page_close(page);
	page->fd = memfd_create("control", MFD_CLOEXEC);
	if (page->fd == -1 || ftruncate(page->fd, CONTROL_SIZE) == -1 ||
	    disk_map(engine->disk, PROT_READ | PROT_WRITE, true) == -1)
		return -1;
	page->snapshot_until = mono_after(SNAPSHOT_NS);
	page->trusted = got == 1;	/* then the claims are good */
	return snapshot_build(&engine->txn);
}

static int
open_page(struct engine *engine)
{
	struct disk *disk = engine->disk;

	if (disk_open_page(disk) == -1) {
		if (disk->files.mode != QUEUE_READ ||
		    (errno != EACCES && errno != EROFS))
			return -1;
		return open_snapshot(engine, errno == EACCES);
	}
	if (disk_map(disk, PROT_READ | PROT_WRITE, false) == -1 ||
	    (disk->files.mode != QUEUE_READ &&
	    lock_may_store(&disk->page.lock) == -1) ||
	    recover_shared_page(&engine->txn) == -1)
		return -1;
	/* Show batches that a killed producer left, or that the page forgot. */
	if (wal_visible(&disk->log).pos < wal_tail(&disk->log) &&
	    !boot_may_have_other_users(disk) &&
	    wal_commit_orphans(&disk->log) == -1)
		return -1;
	if (wal_repair_tail(&disk->log) == -1 ||
	    wal_repair_tail(&disk->journal) == -1)
		return -1;
	disk->page.trusted = true;
	(void)settings_lock_byte(disk->files.settings_fd, BYTE_QUEUE_OPEN,
	    true);
	return 0;
}

static void
leave_page(struct engine *engine)
{
	index_close(engine->txn.index);
	disk_unmap(engine->disk);
}

/* Did a call fail because the page was removed, but not the queue? */
static bool
page_alone(const struct disk *disk)
{
	int saved = errno;
	bool alone = saved == ENOENT && page_is_removed(&disk->page) &&
	    faccessat(disk->files.dirfd, "queue", F_OK, 0) == 0;

	errno = saved;
	return alone;
}

static int
control_open(struct engine *engine)
{
	/* It may be removed while we wait for its locks. */
	while (open_page(engine) == -1) {
		if (!page_alone(engine->disk))
			return -1;
		leave_page(engine);
	}
	return 0;
}

static int
open_again(struct engine *engine)
{
	leave_page(engine);
	if (control_open(engine) == -1)
		return -1;
	/* Recovery has synced the journal, and counts losses from 0. */
	engine->journal.unsynced.end = 0;
	engine->disk->page.loss_noted = 0;
	return 0;
}

int
engine_refresh_page(struct engine *engine)
{
	const struct page *page = &engine->disk->page;

	if (page->lock.held_cnt > 0)
		return 0;
	if (page->snapshot)
		return mono_passed(page->snapshot_until) ? open_again(engine) :
		    0;
	if (page_is_removed(page)) {
		if (faccessat(engine->disk->files.dirfd, "queue", F_OK,
		    0) == -1)
			return -1;
		return open_again(engine);
	}
	if (word_get(&page->ctl->stamp) == page->stamp || page->readonly)
		return 0;
	return recover_shared_page(&engine->txn);
}

bool
engine_reopen_for_retry(struct engine *engine)
{
	return engine->disk->page.lock.held_cnt == 0 &&
	    page_alone(engine->disk) && engine_refresh_page(engine) == 0;
}

int
engine_open(struct engine **enginep, struct disk *disk)
{
	struct engine *engine = calloc(1, sizeof(*engine));

	*enginep = engine;
	if (engine == NULL)
		return -1;
	engine->disk = disk;
	sigbus_watch_page(disk);
	index_catch_faults();
	if (txn_init(&engine->txn, disk, &engine->journal) == -1)
		return -1;
	return control_open(engine);
}

void
engine_close(struct engine *engine)
{
	if (engine == NULL)
		return;
	sigbus_unwatch_page(engine->disk);
	txn_release(&engine->txn);
	buf_release(&engine->journal.batch);
	free(engine);
}

int
engine_sync(struct engine *engine)
{
	assert(disk_is_unlocked(engine->disk));
	/* If the page alone was removed, its maker syncs the journal. */
	if (engine->journal.unsynced.end != 0 &&
	    wal_commit(&engine->disk->journal, &engine->journal.unsynced) ==
	    -1 && (errno != ENOENT || engine_refresh_page(engine) == -1))
		return -1;
	engine->journal.unsynced.end = 0;
	return 0;
}
