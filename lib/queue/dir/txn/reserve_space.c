/*
 * reserve_space: set disk blocks aside, so that consumers can continue when the
 * disk is full.
 *
 * The journal and the index have spare blocks allocated after their ends.  When
 * the journal has used up its blocks, it needs a new segment, and the old one
 * can only be deleted after two more checkpoints.  The file state/.room holds
 * the blocks for all of that.  It becomes the next checkpoint's file, which
 * frees the blocks that it does not need.  Recovery on a full disk also frees
 * it.  If that is not enough, full_disk.c makes more room.
 *
 * Producers refill this reserve, and push nothing while they cannot.  A file
 * system that cannot preallocate blocks has no reserve.
 */

#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"

/* The journal and the index keep at least this many bytes after their ends. */
#define SPARE_MIN	(INT64_C(1) << 20)
#define ALLOCATION_MIN	(INT64_C(16) << 10)
#define STAT_BLOCK_SIZE	INT64_C(512)	/* The unit of st_blocks. */
/* A disk with this many bytes to spare gets the full reserve for ids. */
#define AMPLE_FREE	(UINT64_C(128) << 20)

/*
 * Allocate blocks without changing the file's size.  On a full disk, take as
 * many as possible, but still return -1.
 */
static int
allocate_blocks(int fd, int64_t from, int64_t len)
{
	int64_t end = from + len;

	while (from < end) {
		if (len > end - from)
			len = end - from;
		if (fallocate(fd, FALLOC_FL_KEEP_SIZE, from, len) == 0)
			from += len;
		else if ((errno != ENOSPC && errno != EDQUOT) ||
		    (len /= 2) < ALLOCATION_MIN)
			return -1;
	}
	return 0;
}

/*
 * If the file has less than min_bytes allocated after its end, allocate
 * refill_bytes there.  fd may be the -1 of a failed open; a missing file is no
 * error.
 */
static int
preallocate_and_close(int fd, int64_t min_bytes, int64_t refill_bytes)
{
	struct stat st;
	int rc, saved_errno;

	if (fd == -1)
		return errno == ENOENT ? 0 : -1;
	rc = fstat(fd, &st);
	if (rc == 0 && st.st_blocks * STAT_BLOCK_SIZE - st.st_size < min_bytes)
		rc = allocate_blocks(fd, st.st_size, refill_bytes);
	if (rc == -1 && (errno == EOPNOTSUPP || errno == ENOSYS))
		rc = 0;
	saved_errno = errno;
	close(fd);
	errno = saved_errno;
	return rc;
}

/* A checkpoint's bytes are divided into those for ids and the rest. */
struct checkpoint_size {
	int64_t ids, rest;
};

static struct checkpoint_size
measure_checkpoint(const struct disk *disk, uint64_t checkpoint)
{
	struct checkpoint_size size = { 0, 0 };
	struct root root;
	struct stat st;
	char name[WAL_NAME_SIZE];

	wal_format_name(checkpoint, name);
	if (fstatat(disk->files.state_fd, name, &st, 0) == -1)
		return size;
	/* If the header is unreadable, assume no ids, which reserves more. */
	if (checkpoint_read_root(disk, checkpoint, &root) == 0)
		size.ids =
		    (int64_t)MIN((root.ids_next - root.ids_first) * ID_BYTES,
		    (uint64_t)st.st_size);
	size.rest = st.st_size - size.ids;
	return size;
}

static int
open_index_file(const struct disk *disk)
{
	char name[24];

	snprintf(name, sizeof(name), "%" PRIu64,
	    word_get(&disk->page.ctl->index_gen));
	return openat(disk->files.index_fd, name, O_RDWR | FSDUR_INSIDE);
}

static int
open_newest_journal_segment(const struct disk *disk)
{
	char name[WAL_NAME_SIZE];

	wal_format_name(wal_newest_base(&disk->journal), name);
	return openat(disk->files.journal_fd, name, O_RDWR | FSDUR_INSIDE);
}

static int64_t
measure_index_file(const struct disk *disk)
{
	struct stat st = { .st_size = 0 };
	int fd = open_index_file(disk);

	if (fd != -1)
		(void)fstat(fd, &st);
	close_fd(fd);
	return st.st_size;
}

/*
 * Return the size for state/.room: a journal segment, and several checkpoints
 * like the newest one.
 *
 * Consumers add no ids, so ids need no margin.  They need room three times: in
 * the two checkpoints that are kept, and in the one being written.  A small
 * disk gets only what full_disk.c needs after it has deleted the index and the
 * older checkpoint.
 */
