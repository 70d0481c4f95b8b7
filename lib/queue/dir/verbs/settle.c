/*
 * settle: what becomes of taken messages: acknowledged, back, dead.
 *
 * A claim is checked row by row under INDEX: one that an administrator ended
 * (fenced) is only let go, and the caller is told ESTALE.
 */

#include "settle.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/array.h"
#include "lib/queue/dir/disk/holder.h"
#include "lib/queue/dir/journal/journal.h"
#include "lib/queue/dir/journal/scan_log.h"

#define REASON_MAX	31U	/* bytes kept of a dead letter's reason */

/* --- records ------------------------------------------------------------- */

struct acks {			/* rows of an ACK record being gathered */
	struct acked_range *rows;
	size_t cnt, cap;
};

static int
acks_add(struct acks *a, uint64_t start, uint64_t end, uint64_t end_pos)
{
	const struct acked_range *last = a->cnt > 0 ? &a->rows[a->cnt - 1] :
	    NULL;

	if (last != NULL && last->start + last->count == start)
		start = a->rows[--a->cnt].start;	/* join the two */
	else if (array_room(&a->rows, a->cnt, &a->cap, sizeof(*a->rows)) == -1)
		return -1;
	a->rows[a->cnt++] = (struct acked_range){ start, end - start, end_pos };
	return 0;
}

/* Move the gathered rows, if any, into a record. */
static int
ack_record(struct txn *tx, uint32_t group, uint64_t no, struct acks *a)
{
	struct record ack = { .type = J_ACK, .group = group, .claim_no = no,
		.rows = a->rows, .rows_cnt = a->cnt };

	a->cnt = 0;
	return ack.rows_cnt == 0 ? 0 : journal_add(tx, &ack);
}

static int
dead_record(struct txn *tx, uint32_t group, const struct claim_row *c,
    const struct queue_fate *f)
{
	const char *why = f->reason != NULL ? f->reason : "";
	const unsigned char *out = f->output;
	/* A lease is a try, too, when its holder gives up. */
	bool tried = claim_has_command(c) || (c->flags & CLAIM_LEASE) != 0;
	uint64_t tries = c->tries + tried;
	struct dead_row row = { .pos = c->pos, .end = c->end, .key_hash =
	    c->key_hash, .tries = tries, .died_ns = (uint64_t)wall_now_ns(),
	    .status = (uint64_t)(int64_t)f->status };
	size_t len = f->output_len, why_len = strnlen(why, REASON_MAX);
	char text[REASON_MAX + 1 + QUEUE_OUTPUT_MAX];

	if (len > QUEUE_OUTPUT_MAX) {
		out += len - QUEUE_OUTPUT_MAX;
		len = QUEUE_OUTPUT_MAX;
	}
	memcpy(text, why, why_len);
	text[why_len] = '\0';
	if (len > 0)
		memcpy(text + why_len + 1, out, len);
	return journal_add(tx, &(struct record){ .type = J_DEAD,
		.group = group, .dead = { c->start, row },
		.text = text, .text_len = why_len + 1 + len });
}

int
settle_row(struct txn *tx, uint32_t group, uint64_t no, uint64_t seq,
    struct claim_row *c)
{
	int got = claim_find_covering(tx, group, seq, c);

	if (got != 1)
		return got;
	if (c->no != no || c->start != seq)
		return 0;
	return c->flags & CLAIM_FENCED ? 2 : 1;
}

/* --- streams ------------------------------------------------------------- */

struct settling {
	struct queue_claim *c;
	uint64_t end;
	bool whole;		/* All of the claim is acknowledged. */
	bool stale;
	bool unack;		/* some were acknowledged when taken (-m) */
};

/* How many of the extent's numbers have been read and are below end. */
static uint64_t
done_of(const struct queue_claim *c, size_t i, uint64_t end)
{
	const struct queue_extent *x = &c->extents[i];
	uint64_t read = i < c->at ? x->seq + x->count : c->at_seq;

	if (i > c->at || read <= x->seq || end <= x->seq)
		return 0;
	return (read < end ? read : end) - x->seq;
}

