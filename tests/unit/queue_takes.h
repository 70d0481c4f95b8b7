/*
 * queue_takes: random takes, and whether the twin allows what they gave.
 *
 * Use:     included by one test program only.
 */
#ifndef TESTS_QUEUE_TAKES_H
#define TESTS_QUEUE_TAKES_H

#include "queue_work.h"
#include "lib/queue/dir/disk/holder_liveness.h"
#include "lib/queue/dir/verbs/verbs.h"

/* What a process has besides its handle. */
static struct process {
	struct queue_holder *worker_holder, *order_holder;
	bool orphans_ended;		/* It no longer looks for any. */
	unsigned int turns_left;	/* These takes need not be earliest. */
} processes[HANDLES];

/* A consumer takes in the same way each time. */
struct consumer {
	enum claim_kind kind;
	int group, handle;
	struct queue_take how;
};

/* --- claims -------------------------------------------------------------- */

static int
free_claim(void)
{
	for (int n = 0; n < TWIN_CLAIMS; n++)
		if (tw->claim[n].kind == NO_CLAIM)
			return n;
	return -1;
}

static int
some_claim(enum claim_kind a, enum claim_kind b)
{
	int at = (int)rnd(TWIN_CLAIMS);

	for (int n = 0; n < TWIN_CLAIMS; n++, at = (at + 1) % TWIN_CLAIMS)
		if (tw->claim[at].kind == a || tw->claim[at].kind == b)
			return at;
	return -1;
}

static void
drop_claim(int n)
{
	queue_claim_release(&tw->claim[n].c);
	tw->claim[n].kind = NO_CLAIM;
	tw->claim[n].cnt = 0;
}

/* Hand over the next message of the claim: it is the twin's.  What was purged
 * meanwhile may be gone. */
static bool
read_next(struct queue *q, struct twin_claim *k)
{
	struct queue_message m;
	int got = queue_claim_next(q, &k->c, &m);

	want_rc("claim_next", got, 0);
	while (k->handed < k->cnt && tw->m[k->seqs[k->handed]].gone &&
	    (got == 0 || k->seqs[k->handed] != m.seq))
		k->handed++;
	if (got == 0) {
		want_u("handed over", k->handed, k->cnt);
		return false;
	}
	if (k->handed == k->cnt || m.seq != k->seqs[k->handed]) {
		for (size_t i = 0; i < k->c.extents_cnt; i++)
			step("extent %" PRIu64 "+%" PRIu64 " at %" PRIu64
			    " to %" PRIu64, k->c.extents[i].seq,
			    k->c.extents[i].count, k->c.extents[i].pos,
			    k->c.extents[i].end);
		differs("handed over %" PRIu64 " as number %zu of %zu", m.seq,
		    k->handed, k->cnt);
	}
	same_message(&m);
	k->handed++;
	return true;
}

static size_t
numbers_of(const struct queue_claim *c, uint64_t *seqs)
{
	size_t n = 0;

	for (size_t x = 0; x < c->extents_cnt; x++)
		for (uint64_t i = 0; i < c->extents[x].count; i++) {
			if (n == TWIN_MESSAGES)
				differs("a claim without end");
			seqs[n++] = c->extents[x].seq + i;
		}
	return n;
}

/* The twin takes what the engine took. */
static void
took(int n, const struct queue_claim *c, const uint64_t *seqs, size_t cnt)
{
	struct twin_claim *k = &tw->claim[n];
	size_t at = 0;

	for (size_t x = 0; x < c->extents_cnt; x++)
		for (uint64_t i = 0; i < c->extents[x].count; i++, at++)
			want_u("attempt", c->extents[x].attempt,
			    tw->m[seqs[at]].cell[k->group].tries + 1);
	k->cnt = k->handed = 0;
	for (size_t i = 0; i < cnt; i++)
		twin_claim(tw, n, seqs[i]);
}

/* --- drawing a consumer -------------------------------------------------- */

static struct {
	uint64_t seqs[TWIN_MESSAGES];
	size_t cnt;
} buried;

static void
note_buried(void *arg, uint64_t seq, uint32_t tries)
{
	(void)arg;
	(void)tries;
	buried.seqs[buried.cnt++] = seq;
}

static void
draw_command(struct queue_take *how, const struct process *process)
{
	bool worker = chance(30);

	how->taker = worker ? QUEUE_WORKER : QUEUE_COMMAND;
	how->tries = rnd(4);
	how->died = note_buried;
	how->retry_alone = !worker && !how->at_most_once && !how->in_order;
	if (how->in_order)
		how->holder = process->order_holder;
	else if (worker)
		how->holder = process->worker_holder;
}

