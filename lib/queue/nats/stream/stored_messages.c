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

int
jet_stored(struct jet *q, const char *stream, struct line_msg *m,
    struct jet_place *a)
{
	size_t len;
	const char *data = line_data(m, &len), *p;
	int rc;

	a->duplicate = strstr(data, "\"duplicate\":") != NULL;
	if (strstr(data, "\"error\"") != NULL &&
	    (rc = jet_answer(q, m)) != JET_DONE)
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
letter_stored(struct jet_ask *ask, struct line_msg *m)
{
	return jet_stored(ask->q, ask->letter->stream, m,
	    &(struct jet_place){ 0 });
}

int
jet_store(struct jet *q, struct jet_letter *l, bool change)
{
	struct jet_ask ask = { .cnt = 1, .letter = l,
	    .answer = letter_stored, .change = change };

	return jet_ask(q, &ask);
}

/* --- reading -------------------------------------------------------------- */

/* Those named Nats-* were instructions to the server, for one publication. */
const char **
jet_keep_headers(struct jet_form *f, const char *const *ours)
{
	char *p = f->headers, *next, *colon;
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

/* Decode into zeroed memory that is as long as the text. */
static size_t
unpack(char *to, const char *text)
{
	int n = b64_pton(text, (unsigned char *)to, strlen(text));

	return n < 0 ? 0 : (size_t)n;
}

/* The message in q->answer; rc is that of the question. */
static int
found(struct jet *q, struct jet_form *f, int rc)
{
	struct json_object *m = json_get(q->answer, "message");
	const char *subject = json_text(m, "subject"), *headers = json_text(m, "hdrs"),
	    *data = json_text(m, "data");
	char *p;

	if (rc == -1)
		return errno == ENOMSG ? 0 : -1;
	free(q->found);
	q->found = p = calloc(strlen(subject) + strlen(headers) + strlen(data) + 8, 1);
	if (p == NULL)
		return -1;
	*f = (struct jet_form){ .subject = p, .seq = json_u64(m, "seq"), .attempt = 1,
	    .ts_ns = jet_parse_time(json_text(m, "time")) };
	f->headers = p = stpcpy(p, subject) + 1;
	for (const char *end = p + unpack(p, headers); p < end; p++)
		if (*p == '\r')
			*p = '\0';
	f->data = p + 4;
	f->len = unpack(p + 4, data);
	return 1;
}

int
jet_unpack(struct jet *q, struct jet_form *f)
{
	return found(q, f, 0);
}

int
jet_get(struct jet *q, uint64_t seq, const char *filter, struct jet_form *f)
{
	struct json_object *o = json_object_new_string(filter);
	int rc = o == NULL ? -1 : jet_api(q, "STREAM.MSG.GET", q->stream, "{\"seq\":%"
	    PRIu64 ",\"next_by_subj\":%s}", seq, json_object_to_json_string(o));

	json_object_put(o);
	return found(q, f, rc);
}

int
jet_send_get(struct jet *q, uint64_t seq, const char *reply)
{
	char text[40];

	snprintf(text, sizeof(text), "{\"seq\":%" PRIu64 "}", seq);
	return jet_send_api(q, "STREAM.MSG.GET", q->stream, text, reply);
}

int
jet_get_aside(struct jet *q, const char *subject, struct jet_form *f)
{
	return found(q, f, jet_api(q, "STREAM.MSG.GET", q->aside,
	    "{\"last_by_subj\":\"%s\"}", subject));
}

int
jet_subjects(struct jet *q, const char *stream, const char *filter,
    int (*each)(void *arg, const char *subject), void *arg)
{
	uint64_t at = each == NULL ? INT32_MAX : 0, total;
	struct json_object *page;
	struct json_object_iter it;
	int rc;

	do {
		rc = jet_api(q, "STREAM.INFO", stream, "{\"subjects_filter\":\"%s\","
		    "\"offset\":%" PRIu64 "}", filter, at);
		page = json_get(json_get(q->answer, "state"), "subjects");
		if (rc == -1 || each == NULL || json_object_get(page) == NULL)
			break;
		total = json_u64(q->answer, "total");
		at += (uint64_t)json_object_object_length(page);
		json_object_object_foreachC(page, it) {
			if ((rc = each(arg, it.key)) == -1)
				break;
		}
		json_object_put(page);
	} while (rc == 0 && at < total);
	return rc;
}

int
jet_last_aside(struct jet *q, uint64_t *seq)
{
	int rc = jet_info(q, q->aside);

	*seq = json_u64(json_get(q->answer, "state"), "last_seq");
	return rc;
}

/* --- removing ------------------------------------------------------------- */

int
jet_discard(struct jet *q, const char *stream, const char *filter, uint64_t end,
    uint64_t *cnt)
{
	if (jet_api(q, "STREAM.PURGE", stream, "{\"filter\":\"%s\",\"seq\":%" PRIu64
	    "}", filter, end) == -1)
		return -1;
	if (json_u64(q->answer, "purged") > 0 || !q->repeated)	/* else it was lost */
		*cnt = json_u64(q->answer, "purged");
	return 0;
}
