/*
 * recheck_keys: at the start of a take, sort the passed keys into those that still
 * have to wait and those that were freed.  Each key costs a lookup or two.
 */

#include <stdlib.h>

#include "lib/queue/dir/journal/journal.h"
#include "inside.h"

int
key_is_free(struct txn *tx, const struct group *g,
    const struct queue_take *how, uint64_t key_hash)
{
	const struct key_row *row = key_cache_get_row(&tx->keys, g->view,
	    key_hash);

	if (row == NULL)
		return -1;
	if (row->parked != 0 || row->leader != 0)
		return 0;
	/* A stream may add to the messages of a key that it is taking. */
	return row->claimed == 0 || (row->marked && how->taker == QUEUE_STREAM);
}

int
recheck_later(struct ahead *a, const struct passed_key *key)
{
	if (key->due_ns != 0) {
		a->delayed_cnt++;
		if (a->next_due_ns == 0 || key->due_ns < a->next_due_ns)
			a->next_due_ns = key->due_ns;
	}
	return passed_add(&a->passed, key);
}

/* Drop what lies before `from`.  Returns whether anything is left. */
static bool
clip_key(struct passed_key *key, struct wal_mark from)
{
	if (key->seq < from.seq) {
		key->seq = from.seq;
		key->pos = from.pos;
		key->due_ns = 0;
	}
	return key->seq <= key->last_seq;
}

/* The index does not know that the keys of a deferred claim are busy. */
static int
pass_deferred_claim(struct txn *tx, struct ahead *a,
    const struct deferred_claim *claim)
{
	struct claimed_range row;
	struct record r;

	if (journal_read_deferred(tx, claim, &r) == -1)
		return -1;
	for (size_t i = 0; record_get_row(&r, i, &row, sizeof(row)); i++) {
		struct passed_key key = { .key_hash = row.key_hash,
		    .pos = row.pos };

		if (!part_has_key(a->part, a->parts, row.key_hash))
			continue;
		for (uint64_t n = 0; n < row.count; n++) {
			key.seq = key.last_seq = row.start + n;
			if (passed_add(&a->passed, &key) == -1)
				return -1;
		}
	}
	return 0;
}

/* Is the key's first message still delayed?  It may be kicked or cancelled. */
static int
is_still_delayed(struct txn *tx, const struct group *g, struct passed_key *key)
{
	struct scanned s = { .e = { .seq = key->seq, .due_ns = key->due_ns } };
	struct now now = due_now(tx->disk);
	struct range done;
	int got;

	key->due_ns = 0;
	if (scan_apply_note(tx, g, &s) == -1 ||
	    (got = done_find(tx, g->no, key->seq, &done)) == -1)
		return -1;
	if (got == 1 || due_passed(&now, s.e.due_ns))
		return 0;
	key->due_ns = s.e.due_ns;
	return 1;
}

static int
has_to_wait(struct txn *tx, const struct group *g, const struct ahead *a,
    const struct queue_take *how, struct passed_key *key)
{
	struct claim_row claim;
	int got;

	if (key->due_ns != 0 && (got = is_still_delayed(tx, g, key)) != 0)
		return got;
	if (passed_find(&a->passed, key->key_hash, key->seq) != NULL)
		return 1;
	if (key->key_hash == 0)
		return claim_find_covering(tx, g->no, key->seq, &claim);
	got = key_is_free(tx, g, how, key->key_hash);
	return got == -1 ? -1 : !got;
}

static int
compare_keys(const void *left, const void *right)
{
	const struct passed_key *x = left, *y = right;

	return (x->seq > y->seq) - (x->seq < y->seq);
}

/* Move the keys that still have to wait from a->freed back to a->passed. */
static int
sort_keys(struct txn *tx, const struct group *g, struct ahead *a,
    const struct queue_take *how)
{
	struct passed_key *keys = a->freed.keys;
	size_t cnt = a->freed.cnt;

	/* From here on it is only an array. */
	passed_clear(&a->freed);
	for (size_t i = 0; i < cnt; i++) {
		struct passed_key key = keys[i];
		int waits;

		if ((key.claim_no != 0 && key.claim_no == a->acked_claim) ||
		    !clip_key(&key, a->at))
			continue;
		key.claim_no = 0;
		if ((waits = has_to_wait(tx, g, a, how, &key)) == -1)
			return -1;
		if (waits == 0)
			keys[a->freed_cnt++] = key;
		else if (recheck_later(a, &key) == -1)
			return -1;
	}
	if (a->freed_cnt > 1)
		qsort(keys, a->freed_cnt, sizeof(*keys), compare_keys);
	return 0;
}

int
recheck_keys(struct txn *tx, const struct group *g, struct ahead *a,
    const struct queue_take *how)
{
	struct passed_keys empty;

	passed_clear(&a->freed);
	empty = a->freed;
	a->freed = a->passed;
	a->passed = empty;
	for (size_t i = 0; i < tx->deferred_cnt; i++)
		if (tx->deferred[i].group == g->no &&
		    pass_deferred_claim(tx, a, &tx->deferred[i]) == -1)
			return -1;
	return sort_keys(tx, g, a, how);
}

int
recheck_keep_unread(struct ahead *a)
{
	for (size_t i = 0; i < a->freed_cnt; i++)
		if (clip_key(&a->freed.keys[i], a->at) &&
		    passed_add(&a->passed, &a->freed.keys[i]) == -1)
			return -1;
	return 0;
}
