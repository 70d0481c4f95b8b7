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
#include "inside.h"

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
room_size(const struct queue *q)
{
	struct stat st;
	char name[17];

	wal_name(word_get(&q->ctl->checkpointed), name);
	if (fstatat(q->state_fd, name, &st, 0) == -1)
		st.st_size = 0;
	return (int64_t)(JOURNAL_SEGMENT + JOURNAL_SPARE) + (64 << 10) +
	    4 * st.st_size;
}

int
reserve_fill(struct queue *q)
{
	int64_t room = room_size(q);
	char name[24];
	int r;

	snprintf(name, sizeof(name), "%" PRIu64,
	    word_get(&q->ctl->index_gen));
	r = fill(openat(q->index_fd, name, O_RDWR | FSDUR_INSIDE), BEHIND,
	    2 * BEHIND);
	if (r == 0) {
		wal_name(wal_base(&q->journal), name);
		r = fill(openat(q->journal_fd, name, O_RDWR | FSDUR_INSIDE),
		    BEHIND, 2 * BEHIND);
	}
	if (r == 0)
		r = fill(share_open(q->state_fd, ROOM, q->file_mode, q->gid),
		    room, room);
	word_put(&q->ctl->no_space, r == -1);
	return r;
}

int
reserve_take(struct queue *q, const char *name)
{
	word_put(&q->ctl->reserve_ns, 0);	/* it is to be made anew */
	return renameat(q->state_fd, ROOM, q->state_fd, name);
}

bool
reserve_drop(struct queue *q)
{
	int saved = errno;
	bool dropped = (saved == ENOSPC || saved == EDQUOT) &&
	    unlinkat(q->state_fd, ROOM, 0) == 0;

	errno = saved;
	return dropped;
}
