/*
 * recover: find the end of the log after a power cut.
 *
 * Only the newest segment can have an unsynced end, because its predecessor was
 * synced before it came into use.  Recovery verifies its batches in order.
 *
 * The floor is the highest position that is known to have been durable, from
 * the control page or from a batch header.  A bad batch before the floor is
 * damage, and is skipped.  A bad batch at or after the floor was torn by the
 * power cut.  Neither it nor any later batch was acknowledged, so the log ends
 * there.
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
 * Find the first valid batch header between pos and to, and store its position
 * in *found.  Fail with ENOMSG if there is none.  The header is usually right
 * at pos, so the first read is a short one.
 */
static int
find_next_batch(const struct wal *wal, int fd, uint64_t base, uint64_t pos,
    uint64_t to, uint64_t *found, struct wal_batch *batch)
{
	unsigned char window[32768];
	size_t len = WAL_BATCH_SIZE, off;
	ssize_t n;

	for (; pos + WAL_BATCH_SIZE <= to; pos += off, len = sizeof(window)) {
		if (len > to - pos)
			len = (size_t)(to - pos);
		n = wal_pread(wal, fd, window, len, len,
		    (off_t)(WAL_HEAD_SIZE + pos - base));
		if (n < 0)
			return -1;
		if (n < (ssize_t)WAL_BATCH_SIZE)
			break;
		for (off = 0; off + WAL_BATCH_SIZE <= (size_t)n;
		    off += WAL_ALIGN)
			if (wal_batch_decode(wal, pos + off, window + off,
			    batch) == 0) {
				*found = pos + off;
				return 0;
			}
	}
	errno = ENOMSG;
	return -1;
}

/*
 * Raise *floor to the highest durable position that a batch header of this
 * segment records, but not beyond the end of the file.
 */
static int
raise_known_durable_pos(const struct wal *wal, int fd, uint64_t base,
    uint64_t to, uint64_t *floor)
{
	uint64_t pos = base, next;
	struct wal_batch batch;

	while (find_next_batch(wal, fd, base, pos, to, &next, &batch) == 0) {
		if (batch.floor > *floor && batch.floor <= next)
			*floor = batch.floor;
		pos = next + WAL_BATCH_SIZE;
		if (batch.body_len <= to - pos)
			pos += batch.body_len;
	}
	if (errno != ENOMSG)
		return -1;
	if (*floor > to)
		*floor = to;
	return 0;
}

/*
 * Move *end past a damaged batch before the floor.  If its header is valid,
 * keep the batch, since its records are checked one by one.  Otherwise continue
 * at the next valid header, or at the floor.
 */
static int
skip_damaged_batch(const struct wal *wal, int fd, uint64_t base, uint64_t to,
    uint64_t floor, uint64_t *end, uint64_t *end_seq)
{
	struct wal_batch batch;
	uint64_t next;
	int rc = wal_read_batch_header(wal, fd, base, *end, &batch);

	if (rc == -1 && errno != EBADMSG)
		return -1;
	if (rc == 0 && batch.seq >= *end_seq &&
	    batch.body_len <= to - *end - WAL_BATCH_SIZE) {
		*end += WAL_BATCH_SIZE + batch.body_len;
		*end_seq = batch.seq + batch.count;
		return 0;
	}
	rc = find_next_batch(wal, fd, base, *end + WAL_ALIGN, to, &next,
	    &batch);
	if (rc == -1 && errno != ENOMSG)
		return -1;
	if (rc == 0 && batch.seq >= *end_seq) {
		*end = next;
		*end_seq = batch.seq;
	} else {
		*end = floor;
	}
	return 0;
}

/* Find the end of the segment's valid batches, skipping damage before floor. */
static int
find_segment_end(const struct wal *wal, int fd, const struct wal_head *head,
    uint64_t to, uint64_t floor, uint64_t *end, uint64_t *end_seq)
{
	if (raise_known_durable_pos(wal, fd, head->base, to, &floor) == -1)
		return -1;
	*end = head->base;
	*end_seq = head->seq;
	for (;;) {
		if (wal_find_valid_end(wal, fd, head->base, *end, to, *end_seq,
		    end, end_seq) == -1)
			return -1;
		if (*end >= floor)
			return 0;
		if (skip_damaged_batch(wal, fd, head->base, to, floor, end,
		    end_seq) == -1)
			return -1;
	}
}

