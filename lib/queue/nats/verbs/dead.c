/*
 * dead: dead letters, in the stream aside: the message as it was, its
 * headers and what there is to say of its end.  The subject ends in the number
 * it had, so that one who dies twice, for its acknowledgement was lost, is one.
 */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HEADERS_CNT	10U
#define REUSED		UINT64_C(1000000000000)	/* added to such a number */

static int
get_dead(struct jet *q, uint32_t group, uint64_t seq, struct jet_form *f)
{
	char text[JET_SUBJECT_MAX];

	snprintf(text, sizeof(text), "{\"last_by_subj\":"
	    "\"dsqaside.%s.dead.%u.%" PRIu64 "\"}", q->name, group, seq);
	return jet_get(q, q->aside, text, f);
}

/* --- dying --------------------------------------------------------------- */

/*
 * After a crash a server may use a number again.  A letter that is older than
 * the message is that of another one, and would be hidden by ours.
 */
static int
number_of(struct jet *q, const struct jet_reply *r, uint64_t *no)
{
	struct jet_form f;
	int rc;

	*no = r->seq;
	while ((rc = get_dead(q, q->group, *no, &f)) == 1 && f.ts_ns < r->ts_ns)
		*no += REUSED;
	/* A stream that is missing is not a queue that was removed. */
	return rc == -1 && errno != ENOENT ? -1 : 0;
}

int
jet_die(struct jet *q, struct line_msg *m, uint32_t attempt,
    const struct queue_fate *fate)
{
	static const char *const kept[] = { "Nats-Msg-Id", "Dsq-Front",
	    "Dsq-Time" };
	static const char *const as[] = { "Dsq-Msg-Id", "Dsq-Front",
	    "Dsq-Time" };
	const char *headers[2 * HEADERS_CNT + 1];
	char subject[JET_SUBJECT_MAX];
	struct jet_letter l = { .stream = q->aside, .subject = subject,
	    .headers = headers };
	char tries[24], status[24];
	const char **h = headers, *value;
	struct buf output = { 0 };
	struct jet_reply r;
	size_t len = fate->output_len;
	uint64_t no;
	int rc;

	if (jet_reply(line_reply(m), &r) == -1)
		return 0;
	if (number_of(q, &r, &no) == -1)
		return -1;
	snprintf(subject, sizeof(subject), "dsqaside.%s.dead.%u.%" PRIu64,
	    q->name, q->group, no);
	snprintf(tries, sizeof(tries), "%" PRIu32, attempt);
	snprintf(status, sizeof(status), "%d", fate->status);
	for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++) {
		value = line_header(m, kept[i]);
		if (value != NULL && i == 0 && *value == 'r')
			value = line_header(m, as[i]);
		if (value != NULL) {
			*h++ = as[i];
			*h++ = value;
		}
	}
	*h++ = "Dsq-Subject";
	*h++ = line_subject(m);
	*h++ = "Dsq-Tries";
	*h++ = tries;
	*h++ = "Dsq-Status";
	*h++ = status;
	*h++ = "Dsq-Reason";
	*h++ = fate->reason == NULL ? "" : fate->reason;
	if (len > QUEUE_OUTPUT_MAX)
		len = QUEUE_OUTPUT_MAX;
	if (len > 0 && jet_encode(&output, (const char *)fate->output +
	    fate->output_len - len, len, SIZE_MAX) == 0 &&
	    buf_put_byte(&output, '\0') == 0) {
		*h++ = "Dsq-Stderr";
		*h++ = (char *)output.data;
	}
	*h = NULL;
	l.data = line_data(m, &l.len);
	rc = jet_store(q, &l, false);
	if (rc == -1 && errno == EMSGSIZE && output.len > 0) {
		h[-2] = NULL;		/* the message itself matters more */
		rc = jet_store(q, &l, false);
	}
	buf_release(&output);
	return rc == -1 ? -1 : jet_tell(q, line_reply(m), "+ACK");
}

/* --- the list of them ---------------------------------------------------- */

