/*
 * wal: append batches to the log, and sync them in a group commit.
 *
 * Under the append lock, a writer puts a batch after the tail with one pwrite,
 * and publishes the new tail.  The process that gets the commit lock then syncs
 * the file once for all waiting writers, publishes `durable` and wakes them.
 *
 * If a writer is killed in its write, the bytes are after the published tail,
 * and the next writer truncates them.  If the write fails, the writer truncates
 * them itself.  If a sync fails, or its caller is killed before it can record
 * the result, `syncing` is not 0 although the commit lock is free; see
 * wal_rewrite_tail().
 */

#include "wal.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>

#include "inside.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"

/* After waiting this long for another process's sync, a writer syncs too. */
#define STALLED_NS	INT64_C(500000000)
#define LARGE_BATCH	(256U << 10)

void
wal_init(struct wal *wal)
{
	wal->seed = hash64(wal->magic, 8, 0) ^
	    hash64(wal->id, sizeof(wal->id), 1);
	wal->fd = -1;
	wal->pending = 0;
}

void
wal_discard_unpublished(struct wal *wal)
{
	/* The next append truncates the batches. */
	wal->pending = 0;
}

/*
 * Should a new segment begin before len bytes are appended?  A log with spare
 * blocks tries only once, as it crosses the limit.  If the disk is full then,
 * the log uses its spare blocks, and the caller must make room.
 */
static bool
needs_new_segment(const struct wal *wal, size_t len)
{
	uint64_t used = shared_load(&wal->offsets->tail) - wal->fd_base;
	uint64_t limit = wal_segment_limit(wal, wal->fd_base);

	return used + len > limit && (wal->spare == 0 || used <= limit);
}

/* Write a batch.  Start writeback of a large one now, to shorten the sync. */
static int
write_batch(int fd, const unsigned char *batch, size_t len, off_t off)
{
	if (fsdur_pwrite_all(fd, batch, len, off) == -1)
		return -1;
	if (len >= LARGE_BATCH)
		(void)sync_file_range(fd, off, (off_t)len,
		    SYNC_FILE_RANGE_WRITE);
	return 0;
}

int
wal_append(struct wal *wal, unsigned char *batch, size_t body_len,
    uint32_t count, uint32_t flags, struct wal_place *at)
{
	struct wal_offsets *offsets = wal->offsets;
	struct wal_batch head = { .body_len = (uint32_t)body_len,
		.count = count, .flags = flags };
	struct stat st;
	off_t off;
	int saved_errno;

	assert(wal_is_locked(wal));
	assert(body_len <= WAL_BODY_MAX && body_len % WAL_ALIGN == 0);
	if (wal->snapshot) {
		*at = (struct wal_place){ .pos = shared_load(&offsets->tail),
			.end = shared_load(&offsets->tail),
			.seq = shared_load(&offsets->tail_seq) };
		return 0;
	}
	if (wal->pending == 0) {
		if (wal_ensure_current(wal, &st) == -1)
			return -1;
		/* On a full disk, a log with spare blocks keeps its segment. */
		if (needs_new_segment(wal, WAL_BATCH_SIZE + body_len) &&
		    ((wal_roll(wal) == -1 && (wal->spare == 0 ||
		    (errno != ENOSPC && errno != EDQUOT) ||
		    wal_open_current(wal) == -1)) || fstat(wal->fd, &st) == -1))
			return -1;
		off = (off_t)(WAL_HEAD_SIZE + shared_load(&offsets->tail) -
		    wal->fd_base);
		/* Truncate any unpublished bytes after the tail. */
		if (st.st_size > off &&
		    (wal_get_exact_tail(wal, &wal->pending,
		    &wal->pending_seq) == -1 ||
		    fsdur_truncate(wal->fd, off) == -1))
			goto fail;
		wal->pending = shared_load(&offsets->tail);
		wal->pending_seq = shared_load(&offsets->tail_seq);
	}
	at->pos = wal->pending;
	at->seq = wal->pending_seq;
	at->epoch = (uint32_t)shared_load(&offsets->epoch);
	at->lost_gen = shared_load(&offsets->lost_gen);
	at->end = at->pos + WAL_BATCH_SIZE + body_len;
	head.seq = at->seq;
	head.floor = shared_load(&offsets->durable);
	head.body_crc = wal->fixup(wal, batch + WAL_BATCH_SIZE, body_len, at);
	wal_batch_encode(wal, at->pos, &head, batch);
	off = (off_t)(WAL_HEAD_SIZE + at->pos - wal->fd_base);
	wal->has_synced = false;
	if (write_batch(wal->fd, batch, WAL_BATCH_SIZE + body_len, off) == -1) {
		saved_errno = errno;
		(void)fsdur_truncate(wal->fd, off);
		errno = saved_errno;
		goto fail;
	}
	if (flags & WAL_MORE) {
		wal->pending = at->end;
		wal->pending_seq = at->seq + count;
		return 0;
	}
	wal->pending = 0;
	shared_store(&offsets->tail_seq, at->seq + count);
	shared_store(&offsets->tail, at->end);
	return 0;
fail:
	wal->pending = 0;
	return -1;
}

