/* msg_reader: checksum, decode and search the records of the message log. */

#include "msg_reader.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/buf.h"
#include "lib/base/crc.h"
#include "lib/base/num.h"

/* Reading past this many messages is cheaper than a binary search. */
#define NEAR_CNT	64U
/* A binary search ends at a range of this many bytes, which one read covers. */
#define NEAR_BYTES	(UINT64_C(64) << 10)
#define ITEM_ALIGN	8
#define MAGIC_OFFSET	4	/* A batch header has its magic number here. */

uint64_t
msg_key_hash(const void *key, size_t len)
{
	uint64_t hash = hash64(key, len, 0);

	return hash == 0 ? 1 : hash;
}

/* A batch header carries a running sum of the checksums of its records. */
static uint32_t
add_to_batch_checksum(uint32_t sum, uint32_t crc)
{
	return sum * 0x9e3779b1U + crc;
}

uint32_t
msg_number_and_checksum(const struct wal *wal, unsigned char *body,
    size_t body_len, const struct wal_place *at)
{
	uint64_t pos = at->pos + WAL_BATCH_SIZE, seq = at->seq;
	uint64_t seed = wal->seed ^ at->epoch;
	uint32_t sum = 0, crc;
	size_t off = 0;

	while (off < body_len) {
		unsigned char *rec = body + off;
		size_t size = msg_size(le_get32(rec + MSG_EXT),
		    le_get32(rec + MSG_PAYLOAD));

		msg_prefetch(rec, body_len - off);
		le_put32(rec + MSG_EPOCH, at->epoch);
		le_put64(rec + MSG_SEQ, seq);
		crc = le_get32(rec) ^ crc_position_hash(seed, pos + off, seq);
		le_put32(rec, crc);
		sum = add_to_batch_checksum(sum, crc);
		off += size;
		seq++;
	}
	return sum;
}

/* The whole record must be in memory. */
static bool
checksum_matches(const struct wal *wal, const unsigned char *data, uint64_t pos)
{
	size_t len = MSG_HEAD_SIZE + (size_t)le_get32(data + MSG_EXT) +
	    le_get32(data + MSG_PAYLOAD);
	uint32_t place = crc_position_hash(
	    wal->seed ^ le_get32(data + MSG_EPOCH), pos,
	    le_get64(data + MSG_SEQ));

	return (le_get32(data) ^ place) == crc32c(data + MSG_PAYLOAD,
	    len - MSG_PAYLOAD);
}

/* Decode a record without copying it.  Fail with EBADMSG if it is damaged. */
static int
decode_message(const struct wal *wal, const unsigned char *data, size_t avail,
    uint64_t pos, struct msg_head *head, struct queue_message *message)
{
	if (msg_parse(data, avail, head, message) == -1)
		return -1;
	if (!checksum_matches(wal, data, pos)) {
		errno = EBADMSG;
		return -1;
	}
	return 0;
}

int
msg_verify_batch(const struct wal *wal, const unsigned char *body,
    const struct wal_batch *batch, uint64_t pos)
{
	struct queue_message message;
	struct msg_head head;
	uint32_t sum = 0, cnt = 0;
	size_t off = 0;

	pos += WAL_BATCH_SIZE;
	while (off < batch->body_len) {
		if (decode_message(wal, body + off, batch->body_len - off,
		    pos + off, &head, &message) == -1)
			return -1;
		if (head.seq != batch->seq + cnt)
			break;
		sum = add_to_batch_checksum(sum, le_get32(body + off));
		off += head.size;
		cnt++;
	}
	if (off != batch->body_len || cnt != batch->count ||
	    sum != batch->body_crc) {
		errno = EBADMSG;
		return -1;
	}
	return 0;
}

uint32_t
journal_checksum_batch(const struct wal *wal, unsigned char *body,
    size_t body_len, const struct wal_place *at)
{
	return crc32c(body, body_len) ^
	    crc_position_hash(wal->seed, at->pos, at->seq);
}

