/*
 * choose_messages: pick the messages that can be taken, earliest first.
 *
 * They come from three places, in this order: the view, which is the index's
 * list of the waiting messages below the group's cursor; the log at that
 * cursor; and the log further on, through the consumer's own cursor
 * (lookahead/ahead_cursor.h).
 *
 * The group's cursor can only pass a message by entering it in the view.  That
 * makes the message quick to find for all consumers, but costs disk space and
 * time under the lock.  So the view gets delayed messages, and only a window of
 * those that are blocked by their key or belong to another part.  It gets
 * more of them when looking past them has become too costly
 * (lookahead/ahead_cost.h).
 */

#include "choose_messages.h"

#include <sys/param.h>

#include "lib/base/array.h"
#include "lib/queue/dir/index/waiting_messages.h"
#include "lib/queue/dir/journal/journal.h"
#include "lib/queue/dir/lookahead/ahead_cost.h"

/* The search for an untried message skips at most this many retries. */
#define SKIP_MAX	100
/*
 * On a nearly full disk, a claim of this many rows still fits in the reserve.
 */
#define ROWS_MAX_FULL	1000U
/*
 * For messages above this size, an index entry is cheaper than a second read.
 */
#define LARGE_BYTES	8192U
/*
 * A checkpoint of this many index entries fits in the reserve of a full disk.
 */
#define ENTRIES_MAX_FULL 16384U
/*
 * If an index in memory has more entries than that, a take stays within this
 * many messages of the cursor.
 */
#define LEAD_MAX_FULL	4096U

/*
 * Lane 0 has the messages without a key, which every part of qpop -p may take.
 */
static bool
is_lane_in_our_partition(const struct queue_take *how, unsigned int lane)
{
	return how->parts == 0 || lane == 0 ||
	    (lane - 1) % how->parts == how->part - 1;
}

/* --- the claim ----------------------------------------------------------- */

static int
add_extent(struct queue_claim *claim, const struct queue_extent *extent)
{
	struct queue_extent *last;

	if (claim->extents_cnt > 0) {
		last = &claim->extents[claim->extents_cnt - 1];
		if (extent->key_hash == 0 && last->key_hash == 0 &&
		    extent->attempt == 1 && last->attempt == 1 && last->seq +
		    last->count == extent->seq && last->end <= extent->pos) {
			last->count += extent->count;
			last->end = extent->end;
			return 0;
		}
	}
	if (array_room(&claim->extents, claim->extents_cnt, &claim->extents_cap,
	    sizeof(*claim->extents)) == -1)
		return -1;
	claim->extents[claim->extents_cnt++] = *extent;
	return 0;
}

/* Messages with no key, delay or earlier try can share a row. */
static bool
can_merge_claim_row(const struct claimed_range *row)
{
	return row->key_hash == 0 && row->due_ns == 0 && row->tries == 0;
}

static int
add_claim_row(struct taking *take, const struct entry *entry, uint64_t tries)
{
	struct claimed_range row = { .start = entry->seq, .count = entry->count,
	    .pos = entry->pos, .end = entry->end, .key_hash = entry->key_hash,
	    .due_ns = entry->due_ns, .tries = tries };
	struct claimed_range *last;

	/* The group's cursor may stay in place, so no row may span it. */
	if (!take->plan.one_by_one && take->rows_cnt > 0 &&
	    can_merge_claim_row(&row) && row.start != take->cursor.seq) {
		last = &take->rows[take->rows_cnt - 1];
		if (can_merge_claim_row(last) && last->start +
		    last->count == row.start && last->end <= row.pos) {
			last->count += row.count;
			last->end = row.end;
			return 0;
		}
	}
	if (array_room(&take->rows, take->rows_cnt, &take->rows_cap,
	    sizeof(row)) == -1)
		return -1;
	take->rows[take->rows_cnt++] = row;
	return 0;
}

/*
 * Remove the entry from the view, and add it to the claim's record.  It is then
 * delivered, or becomes a dead letter if it has no try left.
 */