/* Sync the log up to its current tail.  The caller holds the commit lock. */
static int
sync_to_tail(struct wal *wal)
{
	struct wal_offsets *offsets = wal->offsets;
	uint64_t tail, seq;
	int rc = 0;

	assert(lock_is_held(wal->lock, wal->lock_commit));
	if (lock_take(wal->lock, wal->lock_append, MONO_NEVER) == -1)
		return -1;
	if (shared_load(&offsets->syncing) != 0) {
		/* The previous sync failed, or its result is unknown. */
		rc = wal_rewrite_tail(wal);
		lock_drop(wal->lock, wal->lock_append);
		return rc;
	}
	if (wal_get_exact_tail(wal, &tail, &seq) == -1) {
		lock_drop(wal->lock, wal->lock_append);
		return -1;
	}
	shared_store(&offsets->syncing, tail);
	lock_drop(wal->lock, wal->lock_append);

	if (wal_sync_segment(wal, wal->fd) == 0) {
		wal_publish_durable(wal, tail, seq);
		/* If we were stopped, a later sync may have set `syncing`. */
		if (shared_load(&offsets->syncing) == tail)
			shared_store(&offsets->syncing, 0);
		return 0;
	}
	if (lock_take(wal->lock, wal->lock_append, MONO_NEVER) == -1)
		return -1;
	rc = wal_rewrite_tail(wal);
	lock_drop(wal->lock, wal->lock_append);
	return rc;
}

/*
 * Sync without the commit lock, whose holder is slow or stopped.  If our
 * descriptor was opened after the holder's sync began, it may have missed a
 * failure, and a sync would prove nothing.  In that case rewrite the tail.
 */
static int
sync_without_commit_lock(struct wal *wal)
{
	uint64_t tail, seq;
	bool sees_errors;
	int rc = 0;

	if (lock_try(wal->lock, wal->lock_append) == -1)
		return errno == EBUSY ? 0 : -1;
	rc = wal_get_exact_tail(wal, &tail, &seq);
	sees_errors = wal->fd_sees_errors;
	if (rc == 0 && !sees_errors)
		rc = wal_rewrite_tail(wal);
	lock_drop(wal->lock, wal->lock_append);
	if (rc == 0 && sees_errors &&
	    (rc = wal_sync_segment(wal, wal->fd)) == 0)
		wal_publish_durable(wal, tail, seq);
	return rc;
}

int
wal_repair_tail(struct wal *wal)
{
	int rc = 0;

	if (shared_load(&wal->offsets->syncing) == 0 ||
	    lock_try(wal->lock, wal->lock_commit) == -1)
		return 0;
	if (shared_load(&wal->offsets->syncing) != 0) {
		if ((rc = lock_take(wal->lock, wal->lock_append,
		    MONO_NEVER)) == 0) {
			rc = wal_rewrite_tail(wal);
			lock_drop(wal->lock, wal->lock_append);
		}
	}
	lock_drop(wal->lock, wal->lock_commit);
	return rc;
}

int
wal_commit_orphans(struct wal *wal)
{
	int rc = 0;

	if (shared_load(&wal->offsets->visible) >=
	    shared_load(&wal->offsets->tail) ||
	    lock_try(wal->lock, wal->lock_commit) == -1)
		return 0;
	if (shared_load(&wal->offsets->visible) <
	    shared_load(&wal->offsets->tail))
		rc = sync_to_tail(wal);
	lock_drop(wal->lock, wal->lock_commit);
	return rc;
}

int
wal_commit(struct wal *wal, const struct wal_place *at)
{
	struct wal_offsets *offsets = wal->offsets;
	struct mono warn_at = mono_after(WAL_SLOW_NS);
	struct mono stalled_at = mono_after(STALLED_NS);
	uint64_t durable;
	int rc, saved_errno;

	assert(wal->pending == 0);
	for (;;) {
		durable = shared_load(&offsets->durable);
		/*
		 * Load lost_gen after durable: if there is still no loss, then
		 * durable refers to our bytes and not to their replacement.
		 */
		if (shared_load(&offsets->lost_gen) != at->lost_gen) {
			errno = EIO;
			return -1;
		}
		if (durable >= at->end) {
			/*
			 * The syncing process may not have raised visible yet.
			 */
			if (shared_load(&offsets->visible) < durable)
				shared_advance(&offsets->visible, durable);
			return 0;
		}
		if (lock_try(wal->lock, wal->lock_commit) == 0) {
			rc = shared_load(&offsets->durable) >= at->end ?
			    0 :
			    sync_to_tail(wal);
			saved_errno = errno;
			lock_drop(wal->lock, wal->lock_commit);
			if (rc == -1) {
				shared_wake(&offsets->durable);
				errno = saved_errno == ENOENT ? ENOENT : EIO;
				return -1;
			}
			continue;
		}
		if (errno != EBUSY)
			return -1;
		shared_wait(&offsets->durable, durable);
		if (mono_passed(stalled_at) &&
		    shared_load(&offsets->durable) == durable) {
			if (sync_without_commit_lock(wal) == -1) {
				errno = errno == ENOENT ? ENOENT : EIO;
				return -1;
			}
			stalled_at = mono_after(STALLED_NS);
		}
		if (mono_passed(warn_at)) {
			if (wal->lock->slow != NULL)
				wal->lock->slow(wal->lock->slow_arg,
				    wal->lock_commit, (pid_t)atomic_load(
				    &wal->lock->owner[wal->lock_commit]));
			warn_at = mono_after(10 * WAL_SLOW_NS);
		}
	}
}

int
wal_commit_all(struct wal *wal)
{
	struct wal_place at = {
		.lost_gen = shared_load(&wal->offsets->lost_gen),
		.end = shared_load(&wal->offsets->tail),
	};

	return wal_commit(wal, &at);
}
