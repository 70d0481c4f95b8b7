/*
 * apply: what each record of the journal does to the index.
 *
 * The same code runs when a record is written and when it is met again by
 * recovery.  So it decides by nothing but the record, the index, and the ids in
 * the log (dedup_ids.c), and does not mind when what the record speaks of is not
 * there (a damaged batch was lost) or lies above the cursor (the cursor was
 * moved back: it will find the state entry).
 */

#include <string.h>

#include "journal.h"
#include "lib/queue/dir/index/attributes.h"
#include "lib/queue/dir/index/dedup_ids.h"
#include "lib/queue/dir/index/waiting.h"

/* Finished messages may be needed again: tell a running reclaim. */
static void
wanted_again(struct disk *disk)
{
	word_put(&disk->page.ctl->wanted_again,
	    word_get(&disk->page.ctl->wanted_again) + 1);
}

/* --- ending claims ------------------------------------------------------- */

/*
 * The first messages of the claim row, up to seq `end` (its log position is
 * end_pos), are taken no more.  c becomes the part that was ended.
 */
static int
cut(struct txn *tx, struct group *g, struct claim_row *c, uint64_t end,
    uint64_t end_pos)
{
	struct claim_row rest = *c;

	if (claim_del(tx, g->no, c) == -1)
		return -1;
	if (end < c->start + c->count) {
		rest.start = end;
		rest.count = c->start + c->count - end;
		rest.pos = end_pos;
		if (claim_put(tx, g->no, &rest) == -1)
			return -1;
		c->count = end - c->start;
		c->end = end_pos;
	}
	if (!(c->flags & CLAIM_ACKED))
		g->in_flight -= c->count < g->in_flight ? c->count :
		    g->in_flight;
	g->dirty = true;
	return 0;
}

/* --- taking -------------------------------------------------------------- */

/*
 * An older claim on the same messages: how it ended was lost with a damaged
 * batch, and the newer one proves that it did.
 */
static int
supersede(struct txn *tx, struct group *g, const struct claim_row *c)
{
	uint64_t end = c->start + c->count, seq = c->start;
	struct claim_row old;
	int got;

	while (seq < end) {
		if ((got = claim_find_covering(tx, g->no, seq, &old)) == -1)
			return -1;
		if (got == 0 &&
		    ((got = claim_next(tx, g->no, seq, &old)) == -1))
			return -1;
		if (got == 0 || old.start >= end)
			return 0;
		seq = old.start + old.count;
		if (cut(tx, g, &old, seq, old.end) == -1 ||
		    view_adjust_claimed(tx, g, old.key_hash,
		    -(int)old.count) == -1)
			return -1;
	}
	return 0;
}

static int
apply_claim(struct txn *tx, struct group *g, const struct record *r,
    bool viewed)
{
	struct root *root = tx->root;
	struct claim_row c = { .flags = r->claim.flags, .no = r->claim.no,
		.holder = r->claim.holder,
		.deadline_ns = r->claim.deadline_ns };
	struct claimed_range row;
	struct entry e;

	for (size_t i = 0; record_get_row(r, i, &row, sizeof(row)); i++) {
		c.start = row.start;
		c.count = row.count;
		c.pos = row.pos;
		c.end = row.end;
		c.key_hash = row.key_hash;
		c.tries = row.tries;
		if (c.count == 0 || c.count > UINT64_MAX - c.start)
			return 0;
		if (root->touched_end < c.start + c.count)
			root->touched_end = c.start + c.count;
		e = (struct entry){ c.start, c.count, c.pos, c.end, c.key_hash,
			row.due_ns };
		if ((!viewed && (supersede(tx, g, &c) == -1 || view_take(tx, g,
		    &e) == -1)) || claim_put(tx, g->no, &c) == -1)
			return -1;
		if (!(c.flags & CLAIM_ACKED))
			g->in_flight += c.count;
		else if (done_add(tx, g, c.start, c.start + c.count, c.end,
		    c.end - c.pos) == -1 ||
		    notes_del(tx, g, c.start, c.start + c.count) == -1)
			return -1;
		g->dirty = true;
	}
	return 0;
}

/* --- what becomes of them ------------------------------------------------ */