int
journal_verify_batch(const struct wal *wal, const unsigned char *body,
    const struct wal_batch *batch, uint64_t pos)
{
	if (batch->body_crc != (crc32c(body, batch->body_len) ^
	    crc_position_hash(wal->seed, pos, batch->seq))) {
		errno = EBADMSG;
		return -1;
	}
	return 0;
}

/*
 * Move *pos to the next intact item.  Return 1, or 0 if none is before limit.
 */
static int
find_next_intact_item(struct wal_reader *reader, uint64_t *pos, uint64_t limit)
{
	const unsigned char *data;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	size_t avail;
	int got;

	for (*pos += ITEM_ALIGN; *pos < limit; *pos += ITEM_ALIGN) {
		got = wal_read(reader, pos, limit, MSG_HEAD_SIZE, &data,
		    &avail);
		if (got <= 0)
			return got;
		if (avail >= ITEM_ALIGN &&
		    le_get32(data + MAGIC_OFFSET) == WAL_BATCH_MAGIC) {
			got = wal_read(reader, pos, limit, WAL_BATCH_SIZE,
			    &data, &avail);
			if (got <= 0)
				return got;
			if (avail >= WAL_BATCH_SIZE &&
			    wal_batch_decode(reader->w, *pos, data,
			    &batch) == 0)
				return 1;
			continue;
		}
		/* Many payloads look like a header, but few have the epoch. */
		if (msg_parse_head(data, avail, &head) == -1 ||
		    head.size > limit - *pos ||
		    (reader->epoch != 0 && head.epoch != reader->epoch))
			continue;
		got = wal_read(reader, pos, limit, head.size, &data, &avail);
		if (got <= 0)
			return got;
		if (decode_message(reader->w, data, avail, *pos, &head,
		    &message) == 0)
			return 1;
	}
	*pos = limit;
	return 0;
}

/* Do the same as msg_read_item(), but leave *pos at a damaged item. */
static int
decode_item(struct wal_reader *reader, uint64_t *pos, uint64_t limit,
    struct wal_batch *batch, struct msg_head *head,
    struct queue_message *message)
{
	const unsigned char *data;
	uint64_t at;
	size_t avail;
	int got;

	got = wal_read(reader, pos, limit, MSG_HEAD_SIZE, &data, &avail);
	if (got <= 0)
		return got == 0 ? ITEM_NONE : -1;
	at = *pos;
	if (avail >= ITEM_ALIGN &&
	    le_get32(data + MAGIC_OFFSET) == WAL_BATCH_MAGIC) {
		got = wal_read(reader, pos, limit, WAL_BATCH_SIZE, &data,
		    &avail);
		if (got <= 0)
			return got == 0 ? ITEM_NONE : -1;
		if (*pos == at && avail >= WAL_BATCH_SIZE &&
		    wal_batch_decode(reader->w, at, data, batch) == 0)
			return ITEM_BATCH;
	} else if (decode_message(reader->w, data, avail, at, head,
	    message) == 0) {
		return ITEM_MESSAGE;	/* The whole record was buffered. */
	} else if (msg_parse_head(data, avail, head) == 0 &&
	    head->size <= limit - at) {
		got = wal_read(reader, pos, limit, head->size, &data, &avail);
		if (got <= 0)
			return got == 0 ? ITEM_NONE : -1;
		if (*pos == at && decode_message(reader->w, data, avail, at,
		    head, message) == 0)
			return ITEM_MESSAGE;
	}
	*pos = at;
	return ITEM_DAMAGE;
}

int
msg_read_item(struct wal_reader *reader, uint64_t *pos, uint64_t limit,
    struct wal_batch *batch, struct msg_head *head,
    struct queue_message *message)
{
	int got = decode_item(reader, pos, limit, batch, head, message);