static int
add_to_claim(struct txn *tx, struct taking *take, const struct entry *entry,
    uint64_t tries)
{
	struct queue_extent extent = { entry->seq, entry->count, entry->pos,
	    entry->end, entry->key_hash, (uint32_t)tries + 1 };
	bool is_out_of_tries = take->plan.tries > 0 &&
	    tries >= take->plan.tries;

	take->view_changed |= entry->seq < take->group->cursor_seq;
	if (view_remove_claimed(tx, take->group, entry) == -1 ||
	    add_claim_row(take, entry, tries) == -1 ||
	    (entry->key_hash != 0 && key_cache_mark_in_claim(&tx->keys,
	    take->group->view, entry->key_hash) == -1))
		return -1;
	if (take->plan.order == TAKE_IN_ORDER && take->plan.one_by_one &&
	    entry->key_hash != 0 &&
	    own_keys_add(tx, &take->own_keys, entry->key_hash) == -1)
		return -1;
	if (is_out_of_tries)
		return buf_put(&take->out_of_tries, &extent, sizeof(extent));
	take->messages_left -= entry->count;
	if (take->how->retry_alone && tries > 0 && take->claim->messages == 0)
		take->messages_left = 0;
	take->bytes_left -= entry->end - entry->pos < take->bytes_left ?
	    entry->end - entry->pos : take->bytes_left;
	take->claim->messages += entry->count;
	return add_extent(take->claim, &extent);
}

/*
 * Shorten a run of messages to the count and bytes that the claim has room for.
 */
static int
trim_range_to_claim_limits(struct disk *disk, const struct taking *take,
    struct entry *entry)
{
	uint64_t count = entry->count;

	if (count > take->messages_left)
		count = take->messages_left;
	if (count == 0 || take->plan.one_by_one)
		count = 1;
	if (count == entry->count &&
	    entry->end - entry->pos <= take->bytes_left)
		return 0;
	entry->count = count;
	return scan_find_range_end(disk, entry->seq, entry->pos, &entry->count,
	    take->bytes_left, &entry->end);
}

/* Do the rate or the limits of the claim forbid taking this entry? */
static bool
is_claim_full(struct taking *take, const struct entry *entry)
{
	take->held_back_by_rate |= take->is_rate_limited;
	if (take->is_rate_limited)
		return true;
	if (take->messages_left == 0 || take->rows_cnt >= take->rows_max)
		return true;
	return take->claim->messages > 0 &&
	    entry->end - entry->pos > take->bytes_left;
}

/* --- below the cursor ---------------------------------------------------- */

/* Load the lane's first ready entry from seq on.  Return 0 if it has none. */
static int
load_lane_head(struct txn *tx, struct taking *take, struct lane_head *head,
    uint64_t seq)
{
	unsigned int lane = head->lane;
	int got = view_find_ready(tx, take->group, &lane, seq, &head->e);

	return got == 1 ? lane == head->lane : got;
}

static int
load_lane_heads(struct txn *tx, struct taking *take, uint64_t from)
{
	struct lane_head *head = take->heads;
	unsigned int lane = 0;
	struct entry entry;
	int got;

	take->heads_cnt = 0;
	while (take->group->ready > 0 && lane <= LANES &&
	    (got = view_find_ready(tx, take->group, &lane, from,
	    &entry)) != 0) {
		if (got == -1)
			return -1;
		if (entry.seq < from)
			continue;	/* Seek again in this later lane. */
		if (is_lane_in_our_partition(take->how, lane)) {
			head->e = entry;
			head->lane = lane;
			head++;
			take->heads_cnt++;
		}
		lane++;
	}
	return 0;
}

/* Returns NULL if no lane has a ready message. */
static struct lane_head *
find_earliest_head(struct taking *take)
{
	struct lane_head *earliest = NULL;

	for (size_t i = 0; i < take->heads_cnt; i++)
		if (earliest == NULL || take->heads[i].e.seq < earliest->e.seq)
			earliest = &take->heads[i];
	return earliest;
}

/* Move a lane's head past the entry, and drop the lane if it is then empty. */
static int
advance_lane_head(struct txn *tx, struct taking *take, struct lane_head *head,
    const struct entry *entry)
{
	int got = load_lane_head(tx, take, head, entry->seq + entry->count);

	if (got == 0)
		*head = take->heads[--take->heads_cnt];
	return got == -1 ? -1 : 0;
}

/* After the first message of a key, a stream also takes the following ones. */
static int
take_rest_of_key(struct txn *tx, struct taking *take, uint64_t key_hash,
    uint64_t seq)
{
	uint64_t tries, due;
	struct entry entry;
	int got = 0;

	while (!take->plan.one_by_one &&
	    (got = view_find_key_blocked(tx, take->group, key_hash, seq,
	    &entry)) == 1 &&
	    due_passed(&take->now, entry.due_ns) &&
	    !is_claim_full(take, &entry)) {
		if (retry_note_get(tx, take->group, entry.seq,
		    &tries, &due) == -1 ||
		    add_to_claim(tx, take, &entry, tries) == -1)
			return -1;
		seq = entry.seq + 1;
	}
	return got == -1 ? -1 : 0;
}

