/*
 * batch_encoding: the binary format of messages, in a batch and in the log.
 *
 * Layout:  a batch begins with room for the log's own header (wal.h); then a
 *          record for each message, padded to 8 bytes; dsqueue(5) gives every
 *          byte.  The checksum covers what follows the number; place, epoch and
 *          number are mixed in once they are known (dir/disk/msg_reader.c).
 * Errors:  -1 with errno.  EBADMSG means that the bytes are not a record.
 */
#ifndef LIB_QUEUE_BATCH_ENCODING_H
#define LIB_QUEUE_BATCH_ENCODING_H

#include <stddef.h>
#include <stdint.h>

#include "produce.h"
#include "lib/base/buf.h"
#include "lib/base/num.h"

#define MSG_HEAD_SIZE	32U
/* The offsets of the fields in a record's header, after the checksum. */
#define MSG_EPOCH	4
#define MSG_SEQ		8
/* The payload's length.  The checksum covers all bytes from here on. */
#define MSG_PAYLOAD	16
#define MSG_EXT		20
#define MSG_TIME	24

/* These flags say that some message of a batch has a key, a delay or an id. */
#define MSG_KEYED	0x100U
#define MSG_DELAYED	0x200U
#define MSG_IDS		0x400U

struct msg_head {
	uint64_t seq;
	uint32_t epoch, payload_len, ext_len;
	int64_t ts_ns;
	size_t size;		/* The size of the record with padding. */
	const unsigned char *record;	/* The bytes that were decoded. */
};

static inline size_t
msg_size(size_t ext_len, size_t payload_len)
{
	return (MSG_HEAD_SIZE + ext_len + payload_len + 7) & ~(size_t)7;
}

/* Decode the fixed header of a record, and check its lengths. */
int	msg_parse_head(const unsigned char *record, size_t avail,
	    struct msg_head *header);
/*
 * Decode a whole record without verifying its checksum.  The message points
 * into the record.
 */
int	msg_parse(const unsigned char *record, size_t avail,
	    struct msg_head *header, struct queue_message *message);

static inline int64_t
msg_read_time(const unsigned char *record)
{
	uint64_t ms = le_get64(record + MSG_TIME) % (UINT64_C(1) << 43);

	return (int64_t)ms * NUM_NS_PER_MS;
}

/* Decode the optional fields of a record for msg_read(): key, id and times. */
void	msg_read_extensions(const unsigned char *record,
	    struct queue_message *message);

/* Decode a record whose lengths have been checked, and return its size. */
static inline size_t
msg_read(const unsigned char *record, struct queue_message *message)
{
	size_t ext_len = le_get32(record + MSG_EXT);

	/*
	 * Clear each field, because gcc compiles a memset() of this size to a
	 * slow "rep stos".
	 */
	message->key = message->id = NULL;
	message->key_len = message->id_len = 0;
	message->due_ns = message->ready_ns = 0;
	message->id_passed_on = false;
	message->attempt = 1;
	message->seq = le_get64(record + MSG_SEQ);
	message->epoch = le_get32(record + MSG_EPOCH);
	message->ts_ns = message->stored_ns = msg_read_time(record);
	message->payload = record + MSG_HEAD_SIZE + ext_len;
	message->payload_len = le_get32(record + MSG_PAYLOAD);
	if (ext_len > 0)
		msg_read_extensions(record, message);
	return msg_size(ext_len, message->payload_len);
}

#define MSG_PREFETCH_BYTES	2048U
#define MSG_CACHE_LINE		64U

/*
 * A batch passes between two threads, so it is seldom in this processor's
 * cache.  Fetch a part of the len bytes at record that will soon be written.
 */
static inline void
msg_prefetch(const unsigned char *record, size_t len)
{
	if (len <= MSG_PREFETCH_BYTES + MSG_CACHE_LINE)
		return;
	__builtin_prefetch(record + MSG_PREFETCH_BYTES, 1);
	__builtin_prefetch(record + MSG_PREFETCH_BYTES + MSG_CACHE_LINE, 1);
}

#endif /* LIB_QUEUE_BATCH_ENCODING_H */
