/*
 * batch_encoding: encode messages into a batch for a push, and decode them
 * again.
 */

#include "batch_encoding.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/num.h"
#include "lib/queue/log/wal.h"

/*
 * An extension field begins with a 32-bit word, which has the type in its top
 * byte and the length in the others.  The data follows.
 */
#define EXT_KEY		1U
#define EXT_ID		2U
#define EXT_DUE		3U
/* The time of storing, for a message with an id and an older timestamp. */
#define EXT_STORED	4U

#define EXT_HEAD_LEN	4
#define EXT_TIME_SIZE	(EXT_HEAD_LEN + 8)
#define EXT_MAX		(2 * (EXT_HEAD_LEN + QUEUE_KEY_MAX) + 2 * EXT_TIME_SIZE)
#define BACKDATED_NS	NUM_NS_PER_S

/* --- reading -------------------------------------------------------------- */

int
msg_parse_head(const unsigned char *p, size_t avail, struct msg_head *header)
{
	if (avail < MSG_HEAD_SIZE)
		goto bad;
	header->record = p;
	header->epoch = le_get32(p + MSG_EPOCH);
	header->seq = le_get64(p + MSG_SEQ);
	header->payload_len = le_get32(p + MSG_PAYLOAD);
	header->ext_len = le_get32(p + MSG_EXT);
	header->ts_ns = msg_read_time(p);
	if (header->payload_len > QUEUE_MESSAGE_MAX ||
	    header->ext_len > EXT_MAX || header->epoch == WAL_BATCH_MAGIC)
		goto bad;
	header->size = msg_size(header->ext_len, header->payload_len);
	return 0;
bad:
	errno = EBADMSG;
	return -1;
}

void
msg_read_extensions(const unsigned char *p, struct queue_message *message)
{
	const unsigned char *ext = p + MSG_HEAD_SIZE,
	    *ext_end = message->payload;

	while (ext_end - ext >= EXT_HEAD_LEN) {
		uint32_t word = le_get32(ext);
		size_t len = word & 0xffffffU;

		ext += EXT_HEAD_LEN;
		if (len > (size_t)(ext_end - ext))
			break;
		switch (word >> 24) {
		case EXT_KEY:
			message->key = ext;
			message->key_len = len;
			break;
		case EXT_ID:		/* An empty id counts as no id. */
			message->id = len > 0 ? ext : NULL;
			message->id_len = len;
			break;
		case EXT_DUE:
			if (len == 8)
				message->due_ns = (int64_t)le_get64(ext);
			break;
		case EXT_STORED:
			if (len == 8)
				message->stored_ns = (int64_t)le_get64(ext);
			break;
		default:
			break;
		}
		ext += len;
	}
}

int
msg_parse(const unsigned char *p, size_t avail, struct msg_head *header,
    struct queue_message *message)
{
	if (msg_parse_head(p, avail, header) == -1)
		return -1;
	if (header->size > avail) {
		errno = EBADMSG;
		return -1;
	}
	(void)msg_read(p, message);
	return 0;
}

/* --- building ------------------------------------------------------------- */

void
queue_batch_init(struct queue_batch *batch)
{
	memset(batch, 0, sizeof(*batch));
}

void
queue_batch_release(struct queue_batch *batch)
{
	free(batch->data);
	memset(batch, 0, sizeof(*batch));
}

void
queue_batch_clear(struct queue_batch *batch)
{
	batch->len = 0;
	batch->count = 0;
	batch->flags = 0;
	batch->payload_bytes = 0;
}

int
queue_batch_reserve(struct queue_batch *batch, size_t extra)
{
	struct buf buf = { batch->data, batch->len, batch->cap };
	int rc = buf_reserve(&buf, extra);

	batch->data = buf.data;
	batch->cap = buf.cap;
	return rc;
}

static unsigned char *
put_extension(unsigned char *p, unsigned int type, const void *data, size_t len)
{
	le_put32(p, type << 24 | (uint32_t)len);
	memcpy(p + EXT_HEAD_LEN, data, len);
	return p + EXT_HEAD_LEN + len;
}

/*
 * Append a record, and fill in its header and padding.  Return NULL on error.
 */
static inline __attribute__((always_inline)) unsigned char *
begin_record(struct queue_batch *batch, size_t ext_len, size_t payload_len,
    int64_t ts_ns)
{
	size_t size = msg_size(ext_len, payload_len);
	unsigned char *record;

	if (batch->len == 0)
		batch->len = WAL_BATCH_SIZE;
	if (payload_len > QUEUE_MESSAGE_MAX ||
	    size > WAL_BODY_MAX - batch->len) {
		errno = EMSGSIZE;
		return NULL;
	}
	if (batch->len + size > batch->cap &&
	    queue_batch_reserve(batch, size) == -1)
		return NULL;
	record = batch->data + batch->len;
	msg_prefetch(record, batch->cap - batch->len);
	batch->len += size;
	batch->count++;
	batch->payload_bytes += payload_len;
	/*
	 * Zero the padding first, because these 8 bytes may overlap the header.
	 */
	le_put64(record + size - sizeof(uint64_t), 0);
	memset(record, 0, MSG_PAYLOAD);
	le_put32(record + MSG_PAYLOAD, (uint32_t)payload_len);
	le_put32(record + MSG_EXT, (uint32_t)ext_len);
	le_put64(record + MSG_TIME, (uint64_t)(ts_ns / NUM_NS_PER_MS));
	return record;
}

