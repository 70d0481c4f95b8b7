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
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- putting -------------------------------------------------------------- */

int
jet_stored(struct jet *q, const char *stream, struct line_msg *m,
    struct jet_ahead *a)
{
	size_t len;
	const char *data = line_data(m, &len), *p;
	int rc;

	a->duplicate = strstr(data, "\"duplicate\":") != NULL;
	if (strstr(data, "\"error\"") != NULL &&
	    (rc = jet_answer(m, NULL)) != JET_DONE)
		return errno == EAGAIN && stream == q->aside ?
		    queue_fail(EAGAIN, "stream %s is full", stream) : rc;
	p = strstr(data, "\"seq\":");
	a->seq = p == NULL ? 0 : strtoull(p + 6, NULL, 10);
	if (a->seq == 0 && a->duplicate)
		return JET_UNKNOWN;
	/* The subject may be that of another stream by now. */
	p = strstr(data, stream);
	if (a->seq != 0 && p != NULL && p > data && p[-1] == '"' &&
	    p[strlen(stream)] == '"')
		return JET_DONE;
	a->seq = 0;
	return queue_fail(EPROTO, "not stored in stream %s: %s", stream, data);
}

static int
letter_stored(struct jet *q, void *arg, size_t i, struct line_msg *m)
{
	const struct jet_letter *l = arg;
	struct jet_ahead a;

	(void)i;
	return jet_stored(q, l->stream, m, &a);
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

/* Those named Nats-* were instructions to the server, for one publication. */
const char **
jet_keep_headers(struct jet_form *f, const char *const *ours)
{
	char *p = f->from, *next, *colon;
	size_t cnt = 0, n = 0;
	const char **h;

	while (ours[cnt++] != NULL)
		;
	h = calloc(cnt + (size_t)((const char *)f->data - p), sizeof(*h));
	if (h == NULL)
		return NULL;
	for (; *p != '\0'; p = next) {
		next = p + strlen(p) + 2;
		if ((colon = strchr(p + 1, ':')) == NULL ||
		    strncmp(p, "Nats-", 5) == 0 || strncmp(p, "Dsq-", 4) == 0)
			continue;
		*colon++ = '\0';
		h[n++] = p;
		h[n++] = colon + (*colon == ' ');
	}
	memcpy(h + n, ours, cnt * sizeof(*h));
	return h;
}

__attribute__((format(printf, 4, 0))) static struct json_object *
call(struct jet *q, const char *what, const char *stream, const char *format,
    va_list ap)
{
	struct json_object *a;
	char *text;

	if (vasprintf(&text, format, ap) == -1)
		return NULL;
	a = jet_api(q, what, stream, text);
	free(text);
	return a;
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
jet_get(struct jet *q, const char *stream, struct jet_form *f,
    const char *format, ...)
{
	struct json_object *a, *m;
	size_t headers_len, len, subject_len;
	va_list ap;
	char *p;

	va_start(ap, format);
	a = call(q, "STREAM.MSG.GET", stream, format, ap);
	va_end(ap);
	if (a == NULL)
		return errno == ENOMSG ? 0 : -1;
	m = json_get(a, "message");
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

int
jet_next(struct jet *q, uint64_t seq, const char *filter, struct jet_form *f)
{
	struct json_object *o = json_object_new_string(filter ? filter : ">");
	int rc = jet_get(q, q->stream, f, "{\"seq\":%" PRIu64
	    ",\"next_by_subj\":%s}", seq, json_object_to_json_string(o));

	json_object_put(o);
	return rc;
}

struct json_object *
jet_subjects(struct jet *q, const char *stream, const char *filter,
    uint64_t offset)
{
	char text[JET_SUBJECT_MAX + 64];

	snprintf(text, sizeof(text), "{\"subjects_filter\":\"%s\",\"offset\":"
	    "%" PRIu64 "}", filter, offset);
	return jet_api(q, "STREAM.INFO", stream, text);
}

int
jet_last_aside(struct jet *q, uint64_t *seq)
{
	struct json_object *a = jet_api(q, "STREAM.INFO", q->aside, "");

	*seq = json_u64(json_get(a, "state"), "last_seq");
	json_object_put(a);
	return a == NULL ? -1 : 0;
}

/* --- removing ------------------------------------------------------------- */

int
jet_discard(struct jet *q, const char *stream, uint64_t *cnt,
    const char *format, ...)
{
	struct json_object *a;
	uint64_t n;
	va_list ap;

	va_start(ap, format);
	a = call(q, "STREAM.PURGE", stream, format, ap);
	va_end(ap);
	if (a == NULL)
		return -1;
	n = json_u64(a, "purged");
	if (n > 0 || !q->repeated)	/* else the number was lost */
		*cnt = n;
	json_object_put(a);
	return 0;
}
