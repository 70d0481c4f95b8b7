/*
 * active_segment: open, create and end the segment that is being written, and
 * rewrite its tail after a failed sync.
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
#include "lib/os/multiuser_file.h"

#define SPARE_MIN	(32U << 10)
#define COPY_STEP	(UINT64_C(1) << 20)

void
wal_close_segment(struct wal *wal)
{
	if (wal->fd != -1)
		close(wal->fd);
	wal->fd = -1;
}

void
wal_close_stale(struct wal *wal)
{
	if (wal->pending == 0 && wal->fd_gen != shared_load(&wal->offsets->gen))
		wal_close_segment(wal);
}

/*
 * Clean up after a process that was killed between creating a segment and
 * publishing it.  The new file would hide later appends to the current segment,
 * so remove it durably.  If it has the same base, it has replaced the current
 * segment with a copy of the valid batches, and must stay.
 */
static int
undo_interrupted_roll(struct wal *wal)
{
	uint64_t base = shared_load(&wal->offsets->rolling) - 1;
	char name[WAL_NAME_SIZE];

	if (base != shared_load(&wal->offsets->base)) {
		wal_format_name(base, name);
		if (fsdur_unlink(wal->dirfd, name) == -1 && errno != ENOENT)
			return -1;
	}
	shared_store(&wal->offsets->gen, shared_load(&wal->offsets->gen) + 1);
	shared_store(&wal->offsets->rolling, 0);
	return 0;
}

int
wal_open_current(struct wal *wal)
{
	uint64_t base = shared_load(&wal->offsets->base);
	char name[WAL_NAME_SIZE];

	assert(wal_is_locked(wal));
	if (shared_load(&wal->offsets->rolling) != 0 &&
	    undo_interrupted_roll(wal) == -1)
		return -1;
	if (wal->fd != -1 && wal->fd_base == base &&
	    wal->fd_gen == shared_load(&wal->offsets->gen))
		return 0;
	wal_close_segment(wal);
	wal_format_name(base, name);
	wal->fd = openat(wal->dirfd, name, O_RDWR | FSDUR_INSIDE);
	if (wal->fd == -1)
		return -1;
	wal->fd_base = base;
	wal->fd_gen = shared_load(&wal->offsets->gen);
	wal->fd_sees_errors = shared_load(&wal->offsets->syncing) == 0;
	return 0;
}

/*
 * A writer that was killed between storing tail_seq and tail has left tail_seq
 * too high.  Its batch is still at the tail, and has the correct number.
 */
int
wal_get_exact_tail(struct wal *wal, uint64_t *tail, uint64_t *seq)
{
	struct wal_offsets *offsets = wal->offsets;
	unsigned char head[WAL_BATCH_SIZE];
	struct wal_batch batch;
	ssize_t n;

	*tail = shared_load(&offsets->tail);
	*seq = shared_load(&offsets->tail_seq);
	if (wal_open_current(wal) == -1)
		return -1;
	n = wal_pread(wal, wal->fd, head, sizeof(head), sizeof(head),
	    (off_t)(WAL_HEAD_SIZE + *tail - wal->fd_base));
	if (n == -1)
		return -1;
	if (n == (ssize_t)sizeof(head) &&
	    wal_batch_decode(wal, *tail, head, &batch) == 0 &&
	    batch.seq < *seq) {
		*seq = batch.seq;
		shared_store(&offsets->tail_seq, batch.seq);
	}
	return 0;
}

/*
 * Preallocate a new segment without changing its size, so that the journal can
 * still grow on a full disk.  Skip this if the file system cannot do it.  If
 * there is no older segment to continue with, settle for fewer blocks.
 */
