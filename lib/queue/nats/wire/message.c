/*
 * message: between a message of the queue and one of the server.
 *
 * The subject tells the partition and the key, "Nats-Msg-Id" the user's id
 * ("i" before it) or ours ("n", with the time of the push).  What is too long
 * for that stands there as a hash, and as it is before the payload, as the
 * server takes only 64 KiB of headers: "Dsq-Front" says how long key and id are
 * there.  Any other id is that of another client, and is shown as it is.
 */

#include "wire.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/crc.h"
#include "lib/base/num.h"

#define PART_SEED	445135U		/* a to p fall into sixteen partitions */

/* --- out ----------------------------------------------------------------- */

const char **
jet_add_header(const char **h, const char *name, const char *value)
{
	if (value != NULL) {
		*h++ = name;
		*h++ = value;
	}
	*h = NULL;
	return h;
}

/* These two return the length of what is only a hash there, else 0. */
static size_t
put_id(const struct jet *q, const struct queue_message *m, uint64_t no,
    struct jet_out *out)
{
	char *p = stpcpy(out->id, m->id != NULL ? "i" : "n");

	if (m->id != NULL)
		return jet_encode(p, JET_WORD_MAX, m->id, m->id_len) ? 0 : m->id_len;
	p = stpcpy(jet_hex(p, q->nonce), "-");
	p = stpcpy(jet_hex(p, no), "-");
	(void)stpcpy(p, out->ts);
	return 0;
}

static size_t
put_subject(const struct jet *q, const struct queue_message *m, struct jet_out *out)
{
	char *p = stpcpy(stpcpy(out->subject, "dsqueue."), q->name);

	if (m->key == NULL) {
		/* A subject of its own: max-per-key is none of its business. */
		(void)stpcpy(stpcpy(p, ".free."), q->per_key ? out->id : "=");
		return 0;
	}
	p += snprintf(p, 32, ".key.%" PRIu64 ".",
	    1 + hash64(m->key, m->key_len, PART_SEED) % q->set.parts);
	return jet_encode(p, JET_WORD_MAX, m->key, m->key_len) ? 0 : m->key_len;
}

int
jet_form_out(struct jet *q, const struct queue_message *m, uint64_t no,
    struct jet_out *out)
{
	const char **h = out->headers;
	size_t key_len, id_len;

	(void)jet_hex(out->ts, (uint64_t)(m->ts_ns / NUM_NS_PER_MS));
	id_len = put_id(q, m, no, out);
	key_len = put_subject(q, m, out);
	*h++ = "Nats-Msg-Id";
	*h++ = out->id;
	h = jet_add_header(h, "Dsq-Time", m->id != NULL ? out->ts : NULL);
	out->letter = (struct jet_letter){ q->stream, out->subject, out->headers,
	    m->payload, m->payload_len };
	if (key_len + id_len == 0)
		return 0;
	/* What is only a hash elsewhere goes before the payload, as it is. */
	snprintf(out->front, sizeof(out->front), "%zu %zu", key_len, id_len);
	(void)jet_add_header(h, "Dsq-Front", out->front);
	q->body.len = 0;
	if (buf_put(&q->body, m->key, key_len) == -1 ||
	    buf_put(&q->body, m->id, id_len) == -1 ||
	    buf_put(&q->body, m->payload, m->payload_len) == -1)
		return -1;
	out->letter.data = q->body.data;
	out->letter.len = q->body.len;
	return 0;
}

void
jet_form_alias(struct jet_out *out, uint64_t earlier)
{
	const char **end = out->headers;

	while (*end != NULL)
		end += 2;
	snprintf(out->alias, sizeof(out->alias), "r%" PRIu64 "-%s", earlier,
	    out->id);
	out->headers[1] = out->alias;
	(void)jet_add_header(end, "Dsq-Msg-Id", out->id);
}

/* --- in ------------------------------------------------------------------ */

/* "$JS.ACK.STREAM.GROUP-PART.DELIVERED.SEQ.CONSUMER_SEQ.TIME.PENDING", with
 * two words more before the stream, and one at the end, on newer servers. */
int
jet_reply(const char *reply, struct jet_reply *r)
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
	cnt = cnt == 9 ? 4 : 6;
	if ((dash = memrchr(reply, '-', (size_t)(words[cnt] - reply))) == NULL)
		return -1;
	r->subject = reply;
	r->part = (unsigned int)strtoul(dash + 1, NULL, 10);
	r->delivered = strtoull(words[cnt], NULL, 10);
	r->seq = strtoull(words[cnt + 1], NULL, 10);
	r->consumer_seq = strtoull(words[cnt + 2], NULL, 10);
	r->ts_ns = strtoll(words[cnt + 3], NULL, 10);
	r->pending = strtoull(words[cnt + 4], NULL, 10);
	return 0;
}

