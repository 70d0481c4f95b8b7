/*
 * wal: append and group commit.
 *
 * Happy path: under the append lock one pwrite puts a batch behind the tail
 * and the new tail is published; then whoever gets the commit lock syncs the
 * file once for everybody, publishes `durable` and wakes the others.
 *
 * Failure modes.  Killed inside the write: the bytes lie behind the published
 * tail and the next appender cuts them off.  Write refused (full disk): cut
 * off here.  Sync refused, or its caller killed before it could say how it
 * ended (`syncing` is then not 0 and the commit lock is free): see
 * wal_save_tail().
 */

#include "wal.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>

#include "inside.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"

#define BESIDE_NS	INT64_C(500000000)	/* then do not rely on others */
#define MUCH		(256U << 10)

void
wal_init(struct wal *w)
{
	w->seed = hash64(w->magic, 8, 0) ^ hash64(w->id, sizeof(w->id), 1);
	w->fd = -1;
	w->pending = 0;
}

void
wal_abandon(struct wal *w)
{
	w->pending = 0;		/* the next appender cuts them off */
}

/* Who has blocks to spare tries it once: then its user must make room. */
static bool
time_to_roll(const struct wal *w, size_t len)
{
	uint64_t now = pair_get(&w->words->tail) - w->fd_base;
	uint64_t limit = wal_limit(w, w->fd_base);

	return now + len > limit && (w->spare == 0 || now <= limit);
}

/* The disk begins with much at once, so that the sync waits for little. */
static int
write_batch(int fd, const unsigned char *p, size_t len, off_t off)
{
	if (fsdur_pwrite_all(fd, p, len, off) == -1)
		return -1;
	if (len >= MUCH)
		(void)sync_file_range(fd, off, (off_t)len,
		    SYNC_FILE_RANGE_WRITE);
	return 0;
}

int
wal_append(struct wal *w, unsigned char *batch, size_t body_len,
    uint32_t count, uint32_t flags, struct wal_place *at)
{
	struct wal_words *s = w->words;
	struct wal_batch b = { .body_len = (uint32_t)body_len,
		.count = count, .flags = flags };
	struct stat st;
	off_t off;
	int saved;

	assert(wal_is_locked(w));
	assert(body_len <= WAL_BODY_MAX && body_len % 8 == 0);
	if (w->snapshot) {
		*at = (struct wal_place){ .pos = pair_get(&s->tail),
			.end = pair_get(&s->tail),
			.seq = pair_get(&s->tail_seq) };
		return 0;
	}
	if (w->pending == 0) {
		if (wal_find_current(w, &st) == -1)
			return -1;
		if (time_to_roll(w, WAL_BATCH_SIZE + body_len) &&
		    ((wal_roll(w) == -1 && (w->spare == 0 ||
		    (errno != ENOSPC && errno != EDQUOT) ||
		    wal_open_current(w) == -1)) || fstat(w->fd, &st) == -1))
			return -1;
		off = (off_t)(WAL_HEAD_SIZE + pair_get(&s->tail) - w->fd_base);
		if (st.st_size > off && (wal_end(w, &w->pending,
		    &w->pending_seq) == -1 || fsdur_truncate(w->fd, off) ==
		    -1))
			goto fail;
		w->pending = pair_get(&s->tail);
		w->pending_seq = pair_get(&s->tail_seq);
	}
	at->pos = w->pending;
	at->seq = w->pending_seq;
	at->epoch = (uint32_t)pair_get(&s->epoch);
	at->lost_gen = pair_get(&s->lost_gen);
	at->end = at->pos + WAL_BATCH_SIZE + body_len;
	b.seq = at->seq;
	b.floor = pair_get(&s->durable);
	b.body_crc = w->fixup(w, batch + WAL_BATCH_SIZE, body_len, at);
	wal_batch_encode(w, at->pos, &b, batch);
	off = (off_t)(WAL_HEAD_SIZE + at->pos - w->fd_base);
	w->has_synced = false;
	if (write_batch(w->fd, batch, WAL_BATCH_SIZE + body_len, off) == -1) {
		saved = errno;
		(void)fsdur_truncate(w->fd, off);
		errno = saved;
		goto fail;
	}
	if (flags & WAL_MORE) {
		w->pending = at->end;
		w->pending_seq = at->seq + count;
		return 0;
	}
	w->pending = 0;
	pair_put(&s->tail_seq, at->seq + count);
	pair_put(&s->tail, at->end);
	return 0;
fail:
	w->pending = 0;
	return -1;
}