static int
preallocate_segment(const struct wal *wal, int fd)
{
	uint64_t want = wal->limit + wal->spare;

	if (wal->spare == 0)
		return 0;
	wal_disable_cow(fd);
	if (wal->skip_reserve)
		return 0;
	while (fallocate(fd, FALLOC_FL_KEEP_SIZE, 0,
	    (off_t)want) == -1) {
		if (errno == EOPNOTSUPP || errno == ENOSYS)
			break;
		if (wal->fd != -1 || (errno != ENOSPC && errno != EDQUOT) ||
		    want < SPARE_MIN)
			return -1;
		want /= 2;
	}
	return 0;
}

uint64_t
wal_segment_limit(const struct wal *wal, uint64_t base)
{
	if (base == wal->long_base)
		return MAX(wal->limit, wal->long_limit);
	return wal->limit;
}

void
wal_raise_segment_limit(struct wal *wal, uint64_t limit)
{
	off_t reserved = (off_t)(limit + wal->spare);

	assert(wal_is_locked(wal));
	if (limit <= wal_segment_limit(wal, wal->fd_base))
		return;
	if (fallocate(wal->fd, FALLOC_FL_KEEP_SIZE, 0, reserved) == -1)
		return;
	wal->long_base = wal->fd_base;
	wal->long_limit = limit;
}

/* Truncating a file to its own size frees the blocks after its end. */
void
wal_free_preallocated(int fd)
{
	struct stat st;

	if (fstat(fd, &st) == -1 || ftruncate(fd, st.st_size) == -1)
		errno = 0;	/* A failure only wastes some space. */
}

/* Copy len bytes at pos from the current segment to fd, which has this base. */
static int
copy_range(const struct wal *wal, uint64_t pos, uint64_t len, int fd,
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

		rc = wal_pread_all(wal, wal->fd, bytes, step,
		    (off_t)(WAL_HEAD_SIZE + pos - wal->fd_base));
		if (rc == 0 && fsdur_pwrite_all(fd, bytes, step,
		    (off_t)(WAL_HEAD_SIZE + pos - base)) == -1)
			rc = -1;
	}
	free(bytes);
	return rc;
}

/*
 * Verify the copy: the kernel may have dropped pages of the checked original.
 */
static int
verify_copy(const struct wal *wal, int fd, const struct wal_head *head,
    uint64_t len)
{
	uint64_t end, end_seq;

	if (wal_find_valid_end(wal, fd, head->base, head->base,
	    head->base + len, head->seq, &end, &end_seq) == -1)
		return -1;
	if (end == head->base + len)
		return 0;
	errno = EIO;
	return -1;
}

/*
 * Create and sync the segment file that begins at base, with copy_len bytes
 * copied from the current segment, and make it our open file.  The caller then
 * calls publish_segment(), so that other processes use it.
 */
static int
create_segment(struct wal *wal, uint64_t base, uint64_t seq, uint32_t epoch,
    uint64_t copy_len)
{
	struct wal_head head = {
		.base = base, .seq = seq, .epoch = epoch,
		.created_ms = (uint64_t)(wall_now_ns() / 1000000),
	};
	unsigned char raw[WAL_HEAD_SIZE];
	char name[WAL_NAME_SIZE], tmp[32];
	int fd, saved_errno;

	wal_format_name(base, name);
	snprintf(tmp, sizeof(tmp), ".%s", name);
	wal->has_synced = false;
	wal_head_encode(wal, &head, raw);
	if ((fd = share_recreate_file(wal->dirfd, tmp, wal->mode,
	    wal->gid)) == -1)
		return -1;
	if (preallocate_segment(wal, fd) == -1 ||
	    fsdur_pwrite_all(fd, raw, sizeof(raw), 0) == -1)
		goto fail;
	if (copy_range(wal, base, copy_len, fd, base) == -1)
		goto fail;
	if (verify_copy(wal, fd, &head, copy_len) == -1 ||
	    wal_sync_segment(wal, fd) == -1)
		goto fail;
	shared_store(&wal->offsets->rolling, base + 1);
	/* Once renamed, the file hides the old segment's bytes from base on. */
	assert(wal->has_synced);
	if (fsdur_rename(wal->dirfd, tmp, name) == -1)
		goto fail;
	if (wal->spare != 0 && wal->fd != -1)
		wal_free_preallocated(wal->fd);
	wal_close_segment(wal);
	wal->fd = fd;
	wal->fd_base = base;
	wal->fd_sees_errors = true;
	return 0;
fail:
	saved_errno = errno;
	close(fd);
	(void)unlinkat(wal->dirfd, tmp, 0);
	errno = saved_errno;
	return -1;
}

