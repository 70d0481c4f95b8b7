/*
 * settle: tell the server what becomes of messages.
 *
 * Each is told of by its own reply subject.  Acknowledgements of one consumer
 * are heard in the order in which they are sent, so only the last of many is
 * answered; when the answer does not come, all are said again.
 */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/num.h"

/* --- one message --------------------------------------------------------- */

/* Again at due_ns (wall clock), at once if that has passed. */
static int
tell_later(struct jet *q, const char *reply, int64_t due_ns)
{
	int64_t ns = due_ns == 0 ? 0 : due_ns - wall_now_ns();
	char verb[64] = "-NAK";

	if (ns > 0)
		snprintf(verb, sizeof(verb), "-NAK {\"delay\": %" PRId64 "}",
		    ns);
	return jet_tell(q, reply, verb);
}

/* --- the same of many ---------------------------------------------------- */

struct words {
	const struct queue_claim *c;
	size_t from, to;
	bool tried;
	const char *verb;
	unsigned int *parts;		/* each question is a partition */
};

static unsigned int
part_of(const struct jet *q, const struct queue_claim *c, size_t i)
{
	return q->held[c->extents[i].pos].r.part;
}

static int
send_words(struct jet *q, void *arg, size_t i, const char *reply)
{
	const struct words *w = arg;
	const char *last = NULL;

	for (size_t j = w->from; j < w->to; j++) {
		if (part_of(q, w->c, j) != w->parts[i])
			continue;
		if (last != NULL && line_send(q->line, last, NULL, NULL,
		    w->verb, strlen(w->verb)) == -1)
			return -1;
		last = line_reply(q->held[w->c->extents[j].pos].m);
	}
	return line_send(q->line, last, reply, NULL, w->verb,
	    strlen(w->verb));
}

static int
tell_all(struct jet *q, const struct queue_claim *c, size_t from, size_t to,
    const char *verb)
{
	struct words w = { .c = c, .from = from, .to = to, .verb = verb };
	struct jet_ask ask = { .arg = &w, .send = send_words };
	bool seen[JET_PARTS_MAX + 1] = { false };
	unsigned int parts[JET_PARTS_MAX + 1];

	w.parts = parts;
	for (size_t i = from; i < to; i++) {
		unsigned int part = part_of(q, c, i);

		if (!seen[part])
			parts[ask.cnt++] = part;
		seen[part] = true;
	}
	return jet_ask(q, &ask);
}

int
jet_ack(struct jet *q, const struct queue_claim *c, size_t from, size_t to)
{
	if (tell_all(q, c, from, to, "+ACK") == -1)
		return -1;
	(void)pthread_mutex_lock(&q->lock);
	for (size_t i = from; i < to; i++)
		q->held[c->extents[i].pos].settled = true;
	(void)pthread_mutex_unlock(&q->lock);
	return 0;
}

static int
send_note(struct jet *q, void *arg, size_t i, const char *reply)
{
	const struct words *w = arg;

	return jet_note(q, &q->held[w->c->extents[w->from + i].pos], w->tried,
	    reply);
}

int
jet_count(struct jet *q, const struct queue_claim *c, size_t from, size_t to,
    bool tried)
{
	struct words w = { .c = c, .from = from, .tried = tried };
	struct jet_ask ask = { .arg = &w, .cnt = to - from, .send = send_note,
	    .answer = jet_noted };

	return jet_ask(q, &ask);
}

/* Back, as never delivered; others find them in their old order. */
static int
put_back(struct jet *q, const struct queue_claim *c, size_t from, size_t to)
{
	return jet_count(q, c, from, to, false) == -1 ? -1 :
	    tell_all(q, c, from, to, "-NAK");
}

/* --- the claim ----------------------------------------------------------- */

/* Whatever became of it, we have it no longer. */
static void
drop(struct jet *q, struct queue_claim *c, size_t i, bool back)
{
	struct jet_held *h = &q->held[c->extents[i].pos];
	unsigned int part = part_of(q, c, i);

	q->parts[part].ours = false;
	q->parts[part].maybe = back;
	if (!back) {
		q->parts[part].finished = h->r.seq;
		jet_forget_tries(q, h);
	}
	jet_let_go(q, c->extents[i].pos);
	c->extents[i].count = 0;
}