static int
take_ready_from_index(struct txn *tx, struct taking *take, uint64_t from,
    bool untried_only)
{
	uint64_t tries, due;
	struct lane_head *head;
	struct entry entry;
	size_t skipped = 0;
	int tried;

	if (load_lane_heads(tx, take, from) == -1)
		return -1;
	while (take->messages_left > 0 &&
	    (head = find_earliest_head(take)) != NULL) {
		entry = head->e;
		if (entry.count > 1 &&
		    trim_range_to_claim_limits(tx->disk, take, &entry) == -1)
			return -1;
		if (is_claim_full(take, &entry))
			break;
		tries = 0;
		tried = 0;
		if (entry.count == 1)
			tried = retry_note_get(tx, take->group, entry.seq,
			    &tries, &due);
		if (tried == -1)
			return -1;
		if (tried == 1 && untried_only) {
			if (++skipped == SKIP_MAX)
				break;
		} else if (add_to_claim(tx, take, &entry, tries) == -1 ||
		    (entry.key_hash != 0 && take_rest_of_key(tx, take,
		    entry.key_hash, entry.seq + 1) == -1)) {
			return -1;
		} else if (tried == 1 && take->retry_end == 0) {
			take->retry_end = entry.seq + 1;
		}
		if (advance_lane_head(tx, take, head, &entry) == -1)
			return -1;
	}
	return 0;
}

/* --- from the cursor on -------------------------------------------------- */

/*
 * Return 1 if the message belongs to our part, and its key does not block it.
 */
static int
is_ours_and_unblocked(struct txn *tx, struct taking *take,
    const struct entry *entry)
{
	int is_free;

	if (entry->key_hash == 0)
		return 1;
	if (!partition_has_key(take->how->part, take->how->parts,
	    entry->key_hash))
		return 0;
	is_free = key_is_free(tx, take->group, take->how, entry->key_hash);
	if (is_free != 0)
		return is_free;
	return own_keys_is_processed(tx, &take->own_keys, entry->key_hash);
}

/* Return how many blocked messages this take may enter in the view. */
static uint64_t
max_blocked_to_index(const struct txn *tx, const struct taking *take)
{
	const struct group *group = take->group;
	struct wal_mark end = wal_visible(&tx->disk->log);
	uint64_t window = take->taker->tuning.window,
	    used = group->parked + group->ready;
	uint64_t backlog = end.seq - group->cursor_seq;
	uint64_t in_flight = group->in_flight + defer_count_messages(tx,
	    group->no);

	if (take->plan.order == TAKE_IN_ORDER ||
	    end.pos - group->cursor_pos > backlog * LARGE_BYTES)
		return UINT64_MAX;
	/*
	 * Slow streams need the view to share a few keys among themselves.  A
	 * fast stream finishes its messages before they could be entered, and
	 * streams with parts have divided the keys already.
	 */
	if (!take->plan.one_by_one && backlog > window &&
	    (take->how->parts > 1 || take->plan.is_fast || in_flight > window))
		return 0;
	return window - MIN(used, window) + take->taker->earned_room;
}

/*
 * Each delayed message that enters the view allows a few more blocked messages
 * to enter it.  The allowance is capped, or old delays would bring a whole
 * later backlog into the index.
 */
static void
update_blocked_index_quota(struct taker *taker, bool is_blocked)
{
	if (!is_blocked)
		taker->earned_room = MIN(taker->tuning.window,
		    taker->earned_room + BLOCKED_PER_DELAYED);
	else if (taker->earned_room > 0)
		taker->earned_room--;
}

static bool
may_index_blocked_message(const struct taking *take, const struct entry *entry)
{
	return take->entered < take->view_room ||
	    entry->seq < take->taker->enter_until;
}

/*
 * Return 1 if the same message as last time still holds up the group's cursor.
 * Reading it again would move the reader back and forth between two parts of
 * the log.
 */
