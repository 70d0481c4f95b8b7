/*
 * segment: the file that is being written: found, begun, ended and, where the
 * disk may have lost what memory still has, written again.
 */

#include <sys/param.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/clock.h"
#include "lib/os/durable_file.h"
#include "lib/os/shared_file.h"

#define SPARE_MIN	(32U << 10)
#define COPY_STEP	(UINT64_C(1) << 20)

void
wal_release(struct wal *w)
{
	if (w->fd != -1)
		close(w->fd);
	w->fd = -1;
}

void
wal_close_stale(struct wal *w)
{
	if (w->pending == 0 && w->fd_gen != pair_get(&w->words->gen))
		wal_release(w);
}

/*
 * Somebody was killed between making a segment and saying so.  The file would
 * hide what is appended to the present one: away with it, for good, unless it
 * took the place of the present one (a copy of what counts in it).
 */
static int
undo_roll(struct wal *w)
{
	uint64_t base = pair_get(&w->words->rolling) - 1;
	char name[17];

	if (base != pair_get(&w->words->base)) {
		wal_name(base, name);
		if (fsdur_unlink(w->dirfd, name) == -1 && errno != ENOENT)
			return -1;
	}
	pair_put(&w->words->gen, pair_get(&w->words->gen) + 1);
	pair_put(&w->words->rolling, 0);
	return 0;
}

int
wal_open_current(struct wal *w)
{
	uint64_t base = pair_get(&w->words->base);
	char name[17];

	assert(wal_is_locked(w));
	if (pair_get(&w->words->rolling) != 0 && undo_roll(w) == -1)
		return -1;
	if (w->fd != -1 && w->fd_base == base &&
	    w->fd_gen == pair_get(&w->words->gen))
		return 0;
	wal_release(w);
	wal_name(base, name);
	w->fd = openat(w->dirfd, name, O_RDWR | FSDUR_INSIDE);
	if (w->fd == -1)
		return -1;
	w->fd_base = base;
	w->fd_gen = pair_get(&w->words->gen);
	w->fd_clean = pair_get(&w->words->syncing) == 0;
	return 0;
}

/*
 * Whoever was killed between the two words of the end had moved the number
 * alone.  His batch still lies there, and tells with which one it began.
 */
int
wal_end(struct wal *w, uint64_t *tail, uint64_t *seq)
{
	struct wal_words *s = w->words;
	unsigned char head[WAL_BATCH_SIZE];
	struct wal_batch b;
	ssize_t n;

	*tail = pair_get(&s->tail);
	*seq = pair_get(&s->tail_seq);
	if (wal_open_current(w) == -1)
		return -1;
	n = wal_get(w, w->fd, head, sizeof(head), sizeof(head),
	    (off_t)(WAL_HEAD_SIZE + *tail - w->fd_base));
	if (n == -1)
		return -1;
	if (n == (ssize_t)sizeof(head) &&
	    wal_batch_decode(w, *tail, head, &b) == 0 && b.seq < *seq) {
		*seq = b.seq;
		pair_put(&s->tail_seq, b.seq);
	}
	return 0;
}

/*
 * Blocks for what is still to come, size as it is: on a full disk the journal
 * can go on.  A file system that cannot do it gives no such promise.  Where
 * there is no older segment to go on with, fewer blocks have to do.
 */
static int
reserve(const struct wal *w, int fd)
{
	uint64_t want = w->limit + w->spare;

	if (w->spare == 0)
		return 0;
	wal_stay(fd);
	if (w->bare)
		return 0;
	while (fallocate(fd, FALLOC_FL_KEEP_SIZE, 0,
	    (off_t)want) == -1) {
		if (errno == EOPNOTSUPP || errno == ENOSYS)
			break;
		if (w->fd != -1 || (errno != ENOSPC && errno != EDQUOT) ||
		    want < SPARE_MIN)
			return -1;
		want /= 2;
	}
	return 0;
}

uint64_t
wal_limit(const struct wal *w, uint64_t base)
{
	if (base == w->long_base)
		return MAX(w->limit, w->long_limit);
	return w->limit;
}

void
wal_lengthen(struct wal *w, uint64_t limit)
{
	off_t reserved = (off_t)(limit + w->spare);

	assert(wal_is_locked(w));
	if (limit <= wal_limit(w, w->fd_base))
		return;
	if (fallocate(w->fd, FALLOC_FL_KEEP_SIZE, 0, reserved) == -1)
		return;
	w->long_base = w->fd_base;
	w->long_limit = limit;
}

/* What comes no more needs no blocks. */
void
wal_trim(int fd)
{
	struct stat st;

	if (fstat(fd, &st) == -1 || ftruncate(fd, st.st_size) == -1)
		errno = 0;	/* they stay, for no use */
}