int
apply_finished(struct txn *tx, struct group *g, const struct range *r,
    uint64_t bytes)
{
	if (done_add(tx, g, r->start, r->end, r->end_pos, bytes) == -1)
		return -1;
	return notes_del(tx, g, r->start, r->end);
}

/* Finished: [start, end), of which a claim may hold parts. */
static int
finish(struct txn *tx, struct group *g, uint64_t start, uint64_t end,
    uint64_t end_pos)
{
	struct range done = { start, start, 0 };	/* rows not yet added */
	struct claim_row c;
	uint64_t bytes = 0;
	int got = 0;

	while (start < end && (got = claim_find_covering(tx, g->no, start,
	    &c)) == 1 && c.start == start) {
		if (cut(tx, g, &c, end, end_pos) == -1 ||
		    view_adjust_claimed(tx, g, c.key_hash, -(int)c.count) == -1)
			return -1;
		start += c.count;
		if (!(c.flags & CLAIM_ACKED)) {
			done.end = start;
			done.end_pos = c.end;
			bytes += c.end - c.pos;
			continue;
		}
		if (apply_finished(tx, g, &done, bytes) == -1)
			return -1;
		done.start = done.end = start;
		bytes = 0;
	}
	if (got == -1 || apply_finished(tx, g, &done, bytes) == -1)
		return -1;
	return done_add(tx, g, start, end, end_pos, 0);
}

static int
apply_ack(struct txn *tx, struct group *g, const struct record *r)
{
	struct acked_range row;

	for (size_t i = 0; record_get_row(r, i, &row, sizeof(row)); i++) {
		if (row.count > UINT64_MAX - row.start)
			return 0;
		if (finish(tx, g, row.start, row.start + row.count,
		    row.end_pos) == -1)
			return -1;
	}
	return 0;
}

/*
 * The whole row: waiting again, in its old place; counted: a try was made, by a
 * command or by a lease holder that says until when to wait.
 */
static int
give_back(struct txn *tx, struct group *g, struct claim_row *c, bool counted,
    uint64_t due)
{
	struct entry e = { c->start, c->count, c->pos, c->end, c->key_hash,
	    due };
	uint64_t tries = c->tries + (counted && (due != 0 ||
	    (c->flags & CLAIM_RUN) != 0));

	if (cut(tx, g, c, c->start + c->count, c->end) == -1)
		return -1;
	if (!(c->flags & CLAIM_ACKED)) {
		if (c->count == 1 &&
		    note_put(tx, g, c->start, tries, due) == -1)
			return -1;
		if (c->start < g->cursor_seq && view_add(tx, g, &e) == -1)
			return -1;
	}
	return view_adjust_claimed(tx, g, c->key_hash, -(int)c->count);
}

static int
apply_back(struct txn *tx, struct group *g, const struct record *r)
{
	uint64_t start;
	struct claim_row c;
	int got;

	for (size_t i = 0; record_get_row(r, i, &start, sizeof(start)); i++) {
		if ((got = claim_find_covering(tx, g->no, start, &c)) == -1)
			return -1;
		if (got == 1 && c.no == r->back.claim_no && give_back(tx, g, &c,
		    r->back.uncounted == 0, r->back.due_ns) == -1)
			return -1;
	}
	return 0;
}

/* A claim that was acknowledged when taken (-m), but not durably: undone. */
static int
apply_unack(struct txn *tx, struct group *g, const struct record *r)
{
	uint64_t no = r->claim_no, seq = 0;
	struct claim_row c;
	struct range out;
	int got = 0;

	while ((got = claim_next(tx, g->no, seq, &c)) == 1) {
		seq = c.start + 1;
		if (c.no != no || (c.flags & CLAIM_ACKED) == 0)
			continue;
		out = (struct range){ c.start, c.start + c.count, c.end };
		if (done_remove(tx, g, &out, c.pos) == -1)
			return -1;
		c.flags &= ~(uint64_t)CLAIM_ACKED;
		g->in_flight += c.count;
		if (claim_put(tx, g->no, &c) == -1 ||
		    give_back(tx, g, &c, false, 0) == -1)
			return -1;
	}
	return got;
}

