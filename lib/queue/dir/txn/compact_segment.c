/*
 * compact_segment: replace a segment by a copy that has only its wanted
 * messages.
 *
 * The messages keep their log positions: a table at the end of the file maps
 * each copied run to its offset.  The copy is renamed over the segment, so the
 * index needs no change.
 */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "free_segments.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"
#include "lib/queue/dir/disk/msg_reader.h"

/* A row of the table of runs has a log position, a length and a file offset. */
#define RUN_ROW_SIZE	24U
#define ROW_LEN_OFFSET	8
#define ROW_FILE_OFFSET	16
/* The trailer has the number of runs, the table's CRC and a magic number. */
#define TRAILER_SIZE	16
#define TRAILER_CRC_OFFSET 8
#define TRAILER_MAGIC_OFFSET 12
#define TRAILER_MAGIC	0x534e5552U	/* These are the letters "RUNS". */
#define GAIN_MIN	4096		/* A copy must save this many bytes. */
/* One transaction looks up at most this many ranges of messages. */
#define ANSWERS		2048U
#define WRITE_BYTES	(128U << 10)

struct copy {
	struct engine *engine;
	const struct segment *segment;
	struct wal_reader reader;
	int fd;
	off_t off;			/* The end of the copy so far. */
	/* The last bytes of the copy are buffered here. */
	struct buf unwritten;
	struct buf runs;
	uint64_t runs_cnt;
	uint64_t run_pos, run_len;
	off_t run_off;
	char tmp_name[24];
	/* The value of ctl->wanted_again when copying began. */
	uint64_t wanted_again;
};

static off_t
count_written_bytes(const struct copy *copy)
{
	return copy->off - (off_t)copy->unwritten.len;
}

static int
flush_copy(struct copy *copy)
{
	if (fsdur_pwrite_all(copy->fd, copy->unwritten.data,
	    copy->unwritten.len, count_written_bytes(copy)) == -1)
		return -1;
	copy->unwritten.len = 0;
	return 0;
}

static int
append_bytes(struct copy *copy, const void *bytes, size_t len)
{
	ssize_t rc;

	if (copy->unwritten.len + len > WRITE_BYTES && flush_copy(copy) == -1)
		return -1;
	if (len > WRITE_BYTES)
		rc = fsdur_pwrite_all(copy->fd, bytes, len, copy->off);
	else
		rc = buf_put(&copy->unwritten, bytes, len);
	copy->off += (off_t)len;
	return rc == -1 ? -1 : 0;
}

/* Fill in the header of the run, and add the run to the table. */
static int
finish_copied_range(struct copy *copy)
{
	unsigned char header[WAL_RUN_SIZE], row[RUN_ROW_SIZE];
	off_t header_off = copy->run_off - (off_t)sizeof(header);

	if (copy->run_len == 0)
		return 0;
	wal_run_encode(copy->reader.w, copy->run_pos, copy->run_len, header);
	if (header_off >= count_written_bytes(copy))
		memcpy(copy->unwritten.data +
		    (header_off - count_written_bytes(copy)),
		    header, sizeof(header));
	else if (fsdur_pwrite_all(copy->fd, header, sizeof(header),
	    header_off) == -1)
		return -1;
	le_put64(row, copy->run_pos);
	le_put64(row + ROW_LEN_OFFSET, copy->run_len);
	le_put64(row + ROW_FILE_OFFSET, (uint64_t)copy->run_off);
	copy->run_len = 0;
	copy->runs_cnt++;
	return buf_put(&copy->runs, row, sizeof(row));
}

/* Copy bytes of log position pos.  After a gap, begin a new run for them. */
static int
append_to_copied_range(struct copy *copy, uint64_t pos,
    const unsigned char *bytes, size_t len)
{
	static const unsigned char blank_header[WAL_RUN_SIZE];

	if (copy->run_len == 0 || copy->run_pos + copy->run_len != pos) {
		if (finish_copied_range(copy) == -1 ||
		    append_bytes(copy, blank_header,
		    sizeof(blank_header)) == -1)
			return -1;
		copy->run_pos = pos;
		copy->run_off = copy->off;
	}
	copy->run_len += len;
	return append_bytes(copy, bytes, len);
}

