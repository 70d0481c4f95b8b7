/*
 * recheck_keys: at the start of a take, find out which of the passed keys have
 * become free.  Each key costs one or two lookups in the index.
 */

#include <stdlib.h>

#include "lib/queue/dir/journal/journal.h"
#include "inside.h"

int
key_is_free(struct txn *tx, const struct group *group,
    const struct queue_take *how, uint64_t key_hash)
{
	const struct key_row *row = key_cache_get_row(&tx->keys, group->view,
	    key_hash);

	if (row == NULL)
		return -1;
	if (row->parked != 0 || row->leader != 0)
		return 0;
	/*
	 * A streaming consumer may have several messages of a key in one claim.
	 */
	return row->claimed == 0 || (row->marked && how->taker == QUEUE_STREAM);
}

int
recheck_later(struct ahead *ahead, const struct passed_key *key)
{
	if (key->due_ns != 0) {
		ahead->delayed_cnt++;
		if (ahead->next_due_ns == 0 || key->due_ns < ahead->next_due_ns)
			ahead->next_due_ns = key->due_ns;
	}
	return passed_add(&ahead->passed, key);
}

/* Cut off the key's messages before `from`.  Return whether any remain. */
static bool
trim_key_range(struct passed_key *key, struct wal_mark from)
{
	if (key->seq < from.seq) {
		key->seq = from.seq;
		key->pos = from.pos;
		key->due_ns = 0;
	}
	return key->seq <= key->last_seq;
}

/*
 * Add a deferred claim's keys to the passed ones, because the index does not
 * show them as busy.
 */
static int
block_keys_of_deferred_claim(struct txn *tx, struct ahead *ahead,
    const struct deferred_claim *claim)
{
	struct claimed_range row;
	struct record record;

	if (journal_read_deferred(tx, claim, &record) == -1)
		return -1;
	for (size_t i = 0; record_get_row(&record, i, &row, sizeof(row)); i++) {
		struct passed_key key = { .key_hash = row.key_hash,
		    .pos = row.pos };

		if (!partition_has_key(ahead->part, ahead->parts, row.key_hash))
			continue;
		for (uint64_t n = 0; n < row.count; n++) {
			key.seq = key.last_seq = row.start + n;
			if (passed_add(&ahead->passed, &key) == -1)
				return -1;
		}
	}
	return 0;
}

/*
 * Return 1 if the key's first message is still delayed, 0 if not, and -1 on
 * error.  It may have been kicked or cancelled since it was passed.
 */
static int
is_still_delayed(struct txn *tx, const struct group *group,
    struct passed_key *key)
{
	struct scanned scanned = {
	    .e = { .seq = key->seq, .due_ns = key->due_ns } };
	struct now now = due_read_clocks(tx->disk);
	struct range done;
	int got;

	key->due_ns = 0;
	if (scan_load_retry_state(tx, group, &scanned) == -1 ||
	    (got = done_find(tx, group->no, key->seq, &done)) == -1)
		return -1;
	if (got == 1 || due_passed(&now, scanned.e.due_ns))
		return 0;
	key->due_ns = scanned.e.due_ns;
	return 1;
}

/* Return 1 if the key is delayed or blocked, 0 if it is free, -1 on error. */
static int
key_has_to_wait(struct txn *tx, const struct group *group,
    const struct ahead *ahead, const struct queue_take *how,
    struct passed_key *key)
{
	struct claim_row claim;
	int got;

	if (key->due_ns != 0 && (got = is_still_delayed(tx, group, key)) != 0)
		return got;
	if (passed_find(&ahead->passed, key->key_hash, key->seq) != NULL)
		return 1;
	if (key->key_hash == 0)
		return claim_find_covering(tx, group->no, key->seq, &claim);
	got = key_is_free(tx, group, how, key->key_hash);
	return got == -1 ? -1 : !got;
}

static int
compare_first_seqs(const void *left, const void *right)
{
	const struct passed_key *x = left, *y = right;

	return (x->seq > y->seq) - (x->seq < y->seq);
}

/*
 * Move the keys that still have to wait from ahead->unblocked back to
 * ahead->passed, and sort the others by their first message.
 */
static int
split_blocked_from_free_keys(struct txn *tx, const struct group *group,
    struct ahead *ahead, const struct queue_take *how)
{
	struct passed_key *keys = ahead->unblocked.keys;
	size_t cnt = ahead->unblocked.cnt;

	/* Clearing the set keeps its array, which is filtered in place. */
	passed_clear(&ahead->unblocked);
	for (size_t i = 0; i < cnt; i++) {
		struct passed_key key = keys[i];
		int waits;

		if ((key.claim_no != 0 && key.claim_no == ahead->acked_claim) ||
		    !trim_key_range(&key, ahead->at))
			continue;
		key.claim_no = 0;
		if ((waits = key_has_to_wait(tx, group, ahead, how,
		    &key)) == -1)
			return -1;
		if (waits == 0)
			keys[ahead->unblocked_cnt++] = key;
		else if (recheck_later(ahead, &key) == -1)
			return -1;
	}
	if (ahead->unblocked_cnt > 1)
		qsort(keys, ahead->unblocked_cnt, sizeof(*keys),
		    compare_first_seqs);
	return 0;
}

int
recheck_keys(struct txn *tx, const struct group *group, struct ahead *ahead,
    const struct queue_take *how)
{
	struct passed_keys empty;

	passed_clear(&ahead->unblocked);
	empty = ahead->unblocked;
	ahead->unblocked = ahead->passed;
	ahead->passed = empty;
	for (size_t i = 0; i < tx->deferred_cnt; i++)
		if (tx->deferred[i].group == group->no &&
		    block_keys_of_deferred_claim(tx, ahead,
		    &tx->deferred[i]) == -1)
			return -1;
	return split_blocked_from_free_keys(tx, group, ahead, how);
}

int
recheck_keep_unread(struct ahead *ahead)
{
	for (size_t i = 0; i < ahead->unblocked_cnt; i++)
		if (trim_key_range(&ahead->unblocked.keys[i], ahead->at) &&
		    passed_add(&ahead->passed, &ahead->unblocked.keys[i]) == -1)
			return -1;
	return 0;
}