	if (got == ITEM_DAMAGE && wal_drop_cache_to_reread(reader))
		got = decode_item(reader, pos, limit, batch, head, message);
	if (got == ITEM_DAMAGE &&
	    find_next_intact_item(reader, pos, limit) == -1)
		return -1;
	return got;
}

/* A run never crosses into the next batch, which may not be committed yet. */
void
msg_extend_plain_range(const struct wal_reader *reader, struct entry *entry,
    uint64_t max_count, uint64_t max_bytes)
{
	uint64_t limit = reader->win_pos + reader->win_len;

	if (limit - entry->pos > max_bytes)
		limit = entry->pos + max_bytes;
	while (entry->count < max_count &&
	    entry->end + MSG_HEAD_SIZE <= limit) {
		const unsigned char *data = reader->win +
		    (entry->end - reader->win_pos);
		size_t size = msg_size(0, le_get32(data + MSG_PAYLOAD));

		if (le_get32(data + MSG_EPOCH) == WAL_BATCH_MAGIC ||
		    le_get32(data + MSG_EXT) != 0 ||
		    size > limit - entry->end ||
		    le_get64(data + MSG_SEQ) != entry->seq + entry->count ||
		    !checksum_matches(reader->w, data, entry->end))
			break;
		entry->count++;
		entry->end += size;
	}
}

/*
 * During another process's commit, the number in the control page may be ahead
 * of the position.  The batch at that position then has the right number.  It
 * is not visible yet, so a temporary reader keeps it out of the other buffers.
 */
int
msg_find_log_end(struct disk *disk, uint64_t *pos, uint64_t *seq)
{
	struct wal_mark visible = wal_visible(&disk->log);
	uint64_t at = visible.pos;
	struct queue_message message;
	struct wal_reader reader;
	struct wal_batch batch;
	struct msg_head head;
	int got, saved_errno;

	*pos = visible.pos;
	*seq = visible.seq;
	wal_reader_init(&reader, &disk->log);
	got = decode_item(&reader, &at, wal_tail(&disk->log), &batch, &head,
	    &message);
	saved_errno = errno;
	wal_reader_release(&reader);
	errno = saved_errno;
	if (got == ITEM_BATCH && batch.seq < *seq)
		*seq = batch.seq;
	return got == -1 ? -1 : 0;
}

int
msg_read_from(struct disk *disk, uint64_t pos, uint64_t seq,
    struct queue_message *message)
{
	uint64_t limit = wal_visible(&disk->log).pos;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	while (pos < limit) {
		got = msg_read_item(&disk->data_rd, &pos, limit, &batch, &head,
		    message);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_BATCH)
			pos += WAL_BATCH_SIZE;
		else if (got == ITEM_MESSAGE && head.seq >= seq)
			return 1;
		else if (got == ITEM_MESSAGE)
			pos += head.size;
	}
	return 0;
}

/*
 * Read from position `at` to the first message with at least this number and
 * time.  Set *found and *pos as msg_find() does.
 */
static int
scan_for_message(struct disk *disk, uint64_t at, uint64_t seq, uint64_t ts_ns,
    uint64_t *found, uint64_t *pos)
{
	uint64_t limit, end_seq;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	if (msg_find_log_end(disk, &limit, &end_seq) == -1)
		return -1;
	while (at < limit) {
		got = msg_read_item(&disk->data_rd, &at, limit, &batch, &head,
		    &message);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_BATCH && batch.seq + batch.count <= seq) {
			at += WAL_BATCH_SIZE + batch.body_len;
		} else if (got == ITEM_BATCH) {
			at += WAL_BATCH_SIZE;
		} else if (got == ITEM_MESSAGE) {
			if (head.seq >= seq && (uint64_t)head.ts_ns >= ts_ns) {
				*found = head.seq;
				*pos = at;
				return 0;
			}
			at += head.size;
		}
	}
	*found = end_seq;
	*pos = limit;
	return 0;
}

