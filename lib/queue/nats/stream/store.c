/*
 * store: messages of a stream: put one there, read one, remove some.
 *
 * {"stream":"...", "seq":7, "duplicate": true} says so.  Number 0 is a copy of
 * ours that is still on its way, and may be stored or not.
 */

#include "stream.h"

#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <resolv.h>
#include <stdlib.h>
#include <string.h>

/* --- putting -------------------------------------------------------------- */

/* The subject may be that of another stream by now. */
static bool
names(const char *data, size_t len, const char *stream)
{
	size_t n = strlen(stream);
	const char *p = memmem(data, len, stream, n);

	return p > data && p + n < data + len && p[-1] == '"' && p[n] == '"';
}

int
jet_stored(struct jet *q, const char *stream, struct line_msg *m,
    uint64_t *seq, bool *duplicate)
{
	size_t len;
	const char *data = line_data(m, &len), *p;
	int rc;

	if (memmem(data, len, "\"error\"", 7) != NULL &&
	    (rc = jet_answer(q, m, NULL)) != 1) {
		if (rc == -1 && errno == EAGAIN && stream == q->aside)
			return queue_fail(EAGAIN, "stream %s is full", stream);
		return rc == -1 && errno == EALREADY ? 2 : rc;
	}
	p = memmem(data, len, "\"seq\":", 6);
	*seq = p == NULL ? 0 : strtoull(p + 6, NULL, 10);
	*duplicate = memmem(data, len, "\"duplicate\":", 12) != NULL;
	if (*seq == 0 && *duplicate)
		return 2;
	if (*seq != 0 && names(data, len, stream))
		return 1;
	*seq = 0;
	return queue_fail(EPROTO, "not stored in stream %s: %.*s", stream,
	    (int)len, data);
}

static int
letter_stored(struct jet *q, void *arg, size_t i, struct line_msg *m)
{
	const struct jet_letter *l = arg;
	uint64_t seq;
	bool duplicate;

	(void)i;
	return jet_stored(q, l->stream, m, &seq, &duplicate);
}

int
jet_store(struct jet *q, struct jet_letter *l, bool change)
{
	struct jet_ask ask = { .arg = l, .cnt = 1, .letter = l,
	    .answer = letter_stored, .change = change };

	return jet_ask(q, &ask);
}

/* --- reading -------------------------------------------------------------- */

/* "NATS/1.0\r\nName: value\r\n...\r\n\r\n", and a NUL for each end of line. */
static const char *
stored_header(void *from, const char *name)
{
	const char *p = from;
	size_t len = strlen(name);

	while (*p != '\0') {
		if (strncmp(p, name, len) == 0 && p[len] == ':') {
			p += len + 1;
			return p + (*p == ' ');
		}
		p += strlen(p) + 2;
	}
	return NULL;
}

static int
unpack(struct buf *b, const char *text, size_t *len)
{
	size_t room = strlen(text) / 4 * 3 + 8;
	int n;

	if (buf_reserve(b, room) == -1)
		return -1;
	n = b64_pton(text, b->data + b->len, room - 4);
	*len = n < 0 ? 0 : (size_t)n;
	memset(b->data + b->len + *len, 0, 4);
	return 0;
}

int
jet_get(struct jet *q, const char *stream, const char *text,
    struct jet_form *f)
{
	struct json_object *a = jet_api(q, "STREAM.MSG.GET", stream, text), *m;
	size_t headers_len, len, subject_len;
	char *p;

	if (a == NULL)
		return errno == ENOMSG ? 0 : -1;
	m = json_object_object_get(a, "message");
	subject_len = strlen(json_text(m, "subject")) + 1;
	q->found.len = 0;
	if (buf_put(&q->found, json_text(m, "subject"), subject_len) == -1 ||
	    unpack(&q->found, json_text(m, "hdrs"), &headers_len) == -1)
		goto failed;
	q->found.len += headers_len + 4;
	if (unpack(&q->found, json_text(m, "data"), &len) == -1)
		goto failed;
	p = (char *)q->found.data + subject_len;
	for (size_t i = 0; i < headers_len; i++)
		if (p[i] == '\r')
			p[i] = '\0';
	*f = (struct jet_form){ .subject = (char *)q->found.data,
	    .header = stored_header, .from = p, .data = p + headers_len + 4,
	    .len = len, .seq = json_u64(m, "seq"), .attempt = 1,
	    .ts_ns = jet_parse_time(json_text(m, "time")) };
	json_object_put(a);
	return 1;
failed:
	json_object_put(a);
	return -1;
}

/* --- removing ------------------------------------------------------------- */

int
jet_discard(struct jet *q, const char *stream, const char *text, uint64_t *cnt)
{
	struct json_object *a = jet_api(q, "STREAM.PURGE", stream, text);
	uint64_t n;

	if (a == NULL)
		return -1;
	n = json_u64(a, "purged");
	if (n > 0 || !q->repeated)	/* else the number was lost */
		*cnt = n;
	json_object_put(a);
	return 0;
}
