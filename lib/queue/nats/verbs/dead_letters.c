/*
 * dead: list, requeue and remove the dead letters that dead_letter.c has
 * stored.
 */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/array.h"
#include "lib/base/crc.h"
#include "lib/base/num.h"

#define SWEEP_EXTRA	16U

/* --- the list of them ---------------------------------------------------- */

struct jet_letters {			/* the dead letters of one group */
	bool listed;			/* the numbers are known */
	uint64_t *seqs;			/* in ascending order */
	size_t cnt, cap;
};

static int
ascending(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

static int
add_number(void *arg, const char *subject)
{
	struct jet_letters *list = arg;

	if (array_room(&list->seqs, list->cnt, &list->cap,
	    sizeof(*list->seqs)) == -1)
		return -1;
	list->seqs[list->cnt++] = strtoull(strrchr(subject, '.') + 1, NULL, 10);
	return 0;
}

/* q->answer has their total; list gets their numbers, unless it is NULL. */
static int
ask_for_letters(struct jet *q, uint32_t group, struct jet_letters *list)
{
	char filter[JET_SUBJECT_MAX];
	uint64_t replicas;

	snprintf(filter, sizeof(filter), "dsqaside.%s.dead.%u.>", q->name,
	    group);
	if (jet_subjects(q, q->aside, filter, list == NULL ? NULL : add_number,
	    list) == -1)
		return -1;
	replicas = json_u64(json_get(q->answer, "config"), "num_replicas");
	if (replicas < q->replicas)
		jet_warn(q, JET_WARN_REPLICAS, "dead letters have %" PRIu64
		    " replicas, messages %u; run qctl set replicas=%u",
		    replicas, q->replicas, q->replicas);
	return 0;
}

int
jet_count_dead(struct jet *q, uint32_t group, uint64_t *cnt,
    uint64_t *aside_bytes)
{
	if (ask_for_letters(q, group, NULL) == -1)
		return -1;
	*cnt = json_u64(q->answer, "total");
	*aside_bytes = json_u64(json_get(q->answer, "state"), "bytes");
	return 0;
}

int
jet_first_dead(struct jet *q, uint32_t group, uint64_t *seq)
{
	struct jet_letters *list;
	size_t low = 0, high;

	if (q->letters == NULL)
		q->letters = calloc(JET_GROUPS_MAX, sizeof(*q->letters));
	if (q->letters == NULL)
		return -1;
	list = &q->letters[group - 1];
	if (*seq == 0 || !list->listed) {
		list->cnt = 0;
		list->listed = ask_for_letters(q, group, list) == 0;
		if (!list->listed)
			return -1;
		if (list->cnt > 0)
			qsort(list->seqs, list->cnt, sizeof(*seq), ascending);
	}
	for (high = list->cnt; low < high;) {
		size_t mid = low + (high - low) / 2;

		if (list->seqs[mid] < *seq)
			low = mid + 1;
		else
			high = mid;
	}
	if (low == list->cnt)
		return 0;
	*seq = list->seqs[low];
	return 1;
}

void
jet_letters_close(struct jet *q)
{
	for (size_t i = 0; q->letters != NULL && i < JET_GROUPS_MAX; i++)
		free(q->letters[i].seqs);
	free(q->letters);
}

/* --- one of them --------------------------------------------------------- */

int
jet_read_dead(struct jet *q, uint32_t group, uint64_t seq, struct jet_form *f,
    struct queue_dead *d)
{
	int rc = jet_get_dead(q, group, seq, f);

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
	if (*seq != 0 && (rc = jet_read_dead(q, group, *seq, &f, d)) != 0)
		return rc;
	/* A letter of the list may be gone by now. */
	while ((rc = jet_first_dead(q, group, seq)) == 1 &&
	    (rc = jet_read_dead(q, group, *seq, &f, d)) == 0)
		(*seq)++;
	return rc;
}

static int
note_place(struct jet_ask *ask, struct line_msg *m)
{
	return jet_stored(ask->q, ask->q->stream, m, ask->arg);
}

static int
store_again(struct jet *q, struct jet_form *letter, struct jet_out *out,
    struct jet_place *place)
{
	struct jet_ask ask = { .arg = place, .cnt = 1, .letter = &out->letter,
	    .answer = note_place, .change = true };
	uint64_t most = json_u64(q->config, "max_msgs"), room;
	const char **headers;
	int rc;

	if ((most != 0 || jet_bytes_left(q) != UINT64_MAX) && jet_read(q) == -1)
		return -1;
	if (most != 0 && q->messages >= most)	/* see answer_one() in push.c */
		return queue_fail(EAGAIN, "the queue is full");
	room = jet_bytes_left(q);
	headers = jet_keep_headers(letter, out->headers);
	if (headers == NULL)
		return -1;
	out->letter.headers = headers;
	rc = jet_room_for(q, &out->letter, &room);
	if (rc == 0)
		rc = jet_ask(q, &ask);
	free(headers);
	return rc;
}

/*
 * Message seq has the id of a dead letter.  0: it is a copy that an interrupted
 * requeue has stored.  1: its id is free again.  EEXIST: neither.
 */
static int
judge_successor(struct jet *q, uint64_t seq, const struct queue_message *dead)
{
	uint64_t hash = hash64(dead->payload, dead->payload_len, 0);
	struct queue_message m;
	struct jet_freed *freed;
	struct jet_form form;
	int rc = jet_get(q, seq, "", &form);

	if (rc == 1) {
		jet_form_in(q, &form, &m);
		if (m.ts_ns / NUM_NS_PER_MS == dead->ts_ns / NUM_NS_PER_MS &&
		    hash64(m.payload, m.payload_len, 0) == hash)
			return 0;
	}
	if (rc == -1 || (freed = jet_freed_open(q)) == NULL)
		return -1;
	rc = jet_freed_has(freed, seq) ? 1 : fail_with(EEXIST);
	jet_freed_close(freed);
	return rc;
}

/*
 * Store a dead letter at the end of the queue, with its key and its id, even if
 * that was the default.  It gets the alias that a new push of the id would get,
 * so only one of the two is stored.  1: try again, with another *alias.
 */
static int
requeue_as(struct queue *queue, uint32_t group, uint64_t seq, uint64_t *alias)
{
	struct jet *q = jet_of(queue);
	struct jet_place place = { 0 };
	struct queue_dead d;
	struct jet_form f;
	struct jet_out out;
	char old_id[QUEUE_ID_MAX];
	int rc = jet_read_dead(q, group, seq, &f, &d);

	if (rc != 1)
		return rc == 0 ? fail_with(ENOMSG) : -1;
	if (q->set.closed)
		return fail_with(ESHUTDOWN);
	if (d.m.id == NULL) {
		queue_default_id(queue, &d.m, old_id);
		d.m.id = old_id;
		d.m.id_len = strlen(old_id);
		*alias = (uint64_t)d.died_ns;	/* no push competes for it */
	}
	if (jet_form_out(q, &d.m, 0, &out) == -1)
		return -1;
	jet_form_alias(&out, *alias);
	if (store_again(q, &f, &out, &place) == -1)
		return -1;
	if (d.m.id == old_id)
		return requeued_note(q, seq, place.seq);
	*alias = place.seq;
	rc = place.duplicate ? judge_successor(q, place.seq, &d.m) : 0;
	if (rc != 0)
		return rc;
	jet_free_ids(q, seq, seq);
	return requeued_note(q, seq, place.seq);
}

static int
requeue(struct queue *queue, uint32_t group, uint64_t seq)
{
	uint64_t alias = seq;
	int rc;

	if (jet_of(queue)->set.groups_cnt > 1)
		return queue_fail(ENOTSUP, "cannot requeue a dead letter for "
		    "one group: NATS would deliver it to all groups");
	do {
		rc = requeue_as(queue, group, seq, &alias);
	} while (rc == 1 && alias > seq);
	return rc == 1 ? fail_with(EEXIST) : rc;
}

int
jet_renumbered(struct queue *queue, uint64_t *seq)
{
	return requeued_follow(jet_of(queue), seq);
}

/* The id of a dead letter is free, and stays free when it is removed. */
static int
keep_id_free(struct jet *q, uint32_t group, uint64_t seq)
{
	struct queue_dead letter;
	struct jet_form form;
	int rc = jet_read_dead(q, group, seq, &form, &letter);

	if (rc == 1 && letter.m.id != NULL)
		jet_free_ids(q, seq, seq);
	return rc;
}

int
jet_dead_many(struct queue *queue, uint32_t group, bool back,
    const uint64_t *seqs, int *errnums, size_t cnt)
{
	struct jet *q = jet_of(queue);
	char subject[JET_SUBJECT_MAX];

	/* Look at more old notes than we add, so that they do not pile up. */
	if (back && requeued_sweep(q, cnt + SWEEP_EXTRA) == -1)
		return -1;
	for (size_t i = 0; i < cnt; i++) {
		uint64_t n = 1;
		int rc;

		if (back)
			rc = requeue(queue, group, seqs[i]);
		else
			rc = keep_id_free(q, group, seqs[i]);
		errnums[i] = 0;
		snprintf(subject, sizeof(subject), JET_DEAD_FORMAT, q->name,
		    group, seqs[i]);
		if (rc == -1 && (errno == ENOMSG || errno == EEXIST)) {
			errnums[i] = errno;
			continue;
		}
		if (rc == -1 || jet_discard(q, q->aside, subject, 0, &n) == -1)
			return -1;
		if (n == 0)
			errnums[i] = ENOMSG;
	}
	return 0;
}