/* A stream has "NATS/1.0\r\nName: value\r\n...\r\n\r\n"; each \r is a NUL here. */
const char *
jet_header(const struct jet_form *f, const char *name, const char *otherwise)
{
	const char *p = f->headers;
	size_t len = strlen(name);

	if (p == NULL)
		return (p = line_header(f->m, name)) != NULL ? p : otherwise;
	for (; *p != '\0'; p += strlen(p) + 2)
		if (strncmp(p, name, len) == 0 && p[len] == ':')
			return p + len + 1 + (p[len + 1] == ' ');
	return otherwise;
}

/* Milliseconds in hexadecimal; what a stranger sent has the server's time. */
static void
get_time(const char *text, struct queue_message *m)
{
	char *end;
	unsigned long long ms = strtoull(text, &end, 16);

	if (end != text && *end == '\0' &&
	    ms < (unsigned long long)(INT64_MAX / NUM_NS_PER_MS))
		m->ts_ns = (int64_t)ms * NUM_NS_PER_MS;
}

/* Key and id that were too long for their places. */
static void
get_front(const struct jet_form *f, struct queue_message *m)
{
	const unsigned char *p = f->data;
	char *end;
	unsigned long key_len = strtoul(jet_header(f, "Dsq-Front", ""), &end, 10);
	unsigned long id_len = strtoul(end, NULL, 10);

	if (key_len > f->len || id_len > f->len - key_len)
		return;
	if (key_len > 0) {
		m->key = p;
		m->key_len = key_len;
	}
	if (id_len > 0) {
		m->id = p + key_len;
		m->id_len = id_len;
	}
	m->payload = p + key_len + id_len;
	m->payload_len = f->len - key_len - id_len;
}

/* "dsqueue.NAME.key.PART.KEY"; the name may be "key", too. */
unsigned int
jet_part_in(const struct jet *q, const char *subject, const char **key)
{
	size_t len = strlen("dsqueue.") + strlen(q->name);
	unsigned long part;
	char *end;

	if (key != NULL)
		*key = NULL;
	if (strlen(subject) <= len || strncmp(subject + len, ".key.", 5) != 0)
		return 0;
	part = strtoul(subject + len + 5, &end, 10);
	if (*end != '.' || part > q->set.parts || subject[len + 5] < '1')
		return 0;
	if (key != NULL)
		*key = end + 1;
	return (unsigned int)part;
}

/* The time in an id that put_id() made up, "nNONCE-NUMBER-TIME"; else NULL. */
static const char *
time_in(const char *id)
{
	static const char hex[] = "0123456789abcdef";
	size_t len = *id == 'n' ? strspn(++id, hex) : 0;

	if (len < 9 || len > 16 || id[len] != '-')
		return NULL;
	id += len + 1;
	id += strspn(id, hex);
	return *id == '-' && id[1 + strspn(id + 1, hex)] == '\0' ? id + 1 : NULL;
}

void
jet_form_in(struct jet *q, const struct jet_form *f, struct queue_message *m)
{
	const char *key, *id, *time;

	*m = (struct queue_message){ .payload = f->data,
	    .payload_len = f->len, .seq = f->seq, .ts_ns = f->ts_ns,
	    .attempt = f->attempt };
	(void)jet_part_in(q, f->subject, &key);
	if (key != NULL)
		m->key = jet_decode(q->key, sizeof(q->key), key, &m->key_len);
	if ((id = jet_form_id(f)) == NULL)
		return;
	time = *id == 'i' ? jet_header(f, "Dsq-Time", NULL) : time_in(id);
	get_time(time != NULL ? time : "", m);
	if (time == NULL) {
		m->id = id;
		m->id_len = strlen(id);
	} else if (*id == 'i') {
		m->id = jet_decode(q->id, sizeof(q->id), id + 1, &m->id_len);
	}
	if ((key != NULL && strncmp(key, "==", 2) == 0) ||
	    strncmp(id, "i==", 3) == 0)
		get_front(f, m);
}

const char *
jet_form_id(const struct jet_form *f)
{
	const char *id = jet_header(f, "Nats-Msg-Id", NULL);

	return id == NULL || *id == 'r' ? jet_header(f, "Dsq-Msg-Id", id) : id;
}
