/* batch: messages on their way into a queue; see batch.h for the records. */

#include "batch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/num.h"
#include "lib/queue/log/wal.h"

/* Extension fields: u32 type << 24 | length, then the bytes. */
#define EXT_KEY		1U
#define EXT_ID		2U
#define EXT_DUE		3U
#define EXT_STORED	4U	/* of an id whose message tells an older time */

#define EXT_MAX		(2 * (QUEUE_KEY_MAX + 4) + 2 * 12)
#define OLDER_NS	NUM_NS_PER_S

/* --- reading -------------------------------------------------------------- */

int
msg_head(const unsigned char *p, size_t avail, struct msg_head *h)
{
	if (avail < MSG_HEAD_SIZE)
		goto bad;
	h->record = p;
	h->epoch = le_get32(p + MSG_EPOCH);
	h->seq = le_get64(p + MSG_SEQ);
	h->payload_len = le_get32(p + MSG_PAYLOAD);
	h->ext_len = le_get32(p + MSG_EXT);
	h->ts_ns = msg_read_time(p);
	if (h->payload_len > QUEUE_MESSAGE_MAX || h->ext_len > EXT_MAX ||
	    h->epoch == WAL_BATCH_MAGIC)
		goto bad;
	h->size = msg_size(h->ext_len, h->payload_len);
	return 0;
bad:
	errno = EBADMSG;
	return -1;
}

void
msg_read_extensions(const unsigned char *p, struct queue_message *m)
{
	const unsigned char *ext = p + MSG_HEAD_SIZE, *ext_end = m->payload;

	while (ext_end - ext >= 4) {
		uint32_t word = le_get32(ext);
		size_t len = word & 0xffffffU;

		ext += 4;
		if (len > (size_t)(ext_end - ext))
			break;
		switch (word >> 24) {
		case EXT_KEY:
			m->key = ext;
			m->key_len = len;
			break;
		case EXT_ID:		/* an empty one is none */
			m->id = len > 0 ? ext : NULL;
			m->id_len = len;
			break;
		case EXT_DUE:
			if (len == 8)
				m->due_ns = (int64_t)le_get64(ext);
			break;
		case EXT_STORED:
			if (len == 8)
				m->stored_ns = (int64_t)le_get64(ext);
			break;
		default:
			break;
		}
		ext += len;
	}
}

int
msg_parse(const unsigned char *p, size_t avail, struct msg_head *h,
    struct queue_message *m)
{
	if (msg_head(p, avail, h) == -1)
		return -1;
	if (h->size > avail) {
		errno = EBADMSG;
		return -1;
	}
	(void)msg_read(p, m);
	return 0;
}

/* --- building ------------------------------------------------------------- */

void
queue_batch_init(struct queue_batch *b)
{
	memset(b, 0, sizeof(*b));
}

void
queue_batch_release(struct queue_batch *b)
{
	free(b->data);
	memset(b, 0, sizeof(*b));
}

void
queue_batch_clear(struct queue_batch *b)
{
	b->len = 0;
	b->count = 0;
	b->flags = 0;
	b->payload_bytes = 0;
}

int
queue_batch_reserve(struct queue_batch *b, size_t extra)
{
	struct buf buf = { b->data, b->len, b->cap };
	int rc = buf_reserve(&buf, extra);

	b->data = buf.data;
	b->cap = buf.cap;
	return rc;
}

static unsigned char *
put_ext(unsigned char *p, unsigned int type, const void *data, size_t len)
{
	le_put32(p, type << 24 | (uint32_t)len);
	memcpy(p + 4, data, len);
	return p + 4 + len;
}

/* Append a record that has only its head and its padding; or return NULL. */
static inline __attribute__((always_inline)) unsigned char *
begin_record(struct queue_batch *b, size_t ext_len, size_t payload_len,
    int64_t ts_ns)
{
	size_t size = msg_size(ext_len, payload_len);
	unsigned char *rec;

	if (b->len == 0)
		b->len = WAL_BATCH_SIZE;
	if (payload_len > QUEUE_MESSAGE_MAX || size > WAL_BODY_MAX - b->len) {
		errno = EMSGSIZE;
		return NULL;
	}
	if (b->len + size > b->cap && queue_batch_reserve(b, size) == -1)
		return NULL;
	rec = b->data + b->len;
	msg_prefetch(rec, b->cap - b->len);
	b->len += size;
	b->count++;
	b->payload_bytes += payload_len;
	/* The padding comes first, because its word may overlap the head. */
	le_put64(rec + size - sizeof(uint64_t), 0);
	memset(rec, 0, MSG_PAYLOAD);
	le_put32(rec + MSG_PAYLOAD, (uint32_t)payload_len);
	le_put32(rec + MSG_EXT, (uint32_t)ext_len);
	le_put64(rec + MSG_TIME, (uint64_t)(ts_ns / NUM_NS_PER_MS));
	return rec;
}

