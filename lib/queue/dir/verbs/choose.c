/*
 * choose: pick the messages that can be taken, earliest first.
 *
 * They come from three places, in this order: the view, which has the messages
 * below the group's cursor; the log at that cursor; and the log further on,
 * through the consumer's own cursor (lookahead/ahead.h).
 *
 * The group's cursor can only pass a message by entering it in the view.  That
 * makes the message quick to find for all consumers, but costs disk space and
 * time under the lock.  So the view gets delayed messages, and only a window of
 * those that are blocked by their key or belong to another part.  It gets
 * more of them when looking past them has become too costly
 * (lookahead/reach_cost.h).
 */

#include "choose.h"

#include <sys/param.h>

#include "lib/base/array.h"
#include "lib/queue/dir/index/waiting.h"
#include "lib/queue/dir/journal/journal.h"
#include "lib/queue/dir/lookahead/reach_cost.h"

#define SKIP_MAX	100	/* retries, in search of an untried message */
#define ROWS_MAX_FULL	1000U	/* These fit in the reserve of a full disk. */
#define LARGE_BYTES	8192U	/* An entry is cheaper than a second read. */
#define ENTRIES_MAX_FULL 16384U	/* Their checkpoints fit in the reserve. */
#define LEAD_MAX_FULL	4096U	/* Messages after the group's cursor. */

static bool
lane_ok(const struct queue_take *how, unsigned int lane)
{
	return how->parts == 0 || lane == 0 ||
	    (lane - 1) % how->parts == how->part - 1;
}

/* --- the claim ----------------------------------------------------------- */

static int
add_extent(struct queue_claim *c, const struct queue_extent *x)
{
	struct queue_extent *last;

	if (c->extents_cnt > 0) {
		last = &c->extents[c->extents_cnt - 1];
		if (x->key_hash == 0 && last->key_hash == 0 &&
		    x->attempt == 1 && last->attempt == 1 &&
		    last->seq + last->count == x->seq && last->end <= x->pos) {
			last->count += x->count;
			last->end = x->end;
			return 0;
		}
	}
	if (array_room(&c->extents, c->extents_cnt, &c->extents_cap,
	    sizeof(*c->extents)) == -1)
		return -1;
	c->extents[c->extents_cnt++] = *x;
	return 0;
}

/* Messages with no key, delay or earlier try can share a row. */
static bool
is_plain(const struct claimed_range *row)
{
	return row->key_hash == 0 && row->due_ns == 0 && row->tries == 0;
}

static int
add_row(struct taking *t, const struct entry *e, uint64_t tries)
{
	struct claimed_range row = { .start = e->seq, .count = e->count,
		.pos = e->pos, .end = e->end, .key_hash = e->key_hash,
		.due_ns = e->due_ns, .tries = tries };
	struct claimed_range *last;

	/* The cursor may stay where it was, and must not be inside a row. */
	if (!t->plan.one_by_one && t->rows_cnt > 0 && is_plain(&row) &&
	    row.start != t->cursor.seq) {
		last = &t->rows[t->rows_cnt - 1];
		if (is_plain(last) && last->start + last->count == row.start &&
		    last->end <= row.pos) {
			last->count += row.count;
			last->end = row.end;
			return 0;
		}
	}
	if (array_room(&t->rows, t->rows_cnt, &t->rows_cap, sizeof(row)) == -1)
		return -1;
	t->rows[t->rows_cnt++] = row;
	return 0;
}