static int
is_cursor_still_blocked(struct txn *tx, struct taking *take)
{
	const struct taker *taker = take->taker;
	int in_line;

	if (taker->stopped_view != take->group->view ||
	    taker->stopped_at.seq != take->group->cursor_seq ||
	    take->messages_left == 0 ||
	    may_index_blocked_message(take, &taker->stopped_at))
		return 0;
	in_line = is_ours_and_unblocked(tx, take, &taker->stopped_at);
	return in_line == -1 ? -1 : !in_line;
}

/*
 * Take messages at the group's cursor, and enter those that must wait in the
 * view.  Return 1 if the cursor has stopped at a blocked message, and else 0.
 */
static int
take_at_cursor(struct txn *tx, struct taking *take)
{
	struct scanned scanned;
	int got = is_cursor_still_blocked(tx, take), in_line;

	if (got != 0)
		return got;
	while (take->messages_left > 0 &&
	    (got = scan_next(tx, take->group, &scanned)) != 0) {
		if (got == -1 ||
		    (in_line = is_ours_and_unblocked(tx, take,
		    &scanned.e)) == -1)
			return -1;
		if (!in_line && take->plan.order == TAKE_IN_ORDER &&
		    (got = own_keys_has(tx, &take->own_keys,
		    scanned.e.key_hash)) != 0)
			return got;
		if (in_line && due_passed(&take->now, scanned.e.due_ns)) {
			if (is_claim_full(take, &scanned.e))
				return 0;
			if (!take->plan.one_by_one)
				scan_extend_plain_range(tx, take->group,
				    &scanned,
				    take->messages_left, take->bytes_left);
			copies_add_messages(&take->taker->copies, &scanned);
			got = add_to_claim(tx, take, &scanned.e, scanned.tries);
		} else if (!in_line &&
		    !may_index_blocked_message(take, &scanned.e)) {
			take->taker->stopped_at = scanned.e;
			take->taker->stopped_view = take->group->view;
			return 1;
		} else if (++take->entered > SCAN_STEP) {
			take->may_find_more = true;
			return 0;
		} else {
			take->view_changed = true;
			update_blocked_index_quota(take->taker, !in_line);
			got = view_add(tx, take->group, &scanned.e);
		}
		if (got == -1)
			return -1;
		scan_move_cursor_past(take->group, &scanned);
	}
	return 0;
}

/*
 * Each gap between finished messages needs room in the checkpoints.  When the
 * disk has little left, consumers must stay close to the oldest message.
 */
static uint64_t
find_lookahead_limit(const struct txn *tx, const struct group *group)
{
	uint64_t ids = tx->root->ids_next - tx->root->ids_first;
	uint64_t view = group->ready + group->parked + group->waiting;

	if (index_is_in_memory(tx->index) &&
	    index_count_entries(tx->index) > 2 * ids + view + ENTRIES_MAX_FULL)
		return group->cursor_seq + LEAD_MAX_FULL;
	return UINT64_MAX;
}

/*
 * Take or pass a message that the look-ahead has found.  Return 1 if the claim
 * has room for more, and 0 if it is full.
 */
static int
take_or_skip_ahead_message(struct txn *tx, struct taking *take,
    struct scanned *scanned, bool untried_only)
{
	bool is_due = due_passed(&take->now, scanned->e.due_ns);
	int in_line = is_ours_and_unblocked(tx, take, &scanned->e);
	uint64_t claim_no = 0;

	if (in_line == -1)
		return -1;
	if (in_line && is_due && !(untried_only && scanned->tried)) {
		if (is_claim_full(take, &scanned->e))
			return 0;
		copies_add_messages(&take->taker->copies, scanned);
		if (add_to_claim(tx, take, &scanned->e, scanned->tries) == -1)
			return -1;
		claim_no = tx->root->next_claim;
		if (scanned->tried && take->retry_end == 0)
			take->retry_end = scanned->e.seq + 1;
	}
	if (is_due || !in_line)
		scanned->e.due_ns = 0;
	if (ahead_move_past(&take->taker->ahead, &scanned->e, claim_no) == -1)
		return -1;
	return take->messages_left > 0;
}