/*
 * Call find_segment_end(), with two precautions against dropping good batches.
 * When salvaging, raise the floor past all unreadable blocks.  If the log seems
 * to end before the file does, confirm that on the disk, without the page
 * cache.
 */
static int
find_end_with_disk_reread(const struct wal *wal, int fd,
    const struct wal_head *head,
    uint64_t to, uint64_t floor, uint64_t *end, uint64_t *end_seq)
{
	off_t bad_blocks_end = 0;

	if (wal->salvage && wal_find_bad_blocks(fd, &bad_blocks_end) == -1)
		return -1;
	if (bad_blocks_end > (off_t)WAL_HEAD_SIZE &&
	    head->base + (uint64_t)bad_blocks_end - WAL_HEAD_SIZE > floor)
		floor = head->base + (uint64_t)bad_blocks_end - WAL_HEAD_SIZE;
	if (find_segment_end(wal, fd, head, to, floor, end, end_seq) == -1)
		return -1;
	if (*end == to)
		return 0;
	wal_drop_page_cache(fd);
	return find_segment_end(wal, fd, head, to, floor, end, end_seq);
}

/*
 * Find the end of the last batch that has left something in a compact segment.
 * The newest segment can be compact in a copy that was made of a busy queue.
 */
static int
find_compacted_segment_end(struct wal *wal, const struct wal_head *head,
    uint64_t *end, uint64_t *end_seq)
{
	const unsigned char *bytes;
	struct wal_reader reader;
	struct wal_batch batch;
	uint64_t pos = head->base;
	size_t avail;
	int got, saved_errno;

	*end = head->base;
	*end_seq = head->seq;
	wal_reader_init(&reader, wal);
	while ((got = wal_read(&reader, &pos, UINT64_MAX, WAL_BATCH_SIZE,
	    &bytes, &avail)) == 1)
		if (avail >= WAL_BATCH_SIZE &&
		    wal_batch_decode(wal, pos, bytes, &batch) == 0) {
			*end = pos += WAL_BATCH_SIZE + batch.body_len;
			*end_seq = batch.seq + batch.count;
		} else {
			pos += WAL_ALIGN;
		}
	saved_errno = errno;
	wal_reader_release(&reader);
	errno = saved_errno;
	return got;
}

/* Set *seq to the record number after a segment's last valid batch header. */
static int
find_seq_after_segment(const struct wal *wal, uint64_t base, uint64_t *seq)
{
	struct wal_head head = { .seq = 0 };
	struct wal_batch batch;
	struct stat st;
	uint64_t pos = base;
	char name[WAL_NAME_SIZE];
	int fd, rc, saved_errno;

	if (wal_head_read(wal, base, &head) == -1 && errno != EBADMSG)
		return -1;
	*seq = head.seq;
	wal_format_name(base, name);
	if ((fd = openat(wal->dirfd, name, O_RDONLY | FSDUR_INSIDE)) == -1)
		return -1;
	rc = fstat(fd, &st);
	while (rc == 0 && (rc = find_next_batch(wal, fd, base, pos, base +
	    (uint64_t)st.st_size, &pos, &batch)) == 0) {
		*seq = batch.seq + batch.count;
		pos += WAL_BATCH_SIZE + batch.body_len;
	}
	saved_errno = errno;
	close(fd);
	errno = saved_errno;
	return errno == ENOMSG ? 0 : -1;
}

/*
 * Infer the first record number of the newest segment, whose header is lost,
 * from its first valid batch, or else from the end of the previous segment.
 */
static int
infer_first_seq(const struct wal *wal, int fd, const uint64_t *bases,
    size_t cnt, off_t size, uint64_t *seq)
{
	uint64_t base = bases[cnt - 1], at;
	struct wal_batch batch;

	if (find_next_batch(wal, fd, base, base, base + (uint64_t)size, &at,
	    &batch) == 0) {
		*seq = batch.seq;
		return 0;
	}
	if (errno != ENOMSG)
		return -1;
	return cnt > 1 ? find_seq_after_segment(wal, bases[cnt - 2], seq) : 0;
}

