/*
 * apply: carry out each type of journal record on the index.
 *
 * The same code runs when a record is written and when it is replayed.  So it
 * may depend only on the record, the index, and the ids in the log.
 *
 * A record may refer to a claim or group that does not exist, because a damaged
 * batch was skipped.  It may also refer to messages beyond the cursor, because
 * the cursor was moved back.  The cursor finds their state when it gets there.
 */

#include <string.h>

#include "journal.h"
#include "lib/queue/dir/index/attributes.h"
#include "lib/queue/dir/index/dedup_ids.h"
#include "lib/queue/dir/index/waiting_messages.h"

/*
 * Signal that finished messages may be needed again.  The signal invalidates
 * running compactions, and the lookahead of consumers.
 */
static void
signal_messages_needed_again(struct disk *disk)
{
	word_put(&disk->page.ctl->wanted_again,
	    word_get(&disk->page.ctl->wanted_again) + 1);
}

/* --- ending claims ------------------------------------------------------- */

/*
 * End the claim on the row's messages before number `end`, which is at log
 * position end_pos.  Later messages stay claimed.  On return, *claim describes
 * the part that has ended.
 */
static int
end_claim_up_to_seq(struct txn *tx, struct group *group,
    struct claim_row *claim, uint64_t end, uint64_t end_pos)
{
	struct claim_row rest = *claim;

	if (claim_del(tx, group->no, claim) == -1)
		return -1;
	if (end < claim->start + claim->count) {
		rest.start = end;
		rest.count = claim->start + claim->count - end;
		rest.pos = end_pos;
		if (claim_put(tx, group->no, &rest) == -1)
			return -1;
		claim->count = end - claim->start;
		claim->end = end_pos;
	}
	if (!(claim->flags & CLAIM_ACKED))
		group->in_flight -= claim->count < group->in_flight ?
		    claim->count : group->in_flight;
	group->dirty = true;
	return 0;
}

/* --- claiming messages --------------------------------------------------- */

/*
 * End any older claims on the messages of a new claim.  They must have ended,
 * but the record of that was lost in a damaged batch.
 */
static int
end_overlapping_claims(struct txn *tx, struct group *group,
    const struct claim_row *claim)
{
	uint64_t end = claim->start + claim->count, seq = claim->start;
	struct claim_row old;
	int got;

	while (seq < end) {
		if ((got = claim_find_covering(tx, group->no, seq, &old)) == -1)
			return -1;
		if (got == 0 &&
		    ((got = claim_find_next(tx, group->no, seq, &old)) == -1))
			return -1;
		if (got == 0 || old.start >= end)
			return 0;
		seq = old.start + old.count;
		if (end_claim_up_to_seq(tx, group, &old, seq, old.end) == -1 ||
		    view_adjust_claimed(tx, group, old.key_hash,
		    -(int)old.count) == -1)
			return -1;
	}
	return 0;
}

static int
apply_claim(struct txn *tx, struct group *group, const struct record *record,
    bool view_is_updated)
{
	struct root *root = tx->root;
	struct claim_row claim = { .flags = record->claim.flags,
	    .no = record->claim.no, .holder = record->claim.holder,
	    .deadline_ns = record->claim.deadline_ns };
	struct claimed_range row;
	struct entry entry;

	for (size_t i = 0; record_get_row(record, i, &row, sizeof(row)); i++) {
		claim.start = row.start;
		claim.count = row.count;
		claim.pos = row.pos;
		claim.end = row.end;
		claim.key_hash = row.key_hash;
		claim.tries = row.tries;
		if (claim.count == 0 || claim.count > UINT64_MAX - claim.start)
			return 0;
		if (root->touched_end < claim.start + claim.count)
			root->touched_end = claim.start + claim.count;
		entry = (struct entry){ claim.start, claim.count, claim.pos,
		    claim.end, claim.key_hash, row.due_ns };
		if ((!view_is_updated &&
		    (end_overlapping_claims(tx, group, &claim) == -1 ||
		    view_remove_claimed(tx, group, &entry) == -1)) ||
		    claim_put(tx, group->no, &claim) == -1)
			return -1;
		if (!(claim.flags & CLAIM_ACKED))
			group->in_flight += claim.count;
		else if (done_add(tx, group, claim.start,
		    claim.start + claim.count,
		    claim.end, claim.end - claim.pos) == -1 ||
		    retry_notes_del(tx, group, claim.start,
		    claim.start + claim.count) == -1)
			return -1;
		group->dirty = true;
	}
	return 0;
}

/* --- settling claims ----------------------------------------------------- */

