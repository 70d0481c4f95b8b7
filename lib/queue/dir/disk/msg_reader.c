/* msg_reader: a message's record in the log, built, checked and found. */

#include "msg_reader.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/buf.h"
#include "lib/base/crc.h"
#include "lib/base/num.h"

#define NEAR_CNT	64U	/* To walk past these beats a search. */
#define NEAR	(UINT64_C(64) << 10)	/* bytes that are read at once */

uint64_t
msg_key_hash(const void *key, size_t len)
{
	uint64_t h = hash64(key, len, 0);

	return h == 0 ? 1 : h;
}

/* The running sum of record checksums that a batch header carries. */
static uint32_t
sum_step(uint32_t sum, uint32_t crc)
{
	return sum * 0x9e3779b1U + crc;
}

uint32_t
msg_finish_batch(const struct wal *w, unsigned char *body, size_t body_len,
    const struct wal_place *at)
{
	uint64_t pos = at->pos + WAL_BATCH_SIZE, seq = at->seq;
	uint64_t seed = w->seed ^ at->epoch;
	uint32_t sum = 0, crc;
	size_t off = 0;

	while (off < body_len) {
		unsigned char *rec = body + off;
		size_t size = msg_size(le_get32(rec + MSG_EXT),
		    le_get32(rec + MSG_PAYLOAD));

		msg_prefetch(rec, body_len - off);
		le_put32(rec + MSG_EPOCH, at->epoch);
		le_put64(rec + MSG_SEQ, seq);
		crc = le_get32(rec) ^ crc_place(seed, pos + off, seq);
		le_put32(rec, crc);
		sum = sum_step(sum, crc);
		off += size;
		seq++;
	}
	return sum;
}

/* All of the record at p must be in memory. */
static bool
checksum_matches(const struct wal *w, const unsigned char *p, uint64_t pos)
{
	size_t len = MSG_HEAD_SIZE + (size_t)le_get32(p + MSG_EXT) +
	    le_get32(p + MSG_PAYLOAD);
	uint32_t place = crc_place(w->seed ^ le_get32(p + MSG_EPOCH), pos,
	    le_get64(p + MSG_SEQ));

	return (le_get32(p) ^ place) ==
	    crc32c(p + MSG_PAYLOAD, len - MSG_PAYLOAD);
}

/* Decode and check the record at p; EBADMSG.  m points into p. */
static int
msg_decode(const struct wal *w, const unsigned char *p, size_t avail,
    uint64_t pos, struct msg_head *h, struct queue_message *m)
{
	if (msg_parse(p, avail, h, m) == -1)
		return -1;
	if (!checksum_matches(w, p, pos)) {
		errno = EBADMSG;
		return -1;
	}
	return 0;
}

int
msg_verify_batch(const struct wal *w, const unsigned char *body,
    const struct wal_batch *b, uint64_t pos)
{
	struct queue_message m;
	struct msg_head h;
	uint32_t sum = 0, cnt = 0;
	size_t off = 0;

	pos += WAL_BATCH_SIZE;
	while (off < b->body_len) {
		if (msg_decode(w, body + off, b->body_len - off, pos + off,
		    &h, &m) == -1)
			return -1;
		if (h.seq != b->seq + cnt)
			break;
		sum = sum_step(sum, le_get32(body + off));
		off += h.size;
		cnt++;
	}
	if (off != b->body_len || cnt != b->count || sum != b->body_crc) {
		errno = EBADMSG;
		return -1;
	}
	return 0;
}

uint32_t
journal_checksum_batch(const struct wal *w, unsigned char *body,
    size_t body_len, const struct wal_place *at)
{
	return crc32c(body, body_len) ^ crc_place(w->seed, at->pos, at->seq);
}

int
journal_verify_batch(const struct wal *w, const unsigned char *body,
    const struct wal_batch *b, uint64_t pos)
{
	if (b->body_crc != (crc32c(body, b->body_len) ^
	    crc_place(w->seed, pos, b->seq))) {
		errno = EBADMSG;
		return -1;
	}
	return 0;
}

/* Search onward for anything whole; *pos moves to it, or to limit. */
static int
resync(struct wal_reader *r, uint64_t *pos, uint64_t limit)
{
	const unsigned char *p;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	size_t avail;
	int got;

	for (*pos += 8; *pos < limit; *pos += 8) {
		got = wal_read(r, pos, limit, MSG_HEAD_SIZE, &p, &avail);
		if (got <= 0)
			return got;
		if (avail >= 8 && le_get32(p + 4) == WAL_BATCH_MAGIC) {
			got = wal_read(r, pos, limit, WAL_BATCH_SIZE, &p,
			    &avail);
			if (got <= 0)
				return got;
			if (avail >= WAL_BATCH_SIZE &&
			    wal_batch_decode(r->w, *pos, p, &b) == 0)
				return 1;
			continue;
		}
		/* Much looks like a head; few bytes look like its epoch. */
		if (msg_head(p, avail, &h) == -1 || h.size > limit - *pos ||
		    (r->epoch != 0 && h.epoch != r->epoch))
			continue;
		got = wal_read(r, pos, limit, h.size, &p, &avail);
		if (got <= 0)
			return got;
		if (msg_decode(r->w, p, avail, *pos, &h, &m) == 0)
			return 1;
	}
	*pos = limit;
	return 0;
}