/* What of a claim was not delivered waits again. */
static int
row_back(struct txn *tx, struct settling *s, const struct claim_row *row,
    uint64_t start)
{
	if ((row->flags & (CLAIM_ACKED | CLAIM_FENCED)) == CLAIM_ACKED) {
		s->unack = true;
		return 0;
	}
	return journal_add_back(tx, s->c->group, s->c->no, true, 0, start);
}

static int
settle_extent(struct txn *tx, struct settling *s, struct acks *a,
    const struct queue_extent *x, uint64_t done, uint64_t done_pos)
{
	struct queue_claim *c = s->c;
	struct claim_row row;
	uint64_t seq = x->seq, end = x->seq + x->count, last = seq + done;
	int got;

	/* The rows are as they were claimed: an extent may join several. */
	while (seq < end) {
		if ((got = settle_row(tx, c->group, c->no, seq, &row)) == -1)
			return -1;
		if (got != 1)
			s->stale = true;
		if (got == 0) {
			seq++;
			continue;
		}
		if (got == 2 || seq >= last) {
			if (row_back(tx, s, &row, seq) == -1)
				return -1;
		} else if (row.start + row.count <= last) {
			if (acks_add(a, seq, seq + row.count, row.end) == -1)
				return -1;
		} else {
			/* Cut: the rest is a row of its own by then. */
			if (acks_add(a, seq, last, done_pos) == -1 ||
			    ack_record(tx, c->group, c->no, a) == -1)
				return -1;
			if (row_back(tx, s, &row, last) == -1)
				return -1;
		}
		seq = row.start + row.count;
	}
	return 0;
}

/* A deferred claim has no rows to delete: its messages are simply finished. */
static int
ack_deferred(struct txn *tx, const struct queue_claim *c)
{
	struct group *g = group_find(tx, c->group);
	struct acks acks = { .cnt = 0 };
	size_t i = 0;
	int rc = g == NULL ? -1 : 0;

	while (i < c->extents_cnt && rc == 0) {
		struct range run = { c->extents[i].seq, c->extents[i].seq, 0 };
		uint64_t pos = c->extents[i].pos;

		while (i < c->extents_cnt && c->extents[i].seq == run.end) {
			run.end += c->extents[i].count;
			run.end_pos = c->extents[i++].end;
		}
		rc = apply_finished(tx, g, &run, run.end_pos - pos);
		if (rc == 0)
			rc = acks_add(&acks, run.start, run.end, run.end_pos);
	}
	if (rc == 0)
		rc = ack_record(tx, c->group, c->no, &acks);
	free(acks.rows);
	return rc == -1 ? -1 : journal_append(tx);
}

static int
settle_fn(struct txn *tx, void *arg)
{
	struct settling *s = arg;
	struct queue_claim *c = s->c;
	struct acks a = { .cnt = 0 };
	struct record unack = { .type = J_UNACK, .group = c->group,
		.claim_no = c->no };
	uint64_t done, pos;
	int r = -1;

	s->stale = s->unack = false;
	if (s->whole && defer_forget(tx, c->no))
		return ack_deferred(tx, c);
	if (!s->whole && journal_apply_deferred(tx) == -1)
		return -1;
	for (size_t i = 0; i < c->extents_cnt; i++) {
		const struct queue_extent *x = &c->extents[i];

		done = done_of(c, i, s->end);
		pos = x->end;
		if (done > 0 && done < x->count && scan_find_run_end(tx->disk,
		    x->seq, x->pos, &done, UINT64_MAX, &pos) == -1)
			goto out;
		if (settle_extent(tx, s, &a, x, done, pos) == -1)
			goto out;
	}
	/* Those that stay acknowledged have left the claim before. */
	if (ack_record(tx, c->group, c->no, &a) == 0 &&
	    (!s->unack || journal_add(tx, &unack) == 0))
		r = journal_commit(tx);
out:
	free(a.rows);
	return r;
}

