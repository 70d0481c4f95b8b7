/* ahead: see ahead.h. */

#include "ahead.h"

#include "journal.h"

#define STEP_BYTES	(UINT64_C(2) << 20)	/* read in one transaction */
/* Every part reads every message.  Beyond these, an entry in the view is cheaper. */
#define PARTS_MAX	16U
#define READ_MAX	(32U << 10)		/* parts times bytes of a message */

/* Has the group only taken and acknowledged since we last looked?  1, 0, -1. */
static int
only_progress(struct txn *tx, const struct ahead *a)
{
	uint64_t pos = a->applied, tail = tx->root->applied;
	const unsigned char *p;
	struct wal_batch b;
	struct record r;
	size_t size;
	int got;

	for (; pos < tail; pos += WAL_BATCH_SIZE + b.body_len) {
		if ((got = journal_next(tx->disk, &pos, tail, &p, &b)) != 1)
			return got;
		for (size_t at = 0; (size = record_decode(p + at, b.body_len - at,
		    &r)) > 0; at += size)
			if (r.type != J_CLAIM && r.type != J_ACK &&
			    (r.group == a->group || r.group == 0))
				return 0;
	}
	return pos == tail;
}

int
ahead_stop(struct ahead *a)
{
	a->resume_seq = a->seq + 1;
	a->seq = 0;
	return AHEAD_STOPPED;
}

int
ahead_begin(struct txn *tx, struct group *g, struct ahead *a,
    const struct queue_take *how)
{
	uint64_t losses = wal_losses(&tx->disk->journal);
	int valid = 0;

	if (how->single || how->parts < 2 || how->parts > PARTS_MAX)
		return 0;
	if (scan_skip_finished(tx, g) == -1)
		return -1;
	if (a->group != g->no || a->part != how->part || a->parts != how->parts)
		*a = (struct ahead){ .group = g->no, .part = how->part,
			.parts = how->parts };
	if (a->seq > g->cursor_seq) {
		if (a->cursor_seq <= g->cursor_seq && a->losses == losses &&
		    a->reopened == tx->reopened &&
		    (valid = only_progress(tx, a)) == -1)
			return -1;
		if (valid == 0)
			(void)ahead_stop(a);
	}
	if (g->cursor_seq < a->resume_seq)
		return 0;
	if (valid == 0) {
		a->seq = g->cursor_seq;
		a->pos = g->cursor_pos;
	}
	a->pause_pos = a->pos + STEP_BYTES;
	a->cursor_seq = g->cursor_seq;
	a->applied = tx->root->applied;
	a->losses = losses;
	a->reopened = tx->reopened;
	return 1;
}

void
ahead_pass(struct ahead *a, const struct scanned *s)
{
	a->seq = s->e.seq + 1;
	a->pos = s->e.end;
}

/* Is the message neither finished nor taken?  1, 0, -1. */
static int
waits(struct txn *tx, const struct group *g, struct scanned *s)
{
	struct claim_row c;
	struct range r;
	int got;

	if (s->e.seq < tx->root->touched &&
	    ((got = done_find(tx, g->no, s->e.seq, &r)) != 0 ||
	    (got = claim_covers(tx, g->no, s->e.seq, &c)) != 0))
		return got == -1 ? -1 : 0;
	return scan_note(tx, g, s);
}

int
ahead_next(struct txn *tx, const struct group *g, struct ahead *a,
    struct scanned *s)
{
	uint64_t limit = wal_visible(&tx->disk->log).pos;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	struct range r;
	int got;

	while (a->pos < limit) {
		if (a->pos >= a->pause_pos)
			return AHEAD_AGAIN;
		got = msg_item(&tx->disk->log_rd, &a->pos, limit, &b, &h, &m);
		if (got == -1)
			return -1;
		if (got == ITEM_BATCH) {
			a->pos += WAL_BATCH_SIZE;
			continue;
		}
		if (got != ITEM_MESSAGE || h.size > READ_MAX / a->parts)
			return ahead_stop(a);
		/* Only finished messages may be missing: their space was freed. */
		if (h.seq != a->seq && (got = done_find(tx, g->no, a->seq, &r)) == -1)
			return -1;
		if (h.seq != a->seq && (got == 0 || h.seq < a->seq || h.seq > r.end))
			return ahead_stop(a);
		*s = (struct scanned){ .e = msg_as_entry(a->pos, &h, &m) };
		if (part_has(a->part, a->parts, s->e.kh) &&
		    (got = waits(tx, g, s)) != 0)
			return got;
		ahead_pass(a, s);
	}
	return 0;
}