int
apply_finished(struct txn *tx, struct group *group, const struct range *range,
    uint64_t bytes)
{
	if (done_add(tx, group, range->start, range->end, range->end_pos,
	    bytes) == -1)
		return -1;
	return retry_notes_del(tx, group, range->start, range->end);
}

/* Mark the messages [start, end) as finished, and end the claims on them. */
static int
finish_messages(struct txn *tx, struct group *group, uint64_t start,
    uint64_t end, uint64_t end_pos)
{
	/* Adjacent claim rows are collected here, to be finished together. */
	struct range done = { start, start, 0 };
	struct claim_row claim;
	uint64_t bytes = 0;
	int got = 0;

	while (start < end &&
	    (got = claim_find_covering(tx, group->no, start, &claim)) == 1 &&
	    claim.start == start) {
		if (end_claim_up_to_seq(tx, group, &claim,
		    end, end_pos) == -1 ||
		    view_adjust_claimed(tx, group, claim.key_hash,
		    -(int)claim.count) == -1)
			return -1;
		start += claim.count;
		if (!(claim.flags & CLAIM_ACKED)) {
			done.end = start;
			done.end_pos = claim.end;
			bytes += claim.end - claim.pos;
			continue;
		}
		/* This row is finished already, so do not count it again. */
		if (apply_finished(tx, group, &done, bytes) == -1)
			return -1;
		done.start = done.end = start;
		bytes = 0;
	}
	if (got == -1 || apply_finished(tx, group, &done, bytes) == -1)
		return -1;
	return done_add(tx, group, start, end, end_pos, 0);
}

static int
apply_ack(struct txn *tx, struct group *group, const struct record *record)
{
	struct acked_range row;

	for (size_t i = 0; record_get_row(record, i, &row, sizeof(row)); i++) {
		if (row.count > UINT64_MAX - row.start)
			return 0;
		if (finish_messages(tx, group, row.start, row.start + row.count,
		    row.end_pos) == -1)
			return -1;
	}
	return 0;
}

/*
 * End a claim row.  Unless its messages are finished already, they wait again
 * in their old place.  If `counted` is set, add a try, provided that the claim
 * has CLAIM_RUN or a retry time is given.
 */
static int
give_back_claim(struct txn *tx, struct group *group, struct claim_row *claim,
    bool counted, uint64_t due_ns)
{
	struct entry entry = { claim->start, claim->count, claim->pos,
	    claim->end, claim->key_hash, due_ns };
	uint64_t tries = claim->tries + (counted &&
	    (due_ns != 0 || (claim->flags & CLAIM_RUN) != 0));

	if (end_claim_up_to_seq(tx, group, claim, claim->start + claim->count,
	    claim->end) == -1)
		return -1;
	if (!(claim->flags & CLAIM_ACKED)) {
		if (claim->count == 1 &&
		    retry_note_put(tx, group, claim->start,
		    tries, due_ns) == -1)
			return -1;
		if (claim->start < group->cursor_seq &&
		    view_add(tx, group, &entry) == -1)
			return -1;
	}
	return view_adjust_claimed(tx, group, claim->key_hash,
	    -(int)claim->count);
}

static int
apply_give_back(struct txn *tx, struct group *group,
    const struct record *record)
{
	uint64_t start;
	struct claim_row claim;
	int got;

	for (size_t i = 0; record_get_row(record, i, &start, sizeof(start));
	    i++) {
		if ((got = claim_find_covering(tx, group->no, start,
		    &claim)) == -1)
			return -1;
		if (got == 1 && claim.no == record->back.claim_no &&
		    give_back_claim(tx, group, &claim,
		    record->back.uncounted == 0, record->back.due_ns) == -1)
			return -1;
	}
	return 0;
}

/*
 * qpop -m acknowledges messages as it takes them.  Undo that for the remaining
 * rows of a claim, so that their messages wait again.
 */
static int
apply_unack(struct txn *tx, struct group *group, const struct record *record)
{
	uint64_t claim_no = record->claim_no, seq = 0;
	struct claim_row claim;
	struct range unfinished;
	int got = 0;

	while ((got = claim_find_next(tx, group->no, seq, &claim)) == 1) {
		seq = claim.start + 1;
		if (claim.no != claim_no || (claim.flags & CLAIM_ACKED) == 0)
			continue;
		unfinished = (struct range){ claim.start,
		    claim.start + claim.count, claim.end };
		if (done_remove(tx, group, &unfinished, claim.pos) == -1)
			return -1;
		claim.flags &= ~(uint64_t)CLAIM_ACKED;
		group->in_flight += claim.count;
		if (claim_put(tx, group->no, &claim) == -1 ||
		    give_back_claim(tx, group, &claim, false, 0) == -1)
			return -1;
	}
	return got;
}