/* What lies at *pos: as msg_read_item, but ITEM_DAMAGE leaves *pos there. */
static int
item_at(struct wal_reader *r, uint64_t *pos, uint64_t limit,
    struct wal_batch *b, struct msg_head *h, struct queue_message *m)
{
	const unsigned char *p;
	uint64_t at;
	size_t avail;
	int got;

	got = wal_read(r, pos, limit, MSG_HEAD_SIZE, &p, &avail);
	if (got <= 0)
		return got == 0 ? ITEM_NONE : -1;
	at = *pos;
	if (avail >= 8 && le_get32(p + 4) == WAL_BATCH_MAGIC) {
		got = wal_read(r, pos, limit, WAL_BATCH_SIZE, &p, &avail);
		if (got <= 0)
			return got == 0 ? ITEM_NONE : -1;
		if (*pos == at && avail >= WAL_BATCH_SIZE &&
		    wal_batch_decode(r->w, at, p, b) == 0)
			return ITEM_BATCH;
	} else if (msg_decode(r->w, p, avail, at, h, m) == 0) {
		return ITEM_MESSAGE;	/* The window had all of it. */
	} else if (msg_head(p, avail, h) == 0 && h->size <= limit - at) {
		got = wal_read(r, pos, limit, h->size, &p, &avail);
		if (got <= 0)
			return got == 0 ? ITEM_NONE : -1;
		if (*pos == at && msg_decode(r->w, p, avail, at, h, m) == 0)
			return ITEM_MESSAGE;
	}
	*pos = at;
	return ITEM_DAMAGE;
}

int
msg_read_item(struct wal_reader *r, uint64_t *pos, uint64_t limit,
    struct wal_batch *b, struct msg_head *h, struct queue_message *m)
{
	int got = item_at(r, pos, limit, b, h, m);

	if (got == ITEM_DAMAGE && wal_prepare_reread(r))
		got = item_at(r, pos, limit, b, h, m);
	if (got == ITEM_DAMAGE && resync(r, pos, limit) == -1)
		return -1;
	return got;
}

/* The next batch's header ends a run, so all of the run is visible. */
void
msg_extend_run(const struct wal_reader *r, struct entry *e, uint64_t max_count,
    uint64_t max_bytes)
{
	uint64_t limit = r->win_pos + r->win_len;

	if (limit - e->pos > max_bytes)
		limit = e->pos + max_bytes;
	while (e->count < max_count && e->end + MSG_HEAD_SIZE <= limit) {
		const unsigned char *p = r->win + (e->end - r->win_pos);
		size_t size = msg_size(0, le_get32(p + MSG_PAYLOAD));

		if (le_get32(p + MSG_EPOCH) == WAL_BATCH_MAGIC ||
		    le_get32(p + MSG_EXT) != 0 || size > limit - e->end ||
		    le_get64(p + MSG_SEQ) != e->seq + e->count ||
		    !checksum_matches(r->w, p, e->end))
			break;
		e->count++;
		e->end += size;
	}
}

/*
 * The number in the page may be ahead of the position.  Then a batch lies at the
 * position, and tells.  It is not visible yet, so no other reader is to keep it.
 */
int
msg_find_log_end(struct disk *disk, uint64_t *pos, uint64_t *seq)
{
	struct wal_mark visible = wal_visible(&disk->log);
	uint64_t at = visible.pos;
	struct queue_message m;
	struct wal_reader rd;
	struct wal_batch b;
	struct msg_head h;
	int got, saved;

	*pos = visible.pos;
	*seq = visible.seq;
	wal_reader_init(&rd, &disk->log);
	got = item_at(&rd, &at, wal_tail(&disk->log), &b, &h, &m);
	saved = errno;
	wal_reader_release(&rd);
	errno = saved;
	if (got == ITEM_BATCH && b.seq < *seq)
		*seq = b.seq;
	return got == -1 ? -1 : 0;
}

int
msg_read_from(struct disk *disk, uint64_t pos, uint64_t seq,
    struct queue_message *m)
{
	uint64_t limit = wal_visible(&disk->log).pos;
	struct wal_batch b;
	struct msg_head h;
	int got;

	while (pos < limit) {
		got = msg_read_item(&disk->data_rd, &pos, limit, &b, &h, m);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_BATCH)
			pos += WAL_BATCH_SIZE;
		else if (got == ITEM_MESSAGE && h.seq >= seq)
			return 1;
		else if (got == ITEM_MESSAGE)
			pos += h.size;
	}
	return 0;
}