/* e is taken: into the record, the views, and the claim (or the doomed). */
static int
pick(struct txn *tx, struct taking *t, const struct entry *e, uint64_t tries)
{
	struct queue_extent x = { e->seq, e->count, e->pos, e->end, e->key_hash,
		(uint32_t)tries + 1 };
	bool doomed = t->plan.tries > 0 && tries >= t->plan.tries;

	t->view_changed |= e->seq < t->g->cursor_seq;
	if (view_take(tx, t->g, e) == -1 ||
	    add_row(t, e, tries) == -1 || (e->key_hash != 0 &&
	    key_cache_mark(&tx->keys, t->g->view, e->key_hash) == -1))
		return -1;
	if (t->plan.order == TAKE_IN_ORDER &&
	    t->plan.one_by_one && e->key_hash != 0 &&
	    own_keys_add(tx, &t->own_keys, e->key_hash) == -1)
		return -1;
	if (doomed)
		return buf_put(&t->doomed, &x, sizeof(x));
	t->left -= e->count;
	if (t->how->retry_alone && tries > 0 && t->c->messages == 0)
		t->left = 0;
	t->bytes_left -= e->end - e->pos < t->bytes_left ? e->end - e->pos :
	    t->bytes_left;
	t->c->messages += e->count;
	return add_extent(t->c, &x);
}

/* Of a run no more than may be taken. */
static int
shorten(struct disk *disk, const struct taking *t, struct entry *e)
{
	uint64_t n = e->count;

	if (n > t->left)
		n = t->left;
	if (n == 0 || t->plan.one_by_one)
		n = 1;
	if (n == e->count && e->end - e->pos <= t->bytes_left)
		return 0;
	e->count = n;
	return scan_find_run_end(disk, e->seq, e->pos, &e->count, t->bytes_left,
	    &e->end);
}

/* No more can be taken, beginning with e. */
static bool
full(struct taking *t, const struct entry *e)
{
	t->held_back |= t->early;
	if (t->early)
		return true;
	if (t->left == 0 || t->rows_cnt >= t->rows_max)
		return true;
	return t->c->messages > 0 && e->end - e->pos > t->bytes_left;
}

/* --- below the cursor ---------------------------------------------------- */

/* Fill in the first entry of the lane from seq on; 0: no more. */
static int
load_head(struct txn *tx, struct taking *t, struct head *h, uint64_t seq)
{
	unsigned int lane = h->lane;
	int got = view_find_ready(tx, t->g, &lane, seq, &h->e);

	return got == 1 ? lane == h->lane : got;
}

static int
load_heads(struct txn *tx, struct taking *t, uint64_t from)
{
	struct head *h = t->heads;
	unsigned int lane = 0;
	struct entry e;
	int got;

	t->heads_cnt = 0;
	while (t->g->ready > 0 && lane <= LANES &&
	    (got = view_find_ready(tx, t->g, &lane, from, &e)) != 0) {
		if (got == -1)
			return -1;
		if (e.seq < from)
			continue;	/* the beginning of a later lane */
		if (lane_ok(t->how, lane)) {
			h->e = e;
			h->lane = lane;
			h++;
			t->heads_cnt++;
		}
		lane++;
	}
	return 0;
}

/* Returns NULL if no lane has a ready message. */
static struct head *
find_earliest_head(struct taking *t)
{
	struct head *earliest = NULL;

	for (size_t i = 0; i < t->heads_cnt; i++)
		if (earliest == NULL || t->heads[i].e.seq < earliest->e.seq)
			earliest = &t->heads[i];
	return earliest;
}

/* Move the head of a lane past e. */
static int
advance_head(struct txn *tx, struct taking *t, struct head *h,
    const struct entry *e)
{
	int got = load_head(tx, t, h, e->seq + e->count);

	if (got == 0)
		*h = t->heads[--t->heads_cnt];
	return got == -1 ? -1 : 0;
}

/* A stream goes on with what is parked behind the key's first message. */
static int
take_run(struct txn *tx, struct taking *t, uint64_t key_hash, uint64_t seq)
{
	uint64_t tries, due;
	struct entry e;
	int got = 0;

	while (!t->plan.one_by_one &&
	    (got = view_find_parked(tx, t->g, key_hash, seq, &e)) == 1 &&
	    due_passed(&t->now, e.due_ns) && !full(t, &e)) {
		if (note_get(tx, t->g, e.seq, &tries, &due) == -1 ||
		    pick(tx, t, &e, tries) == -1)
			return -1;
		seq = e.seq + 1;
	}
	return got == -1 ? -1 : 0;
}

