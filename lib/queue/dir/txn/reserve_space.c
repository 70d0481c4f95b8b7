/*
 * reserve_space: how consumers go on when the disk is full.
 *
 * Journal and index have blocks behind their ends.  When those of the journal
 * are used up it needs a new segment, and the old one only goes when two
 * checkpoints are younger; so state/.room holds blocks for all of that.  It
 * becomes the next checkpoint's file, which gives back what it does not need.
 * The first process after a boot frees it for the same purpose.  full_disk.c does
 * the rest when that is not enough.
 *
 * Producers see to all this, and push nothing while they fail to.  Where a file
 * system cannot set blocks aside there is no such promise.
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
#include "lib/os/shared_file.h"

#define BEHIND		(INT64_C(1) << 20)	/* an end: at least so much */
#define FILL_MIN	(INT64_C(16) << 10)
#define AMPLE		(UINT64_C(128) << 20)	/* free; see room_size() */

/* On a full disk as much as there is, but -1 all the same. */
static int
allocate(int fd, int64_t from, int64_t len)
{
	int64_t end = from + len;

	while (from < end) {
		if (len > end - from)
			len = end - from;
		if (fallocate(fd, FALLOC_FL_KEEP_SIZE, from, len) == 0)
			from += len;
		else if ((errno != ENOSPC && errno != EDQUOT) ||
		    (len /= 2) < FILL_MIN)
			return -1;
	}
	return 0;
}

/*
 * The file has `least` bytes of blocks behind its end, or gets `most`.  fd is
 * what opening it returned, and is closed.
 */
static int
fill(int fd, int64_t least, int64_t most)
{
	struct stat st;
	int r, saved;

	if (fd == -1)
		return errno == ENOENT ? 0 : -1;
	r = fstat(fd, &st);
	if (r == 0 && st.st_blocks * INT64_C(512) - st.st_size < least)
		r = allocate(fd, st.st_size, most);
	if (r == -1 && (errno == EOPNOTSUPP || errno == ENOSYS))
		r = 0;
	saved = errno;
	close(fd);
	errno = saved;
	return r;
}

struct weight {			/* bytes of a checkpoint */
	int64_t ids, rest;
};

static struct weight
weigh(const struct disk *disk, uint64_t checkpoint)
{
	struct weight w = { 0, 0 };
	struct root root;
	struct stat st;
	char name[17];

	wal_name(checkpoint, name);
	if (fstatat(disk->files.state_fd, name, &st, 0) == -1)
		return w;
	/* An unreadable one counts as all rest, which reserves more. */
	if (checkpoint_read_root(disk, checkpoint, &root) == 0)
		w.ids = (int64_t)MIN((root.ids_next - root.ids_first) * ID_BYTES,
		    (uint64_t)st.st_size);
	w.rest = st.st_size - w.ids;
	return w;
}

static int
open_index(const struct disk *disk)
{
	char name[24];

	snprintf(name, sizeof(name), "%" PRIu64,
	    word_get(&disk->page.ctl->index_gen));
	return openat(disk->files.index_fd, name, O_RDWR | FSDUR_INSIDE);
}

static int
open_journal(const struct disk *disk)
{
	char name[17];

	wal_name(wal_base(&disk->journal), name);
	return openat(disk->files.journal_fd, name, O_RDWR | FSDUR_INSIDE);
}

static int64_t
measure_index(const struct disk *disk)
{
	struct stat st = { .st_size = 0 };
	int fd = open_index(disk);

	if (fd != -1)
		(void)fstat(fd, &st);
	close_fd(fd);
	return st.st_size;
}

/*
 * The room is for some checkpoints like the newest, and a segment of the
 * journal.  Consumers add no ids, so those need no margin: they are in the two
 * checkpoints that are kept, and in the one that is being written.  A small
 * disk gets only what full_disk.c needs after it has given up the index and the
 * older checkpoint.
 */
static int64_t
room_size(const struct disk *disk, uint64_t ids_cnt)
{
	struct weight kept[2] = { { 0, 0 }, { 0, 0 } };
	uint64_t *points = NULL;
	size_t cnt = 0;
	int64_t room = (int64_t)(JOURNAL_SEGMENT + JOURNAL_SPARE) + (64 << 10);
	int64_t ids, saved_ids, ample;

	if (wal_list(disk->files.state_fd, &points, &cnt) == 0) {
		for (size_t i = 0; i < 2 && i < cnt; i++)
			kept[i] = weigh(disk, points[cnt - 1 - i]);
		free(points);
	}
	ids = MAX((int64_t)(ids_cnt * ID_BYTES), kept[0].ids);
	saved_ids = kept[0].ids + kept[1].ids;
	room += 4 * kept[0].rest;
	if (word_get(&disk->page.ctl->index_bad) == INDEX_EVICTED)
		room += BEHIND;
	if (ids == 0)
		return room;
	ample = MAX(ids, 3 * ids - saved_ids);
	if (!fs_has_less_free(&disk->files, (uint64_t)ample + AMPLE))
		return room + ample;
	return room + MAX(0, 2 * ids - saved_ids - measure_index(disk));
}

bool
reserve_has_journal(const struct disk *disk)
{
	return fill(open_journal(disk), BEHIND, BEHIND) == 0;
}

int
reserve_for_ids(struct disk *disk, uint64_t ids_cnt)
{
	int64_t room = room_size(disk, ids_cnt);
	int r = fill(open_journal(disk), BEHIND, 2 * BEHIND);

	if (r == 0)
		r = fill(open_index(disk), BEHIND, 2 * BEHIND);
	if (r == 0)
		r = fill(share_open(disk->files.state_fd, RESERVE_FILE,
		    disk->files.file_mode, disk->files.gid), room, room);
	word_put(&disk->page.ctl->no_space, r == -1);
	return r;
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
remove_abandoned(void *arg, int dirfd, const char *name)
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
reserve_free_abandoned(struct disk *disk)
{
	assert(disk_holds(disk, LOCK_INDEX));
	(void)for_each_dir_entry(disk->files.state_fd, ".", remove_abandoned,
	    NULL);
	owned_remove_incomplete(disk->files.journal_fd);
}

void
reserve_release(struct disk *disk, bool all)
{
	int fd = open_journal(disk);

	word_put(&disk->page.ctl->no_space, 1);
	if (fd != -1)
		wal_trim(fd);
	close_fd(fd);
	reserve_free_abandoned(disk);
	if (all)
		(void)unlinkat(disk->files.state_fd, RESERVE_FILE, 0);
}

int
reserve_take(struct disk *disk, const char *name)
{
	word_put(&disk->page.ctl->reserve_ns, 0);	/* refill it soon */
	return renameat(disk->files.state_fd, RESERVE_FILE,
	    disk->files.state_fd, name);
}
