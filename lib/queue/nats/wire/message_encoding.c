/*
 * message_encoding: convert between a message of the queue and one of the
 * server.
 *
 * The subject holds the partition and the key.  The header Nats-Msg-Id holds
 * "i" and the user's id, or "n" and a generated id with the time of the push.
 * Any other id comes from another client, and is shown as it is.
 *
 * A long key or id is replaced there by its hash, because the server accepts
 * only 64 KiB of headers.  Its full text then precedes the payload, and the
 * header Dsq-Front gives the two lengths.
 */

#include "wire.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/crc.h"
#include "lib/base/num.h"

/* With this seed, the keys a to p fall into sixteen different partitions. */
#define PART_SEED	445135U

/* --- encoding ------------------------------------------------------------- */

const char **
jet_add_header(const char **headers, const char *name, const char *value)
{
	if (value != NULL) {
		*headers++ = name;
		*headers++ = value;
	}
	*headers = NULL;
	return headers;
}

/* Return the length of the id if it had to be hashed, and otherwise 0. */
static size_t
encode_id(const struct jet *q, const struct queue_message *message,
    uint64_t number, struct jet_outgoing *out)
{
	char *p = stpcpy(out->id, message->id != NULL ? "i" : "n");

	if (message->id != NULL)
		return jet_escape_token(p, JET_WORD_MAX, message->id,
		    message->id_len) ? 0 : message->id_len;
	p = stpcpy(jet_format_hex(p, q->nonce), "-");
	p = stpcpy(jet_format_hex(p, number), "-");
	(void)stpcpy(p, out->push_time);
	return 0;
}

/* Return the length of the key if it had to be hashed, and otherwise 0. */
static size_t
encode_subject(const struct jet *q, const struct queue_message *message,
    struct jet_outgoing *out)
{
	char *p = stpcpy(stpcpy(out->subject, "dsqueue."), q->name);

	if (message->key == NULL) {
		/* max-per-key limits each subject, so then use a unique one. */
		(void)stpcpy(stpcpy(p, ".free."),
		    q->has_key_limit ? out->id : "=");
		return 0;
	}
	p += snprintf(p, 32, ".key.%" PRIu64 ".", 1 + hash64(message->key,
	    message->key_len, PART_SEED) % q->settings.partitions);
	if (jet_escape_token(p, JET_WORD_MAX, message->key, message->key_len))
		return 0;
	return message->key_len;
}

int
jet_encode_message(struct jet *q, const struct queue_message *message,
    uint64_t number, struct jet_outgoing *out)
{
	const char **headers = out->headers;
	size_t key_len, id_len;

	(void)jet_format_hex(out->push_time,
	    (uint64_t)(message->ts_ns / NUM_NS_PER_MS));
	id_len = encode_id(q, message, number, out);
	key_len = encode_subject(q, message, out);
	*headers++ = "Nats-Msg-Id";
	*headers++ = out->id;
	headers = jet_add_header(headers, "Dsq-Time",
	    message->id != NULL ? out->push_time : NULL);
	out->publication = (struct jet_publication){ q->stream, out->subject,
	    out->headers, message->payload, message->payload_len };
	if (key_len + id_len == 0)
		return 0;
	/* The full text of a hashed key or id goes before the payload. */
	snprintf(out->front, sizeof(out->front), "%zu %zu", key_len, id_len);
	(void)jet_add_header(headers, "Dsq-Front", out->front);
	q->body.len = 0;
	if (buf_put(&q->body, message->key, key_len) == -1 ||
	    buf_put(&q->body, message->id, id_len) == -1 ||
	    buf_put(&q->body, message->payload, message->payload_len) == -1)
		return -1;
	out->publication.data = q->body.data;
	out->publication.len = q->body.len;
	return 0;
}

void
jet_use_alias_id(struct jet_outgoing *out, uint64_t earlier)
{
	const char **end = out->headers;

	while (*end != NULL)
		end += 2;
	snprintf(out->alias, sizeof(out->alias), "r%" PRIu64 "-%s", earlier,
	    out->id);
	out->headers[1] = out->alias;
	(void)jet_add_header(end, "Dsq-Msg-Id", out->id);
}

/* --- decoding ------------------------------------------------------------- */

/*
 * The subject is
 * $JS.ACK.STREAM.GROUP-PART.DELIVERIES.SEQ.CONSUMER_SEQ.TIME.PENDING.  Newer
 * servers may add two words before the stream, and one at the end.
 */
int
jet_parse_delivery(const char *reply, struct jet_delivery *delivery)
{
	const char *words[12], *p = reply, *dash;
	size_t cnt = 0;

	if (strncmp(reply, "$JS.ACK.", 8) != 0)
		return -1;
	for (; p != NULL && cnt < 12; p = strchr(p, '.')) {
		p += cnt > 0;
		words[cnt++] = p;
	}
	if (cnt != 9 && cnt < 11)
		return -1;
	/* From here on, cnt is the index of the word DELIVERIES. */
	cnt = cnt == 9 ? 4 : 6;
	if ((dash = memrchr(reply, '-', (size_t)(words[cnt] - reply))) == NULL)
		return -1;
	delivery->ack_subject = reply;
	delivery->part = (unsigned int)strtoul(dash + 1, NULL, 10);
	delivery->deliveries = strtoull(words[cnt], NULL, 10);
	delivery->seq = strtoull(words[cnt + 1], NULL, 10);
	delivery->consumer_seq = strtoull(words[cnt + 2], NULL, 10);
	delivery->ts_ns = strtoll(words[cnt + 3], NULL, 10);
	delivery->pending = strtoull(words[cnt + 4], NULL, 10);
	return 0;
}