static int
take_ready(struct txn *tx, struct taking *t, uint64_t from, bool untried_only)
{
	uint64_t tries, due;
	struct head *h;
	struct entry e;
	size_t skipped = 0;
	int tried;

	if (load_heads(tx, t, from) == -1)
		return -1;
	while (t->left > 0 && (h = find_earliest_head(t)) != NULL) {
		e = h->e;
		if (e.count > 1 && shorten(tx->disk, t, &e) == -1)
			return -1;
		if (full(t, &e))
			break;
		tries = 0;
		tried = 0;
		if (e.count == 1)
			tried = note_get(tx, t->g, e.seq, &tries, &due);
		if (tried == -1)
			return -1;
		if (tried == 1 && untried_only) {
			if (++skipped == SKIP_MAX)
				break;
		} else if (pick(tx, t, &e, tries) == -1 || (e.key_hash != 0 &&
		    take_run(tx, t, e.key_hash, e.seq + 1) == -1)) {
			return -1;
		} else if (tried == 1 && t->retry_end == 0) {
			t->retry_end = e.seq + 1;
		}
		if (advance_head(tx, t, h, &e) == -1)
			return -1;
	}
	return 0;
}

/* --- from the cursor on -------------------------------------------------- */

/* Is the message of our part, and its key free?  1, 0, -1. */
static int
is_next_in_line(struct txn *tx, struct taking *t, const struct entry *e)
{
	int is_free;

	if (e->key_hash == 0)
		return 1;
	if (!part_has_key(t->how->part, t->how->parts, e->key_hash))
		return 0;
	is_free = key_is_free(tx, t->g, t->how, e->key_hash);
	if (is_free != 0)
		return is_free;
	return own_keys_let_pass(tx, &t->own_keys, e->key_hash);
}

/* How many blocked messages this take may enter in the view. */
static uint64_t
measure_view_room(const struct txn *tx, const struct taking *t)
{
	const struct group *g = t->g;
	struct wal_mark end = wal_visible(&tx->disk->log);
	uint64_t window = t->taker->tuning.window, used = g->parked + g->ready;
	uint64_t backlog = end.seq - g->cursor_seq;
	uint64_t in_flight = g->in_flight + defer_count_messages(tx, g->no);

	if (t->plan.order == TAKE_IN_ORDER ||
	    end.pos - g->cursor_pos > backlog * LARGE_BYTES)
		return UINT64_MAX;
	/*
	 * Through the view, slow streams share a few keys among themselves.
	 * A fast one is done with its messages before they could be entered,
	 * and streams with parts have divided the keys already.
	 */
	if (!t->plan.one_by_one && backlog > window &&
	    (t->how->parts > 1 || t->plan.is_fast || in_flight > window))
		return 0;
	return window - MIN(used, window) + t->taker->earned_room;
}

/*
 * A delayed message earns room for the blocked ones that are mixed with it.
 * Without a limit, old delays would pay for entering a whole later backlog.
 */
static void
update_earned_room(struct taker *taker, bool is_blocked)
{
	if (!is_blocked)
		taker->earned_room = MIN(taker->tuning.window,
		    taker->earned_room + BLOCKED_PER_DELAYED);
	else if (taker->earned_room > 0)
		taker->earned_room--;
}

static bool
may_enter_blocked(const struct taking *t, const struct entry *e)
{
	return t->entered < t->view_room || e->seq < t->taker->enter_until;
}

/*
 * Is the group's cursor still held up by the same message?  1, 0, -1.  Reading
 * that again would move the reader to and fro between two parts of the log.
 */
static int
is_still_stopped(struct txn *tx, struct taking *t)
{
	const struct taker *taker = t->taker;
	int in_line;

	if (taker->stopped_view != t->g->view ||
	    taker->stopped_at.seq != t->g->cursor_seq || t->left == 0 ||
	    may_enter_blocked(t, &taker->stopped_at))
		return 0;
	in_line = is_next_in_line(tx, t, &taker->stopped_at);
	return in_line == -1 ? -1 : !in_line;
}