static int64_t
compute_reserve_size(const struct disk *disk, uint64_t ids_cnt)
{
	struct checkpoint_size kept[2] = { { 0, 0 }, { 0, 0 } };
	uint64_t *checkpoints = NULL;
	size_t cnt = 0;
	int64_t room = (int64_t)(JOURNAL_SEGMENT + JOURNAL_SPARE) + (64 << 10);
	int64_t ids, saved_ids, ample;

	if (wal_list_files(disk->files.state_fd, &checkpoints, &cnt) == 0) {
		for (size_t i = 0; i < 2 && i < cnt; i++)
			kept[i] = measure_checkpoint(disk,
			    checkpoints[cnt - 1 - i]);
		free(checkpoints);
	}
	ids = MAX((int64_t)(ids_cnt * ID_BYTES), kept[0].ids);
	saved_ids = kept[0].ids + kept[1].ids;
	room += 4 * kept[0].rest;
	if (word_get(&disk->page.ctl->index_bad) == INDEX_EVICTED)
		room += SPARE_MIN;
	if (ids == 0)
		return room;
	ample = MAX(ids, 3 * ids - saved_ids);
	if (!fs_has_less_free(&disk->files, (uint64_t)ample + AMPLE_FREE))
		return room + ample;
	return room + MAX(0, 2 * ids - saved_ids - measure_index_file(disk));
}

bool
reserve_try_for_journal(const struct disk *disk)
{
	return preallocate_and_close(open_newest_journal_segment(disk),
	    SPARE_MIN, SPARE_MIN) == 0;
}

int
reserve_for_ids(struct disk *disk, uint64_t ids_cnt)
{
	int64_t room = compute_reserve_size(disk, ids_cnt);
	int rc = preallocate_and_close(open_newest_journal_segment(disk),
	    SPARE_MIN, 2 * SPARE_MIN);

	if (rc == 0)
		rc = preallocate_and_close(open_index_file(disk), SPARE_MIN,
		    2 * SPARE_MIN);
	if (rc == 0)
		rc = preallocate_and_close(
		    share_open_or_create(disk->files.state_fd, RESERVE_FILE,
		    disk->files.file_mode, disk->files.gid), room, room);
	word_put(&disk->page.ctl->no_space, rc == -1);
	return rc;
}

int
reserve_fill(struct disk *disk)
{
	int rc;

	if (word_get(&disk->page.ctl->no_space) == 0 ||
	    disk->page.lock.held_cnt > 0)
		return reserve_for_ids(disk, 0);
	/* The free blocks may be those that space_recover() is about to use. */
	if (disk_lock(disk, LOCK_INDEX) == -1)
		return -1;
	rc = reserve_for_ids(disk, 0);
	disk_unlock(disk, LOCK_INDEX);
	return rc;
}

/* A half-made checkpoint that nobody has locked was left by a dead process. */
static int
remove_abandoned_checkpoint(void *arg, int dirfd, const char *name)
{
	int fd;

	(void)arg;
	if (strncmp(name, FSDUR_TMP_PREFIX, strlen(FSDUR_TMP_PREFIX)) != 0 ||
	    (fd = openat(dirfd, name, O_RDONLY | FSDUR_INSIDE)) == -1)
		return 0;
	if (flock(fd, LOCK_EX | LOCK_NB) == 0)
		(void)unlinkat(dirfd, name, 0);
	close(fd);
	return 0;
}

void
reserve_remove_temp_files(struct disk *disk)
{
	assert(disk_holds_lock(disk, LOCK_INDEX));
	(void)for_each_dir_entry(disk->files.state_fd, ".",
	    remove_abandoned_checkpoint, NULL);
	owned_remove_temp_files(disk->files.journal_fd);
}

void
reserve_release(struct disk *disk, bool all)
{
	int fd = open_newest_journal_segment(disk);

	word_put(&disk->page.ctl->no_space, 1);
	if (fd != -1)
		wal_free_preallocated(fd);
	close_fd(fd);
	reserve_remove_temp_files(disk);
	if (all)
		(void)unlinkat(disk->files.state_fd, RESERVE_FILE, 0);
}

int
reserve_rename_file(struct disk *disk, const char *name)
{
	/* Have the reserve checked, and so refilled, soon. */
	word_put(&disk->page.ctl->reserve_ns, 0);
	return renameat(disk->files.state_fd, RESERVE_FILE,
	    disk->files.state_fd, name);
}
