/*
 * form: between a message of the queue and one of the server.
 *
 * The subject tells the partition and the key, "Nats-Msg-Id" the user's id
 * ("i" before it) or ours ("n", with the time of the push).  What is too long
 * for that stands there as a hash, and as it is before the payload, as the
 * server takes only 64 KiB of headers: "Dsq-Front" says how long key and id are
 * there.  Any other id is that of another client, and is shown as it is.
 */

#include "wire.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/crc.h"
#include "lib/num.h"

#define PART_SEED	445135U		/* a to p fall into sixteen partitions */
#define OWN_ID_MAX	64U
#define WORD_MAX	128U		/* of a key or an id, encoded */

unsigned int
jet_part_of(const struct jet *q, const void *key, size_t len)
{
	return 1 + (unsigned int)(hash64(key, len, PART_SEED) %
	    q->set.parts);
}

/* --- out ----------------------------------------------------------------- */

static int
end_text(struct buf *b)
{
	return buf_put_byte(b, '\0');
}

static int
put_subject(struct jet *q, const struct queue_message *m, struct jet_out *out)
{
	struct buf *b = &out->subject;
	bool limited;

	if (m->key == NULL && out->usual)
		return 0;
	b->len = 0;
	out->usual = false;
	if (m->key != NULL)
		return buf_printf(b, "dsqueue.%s.key.%u.", q->name,
		    jet_part_of(q, m->key, m->key_len)) == -1 ||
		    jet_encode(b, m->key, m->key_len, WORD_MAX) == -1 ||
		    end_text(b) == -1 ? -1 : 0;
	/* A subject of its own: max-per-key is none of its business. */
	limited = json_u64(q->config, "max_msgs_per_subject") != 0;
	out->usual = !limited;
	return buf_printf(b, "dsqueue.%s.free.%s", q->name, limited ?
	    (char *)out->id.data : "=") == -1 || end_text(b) == -1 ? -1 : 0;
}

static int
put_id(struct jet *q, const struct queue_message *m, uint64_t no,
    struct jet_out *out)
{
	char text[OWN_ID_MAX], *p = text;

	out->id.len = 0;
	if (m->id == NULL) {
		*p++ = 'n';
		p = jet_hex(p, q->nonce);
		*p++ = '-';
		p = jet_hex(p, no);
		*p++ = '-';
		p = jet_hex(p, (uint64_t)(m->ts_ns / NUM_NS_PER_MS));
		return buf_put(&out->id, text, (size_t)(p + 1 - text));
	}
	return buf_put_byte(&out->id, 'i') == -1 ||
	    jet_encode(&out->id, m->id, m->id_len, WORD_MAX) == -1 ||
	    end_text(&out->id) == -1 ? -1 : 0;
}

/* What is only a hash elsewhere goes before the payload, as it is. */
static int
put_front(const struct queue_message *m, bool key, bool id,
    struct jet_out *out)
{
	size_t key_len = key ? m->key_len : 0, id_len = id ? m->id_len : 0;

	snprintf(out->front, sizeof(out->front), "%zu %zu", key_len, id_len);
	out->body.len = 0;
	if ((key && buf_put(&out->body, m->key, key_len) == -1) ||
	    (id && buf_put(&out->body, m->id, id_len) == -1) ||
	    buf_put(&out->body, m->payload, m->payload_len) == -1)
		return -1;
	out->letter.data = out->body.data;
	out->letter.len = out->body.len;
	return 0;
}

int
jet_form_out(struct jet *q, const struct queue_message *m, uint64_t no,
    struct jet_out *out)
{
	const char **h = out->headers, *word;
	bool key, id;