static int
apply_dead(struct txn *tx, struct group *g, const struct record *r)
{
	uint64_t seq = r->dead.seq;

	if (finish(tx, g, seq, seq + 1, r->dead.row.end) == -1)
		return -1;
	return dead_put(tx, g, seq, &r->dead.row, r->text, r->text_len);
}

static int
apply_requeue(struct txn *tx, struct group *g, const struct record *r)
{
	uint64_t seq = r->seq, found = seq;
	struct range out = { seq, seq + 1, 0 };
	struct dead_row d;
	struct entry e;
	int got;

	if ((got = dead_find_next(tx, g->no, &found, &d, NULL)) != 1 ||
	    found != seq)
		return got == -1 ? -1 : 0;
	e = (struct entry){ seq, 1, d.pos, d.end, d.key_hash, 0 };
	out.end_pos = d.end;
	wanted_again(tx->disk);
	if (dead_del(tx, g, seq) == -1 || done_remove(tx, g, &out,
	    d.pos) == -1 || note_put(tx, g, seq, 0, 0) == -1)
		return -1;
	return seq < g->cursor_seq ? view_add(tx, g, &e) : 0;
}

static int
apply_buried(struct txn *tx, struct group *g, const struct record *r)
{
	uint64_t seq = r->seq;

	if (ids_enter_all(tx) == -1 || ids_forget(tx, seq, seq + 1) == -1)
		return -1;
	return dead_del(tx, g, seq) == -1 ? -1 : 0;
}

static int
apply_extend(struct txn *tx, struct group *g, const struct record *r)
{
	uint64_t start = r->extend.start, deadline = r->extend.deadline_ns;
	struct claim_row c;
	int got;

	if ((got = claim_find_covering(tx, g->no, start, &c)) != 1)
		return got;
	if (claim_del(tx, g->no, &c) == -1)
		return -1;
	c.deadline_ns = deadline;
	return claim_put(tx, g->no, &c);
}

static int
apply_fence(struct txn *tx, struct group *g, const struct record *r)
{
	uint64_t start = r->fence.start, force = r->fence.force;
	struct claim_row c;
	int got;

	if ((got = claim_find_covering(tx, g->no, start, &c)) != 1)
		return got;
	if (force != 0)
		return give_back(tx, g, &c, false, 0);
	c.flags |= CLAIM_FENCED;
	return claim_put(tx, g->no, &c);
}

/* --- groups -------------------------------------------------------------- */

/* A run of plain messages that begins before `from` and goes on behind it. */
static int
split(struct txn *tx, struct group *g, struct claim_row *c, uint64_t from,
    uint64_t from_pos)
{
	struct claim_row rest = *c;

	if (from <= c->start || from >= c->start + c->count)
		return 0;
	if (claim_del(tx, g->no, c) == -1)
		return -1;
	rest.start = from;
	rest.count -= from - c->start;
	rest.pos = from_pos;
	c->count = from - c->start;
	c->end = from_pos;
	return claim_put(tx, g->no, &rest);
}

/*
 * End every claim of the group, but for the keys.  Messages before `from` are
 * finished for good, those from there on wait again once their holder ends.  A
 * lease has nobody whose end could be told, and an acknowledged run no key.
 */
static int
fence_all(struct txn *tx, struct group *g, uint64_t from, uint64_t from_pos)
{
	struct claim_row c;
	uint64_t seq = 0;
	int got;

	g->in_flight = 0;
	g->dirty = true;
	while ((got = claim_next(tx, g->no, seq, &c)) == 1) {
		seq = c.start + 1;
		if (split(tx, g, &c, from, from_pos) == -1)
			return -1;
		if ((c.flags & CLAIM_LEASE) != 0 || (c.count > 1 &&
		    (c.start < from || (c.flags & CLAIM_ACKED) != 0))) {
			if (claim_del(tx, g->no, &c) == -1)
				return -1;
			continue;
		}
		c.flags |= CLAIM_FENCED;
		if (c.start < from) {
			c.flags |= CLAIM_ACKED;
		} else {
			c.flags &= ~(uint64_t)CLAIM_ACKED;
			g->in_flight += c.count;
		}
		if (claim_put(tx, g->no, &c) == -1)
			return -1;
	}
	return got;
}

