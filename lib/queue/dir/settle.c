/*
 * settle: what becomes of taken messages: acknowledged, back, dead.
 *
 * A claim is checked row by row under INDEX: one that an administrator ended
 * (fenced) is only let go, and the caller is told ESTALE.
 */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/array.h"
#include "lib/num.h"
#include "record.h"

#define REASON_MAX	31U	/* bytes kept of a dead letter's reason */

/* --- records ------------------------------------------------------------- */

struct acks {			/* rows of an ACK record being gathered */
	struct acked *rows;
	size_t cnt, cap;
};

static int
acks_add(struct acks *a, uint64_t start, uint64_t end, uint64_t end_pos)
{
	const struct acked *last = a->cnt > 0 ? &a->rows[a->cnt - 1] : NULL;

	if (last != NULL && last->start + last->count == start)
		start = a->rows[--a->cnt].start;	/* join the two */
	else if (array_room(&a->rows, a->cnt, &a->cap, sizeof(*a->rows)) == -1)
		return -1;
	a->rows[a->cnt++] = (struct acked){ start, end - start, end_pos };
	return 0;
}

/* Move the gathered rows, if any, into a record. */
static int
ack_record(struct queue *q, uint32_t group, uint64_t no, struct acks *a)
{
	struct record ack = { .type = J_ACK, .group = group, .claim_no = no,
		.rows = a->rows, .rows_cnt = a->cnt };

	a->cnt = 0;
	return ack.rows_cnt == 0 ? 0 : journal_add(q, &ack);
}