/* Copy len bytes at pos from the current segment to fd, which has this base. */
static int
copy_range(const struct wal *w, uint64_t pos, uint64_t len, int fd,
    uint64_t base)
{
	unsigned char *bytes;
	int rc = 0;

	if (len == 0)
		return 0;
	if ((bytes = malloc(COPY_STEP)) == NULL)
		return -1;
	for (uint64_t end = pos + len; pos < end && rc == 0; pos += COPY_STEP) {
		size_t step = MIN(end - pos, COPY_STEP);

		rc = wal_get_all(w, w->fd, bytes, step,
		    (off_t)(WAL_HEAD_SIZE + pos - w->fd_base));
		if (rc == 0 && fsdur_pwrite_all(fd, bytes, step,
		    (off_t)(WAL_HEAD_SIZE + pos - base)) == -1)
			rc = -1;
	}
	free(bytes);
	return rc;
}

/* The kernel may have dropped pages since the original was checked. */
static int
check_copy(const struct wal *w, int fd, const struct wal_head *h, uint64_t len)
{
	uint64_t end, end_seq;

	if (wal_check_range(w, fd, h->base, h->base, h->base + len, h->seq,
	    &end, &end_seq) == -1)
		return -1;
	if (end == h->base + len)
		return 0;
	errno = EIO;
	return -1;
}

/*
 * Make, sync and publish the segment file that begins at base, with copy_len
 * bytes of the current one behind its header.  Nothing refers to it until the
 * caller publishes it in the words.
 */
static int
make_segment(struct wal *w, uint64_t base, uint64_t seq, uint32_t epoch,
    uint64_t copy_len)
{
	struct wal_head h = {
		.base = base, .seq = seq, .epoch = epoch,
		.created_ms = (uint64_t)(wall_now_ns() / 1000000),
	};
	unsigned char head[WAL_HEAD_SIZE];
	char name[17], tmp[32];
	int fd, saved;

	wal_name(base, name);
	snprintf(tmp, sizeof(tmp), ".%s", name);
	w->has_synced = false;
	wal_head_encode(w, &h, head);
	if ((fd = share_new(w->dirfd, tmp, w->mode, w->gid)) == -1)
		return -1;
	if (reserve(w, fd) == -1 ||
	    fsdur_pwrite_all(fd, head, sizeof(head), 0) == -1)
		goto fail;
	if (copy_range(w, base, copy_len, fd, base) == -1)
		goto fail;
	if (check_copy(w, fd, &h, copy_len) == -1 || wal_sync(w, fd) == -1)
		goto fail;
	pair_put(&w->words->rolling, base + 1);
	assert(w->has_synced);	/* Its name may hide durable bytes. */
	if (fsdur_rename(w->dirfd, tmp, name) == -1)
		goto fail;
	if (w->spare != 0 && w->fd != -1)
		wal_trim(w->fd);
	wal_release(w);
	w->fd = fd;
	w->fd_base = base;
	w->fd_clean = true;
	return 0;
fail:
	saved = errno;
	close(fd);
	(void)unlinkat(w->dirfd, tmp, 0);
	errno = saved;
	return -1;
}

static void
publish_segment(struct wal *w, uint64_t base, uint32_t epoch)
{
	pair_put(&w->words->epoch, epoch);
	pair_put(&w->words->base, base);
	w->fd_gen = pair_get(&w->words->gen) + 1;
	pair_put(&w->words->gen, w->fd_gen);
	pair_put(&w->words->rolling, 0);
}

int
wal_begin(struct wal *w, uint64_t base, uint64_t seq, uint32_t epoch)
{
	assert(wal_is_locked(w));
	if (!w->snapshot && make_segment(w, base, seq, epoch, 0) == -1)
		return -1;
	pair_put(&w->words->tail_seq, seq);
	pair_put(&w->words->tail, base);
	pair_put(&w->words->durable_seq, seq);
	pair_put(&w->words->durable, base);
	pair_put(&w->words->visible_seq, seq);
	pair_put(&w->words->visible, base);
	pair_put(&w->words->syncing, 0);
	publish_segment(w, base, epoch);
	return 0;
}

/*
 * A full disk has no room for a copy.  Write the bytes again where they are,
 * and believe the sync only if the disk then gives them back.
 */
static int
save_in_place(struct wal *w, uint64_t from, uint64_t to, uint64_t seq)
{
	uint64_t end, end_seq;

	if (copy_range(w, from, to - from, w->fd, w->fd_base) == -1 ||
	    wal_sync(w, w->fd) == -1)
		return -1;
	wal_forget_pages(w->fd);
	if (wal_check_range(w, w->fd, w->fd_base, from, to, seq, &end,
	    &end_seq) == -1)
		return -1;
	if (end < to) {
		errno = EIO;
		return -1;
	}
	pair_put(&w->words->syncing, 0);
	wal_publish(w, end, end_seq);
	return 0;
}

