/*
 * register_wire_format: encode and decode the messages of replicas and their
 * clients.
 *
 * A cursor reads the body.  The first invalid field marks the cursor as bad,
 * and every later field reads as zero, so one check at the end is enough.
 */

#include "register_wire_format.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "abd_quorum.h"
#include "lib/base/crc.h"

#define VERSION_1	1
#define HEADER_LEN	20		/* The header, with its length field. */
#define FRAME_MIN	16		/* The header without that field. */
#define COUNTER_MAX	(UINT64_C(1) << 62)

_Static_assert(DVV_VERSIONS_MAX * (DVV_VALUE_MAX + 64) + 4096 <
    REGWIRE_FRAME_MAX, "an entry fits in a frame");

/* --- writing -------------------------------------------------------------- */

static int
encode_u16(struct buf *out, uint16_t value)
{
	unsigned char bytes[2];

	le_put16(bytes, value);
	return buf_put(out, bytes, sizeof(bytes));
}

static int
encode_u32(struct buf *out, uint32_t value)
{
	unsigned char bytes[4];

	le_put32(bytes, value);
	return buf_put(out, bytes, sizeof(bytes));
}

static int
encode_u64(struct buf *out, uint64_t value)
{
	unsigned char bytes[8];

	le_put64(bytes, value);
	return buf_put(out, bytes, sizeof(bytes));
}

static int
encode_stamp(struct buf *out, const struct stamp *stamp)
{
	return encode_u64(out, stamp->hlc) == -1 ||
	    encode_u64(out, stamp->seq) == -1 ||
	    encode_u16(out, stamp->node) == -1 ? -1 : 0;
}

static int
encode_version_vector(struct buf *out, const uint64_t *context)
{
	uint16_t cnt = 0;

	for (size_t i = 1; i <= DVV_NODES_MAX; i++)
		if (context[i] != 0)
			cnt++;
	if (encode_u16(out, cnt) == -1)
		return -1;
	for (uint16_t i = 1; i <= DVV_NODES_MAX; i++)
		if (context[i] != 0 &&
		    (encode_u16(out, i) == -1 ||
		    encode_u64(out, context[i]) == -1))
			return -1;
	return 0;
}

int
regwire_encode_entry(struct buf *out, const struct dvv *entry)
{
	if (encode_version_vector(out, entry->context) == -1 ||
	    encode_u16(out, (uint16_t)entry->cnt) == -1)
		return -1;
	for (size_t i = 0; i < entry->cnt; i++) {
		const struct dvv_version *version = &entry->versions[i];

		if (encode_u16(out, version->node) == -1 ||
		    encode_u64(out, version->counter) == -1 ||
		    encode_stamp(out, &version->stamp) == -1 ||
		    buf_put_byte(out, version->level) == -1 ||
		    encode_u32(out, (uint32_t)version->len) == -1 ||
		    buf_put(out, version->value, version->len) == -1)
			return -1;
	}
	return 0;
}

static int
encode_key(struct buf *out, const struct regwire_msg *msg)
{
	if (msg->key_len == 0 || msg->key_len > REGWIRE_KEY_MAX) {
		errno = EMSGSIZE;
		return -1;
	}
	return buf_put_byte(out, (unsigned char)msg->key_len) == -1 ||
	    buf_put(out, msg->key, msg->key_len) == -1 ? -1 : 0;
}

static int
encode_request(struct buf *out, const struct regwire_msg *msg)
{
	if (buf_put_byte(out, msg->level) == -1 ||
	    encode_u32(out, msg->wait_ms) == -1 || encode_key(out, msg) == -1)
		return -1;
	if (msg->type == REGWIRE_GET)
		return 0;
	if (msg->value_len > DVV_VALUE_MAX) {
		errno = EMSGSIZE;
		return -1;
	}
	if (encode_u32(out, (uint32_t)msg->value_len) == -1 ||
	    buf_put(out, msg->value, msg->value_len) == -1 ||
	    buf_put_byte(out, msg->has_context) == -1)
		return -1;
	return msg->has_context ? encode_version_vector(out, msg->context) : 0;
}