static int
dead_record(struct queue *q, uint32_t group, const struct claim_row *c,
    const struct queue_fate *f)
{
	const char *why = f->reason != NULL ? f->reason : "";
	const unsigned char *out = f->output;
	/* A lease is a try, too, when its holder gives up. */
	uint64_t tries = c->tries + ((c->flags & (CLAIM_RUN | CLAIM_LEASE)) !=
	    0);
	struct dead_row row = { .pos = c->pos, .end = c->end, .kh = c->kh,
		.tries = tries, .died_ns = (uint64_t)wall_now_ns(),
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
	return journal_add(q, &(struct record){ .type = J_DEAD,
		.group = group, .dead = { c->start, row },
		.text = text, .text_len = why_len + 1 + len });
}

/* The claim's row that begins with seq: 1 ours, 0 gone, 2 ended: let go. */
static int
row_of(struct queue *q, uint32_t group, uint64_t no, uint64_t seq,
    struct claim_row *c)
{
	int got = claim_covers(q, group, seq, c);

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
	struct queue_fate *fates;
	size_t fates_cnt;
	bool stale;
	bool unack;		/* some were acknowledged when taken (-m) */
	uint64_t settled;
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
row_back(struct queue *q, struct settling *s, const struct claim_row *row,
    uint64_t start)
{
	if ((row->flags & (CLAIM_ACKED | CLAIM_FENCED)) == CLAIM_ACKED) {
		s->unack = true;
		return 0;
	}
	return journal_add_back(q, s->c->group, s->c->no, true, 0, start);
}

static int
settle_extent(struct queue *q, struct settling *s, struct acks *a,
    const struct queue_extent *x, uint64_t done, uint64_t done_pos)
{
	struct queue_claim *c = s->c;
	struct claim_row row;
	uint64_t seq = x->seq, end = x->seq + x->count, last = seq + done;
	int got;

	/* The rows are as they were claimed: an extent may join several. */
	while (seq < end) {
		if ((got = row_of(q, c->group, c->no, seq, &row)) == -1)
			return -1;
		if (got != 1)
			s->stale = true;
		if (got == 0) {
			seq++;
			continue;
		}
		if (got == 2 || seq >= last) {
			if (row_back(q, s, &row, seq) == -1)
				return -1;
		} else if (row.start + row.count <= last) {
			if (acks_add(a, seq, seq + row.count, row.end) == -1)
				return -1;
		} else {
			/* Cut: the rest is a row of its own by then. */
			if (acks_add(a, seq, last, done_pos) == -1 ||
			    ack_record(q, c->group, c->no, a) == -1)
				return -1;
			if (row_back(q, s, &row, last) == -1)
				return -1;
		}
		seq = row.start + row.count;
	}
	return 0;
}

static int
settle_fn(struct queue *q, void *arg)
{
	struct settling *s = arg;
	struct queue_claim *c = s->c;
	struct acks a = { .cnt = 0 };
	struct record unack = { .type = J_UNACK, .group = c->group,
		.claim_no = c->no };
	uint64_t done, pos;
	int r = -1;

	s->stale = s->unack = false;
	for (size_t i = 0; i < c->extents_cnt; i++) {
		const struct queue_extent *x = &c->extents[i];

		done = done_of(c, i, s->end);
		pos = i == c->at ? c->at_pos : x->end;
		if (done > 0 && done < done_of(c, i, UINT64_MAX) &&
		    scan_to(q, x->seq, x->pos, &done, UINT64_MAX, &pos) == -1)
			goto out;
		if (settle_extent(q, s, &a, x, done, pos) == -1)
			goto out;
	}
	/* Those that stay acknowledged have left the claim before. */
	if (ack_record(q, c->group, c->no, &a) == 0 &&
	    (!s->unack || journal_add(q, &unack) == 0))
		r = journal_commit(q);
out:
	free(a.rows);
	return r;
}

/* Nothing of the claim is left: its holder is not needed for it. */
static void
let_go(struct queue *q, const struct queue_claim *c)
{
	if (c->flags & CLAIM_RUN)
		holder_end(q, c->holder, -1);
	else if (c->holder == q->holder && q->open_claims > 0)
		q->open_claims--;
}

static void
after_settle(struct queue *q)
{
	int saved = errno;

	control_ring(q);
	(void)reclaim_if_due(q);
	errno = saved;
}

int
dir_settle(struct queue *q, struct queue_claim *c, uint64_t end)
{
	struct settling s = { .c = c, .end = end };

	if (index_run(q, settle_fn, &s) == -1)
		return -1;
	c->extents_cnt = 0;
	let_go(q, c);
	after_settle(q);
	if (s.stale) {
		errno = ESTALE;
		return -1;
	}
	return 0;
}

/* --- one by one ---------------------------------------------------------- */

static int
fate_record(struct queue *q, uint32_t group, const struct claim_row *row,
    const struct queue_fate *f)
{
	struct acked all = { row->start, row->count, row->end };

	switch (f->kind) {
	case QUEUE_ACK:
		return journal_add(q, &(struct record){ .type = J_ACK,
			.group = group, .claim_no = row->no,
			.rows = &all, .rows_cnt = 1 });
	case QUEUE_DIE:
		return dead_record(q, group, row, f);
	case QUEUE_RETRY:
		return journal_add_back(q, group, row->no, false,
		    (uint64_t)f->due_ns, row->start);
	case QUEUE_RETRY_UNCOUNTED:
		return journal_add_back(q, group, row->no, true,
		    (uint64_t)f->due_ns, row->start);
	default:
		return journal_add_back(q, group, row->no, true, 0, row->start);
	}
}

static int
each_fn(struct queue *q, void *arg)
{
	struct settling *s = arg;
	struct claim_row row;
	int got;

	s->stale = false;
	s->settled = 0;
	for (size_t i = 0; i < s->fates_cnt; i++) {
		struct queue_fate *f = &s->fates[i];

		got = row_of(q, s->c->group, s->c->no, f->seq, &row);
		if (got == -1)
			return -1;
		s->settled++;
		f->stale = got != 1;
		s->stale |= f->stale;
		if (got == 0)
			continue;
		if ((got == 2 || (row.flags & CLAIM_ACKED) != 0 ?
		    journal_add_back(q, s->c->group, row.no, true, 0, f->seq) :
		    fate_record(q, s->c->group, &row, f)) == -1)
			return -1;
	}
	return journal_commit(q);
}

int
dir_settle_each(struct queue *q, struct queue_claim *c,
    struct queue_fate *fates, size_t fates_cnt)
{
	struct settling s = { .c = c, .fates = fates,
		.fates_cnt = fates_cnt };

	if (index_run(q, each_fn, &s) == -1)
		return -1;
	c->messages -= s.settled < c->messages ? s.settled : c->messages;
	if (c->messages == 0)
		let_go(q, c);
	after_settle(q);
	if (s.stale) {
		errno = ESTALE;
		return -1;
	}
	return 0;
}

int
dir_sync(struct queue *q)
{
	if (journal_sync(q) == -1)
		return -1;
	/* As there: whoever makes the page anew syncs the journal. */
	return wal_commit_all(&q->journal) == 0 || control_again(q) ? 0 : -1;
}

/* --- receipts ------------------------------------------------------------ */

#define RECEIPTS_STEP	256U		/* in a transaction: others wait for it */

/* Queue, boot, group, claim, number: all of it is compared. */
#define RECEIPT	"%.8s-%04x-%" PRIu32 "-%" PRIu64 "-%" PRIu64

void
dir_receipt(const struct queue *q, const struct queue_claim *c,
    const struct queue_message *m, char buf[QUEUE_RECEIPT_MAX])
{
	snprintf(buf, QUEUE_RECEIPT_MAX, RECEIPT, q->id_hex,
	    (unsigned int)(q->stamp >> 48), c->group, c->no, m->seq);
}

struct receipt {
	uint32_t group;
	uint64_t no, seq;
};

/* A number of the base, then the byte; moves p behind it. */
static bool
part(const char **p, int base, char then, uint64_t *out)
{
	char *end;

	errno = 0;
	*out = strtoull(*p, &end, base);
	if (errno != 0 || end == *p || *end != then)
		return false;
	*p = then == '\0' ? end : end + 1;
	return true;
}

static int
receipt_parse(const struct queue *q, const char *text, struct receipt *r)
{
	char again[QUEUE_RECEIPT_MAX];
	uint64_t boot, group;
	const char *p;

	if (strlen(text) < 10 || text[8] != '-')
		goto bad;
	p = text + 9;
	if (!part(&p, 16, '-', &boot) || !part(&p, 10, '-', &group) ||
	    !part(&p, 10, '-', &r->no) || !part(&p, 10, '\0', &r->seq))
		goto bad;
	r->group = (uint32_t)group;
	/* Only what we would have written. */
	snprintf(again, sizeof(again), RECEIPT, text, (unsigned int)boot,
	    r->group, r->no, r->seq);
	if (strcmp(text, again) != 0)
		goto bad;
	if (strncmp(text, q->id_hex, 8) != 0 || boot != q->stamp >> 48) {
		errno = ESTALE;
		return -1;
	}
	return 0;
bad:
	errno = EINVAL;
	return -1;
}

/* Those of one transaction. */
struct receipts {
	char *const *texts;
	int *errnums;
	size_t cnt;
	const struct queue_fate *fate;
	int64_t lease_ns;
};

static int
extend_record(struct queue *q, const struct receipt *r, int64_t lease_ns)
{
	uint64_t deadline_ns = (uint64_t)boot_now_ns() + (uint64_t)lease_ns;

	return journal_add(q, &(struct record){ .type = J_EXTEND,
		.group = r->group, .extend = { r->seq, deadline_ns } });
}

/* 0, or the errno of the receipt; -1: the queue failed. */
static int
one_receipt(struct queue *q, const struct receipts *a, const char *text)
{
	struct claim_row row;
	struct receipt r;
	int got;

	if (receipt_parse(q, text, &r) == -1)
		return errno;
	if ((got = row_of(q, r.group, r.no, r.seq, &row)) == -1)
		return -1;
	if (got != 1 || (row.flags & CLAIM_LEASE) == 0 ||
	    row.deadline_ns <= (uint64_t)boot_now_ns())
		return ESTALE;
	return a->fate != NULL ? fate_record(q, r.group, &row, a->fate) :
	    extend_record(q, &r, a->lease_ns);
}

/* Settled by this very transaction, which the index does not know yet? */
static bool
given_before(const struct receipts *a, size_t i)
{
	for (size_t j = 0; a->fate != NULL && j < i; j++)
		if (strcmp(a->texts[j], a->texts[i]) == 0)
			return true;
	return false;
}

static int
receipts_fn(struct queue *q, void *arg)
{
	const struct receipts *a = arg;

	for (size_t i = 0; i < a->cnt; i++) {
		a->errnums[i] = one_receipt(q, a, a->texts[i]);
		if (a->errnums[i] == -1)
			return -1;
		if (a->errnums[i] == 0 && given_before(a, i))
			a->errnums[i] = ESTALE;
	}
	return journal_commit(q);
}

int
dir_receipts(struct queue *q, char *const *receipts, int *errnums, size_t cnt,
    const struct queue_fate *fate, int64_t lease_ns)
{
	struct receipts a = { .fate = fate, .lease_ns = lease_ns };

	for (size_t i = 0; i < cnt; i += a.cnt) {
		a.texts = receipts + i;
		a.errnums = errnums + i;
		a.cnt = cnt - i < RECEIPTS_STEP ? cnt - i : RECEIPTS_STEP;
		if (index_run(q, receipts_fn, &a) == -1)
			return -1;
	}
	after_settle(q);
	return journal_sync(q);
}