/* Copy the payload to its place, and store the checksum. */
static inline void
finish_record(unsigned char *rec, unsigned char *place, const void *payload,
    size_t len)
{
	const unsigned char *covered = rec + MSG_PAYLOAD;

	if (len > 0)
		memcpy(place, payload, len);
	le_put32(rec, crc32c(covered, (size_t)(place - covered) + len));
}

int
queue_batch_add(struct queue_batch *b, const struct queue_message *m)
{
	int64_t now = m->id != NULL && m->ts_ns != 0 ? wall_now_ns() : 0;
	bool older = m->ts_ns < now - OLDER_NS;
	size_t ext = 0;
	unsigned char *rec, *p, time[8];

	if ((m->key != NULL && m->key_len > QUEUE_KEY_MAX) ||
	    (m->id != NULL && m->id_len > QUEUE_KEY_MAX)) {
		errno = EMSGSIZE;
		return -1;
	}
	if (m->key != NULL)
		ext += 4 + m->key_len;
	if (m->id != NULL)
		ext += 4 + m->id_len;
	ext += (m->due_ns != 0 ? 4 + 8 : 0) + (older ? 4 + 8 : 0);
	rec = begin_record(b, ext, m->payload_len,
	    m->ts_ns != 0 ? m->ts_ns : wall_now_ns());
	if (rec == NULL)
		return -1;
	p = rec + MSG_HEAD_SIZE;
	if (m->key != NULL) {
		p = put_ext(p, EXT_KEY, m->key, m->key_len);
		b->flags |= MSG_KEYED;
	}
	if (m->id != NULL) {
		p = put_ext(p, EXT_ID, m->id, m->id_len);
		b->flags |= MSG_IDS;
	}
	if (m->due_ns != 0) {
		le_put64(time, (uint64_t)m->due_ns);
		p = put_ext(p, EXT_DUE, time, sizeof(time));
		b->flags |= MSG_DELAYED;
	}
	if (older) {
		le_put64(time, (uint64_t)now);
		p = put_ext(p, EXT_STORED, time, sizeof(time));
	}
	finish_record(rec, p, m->payload, m->payload_len);
	return 0;
}

int
queue_batch_add_plain(struct queue_batch *b, const void *payload, size_t len,
    int64_t ts_ns)
{
	unsigned char *rec = begin_record(b, 0, len, ts_ns);

	if (rec == NULL)
		return -1;
	finish_record(rec, rec + MSG_HEAD_SIZE, payload, len);
	return 0;
}

/* --- taking one apart ----------------------------------------------------- */

int
queue_batch_next(const struct queue_batch *b, size_t *pos,
    struct queue_message *m)
{
	size_t at = *pos == 0 ? WAL_BATCH_SIZE : *pos;
	struct msg_head h;

	if (b->count == 0 || at >= b->len)
		return 0;
	if (msg_parse(b->data + at, b->len - at, &h, m) == -1)
		return -1;
	*pos = at + h.size;
	return 1;
}

/* Bytes of the first count messages, with the room for the batch header. */
static size_t
front(const struct queue_batch *b, uint32_t count, uint64_t *payload_bytes)
{
	size_t off = WAL_BATCH_SIZE;
	struct queue_message m;
	struct msg_head h;

	*payload_bytes = 0;
	for (; count > 0 && off < b->len; count--) {
		if (msg_parse(b->data + off, b->len - off, &h, &m) == -1)
			break;
		*payload_bytes += h.payload_len;
		off += h.size;
	}
	return off < b->len ? off : b->len;
}

bool
queue_batch_has_ids(const struct queue_batch *b)
{
	return (b->flags & MSG_IDS) != 0;
}

int
queue_batch_head(const struct queue_batch *b, uint32_t count,
    struct queue_batch *head)
{
	uint64_t payload_bytes;
	size_t len;

	if (count > b->count)
		count = b->count;
	queue_batch_clear(head);
	if (count == 0)
		return 0;
	len = front(b, count, &payload_bytes);
	if (queue_batch_reserve(head, len) == -1)
		return -1;
	memcpy(head->data, b->data, len);
	head->len = len;
	head->count = count;
	head->flags = b->flags;
	head->payload_bytes = payload_bytes;
	return 0;
}

void
queue_batch_drop(struct queue_batch *b, uint32_t count)
{
	uint64_t payload_bytes;
	size_t len;

	if (count >= b->count) {
		queue_batch_clear(b);
		return;
	}
	len = front(b, count, &payload_bytes);
	memmove(b->data + WAL_BATCH_SIZE, b->data + len, b->len - len);
	b->len -= len - WAL_BATCH_SIZE;
	b->count -= count;
	b->payload_bytes -= payload_bytes;
}