static int
copy_from_log(struct copy *copy, uint64_t pos, size_t len)
{
	const unsigned char *bytes;
	uint64_t found_pos = pos;
	size_t avail;
	int got = wal_read(&copy->reader, &found_pos, pos + len, len, &bytes,
	    &avail);

	if (got == -1)
		return -1;
	if (got == 0 || found_pos != pos || avail < len) {
		errno = EBADMSG;
		return -1;
	}
	return append_to_copied_range(copy, pos, bytes, len);
}

/*
 * A cache of the answers of done_is_removable() for consecutive ranges.
 * is_removable is the answer for the messages [seq, up_to).
 */
struct removable_cache {
	uint64_t seq, end, up_to;
	bool is_removable;
	struct { uint64_t up_to; bool is_removable; } answers[ANSWERS];
	size_t current, cnt;
};

static int
load_removable_ranges(struct txn *tx, void *arg)
{
	struct removable_cache *cache = arg;
	uint64_t seq = cache->seq;
	int got;

	cache->current = cache->cnt = 0;
	do {
		if ((got = done_is_removable(tx, seq, cache->end, &seq)) == -1)
			return -1;
		cache->answers[cache->cnt].up_to = seq;
		cache->answers[cache->cnt++].is_removable = got == 1;
	} while (cache->cnt < ANSWERS && seq < cache->end);
	return 0;
}

/* Set cache->is_removable and cache->up_to for message seq. */
static int
look_up_removability(struct copy *copy, struct removable_cache *cache,
    uint64_t seq)
{
	while (cache->current < cache->cnt &&
	    (seq < cache->seq || seq >= cache->answers[cache->current].up_to))
		cache->current++;
	cache->seq = seq;
	cache->end = copy->segment->end_seq;
	if (cache->current == cache->cnt &&
	    txn_run(copy->engine, load_removable_ranges, cache) == -1)
		return -1;
	cache->up_to = cache->answers[cache->current].up_to;
	cache->is_removable = cache->answers[cache->current].is_removable;
	return 0;
}

/*
 * The segment lacks the messages [seq, end).  Fail with EBADMSG if one of them
 * is still wanted, except during a repair, which has already reported the loss.
 */
static int
check_missing_are_removable(struct copy *copy, struct removable_cache *cache,
    uint64_t seq, uint64_t end)
{
	for (; seq < end && !copy->reader.w->salvage; seq = cache->up_to) {
		if (look_up_removability(copy, cache, seq) == -1)
			return -1;
		if (!cache->is_removable) {
			errno = EBADMSG;
			return -1;
		}
	}
	return 0;
}

/* Copy the wanted messages, each with the header of its batch. */
static int
copy_wanted_messages(struct copy *copy)
{
	struct removable_cache cache = { .is_removable = false };
	uint64_t pos = copy->segment->base, batch_pos = UINT64_MAX,
	    expected_seq = copy->segment->seq;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	while (pos < copy->segment->end && (got = msg_read_item(&copy->reader,
	    &pos, copy->segment->end, &batch, &head, &message)) != ITEM_NONE) {
		if (got == -1)
			return -1;
		if (got == ITEM_BATCH) {
			batch_pos = pos;
			pos += WAL_BATCH_SIZE;
		}
		if (got != ITEM_MESSAGE)
			continue;
		/* A number beyond the segment's range means damage. */
		if (head.seq >= copy->segment->end_seq &&
		    !copy->reader.w->salvage) {
			errno = EBADMSG;
			return -1;
		}
		if (check_missing_are_removable(copy, &cache, expected_seq,
		    head.seq) == -1 ||
		    look_up_removability(copy, &cache, head.seq) == -1)
			return -1;
		expected_seq = head.seq + 1;
		if (!cache.is_removable) {
			if (batch_pos != UINT64_MAX && copy_from_log(copy,
			    batch_pos, WAL_BATCH_SIZE) == -1)
				return -1;
			batch_pos = UINT64_MAX;
			if (copy_from_log(copy, pos, head.size) == -1)
				return -1;
		}
		pos += head.size;
	}
	if (check_missing_are_removable(copy, &cache, expected_seq,
	    copy->segment->end_seq) == -1)
		return -1;
	return finish_copied_range(copy);
}