/* Nothing of the claim is left: its holder is not needed for it. */
static void
let_go(struct queue *q, struct queue_claim *c)
{
	c->messages = 0;
	if (c->shared != NULL)
		c->shared->claims_cnt--;
	else if ((c->flags & CLAIM_RUN) != 0)
		holder_remove(&q->disk, c->holder, -1);
	else if (c->holder == q->disk.holder && q->taker.open_claims > 0)
		q->taker.open_claims--;
}

int
dir_holder_init(struct queue *q, struct queue_holder *holder)
{
	if (holder_make(&q->disk, HOLDER_RUN, &holder->id, &holder->fifo_fd,
	    &holder->lock_fd) == -1)
		return -1;
	/* Without this lock, others that keep the order only wait longer. */
	(void)holder_mark_consumer_alive(&q->disk, holder->id, true);
	return 0;
}

/* With unsettled messages the FIFO stays: a sweep finds it without a reader. */
void
dir_holder_release(struct queue *q, struct queue_holder *holder)
{
	if (holder->claims_cnt == 0)
		holder_remove(&q->disk, holder->id, -1);
	(void)holder_mark_consumer_alive(&q->disk, holder->id, false);
	(void)close(holder->fifo_fd);
	(void)close(holder->lock_fd);
}

void
settle_announce(struct queue *q)
{
	int saved = errno;

	page_wake_waiters(&q->disk.page);
	(void)reclaim_if_due(q->engine);
	errno = saved;
}

int
dir_settle(struct queue *q, struct queue_claim *c, uint64_t end)
{
	struct settling s = { .c = c, .end = end };

	s.whole = end == UINT64_MAX && c->at == c->extents_cnt;
	if (txn_run_lazy(q->engine, settle_fn, &s) == -1)
		return -1;
	if (s.whole && !s.stale && (c->flags & CLAIM_RUN) == 0)
		ahead_forget_claim(&q->taker.ahead, c->no);
	c->extents_cnt = 0;
	let_go(q, c);
	settle_announce(q);
	if (s.stale) {
		errno = ESTALE;
		return -1;
	}
	return 0;
}

/* --- one by one ---------------------------------------------------------- */

int
settle_fate(struct txn *tx, uint32_t group, const struct claim_row *row,
    const struct queue_fate *f)
{
	struct acked_range all = { row->start, row->count, row->end };

	switch (f->kind) {
	case QUEUE_ACK:
		return journal_add(tx, &(struct record){ .type = J_ACK,
			.group = group, .claim_no = row->no,
			.rows = &all, .rows_cnt = 1 });
	case QUEUE_DIE:
		return dead_record(tx, group, row, f);
	case QUEUE_RETRY:
		return journal_add_back(tx, group, row->no, false,
		    (uint64_t)f->due_ns, row->start);
	case QUEUE_RETRY_UNCOUNTED:
		return journal_add_back(tx, group, row->no, true,
		    (uint64_t)f->due_ns, row->start);
	default:
		return journal_add_back(tx, group, row->no, true, 0,
		    row->start);
	}
}

/* Add the record for one fate.  Acknowledgements are gathered in acks. */
static int
add_fate(struct txn *tx, const struct queue_claim *c, struct queue_fate *fate,
    struct acks *acks)
{
	struct claim_row row;
	int got = settle_row(tx, c->group, c->no, fate->seq, &row);

	fate->stale = got != 1;
	if (got <= 0)
		return got;
	if (fate->stale || (row.flags & CLAIM_ACKED) != 0)
		return journal_add_back(tx, c->group, c->no, true, 0,
		    fate->seq);
	if (fate->kind != QUEUE_ACK)
		return settle_fate(tx, c->group, &row, fate);
	return acks_add(acks, row.start, row.start + row.count, row.end);
}