/*
 * A fetched header block is "NATS/1.0\r\nName: value\r\n...\r\n\r\n", in which
 * each \r has been replaced by a NUL.
 */
const char *
jet_get_header(const struct jet_raw_message *raw, const char *name,
    const char *otherwise)
{
	const char *p = raw->headers;
	size_t len = strlen(name);

	if (p == NULL)
		return (p = received_get_header(raw->received, name)) != NULL ?
		    p : otherwise;
	for (; *p != '\0'; p += strlen(p) + 2)
		if (strncmp(p, name, len) == 0 && p[len] == ':')
			return p + len + 1 + (p[len + 1] == ' ');
	return otherwise;
}

/*
 * The text holds milliseconds in hexadecimal.  If it does not, as from another
 * client, the message keeps the server's time.
 */
static void
decode_push_time(const char *text, struct queue_message *message)
{
	char *end;
	unsigned long long ms = strtoull(text, &end, 16);

	if (end != text && *end == '\0' &&
	    ms < (unsigned long long)(INT64_MAX / NUM_NS_PER_MS))
		message->ts_ns = (int64_t)ms * NUM_NS_PER_MS;
}

/* Split a long key and id off the front of the payload. */
static void
decode_long_key_and_id(const struct jet_raw_message *raw,
    struct queue_message *message)
{
	const unsigned char *p = raw->data;
	char *end;
	unsigned long key_len =
	    strtoul(jet_get_header(raw, "Dsq-Front", ""), &end, 10);
	unsigned long id_len = strtoul(end, NULL, 10);

	if (key_len > raw->len || id_len > raw->len - key_len)
		return;
	if (key_len > 0) {
		message->key = p;
		message->key_len = key_len;
	}
	if (id_len > 0) {
		message->id = p + key_len;
		message->id_len = id_len;
	}
	message->payload = p + key_len + id_len;
	message->payload_len = raw->len - key_len - id_len;
}

/* Parse "dsqueue.NAME.key.PART.KEY" by position, since NAME may be "key". */
unsigned int
jet_parse_partition(const struct jet *q, const char *subject, const char **key)
{
	size_t len = strlen("dsqueue.") + strlen(q->name);
	unsigned long part;
	char *end;

	if (key != NULL)
		*key = NULL;
	if (strlen(subject) <= len || strncmp(subject + len, ".key.", 5) != 0)
		return 0;
	part = strtoul(subject + len + 5, &end, 10);
	if (*end != '.' || part > q->settings.partitions ||
	    subject[len + 5] < '1')
		return 0;
	if (key != NULL)
		*key = end + 1;
	return (unsigned int)part;
}

/* Return the TIME of a generated id "nNONCE-NUMBER-TIME", or else NULL. */
static const char *
find_time_in_id(const char *id)
{
	static const char hex[] = "0123456789abcdef";
	size_t len = *id == 'n' ? strspn(++id, hex) : 0;

	if (len < 9 || len > 16 || id[len] != '-')
		return NULL;
	id += len + 1;
	id += strspn(id, hex);
	if (*id != '-' || id[1 + strspn(id + 1, hex)] != '\0')
		return NULL;
	return id + 1;
}

void
jet_decode_message(struct jet *q, const struct jet_raw_message *raw,
    struct queue_message *message)
{
	const char *key, *id, *time;

	*message = (struct queue_message){ .payload = raw->data,
	    .payload_len = raw->len, .seq = raw->seq, .ts_ns = raw->ts_ns,
	    .attempt = raw->attempt };
	(void)jet_parse_partition(q, raw->subject, &key);
	if (key != NULL)
		message->key = jet_unescape_token(q->key, sizeof(q->key), key,
		    &message->key_len);
	if ((id = jet_get_original_id(raw)) == NULL)
		return;
	time = *id == 'i' ? jet_get_header(raw, "Dsq-Time", NULL) :
	    find_time_in_id(id);
	decode_push_time(time != NULL ? time : "", message);
	if (time == NULL) {
		message->id = id;
		message->id_len = strlen(id);
	} else if (*id == 'i') {
		message->id = jet_unescape_token(q->id, sizeof(q->id), id + 1,
		    &message->id_len);
	}
	if ((key != NULL && strncmp(key, "==", 2) == 0) ||
	    strncmp(id, "i==", 3) == 0)
		decode_long_key_and_id(raw, message);
}

const char *
jet_get_original_id(const struct jet_raw_message *raw)
{
	const char *id = jet_get_header(raw, "Nats-Msg-Id", NULL);

	/* A dead letter has no id for the server, and "r" marks an alias. */
	if (id == NULL || *id == 'r')
		return jet_get_header(raw, "Dsq-Msg-Id", id);
	return id;
}