static int
take_beyond_cursor(struct txn *tx, struct taking *take, bool untried_only)
{
	struct ahead *ahead = &take->taker->ahead;
	struct scanned scanned;
	struct reach reach;
	int got;

	if (ahead_cost_load(tx, take->group, &reach) == -1)
		return -1;
	if (ahead_is_too_costly(tx, take->group, &reach)) {
		take->taker->enter_until = reach.seq;
		if (take->rows_cnt == 0) {
			take->may_find_more = true;
			return 0;
		}
	}
	if (ahead_begin(tx, take->group, ahead, take->how,
	    find_lookahead_limit(tx, take->group)) == -1)
		return -1;
	do {
		if ((got = ahead_next(tx, take->group, ahead, &scanned)) == 1)
			got = take_or_skip_ahead_message(tx, take, &scanned,
			    untried_only);
	} while (got == 1);
	if (got == -1 || ahead_end(tx, take->group, ahead) == -1)
		return -1;
	if (ahead_cost_add_take(tx, take->group, &reach, ahead,
	    take->claim->messages) == -1)
		return -1;
	take->looked_ahead = true;
	take->may_find_more = ahead->stop == AHEAD_PAUSED ||
	    ahead->stop == AHEAD_GAVE_UP;
	if (ahead->stop == AHEAD_GAVE_UP && take->rows_cnt == 0) {
		take->taker->enter_until = ahead->at.seq + 1;
		ahead_reset(ahead);
	}
	return 0;
}

static int
take_from_log(struct txn *tx, struct taking *take, bool untried_only)
{
	int got = 1;

	/*
	 * The index lacks deferred claims, so a scan at the group's cursor
	 * would take their messages again.
	 */
	if (defer_count_messages(tx, take->group_no) == 0)
		got = take_at_cursor(tx, take);
	if (got != 1)
		return got;
	return take_beyond_cursor(tx, take, untried_only);
}

/* --- preparing and undoing a choice -------------------------------------- */

/*
 * Take nothing for now if a fast stream's claim blocks some of the next
 * messages.  That stream settles within milliseconds, and picking out the other
 * messages meanwhile would cost more than it gains.
 */
static int
decide_yield_to_fast_stream(struct txn *tx, struct taking *take)
{
	struct mono *until = &take->taker->give_way_until;

	for (size_t i = 0; i < tx->deferred_cnt && !take->gave_way; i++) {
		const struct deferred_claim *claim = &tx->deferred[i];
		int blocks = 1;

		if (claim->group != take->group_no ||
		    mono_passed(claim->expected_by))
			continue;
		if (mono_passed(*until) &&
		    (blocks = ahead_is_blocked_by(tx, claim, take->how)) == 1)
			*until = mono_after(GIVE_WAY_NS);
		if (blocks == -1)
			return -1;
		take->gave_way = blocks == 1;
	}
	return 0;
}

static int
may_change_waiting_list(struct txn *tx, struct taking *take)
{
	if (take->view_room > 0 ||
	    take->group->cursor_seq < take->taker->enter_until)
		return 1;
	if (load_lane_heads(tx, take, 0) == -1)
		return -1;
	return take->heads_cnt > 0;
}

static int
begin_choosing(struct txn *tx, struct taking *take)
{
	int got = 0;

	if (scan_skip_finished(tx, take->group) == -1)
		return -1;
	take->view_room = max_blocked_to_index(tx, take);
	if (defer_count_messages(tx, take->group_no) > 0)
		got = may_change_waiting_list(tx, take);
	if (got == 1)
		got = journal_apply_deferred(tx);
	/*
	 * Save the cached keys now, because choose_undo() discards the cache.
	 */
	if (got == -1 ||
	    (!take->plan.one_by_one && key_cache_flush(&tx->keys) == -1))
		return -1;
	take->keys_saves = tx->keys.saves;
	take->applied = tx->root->applied;
	take->cursor = (struct wal_mark){ take->group->cursor_pos,
	    take->group->cursor_seq };
	take->view_changed = false;
	take->entered = 0;
	take->retry_end = 0;
	take->rows_max = CLAIM_ROWS_MAX;
	if (take->messages_left > ROWS_MAX_FULL &&
	    (index_is_in_memory(tx->index) || fs_nearly_full(&tx->disk->files)))
		take->rows_max = ROWS_MAX_FULL;
	return 0;
}

bool
choose_undo(struct txn *tx, struct taking *take)
{
	if (take->view_changed || tx->keys.saves != take->keys_saves ||
	    tx->root->applied != take->applied)
		return false;
	key_cache_discard(&tx->keys);
	take->group->cursor_seq = take->cursor.seq;
	take->group->cursor_pos = take->cursor.pos;
	take->group->plain_end = 0;
	return true;
}

/* --- in the order of the queue ------------------------------------------- */

/*
 * Take an entry of the view.  For a stream, list the next message of its key.
 */