static int
add_settlement(struct txn *tx, struct queue_settlement *s)
{
	struct acks acks = { .cnt = 0 };
	int rc = 0;

	s->errnum = 0;
	for (size_t i = 0; i < s->fates_cnt && rc == 0; i++) {
		rc = add_fate(tx, s->claim, &s->fates[i], &acks);
		if (s->fates[i].stale)
			s->errnum = ESTALE;
	}
	if (rc == 0)
		rc = ack_record(tx, s->claim->group, s->claim->no, &acks);
	free(acks.rows);
	return rc;
}

int
settlements_stage(struct txn *tx, struct settlements *all)
{
	if (all->written)
		return 0;
	for (size_t i = 0; i < all->cnt; i++)
		if (add_settlement(tx, &all->list[i]) == -1)
			return -1;
	return journal_stage(tx, &all->written);
}

static int
commit_settlements(struct txn *tx, void *all)
{
	if (settlements_stage(tx, all) == -1)
		return -1;
	return journal_commit(tx);
}

int
settlements_finish(struct queue *q, struct settlements *all)
{
	if (all->cnt == 0)
		return 0;
	if (!all->written &&
	    txn_run(q->engine, commit_settlements, all) == -1) {
		for (size_t i = 0; i < all->cnt; i++)
			all->list[i].errnum = errno;
		return -1;
	}
	for (size_t i = 0; i < all->cnt; i++) {
		const struct queue_settlement *s = &all->list[i];

		if (s->fates_cnt < s->claim->messages)
			s->claim->messages -= s->fates_cnt;
		else
			let_go(q, s->claim);
	}
	settle_announce(q);
	return 0;
}

static bool
acknowledges_all(const struct queue_settlement *s)
{
	for (size_t i = 0; i < s->fates_cnt; i++)
		if (s->fates[i].kind != QUEUE_ACK)
			return false;
	return s->fates_cnt == s->claim->messages;
}

static int
commit_lazily(struct txn *tx, void *arg)
{
	struct queue_settlement *s = arg;

	if (!acknowledges_all(s) && journal_apply_deferred(tx) == -1)
		return -1;
	if (!defer_forget(tx, s->claim->no))
		return add_settlement(tx, s) == -1 ? -1 : journal_commit(tx);
	/* An administrator would have entered the claim before ending it. */
	s->errnum = 0;
	for (size_t i = 0; i < s->fates_cnt; i++)
		s->fates[i].stale = false;
	return ack_deferred(tx, s->claim);
}

int
settlements_finish_lazily(struct queue *q, struct settlements *all)
{
	struct settlements done = { .list = all->list, .written = true };

	while (done.cnt < all->cnt &&
	    txn_run_lazy(q->engine, commit_lazily, &all->list[done.cnt]) == 0)
		done.cnt++;
	for (size_t i = done.cnt; i < all->cnt; i++)
		all->list[i].errnum = errno;
	(void)settlements_finish(q, &done);
	if (done.cnt == all->cnt)
		return 0;
	errno = all->list[done.cnt].errnum;
	return -1;
}

int
dir_settle_each(struct queue *q, struct queue_claim *c,
    struct queue_fate *fates, size_t fates_cnt)
{
	struct queue_settlement one = { c, fates, fates_cnt, 0 };
	struct settlements all = { .list = &one, .cnt = 1 };

	if (settlements_finish(q, &all) == 0 && one.errnum == 0)
		return 0;
	errno = one.errnum;
	return -1;
}

int
dir_sync(struct queue *q)
{
	if (engine_sync(q->engine) == -1)
		return -1;
	/* As there: whoever makes the page anew syncs the journal. */
	return wal_commit_all(&q->disk.journal) == 0 ||
	    engine_reopen_for_retry(q->engine) ? 0 : -1;
}