static int
encode_info(struct buf *out, const struct regwire_info *info)
{
	return encode_u64(out, info->digest) == -1 ||
	    encode_u64(out, info->keys) == -1 ||
	    encode_u64(out, info->discarded) == -1 ||
	    encode_u64(out, info->sync_bytes) == -1 ||
	    encode_u64(out, info->declined) == -1 ||
	    encode_u32(out, info->reachable) == -1 ? -1 : 0;
}

static int
encode_body(struct buf *out, const struct regwire_msg *msg)
{
	switch (msg->type) {
	case REGWIRE_QUERY:
		return encode_key(out, msg);
	case REGWIRE_STATE:
		return regwire_encode_entry(out, &msg->entry);
	case REGWIRE_STORE:
	case REGWIRE_SYNC:
		return encode_key(out, msg) == -1 ? -1 :
		    regwire_encode_entry(out, &msg->entry);
	case REGWIRE_STORED:
		return buf_put_byte(out, msg->accepted);
	case REGWIRE_DIGEST:
		for (size_t i = 0; i < REGWIRE_BUCKETS; i++)
			if (encode_u64(out, msg->digest[i]) == -1)
				return -1;
		return 0;
	case REGWIRE_GET:
	case REGWIRE_PUT:
		return encode_request(out, msg);
	case REGWIRE_RESULT:
		return buf_put_byte(out, msg->outcome) == -1 ||
		    buf_put_byte(out, msg->rounds) == -1 ||
		    buf_put_byte(out, msg->reason) == -1 ||
		    encode_stamp(out, &msg->stamp) == -1 ?
		    -1 : regwire_encode_entry(out, &msg->entry);
	case REGWIRE_INFO:
		return encode_info(out, &msg->info);
	case REGWIRE_PING:
	case REGWIRE_PONG:
	case REGWIRE_STATUS:
	case REGWIRE_TYPES:
		break;
	}
	return 0;
}

int
regwire_encode(struct buf *out, const struct regwire_msg *msg)
{
	size_t start = out->len;
	unsigned char *bytes;
	int saved_errno;

	/* The length and the checksum are filled in last. */
	if (encode_u64(out, 0) == -1 || buf_put_byte(out, VERSION_1) == -1 ||
	    buf_put_byte(out, (unsigned char)msg->type) == -1 ||
	    encode_u16(out, msg->from) == -1 ||
	    encode_u64(out, msg->id) == -1 || encode_body(out, msg) == -1) {
		saved_errno = errno;
		out->len = start;
		errno = saved_errno;
		return -1;
	}
	bytes = out->data + start;
	le_put32(bytes, (uint32_t)(out->len - start - 4));
	le_put32(bytes + 4, crc32c(bytes + 8, out->len - start - 8));
	return 0;
}

/* --- reading -------------------------------------------------------------- */

struct cursor {
	const unsigned char *next, *end;
	bool bad;
};

static const unsigned char *
take_bytes(struct cursor *cursor, size_t len)
{
	const unsigned char *bytes = cursor->next;

	if (cursor->bad || (size_t)(cursor->end - cursor->next) < len) {
		cursor->bad = true;
		return NULL;
	}
	cursor->next += len;
	return bytes;
}

static uint8_t
decode_u8(struct cursor *cursor)
{
	const unsigned char *bytes = take_bytes(cursor, 1);

	return bytes == NULL ? 0 : *bytes;
}

static uint16_t
decode_u16(struct cursor *cursor)
{
	const unsigned char *bytes = take_bytes(cursor, 2);

	return bytes == NULL ? 0 : le_get16(bytes);
}

static uint32_t
decode_u32(struct cursor *cursor)
{
	const unsigned char *bytes = take_bytes(cursor, 4);

	return bytes == NULL ? 0 : le_get32(bytes);
}

static uint64_t
decode_u64(struct cursor *cursor)
{
	const unsigned char *bytes = take_bytes(cursor, 8);

	return bytes == NULL ? 0 : le_get64(bytes);
}

static uint16_t
decode_node_id(struct cursor *cursor)
{
	uint16_t node = decode_u16(cursor);

	if (node == 0 || node > DVV_NODES_MAX)
		cursor->bad = true;
	return cursor->bad ? 0 : node;
}