static struct consumer
draw_consumer(void)
{
	static const enum claim_kind kinds[] = { STREAM, STREAM, RUN, RUN,
		LEASE };
	struct consumer consumer = { .kind = kinds[rnd(5)] };
	struct queue_take *how = &consumer.how;

	consumer.group = any_group();
	consumer.handle = (int)rnd(HANDLES);
	how->max_messages = 1 + rnd(8);
	how->max_bytes = chance(15) ? 1 : UINT64_C(1) << 30;
	if (consumer.kind == LEASE) {
		how->taker = QUEUE_LEASE;
		how->lease_ns = chance(15) ? 1 : INT64_C(3600000000000);
	} else {
		how->at_most_once = chance(15);
		how->in_order = chance(30);
	}
	how->may_give_way = consumer.kind == STREAM && chance(20);
	if (consumer.kind == RUN)
		draw_command(how, &processes[consumer.handle]);
	if (how->in_order && chance(40)) {
		/* Its holder's earlier claims must be of its own part. */
		how->done_below = chance(50) ? UINT64_MAX : rnd(tw->cnt + 1);
	} else if (chance(20)) {
		how->parts = 1 + (unsigned int)rnd(3);
		how->part = 1 + (unsigned int)rnd(how->parts);
	} else if (consumer.kind == STREAM && chance(50)) {
		/* A stream that keeps its part has a cursor of its own. */
		how->parts = 2;
		how->part = 1 + (unsigned int)consumer.handle % 2;
	}
	return consumer;
}

static void
show_take(const struct consumer *consumer)
{
	static const char *const kinds[] = { "", "stream", "run", "lease" };
	const struct queue_take *how = &consumer->how;

	step("take %s%s from %d by %d: at most %" PRIu64 "%s%s%s%s, tries %"
	    PRIu64 ", part %u/%u, done below %" PRIu64, kinds[consumer->kind],
	    how->lease_ns == 1 ? ", short" : "", consumer->group,
	    consumer->handle, how->max_messages,
	    how->max_bytes == 1 ? ", one byte" : "",
	    how->in_order ? ", in order" : "",
	    how->holder != NULL ? ", shared holder" : "",
	    how->at_most_once ? ", once" : "", how->tries, how->part,
	    how->parts, how->done_below);
}

/* --- judging a take ------------------------------------------------------ */

static void
check_again(int g, int64_t again, int64_t now)
{
	int64_t want = 0, due;

	for (uint64_t i = 0; i < tw->cnt && !tw->paused; i++) {
		due = twin_due(tw, g, i);
		if (tw->m[i].cell[g].state == WAIT && due > now &&
		    leads(g, i) && (want == 0 || due < want))
			want = due;
	}
	if (again != want)
		differs("again in %" PRId64 " ns, want %" PRId64,
		    again == 0 ? 0 : again - now, want == 0 ? 0 : want - now);
}

/* Must a take in order wait for the commands of a dead consumer? */
static bool
awaits_orphans(const struct twin_claim *k)
{
	struct process *process = &processes[k->handle];

	if (!k->in_order || process->orphans_ended)
		return false;
	for (uint64_t i = 0; i < tw->cnt; i++) {
		const struct cell *c = &tw->m[i].cell[k->group];

		if (c->claim != 0 && !c->acked &&
		    tw->claim[c->claim - 1].orphaned)
			return true;
	}
	process->orphans_ended = true;
	return false;
}

static bool
has_stream_in_flight(int g)
{
	for (int n = 0; n < TWIN_CLAIMS; n++)
		if (tw->claim[n].kind == STREAM && tw->claim[n].group == g &&
		    tw->claim[n].cnt > 0)
			return true;
	return false;
}

static bool
is_takeable(int g, const struct queue_take *how, int64_t now, uint64_t i)
{
	return tw->m[i].cell[g].state == WAIT && leads(g, i) &&
	    twin_due(tw, g, i) <= now && in_part(how, tw->m[i].key);
}

/*
 * After a retry, the engine chooses whose turn it is.  It must still give
 * something if it can.  Returns NULL, or what is wrong.
 */
static const char *
judge_turn(int g, const struct queue_take *how, int64_t now,
    const uint64_t *seqs, size_t cnt)
{
	if (cnt > how->max_messages || (how->max_bytes == 1 && cnt > 1))
		return "more than asked for";
	for (size_t n = 0; n < buried.cnt; n++) {
		uint64_t i = buried.seqs[n];
		const struct cell *c = &tw->m[i].cell[g];

		if (!is_takeable(g, how, now, i) ||
		    !twin_has_no_try_left(how, c))
			return "one died too early";
		twin_die(tw, g, i, c->tries);
	}
	for (size_t n = 0; n < cnt; n++)
		if (!is_takeable(g, how, now, seqs[n]) ||
		    twin_has_no_try_left(how, &tw->m[seqs[n]].cell[g]))
			return "one that cannot be taken";
	for (uint64_t i = 0; cnt == 0 && i < tw->cnt; i++)
		if (is_takeable(g, how, now, i))
			return "none";
	return NULL;
}

static const char *
judge_earliest(const struct twin_claim *k, const struct queue_take *how,
    int64_t now, const uint64_t *seqs, size_t cnt)
{
	static uint64_t want[TWIN_MESSAGES];
	size_t wanted = twin_take(tw, k, how, now, in_part, want);

	if (cnt == wanted && memcmp(seqs, want, cnt * sizeof(*seqs)) == 0)
		return NULL;
	for (size_t i = 0; i < wanted; i++)
		step("want %" PRIu64, want[i]);
	return "not the earliest";
}