static void
publish_segment(struct wal *wal, uint64_t base, uint32_t epoch)
{
	shared_store(&wal->offsets->epoch, epoch);
	shared_store(&wal->offsets->base, base);
	wal->fd_gen = shared_load(&wal->offsets->gen) + 1;
	shared_store(&wal->offsets->gen, wal->fd_gen);
	shared_store(&wal->offsets->rolling, 0);
}

int
wal_begin_segment_at(struct wal *wal, uint64_t base, uint64_t seq,
    uint32_t epoch)
{
	assert(wal_is_locked(wal));
	if (!wal->snapshot && create_segment(wal, base, seq, epoch, 0) == -1)
		return -1;
	shared_store(&wal->offsets->tail_seq, seq);
	shared_store(&wal->offsets->tail, base);
	shared_store(&wal->offsets->durable_seq, seq);
	shared_store(&wal->offsets->durable, base);
	shared_store(&wal->offsets->visible_seq, seq);
	shared_store(&wal->offsets->visible, base);
	shared_store(&wal->offsets->syncing, 0);
	publish_segment(wal, base, epoch);
	return 0;
}

/*
 * Write the unsynced bytes again in place, because the disk has no room for a
 * copy.  Trust the sync only if they can then be read back from the disk.
 */
static int
rewrite_tail_in_place(struct wal *wal, uint64_t from, uint64_t to, uint64_t seq)
{
	uint64_t end, end_seq;

	if (copy_range(wal, from, to - from, wal->fd, wal->fd_base) == -1 ||
	    wal_sync_segment(wal, wal->fd) == -1)
		return -1;
	wal_drop_page_cache(wal->fd);
	if (wal_find_valid_end(wal, wal->fd, wal->fd_base, from, to, seq, &end,
	    &end_seq) == -1)
		return -1;
	if (end < to) {
		errno = EIO;
		return -1;
	}
	shared_store(&wal->offsets->syncing, 0);
	wal_publish_durable(wal, end, end_seq);
	return 0;
}

int
wal_rewrite_tail(struct wal *wal)
{
	struct wal_offsets *offsets = wal->offsets;
	struct wal_batch first;
	uint64_t from, to, seq, end, end_seq;
	uint32_t epoch = (uint32_t)shared_load(&offsets->epoch);

	if (wal_open_current(wal) == -1)
		return -1;
	from = shared_load(&offsets->durable);
	to = shared_load(&offsets->tail);
	if (from == to) {
		shared_store(&offsets->syncing, 0);
		return 0;
	}
	if (from < wal->fd_base)
		from = wal->fd_base;
	/* A sync that ends meanwhile moves durable_seq past this batch. */
	if (wal_read_batch_header(wal, wal->fd, wal->fd_base, from,
	    &first) == 0)
		seq = first.seq;
	else if (errno == EBADMSG)
		seq = shared_load(&offsets->durable_seq);
	else
		return -1;
	if (wal_find_valid_end(wal, wal->fd, wal->fd_base, from, to, seq, &end,
	    &end_seq) == -1)
		return -1;
	if (create_segment(wal, from, seq, epoch, end - from) == -1) {
		/* While `rolling` is set, the copy may hide this segment. */
		if ((errno == ENOSPC || errno == EDQUOT) && end == to &&
		    shared_load(&offsets->rolling) == 0 &&
		    rewrite_tail_in_place(wal, from, to, seq) == 0)
			return 0;
		shared_store(&offsets->lost_gen,
		    shared_load(&offsets->lost_gen) + 1);
		shared_wake(&offsets->durable);
		return -1;
	}
	shared_store(&offsets->tail_seq, end_seq);
	if (end < to) {
		shared_store(&offsets->lost_gen,
		    shared_load(&offsets->lost_gen) + 1);
		shared_store(&offsets->tail, end);
		/* qpush -S may have made the lost batches visible already. */
		if (shared_load(&offsets->visible) > end) {
			shared_store(&offsets->visible, end);
			shared_store(&offsets->visible_seq, end_seq);
		}
	}
	publish_segment(wal, from, epoch);
	shared_store(&offsets->syncing, 0);
	wal_publish_durable(wal, end, end_seq);
	return 0;
}