static int
ascending(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

static int
add_numbers(struct jet *q, struct json_object *subjects, size_t cnt)
{
	uint64_t *more = reallocarray(q->dead, q->dead_cnt + cnt + 1,
	    sizeof(*more));

	if (more == NULL)
		return -1;
	q->dead = more;
	json_object_object_foreach(subjects, name, value) {
		(void)value;
		q->dead[q->dead_cnt++] = strtoull(strrchr(name, '.') + 1, NULL,
		    10);
	}
	return 0;
}

static int
list_dead(struct jet *q, uint32_t group)
{
	struct json_object *a, *subjects;
	char filter[JET_SUBJECT_MAX];
	size_t cnt;
	int rc;

	q->dead_cnt = 0;
	q->dead_group = group;
	snprintf(filter, sizeof(filter), "dsqaside.%s.dead.%u.>", q->name,
	    group);
	do {
		if ((a = jet_read_aside(q, filter, q->dead_cnt)) == NULL)
			return -1;
		subjects = json_object_object_get(json_object_object_get(a,
		    "state"), "subjects");
		cnt = subjects == NULL ? 0 :
		    (size_t)json_object_object_length(subjects);
		rc = cnt == 0 ? 0 : add_numbers(q, subjects, cnt);
		json_object_put(a);
	} while (rc == 0 && cnt > 0);
	if (q->dead_cnt > 0)
		qsort(q->dead, q->dead_cnt, sizeof(*q->dead), ascending);
	return rc;
}

/* --- one of them --------------------------------------------------------- */

static const char *
or_empty(const char *text)
{
	return text == NULL ? "" : text;
}

/* Its headers have other names than those of a living one. */
static const char *
living_header(void *from, const char *name)
{
	const struct jet_form *f = from;

	return f->header(f->from, strcmp(name, "Nats-Msg-Id") == 0 ?
	    "Dsq-Msg-Id" : name);
}

static int
living(struct jet *q, struct jet_form *stored, uint64_t seq,
    struct queue_message *m)
{
	struct jet_form f = *stored;

	f.subject = or_empty(stored->header(stored->from, "Dsq-Subject"));
	f.header = living_header;
	f.from = stored;
	f.seq = seq;
	return jet_form_in(q, &f, m);
}

static int
fill(struct jet *q, struct jet_form *stored, uint64_t seq,
    struct queue_dead *d)
{
	struct buf output = { 0 };
	const char *text;
	int rc;

	if (living(q, stored, seq, &d->m) == -1)
		return -1;
	d->died_ns = stored->ts_ns;
	d->tries = strtoull(or_empty(stored->header(stored->from,
	    "Dsq-Tries")), NULL, 10);
	d->status = (int)strtol(or_empty(stored->header(stored->from,
	    "Dsq-Status")), NULL, 10);
	(void)strlcpy(d->reason, or_empty(stored->header(stored->from,
	    "Dsq-Reason")), sizeof(d->reason));
	d->output_len = 0;
	text = stored->header(stored->from, "Dsq-Stderr");
	rc = text == NULL ? 0 : jet_decode(&output, text, strlen(text));
	if (rc == 1 && output.len <= sizeof(d->output)) {
		memcpy(d->output, output.data, output.len);
		d->output_len = output.len;
	}
	buf_release(&output);
	return rc == -1 ? -1 : 0;
}

int
jet_dead_next(struct queue *queue, uint32_t group, uint64_t *seq,
    struct queue_dead *d)
{
	struct jet *q = jet_of(queue);
	struct jet_form f;
	int rc;

	if ((*seq == 0 || q->dead_group != group) && list_dead(q, group) == -1)
		return -1;
	for (size_t i = 0; i < q->dead_cnt; i++) {
		if (q->dead[i] < *seq)
			continue;
		if ((rc = get_dead(q, group, q->dead[i], &f)) == 0)
			continue;	/* gone meanwhile */
		*seq = q->dead[i];
		return rc == -1 || fill(q, &f, *seq, d) == -1 ? -1 : 1;
	}
	return 0;
}

static int
remove_one(struct queue *queue, uint32_t group, uint64_t seq)
{
	struct jet *q = jet_of(queue);
	char text[JET_SUBJECT_MAX];
	uint64_t n = 1;

	snprintf(text, sizeof(text), "{\"filter\":\"dsqaside.%s.dead.%u.%"
	    PRIu64 "\"}", q->name, group, seq);
	if (jet_discard(q, q->aside, text, &n) == -1)
		return -1;
	errno = ENOMSG;
	return n > 0 ? 0 : -1;
}

static int
push_anew(struct jet *q, const struct queue_message *m, int64_t died_ns,
    uint64_t no)
{
	struct jet_out out = { .len = 0 };
	struct jet_letter l = { .stream = q->stream };
	const char **h;
	char id[48];
	uint64_t room = jet_bytes_left(q);
	int rc;

	if (room != UINT64_MAX && jet_read(q) == -1)
		return -1;
	room = jet_bytes_left(q);
	if ((rc = jet_form_out(q, m, 0, &out)) == 0) {
		/* The one it had may have been seen not long ago.  Numbers
		 * begin anew after some crashes, so the time tells, too. */
		snprintf(id, sizeof(id), "r%" PRIu64 "-%" PRIx64, no,
		    (uint64_t)died_ns);
		out.headers[1] = id;
		for (h = out.headers; *h != NULL; h += 2)
			;
		*h++ = "Dsq-Msg-Id";
		*h++ = (char *)out.id.data;
		*h = NULL;
		l.subject = (char *)out.subject.data;
		l.headers = out.headers;
		l.data = out.data;
		l.len = out.len;
		rc = jet_room_for(q, &out, &room) == -1 ? -1 :
		    jet_store(q, &l, true);
	}
	jet_out_release(&out);
	return rc;
}

/* At the end, with its key and the id it had, also if that was the default. */
static int
requeue_one(struct queue *queue, uint32_t group, uint64_t seq)
{
	struct jet *q = jet_of(queue);
	struct queue_message m;
	struct jet_form f;
	char id[QUEUE_ID_MAX];
	int rc;

	if (q->set.groups_cnt > 1)
		return queue_fail(ENOTSUP, "a dead letter of one group would "
		    "come to all of them");
	if ((rc = get_dead(q, group, seq, &f)) != 1) {
		if (rc == 0)
			errno = ENOMSG;
		return -1;
	}
	if (q->set.closed) {
		errno = ESHUTDOWN;
		return -1;
	}
	if (living(q, &f, seq, &m) == -1)
		return -1;
	if (m.id == NULL) {
		queue_default_id(queue, &m, id);
		m.id = id;
		m.id_len = strlen(id);
	}
	if (push_anew(q, &m, f.ts_ns, f.seq) == -1)
		return -1;
	return remove_one(queue, group, seq);
}

int
jet_dead_many(struct queue *queue, uint32_t group, bool back,
    const uint64_t *seqs, int *errnums, size_t cnt)
{
	for (size_t i = 0; i < cnt; i++) {
		errnums[i] = 0;
		if ((back ? requeue_one(queue, group, seqs[i]) :
		    remove_one(queue, group, seqs[i])) == 0)
			continue;
		if (errno != ENOMSG && errno != EEXIST)
			return -1;
		errnums[i] = errno;
	}
	return 0;
}
