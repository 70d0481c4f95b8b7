/*
 * dead: dead letters, in the stream aside: the message as it was, its
 * headers and what there is to say of its end.  The subject ends in the number
 * it had, so that one who dies twice, for its acknowledgement was lost, is one.
 */

#include "verbs.h"

#include <sys/param.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/array.h"

#define DEAD		"dsqaside.%s.dead.%" PRIu32 ".%" PRIu64
#define REUSED		UINT64_C(1000000000000)	/* added to such a number */

static int
get_dead(struct jet *q, uint32_t group, uint64_t seq, struct jet_form *f)
{
	char subject[JET_SUBJECT_MAX];

	snprintf(subject, sizeof(subject), DEAD, q->name, group, seq);
	return jet_get_aside(q, subject, f);
}

/* --- dying --------------------------------------------------------------- */

/* After a crash another message may have its number, but not its time. */
int
jet_original(struct jet *q, const struct jet_reply *r, struct jet_form *f)
{
	int rc = jet_get(q, r->seq, "", f);

	return rc == -1 ? -1 : rc == 1 && f->ts_ns == r->ts_ns ? 0 : fail_with(ESTALE);
}

/* At max_bytes version 2.9 drops the oldest letters, so keep a quarter free. */
static int
store_letter(struct jet *q, struct jet_letter *l)
{
	int rc = jet_info(q, q->aside);
	uint64_t most = json_u64(json_get(q->answer, "config"), "max_bytes"),
	    bytes = json_u64(json_get(q->answer, "state"), "bytes");

	if (rc == 0 && most != 0 && bytes + jet_size(l) > most - most / 4)
		return queue_fail(EAGAIN, "stream %s is full; remove or requeue "
		    "dead letters", q->aside);
	return rc == -1 ? -1 : jet_store(q, l, false);
}

int
jet_bury(struct jet *q, const struct jet_reply *r, uint32_t tries,
    const struct queue_fate *fate)
{
	char subject[JET_SUBJECT_MAX], count[24], status[24];
	const char *ours[2 * 8 + 1], **h = ours;
	size_t len = MIN(fate->output_len, QUEUE_OUTPUT_MAX);
	char output[3 * QUEUE_OUTPUT_MAX + 1];
	struct jet_form f;
	uint64_t no = r->seq;
	int rc;

	/*
	 * After a crash a server may use a number again.  A letter that is older than
	 * the message is that of another one, and would be hidden by ours.
	 */
	while ((rc = get_dead(q, q->group, no, &f)) == 1 && f.ts_ns < r->ts_ns)
		no += REUSED;
	if (rc == -1 || jet_original(q, r, &f) == -1)
		return -1;
	snprintf(subject, sizeof(subject), DEAD, q->name, q->group, no);
	snprintf(count, sizeof(count), "%" PRIu32, tries);
	snprintf(status, sizeof(status), "%d", fate->status);
	h = jet_add_header(h, "Dsq-Msg-Id", jet_form_id(&f));
	h = jet_add_header(h, "Dsq-Front", jet_header(&f, "Dsq-Front", NULL));
	h = jet_add_header(h, "Dsq-Time", jet_header(&f, "Dsq-Time", NULL));
	h = jet_add_header(h, "Dsq-Subject", f.subject);
	h = jet_add_header(h, "Dsq-Tries", count);
	h = jet_add_header(h, "Dsq-Status", status);
	h = jet_add_header(h, "Dsq-Reason", fate->reason);
	/* The message matters more; its subject and headers precede f.data. */
	if (len > 0 && jet_encode(output, sizeof(output) - 1,
	    (const char *)fate->output + fate->output_len - len, len) &&
	    (size_t)((const char *)f.data - f.subject) + f.len + strlen(output) +
	    QUEUE_WHY_MAX < line_payload_max(q->line))
		(void)jet_add_header(h, "Dsq-Stderr", output);
	h = jet_keep_headers(&f, ours);
	rc = h == NULL ? -1 : store_letter(q,
	    &(struct jet_letter){ q->aside, subject, h, f.data, f.len });
	free(h);
	return rc == -1 && errno == EMSGSIZE ? queue_fail(EMSGSIZE, "message %"
	    PRIu64 " is too large to become a dead letter; take it with "
	    "qpop without a command", r->seq) : rc;
}

/* --- the list of them ---------------------------------------------------- */