/*
 * Rewrite the tail, and fail with EIO if any of it was lost, so that the caller
 * does not go on to append at the position of the lost batches.
 */
static int
rewrite_tail_without_loss(struct wal *wal)
{
	uint64_t lost_gen = shared_load(&wal->offsets->lost_gen);

	if (wal_rewrite_tail(wal) == -1)
		return -1;
	if (shared_load(&wal->offsets->lost_gen) == lost_gen)
		return 0;
	errno = EIO;
	return -1;
}

int
wal_roll(struct wal *wal)
{
	struct wal_offsets *offsets = wal->offsets;
	uint64_t tail, seq;

	/* The batches of an atomic push must stay in one segment. */
	assert(wal->pending == 0);
	if (wal_get_exact_tail(wal, &tail, &seq) == -1)
		return -1;
	if (tail == wal->fd_base)
		return 0;
	if (shared_load(&offsets->durable) < tail) {
		if (shared_load(&offsets->syncing) != 0)
			return rewrite_tail_without_loss(wal);
		/* `syncing` stays set if both the sync and the rewrite fail. */
		shared_store(&offsets->syncing, tail);
		if (wal_sync_segment(wal, wal->fd) == -1)
			return rewrite_tail_without_loss(wal);
		wal_publish_durable(wal, tail, seq);
		shared_store(&offsets->syncing, 0);
	}
	if (create_segment(wal, tail, seq,
	    (uint32_t)shared_load(&offsets->epoch), 0) == -1)
		return -1;
	publish_segment(wal, tail, (uint32_t)shared_load(&offsets->epoch));
	return 0;
}

void
wal_bump_generation(struct wal *wal)
{
	bool fd_is_current = wal->fd != -1 &&
	    wal->fd_gen == shared_load(&wal->offsets->gen);

	assert(wal_is_locked(wal));
	shared_store(&wal->offsets->gen, shared_load(&wal->offsets->gen) + 1);
	if (fd_is_current)
		wal->fd_gen = shared_load(&wal->offsets->gen);
}

int
wal_ensure_current(struct wal *wal, struct stat *st)
{
	struct wal_offsets *offsets = wal->offsets;
	uint64_t tail = shared_load(&offsets->tail);

	if (wal_open_current(wal) == 0) {
		if (fsdur_stat_size_and_links(wal->fd, st) == -1)
			return -1;
		if (st->st_size >= (off_t)(WAL_HEAD_SIZE + tail - wal->fd_base))
			return 0;
	} else if (errno != ENOENT) {
		return -1;
	}
	if (create_segment(wal, tail, shared_load(&offsets->tail_seq),
	    (uint32_t)shared_load(&offsets->epoch), 0) == -1)
		return -1;
	/* Writers that still wait for their commit must learn of the loss. */
	if (shared_load(&offsets->durable) < tail)
		shared_store(&offsets->lost_gen,
		    shared_load(&offsets->lost_gen) + 1);
	publish_segment(wal, tail, (uint32_t)shared_load(&offsets->epoch));
	wal_publish_durable(wal, tail, shared_load(&offsets->tail_seq));
	return fsdur_stat_size_and_links(wal->fd, st);
}