/* Copy the payload to its place, and store the checksum. */
static inline void
finish_record(unsigned char *record, unsigned char *place, const void *payload,
    size_t len)
{
	const unsigned char *covered = record + MSG_PAYLOAD;

	if (len > 0)
		memcpy(place, payload, len);
	le_put32(record, crc32c(covered, (size_t)(place - covered) + len));
}

int
queue_batch_add(struct queue_batch *batch, const struct queue_message *message)
{
	int64_t now = message->id != NULL && message->ts_ns != 0 ?
	    wall_now_ns() : 0;
	bool is_backdated = message->ts_ns < now - BACKDATED_NS;
	size_t ext = 0;
	unsigned char *record, *p, time[8];

	if ((message->key != NULL && message->key_len > QUEUE_KEY_MAX) ||
	    (message->id != NULL && message->id_len > QUEUE_KEY_MAX)) {
		errno = EMSGSIZE;
		return -1;
	}
	if (message->key != NULL)
		ext += EXT_HEAD_LEN + message->key_len;
	if (message->id != NULL)
		ext += EXT_HEAD_LEN + message->id_len;
	ext += (message->due_ns != 0 ? EXT_TIME_SIZE : 0) +
	    (is_backdated ? EXT_TIME_SIZE : 0);
	record = begin_record(batch, ext, message->payload_len,
	    message->ts_ns != 0 ? message->ts_ns : wall_now_ns());
	if (record == NULL)
		return -1;
	p = record + MSG_HEAD_SIZE;
	if (message->key != NULL) {
		p = put_extension(p, EXT_KEY, message->key, message->key_len);
		batch->flags |= MSG_KEYED;
	}
	if (message->id != NULL) {
		p = put_extension(p, EXT_ID, message->id, message->id_len);
		batch->flags |= MSG_IDS;
	}
	if (message->due_ns != 0) {
		le_put64(time, (uint64_t)message->due_ns);
		p = put_extension(p, EXT_DUE, time, sizeof(time));
		batch->flags |= MSG_DELAYED;
	}
	if (is_backdated) {
		le_put64(time, (uint64_t)now);
		p = put_extension(p, EXT_STORED, time, sizeof(time));
	}
	finish_record(record, p, message->payload, message->payload_len);
	return 0;
}

int
queue_batch_add_plain(struct queue_batch *batch, const void *payload,
    size_t len, int64_t ts_ns)
{
	unsigned char *record = begin_record(batch, 0, len, ts_ns);

	if (record == NULL)
		return -1;
	finish_record(record, record + MSG_HEAD_SIZE, payload, len);
	return 0;
}

/* --- iterating and splitting --------------------------------------------- */

int
queue_batch_next(const struct queue_batch *batch, size_t *pos,
    struct queue_message *message)
{
	size_t at = *pos == 0 ? WAL_BATCH_SIZE : *pos;
	struct msg_head header;

	if (batch->count == 0 || at >= batch->len)
		return 0;
	if (msg_parse(batch->data + at, batch->len - at, &header,
	    message) == -1)
		return -1;
	*pos = at + header.size;
	return 1;
}

/* Return the size of the first count messages, including the batch header. */
static size_t
measure_first_messages(const struct queue_batch *batch, uint32_t count,
    uint64_t *payload_bytes)
{
	size_t off = WAL_BATCH_SIZE;
	struct queue_message message;
	struct msg_head header;

	*payload_bytes = 0;
	for (; count > 0 && off < batch->len; count--) {
		if (msg_parse(batch->data + off, batch->len - off, &header,
		    &message) == -1)
			break;
		*payload_bytes += header.payload_len;
		off += header.size;
	}
	return off < batch->len ? off : batch->len;
}

bool
queue_batch_has_ids(const struct queue_batch *batch)
{
	return (batch->flags & MSG_IDS) != 0;
}

int
queue_batch_copy_first(const struct queue_batch *batch, uint32_t count,
    struct queue_batch *head)
{
	uint64_t payload_bytes;
	size_t len;

	if (count > batch->count)
		count = batch->count;
	queue_batch_clear(head);
	if (count == 0)
		return 0;
	len = measure_first_messages(batch, count, &payload_bytes);
	if (queue_batch_reserve(head, len) == -1)
		return -1;
	memcpy(head->data, batch->data, len);
	head->len = len;
	head->count = count;
	head->flags = batch->flags;
	head->payload_bytes = payload_bytes;
	return 0;
}

void
queue_batch_drop(struct queue_batch *batch, uint32_t count)
{
	uint64_t payload_bytes;
	size_t len;

	if (count >= batch->count) {
		queue_batch_clear(batch);
		return;
	}
	len = measure_first_messages(batch, count, &payload_bytes);
	memmove(batch->data + WAL_BATCH_SIZE, batch->data + len,
	    batch->len - len);
	batch->len -= len - WAL_BATCH_SIZE;
	batch->count -= count;
	batch->payload_bytes -= payload_bytes;
}