/* Returns NULL, or what is wrong with the messages that were taken for k. */
static const char *
judge_take(const struct twin_claim *k, const struct queue_take *how,
    int64_t now, const uint64_t *seqs, size_t cnt)
{
	bool paced = queue_is_throttled(handles[k->handle]);

	if (tw->paused)
		return cnt == 0 ? NULL : "something, though it is paused";
	if (paced && how->may_give_way && has_stream_in_flight(k->group) &&
	    cnt == 0)
		return NULL;
	if (awaits_orphans(k))
		return paced && cnt == 0 ? NULL : "before orphans have ended";
	if (paced)
		return "paced for no reason";
	if (k->in_order)
		return judge_earliest(k, how, now, seqs, cnt);
	if (k->kind == STREAM)
		return twin_judge_stream(tw, k->group, how, now, in_part, seqs,
		    cnt);
	if (processes[k->handle].turns_left > 0)
		return judge_turn(k->group, how, now, seqs, cnt);
	return judge_earliest(k, how, now, seqs, cnt);
}

/* A retry gives the next take to an untried message, and then to a retry. */
static void
count_turns(const struct twin_claim *k, const uint64_t *seqs, size_t cnt)
{
	struct process *process = &processes[k->handle];

	if (process->turns_left > 0 && !k->in_order && !k->c.bulk)
		process->turns_left--;
	if (buried.cnt > 0)
		process->turns_left = 2;
	for (size_t n = 0; n < cnt; n++) {
		const struct cell *c = &tw->m[seqs[n]].cell[k->group];

		if (c->tries > 0 || c->had_due)
			process->turns_left = 2;
	}
}

/* Has the take, which gave cnt messages, looked at all others of its group? */
static bool
has_scanned_all(const struct consumer *consumer, const uint64_t *seqs,
    size_t cnt)
{
	const struct queue_take *how = &consumer->how;

	if (tw->paused || queue_is_throttled(handles[consumer->handle]) ||
	    how->in_order || cnt == how->max_messages || how->max_bytes == 1)
		return false;
	/* A stream for one part need not look at the keys of the others. */
	if (consumer->kind == STREAM)
		return how->parts < 2;
	if (cnt == 0)
		return true;
	return processes[consumer->handle].turns_left == 0 &&
	    !twin_is_full(how, cnt, &tw->m[seqs[0]].cell[consumer->group]);
}

/* --- taking -------------------------------------------------------------- */

/*
 * The simulated processes share the POSIX locks of one real process, so a file
 * that one of them closes drops the locks of all.  Give them their locks back.
 */
static void
restore_process_locks(void)
{
	for (int h = 0; h < HANDLES; h++)
		want_rc("lock", holder_mark_consumer_alive(&handles[h]->disk,
		    processes[h].order_holder->id, true), 0);
}

/*
 * Take into the free claim n.  The settlement may be NULL; otherwise the twin
 * has carried it out already.  Returns whether the claim has messages.
 */
static bool
take(const struct consumer *consumer, int n, struct queue_settlement *settling)
{
	static uint64_t seqs[TWIN_MESSAGES];
	const struct queue_take *how = &consumer->how;
	struct queue *q = handles[consumer->handle];
	struct twin_claim *k = &tw->claim[n];
	int64_t now = wall_now_ns(), again;
	const char *wrong;
	size_t cnt = 0;
	int got;

	k->kind = consumer->kind;
	k->group = consumer->group;
	k->handle = consumer->handle;
	k->acked = how->at_most_once;
	k->in_order = how->in_order;
	k->shared = how->holder != NULL;
	k->orphaned = false;
	show_take(consumer);
	buried.cnt = 0;
	restore_process_locks();
	got = queue_settle_and_take(q, settling, settling != NULL,
	    tw->group[k->group].no, how, &k->c, &again);
	want_rc("take", got, 0);
	if (got == 1)
		cnt = numbers_of(&k->c, seqs);
	if ((wrong = judge_take(k, how, now, seqs, cnt)) != NULL) {
		for (size_t i = 0; i < cnt; i++)
			step("took %" PRIu64, seqs[i]);
		differs("taken: %s", wrong);
	}
	if (has_scanned_all(consumer, seqs, cnt))
		tw->group[k->group].scanned = true;
	if (got == 0) {
		k->kind = NO_CLAIM;
		if (how->parts == 0 && !how->in_order && !queue_is_throttled(q))
			check_again(k->group, again, now);
		return false;
	}
	count_turns(k, seqs, cnt);
	count_shortcuts_of_take(q, how, &k->c);
	took(n, &k->c, seqs, cnt);
	while (k->kind != STREAM && read_next(q, k))
		;
	if (how->lease_ns == 1) {
		twin_holder_died(tw, n);	/* it has ended already */
		drop_claim(n);
	}
	return k->kind != NO_CLAIM;
}

static void
op_take(void)
{
	struct consumer consumer = draw_consumer();
	int n = free_claim();

	if (n != -1)
		(void)take(&consumer, n, NULL);
}

#endif /* TESTS_QUEUE_TAKES_H */
