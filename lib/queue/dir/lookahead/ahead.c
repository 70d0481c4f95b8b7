/*
 * ahead: each take sorts the passed keys into those that still have to wait and
 * those that were freed.  It reads the messages of the freed ones, and then the
 * part of the log that it has never read.
 */

#include "ahead.h"

#include <sys/param.h>

#include "inside.h"
#include "reach_cost.h"

#define STEP_BYTES	(UINT64_C(2) << 20)	/* read in one transaction */
#define SKIM_BYTES	(UINT64_C(64) << 20)	/* read between two of them */
#define SURVEY_BYTES	(UINT64_C(32) << 20)	/* read for statistics */
#define KEYS_MAX	131072U			/* 8 MiB for each set */

void
ahead_release(struct ahead *a)
{
	passed_release(&a->passed);
	passed_release(&a->freed);
}

void
ahead_forget_claim(struct ahead *a, uint64_t claim_no)
{
	a->acked_claim = claim_no;
}

int
ahead_begin(struct txn *tx, const struct group *g, struct ahead *a,
    const struct queue_take *how, uint64_t limit_seq)
{
	a->part = how->part;
	a->parts = how->parts;
	if (saved_cursor_restore(tx, g, a) == -1)
		return -1;
	a->mark.from_seq = g->cursor_seq;
	a->at = (struct wal_mark){ g->cursor_pos, g->cursor_seq };
	a->limit_seq = limit_seq;
	a->bytes_left = STEP_BYTES;
	a->next_done = (struct range){ .end = 0 };
	a->next_claim = (struct claim_row){ .count = 0 };
	a->freed_cnt = a->freed_begun = a->delayed_cnt = a->skipped_cnt = 0;
	a->freed_end = a->next_due_ns = 0;
	a->stop = AHEAD_DONE;
	return recheck_keys(tx, g, a, how);
}

/* --- reading ------------------------------------------------------------- */

static void
jump_to(struct ahead *a, uint64_t seq, uint64_t pos)
{
	a->at.seq = seq;
	a->at.pos = MAX(a->at.pos, pos);
}

/*
 * Once a message of a freed key has been left, all its later ones must wait as
 * well.  So stop reading for the key that was begun last, if that has happened.
 */
static int
leave_blocked_key(struct ahead *a)
{
	const struct passed_key *key, *passed;
	struct passed_key rest;

	if (a->at.seq >= a->freed_end)
		return 0;
	key = &a->freed.keys[a->freed_begun - 1];
	passed = passed_find(&a->passed, key->key_hash, key->seq);
	if (passed == NULL || passed->claim_no != 0)
		return 0;
	rest = *passed;
	rest.last_seq = key->last_seq;
	a->freed_end = 0;
	return passed_add(&a->passed, &rest);
}

/* Jump over the messages that were read before and belong to no freed key. */
static int
skip_known(struct ahead *a)
{
	while (a->at.seq >= a->freed_end && a->at.seq < a->mark.end.seq) {
		const struct passed_key *key = NULL;

		if (a->freed_begun < a->freed_cnt)
			key = &a->freed.keys[a->freed_begun++];
		if (key == NULL || key->seq >= a->mark.end.seq) {
			jump_to(a, a->mark.end.seq, a->mark.end.pos);
			break;
		}
		if (key->seq > a->at.seq)
			jump_to(a, key->seq, key->pos);
		a->freed_end = key->last_seq + 1;
		if (leave_blocked_key(a) == -1)
			return -1;
	}
	return 0;
}

/* Bring a->next_claim and a->next_done up to the message at a->at. */
static int
look_up_state(struct txn *tx, const struct group *g, struct ahead *a)
{
	struct claim_row *claim = &a->next_claim;
	struct range *done = &a->next_done;
	uint64_t seq = a->at.seq;
	int got = 1;

	if (claim->start + claim->count <= seq &&
	    (got = claim_find_covering(tx, g->no, seq, claim)) == 0 &&
	    (got = claim_next(tx, g->no, seq, claim)) == 0)
		*claim = (struct claim_row){ .start = UINT64_MAX };
	if (got != -1 && done->end <= seq &&
	    (got = done_find(tx, g->no, seq, done)) == 0 &&
	    (got = done_find_next(tx, g->no, seq, done)) == 0)
		done->start = done->end = UINT64_MAX;
	return got == -1 ? -1 : 0;
}

/*
 * Jump over finished messages at a->at: 1, 0, -1.  Those that are still in a
 * claim (-m) may yet be put back.
 */
static int
skip_finished(struct txn *tx, const struct group *g, struct ahead *a)
{
	if (look_up_state(tx, g, a) == -1)
		return -1;
	if (a->next_done.start > a->at.seq || a->next_claim.start <= a->at.seq)
		return 0;
	if (a->next_claim.start < a->next_done.end)
		jump_to(a, a->next_claim.start, a->next_claim.pos);
	else
		jump_to(a, a->next_done.end, a->next_done.end_pos);
	a->skipped_cnt++;
	return 1;
}