/* Write the segment header, the table of runs and the trailer. */
static int
write_header_and_trailer(struct copy *copy)
{
	struct wal_head head = { .base = copy->segment->base,
	    .seq = copy->segment->seq, .flags = WAL_COMPACT };
	unsigned char raw[WAL_HEAD_SIZE], trailer[TRAILER_SIZE];
	struct wal_head old;

	if (wal_head_read(copy->reader.w, copy->segment->base, &old) == 0) {
		head.epoch = old.epoch;
		head.created_ms = old.created_ms;
	} else if (errno != EBADMSG || !copy->reader.w->salvage) {
		return -1;
	}
	wal_head_encode(copy->reader.w, &head, raw);
	le_put64(trailer, copy->runs_cnt);
	le_put32(trailer + TRAILER_CRC_OFFSET,
	    crc32c(copy->runs.data, copy->runs.len));
	le_put32(trailer + TRAILER_MAGIC_OFFSET, TRAILER_MAGIC);
	if (fsdur_pwrite_all(copy->fd, raw, sizeof(raw), 0) == -1 ||
	    append_bytes(copy, copy->runs.data, copy->runs.len) == -1 ||
	    append_bytes(copy, trailer, sizeof(trailer)) == -1)
		return -1;
	return flush_copy(copy);
}

static int
rename_copy_over_segment(struct txn *tx, void *arg)
{
	const struct copy *copy = arg;
	char name[WAL_NAME_SIZE];

	/* A group may now want a message that the copy has left out. */
	if (word_get(&tx->disk->page.ctl->wanted_again) != copy->wanted_again)
		return 1;
	wal_format_name(copy->segment->base, name);
	return renameat(tx->disk->files.log_fd, copy->tmp_name,
	    tx->disk->files.log_fd, name);
}

/* Write the copy and rename it.  The result is that of compact_segment(). */
static int
write_and_install_copy(struct copy *copy, uint64_t *freed)
{
	struct disk *disk = copy->engine->disk;
	int rc;

	if (copy_wanted_messages(copy) == -1 ||
	    write_header_and_trailer(copy) == -1)
		return -1;
	if (!disk->log.salvage && copy->off + GAIN_MIN >= copy->segment->size)
		return 0;
	/*
	 * Sync the journal too: the copy omits messages whose acknowledgements
	 * may not be durable yet.
	 */
	if (fsdur_sync(copy->fd) == -1 || wal_commit_all(&disk->journal) == -1)
		return -1;
	rc = txn_run(copy->engine, rename_copy_over_segment, copy);
	if (rc != 0)
		return rc;
	if (copy->off < copy->segment->size)
		*freed += (uint64_t)(copy->segment->size - copy->off);
	if (fsdur_fault_point("rename") == -1)
		return -1;
	return fsdur_sync_dir(disk->files.log_fd);
}

int
compact_segment(struct engine *engine, const struct segment *segment,
    uint64_t *freed)
{
	struct disk *disk = engine->disk;
	struct copy copy = { .engine = engine, .segment = segment,
	    .off = (off_t)WAL_HEAD_SIZE,
	    .wanted_again = word_get(&disk->page.ctl->wanted_again) };
	int rc, saved_errno;

	snprintf(copy.tmp_name, sizeof(copy.tmp_name), ".c%016" PRIx64,
	    segment->base);
	copy.fd = share_recreate_file(disk->files.log_fd, copy.tmp_name,
	    disk->files.file_mode, disk->files.gid);
	if (copy.fd == -1)
		return -1;
	wal_reader_init(&copy.reader, &disk->log);
	rc = write_and_install_copy(&copy, freed);
	saved_errno = errno;
	(void)unlinkat(disk->files.log_fd, copy.tmp_name, 0);
	wal_reader_release(&copy.reader);
	buf_release(&copy.unwritten);
	buf_release(&copy.runs);
	close(copy.fd);
	errno = saved_errno;
	return rc;
}

static int
remove_abandoned_copy(void *arg, int dirfd, const char *name)
{
	uint64_t base;

	(void)arg;
	if (strncmp(name, ".c", 2) == 0 && wal_name_parse(name + 2, &base) == 0)
		(void)unlinkat(dirfd, name, 0);
	return 0;
}

void
compact_remove_abandoned(struct disk *disk)
{
	(void)for_each_dir_entry(disk->files.log_fd, ".", remove_abandoned_copy,
	    NULL);
}