static int
dead_from(struct txn *tx, struct group *g, uint64_t seq)
{
	struct dead_row d;
	int got = 0;

	while (g->dead > 0 &&
	    (got = dead_find_next(tx, g->no, &seq, &d, NULL)) == 1)
		if (dead_del(tx, g, seq) == -1)
			return -1;
	return got == -1 ? -1 : 0;
}

static int
apply_purge(struct txn *tx, struct group *g, const struct record *r)
{
	uint64_t end = r->from.seq, end_pos = r->from.pos;

	if (ids_forget_unfinished(tx, g, end) == -1 || fence_all(tx, g, end,
	    end_pos) == -1 || notes_del(tx, g, 0, end) == -1 ||
	    done_add(tx, g, 0, end, end_pos, 0) == -1)
		return -1;
	if (tx->groups_cnt == 1)
		tx->root->finished_bytes = end_pos;
	return view_reset(tx, g);
}

/* Begin (again) at that number, whatever was before. */
static int
begin_from(struct txn *tx, struct group *g, uint64_t from, uint64_t from_pos)
{
	wanted_again(tx->disk);
	if (fence_all(tx, g, from, from_pos) == -1 || dead_from(tx, g,
	    from) == -1 || notes_del(tx, g, 0, UINT64_MAX) == -1 ||
	    done_replace_all(tx, g, from, from_pos) == -1)
		return -1;
	return view_reset(tx, g);
}

static int
apply_reset(struct txn *tx, struct group *g, const struct record *r)
{
	uint64_t from = r->from.seq, from_pos = r->from.pos;

	return ids_forget_unfinished(tx, g, from) == -1 ? -1 :
	    begin_from(tx, g, from, from_pos);
}

static int
apply_group(struct txn *tx, const struct record *r)
{
	uint32_t no = r->group;
	uint64_t from = r->from.seq, from_pos = r->from.pos;
	char name[QUEUE_NAME_MAX + 1];
	struct group *g = group_find_any(tx, no);

	if (r->text_len == 0 || r->text_len > QUEUE_NAME_MAX ||
	    (g != NULL && !group_is_leaving(tx, g)))
		return 0;
	memcpy(name, r->text, r->text_len);
	name[r->text_len] = '\0';
	if (tx->root->next_group <= no)
		tx->root->next_group = no + 1;
	g = g != NULL ? group_revive(tx, g) : group_make(tx, no, name);
	return g == NULL ? -1 : begin_from(tx, g, from, from_pos);
}

/* Their bytes were given back before the group could want them. */
static int
apply_gone(struct txn *tx, struct group *g, const struct record *r)
{
	struct range gone;
	uint64_t seq;
	struct claim_row c;
	int got;

	for (size_t i = 0; record_get_row(r, i, &gone, sizeof(gone)); i++) {
		for (seq = gone.start; (got = claim_next(tx, g->no, seq,
		    &c)) == 1 && c.start < gone.end; seq = c.start + 1) {
			if (c.flags & CLAIM_ACKED)
				continue;
			g->in_flight -= c.count;
			c.flags |= CLAIM_ACKED;
			if (claim_put(tx, g->no, &c) == -1)
				return -1;
		}
		if (got == -1 || done_add(tx, g, gone.start, gone.end,
		    gone.end_pos, 0) == -1)
			return -1;
	}
	return 0;
}

static int
apply_ungroup(struct txn *tx, struct group *g)
{
	if (group_is_leaving(tx, g))
		return 0;
	if (fence_all(tx, g, 0, 0) == -1 || group_leave(tx, g) == -1)
		return -1;
	return done_recount(tx);
}

/* --- the log ------------------------------------------------------------- */

static int
apply_gap(struct txn *tx, const struct record *r)
{
	uint64_t start = r->gap.start, end = r->gap.end;
	uint64_t end_pos = r->gap.end_pos;

	if (start >= end)
		return 0;
	for (size_t i = 0; i < tx->groups_cnt; i++)
		if (done_add(tx, &tx->groups[i], start, end, end_pos, 0) == -1)
			return -1;
	if (ids_forget(tx, start, end) == -1)
		return -1;
	tx->root->damaged += end - start;
	return 0;
}