static int
ascending(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

static int
add_number(struct jet *q, const char *subject)
{
	if (array_room(&q->dead, q->dead_cnt, &q->dead_cap, sizeof(*q->dead)) == -1)
		return -1;
	q->dead[q->dead_cnt++] = strtoull(strrchr(subject, '.') + 1, NULL, 10);
	return 0;
}

int
jet_count_dead(struct jet *q, uint32_t group, uint64_t *cnt)
{
	char filter[JET_SUBJECT_MAX];
	uint64_t replicas;

	q->dead_cnt = q->dead_group = 0;
	snprintf(filter, sizeof(filter), "dsqaside.%s.dead.%u.>", q->name, group);
	if (jet_subjects(q, q->aside, filter, cnt == NULL ? add_number : NULL) == -1)
		return -1;
	if (cnt != NULL)
		*cnt = json_u64(q->answer, "total");
	else
		q->dead_group = group;
	if (q->dead_cnt > 0)
		qsort(q->dead, q->dead_cnt, sizeof(*q->dead), ascending);
	replicas = json_u64(json_get(q->answer, "config"), "num_replicas");
	if (replicas < q->replicas)
		jet_warn(q, JET_WARN_REPLICAS, "dead letters have %" PRIu64
		    " replicas, messages %u; run qctl set replicas=%u",
		    replicas, q->replicas, q->replicas);
	return 0;
}

/* --- one of them --------------------------------------------------------- */

/* As get_dead(), and what the letter says. */
static int
read_dead(struct jet *q, uint32_t group, uint64_t seq, struct jet_form *f,
    struct queue_dead *d)
{
	int rc = get_dead(q, group, seq, f);

	if (rc != 1)
		return rc;
	f->subject = jet_header(f, "Dsq-Subject", "");
	jet_form_in(q, f, &d->m);
	d->m.seq = seq;
	d->died_ns = f->ts_ns;
	d->tries = strtoull(jet_header(f, "Dsq-Tries", ""), NULL, 10);
	d->status = (int)strtol(jet_header(f, "Dsq-Status", ""), NULL, 10);
	(void)strlcpy(d->reason, jet_header(f, "Dsq-Reason", ""), sizeof(d->reason));
	if (jet_decode((char *)d->output, sizeof(d->output),
	    jet_header(f, "Dsq-Stderr", ""), &d->output_len) != (char *)d->output)
		d->output_len = 0;
	return 1;
}

int
jet_dead_next(struct queue *queue, uint32_t group, uint64_t *seq,
    struct queue_dead *d)
{
	struct jet *q = jet_of(queue);
	struct jet_form f;
	int rc;

	/* The list may be older than the letter that the caller asks for. */
	if (*seq != 0 && (rc = read_dead(q, group, *seq, &f, d)) != 0)
		return rc;
	if ((*seq == 0 || q->dead_group != group) && jet_count_dead(q, group, NULL) == -1)
		return -1;
	for (size_t i = 0; i < q->dead_cnt; i++)
		if (q->dead[i] >= *seq &&	/* and not gone meanwhile */
		    (rc = read_dead(q, group, q->dead[i], &f, d)) != 0) {
			*seq = q->dead[i];
			return rc;
		}
	return 0;
}

/*
 * At the end, with its key and the id it had, also if that was the default.  The
 * server may remember that id, so the dead letter gives it another.
 */
static int
requeue(struct queue *queue, uint32_t group, uint64_t seq)
{
	struct jet *q = jet_of(queue);
	struct queue_dead d;
	struct jet_form f;
	struct jet_out out;
	char id[48], old_id[QUEUE_ID_MAX];
	const char *ours[2 + 7] = { "Nats-Msg-Id", id }, **h;
	uint64_t most = json_u64(q->config, "max_msgs"), room;
	int rc;

	if (q->set.groups_cnt > 1)
		return queue_fail(ENOTSUP, "a dead letter of one group would "
		    "come to all of them");
	if ((rc = read_dead(q, group, seq, &f, &d)) != 1)
		return rc == 0 ? fail_with(ENOMSG) : -1;
	if (q->set.closed)
		return fail_with(ESHUTDOWN);
	if (d.m.id == NULL) {
		queue_default_id(queue, &d.m, old_id);
		d.m.id = old_id;
		d.m.id_len = strlen(old_id);
	}
	if (((most != 0 || jet_bytes_left(q) != UINT64_MAX) && jet_read(q) == -1) ||
	    jet_form_out(q, &d.m, 0, &out) == -1)
		return -1;
	if (most != 0 && q->messages >= most)	/* see answer_one() in push.c */
		return queue_fail(EAGAIN, "the queue is full");
	room = jet_bytes_left(q);
	snprintf(id, sizeof(id), "r%" PRIu64 "-%" PRIx64, f.seq, (uint64_t)f.ts_ns);
	out.headers[0] = "Dsq-Msg-Id";
	memcpy(ours + 2, out.headers, sizeof(out.headers));
	out.letter.headers = h = jet_keep_headers(&f, ours);
	rc = h == NULL || jet_room_for(q, &out.letter, &room) == -1 ? -1 :
	    jet_store(q, &out.letter, true);
	free(h);
	return rc;
}

int
jet_dead_many(struct queue *queue, uint32_t group, bool back,
    const uint64_t *seqs, int *errnums, size_t cnt)
{
	struct jet *q = jet_of(queue);
	char subject[JET_SUBJECT_MAX];

	for (size_t i = 0; i < cnt; i++) {
		uint64_t n = 1;
		int rc = back ? requeue(queue, group, seqs[i]) : 0;

		errnums[i] = 0;
		snprintf(subject, sizeof(subject), DEAD, q->name, group, seqs[i]);
		if (rc == -1 ? errno != ENOMSG :
		    jet_discard(q, q->aside, subject, 0, &n) == -1)
			return -1;
		if (rc == -1 || n == 0)
			errnums[i] = ENOMSG;
	}
	return 0;
}
