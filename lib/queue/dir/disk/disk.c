/* disk: tie the files, the control page and the two logs together. */

#include "disk.h"

#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "msg_reader.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"
#include "lib/queue/ops.h"

#define LOG_MAGIC	"dqlog001"
#define JOURNAL_MAGIC	"dqjrn001"

static const char *const lock_names[LOCK_MAX] = { "the index lock",
	"the append lock", "the log's commit lock",
	"the journal's commit lock" };

static void
report_slow_lock(void *arg, unsigned int which, pid_t owner)
{
	const struct files *files = arg;

	if (files->slow != NULL)
		files->slow(files->slow_arg, lock_names[which], owner);
}

static void
wake_waiters_on_commit(void *page)
{
	page_wake_waiters(page);
}

/*
 * Configure the log of messages if is_log is true, and otherwise the journal.
 */
static void
set_up_log(struct disk *disk, struct wal *wal, bool is_log)
{
	wal->dirfd = is_log ? disk->files.log_fd : disk->files.journal_fd;
	wal->mode = disk->files.file_mode;
	wal->gid = disk->files.gid;
	wal->magic = is_log ? LOG_MAGIC : JOURNAL_MAGIC;
	memcpy(wal->id, disk->files.id, sizeof(wal->id));
	wal->limit = is_log ? disk->files.segment : JOURNAL_SEGMENT;
	wal->spare = is_log ? 0 : JOURNAL_SPARE;
	wal->lock = &disk->page.lock;
	wal->lock_append = is_log ? LOCK_APPEND : LOCK_INDEX;
	wal->lock_commit = is_log ? LOCK_LOG_COMMIT : LOCK_JOURNAL_COMMIT;
	wal->on_visible = is_log ? wake_waiters_on_commit : NULL;
	wal->on_visible_arg = &disk->page;
	wal->fixup = is_log ? msg_number_and_checksum : journal_checksum_batch;
	wal->verify = is_log ? msg_verify_batch : journal_verify_batch;
	wal->salvage = disk->files.mode == QUEUE_REPAIR;
	wal_init(wal);
}

int
disk_open(struct disk *disk, const char *path, const char *settings_name)
{
	struct page *page = &disk->page;
	int rc = files_open(&disk->files, path, settings_name);

	page->fd = page->inotify_fd = disk->holder_fd = -1;
	disk->patience = MONO_NEVER;
	page->lock.slow = report_slow_lock;
	page->lock.slow_arg = &disk->files;
	set_up_log(disk, &disk->log, true);
	set_up_log(disk, &disk->journal, false);
	wal_reader_init(&disk->log_rd, &disk->log);
	wal_reader_init(&disk->data_rd, &disk->log);
	wal_reader_init(&disk->jrn_rd, &disk->journal);
	return rc;
}

void
disk_close(struct disk *disk)
{
	page_stop_inotify(&disk->page);
	close_fd(disk->holder_fd);
	wal_reader_release(&disk->log_rd);
	wal_reader_release(&disk->data_rd);
	wal_reader_release(&disk->jrn_rd);
	wal_close_segment(&disk->log);
	wal_close_segment(&disk->journal);
	page_close(&disk->page);
	files_close(&disk->files);
}

/* --- the page ------------------------------------------------------------ */

/* If errno reports a full disk, delete the reserve.  Return true on success. */
static bool
free_reserve_if_full(struct disk *disk)
{
	int saved_errno = errno;
	bool dropped = (saved_errno == ENOSPC || saved_errno == EDQUOT) &&
	    unlinkat(disk->files.state_fd, RESERVE_FILE, 0) == 0;

	errno = saved_errno;
	return dropped;
}

int
disk_open_page(struct disk *disk)
{
	struct page *page = &disk->page;
	struct stat st;

	page->fd = openat(disk->files.dirfd, "control", O_RDWR | FSDUR_INSIDE);
	/*
	 * A power cut must not leave `control` without `queue`.  The creator of
	 * the queue may have been killed before it synced the directory.
	 */
	if (page->fd == -1 && errno == ENOENT &&
	    fsdur_sync_dir(disk->files.dirfd) == 0)
		page->fd = share_open_or_create(disk->files.dirfd, "control",
		    disk->files.file_mode, disk->files.gid);
	if (page->fd == -1 || fstat(page->fd, &st) == -1)
		return -1;
	if (st.st_size >= (off_t)CONTROL_SIZE)
		return 0;
	if (st.st_size == 0)
		wal_disable_cow(page->fd);
	do
		errno = posix_fallocate(page->fd, 0, CONTROL_SIZE);
	while (errno != 0 && free_reserve_if_full(disk));
	return errno == 0 ? 0 : -1;
}