	if (put_id(q, m, no, out) == -1 || put_subject(q, m, out) == -1)
		return -1;
	out->letter = (struct jet_letter){ q->stream, (char *)out->subject.data,
	    h, m->payload, m->payload_len };
	*h++ = "Nats-Msg-Id";
	*h++ = (char *)out->id.data;
	(void)jet_part_in(q, (char *)out->subject.data, &word);
	key = m->key != NULL && word != NULL && strncmp(word, "==", 2) == 0;
	id = m->id != NULL && strncmp((char *)out->id.data, "i==", 3) == 0;
	if (key || id) {
		if (put_front(m, key, id, out) == -1)
			return -1;
		*h++ = "Dsq-Front";
		*h++ = out->front;
	}
	if (m->id != NULL) {
		snprintf(out->ts, sizeof(out->ts), "%" PRIx64,
		    (uint64_t)(m->ts_ns / NUM_NS_PER_MS));
		*h++ = "Dsq-Time";
		*h++ = out->ts;
	}
	*h = NULL;
	return 0;
}

void
jet_out_release(struct jet_out *out)
{
	buf_release(&out->subject);
	buf_release(&out->id);
	buf_release(&out->body);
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
	p = words[cnt == 9 ? 3 : 5];
	if ((dash = strchr(p, '.')) == NULL)
		return -1;
	while (dash > p && *dash != '-')
		dash--;
	r->part = (unsigned int)strtoul(dash + 1, NULL, 10);
	cnt = cnt == 9 ? 4 : 6;
	r->delivered = strtoull(words[cnt], NULL, 10);
	r->seq = strtoull(words[cnt + 1], NULL, 10);
	r->ts_ns = strtoll(words[cnt + 3], NULL, 10);
	r->pending = strtoull(words[cnt + 4], NULL, 10);
	return 0;
}

static int
get_word(const char *word, struct buf *out)
{
	int got = jet_decode(out, word, strlen(word));

	if (got != 0)
		return got == 1 ? 0 : -1;
	out->len = 0;			/* not ours: as it is */
	return buf_put_str(out, word);
}

/* Milliseconds in hexadecimal; what a stranger sent has the server's time. */
static void
get_time(const char *text, struct queue_message *m)
{
	char *end;
	unsigned long long ms;

	if (text == NULL)
		return;
	ms = strtoull(text, &end, 16);
	if (end != text && *end == '\0' &&
	    ms < (unsigned long long)(INT64_MAX / NUM_NS_PER_MS))
		m->ts_ns = (int64_t)ms * NUM_NS_PER_MS;
}

/* Key and id that were too long for their places. */
static void
get_front(const struct jet_form *f, struct queue_message *m)
{
	const char *text = f->header(f->from, "Dsq-Front");
	const unsigned char *p = f->data;
	unsigned long key_len, id_len;
	char *end;

	if (text == NULL)
		return;
	key_len = strtoul(text, &end, 10);
	id_len = strtoul(end, &end, 10);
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

int
jet_form_in(struct jet *q, const struct jet_form *f, struct queue_message *m)
{
	const char *key, *id, *time;

	*m = (struct queue_message){ .payload = f->data,
	    .payload_len = f->len, .seq = f->seq, .ts_ns = f->ts_ns,
	    .attempt = f->attempt };
	(void)jet_part_in(q, f->subject, &key);
	if (key != NULL) {
		if (get_word(key, &q->key) == -1)
			return -1;
		m->key = q->key.data;
		m->key_len = q->key.len;
	}
	if ((id = jet_form_id(f)) == NULL)
		return 0;
	time = *id == 'i' ? f->header(f->from, "Dsq-Time") : time_in(id);
	get_time(time, m);
	if (time == NULL) {
		m->id = id;
		m->id_len = strlen(id);
	} else if (*id == 'i') {
		if (get_word(id + 1, &q->id) == -1)
			return -1;
		m->id = q->id.data;
		m->id_len = q->id.len;
	}
	if ((key != NULL && strncmp(key, "==", 2) == 0) ||
	    strncmp(id, "i==", 3) == 0)
		get_front(f, m);
	return 0;
}

const char *
jet_form_id(const struct jet_form *f)
{
	const char *id = f->header(f->from, "Nats-Msg-Id"), *old = NULL;

	if (id == NULL || *id == 'r')
		old = f->header(f->from, "Dsq-Msg-Id");
	return old != NULL ? old : id;
}