/*
 * Find a position shortly before message seq by binary search.  Each step reads
 * the first intact item after the middle of the remaining range.
 */
static int
bisect_log(struct disk *disk, uint64_t seq, uint64_t *pos)
{
	uint64_t limit = wal_visible(&disk->log).pos, end = limit;
	uint64_t middle, at;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head = { .seq = 0 };
	int got;

	for (*pos = 0; end - *pos > NEAR_BYTES; ) {
		at = middle =
		    (*pos + (end - *pos) / 2) & ~(uint64_t)(ITEM_ALIGN - 1);
		got = find_next_intact_item(&disk->data_rd, &at, end);
		if (got == 1)
			got = decode_item(&disk->data_rd, &at, limit, &batch,
			    &head, &message);
		if (got == -1)
			return -1;
		if (at < end &&
		    (got == ITEM_BATCH ? batch.seq : head.seq) <= seq)
			*pos = at;
		else
			end = middle;
	}
	return 0;
}

/*
 * Return 1 if the message that was found last is shortly before seq, and still
 * in its place.  Callers often ask for one number after the other, and a binary
 * search is slow when it lands within large messages.
 */
static int
is_just_after_last_found(struct disk *disk, uint64_t seq)
{
	struct wal_mark last = disk->last_found;
	uint64_t limit = wal_visible(&disk->log).pos;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	/* A batch begins the log, so position 0 means that none was found. */
	if (last.pos == 0 || last.pos >= limit)
		return 0;
	if (seq < last.seq || seq - last.seq > NEAR_CNT)
		return 0;
	got = decode_item(&disk->data_rd, &last.pos, limit, &batch, &head,
	    &message);
	if (got == -1)
		return -1;
	return got == ITEM_MESSAGE && head.seq == last.seq;
}

int
msg_find(struct disk *disk, uint64_t seq, uint64_t *found, uint64_t *pos)
{
	uint64_t from = disk->last_found.pos;
	int got = is_just_after_last_found(disk, seq);

	if (got == 0)
		got = bisect_log(disk, seq, &from);
	if (got == -1 || scan_for_message(disk, from, seq, 0, found, pos) == -1)
		return -1;
	disk->last_found = (struct wal_mark){ .pos = *pos, .seq = *found };
	return 0;
}

int
msg_find_entry(struct disk *disk, uint64_t seq, struct entry *entry)
{
	uint64_t limit = wal_visible(&disk->log).pos, found, pos;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	if (msg_find(disk, seq, &found, &pos) == -1)
		return -1;
	if (found != seq || pos >= limit)
		return 0;
	got = msg_read_item(&disk->data_rd, &pos, limit, &batch, &head,
	    &message);
	if (got != ITEM_MESSAGE)
		return got == -1 ? -1 : 0;
	*entry = msg_as_entry(pos, &head, &message);
	return 1;
}

int
msg_find_time(struct disk *disk, uint64_t ts_ns, uint64_t *found, uint64_t *pos)
{
	uint64_t *bases = NULL, base = 0;
	struct wal_head head;
	size_t cnt = 0;

	if (wal_list_files(disk->files.log_fd, &bases, &cnt) == -1)
		return -1;
	/* Find the last segment that was begun in an earlier millisecond. */
	for (size_t i = 0; i < cnt; i++) {
		if (wal_head_read(&disk->log, bases[i], &head) == -1) {
			if (errno == EBADMSG || errno == ENOENT)
				continue;
			free(bases);
			return -1;
		}
		if (i == 0 || head.created_ms < ts_ns / (uint64_t)NUM_NS_PER_MS)
			base = bases[i];
	}
	free(bases);
	return scan_for_message(disk, base, 0, ts_ns, found, pos);
}

void
msg_count_as_damaged(struct disk *disk, uint64_t start, uint64_t end)
{
	if (disk->skipped == 0)
		disk->skipped_first = start;
	disk->skipped += end - start;
}
