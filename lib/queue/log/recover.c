/*
 * recover: where does the log end after a power cut?
 *
 * Only the newest segment can have an end that was never synced: its
 * predecessor was synced before it came into use.  Its batches are walked
 * while they are whole.  Below the floor (what some process knew to be durable
 * when it wrote a batch, or what the control page says) a bad batch is damage:
 * it is stepped over.  At or above the floor it is where the power went: it
 * and all behind it were never acknowledged, and end here.
 */

#include "wal.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "inside.h"
#include "lib/os/durable_file.h"

/*
 * The first whole batch header at or after pos, searched 8 bytes at a time;
 * 0 and *found, or -1 with ENOMSG: none before `to`.  It is mostly at pos: a
 * look there alone comes first, longer ones after it.
 */
static int
resync(const struct wal *w, int fd, uint64_t base, uint64_t pos,
    uint64_t to, uint64_t *found, struct wal_batch *b)
{
	unsigned char win[32768];
	size_t len = WAL_BATCH_SIZE, off;
	ssize_t n;

	for (; pos + WAL_BATCH_SIZE <= to; pos += off, len = sizeof(win)) {
		if (len > to - pos)
			len = (size_t)(to - pos);
		n = wal_get(w, fd, win, len, len, (off_t)(WAL_HEAD_SIZE + pos -
		    base));
		if (n < 0)
			return -1;
		if (n < (ssize_t)WAL_BATCH_SIZE)
			break;
		for (off = 0; off + WAL_BATCH_SIZE <= (size_t)n; off += 8)
			if (wal_batch_decode(w, pos + off, win + off, b) ==
			    0) {
				*found = pos + off;
				return 0;
			}
	}
	errno = ENOMSG;
	return -1;
}

/*
 * The last position that is known to have been durable in this segment: the
 * greatest floor in any of its batch headers, or the caller's.
 */
static int
find_floor(const struct wal *w, int fd, uint64_t base, uint64_t to,
    uint64_t *floor)
{
	uint64_t pos = base, next;
	struct wal_batch b;

	while (resync(w, fd, base, pos, to, &next, &b) == 0) {
		if (b.floor > *floor && b.floor <= next)
			*floor = b.floor;
		pos = next + WAL_BATCH_SIZE;
		if (b.body_len <= to - pos)
			pos += b.body_len;
	}
	if (errno != ENOMSG)
		return -1;
	if (*floor > to)
		*floor = to;
	return 0;
}

/*
 * Damage below the floor: keep the batch if its header is right (its records
 * stand for themselves), else go on at the next one that is, or at the floor.
 */
static int
step_over(const struct wal *w, int fd, uint64_t base, uint64_t to,
    uint64_t floor, uint64_t *end, uint64_t *end_seq)
{
	struct wal_batch b;
	uint64_t next;
	int r = wal_read_batch(w, fd, base, *end, &b);

	if (r == -1 && errno != EBADMSG)
		return -1;
	if (r == 0 && b.seq >= *end_seq &&
	    b.body_len <= to - *end - WAL_BATCH_SIZE) {
		*end += WAL_BATCH_SIZE + b.body_len;
		*end_seq = b.seq + b.count;
		return 0;
	}
	r = resync(w, fd, base, *end + 8, to, &next, &b);
	if (r == -1 && errno != ENOMSG)
		return -1;
	if (r == 0 && b.seq >= *end_seq) {
		*end = next;
		*end_seq = b.seq;
	} else {
		*end = floor;
	}
	return 0;
}

/* The end of the newest segment: whole batches, damage below floor skipped. */
static int
find_end(const struct wal *w, int fd, const struct wal_head *h, uint64_t to,
    uint64_t floor, uint64_t *end, uint64_t *end_seq)
{
	if (find_floor(w, fd, h->base, to, &floor) == -1)
		return -1;
	*end = h->base;
	*end_seq = h->seq;
	for (;;) {
		if (wal_check_range(w, fd, h->base, *end, to, *end_seq, end,
		    end_seq) == -1)
			return -1;
		if (*end >= floor)
			return 0;
		if (step_over(w, fd, h->base, to, floor, end, end_seq) == -1)
			return -1;
	}
}

/*
 * The same, but nothing is cut off because of what memory alone shows, nor
 * because the disk has lost a place before it.
 */
static int
find_true_end(const struct wal *w, int fd, const struct wal_head *h,
    uint64_t to, uint64_t floor, uint64_t *end, uint64_t *end_seq)
{
	off_t lost = 0;

	if (w->salvage && wal_unreadable(fd, &lost) == -1)
		return -1;
	if (lost > (off_t)WAL_HEAD_SIZE &&
	    h->base + (uint64_t)lost - WAL_HEAD_SIZE > floor)
		floor = h->base + (uint64_t)lost - WAL_HEAD_SIZE;
	if (find_end(w, fd, h, to, floor, end, end_seq) == -1)
		return -1;
	if (*end == to)
		return 0;
	wal_forget_pages(fd);
	return find_end(w, fd, h, to, floor, end, end_seq);
}

/*
 * The newest segment of a copy may have been compacted while it was made: the
 * log ends with the last batch of which something was kept.
 */
static int
find_compact_end(struct wal *w, const struct wal_head *h, uint64_t *end,
    uint64_t *end_seq)
{
	const unsigned char *p;
	struct wal_reader rd;
	struct wal_batch b;
	uint64_t pos = h->base;
	size_t avail;
	int got, saved;

	*end = h->base;
	*end_seq = h->seq;
	wal_reader_init(&rd, w);
	while ((got = wal_read(&rd, &pos, UINT64_MAX, WAL_BATCH_SIZE, &p,
	    &avail)) == 1)
		if (avail >= WAL_BATCH_SIZE &&
		    wal_batch_decode(w, pos, p, &b) == 0) {
			*end = pos += WAL_BATCH_SIZE + b.body_len;
			*end_seq = b.seq + b.count;
		} else {
			pos += 8;
		}
	saved = errno;
	wal_reader_release(&rd);
	errno = saved;
	return got;
}