/* 1: the group's cursor has stopped at a blocked message; 0; -1. */
static int
take_at_cursor(struct txn *tx, struct taking *t)
{
	struct scanned s;
	int got = is_still_stopped(tx, t), in_line;

	if (got != 0)
		return got;
	while (t->left > 0 && (got = scan_next(tx, t->g, &s)) != 0) {
		if (got == -1 || (in_line = is_next_in_line(tx, t, &s.e)) == -1)
			return -1;
		if (!in_line && t->plan.order == TAKE_IN_ORDER &&
		    (got = own_keys_has(tx, &t->own_keys, s.e.key_hash)) != 0)
			return got;
		if (in_line && due_passed(&t->now, s.e.due_ns)) {
			if (full(t, &s.e))
				return 0;
			if (!t->plan.one_by_one)
				scan_extend_run(tx, t->g, &s, t->left,
				    t->bytes_left);
			copies_add(&t->taker->copies, &s);
			got = pick(tx, t, &s.e, s.tries);
		} else if (!in_line && !may_enter_blocked(t, &s.e)) {
			t->taker->stopped_at = s.e;
			t->taker->stopped_view = t->g->view;
			return 1;
		} else if (++t->entered > SCAN_STEP) {
			t->more = true;
			return 0;
		} else {
			t->view_changed = true;
			update_earned_room(t->taker, !in_line);
			got = view_add(tx, t->g, &s.e);
		}
		if (got == -1)
			return -1;
		scan_pass(t->g, &s);
	}
	return 0;
}

/*
 * Each gap between finished messages needs room in the checkpoints.  When the
 * disk has little left, consumers must stay close to the oldest message.
 */
static uint64_t
limit_lead(const struct txn *tx, const struct group *g)
{
	uint64_t ids = tx->root->ids_next - tx->root->ids_first;
	uint64_t view = g->ready + g->parked + g->waiting;

	if (index_is_in_memory(tx->index) &&
	    index_count_entries(tx->index) > 2 * ids + view + ENTRIES_MAX_FULL)
		return g->cursor_seq + LEAD_MAX_FULL;
	return UINT64_MAX;
}

/* Pick or pass a message of our own cursor.  0: the claim is full; 1; -1. */
static int
consider_ahead(struct txn *tx, struct taking *t, struct scanned *s,
    bool untried_only)
{
	bool due = due_passed(&t->now, s->e.due_ns);
	int in_line = is_next_in_line(tx, t, &s->e);
	uint64_t claim_no = 0;

	if (in_line == -1)
		return -1;
	if (in_line && due && !(untried_only && s->tried)) {
		if (full(t, &s->e))
			return 0;
		copies_add(&t->taker->copies, s);
		if (pick(tx, t, &s->e, s->tries) == -1)
			return -1;
		claim_no = tx->root->next_claim;
		if (s->tried && t->retry_end == 0)
			t->retry_end = s->e.seq + 1;
	}
	if (due || !in_line)
		s->e.due_ns = 0;
	if (ahead_pass(&t->taker->ahead, &s->e, claim_no) == -1)
		return -1;
	return t->left > 0;
}

static int
take_ahead(struct txn *tx, struct taking *t, bool untried_only)
{
	struct ahead *ahead = &t->taker->ahead;
	struct scanned s;
	struct reach reach;
	int got;

	if (reach_load(tx, t->g, &reach) == -1)
		return -1;
	if (reach_is_too_costly(tx, t->g, &reach)) {
		t->taker->enter_until = reach.seq;
		if (t->rows_cnt == 0) {
			t->more = true;
			return 0;
		}
	}
	if (ahead_begin(tx, t->g, ahead, t->how, limit_lead(tx, t->g)) == -1)
		return -1;
	do {
		if ((got = ahead_next(tx, t->g, ahead, &s)) == 1)
			got = consider_ahead(tx, t, &s, untried_only);
	} while (got == 1);
	if (got == -1 || ahead_end(tx, t->g, ahead) == -1)
		return -1;
	if (reach_add_take(tx, t->g, &reach, ahead, t->c->messages) == -1)
		return -1;
	t->looked_ahead = true;
	t->more = ahead->stop == AHEAD_PAUSED || ahead->stop == AHEAD_GAVE_UP;
	if (ahead->stop == AHEAD_GAVE_UP && t->rows_cnt == 0) {
		t->taker->enter_until = ahead->at.seq + 1;
		ahead_reset(ahead);
	}
	return 0;
}

