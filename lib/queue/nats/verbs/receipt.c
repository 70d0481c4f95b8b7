/* receipt: leased messages, which any process can settle. */

#include "verbs.h"

#include <sys/param.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"
#include "lib/queue/nats/consume/round_trips.h"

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
	const struct jet_held *h = jet_find_held(c, m->seq);
	const char *p, *end;

	buf[0] = '\0';
	if (h == NULL || (p = strstr(h->r.subject, q->stream)) == NULL)
		return;
	end = p += strlen(q->stream) + 1;
	for (int n = 0; n < RECEIPT_WORDS && end != NULL; n++)
		end = strchr(end + 1, '.');
	if (end != NULL)
		snprintf(buf, QUEUE_RECEIPT_MAX, "%.8s.%.*s.%" PRId64,
		    q->set.id, (int)(end - p), p,
		    h->leased_ns / NUM_NS_PER_MS);
}

struct lease {				/* what a receipt stands for */
	char reply[JET_SUBJECT_MAX];
	char notes[JET_SUBJECT_MAX];	/* where another end of it is noted */
	/* A note is the end in milliseconds, then this: a space and the receipt. */
	char name[QUEUE_RECEIPT_MAX + 1];
	struct jet_held h;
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

static int
read_tries(struct jet *q, struct jet_held *h)
{
	struct jet_ask ask = notes_read_tries(&h, 1);

	return jet_ask(q, &ask);
}

/* A lease is a try only if its holder reports a failure. */
static int
count_try(struct jet *q, struct jet_held *h, bool failed)
{
	struct jet_ask ask = notes_write_tries(&h, 1);

	if (failed)
		h->try = TRY_COUNTED;
	else
		notes_withdraw(q, h);
	return jet_ask(q, &ask);
}

static int
send_fate(struct jet_ask *ask, const char *reply)
{
	return errand_send_fate(ask->q, ask->arg, reply);
}

static int
tell_fate(struct jet *q, struct lease *l, enum queue_fate_kind kind,
    int64_t due_ns)
{
	struct jet_ask ask = { .arg = &l->h, .cnt = 1, .send = send_fate };

	l->h.fate = kind;
	l->h.due_ns = due_ns;
	return jet_ask(q, &ask);
}

/* The message must be there: the server refuses no acknowledgement. */
static int
lease_of(struct jet *q, const char *receipt, struct lease *l)
{
	const char *end = strrchr(receipt, '.');
	char path[JET_SUBJECT_MAX];
	struct jet_form f;

	if (strncmp(receipt, q->set.id, 8) != 0 || receipt[8] != '.')
		return fail_with(EINVAL);
	snprintf(l->reply, sizeof(l->reply), "$JS.ACK.%s.%s", q->stream,
	    receipt + 9);
	if (strpbrk(receipt, " *>\t\r\n") != NULL ||
	    jet_reply(l->reply, &l->h.r) == -1 || l->h.r.seq == 0 ||
	    l->h.r.delivered == 0)
		return fail_with(EINVAL);
	/* The group whose consumer it names. */
	for (q->group = (uint32_t)q->set.groups_cnt; q->group > 0; q->group--) {
		const char *name = jet_consumer(q, q->group, l->h.r.part, path);

		(void)strlcat(path, ".", sizeof(path));
		if (strncmp(receipt + 9, name, strlen(name)) == 0)
			break;
	}
	if (q->group == 0 || l->h.r.part > q->set.parts)
		return fail_with(EINVAL);
	lease_notes(q, l, l->h.r.delivered, l->notes);
	snprintf(l->name, sizeof(l->name), " %s", receipt);
	/* Receipts of released versions end in a number that is no time. */
	if ((l->ends_ms = strtoll(end + 1, NULL, 10)) < TIMES_MS)
		l->ends_ms = INT64_MAX;
	return jet_original(q, &l->h.r, &f) == -1 ? -1 : read_tries(q, &l->h);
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
	int rc = jet_get_aside(q, l->notes, &f);
	int64_t ends_ms = rc == 1 ? strtoll(f.data, &name, 10) : 0;

	if (rc == -1)
		return -1;
	if (name == NULL || strcmp(name, l->name) != 0)
		ends_ms = l->ends_ms;
	return wall_now_ns() / NUM_NS_PER_MS < ends_ms ? 0 : fail_with(ESTALE);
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
ack_lease(struct jet *q, struct lease *l)
{
	char notes[JET_SUBJECT_MAX];
	uint64_t delivery = l->h.r.delivered > FEW_LEASES ? 0 : l->h.r.delivered;

	/* Those of its earlier leases, too.  A wildcard visits every subject. */
	do {
		lease_notes(q, l, delivery, notes);
		jet_forget(q, notes);
	} while (delivery-- > 1);
	jet_forget_tries(q, &l->h);
	return tell_fate(q, l, QUEUE_ACK, 0);
}

static int
one_receipt(struct jet *q, const char *receipt, const struct queue_fate *fate,
    int64_t lease_ns)
{
	const struct queue_fate *spent = FATE(QUEUE_DIE, "tries");
	struct lease l = { .ends_ms = 0 };
	int64_t ends_ns = wall_now_ns() + MIN(lease_ns, JET_LEASE_MAX_NS);

	if (lease_of(q, receipt, &l) == -1)
		return -1;
	if (fate != NULL && fate->kind == QUEUE_ACK)
		return ack_lease(q, &l);
	if (check_lease(q, &l) == -1)
		return -1;
	if (fate == NULL)
		return note_end(q, &l, ends_ns) == -1 ? -1 :
		    tell_fate(q, &l, QUEUE_RETRY, ends_ns);
	if (fate->kind == QUEUE_RETRY && q->set.tries != 0 && l.h.attempt >= q->set.tries)
		fate = spent;
	if (fate->kind == QUEUE_DIE) {
		if (jet_bury(q, &l.h.r, l.h.attempt, fate) == -1 ||
		    ack_lease(q, &l) == -1)
			return -1;
		return fate == spent ? QUEUE_NO_TRY_LEFT : 0;
	}
	if (count_try(q, &l.h, fate->kind == QUEUE_RETRY) == -1 ||
	    tell_fate(q, &l, QUEUE_RETRY, fate->due_ns) == -1)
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
		if (rc == -1 && errno != EINVAL && errno != ESTALE)
			return -1;
		errnums[i] = rc == -1 ? errno : rc;
	}
	return 0;
}