/* The number behind the last whole batch of a segment. */
static int
number_behind(const struct wal *w, uint64_t base, uint64_t *seq)
{
	struct wal_head h = { .seq = 0 };
	struct wal_batch b;
	struct stat st;
	uint64_t pos = base;
	char name[17];
	int fd, r, saved;

	if (wal_head_read(w, base, &h) == -1 && errno != EBADMSG)
		return -1;
	*seq = h.seq;
	wal_name(base, name);
	if ((fd = openat(w->dirfd, name, O_RDONLY | FSDUR_INSIDE)) == -1)
		return -1;
	r = fstat(fd, &st);
	while (r == 0 && (r = resync(w, fd, base, pos, base +
	    (uint64_t)st.st_size, &pos, &b)) == 0) {
		*seq = b.seq + b.count;
		pos += WAL_BATCH_SIZE + b.body_len;
	}
	saved = errno;
	close(fd);
	errno = saved;
	return errno == ENOMSG ? 0 : -1;
}

/* Its header is lost: its first good batch tells, or the last one before it. */
static int
number_of(const struct wal *w, int fd, const uint64_t *bases, size_t cnt,
    off_t size, uint64_t *seq)
{
	uint64_t base = bases[cnt - 1], at;
	struct wal_batch b;

	if (resync(w, fd, base, base, base + (uint64_t)size, &at, &b) == 0) {
		*seq = b.seq;
		return 0;
	}
	if (errno != ENOMSG)
		return -1;
	return cnt > 1 ? number_behind(w, bases[cnt - 2], seq) : 0;
}

int
wal_recover(struct wal *w, uint64_t floor, uint32_t epoch, uint64_t *end_seq)
{
	struct wal_head h = { .base = 0, .seq = 0 };
	uint64_t *bases = NULL, end = 0, seq = 0;
	struct stat st;
	size_t cnt = 0;
	char name[17];
	int fd, r, saved;

	assert(wal_is_locked(w) && lock_is_held(w->lock, w->lock_commit));
	if (wal_list(w->dirfd, &bases, &cnt) == -1)
		return -1;
	if (cnt > 0) {
		h.base = bases[cnt - 1];
		if (wal_head_read(w, h.base, &h) == -1) {
			if (errno != EBADMSG)
				goto fail;
			h.base = bases[cnt - 1];
			h.seq = 0;
		}
		wal_name(h.base, name);
		if ((fd = openat(w->dirfd, name,
		    O_RDONLY | FSDUR_INSIDE)) == -1)
			goto fail;
		r = fstat(fd, &st);
		if (r == 0 && h.seq == 0 && h.base > 0)
			r = number_of(w, fd, bases, cnt, st.st_size, &h.seq);
		if (r == 0 && (h.flags & WAL_COMPACT)) {
			r = find_compact_end(w, &h, &end, &seq);
		} else if (r == 0) {
			uint64_t to = h.base + (st.st_size >
			    (off_t)WAL_HEAD_SIZE ? (uint64_t)st.st_size -
			    WAL_HEAD_SIZE : 0);

			r = find_true_end(w, fd, &h, to & ~UINT64_C(7), floor,
			    &end, &seq);
		}
		saved = errno;
		close(fd);
		errno = saved;
		if (r == -1)
			goto fail;
	}
	*end_seq = seq;
	/* If nothing was kept of it, the new file replaces the old one. */
	r = wal_begin(w, end, seq, epoch);
	free(bases);
	return r;
fail:
	saved = errno;
	free(bases);
	errno = saved;
	return -1;
}

enum wal_ending
wal_check_end(const struct wal *w, int *why)
{
	const struct wal_words *s = w->words;
	uint64_t base = pair_get(&s->base), tail = pair_get(&s->tail);
	off_t at = (off_t)(WAL_HEAD_SIZE + tail - base);
	unsigned char head[WAL_BATCH_SIZE];
	struct wal_batch b;
	struct stat st;
	char name[17];
	ssize_t n;
	int fd;

	if (pair_get(&s->rolling) != 0)
		return WAL_END_LATE;
	wal_name(tail, name);
	if (tail != base) {
		if (faccessat(w->dirfd, name, F_OK, 0) == 0)
			return WAL_END_LATE;
		if (errno != ENOENT)
			*why = errno;
	}
	wal_name(base, name);
	/* If the segment is missing, the next append begins a new one. */
	if (fstatat(w->dirfd, name, &st, 0) == -1) {
		if (errno != ENOENT)
			*why = errno;
		return WAL_END_RIGHT;
	}
	if (st.st_size == at)
		return WAL_END_RIGHT;
	if (st.st_size < at)
		return WAL_END_EARLY;
	/* After the tail lies a torn write, or a batch that the words lack. */
	fd = openat(w->dirfd, name, O_RDONLY | FSDUR_INSIDE);
	n = fd == -1 ? -1 : wal_get(w, fd, head, sizeof(head), sizeof(head),
	    at);
	if (n == -1 && (fd != -1 || errno != ENOENT))
		*why = errno;
	if (fd != -1)
		close(fd);
	return n == (ssize_t)sizeof(head) && wal_batch_decode(w, tail, head,
	    &b) == 0 ? WAL_END_LATE : WAL_END_RIGHT;
}