static int
apply_dead_letter(struct txn *tx, struct group *group,
    const struct record *record)
{
	uint64_t seq = record->dead.seq;

	if (finish_messages(tx, group, seq, seq + 1,
	    record->dead.row.end) == -1)
		return -1;
	return dead_put(tx, group, seq, &record->dead.row, record->text,
	    record->text_len);
}

static int
apply_requeue(struct txn *tx, struct group *group, const struct record *record)
{
	uint64_t seq = record->seq, found = seq;
	struct range unfinished = { seq, seq + 1, 0 };
	struct dead_row dead;
	struct entry entry;
	int got;

	if ((got = dead_find_next(tx, group->no, &found, &dead, NULL)) != 1 ||
	    found != seq)
		return got == -1 ? -1 : 0;
	entry = (struct entry){ seq, 1, dead.pos, dead.end, dead.key_hash, 0 };
	unfinished.end_pos = dead.end;
	signal_messages_needed_again(tx->disk);
	if (dead_del(tx, group, seq) == -1 ||
	    done_remove(tx, group, &unfinished, dead.pos) == -1 ||
	    retry_note_put(tx, group, seq, 0, 0) == -1)
		return -1;
	return seq < group->cursor_seq ? view_add(tx, group, &entry) : 0;
}

static int
apply_discard_message(struct txn *tx, struct group *group,
    const struct record *record)
{
	uint64_t seq = record->seq;

	if (ids_index_all(tx) == -1 || ids_forget(tx, seq, seq + 1) == -1)
		return -1;
	return dead_del(tx, group, seq) == -1 ? -1 : 0;
}

static int
apply_extend_lease(struct txn *tx, struct group *group,
    const struct record *record)
{
	uint64_t start = record->extend.start,
	    deadline = record->extend.deadline_ns;
	struct claim_row claim;
	int got;

	if ((got = claim_find_covering(tx, group->no, start, &claim)) != 1)
		return got;
	if (claim_del(tx, group->no, &claim) == -1)
		return -1;
	claim.deadline_ns = deadline;
	return claim_put(tx, group->no, &claim);
}

/*
 * An administrator has ended a claim.  Unless that is forced, the messages wait
 * again only when their holder has settled them or exited.
 */
static int
apply_revoke_claim(struct txn *tx, struct group *group,
    const struct record *record)
{
	uint64_t start = record->fence.start, force = record->fence.force;
	struct claim_row claim;
	int got;

	if ((got = claim_find_covering(tx, group->no, start, &claim)) != 1)
		return got;
	if (force != 0)
		return give_back_claim(tx, group, &claim, false, 0);
	claim.flags |= CLAIM_FENCED;
	return claim_put(tx, group->no, &claim);
}

/* --- groups -------------------------------------------------------------- */

/*
 * If message `from` is inside the claim row, split the row there.  The second
 * part is stored.  *claim becomes the first part, which the caller must store.
 */
static int
split_claim(struct txn *tx, struct group *group, struct claim_row *claim,
    uint64_t from, uint64_t from_pos)
{
	struct claim_row rest = *claim;

	if (from <= claim->start || from >= claim->start + claim->count)
		return 0;
	if (claim_del(tx, group->no, claim) == -1)
		return -1;
	rest.start = from;
	rest.count -= from - claim->start;
	rest.pos = from_pos;
	claim->count = from - claim->start;
	claim->end = from_pos;
	return claim_put(tx, group->no, &rest);
}

/*
 * End all claims of the group, but keep their keys busy until the holders
 * settle them or exit.  Messages before `from` are finished; the others will
 * wait again.
 */
static int
revoke_all_claims(struct txn *tx, struct group *group, uint64_t from,
    uint64_t from_pos)
{
	struct claim_row claim;
	uint64_t seq = 0;
	int got;

	group->in_flight = 0;
	group->dirty = true;
	while ((got = claim_find_next(tx, group->no, seq, &claim)) == 1) {
		seq = claim.start + 1;
		if (split_claim(tx, group, &claim, from, from_pos) == -1)
			return -1;
		/*
		 * A lease has no holder to wait for, and a finished run of
		 * several messages has no key to keep busy.
		 */
		if ((claim.flags & CLAIM_LEASE) != 0 || (claim.count > 1 &&
		    (claim.start < from || (claim.flags & CLAIM_ACKED) != 0))) {
			if (claim_del(tx, group->no, &claim) == -1)
				return -1;
			continue;
		}
		claim.flags |= CLAIM_FENCED;
		if (claim.start < from) {
			claim.flags |= CLAIM_ACKED;
		} else {
			claim.flags &= ~(uint64_t)CLAIM_ACKED;
			group->in_flight += claim.count;
		}
		if (claim_put(tx, group->no, &claim) == -1)
			return -1;
	}
	return got;
}

