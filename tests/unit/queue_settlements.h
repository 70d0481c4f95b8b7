/*
 * queue_settlements: random ends of claims, in a queue and in its twin.
 *
 * Use:     included by one test program only.
 */
#ifndef TESTS_QUEUE_SETTLEMENTS_H
#define TESTS_QUEUE_SETTLEMENTS_H

#include "queue_takes.h"

static void
settle_stream(int n)
{
	struct twin_claim *k = &tw->claim[n];
	struct queue *q = handles[k->handle];
	uint64_t end = chance(30) ? k->seqs[rnd(k->cnt)] : UINT64_MAX;
	size_t more = chance(60) ? TWIN_MESSAGES : rnd(4);
	bool stale = false, fenced;

	while (more-- > 0 && read_next(q, k))
		;
	step("settle claim %d: %zu of %zu handed over, up to %" PRIu64, n,
	    k->handed, k->cnt, end);
	for (size_t i = 0; i < k->cnt; i++) {
		bool ours = twin_holds(tw, n, k->seqs[i], &fenced);

		stale = stale || !ours || fenced;
		if (ours && i < k->handed && k->seqs[i] < end && !fenced) {
			twin_ack(tw, k->group, k->seqs[i]);
		} else if (ours) {
			/* With at_most_once, too: nobody has seen it. */
			tw->m[k->seqs[i]].cell[k->group].acked &= fenced;
			twin_back(tw, k->group, k->seqs[i], false, 0);
		}
	}
	want_rc("settle", queue_settle(q, &k->c, end), stale ? ESTALE : 0);
	drop_claim(n);
}

static void
draw_disposition(struct queue_disposition *f, uint64_t seq)
{
	static const enum queue_disposition_kind kinds[] =
	    { QUEUE_ACK, QUEUE_ACK,
		QUEUE_BACK, QUEUE_RETRY, QUEUE_RETRY_UNCOUNTED, QUEUE_DIE };

	*f = (struct queue_disposition){ .seq = seq, .kind = kinds[rnd(6)],
		.status = 1, .reason = "rejected", .output = "words",
		.output_len = 5 };
	if (f->kind == QUEUE_RETRY || f->kind == QUEUE_RETRY_UNCOUNTED)
		f->due_ns = some_due();
}

static void
suffer(int n, const struct queue_disposition *f)
{
	struct twin_claim *k = &tw->claim[n];
	struct cell *c = &tw->m[f->seq].cell[k->group];

	if (c->acked) {
		twin_back(tw, k->group, f->seq, false, 0);
		return;
	}
	switch (f->kind) {
	case QUEUE_ACK:
		twin_ack(tw, k->group, f->seq);
		break;
	case QUEUE_DIE:
		twin_die(tw, k->group, f->seq, c->claim_tries +
		    (k->kind != STREAM));
		break;
	default:
		twin_back(tw, k->group, f->seq, f->kind == QUEUE_RETRY,
		    f->kind == QUEUE_BACK ? 0 : f->due_ns);
	}
}

/* A settlement that the twin has carried out, and the engine has not yet. */
struct pending {
	int claim;
	struct queue_disposition dispositions[TWIN_CLAIMS];
	struct queue_settlement settlement;
	int want_errnum;
};

/* Draw dispositions for the messages of claim n, or acknowledge them all. */
static void
begin_settlement(struct pending *pending, int n, bool succeeds)
{
	struct twin_claim *k = &tw->claim[n];
	size_t cnt = 0, left = 0;
	bool fenced;

	*pending = (struct pending){ .claim = n };
	for (size_t i = 0; i < k->cnt; i++) {
		struct queue_disposition *disposition =
		    &pending->dispositions[cnt];

		if (!succeeds && cnt > 0 && chance(30)) {
			k->seqs[left++] = k->seqs[i];
			continue;
		}
		draw_disposition(disposition, k->seqs[i]);
		if (succeeds)
			disposition->kind = QUEUE_ACK;
		if (!twin_holds(tw, n, disposition->seq, &fenced)) {
			pending->want_errnum = ESTALE;
		} else if (fenced) {
			pending->want_errnum = ESTALE;
			twin_back(tw, k->group, disposition->seq, false, 0);
		} else {
			suffer(n, disposition);
		}
		if (!succeeds)
			step("claim %d: fate %d of %" PRIu64, n,
			    (int)disposition->kind, disposition->seq);
		cnt++;
	}
	if (succeeds)
		step("claim %d succeeds", n);
	k->cnt = left;
	pending->settlement = (struct queue_settlement){ .claim = &k->c,
	    .dispositions = pending->dispositions, .dispositions_cnt = cnt };
}

static void
end_settlement(const struct pending *pending)
{
	want_u("the settlement's errno", pending->settlement.errnum,
	    pending->want_errnum);
	if (tw->claim[pending->claim].cnt == 0)
		drop_claim(pending->claim);
}

static void
settle_each(int n, bool succeeds)
{
	struct queue *q = handles[tw->claim[n].handle];
	struct pending pending;
	struct queue_settlement *s = &pending.settlement;

	begin_settlement(&pending, n, succeeds);
	if (chance(50))
		want_rc("settle", queue_settle_and_take(q, s, 1, 0, NULL, NULL,
		    NULL), 0);
	else if (queue_settle_each(q, s->claim, s->dispositions,
	    s->dispositions_cnt) == -1)
		s->errnum = errno;
	end_settlement(&pending);
}