/* With the commit lock held: sync up to the present tail. */
static int
sync_now(struct wal *w)
{
	struct wal_words *s = w->words;
	uint64_t tail, seq;
	int r = 0;

	assert(lock_is_held(w->lock, w->lock_commit));
	if (lock_take(w->lock, w->lock_append, MONO_NEVER) == -1)
		return -1;
	if (pair_get(&s->syncing) != 0) {
		/* A leader died and took its answer along. */
		r = wal_save_tail(w);
		lock_drop(w->lock, w->lock_append);
		return r;
	}
	if (wal_end(w, &tail, &seq) == -1) {
		lock_drop(w->lock, w->lock_append);
		return -1;
	}
	pair_put(&s->syncing, tail);
	lock_drop(w->lock, w->lock_append);

	if (wal_sync(w, w->fd) == 0) {
		wal_publish(w, tail, seq);
		/* Unless we were stopped so long that others went on. */
		if (pair_get(&s->syncing) == tail)
			pair_put(&s->syncing, 0);
		return 0;
	}
	if (lock_take(w->lock, w->lock_append, MONO_NEVER) == -1)
		return -1;
	r = wal_save_tail(w);
	lock_drop(w->lock, w->lock_append);
	return r;
}

/*
 * Who syncs for all does not come to an end; it may be stopped.  With a
 * descriptor that would have seen its failure, sync beside it; with a younger
 * one a sync would prove nothing, so what is not known to be safe is copied.
 */
static int
sync_beside(struct wal *w)
{
	uint64_t tail, seq;
	bool clean;
	int r = 0;

	if (lock_try(w->lock, w->lock_append) == -1)
		return errno == EBUSY ? 0 : -1;
	r = wal_end(w, &tail, &seq);
	clean = w->fd_clean;
	if (r == 0 && !clean)
		r = wal_save_tail(w);
	lock_drop(w->lock, w->lock_append);
	if (r == 0 && clean && (r = wal_sync(w, w->fd)) == 0)
		wal_publish(w, tail, seq);
	return r;
}

int
wal_mend(struct wal *w)
{
	int r = 0;

	if (pair_get(&w->words->syncing) == 0 ||
	    lock_try(w->lock, w->lock_commit) == -1)
		return 0;
	if (pair_get(&w->words->syncing) != 0) {
		if ((r = lock_take(w->lock, w->lock_append, MONO_NEVER)) ==
		    0) {
			r = wal_save_tail(w);
			lock_drop(w->lock, w->lock_append);
		}
	}
	lock_drop(w->lock, w->lock_commit);
	return r;
}

int
wal_finish(struct wal *w)
{
	int r = 0;

	if (pair_get(&w->words->visible) >= pair_get(&w->words->tail) ||
	    lock_try(w->lock, w->lock_commit) == -1)
		return 0;
	if (pair_get(&w->words->visible) < pair_get(&w->words->tail))
		r = sync_now(w);
	lock_drop(w->lock, w->lock_commit);
	return r;
}

int
wal_commit(struct wal *w, const struct wal_place *at)
{
	struct wal_words *s = w->words;
	struct mono warn = mono_after(WAL_SLOW_NS);
	struct mono beside = mono_after(BESIDE_NS);
	uint64_t durable;
	int r, saved;

	assert(w->pending == 0);
	for (;;) {
		durable = pair_get(&s->durable);
		/* Read after durable: what was durable before a loss is safe. */
		if (pair_get(&s->lost_gen) != at->lost_gen) {
			errno = EIO;
			return -1;
		}
		if (durable >= at->end) {
			/* Who synced may not have come so far yet. */
			if (pair_get(&s->visible) < durable)
				pair_raise(&s->visible, durable);
			return 0;
		}
		if (lock_try(w->lock, w->lock_commit) == 0) {
			r = pair_get(&s->durable) >= at->end ? 0 : sync_now(w);
			saved = errno;
			lock_drop(w->lock, w->lock_commit);
			if (r == -1) {
				pair_wake(&s->durable);
				errno = saved == ENOENT ? ENOENT : EIO;
				return -1;
			}
			continue;
		}
		if (errno != EBUSY)
			return -1;
		pair_wait(&s->durable, durable);
		if (mono_passed(beside) && pair_get(&s->durable) == durable) {
			if (sync_beside(w) == -1) {
				errno = errno == ENOENT ? ENOENT : EIO;
				return -1;
			}
			beside = mono_after(BESIDE_NS);
		}
		if (mono_passed(warn)) {
			if (w->lock->slow != NULL)
				w->lock->slow(w->lock->slow_arg,
				    w->lock_commit, (pid_t)atomic_load(
				    &w->lock->owner[w->lock_commit]));
			warn = mono_after(10 * WAL_SLOW_NS);
		}
	}
}

int
wal_commit_all(struct wal *w)
{
	struct wal_place at = {
		.lost_gen = pair_get(&w->words->lost_gen),
		.end = pair_get(&w->words->tail),
	};

	return wal_commit(w, &at);
}