static int
stop_reading(struct ahead *a, enum ahead_stop why)
{
	a->stop = why;
	return 0;
}

/* The next unfinished message of our part; returns as ahead_next(). */
static int
next_unfinished(struct txn *tx, const struct group *g, struct ahead *a,
    struct scanned *s)
{
	const struct entry *e = &s->e;

	for (;;) {
		int got;

		if (skip_known(a) == -1)
			return -1;
		if (a->passed.cnt >= KEYS_MAX)
			return stop_reading(a, AHEAD_GAVE_UP);
		if (a->bytes_left == 0)
			return stop_reading(a, AHEAD_PAUSED);
		if ((got = scan_read(tx->disk, a->at, s)) != ITEM_MESSAGE)
			return got == -1 ? -1 : 0;
		a->bytes_left -= MIN(a->bytes_left, e->end - e->pos);
		if (e->seq == a->at.seq &&
		    !part_has_key(a->part, a->parts, e->key_hash)) {
			jump_to(a, e->seq + 1, e->end);
			continue;
		}
		if ((got = skip_finished(tx, g, a)) == -1)
			return -1;
		if (got == 1)
			continue;
		/* Only the group's cursor accounts for damaged messages. */
		if (e->seq != a->at.seq)
			return stop_reading(a, AHEAD_GAVE_UP);
		if (e->seq >= a->limit_seq)
			return stop_reading(a, AHEAD_AT_LIMIT);
		return 1;
	}
}

int
ahead_next(struct txn *tx, const struct group *g, struct ahead *a,
    struct scanned *s)
{
	int got;

	while ((got = next_unfinished(tx, g, a, s)) == 1) {
		const struct passed_key *earlier =
		    passed_find(&a->passed, s->e.key_hash, s->e.seq);

		if (a->next_claim.start > s->e.seq &&
		    (earlier == NULL || earlier->claim_no != 0))
			return scan_apply_note(tx, g, s);
		s->e.due_ns = 0;
		if (ahead_pass(a, &s->e, 0) == -1)
			return -1;
	}
	return got;
}

int
ahead_pass(struct ahead *a, const struct entry *e, uint64_t claim_no)
{
	struct passed_key key = { e->key_hash, e->seq, e->pos, e->seq,
	    e->due_ns, claim_no };

	jump_to(a, e->seq + 1, e->end);
	if (recheck_later(a, &key) == -1)
		return -1;
	return claim_no == 0 ? leave_blocked_key(a) : 0;
}

int
ahead_end(struct txn *tx, const struct group *g, struct ahead *a)
{
	if (recheck_keep_unread(a) == -1)
		return -1;
	if (a->mark.end.seq < a->at.seq)
		a->mark.end = a->at;
	a->unsaved_bytes += STEP_BYTES - a->bytes_left;
	return saved_cursor_update(tx, g, a);
}

int
ahead_survey(struct txn *tx, const struct group *g, struct ahead *a)
{
	const struct queue_take how = { .taker = QUEUE_COMMAND };
	struct scanned s;
	struct reach reach;
	int got;

	if (reach_load(tx, g, &reach) == -1)
		return -1;
	if (reach.seq == g->cursor_seq)
		return 0;
	if (ahead_begin(tx, g, a, &how, reach.seq) == -1)
		return -1;
	a->bytes_left = SURVEY_BYTES;
	while ((got = ahead_next(tx, g, a, &s)) == 1)
		if (ahead_pass(a, &s.e, 0) == -1)
			return -1;
	if (got == -1)
		return -1;
	return recheck_keep_unread(a);
}

int
ahead_skim(struct disk *disk, struct ahead *a)
{
	uint64_t from = a->mark.end.pos;
	struct scanned s;
	int got = ITEM_NONE;

	if (a->at.seq < a->mark.end.seq)	/* It is still reading again. */
		return 0;
	while (a->at.pos - from < SKIM_BYTES &&
	    (got = scan_read(disk, a->at, &s)) == ITEM_MESSAGE &&
	    s.e.seq == a->at.seq) {
		s.e.due_ns = 0;
		if (!part_has_key(a->part, a->parts, s.e.key_hash))
			jump_to(a, s.e.seq + 1, s.e.end);
		else if (passed_find(&a->passed, s.e.key_hash, s.e.seq) == NULL)
			break;
		else if (ahead_pass(a, &s.e, 0) == -1)
			return -1;
	}
	a->unsaved_bytes += a->at.pos - from;
	a->mark.end = a->at;
	return got == -1 ? -1 : 0;
}