static struct stamp
decode_stamp(struct cursor *cursor)
{
	struct stamp stamp;

	stamp.hlc = decode_u64(cursor);
	stamp.seq = decode_u64(cursor);
	stamp.node = decode_u16(cursor);
	return stamp;
}

static void
decode_version_vector(struct cursor *cursor, uint64_t *context)
{
	uint16_t cnt = decode_u16(cursor), node;

	if (cnt > DVV_NODES_MAX)
		cursor->bad = true;
	for (uint16_t i = 0; i < cnt && !cursor->bad; i++) {
		node = decode_node_id(cursor);
		if (!cursor->bad && context[node] != 0)
			cursor->bad = true;
		context[node] = decode_u64(cursor);
		/* A huge counter could overflow with our later writes. */
		if (context[node] == 0 || context[node] > COUNTER_MAX)
			cursor->bad = true;
	}
}

/*
 * Decode a version, and append it to the entry.  The entry's context must cover
 * it, and it must be older than the previous version.
 */
static int
decode_version(struct cursor *cursor, struct dvv *entry)
{
	struct dvv_version *version = &entry->versions[entry->cnt];
	const unsigned char *bytes;
	uint32_t len;

	version->node = decode_node_id(cursor);
	version->counter = decode_u64(cursor);
	version->stamp = decode_stamp(cursor);
	version->level = decode_u8(cursor);
	len = decode_u32(cursor);
	if (len > DVV_VALUE_MAX || version->counter == 0 ||
	    !dvv_has_seen(entry, version->node, version->counter) ||
	    (entry->cnt > 0 &&
	    stamp_cmp(&version[-1].stamp, &version->stamp) <= 0))
		cursor->bad = true;
	if ((bytes = take_bytes(cursor, cursor->bad ? 0 : len)) == NULL)
		return 0;
	if ((version->value = malloc((size_t)len + 1)) == NULL)
		return -1;
	memcpy(version->value, bytes, len);
	version->value[len] = '\0';
	version->len = len;
	entry->cnt++;
	return 0;
}

static int
decode_entry(struct cursor *cursor, struct dvv *entry)
{
	uint16_t cnt;

	memset(entry, 0, sizeof(*entry));
	decode_version_vector(cursor, entry->context);
	cnt = decode_u16(cursor);
	if (cnt > DVV_VERSIONS_MAX)
		cursor->bad = true;
	if (cursor->bad)
		return 0;
	if ((entry->versions = calloc((size_t)cnt + 1,
	    sizeof(*entry->versions))) == NULL)
		return -1;
	for (uint16_t i = 0; i < cnt && !cursor->bad; i++)
		if (decode_version(cursor, entry) == -1)
			return -1;
	return 0;
}

int
regwire_decode_entry(const unsigned char *data, size_t len, struct dvv *entry)
{
	struct cursor cursor = { data, data + len, false };
	int rc = decode_entry(&cursor, entry), saved_errno = errno;

	if (rc == 0 && (cursor.bad || cursor.next != cursor.end)) {
		rc = -1;
		saved_errno = EBADMSG;
	}
	if (rc == -1)
		dvv_release(entry);
	errno = saved_errno;
	return rc;
}

static void
decode_key(struct cursor *cursor, struct regwire_msg *msg)
{
	msg->key_len = decode_u8(cursor);
	if (msg->key_len == 0)
		cursor->bad = true;
	msg->key = take_bytes(cursor, msg->key_len);
}

static void
decode_request(struct cursor *cursor, struct regwire_msg *msg)
{
	msg->level = decode_u8(cursor);
	if (msg->level > REGWIRE_EVENTUAL)
		cursor->bad = true;
	msg->wait_ms = decode_u32(cursor);
	decode_key(cursor, msg);
	if (msg->type == REGWIRE_GET)
		return;
	msg->value_len = decode_u32(cursor);
	if (msg->value_len > DVV_VALUE_MAX)
		cursor->bad = true;
	msg->value = take_bytes(cursor, msg->value_len);
	msg->has_context = decode_u8(cursor) != 0;
	if (msg->has_context)
		decode_version_vector(cursor, msg->context);
}