int
wal_save_tail(struct wal *w)
{
	struct wal_words *s = w->words;
	struct wal_batch first;
	uint64_t from, to, seq, end, end_seq;
	uint32_t epoch = (uint32_t)pair_get(&s->epoch);

	if (wal_open_current(w) == -1)
		return -1;
	from = pair_get(&s->durable);
	to = pair_get(&s->tail);
	if (from == to) {
		pair_put(&s->syncing, 0);
		return 0;
	}
	if (from < w->fd_base)
		from = w->fd_base;
	/* A sync that ends meanwhile moves durable_seq past this batch. */
	if (wal_read_batch(w, w->fd, w->fd_base, from, &first) == 0)
		seq = first.seq;
	else if (errno == EBADMSG)
		seq = pair_get(&s->durable_seq);
	else
		return -1;
	if (wal_check_range(w, w->fd, w->fd_base, from, to, seq, &end,
	    &end_seq) == -1)
		return -1;
	if (make_segment(w, from, seq, epoch, end - from) == -1) {
		/* While `rolling` is set, the copy may hide this segment. */
		if ((errno == ENOSPC || errno == EDQUOT) && end == to &&
		    pair_get(&s->rolling) == 0 &&
		    save_in_place(w, from, to, seq) == 0)
			return 0;
		pair_put(&s->lost_gen, pair_get(&s->lost_gen) + 1);
		pair_wake(&s->durable);
		return -1;
	}
	pair_put(&s->tail_seq, end_seq);
	if (end < to) {
		pair_put(&s->lost_gen, pair_get(&s->lost_gen) + 1);
		pair_put(&s->tail, end);
		/* What -S had shown of it is not there any more. */
		if (pair_get(&s->visible) > end) {
			pair_put(&s->visible, end);
			pair_put(&s->visible_seq, end_seq);
		}
	}
	publish_segment(w, from, epoch);
	pair_put(&s->syncing, 0);
	wal_publish(w, end, end_seq);
	return 0;
}

/* Who is about to append must not take the place of what was lost. */
static int
save_whole_tail(struct wal *w)
{
	uint64_t lost_gen = pair_get(&w->words->lost_gen);

	if (wal_save_tail(w) == -1)
		return -1;
	if (pair_get(&w->words->lost_gen) == lost_gen)
		return 0;
	errno = EIO;
	return -1;
}

int
wal_roll(struct wal *w)
{
	struct wal_words *s = w->words;
	uint64_t tail, seq;

	/* The batches of an atomic push must stay in one segment. */
	assert(w->pending == 0);
	if (wal_end(w, &tail, &seq) == -1)
		return -1;
	if (tail == w->fd_base)
		return 0;
	if (pair_get(&s->durable) < tail) {
		if (pair_get(&s->syncing) != 0)
			return save_whole_tail(w);
		/* Stays if this fails and cannot be mended now. */
		pair_put(&s->syncing, tail);
		if (wal_sync(w, w->fd) == -1)
			return save_whole_tail(w);
		wal_publish(w, tail, seq);
		pair_put(&s->syncing, 0);
	}
	if (make_segment(w, tail, seq, (uint32_t)pair_get(&s->epoch), 0) == -1)
		return -1;
	publish_segment(w, tail, (uint32_t)pair_get(&s->epoch));
	return 0;
}

void
wal_bump(struct wal *w)
{
	bool ours = w->fd != -1 && w->fd_gen == pair_get(&w->words->gen);

	assert(wal_is_locked(w));
	pair_put(&w->words->gen, pair_get(&w->words->gen) + 1);
	if (ours)
		w->fd_gen = pair_get(&w->words->gen);
}

int
wal_find_current(struct wal *w, struct stat *st)
{
	struct wal_words *s = w->words;
	uint64_t tail = pair_get(&s->tail);

	if (wal_open_current(w) == 0) {
		if (fsdur_stat(w->fd, st) == -1)
			return -1;
		if (st->st_size >= (off_t)(WAL_HEAD_SIZE + tail - w->fd_base))
			return 0;
	} else if (errno != ENOENT) {
		return -1;
	}
	if (make_segment(w, tail, pair_get(&s->tail_seq),
	    (uint32_t)pair_get(&s->epoch), 0) == -1)
		return -1;
	if (pair_get(&s->durable) < tail)	/* of who waits for it */
		pair_put(&s->lost_gen, pair_get(&s->lost_gen) + 1);
	publish_segment(w, tail, (uint32_t)pair_get(&s->epoch));
	wal_publish(w, tail, pair_get(&s->tail_seq));
	return fsdur_stat(w->fd, st);
}