static int
add_to_claim_in_order(struct txn *tx, struct taking *take,
    const struct entry *entry)
{
	uint64_t tries = 0, due;
	struct entry next;
	int got;

	if (entry->count == 1 &&
	    retry_note_get(tx, take->group, entry->seq, &tries, &due) == -1)
		return -1;
	if (add_to_claim(tx, take, entry, tries) == -1)
		return -1;
	if (entry->key_hash == 0 || take->plan.one_by_one)
		return 0;
	got = view_find_key_blocked(tx, take->group, entry->key_hash,
	    entry->seq + 1, &next);
	if (got == 1 && due_passed(&take->now, next.due_ns))
		return successors_add(&take->successors, &next);
	return got == -1 ? -1 : 0;
}

/* Take from the view.  Return 1 if the take may continue in the log, else 0. */
static int
take_indexed_in_order(struct txn *tx, struct taking *take)
{
	if (load_lane_heads(tx, take, 0) == -1)
		return -1;
	for (;;) {
		struct lane_head *head = find_earliest_head(take);
		struct entry entry = { .seq = UINT64_MAX };

		if (head != NULL)
			entry = head->e;
		if (successors_pop(&take->successors, entry.seq, &entry))
			head = NULL;
		if (entry.seq > take->own_keys.first_blocked)
			return 0;
		if (entry.seq == UINT64_MAX)
			return 1;
		if (entry.count > 1 &&
		    trim_range_to_claim_limits(tx->disk, take, &entry) == -1)
			return -1;
		if (is_claim_full(take, &entry))
			return 0;
		if (add_to_claim_in_order(tx, take, &entry) == -1)
			return -1;
		if (head != NULL &&
		    advance_lane_head(tx, take, head, &entry) == -1)
			return -1;
	}
}

static int
take_in_order(struct txn *tx, struct taking *take)
{
	int got = in_order_has_orphan_commands(tx, take->taker, take->group_no,
	    take->claim->holder);

	take->awaits_orphans = got == 1;
	if (got != 0)
		return got == -1 ? -1 : 0;
	successors_release(&take->successors);
	if (own_keys_begin(tx, &take->own_keys, take->group,
	    take->claim->holder, take->how->done_below) == -1 ||
	    successors_add_unblocked(tx, &take->successors, &take->own_keys,
	    &take->now) == -1)
		return -1;
	got = take_indexed_in_order(tx, take);
	if (got == 1)
		got = take_at_cursor(tx, take);
	return got == -1 ? -1 : 0;
}

/* --- alternating retries and untried messages ---------------------------- */

/*
 * If the earliest message always came first, a few messages that keep failing
 * would occupy every consumer.  So an untried message follows each retry, and
 * the search for the next retry begins after the last one.  Only the first
 * message of a key is ever ready, so no choice here can break the order of a
 * key.
 */
static int
take_alternating_retries(struct txn *tx, struct taking *take)
{
	struct turn turn = take->taker->turn;
	bool turns = take->plan.order == TAKE_BY_TURNS && turn.retry_from != 0;

	if (turns && turn.untried_first &&
	    (take_ready_from_index(tx, take, 0, true) == -1 ||
	    take_from_log(tx, take, true) == -1))
		return -1;
	if (take->rows_cnt == 0) {
		if (turns &&
		    take_ready_from_index(tx, take, turn.retry_from,
		    false) == -1)
			return -1;
		if (take->rows_cnt == 0 &&
		    (take_ready_from_index(tx, take, 0, false) == -1 ||
		    take_from_log(tx, take, false) == -1))
			return -1;
		turn.retry_from = take->retry_end;
	}
	turn.untried_first = take->retry_end != 0;
	if (take->claim->messages > 0)
		take->taker->turn = turn;
	return 0;
}

int
choose_messages(struct txn *tx, struct taking *take)
{
	int rc;

	if (take->how->may_give_way &&
	    decide_yield_to_fast_stream(tx, take) == -1)
		return -1;
	if (take->gave_way)
		return 0;
	if (begin_choosing(tx, take) == -1)
		return -1;
	if (take->plan.order == TAKE_IN_ORDER)
		rc = take_in_order(tx, take);
	else
		rc = take_alternating_retries(tx, take);
	if (rc == -1 || take->claim->messages == 0 ||
	    take->pace.interval_ns == 0)
		return rc;
	take->pace.next_ns = boot_now_ns() + take->pace.interval_ns;
	return rate_limit_put(tx, take->group_no, &take->pace);
}
