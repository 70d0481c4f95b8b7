/*
 * batch: the records of messages, before they have a place in a log.
 *
 * Layout:  a batch begins with room for the log's own header (wal.h); then a
 *          record for each message, padded to 8 bytes; dsqueue(5) gives every
 *          byte.  The checksum covers what follows the number; place, epoch and
 *          number are mixed in once they are known (dir/disk/msg_reader.c).
 * Errors:  -1 with errno; EBADMSG: that is no record.
 */
#ifndef LIB_QUEUE_BATCH_H
#define LIB_QUEUE_BATCH_H

#include <stddef.h>
#include <stdint.h>

#include "produce.h"
#include "lib/base/buf.h"
#include "lib/base/num.h"

#define MSG_HEAD_SIZE	32U
/* In the head: checksum, epoch, number | payload_len, ext_len, time. */
#define MSG_EPOCH	4
#define MSG_SEQ		8
#define MSG_PAYLOAD	16		/* the checksum covers all from here on */
#define MSG_EXT		20
#define MSG_TIME	24

/* Flags of the batch: some message has a key, a delay, an id. */
#define MSG_KEYED	0x100U
#define MSG_DELAYED	0x200U
#define MSG_IDS		0x400U

struct msg_head {
	uint64_t seq;
	uint32_t epoch, payload_len, ext_len;
	int64_t ts_ns;
	size_t size;			/* of the whole record, padded */
	const unsigned char *record;	/* where it was decoded from */
};

static inline size_t
msg_size(size_t ext_len, size_t payload_len)
{
	return (MSG_HEAD_SIZE + ext_len + payload_len + 7) & ~(size_t)7;
}

/* Decode the fixed part, and see that its lengths make sense. */
int	msg_head(const unsigned char *p, size_t avail, struct msg_head *h);
/* Decode the whole record; m points into p.  The checksum is not looked at. */
int	msg_parse(const unsigned char *p, size_t avail, struct msg_head *h,
	    struct queue_message *m);

static inline int64_t
msg_read_time(const unsigned char *p)
{
	uint64_t ms = le_get64(p + MSG_TIME) % (UINT64_C(1) << 43);

	return (int64_t)ms * NUM_NS_PER_MS;
}

/* This is the rare part of msg_read(). */
void	msg_read_extensions(const unsigned char *p, struct queue_message *m);

/* Decode a record whose lengths have been checked, and return its size. */
static inline size_t
msg_read(const unsigned char *p, struct queue_message *m)
{
	size_t ext_len = le_get32(p + MSG_EXT);

	/* gcc makes a slow "rep stos" of a memset() of this size. */
	m->key = m->id = NULL;
	m->key_len = m->id_len = 0;
	m->due_ns = m->ready_ns = 0;
	m->id_passed_on = false;
	m->attempt = 1;
	m->seq = le_get64(p + MSG_SEQ);
	m->epoch = le_get32(p + MSG_EPOCH);
	m->ts_ns = m->stored_ns = msg_read_time(p);
	m->payload = p + MSG_HEAD_SIZE + ext_len;
	m->payload_len = le_get32(p + MSG_PAYLOAD);
	if (ext_len > 0)
		msg_read_extensions(p, m);
	return msg_size(ext_len, m->payload_len);
}

#define MSG_PREFETCH_BYTES	2048U
#define MSG_CACHE_LINE		64U

/*
 * A batch passes between two threads, so it is seldom in this processor's
 * cache.  Fetch a part of the len bytes at p that will soon be written.
 */
static inline void
msg_prefetch(const unsigned char *p, size_t len)
{
	if (len <= MSG_PREFETCH_BYTES + MSG_CACHE_LINE)
		return;
	__builtin_prefetch(p + MSG_PREFETCH_BYTES, 1);
	__builtin_prefetch(p + MSG_PREFETCH_BYTES + MSG_CACHE_LINE, 1);
}

#endif /* LIB_QUEUE_BATCH_H */
