/*
 * ahead_cursor: find the messages that a consumer may take beyond blocked ones.
 *
 * Each take first checks which of the passed keys have become free.  It rereads
 * the messages of those keys, and then continues in the part of the log that it
 * has never read.
 */

#include "ahead_cursor.h"

#include <sys/param.h>

#include "ahead_cost.h"
#include "inside.h"

/* One transaction reads about this many bytes of the log at most. */
#define STEP_BYTES	(UINT64_C(2) << 20)
/*
 * ahead_skip_blocked_unlocked() reads up to this many bytes between two
 * transactions.
 */
#define SKIM_BYTES	(UINT64_C(64) << 20)
/* ahead_collect_passed_keys() reads up to this many bytes. */
#define SURVEY_BYTES	(UINT64_C(32) << 20)
/* The cursor gives up at this many passed keys, which take 8 MiB. */
#define KEYS_MAX	131072U

void
ahead_release(struct ahead *ahead)
{
	passed_release(&ahead->passed);
	passed_release(&ahead->unblocked);
}

void
ahead_mark_claim_acked(struct ahead *ahead, uint64_t claim_no)
{
	ahead->acked_claim = claim_no;
}

int
ahead_begin(struct txn *tx, const struct group *group, struct ahead *ahead,
    const struct queue_take *how, uint64_t limit_seq)
{
	ahead->part = how->part;
	ahead->parts = how->parts;
	if (saved_cursor_restore(tx, group, ahead) == -1)
		return -1;
	ahead->mark.from_seq = group->cursor_seq;
	ahead->at = (struct wal_mark){ group->cursor_pos, group->cursor_seq };
	ahead->limit_seq = limit_seq;
	ahead->bytes_left = STEP_BYTES;
	ahead->next_done = (struct range){ .end = 0 };
	ahead->next_claim = (struct claim_row){ .count = 0 };
	ahead->unblocked_cnt = ahead->reread_cnt = ahead->delayed_cnt =
	    ahead->skipped_cnt = 0;
	ahead->reread_end = ahead->next_due_ns = 0;
	ahead->stop = AHEAD_DONE;
	return recheck_keys(tx, group, ahead, how);
}

/* --- reading ------------------------------------------------------------- */

static void
move_cursor_to(struct ahead *ahead, uint64_t seq, uint64_t pos)
{
	ahead->at.seq = seq;
	ahead->at.pos = MAX(ahead->at.pos, pos);
}

/*
 * Once a message has been left waiting, all later messages with its key must
 * wait too.  If that has happened to the key being reread, stop reading for it.
 */
static int
stop_rereading_if_blocked(struct ahead *ahead)
{
	const struct passed_key *key, *passed;
	struct passed_key rest;

	if (ahead->at.seq >= ahead->reread_end)
		return 0;
	key = &ahead->unblocked.keys[ahead->reread_cnt - 1];
	passed = passed_find(&ahead->passed, key->key_hash, key->seq);
	if (passed == NULL || passed->claim_no != 0)
		return 0;
	rest = *passed;
	rest.last_seq = key->last_seq;
	ahead->reread_end = 0;
	return passed_add(&ahead->passed, &rest);
}

/* Skip the messages that were read before, except those of unblocked keys. */
static int
skip_already_read(struct ahead *ahead)
{
	while (ahead->at.seq >= ahead->reread_end &&
	    ahead->at.seq < ahead->mark.end.seq) {
		const struct passed_key *key = NULL;

		if (ahead->reread_cnt < ahead->unblocked_cnt)
			key = &ahead->unblocked.keys[ahead->reread_cnt++];
		if (key == NULL || key->seq >= ahead->mark.end.seq) {
			move_cursor_to(ahead, ahead->mark.end.seq,
			    ahead->mark.end.pos);
			break;
		}
		if (key->seq > ahead->at.seq)
			move_cursor_to(ahead, key->seq, key->pos);
		ahead->reread_end = key->last_seq + 1;
		if (stop_rereading_if_blocked(ahead) == -1)
			return -1;
	}
	return 0;
}

/* Update the cached claim row and finished range if the cursor is past them. */
static int
cache_next_claim_and_done(struct txn *tx, const struct group *group,
    struct ahead *ahead)
{
	struct claim_row *claim = &ahead->next_claim;
	struct range *done = &ahead->next_done;
	uint64_t seq = ahead->at.seq;
	int got = 1;

	if (claim->start + claim->count <= seq &&
	    (got = claim_find_covering(tx, group->no, seq, claim)) == 0 &&
	    (got = claim_find_next(tx, group->no, seq, claim)) == 0)
		*claim = (struct claim_row){ .start = UINT64_MAX };
	if (got != -1 && done->end <= seq &&
	    (got = done_find(tx, group->no, seq, done)) == 0 &&
	    (got = done_find_next(tx, group->no, seq, done)) == 0)
		done->start = done->end = UINT64_MAX;
	return got == -1 ? -1 : 0;
}

/*
 * If the cursor is at finished messages, skip them and return 1.  Return 0 if
 * it is not, and -1 on error.  Messages that are still claimed (qpop -m) are
 * not skipped, because they may yet be put back.
 */
static int
skip_finished(struct txn *tx, const struct group *group, struct ahead *ahead)
{
	if (cache_next_claim_and_done(tx, group, ahead) == -1)
		return -1;
	if (ahead->next_done.start > ahead->at.seq ||
	    ahead->next_claim.start <= ahead->at.seq)
		return 0;
	if (ahead->next_claim.start < ahead->next_done.end)
		move_cursor_to(ahead, ahead->next_claim.start,
		    ahead->next_claim.pos);
	else
		move_cursor_to(ahead, ahead->next_done.end,
		    ahead->next_done.end_pos);
	ahead->skipped_cnt++;
	return 1;
}

