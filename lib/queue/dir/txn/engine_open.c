/*
 * engine_open: open the control page, and open it again when it has been
 * replaced.
 *
 * The page is a cache.  It is filled again after a reboot, and in a copy of the
 * queue.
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
#include "lib/queue/dir/disk/detect_reboot.h"
#include "lib/queue/dir/disk/sigbus.h"

/* A read-only process builds a new snapshot when its own is this old. */
#define SNAPSHOT_NS	INT64_C(500000000)
/* A control page that seems inconsistent is checked again this many times. */
#define RECHECKS_MAX		5

/*
 * Map the shared control page for reading.  Return 1 if it is valid, 0 if it is
 * missing or stale, and -1 on error.
 */
static int
map_page_readonly(struct disk *disk)
{
	enum page_validity validity;
	struct stat st;

	disk->page.fd = openat(disk->files.dirfd, "control",
	    O_RDONLY | FSDUR_INSIDE);
	if (disk->page.fd == -1)
		return errno == ENOENT ? 0 : -1;
	if (fstat(disk->page.fd, &st) == -1)
		return -1;
	if (st.st_size < (off_t)CONTROL_SIZE)
		return 0;
	if (disk_map_page(disk, PROT_READ, false) == -1 ||
	    (validity = boot_check_page(disk)) == PAGE_CHECK_FAILED)
		return -1;
	/* The page also looks inconsistent while another process updates it. */
	for (int i = 0; validity == PAGE_INCONSISTENT && i < RECHECKS_MAX; i++)
		validity = boot_check_page(disk);
	/* A valid page also looks older than the logs during an append. */
	return validity == PAGE_VALID || validity == PAGE_OLDER_THAN_LOGS;
}

/*
 * Open the queue for a process that may not write.  If the shared control page
 * is stale, or more than the depth is wanted, build a private page and index in
 * memory.
 */
static int
open_without_write_access(struct engine *engine, bool depth_only)
{
	struct page *page = &engine->disk->page;
	int got = map_page_readonly(engine->disk);

	page->readonly = depth_only;
	if (got == -1 || (got == 1 && depth_only))
		return got == -1 ? -1 : 0;
	page_close(page);
	page->fd = memfd_create("control", MFD_CLOEXEC);
	if (page->fd == -1 || ftruncate(page->fd, CONTROL_SIZE) == -1 ||
	    disk_map_page(engine->disk, PROT_READ | PROT_WRITE, true) == -1)
		return -1;
	page->snapshot_until = mono_after(SNAPSHOT_NS);
	/* A valid shared page shows that no reboot has ended the claims. */
	page->trusted = got == 1;
	return recover_in_memory(&engine->txn);
}

static int
open_page(struct engine *engine)
{
	struct disk *disk = engine->disk;

	if (disk_open_page(disk) == -1) {
		if (disk->files.mode != QUEUE_READ ||
		    (errno != EACCES && errno != EROFS))
			return -1;
		return open_without_write_access(engine, errno == EACCES);
	}
	if (disk_map_page(disk, PROT_READ | PROT_WRITE, false) == -1 ||
	    (disk->files.mode != QUEUE_READ &&
	    lock_prefault_page(&disk->page.lock) == -1) ||
	    recover_shared_page(&engine->txn) == -1)
		return -1;
	/*
	 * Make complete batches visible that a killed producer has left, or
	 * that the control page does not list as visible.
	 */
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
close_page_and_index(struct engine *engine)
{
	index_close(engine->txn.index);
	disk_unmap_page(engine->disk);
}

/* Did a call fail because the control page was removed, but not the queue? */
static bool
only_page_was_removed(const struct disk *disk)
{
	int saved_errno = errno;
	bool only_page = saved_errno == ENOENT &&
	    page_is_removed(&disk->page) &&
	    faccessat(disk->files.dirfd, "queue", F_OK, 0) == 0;

	errno = saved_errno;
	return only_page;
}

static int
open_page_with_retry(struct engine *engine)
{
	/* The control page may be removed while we wait for its locks. */
	while (open_page(engine) == -1) {
		if (!only_page_was_removed(engine->disk))
			return -1;
		close_page_and_index(engine);
	}
	return 0;
}

static int
reopen_page(struct engine *engine)
{
	close_page_and_index(engine);
	if (open_page_with_retry(engine) == -1)
		return -1;
	/* Recovery has synced the journal, and counts losses from 0. */
	engine->journal.unsynced.end = 0;
	engine->disk->page.loss_noted = 0;
	return 0;
}

int
engine_reopen_if_stale(struct engine *engine)
{
	const struct page *page = &engine->disk->page;

	if (page->lock.held_cnt > 0)
		return 0;
	if (page->snapshot)
		return mono_passed(page->snapshot_until) ? reopen_page(engine) :
		    0;
	if (page_is_removed(page)) {
		if (faccessat(engine->disk->files.dirfd, "queue", F_OK,
		    0) == -1)
			return -1;
		return reopen_page(engine);
	}
	if (word_get(&page->ctl->stamp) == page->stamp || page->readonly)
		return 0;
	return recover_shared_page(&engine->txn);
}

bool
engine_reopen_for_retry(struct engine *engine)
{
	return engine->disk->page.lock.held_cnt == 0 &&
	    only_page_was_removed(engine->disk) &&
	    engine_reopen_if_stale(engine) == 0;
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
	return open_page_with_retry(engine);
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
	/* If the control page was removed, recovery syncs the journal. */
	if (engine->journal.unsynced.end != 0 &&
	    wal_commit(&engine->disk->journal,
	    &engine->journal.unsynced) == -1 &&
	    (errno != ENOENT || engine_reopen_if_stale(engine) == -1))
		return -1;
	engine->journal.unsynced.end = 0;
	return 0;
}