/* Nothing is true any more of messages at or above end; boot: nor is any
 * message taken, since all holders are gone. */
static int
cut_group(struct txn *tx, struct group *g, uint64_t end, uint64_t end_pos,
    bool boot)
{
	struct claim_row c;
	uint64_t seq = boot ? 0 : end;
	int got = claim_find_covering(tx, g->no, end, &c);

	/* A run may have been lost in part. */
	if (got == -1 || (got == 1 && (split(tx, g, &c, end, end_pos) == -1 ||
	    claim_put(tx, g->no, &c) == -1)))
		return -1;
	while ((got = claim_next(tx, g->no, seq, &c)) == 1) {
		seq = c.start + 1;
		if (cut(tx, g, &c, c.start + c.count, c.end) == -1)
			return -1;
		if (c.start < end && (c.flags & CLAIM_RUN) != 0 &&
		    (c.flags & CLAIM_ACKED) == 0 &&
		    note_put(tx, g, c.start, c.tries + 1, 0) == -1)
			return -1;
	}
	if (got == -1 || done_truncate(tx, g, end, end_pos) == -1 ||
	    notes_del(tx, g, end, UINT64_MAX) == -1 ||
	    dead_from(tx, g, end) == -1)
		return -1;
	return view_reset(tx, g);
}

static int
apply_cut(struct txn *tx, const struct record *r, bool boot)
{
	uint64_t end = r->cut.seq, end_pos = r->cut.pos;
	uint64_t lost_gen = r->cut.lost_gen;

	for (size_t i = 0; i < tx->groups_cnt + tx->leaving_cnt; i++)
		if (cut_group(tx, &tx->groups[i], end, end_pos, boot) == -1)
			return -1;
	if (ids_truncate(tx, end, end_pos) == -1)
		return -1;
	if (tx->root->touched_end > end)
		tx->root->touched_end = end;
	tx->root->lost_gen = boot ? 0 : lost_gen;
	return done_recount(tx);
}

static int
apply_attr(struct txn *tx, const struct record *r)
{
	uint64_t which = r->attr.which, value = r->attr.value;

	if (which >= ATTR_ALL)
		return 0;
	return attr_put(tx, (enum attr)which, value);
}

static int
apply_to_group(struct txn *tx, const struct record *r, bool viewed)
{
	struct group *g = group_find_any(tx, r->group);

	if (g == NULL)
		return 0;
	switch (r->type) {
	case J_CLAIM:	return apply_claim(tx, g, r, viewed);
	case J_ACK:	return apply_ack(tx, g, r);
	case J_BACK:	return apply_back(tx, g, r);
	case J_DEAD:	return apply_dead(tx, g, r);
	case J_REQUEUE:	return apply_requeue(tx, g, r);
	case J_BURIED:	return apply_buried(tx, g, r);
	case J_PURGE:	return apply_purge(tx, g, r);
	case J_RESET:	return apply_reset(tx, g, r);
	case J_EXTEND:	return apply_extend(tx, g, r);
	case J_FENCE:	return apply_fence(tx, g, r);
	case J_UNACK:	return apply_unack(tx, g, r);
	case J_GONE:	return apply_gone(tx, g, r);
	case J_UNGROUP:	return apply_ungroup(tx, g);
	default:	return 0;
	}
}

static int
apply_complete(struct txn *tx, const struct record *r, bool viewed)
{
	switch (r->type) {
	case J_GROUP:	return apply_group(tx, r);
	case J_ATTR:	return apply_attr(tx, r);
	case J_GAP:	return apply_gap(tx, r);
	case J_BOOT:	return apply_cut(tx, r, true);
	case J_CUT:	return apply_cut(tx, r, false);
	default:	return apply_to_group(tx, r, viewed);
	}
}

int
apply_record(struct txn *tx, const struct record *r, bool viewed)
{
	/* Even a claim that cannot be applied has used up its number. */
	if (r->type == J_CLAIM && r->claim.no >= tx->root->next_claim)
		tx->root->next_claim = r->claim.no + 1;
	if (!r->incomplete && apply_complete(tx, r, viewed) == -1)
		return -1;
	return tx->leaving_cnt == 0 ? 0 : groups_prune_leaving(tx);
}