static int
stop_reading(struct ahead *ahead, enum ahead_stop reason)
{
	ahead->stop = reason;
	return 0;
}

/*
 * Read the next unfinished message of our part.  Return 1, or 0 with the reason
 * in ahead->stop, or -1 on error.
 */
static int
read_next_unfinished(struct txn *tx, const struct group *group,
    struct ahead *ahead, struct scanned *scanned)
{
	const struct entry *entry = &scanned->e;

	for (;;) {
		int got;

		if (skip_already_read(ahead) == -1)
			return -1;
		if (ahead->passed.cnt >= KEYS_MAX)
			return stop_reading(ahead, AHEAD_GAVE_UP);
		if (ahead->bytes_left == 0)
			return stop_reading(ahead, AHEAD_PAUSED);
		if ((got = scan_read(tx->disk, ahead->at,
		    scanned)) != ITEM_MESSAGE)
			return got == -1 ? -1 : 0;
		ahead->bytes_left -= MIN(ahead->bytes_left,
		    entry->end - entry->pos);
		if (entry->seq == ahead->at.seq &&
		    !partition_has_key(ahead->part, ahead->parts,
		    entry->key_hash)) {
			move_cursor_to(ahead, entry->seq + 1, entry->end);
			continue;
		}
		if ((got = skip_finished(tx, group, ahead)) == -1)
			return -1;
		if (got == 1)
			continue;
		/* Only the group's cursor accounts for damaged messages. */
		if (entry->seq != ahead->at.seq)
			return stop_reading(ahead, AHEAD_GAVE_UP);
		if (entry->seq >= ahead->limit_seq)
			return stop_reading(ahead, AHEAD_AT_LIMIT);
		return 1;
	}
}

int
ahead_next(struct txn *tx, const struct group *group, struct ahead *ahead,
    struct scanned *scanned)
{
	int got;

	while ((got = read_next_unfinished(tx, group, ahead, scanned)) == 1) {
		const struct passed_key *earlier = passed_find(&ahead->passed,
		    scanned->e.key_hash, scanned->e.seq);

		if (ahead->next_claim.start > scanned->e.seq &&
		    (earlier == NULL || earlier->claim_no != 0))
			return scan_load_retry_state(tx, group, scanned);
		scanned->e.due_ns = 0;
		if (ahead_move_past(ahead, &scanned->e, 0) == -1)
			return -1;
	}
	return got;
}

int
ahead_move_past(struct ahead *ahead, const struct entry *entry,
    uint64_t claim_no)
{
	struct passed_key key = { entry->key_hash, entry->seq, entry->pos,
	    entry->seq, entry->due_ns, claim_no };

	move_cursor_to(ahead, entry->seq + 1, entry->end);
	if (recheck_later(ahead, &key) == -1)
		return -1;
	return claim_no == 0 ? stop_rereading_if_blocked(ahead) : 0;
}

int
ahead_end(struct txn *tx, const struct group *group, struct ahead *ahead)
{
	if (recheck_keep_unread(ahead) == -1)
		return -1;
	if (ahead->mark.end.seq < ahead->at.seq)
		ahead->mark.end = ahead->at;
	ahead->unsaved_bytes += STEP_BYTES - ahead->bytes_left;
	return saved_cursor_update(tx, group, ahead);
}

int
ahead_collect_passed_keys(struct txn *tx, const struct group *group,
    struct ahead *ahead)
{
	const struct queue_take how = { .taker = QUEUE_COMMAND };
	struct scanned scanned;
	struct reach reach;
	int got;

	if (ahead_cost_load(tx, group, &reach) == -1)
		return -1;
	if (reach.seq == group->cursor_seq)
		return 0;
	if (ahead_begin(tx, group, ahead, &how, reach.seq) == -1)
		return -1;
	ahead->bytes_left = SURVEY_BYTES;
	while ((got = ahead_next(tx, group, ahead, &scanned)) == 1)
		if (ahead_move_past(ahead, &scanned.e, 0) == -1)
			return -1;
	if (got == -1)
		return -1;
	return recheck_keep_unread(ahead);
}

int
ahead_skip_blocked_unlocked(struct disk *disk, struct ahead *ahead)
{
	uint64_t from = ahead->mark.end.pos;
	struct scanned scanned;
	int got = ITEM_NONE;

	/* Do not skip anything while unblocked keys remain to be reread. */
	if (ahead->at.seq < ahead->mark.end.seq)
		return 0;
	while (ahead->at.pos - from < SKIM_BYTES &&
	    (got = scan_read(disk, ahead->at, &scanned)) == ITEM_MESSAGE &&
	    scanned.e.seq == ahead->at.seq) {
		scanned.e.due_ns = 0;
		if (!partition_has_key(ahead->part, ahead->parts,
		    scanned.e.key_hash))
			move_cursor_to(ahead, scanned.e.seq + 1, scanned.e.end);
		else if (passed_find(&ahead->passed, scanned.e.key_hash,
		    scanned.e.seq) == NULL)
			break;
		else if (ahead_move_past(ahead, &scanned.e, 0) == -1)
			return -1;
	}
	ahead->unsaved_bytes += ahead->at.pos - from;
	ahead->mark.end = ahead->at;
	return got == -1 ? -1 : 0;
}