static void
decode_info(struct cursor *cursor, struct regwire_info *info)
{
	info->digest = decode_u64(cursor);
	info->keys = decode_u64(cursor);
	info->discarded = decode_u64(cursor);
	info->sync_bytes = decode_u64(cursor);
	info->declined = decode_u64(cursor);
	info->reachable = decode_u32(cursor);
}

static int
decode_result(struct cursor *cursor, struct regwire_msg *msg)
{
	msg->outcome = decode_u8(cursor);
	msg->rounds = decode_u8(cursor);
	msg->reason = decode_u8(cursor);
	msg->stamp = decode_stamp(cursor);
	if (msg->outcome > ABD_UNKNOWN || msg->reason >= REGWIRE_REASONS)
		cursor->bad = true;
	return decode_entry(cursor, &msg->entry);
}

static int
decode_body(struct cursor *cursor, struct regwire_msg *msg)
{
	switch (msg->type) {
	case REGWIRE_QUERY:
		decode_key(cursor, msg);
		return 0;
	case REGWIRE_STATE:
		return decode_entry(cursor, &msg->entry);
	case REGWIRE_STORE:
	case REGWIRE_SYNC:
		decode_key(cursor, msg);
		return decode_entry(cursor, &msg->entry);
	case REGWIRE_STORED:
		msg->accepted = decode_u8(cursor) != 0;
		return 0;
	case REGWIRE_DIGEST:
		for (size_t i = 0; i < REGWIRE_BUCKETS; i++)
			msg->digest[i] = decode_u64(cursor);
		return 0;
	case REGWIRE_GET:
	case REGWIRE_PUT:
		decode_request(cursor, msg);
		return 0;
	case REGWIRE_RESULT:
		return decode_result(cursor, msg);
	case REGWIRE_INFO:
		decode_info(cursor, &msg->info);
		return 0;
	case REGWIRE_PING:
	case REGWIRE_PONG:
	case REGWIRE_STATUS:
	case REGWIRE_TYPES:
		break;
	}
	return 0;
}

int
regwire_decode(const unsigned char *data, size_t len, struct regwire_msg *msg,
    size_t *used)
{
	struct cursor cursor = { 0 };
	size_t frame_len;
	int rc;

	memset(msg, 0, sizeof(*msg));
	if (len < 4)
		return 0;
	frame_len = le_get32(data);
	if (frame_len < FRAME_MIN || frame_len > REGWIRE_FRAME_MAX) {
		errno = EBADMSG;
		return -1;
	}
	if (len < 4 + frame_len)
		return 0;
	errno = EBADMSG;
	if (le_get32(data + 4) != crc32c(data + 8, frame_len - 4))
		return -1;
	if (data[8] != VERSION_1) {
		errno = EPROTONOSUPPORT;
		return -1;
	}
	msg->type = data[9];
	msg->from = le_get16(data + 10);
	msg->id = le_get64(data + 12);
	if (msg->type == 0 || msg->type >= REGWIRE_TYPES ||
	    msg->from > DVV_NODES_MAX)
		return -1;
	cursor.next = data + HEADER_LEN;
	cursor.end = data + 4 + frame_len;
	if ((rc = decode_body(&cursor, msg)) == 0 &&
	    (cursor.bad || cursor.next != cursor.end)) {
		errno = EBADMSG;
		rc = -1;
	}
	if (rc == -1) {
		regwire_release(msg);
		return -1;
	}
	*used = 4 + frame_len;
	return 1;
}

void
regwire_release(struct regwire_msg *msg)
{
	int saved_errno = errno;

	dvv_release(&msg->entry);
	errno = saved_errno;
}

const char *
regwire_reason_name(unsigned int reason)
{
	static const char *const names[REGWIRE_REASONS] = {
		[REGWIRE_NO_REASON] = "no reason",
		[REGWIRE_NO_MAJORITY] = "no majority in sight",
		[REGWIRE_TIMEOUT] = "timed out",
		[REGWIRE_BUSY] = "too many operations at once",
		[REGWIRE_SKEW] = "a clock is too far ahead",
	};

	return reason < REGWIRE_REASONS ? names[reason] : "?";
}
