/*
 * reserve: how consumers go on when the disk is full.
 *
 * Journal and index have blocks behind their ends.  When those of the journal
 * are used up it needs a new segment, and the old one only goes when two
 * checkpoints are younger; so state/.room holds blocks for all of that.  It
 * becomes the next checkpoint's file, which gives back what it does not need.
 * Who comes first after a boot takes it away for the same purpose.
 *
 * Producers see to all this, and push nothing while they fail to.  Where a file
 * system cannot set blocks aside there is no such promise.
 */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/fsdur.h"
#include "lib/share.h"
#include "disk.h"

#define BEHIND		(INT64_C(1) << 20)	/* an end: at least so much */
#define FILL_MIN	(INT64_C(16) << 10)
#define ROOM		".room"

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

/* For some checkpoints like the newest, and a segment of the journal. */
static int64_t
room_size(const struct disk *disk)
{
	struct stat st;
	char name[17];

	wal_name(word_get(&disk->page.ctl->checkpointed), name);
	if (fstatat(disk->files.state_fd, name, &st, 0) == -1)
		st.st_size = 0;
	return (int64_t)(JOURNAL_SEGMENT + JOURNAL_SPARE) + (64 << 10) +
	    4 * st.st_size;
}

int
reserve_fill(struct disk *disk)
{
	int64_t room = room_size(disk);
	char name[24];
	int r;

	snprintf(name, sizeof(name), "%" PRIu64,
	    word_get(&disk->page.ctl->index_gen));
	r = fill(openat(disk->files.index_fd, name, O_RDWR | FSDUR_INSIDE),
	    BEHIND, 2 * BEHIND);
	if (r == 0) {
		wal_name(wal_base(&disk->journal), name);
		r = fill(openat(disk->files.journal_fd, name,
		    O_RDWR | FSDUR_INSIDE), BEHIND, 2 * BEHIND);
	}
	if (r == 0)
		r = fill(share_open(disk->files.state_fd, ROOM,
		    disk->files.file_mode, disk->files.gid), room, room);
	word_put(&disk->page.ctl->no_space, r == -1);
	return r;
}

int
reserve_take(struct disk *disk, const char *name)
{
	word_put(&disk->page.ctl->reserve_ns, 0);	/* refill it soon */
	return renameat(disk->files.state_fd, ROOM, disk->files.state_fd, name);
}

bool
reserve_drop(struct disk *disk)
{
	int saved = errno;
	bool dropped = (saved == ENOSPC || saved == EDQUOT) &&
	    unlinkat(disk->files.state_fd, ROOM, 0) == 0;

	errno = saved;
	return dropped;
}