int
jet_settle(struct queue *queue, struct queue_claim *c, uint64_t end)
{
	struct jet *q = jet_of(queue);
	size_t done = 0;
	bool settled = c->extents_cnt > 0 &&
	    q->held[c->extents[0].pos].settled;
	int rc = 0, errnum;

	while (done < c->at && c->extents[done].seq < end)
		done++;
	atomic_store(&q->hungry, true);		/* the next ones may come */
	if (!settled)
		rc = jet_ack(q, c, 0, done);
	if (!settled && rc == 0)
		rc = put_back(q, c, done, c->extents_cnt);
	errnum = errno;
	for (size_t i = 0; i < c->extents_cnt; i++)
		drop(q, c, i, i >= done && !settled);
	errno = errnum;
	return rc;
}

static size_t
find(const struct queue_claim *c, uint64_t seq)
{
	size_t low = 0, high = c->extents_cnt;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (c->extents[mid].seq < seq)
			low = mid + 1;
		else
			high = mid;
	}
	return low < c->extents_cnt && c->extents[low].seq == seq &&
	    c->extents[low].count > 0 ? low : c->extents_cnt;
}

static int
settle_one(struct jet *q, struct queue_claim *c, size_t i,
    const struct queue_fate *f)
{
	struct jet_held *h = &q->held[c->extents[i].pos];
	const char *reply = line_reply(h->m);

	if (h->settled)
		return 0;		/* -m: whatever came of it */
	switch (f->kind) {
	case QUEUE_ACK:
		return jet_tell(q, reply, "+ACK");
	case QUEUE_BACK:
	case QUEUE_RETRY_UNCOUNTED:
		if (jet_count(q, c, i, i + 1, false) == -1)
			return -1;
		return tell_later(q, reply, f->kind == QUEUE_BACK ? 0 :
		    f->due_ns);
	case QUEUE_RETRY:
		return tell_later(q, reply, f->due_ns);
	case QUEUE_DIE:
		return jet_bury(q, &h->r, h->attempt, f) == -1 ? -1 :
		    jet_tell(q, reply, "+ACK");
	}
	errno = EINVAL;
	return -1;
}

/* All acknowledged, as most claims are: nothing to tell one by one. */
static bool
all_ack(const struct queue_claim *c, const struct queue_fate *fates,
    size_t fates_cnt)
{
	for (size_t i = 0; i < fates_cnt; i++)
		if (fates[i].kind != QUEUE_ACK)
			return false;
	for (size_t i = 0; i < c->extents_cnt; i++)
		if (c->extents[i].count == 0)
			return false;
	return fates_cnt == c->extents_cnt;
}

int
jet_settle_each(struct queue *queue, struct queue_claim *c,
    struct queue_fate *fates, size_t fates_cnt)
{
	struct jet *q = jet_of(queue);
	int rc = 0, errnum = 0;
	size_t i;

	atomic_store(&q->hungry, true);
	if (fates_cnt > 1 && all_ack(c, fates, fates_cnt)) {
		rc = jet_ack(q, c, 0, c->extents_cnt);
		errnum = errno;
	}
	for (size_t f = 0; f < fates_cnt; f++) {
		if ((i = find(c, fates[f].seq)) == c->extents_cnt)
			continue;
		if ((rc == 0 || errnum == ESTALE) &&
		    settle_one(q, c, i, &fates[f]) == -1) {
			errnum = errno;
			fates[f].stale = errnum == ESTALE;
			rc = -1;
		}
		drop(q, c, i, (rc == -1 && errnum != ESTALE) ||
		    (fates[f].kind != QUEUE_ACK && fates[f].kind != QUEUE_DIE));
	}
	errno = errnum;
	return rc;
}

/* --- leases and receipts ------------------------------------------------- */

/* Nanoseconds since the epoch end in 2262, here and in the server. */
#define LEASE_MAX_NS	(NUM_NS_PER_S * 86400 * 36500)

static int64_t
lease_end(int64_t lease_ns)
{
	return wall_now_ns() + (lease_ns < LEASE_MAX_NS ? lease_ns :
	    LEASE_MAX_NS);
}