/* Walk from an item to the first message wanted. */
static int
walk(struct disk *disk, uint64_t at, uint64_t seq, uint64_t ts_ns,
    uint64_t *found, uint64_t *pos)
{
	uint64_t limit, last;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	int got;

	if (msg_find_log_end(disk, &limit, &last) == -1)
		return -1;
	while (at < limit) {
		got = msg_read_item(&disk->data_rd, &at, limit, &b, &h, &m);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_BATCH && b.seq + b.count <= seq) {
			at += WAL_BATCH_SIZE + b.body_len;
		} else if (got == ITEM_BATCH) {
			at += WAL_BATCH_SIZE;
		} else if (got == ITEM_MESSAGE) {
			if (h.seq >= seq && (uint64_t)h.ts_ns >= ts_ns) {
				*found = h.seq;
				*pos = at;
				return 0;
			}
			at += h.size;
		}
	}
	*found = last;
	*pos = limit;
	return 0;
}

/*
 * Where to begin looking for the message: not far before it, whatever is in the
 * log.  Each step looks at the first whole item behind the middle of what is
 * left.
 */
static int
near(struct disk *disk, uint64_t seq, uint64_t *pos)
{
	uint64_t limit = wal_visible(&disk->log).pos, end = limit;
	uint64_t middle, at;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h = { .seq = 0 };
	int got;

	for (*pos = 0; end - *pos > NEAR; ) {
		at = middle = (*pos + (end - *pos) / 2) & ~UINT64_C(7);
		got = resync(&disk->data_rd, &at, end);
		if (got == 1)
			got = item_at(&disk->data_rd, &at, limit, &b, &h, &m);
		if (got == -1)
			return -1;
		if (at < end && (got == ITEM_BATCH ? b.seq : h.seq) <= seq)
			*pos = at;
		else
			end = middle;
	}
	return 0;
}

/*
 * Is the message that was found last shortly before seq, and still in its
 * place?  1, 0, -1.  Callers often ask for one number after the other, and a
 * search is slow when it lands within large messages.
 */
static int
follows_last_found(struct disk *disk, uint64_t seq)
{
	struct wal_mark last = disk->last_found;
	uint64_t limit = wal_visible(&disk->log).pos;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	int got;

	/* A batch begins the log, so position 0 means that none was found. */
	if (last.pos == 0 || last.pos >= limit)
		return 0;
	if (seq < last.seq || seq - last.seq > NEAR_CNT)
		return 0;
	got = item_at(&disk->data_rd, &last.pos, limit, &b, &h, &m);
	if (got == -1)
		return -1;
	return got == ITEM_MESSAGE && h.seq == last.seq;
}

int
msg_find(struct disk *disk, uint64_t seq, uint64_t *found, uint64_t *pos)
{
	uint64_t from = disk->last_found.pos;
	int got = follows_last_found(disk, seq);

	if (got == 0)
		got = near(disk, seq, &from);
	if (got == -1 || walk(disk, from, seq, 0, found, pos) == -1)
		return -1;
	disk->last_found = (struct wal_mark){ .pos = *pos, .seq = *found };
	return 0;
}

int
msg_find_entry(struct disk *disk, uint64_t seq, struct entry *e)
{
	uint64_t limit = wal_visible(&disk->log).pos, found, pos;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	int got;

	if (msg_find(disk, seq, &found, &pos) == -1)
		return -1;
	if (found != seq || pos >= limit)
		return 0;
	got = msg_read_item(&disk->data_rd, &pos, limit, &b, &h, &m);
	if (got != ITEM_MESSAGE)
		return got == -1 ? -1 : 0;
	*e = msg_as_entry(pos, &h, &m);
	return 1;
}

int
msg_find_time(struct disk *disk, uint64_t ts_ns, uint64_t *found, uint64_t *pos)
{
	uint64_t *bases = NULL, base = 0;
	struct wal_head h;
	size_t cnt = 0;

	if (wal_list(disk->files.log_fd, &bases, &cnt) == -1)
		return -1;
	/* Find the last segment that was begun in an earlier millisecond. */
	for (size_t i = 0; i < cnt; i++) {
		if (wal_head_read(&disk->log, bases[i], &h) == -1) {
			if (errno == EBADMSG || errno == ENOENT)
				continue;
			free(bases);
			return -1;
		}
		if (i == 0 || h.created_ms < ts_ns / (uint64_t)NUM_NS_PER_MS)
			base = bases[i];
	}
	free(bases);
	return walk(disk, base, 0, ts_ns, found, pos);
}

void
msg_note_damaged(struct disk *disk, uint64_t start, uint64_t end)
{
	if (disk->skipped == 0)
		disk->skipped_first = start;
	disk->skipped += end - start;
}