static void
op_settle(void)
{
	int n = some_claim(STREAM, RUN);

	if (n == -1 || tw->claim[n].orphaned)
		return;
	if (tw->claim[n].kind == STREAM)
		settle_stream(n);
	else
		settle_each(n, chance(20));
}

/* Does an earlier message of its key wait?  It was a dead letter before. */
static bool
follows_requeued(int g, uint64_t i)
{
	for (uint64_t j = 0; j < i && tw->m[i].key >= 0; j++)
		if (tw->m[j].key == tw->m[i].key &&
		    tw->m[j].cell[g].state == WAIT)
			return true;
	return false;
}

/* A command in order has failed, and its message stays in the claim. */
static void
op_try_again(void)
{
	int n = some_claim(RUN, RUN);
	struct twin_claim *k = &tw->claim[n == -1 ? 0 : n];
	int64_t wait_ns;
	struct cell *c;
	bool good, fenced;
	uint64_t i;

	if (n == -1 || !k->in_order || k->acked || k->orphaned ||
	    !tw->group[k->group].there)
		return;
	i = k->seqs[rnd(k->cnt)];
	c = &tw->m[i].cell[k->group];
	if (follows_requeued(k->group, i))
		return;
	good = twin_holds(tw, n, i, &fenced) && !fenced;
	step("claim %d: try %" PRIu64 " again", n, i);
	want_rc("try_again", queue_begin_retry(handles[k->handle], &k->c, i,
	    c->claim_tries + 1, &wait_ns), good ? 0 : ESTALE);
	want_u("does it have to wait", wait_ns > 0, tw->paused);
	if (good && !tw->paused) {
		c->tries = ++c->claim_tries;
		c->due = 0;
		c->tried_again = true;
	}
}

/* Settle the consumer's claim `held`, if any, and take the next one; or -1. */
static int
settle_and_take(const struct consumer *consumer, int held)
{
	struct pending pending;
	int n = free_claim();
	bool got;

	if (n == -1)
		return -1;
	if (held == -1 || consumer->kind != RUN) {
		if (held != -1 && consumer->kind == STREAM)
			settle_stream(held);
		return take(consumer, n, NULL) ? n : -1;
	}
	begin_settlement(&pending, held, chance(80));
	got = take(consumer, n, &pending.settlement);
	end_settlement(&pending);
	return got ? n : -1;
}

/*
 * Any look at the queue ends the shortcuts.  So here two consumers and the
 * producers go on for a while, and the queue is compared only afterwards.
 */
static void
op_work_unseen(void)
{
	struct consumer consumers[2] = { draw_consumer(), draw_consumer() };
	unsigned int second_percent = chance(50) ? 0 : 40;
	int held[2] = { -1, -1 };

	if (chance(50))
		consumers[1].group = consumers[0].group;
	for (uint64_t pushes = rnd(8); pushes > 0; pushes--)
		op_push();
	for (uint64_t rounds = 1 + rnd(12); rounds > 0; rounds--) {
		size_t who = chance(second_percent);

		if (chance(15))
			op_push();
		/* A consumer can have several claims at once. */
		if (chance(10))
			held[who] = -1;
		held[who] = settle_and_take(&consumers[who], held[who]);
	}
	for (size_t who = 0; who < 2; who++) {
		if (held[who] == -1 || chance(40))
			continue;
		if (consumers[who].kind == STREAM)
			settle_stream(held[who]);
		else if (consumers[who].kind == RUN)
			settle_each(held[who], true);
	}
}

/* Of one message, what queue.h says of many: -1 with errno. */
static int
of_one(int rc, int errnum)
{
	if (rc == 0 && errnum != 0) {
		errno = errnum;
		return -1;
	}
	return rc;
}

/* disposition NULL: extend. */
static int
use_receipt(char *receipt, const struct queue_disposition *disposition,
    int64_t ns)
{
	int errnum = 0, rc =
	    queue_settle_receipts(any(), &receipt, &errnum, 1, disposition, ns);

	if (errnum == QUEUE_NO_TRY_LEFT)
		errnum = 0;
	return of_one(rc, errnum);
}

static void
op_receipt(void)
{
	int n = some_claim(LEASE, LEASE);
	struct twin_claim *k = &tw->claim[n == -1 ? 0 : n];
	char receipt[QUEUE_RECEIPT_MAX];
	struct queue_message m;
	struct queue_disposition f;
	bool good, fenced;
	size_t at;

	if (n == -1 || k->cnt == 0)
		return;
	at = rnd(k->cnt);
	m.seq = k->seqs[at];
	good = twin_holds(tw, n, m.seq, &fenced) && !fenced;
	queue_format_receipt(any(), &k->c, &m, receipt);
	if (chance(25)) {
		int64_t ns = chance(30) ? 1 : INT64_C(7200000000000);

		step("extend %s by %" PRId64 " ns", receipt, ns);
		want_rc("extend", use_receipt(receipt, NULL, ns),
		    good ? 0 : ESTALE);
		if (good && ns == 1)
			twin_back(tw, k->group, m.seq, true, 0);
		return;
	}
	draw_disposition(&f, m.seq);
	step("receipt %s: fate %d", receipt, (int)f.kind);
	if (good)
		suffer(n, &f);
	want_rc("receipt_settle", use_receipt(receipt, &f, 0),
	    good ? 0 : ESTALE);
	want_rc("the same receipt", use_receipt(receipt, &f, 0),
	    ESTALE);
	k->seqs[at] = k->seqs[--k->cnt];
	if (k->cnt == 0)
		drop_claim(n);
}

#endif /* TESTS_QUEUE_SETTLEMENTS_H */