int
jet_lease(struct jet *q, const struct queue_claim *c, int64_t lease_ns)
{
	int64_t due = lease_end(lease_ns);

	for (size_t i = 0; i < c->extents_cnt; i++) {
		struct jet_held *h = &q->held[c->extents[i].pos];

		/* Before, or a sign of life of ours might end it early. */
		(void)pthread_mutex_lock(&q->lock);
		h->leased_ns = due;
		(void)pthread_mutex_unlock(&q->lock);
		if (tell_later(q, line_reply(h->m), due) == -1)
			return -1;
	}
	return 0;
}

#define RECEIPT_WORDS	5
#define FEW_LEASES	8U	/* of a message: cheaper to purge one by one */
#define TIMES_MS	INT64_C(1000000000000)	/* in 2001 */

/*
 * The queue's id, in part, and the reply subject without what all have:
 * GROUP-PART.DELIVERED.SEQ.CONSUMER_SEQ.TIME.  In the place of the number of
 * messages that follow stands when the lease ends, in milliseconds.
 */
void
jet_receipt(const struct queue *queue, const struct queue_claim *c,
    const struct queue_message *m, char buf[QUEUE_RECEIPT_MAX])
{
	const struct jet *q = (const struct jet *)(const void *)queue;
	size_t i = find(c, m->seq);
	const struct jet_held *h;
	const char *p, *end;

	buf[0] = '\0';
	if (i == c->extents_cnt)
		return;
	h = &q->held[c->extents[i].pos];
	if ((p = strstr(line_reply(h->m), q->stream)) == NULL)
		return;
	end = p += strlen(q->stream) + 1;
	for (int n = 0; n < RECEIPT_WORDS && end != NULL; n++)
		end = strchr(end + 1, '.');
	if (end != NULL)
		snprintf(buf, QUEUE_RECEIPT_MAX, "%.8s.%.*s.%" PRId64,
		    q->set.id, (int)(end - p), p, h->leased_ns /
		    NUM_NS_PER_MS);
}

struct lease {				/* what a receipt stands for */
	char reply[JET_SUBJECT_MAX];
	char notes[JET_SUBJECT_MAX];	/* where another end of it is noted */
	/* A note is the end in milliseconds, then this: a space and the receipt. */
	char name[QUEUE_RECEIPT_MAX + 1];
	struct jet_held h;
	bool tried;
	int64_t ends_ms;
};

/* The subject for the lease of this delivery of the message; 0: of all. */
static void
lease_notes(const struct jet *q, const struct lease *l, uint64_t delivery,
    char subject[JET_SUBJECT_MAX])
{
	char word[24] = "*";

	if (delivery > 0)
		snprintf(word, sizeof(word), "%" PRIu64, delivery);
	snprintf(subject, JET_SUBJECT_MAX, "dsqaside.%s.lease.%" PRIu32 ".%"
	    PRIu64 ".%s", q->name, q->group, l->h.r.seq, word);
}

/* Set q->group to the group whose consumer the word begins with. */
static int
group_in(struct jet *q, const char *word, const struct lease *l)
{
	char path[JET_SUBJECT_MAX];

	for (q->group = (uint32_t)q->set.groups_cnt; q->group > 0; q->group--) {
		const char *name = jet_consumer(q, q->group, l->h.r.part, path);

		if (strncmp(word, name, strlen(name)) == 0 &&
		    word[strlen(name)] == '.')
			return 0;
	}
	errno = EINVAL;
	return -1;
}

/* The message must be there: the server refuses no acknowledgement. */
static int
lease_of(struct jet *q, const char *receipt, struct lease *l)
{
	const char *end = strrchr(receipt, '.');
	struct jet_form f;

	if (strncmp(receipt, q->set.id, 8) != 0 || receipt[8] != '.') {
		errno = EINVAL;
		return -1;
	}
	snprintf(l->reply, sizeof(l->reply), "$JS.ACK.%s.%s", q->stream,
	    receipt + 9);
	if (strpbrk(receipt, " *>\t\r\n") != NULL ||
	    jet_reply(l->reply, &l->h.r) == -1 || l->h.r.seq == 0 ||
	    l->h.r.delivered == 0) {
		errno = EINVAL;
		return -1;
	}
	if (group_in(q, receipt + 9, l) == -1)
		return -1;
	lease_notes(q, l, l->h.r.delivered, l->notes);
	snprintf(l->name, sizeof(l->name), " %s", receipt);
	/* Receipts of released versions end in a number that is no time. */
	if ((l->ends_ms = strtoll(end + 1, NULL, 10)) < TIMES_MS)
		l->ends_ms = INT64_MAX;
	return jet_original(q, &l->h.r, &f) == -1 ? -1 : jet_read_tries(q, &l->h);
}