int
disk_map_page(struct disk *disk, int prot, bool snapshot)
{
	struct page *page = &disk->page;
	void *mapping = mmap(NULL, CONTROL_SIZE, prot, MAP_SHARED, page->fd, 0);

	if (mapping == MAP_FAILED)
		return -1;
	page->ctl = mapping;
	page->lock.page = (prot & PROT_WRITE) != 0 &&
	    fs_may_copy_on_write(&disk->files) ? mapping : NULL;
	page->lock.page_len = CONTROL_SIZE;
	page->witness = (struct witness *)(void *)((char *)mapping +
	    CONTROL_SIZE - sizeof(*page->witness));
	page->lock.fd = page->fd;
	page->lock.owner = (prot & PROT_WRITE) == 0 ? NULL : page->ctl->owner;
	page->snapshot = page->lock.nameless = snapshot;
	wal_attach_offsets(&disk->log, &page->ctl->log, snapshot);
	wal_attach_offsets(&disk->journal, &page->ctl->journal, snapshot);
	return 0;
}

void
disk_unmap_page(struct disk *disk)
{
	struct page *page = &disk->page;

	assert(disk_is_unlocked(disk));
	wal_close_segment(&disk->log);
	wal_close_segment(&disk->journal);
	wal_reader_drop_caches(&disk->log_rd);
	wal_reader_drop_caches(&disk->data_rd);
	wal_reader_drop_caches(&disk->jrn_rd);
	page_close(page);
	close_fd(page->inotify_fd);
	page->inotify_fd = -1;
	page->snapshot = page->lock.nameless = false;
}

void
disk_close_stale_segments(struct disk *disk)
{
	wal_close_stale(&disk->log);
	wal_close_stale(&disk->journal);
	wal_reader_close_stale(&disk->log_rd);
	wal_reader_close_stale(&disk->data_rd);
	wal_reader_close_stale(&disk->jrn_rd);
}

int
disk_lock(struct disk *disk, unsigned int which)
{
	/* The commit locks come first, then LOCK_INDEX, then LOCK_APPEND. */
	assert(disk_holds_lock(disk, which) ||
	    !disk_holds_lock(disk, LOCK_APPEND));
	assert(which <= LOCK_APPEND || !disk_holds_lock(disk, LOCK_INDEX));
	return lock_take(&disk->page.lock, which, disk->patience);
}

void
disk_unlock(struct disk *disk, unsigned int which)
{
	lock_drop(&disk->page.lock, which);
}

int
disk_flock_journal(const struct disk *disk, int op)
{
	if (disk->page.snapshot)
		return 0;
	while (flock(disk->files.journal_fd, op) == -1)
		if (errno != EINTR)
			return -1;
	if (op == LOCK_UN || !page_is_removed(&disk->page))
		return 0;
	errno = ENOENT;
	return -1;
}

int
disk_recount_freed_bytes(struct disk *disk)
{
	uint64_t end = wal_tail(&disk->log), *bases = NULL, stored = 0;
	struct stat st;
	size_t cnt = 0;
	char name[17];

	if (wal_list_files(disk->files.log_fd, &bases, &cnt) == -1)
		return -1;
	for (size_t i = 0; i < cnt; i++) {
		wal_format_name(bases[i], name);
		if (fstatat(disk->files.log_fd, name, &st, 0) == -1) {
			if (errno == ENOENT)
				continue;
			free(bases);
			return -1;
		}
		if (st.st_size > (off_t)WAL_HEAD_SIZE)
			stored += (uint64_t)st.st_size - WAL_HEAD_SIZE;
	}
	free(bases);
	word_put(&disk->page.ctl->freed_bytes, stored < end ? end - stored : 0);
	return 0;
}

int
disk_roll_log(struct disk *disk)
{
	int rc;

	if (disk_lock(disk, LOCK_APPEND) == -1)
		return -1;
	rc = wal_roll(&disk->log);
	disk_unlock(disk, LOCK_APPEND);
	return rc;
}

void
disk_invalidate_readers(struct disk *disk)
{
	if (disk_lock(disk, LOCK_APPEND) == -1)
		return;
	wal_bump_generation(&disk->log);
	disk_unlock(disk, LOCK_APPEND);
}

uint64_t
attr_cached(const struct disk *disk, enum attr which)
{
	assert(which < ATTR_CACHED);
	return word_get(&disk->page.ctl->now.attr[which]);
}

int
disk_translate_errno(const struct disk *disk)
{
	int errnum = errno;

	/* ESTALE comes from network file systems. */
	if (errnum == ESTALE)
		errnum = EIO;
	else if (errnum == ENOENT && !page_is_removed(&disk->page) &&
	    faccessat(disk->files.dirfd, "queue", F_OK, 0) == 0)
		return queue_fail(EBADMSG, "a file of its log or journal is "
		    "missing; run qctl repair");
	errno = errnum;
	return -1;
}