static int
delete_dead_letters_from(struct txn *tx, struct group *group, uint64_t seq)
{
	struct dead_row dead;
	int got = 0;

	while (group->dead > 0 &&
	    (got = dead_find_next(tx, group->no, &seq, &dead, NULL)) == 1)
		if (dead_del(tx, group, seq) == -1)
			return -1;
	return got == -1 ? -1 : 0;
}

static int
apply_purge(struct txn *tx, struct group *group, const struct record *record)
{
	uint64_t end = record->from.seq, end_pos = record->from.pos;

	if (ids_forget_unfinished(tx, group, end) == -1 ||
	    revoke_all_claims(tx, group, end, end_pos) == -1 ||
	    retry_notes_del(tx, group, 0, end) == -1 ||
	    done_add(tx, group, 0, end, end_pos, 0) == -1)
		return -1;
	if (tx->groups_cnt == 1)
		tx->root->finished_bytes = end_pos;
	return view_reset(tx, group);
}

/* Reset the group so that exactly the messages before `from` are finished. */
static int
restart_group_at(struct txn *tx, struct group *group, uint64_t from,
    uint64_t from_pos)
{
	signal_messages_needed_again(tx->disk);
	if (revoke_all_claims(tx, group, from, from_pos) == -1 ||
	    delete_dead_letters_from(tx, group, from) == -1 ||
	    retry_notes_del(tx, group, 0, UINT64_MAX) == -1 ||
	    done_replace_all(tx, group, from, from_pos) == -1)
		return -1;
	return view_reset(tx, group);
}

static int
apply_reset_group(struct txn *tx, struct group *group,
    const struct record *record)
{
	uint64_t from = record->from.seq, from_pos = record->from.pos;

	return ids_forget_unfinished(tx, group, from) == -1 ? -1 :
	    restart_group_at(tx, group, from, from_pos);
}

static int
apply_create_group(struct txn *tx, const struct record *record)
{
	uint32_t group_no = record->group;
	uint64_t from = record->from.seq, from_pos = record->from.pos;
	char name[QUEUE_NAME_MAX + 1];
	struct group *group = group_find_even_removed(tx, group_no);

	if (record->text_len == 0 || record->text_len > QUEUE_NAME_MAX ||
	    (group != NULL && !group_is_removed(tx, group)))
		return 0;
	memcpy(name, record->text, record->text_len);
	name[record->text_len] = '\0';
	if (tx->root->next_group <= group_no)
		tx->root->next_group = group_no + 1;
	group = group != NULL ? group_revive(tx, group) :
	    group_make(tx, group_no, name);
	return group == NULL ? -1 : restart_group_at(tx, group, from, from_pos);
}

/*
 * Finish messages that were removed from the log or cancelled.  Claims on them
 * remain, and keep their keys busy.
 */
static int
apply_removed_ranges(struct txn *tx, struct group *group,
    const struct record *record)
{
	struct range gone;
	uint64_t seq;
	struct claim_row claim;
	int got;

	for (size_t i = 0; record_get_row(record, i, &gone, sizeof(gone));
	    i++) {
		for (seq = gone.start;
		    (got = claim_find_next(tx, group->no, seq, &claim)) == 1 &&
		    claim.start < gone.end; seq = claim.start + 1) {
			if (claim.flags & CLAIM_ACKED)
				continue;
			group->in_flight -= claim.count;
			claim.flags |= CLAIM_ACKED;
			if (claim_put(tx, group->no, &claim) == -1)
				return -1;
		}
		if (got == -1 || done_add(tx, group, gone.start, gone.end,
		    gone.end_pos, 0) == -1)
			return -1;
	}
	return 0;
}

static int
apply_remove_group(struct txn *tx, struct group *group)
{
	if (group_is_removed(tx, group))
		return 0;
	if (revoke_all_claims(tx, group, 0, 0) == -1 ||
	    group_mark_removed(tx, group) == -1)
		return -1;
	return done_recount(tx);
}

/* --- damage and losses in the log ---------------------------------------- */