/*
 * Somebody else may have the message when the lease is over.  After a crash the
 * note may be that of another lease with the same numbers.
 */
static int
check_lease(struct jet *q, const struct lease *l)
{
	struct jet_form f;
	char *name = NULL;
	int64_t ends_ms;
	int rc;

	rc = jet_get(q, q->aside, &f, "{\"last_by_subj\":\"%s\"}", l->notes);
	if (rc == -1)
		return -1;
	ends_ms = rc == 1 ? strtoll(f.data, &name, 10) : 0;
	if (name == NULL || strcmp(name, l->name) != 0)
		ends_ms = l->ends_ms;
	if (wall_now_ns() / NUM_NS_PER_MS < ends_ms)
		return 0;
	errno = ESTALE;
	return -1;
}

static int
note_end(struct jet *q, const struct lease *l, int64_t ends_ns)
{
	char ends[24 + QUEUE_RECEIPT_MAX];
	struct jet_letter letter = { .stream = q->aside, .subject = l->notes,
	    .data = ends };

	letter.len = (size_t)snprintf(ends, sizeof(ends), "%" PRId64 "%s",
	    ends_ns / NUM_NS_PER_MS, l->name);
	return jet_store(q, &letter, false);
}

static int
send_lease_note(struct jet *q, void *arg, size_t no, const char *answer)
{
	struct lease *l = arg;

	(void)no;
	return jet_note(q, &l->h, l->tried, answer);
}

static int
ack_lease(struct jet *q, const struct lease *l)
{
	char notes[JET_SUBJECT_MAX];
	uint64_t delivery = l->h.r.delivered > FEW_LEASES ? 0 : l->h.r.delivered;

	/* Those of its earlier leases, too.  A wildcard visits every subject. */
	do {
		lease_notes(q, l, delivery, notes);
		jet_forget(q, notes);
	} while (delivery-- > 1);
	jet_forget_tries(q, &l->h);
	return jet_tell(q, l->reply, "+ACK");
}

static int
one_receipt(struct jet *q, const char *receipt, const struct queue_fate *fate,
    int64_t lease_ns)
{
	static const struct queue_fate spent = { .kind = QUEUE_DIE,
	    .reason = "tries" };
	struct lease l = { .tried = fate != NULL && fate->kind == QUEUE_RETRY };
	struct jet_ask note = { .arg = &l, .cnt = 1, .send = send_lease_note,
	    .answer = jet_noted };
	int64_t ends_ns = lease_end(lease_ns);

	if (lease_of(q, receipt, &l) == -1)
		return -1;
	if (fate != NULL && fate->kind == QUEUE_ACK)
		return ack_lease(q, &l);
	if (check_lease(q, &l) == -1)
		return -1;
	if (fate == NULL)
		return note_end(q, &l, ends_ns) == -1 ? -1 :
		    tell_later(q, l.reply, ends_ns);
	if (l.tried && q->set.tries != 0 && l.h.attempt >= q->set.tries)
		fate = &spent;
	if (fate->kind == QUEUE_DIE)
		return jet_bury(q, &l.h.r, l.h.attempt, fate) == -1 ? -1 :
		    ack_lease(q, &l);
	if (jet_ask(q, &note) == -1 ||
	    tell_later(q, l.reply, fate->due_ns) == -1)
		return -1;
	(void)note_end(q, &l, 0);	/* the message is back in any case */
	return 0;
}

int
jet_receipts(struct queue *queue, char *const *receipts, int *errnums,
    size_t cnt, const struct queue_fate *fate, int64_t lease_ns)
{
	struct jet *q = jet_of(queue);
	uint32_t group = q->group;

	for (size_t i = 0; i < cnt; i++) {
		int rc = one_receipt(q, receipts[i], fate, lease_ns);

		q->group = group;
		errnums[i] = 0;
		if (rc == 0)
			continue;
		if (errno != EINVAL && errno != ESTALE)
			return -1;
		errnums[i] = errno;
	}
	return 0;
}