int
wal_recover(struct wal *wal, uint64_t floor, uint32_t epoch, uint64_t *end_seq)
{
	struct wal_head head = { .base = 0, .seq = 0 };
	uint64_t *bases = NULL, end = 0, seq = 0;
	struct stat st;
	size_t cnt = 0;
	char name[WAL_NAME_SIZE];
	int fd, rc, saved_errno;

	assert(wal_is_locked(wal) && lock_is_held(wal->lock, wal->lock_commit));
	if (wal_list_files(wal->dirfd, &bases, &cnt) == -1)
		return -1;
	if (cnt > 0) {
		head.base = bases[cnt - 1];
		if (wal_head_read(wal, head.base, &head) == -1) {
			if (errno != EBADMSG)
				goto fail;
			head.base = bases[cnt - 1];
			head.seq = 0;
		}
		wal_format_name(head.base, name);
		if ((fd = openat(wal->dirfd, name,
		    O_RDONLY | FSDUR_INSIDE)) == -1)
			goto fail;
		rc = fstat(fd, &st);
		if (rc == 0 && head.seq == 0 && head.base > 0)
			rc = infer_first_seq(wal, fd, bases, cnt, st.st_size,
			    &head.seq);
		if (rc == 0 && (head.flags & WAL_COMPACT)) {
			rc = find_compacted_segment_end(wal, &head, &end, &seq);
		} else if (rc == 0) {
			uint64_t to = head.base + (st.st_size >
			    (off_t)WAL_HEAD_SIZE ? (uint64_t)st.st_size -
			    WAL_HEAD_SIZE : 0);

			rc = find_end_with_disk_reread(wal, fd, &head,
			    to & ~(uint64_t)(WAL_ALIGN - 1), floor, &end, &seq);
		}
		saved_errno = errno;
		close(fd);
		errno = saved_errno;
		if (rc == -1)
			goto fail;
	}
	*end_seq = seq;
	/* If the newest segment had no valid batch, the new one replaces it. */
	rc = wal_begin_segment_at(wal, end, seq, epoch);
	free(bases);
	return rc;
fail:
	saved_errno = errno;
	free(bases);
	errno = saved_errno;
	return -1;
}

enum wal_ending
wal_compare_end_to_tail(const struct wal *wal, int *error)
{
	const struct wal_offsets *offsets = wal->offsets;
	uint64_t base = shared_load(&offsets->base);
	uint64_t tail = shared_load(&offsets->tail);
	off_t tail_off = (off_t)(WAL_HEAD_SIZE + tail - base);
	unsigned char head[WAL_BATCH_SIZE];
	struct wal_batch batch;
	struct stat st;
	char name[WAL_NAME_SIZE];
	ssize_t n;
	int fd;

	if (shared_load(&offsets->rolling) != 0)
		return WAL_END_LATE;
	wal_format_name(tail, name);
	if (tail != base) {
		if (faccessat(wal->dirfd, name, F_OK, 0) == 0)
			return WAL_END_LATE;
		if (errno != ENOENT)
			*error = errno;
	}
	wal_format_name(base, name);
	/* If the segment is missing, the next append begins a new one. */
	if (fstatat(wal->dirfd, name, &st, 0) == -1) {
		if (errno != ENOENT)
			*error = errno;
		return WAL_END_RIGHT;
	}
	if (st.st_size == tail_off)
		return WAL_END_RIGHT;
	if (st.st_size < tail_off)
		return WAL_END_EARLY;
	/* The bytes after the tail are a torn write or an unpublished batch. */
	fd = openat(wal->dirfd, name, O_RDONLY | FSDUR_INSIDE);
	n = fd == -1 ? -1 : wal_pread(wal, fd, head, sizeof(head), sizeof(head),
	    tail_off);
	if (n == -1 && (fd != -1 || errno != ENOENT))
		*error = errno;
	if (fd != -1)
		close(fd);
	return n == (ssize_t)sizeof(head) && wal_batch_decode(wal, tail, head,
	    &batch) == 0 ? WAL_END_LATE : WAL_END_RIGHT;
}
