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

#define DEAD		"dsqaside.%s.dead.%" PRIu32 ".%" PRIu64
#define REUSED		UINT64_C(1000000000000)	/* added to such a number */

static int
get_dead(struct jet *q, uint32_t group, uint64_t seq, struct jet_form *f)
{
	return jet_get(q, q->aside, f, "{\"last_by_subj\":\"" DEAD "\"}", q->name,
	    group, seq);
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
	return rc == -1 ? -1 : 0;
}

/* After a crash another message may have its number, but not its time. */
int
jet_original(struct jet *q, const struct jet_reply *r, struct jet_form *f)
{
	int rc = jet_get(q, q->stream, f, "{\"seq\":%" PRIu64 "}", r->seq);

	if (rc == 1 && f->ts_ns == r->ts_ns)
		return 0;
	if (rc != -1)
		errno = ESTALE;
	return -1;
}

/* At max_bytes version 2.9 drops the oldest letters, so keep a quarter free. */
static int
store_letter(struct jet *q, struct jet_letter *l)
{
	struct json_object *a = jet_api(q, "STREAM.INFO", q->aside, "");
	uint64_t most = json_u64(json_get(a, "config"), "max_bytes"),
	    bytes = json_u64(json_get(a, "state"), "bytes");

	if (a == NULL)
		return -1;
	json_object_put(a);
	if (most != 0 && bytes + jet_size(l) > most - most / 4)
		return queue_fail(EAGAIN, "stream %s is full; remove or requeue "
		    "dead letters", q->aside);
	return jet_store(q, l, false);
}

static const char **
add_header(const char **h, const char *name, const char *value)
{
	if (value != NULL) {
		*h++ = name;
		*h++ = value;
	}
	*h = NULL;
	return h;
}

int
jet_bury(struct jet *q, const struct jet_reply *r, uint32_t tries,
    const struct queue_fate *fate)
{
	char subject[JET_SUBJECT_MAX], count[24], status[24];
	const char *ours[2 * 8 + 1], **h = ours;
	size_t len = fate->output_len;
	struct buf output = { 0 };
	struct jet_form f;
	uint64_t no;
	int rc;

	if (number_of(q, r, &no) == -1 || jet_original(q, r, &f) == -1)
		return -1;
	snprintf(subject, sizeof(subject), DEAD, q->name, q->group, no);
	snprintf(count, sizeof(count), "%" PRIu32, tries);
	snprintf(status, sizeof(status), "%d", fate->status);
	h = add_header(h, "Dsq-Msg-Id", jet_form_id(&f));
	h = add_header(h, "Dsq-Front", f.header(f.from, "Dsq-Front"));
	h = add_header(h, "Dsq-Time", f.header(f.from, "Dsq-Time"));
	h = add_header(h, "Dsq-Subject", f.subject);
	h = add_header(h, "Dsq-Tries", count);
	h = add_header(h, "Dsq-Status", status);
	h = add_header(h, "Dsq-Reason", fate->reason);
	if (len > QUEUE_OUTPUT_MAX)
		len = QUEUE_OUTPUT_MAX;
	/* The message matters more; q->found holds its subject and headers. */
	if (len > 0 && jet_encode(&output, (const char *)fate->output +
	    fate->output_len - len, len, SIZE_MAX) == 0 &&
	    buf_put_byte(&output, '\0') == 0 && q->found.len + f.len +
	    output.len + QUEUE_WHY_MAX < line_payload_max(q->line))
		(void)add_header(h, "Dsq-Stderr", (char *)output.data);
	h = jet_keep_headers(&f, ours);
	rc = h == NULL ? -1 : store_letter(q,
	    &(struct jet_letter){ q->aside, subject, h, f.data, f.len });
	free(h);
	buf_release(&output);
	return rc == -1 && errno == EMSGSIZE ? queue_fail(EMSGSIZE, "message %"
	    PRIu64 " is too large to become a dead letter", r->seq) : rc;
}

/* --- the list of them ---------------------------------------------------- */

struct json_object *
jet_list_dead(struct jet *q, uint32_t group, uint64_t offset)
{
	struct json_object *a;
	char filter[JET_SUBJECT_MAX];
	uint64_t replicas;

	snprintf(filter, sizeof(filter), "dsqaside.%s.dead.%u.>", q->name, group);
	a = jet_subjects(q, q->aside, filter, offset);
	replicas = json_u64(json_get(a, "config"), "num_replicas");
	if (a != NULL && replicas < q->replicas)
		jet_warn(q, JET_WARN_REPLICAS, "dead letters have %" PRIu64
		    " replicas, messages %u; run qctl set replicas=%u",
		    replicas, q->replicas, q->replicas);
	return a;
}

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
	size_t cnt;
	int rc;

	q->dead_cnt = 0;
	q->dead_group = group;
	do {
		if ((a = jet_list_dead(q, group, q->dead_cnt)) == NULL)
			return -1;
		subjects = json_get(json_get(a,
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

static int
living(struct jet *q, struct jet_form *stored, uint64_t seq,
    struct queue_message *m)
{
	struct jet_form f = *stored;

	f.subject = or_empty(stored->header(stored->from, "Dsq-Subject"));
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

	/* The list may be older than the letter that the caller asks for. */
	if (*seq != 0 && (rc = get_dead(q, group, *seq, &f)) != 0)
		return rc == -1 || fill(q, &f, *seq, d) == -1 ? -1 : 1;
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
	uint64_t n = 1;

	if (jet_discard(q, q->aside, &n, "{\"filter\":\"" DEAD "\"}", q->name,
	    group, seq) == -1)
		return -1;
	errno = ENOMSG;
	return n > 0 ? 0 : -1;
}

/* The server may remember its old id, so the dead letter gives it another. */
static int
push_anew(struct jet *q, const struct queue_message *m, struct jet_form *dead)
{
	struct jet_out out = { .usual = false };
	char id[48];
	const char *ours[2 + 7] = { "Nats-Msg-Id", id }, **h = NULL;
	uint64_t most = json_u64(q->config, "max_msgs"), room;
	int rc = -1;

	if ((most != 0 || jet_bytes_left(q) != UINT64_MAX) && jet_read(q) == -1)
		return -1;
	if (most != 0 && q->messages >= most)	/* see answer_one() in push.c */
		return queue_fail(EAGAIN, "the queue is full");
	room = jet_bytes_left(q);
	snprintf(id, sizeof(id), "r%" PRIu64 "-%" PRIx64, dead->seq,
	    (uint64_t)dead->ts_ns);
	if (jet_form_out(q, m, 0, &out) == 0) {
		out.headers[0] = "Dsq-Msg-Id";
		memcpy(ours + 2, out.headers, sizeof(out.headers));
		out.letter.headers = h = jet_keep_headers(dead, ours);
	}
	if (h != NULL && jet_room_for(q, &out.letter, &room) == 0)
		rc = jet_store(q, &out.letter, true);
	free(h);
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
	if (push_anew(q, &m, &f) == -1)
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