static int
take_from_log(struct txn *tx, struct taking *t, bool untried_only)
{
	int got = 1;

	/* The group's cursor would not see that deferred messages are taken. */
	if (defer_count_messages(tx, t->group) == 0)
		got = take_at_cursor(tx, t);
	if (got != 1)
		return got;
	return take_ahead(tx, t, untried_only);
}

/* --- before and after ---------------------------------------------------- */

/*
 * A fast stream whose claim blocks some of the next messages is back in a few
 * milliseconds.  Picking out the rest meanwhile would cost more than it gains.
 */
static int
decide_to_give_way(struct txn *tx, struct taking *t)
{
	struct mono *until = &t->taker->give_way_until;

	for (size_t i = 0; i < tx->deferred_cnt && !t->gave_way; i++) {
		const struct deferred_claim *claim = &tx->deferred[i];
		int blocks = 1;

		if (claim->group != t->group || mono_passed(claim->expected_by))
			continue;
		if (mono_passed(*until) &&
		    (blocks = ahead_is_blocked_by(tx, claim, t->how)) == 1)
			*until = mono_after(GIVE_WAY_NS);
		if (blocks == -1)
			return -1;
		t->gave_way = blocks == 1;
	}
	return 0;
}

/* Is this take going to change the view?  1, 0, -1. */
static int
needs_view(struct txn *tx, struct taking *t)
{
	if (t->view_room > 0 || t->g->cursor_seq < t->taker->enter_until)
		return 1;
	if (load_heads(tx, t, 0) == -1)
		return -1;
	return t->heads_cnt > 0;
}

static int
begin_choosing(struct txn *tx, struct taking *t)
{
	int got = 0;

	if (scan_skip_finished(tx, t->g) == -1)
		return -1;
	t->view_room = measure_view_room(tx, t);
	if (defer_count_messages(tx, t->group) > 0)
		got = needs_view(tx, t);
	if (got == 1)
		got = journal_apply_deferred(tx);
	/* choose_undo() will discard what is cached after this. */
	if (got == -1 ||
	    (!t->plan.one_by_one && key_cache_flush(&tx->keys) == -1))
		return -1;
	t->keys_saves = tx->keys.saves;
	t->applied = tx->root->applied;
	t->cursor = (struct wal_mark){ t->g->cursor_pos, t->g->cursor_seq };
	t->view_changed = false;
	t->entered = 0;
	t->retry_end = 0;
	t->rows_max = CLAIM_ROWS_MAX;
	if (t->left > ROWS_MAX_FULL && (index_is_in_memory(tx->index) ||
	    fs_nearly_full(&tx->disk->files)))
		t->rows_max = ROWS_MAX_FULL;
	return 0;
}

bool
choose_undo(struct txn *tx, struct taking *t)
{
	if (t->view_changed || tx->keys.saves != t->keys_saves ||
	    tx->root->applied != t->applied)
		return false;
	key_cache_discard(&tx->keys);
	t->g->cursor_seq = t->cursor.seq;
	t->g->cursor_pos = t->cursor.pos;
	t->g->plain_end = 0;
	return true;
}

/* --- in the order of the queue ------------------------------------------- */