static int
apply_damaged_range(struct txn *tx, const struct record *record)
{
	uint64_t start = record->gap.start, end = record->gap.end;
	uint64_t end_pos = record->gap.end_pos;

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

/*
 * Delete the group's state for the messages from number `end` on, which the log
 * has lost.  After a reboot, also end all other claims: their holders are gone.
 */
static int
truncate_group(struct txn *tx, struct group *group, uint64_t end,
    uint64_t end_pos, bool is_reboot)
{
	struct claim_row claim;
	uint64_t seq = is_reboot ? 0 : end;
	int got = claim_find_covering(tx, group->no, end, &claim);

	/* The log may now end in the middle of a claimed run. */
	if (got == -1 ||
	    (got == 1 && (split_claim(tx, group, &claim, end, end_pos) == -1 ||
	    claim_put(tx, group->no, &claim) == -1)))
		return -1;
	while ((got = claim_find_next(tx, group->no, seq, &claim)) == 1) {
		seq = claim.start + 1;
		if (end_claim_up_to_seq(tx, group, &claim,
		    claim.start + claim.count, claim.end) == -1)
			return -1;
		/* A command that the reboot interrupted counts as a try. */
		if (claim.start < end && (claim.flags & CLAIM_RUN) != 0 &&
		    (claim.flags & CLAIM_ACKED) == 0 &&
		    retry_note_put(tx, group, claim.start, claim.tries + 1,
		    0) == -1)
			return -1;
	}
	if (got == -1 || done_truncate(tx, group, end, end_pos) == -1 ||
	    retry_notes_del(tx, group, end, UINT64_MAX) == -1 ||
	    delete_dead_letters_from(tx, group, end) == -1)
		return -1;
	return view_reset(tx, group);
}

static int
apply_log_truncation(struct txn *tx, const struct record *record,
    bool is_reboot)
{
	uint64_t end = record->cut.seq, end_pos = record->cut.pos;
	uint64_t lost_gen = record->cut.lost_gen;

	for (size_t i = 0; i < tx->groups_cnt + tx->leaving_cnt; i++)
		if (truncate_group(tx, &tx->groups[i], end, end_pos,
		    is_reboot) == -1)
			return -1;
	if (ids_truncate(tx, end, end_pos) == -1)
		return -1;
	if (tx->root->touched_end > end)
		tx->root->touched_end = end;
	tx->root->lost_gen = is_reboot ? 0 : lost_gen;
	return done_recount(tx);
}

static int
apply_set_attribute(struct txn *tx, const struct record *record)
{
	uint64_t which = record->attr.which, value = record->attr.value;

	if (which >= ATTR_ALL)
		return 0;
	return attr_put(tx, (enum attr)which, value);
}

static int
apply_to_group(struct txn *tx, const struct record *record,
    bool view_is_updated)
{
	struct group *group = group_find_even_removed(tx, record->group);

	if (group == NULL)
		return 0;
	switch (record->type) {
	case J_CLAIM:	return apply_claim(tx, group, record, view_is_updated);
	case J_ACK:	return apply_ack(tx, group, record);
	case J_BACK:	return apply_give_back(tx, group, record);
	case J_DEAD:	return apply_dead_letter(tx, group, record);
	case J_REQUEUE:	return apply_requeue(tx, group, record);
	case J_BURIED:	return apply_discard_message(tx, group, record);
	case J_PURGE:	return apply_purge(tx, group, record);
	case J_RESET:	return apply_reset_group(tx, group, record);
	case J_EXTEND:	return apply_extend_lease(tx, group, record);
	case J_FENCE:	return apply_revoke_claim(tx, group, record);
	case J_UNACK:	return apply_unack(tx, group, record);
	case J_GONE:	return apply_removed_ranges(tx, group, record);
	case J_UNGROUP:	return apply_remove_group(tx, group);
	default:	return 0;
	}
}

static int
apply_by_type(struct txn *tx, const struct record *record, bool view_is_updated)
{
	switch (record->type) {
	case J_GROUP:	return apply_create_group(tx, record);
	case J_ATTR:	return apply_set_attribute(tx, record);
	case J_GAP:	return apply_damaged_range(tx, record);
	case J_BOOT:	return apply_log_truncation(tx, record, true);
	case J_CUT:	return apply_log_truncation(tx, record, false);
	default:	return apply_to_group(tx, record, view_is_updated);
	}
}

int
apply_record(struct txn *tx, const struct record *record, bool view_is_updated)
{
	/* Even a claim that cannot be applied has used up its number. */
	if (record->type == J_CLAIM && record->claim.no >= tx->root->next_claim)
		tx->root->next_claim = record->claim.no + 1;
	if (!record->incomplete &&
	    apply_by_type(tx, record, view_is_updated) == -1)
		return -1;
	return tx->leaving_cnt == 0 ? 0 : groups_prune_removed(tx);
}