/* Pick an entry of the view.  For a stream, note the next one of its key. */
static int
pick_in_order(struct txn *tx, struct taking *t, const struct entry *e)
{
	uint64_t tries = 0, due;
	struct entry next;
	int got;

	if (e->count == 1 && note_get(tx, t->g, e->seq, &tries, &due) == -1)
		return -1;
	if (pick(tx, t, e, tries) == -1)
		return -1;
	if (e->key_hash == 0 || t->plan.one_by_one)
		return 0;
	got = view_find_parked(tx, t->g, e->key_hash, e->seq + 1, &next);
	if (got == 1 && due_passed(&t->now, next.due_ns))
		return successors_add(&t->successors, &next);
	return got == -1 ? -1 : 0;
}

/* Returns 1 if the take may go on at the cursor, 0 if it ends here, or -1. */
static int
take_view_in_order(struct txn *tx, struct taking *t)
{
	if (load_heads(tx, t, 0) == -1)
		return -1;
	for (;;) {
		struct head *head = find_earliest_head(t);
		struct entry e = { .seq = UINT64_MAX };

		if (head != NULL)
			e = head->e;
		if (successors_pop(&t->successors, e.seq, &e))
			head = NULL;
		if (e.seq > t->own_keys.first_blocked)
			return 0;
		if (e.seq == UINT64_MAX)
			return 1;
		if (e.count > 1 && shorten(tx->disk, t, &e) == -1)
			return -1;
		if (full(t, &e))
			return 0;
		if (pick_in_order(tx, t, &e) == -1)
			return -1;
		if (head != NULL && advance_head(tx, t, head, &e) == -1)
			return -1;
	}
}

static int
take_in_order(struct txn *tx, struct taking *t)
{
	int got = in_order_awaits_orphans(tx, t->taker, t->group, t->c->holder);

	t->awaits_orphans = got == 1;
	if (got != 0)
		return got == -1 ? -1 : 0;
	successors_release(&t->successors);
	if (own_keys_begin(tx, &t->own_keys, t->g, t->c->holder,
	    t->how->done_below) == -1 ||
	    successors_add_after_done(tx, &t->successors, &t->own_keys,
	    &t->now) == -1)
		return -1;
	got = take_view_in_order(tx, t);
	if (got == 1)
		got = take_at_cursor(tx, t);
	return got == -1 ? -1 : 0;
}

/* --- whose turn ---------------------------------------------------------- */

/*
 * Strictly earliest first, a few messages that keep failing would occupy every
 * consumer.  So an untried message follows each retry, and the search for the
 * next retry begins after the last one.  Only the first message of a key is
 * ever ready, so no choice here can break the order of a key.
 */
static int
take_by_turns(struct txn *tx, struct taking *t)
{
	struct turn turn = t->taker->turn;
	bool turns = t->plan.order == TAKE_BY_TURNS && turn.retry_from != 0;

	if (turns && turn.untried_first && (take_ready(tx, t, 0, true) == -1 ||
	    take_from_log(tx, t, true) == -1))
		return -1;
	if (t->rows_cnt == 0) {
		if (turns && take_ready(tx, t, turn.retry_from, false) == -1)
			return -1;
		if (t->rows_cnt == 0 && (take_ready(tx, t, 0, false) == -1 ||
		    take_from_log(tx, t, false) == -1))
			return -1;
		turn.retry_from = t->retry_end;
	}
	turn.untried_first = t->retry_end != 0;
	if (t->c->messages > 0)
		t->taker->turn = turn;
	return 0;
}

int
choose_messages(struct txn *tx, struct taking *t)
{
	int rc;

	if (t->how->may_give_way && decide_to_give_way(tx, t) == -1)
		return -1;
	if (t->gave_way)
		return 0;
	if (begin_choosing(tx, t) == -1)
		return -1;
	if (t->plan.order == TAKE_IN_ORDER)
		rc = take_in_order(tx, t);
	else
		rc = take_by_turns(tx, t);
	if (rc == -1 || t->c->messages == 0 || t->pace.interval_ns == 0)
		return rc;
	t->pace.next_ns = boot_now_ns() + t->pace.interval_ns;
	return rate_limit_put(tx, t->group, &t->pace);
}
