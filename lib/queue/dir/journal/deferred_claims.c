/*
 * deferred_claims: keep short-lived claims out of the index.
 *
 * Each claimed message with a key has rows of its own in the index, which a
 * streaming consumer would delete a few milliseconds later.  So such consumers
 * only journal their claims, and list them in the entry T_DEFERRED.  Other
 * streaming consumers read the busy keys from the journal.  Any other
 * transaction first applies the claims.  Large batches of commands are deferred
 * too; see verbs/bulk_take.h.
 *
 * Older releases do not know the list.  For their sake, the stored
 * root->applied stays at the oldest deferred claim, as if its writer had been
 * killed.  They apply all records from there on, which invalidates the list.
 * Those records are only deferred claims and acknowledgements, so it does no
 * harm that the index already shows some of their messages as finished.
 */

#include <assert.h>
#include <string.h>

#include "journal.h"

/*
 * The entry T_DEFERRED has the position of the oldest deferred claim, and the
 * true values of root->applied and root->next_claim.  Its tail is the list.
 */
enum { WORD_OLDEST_POS, WORD_APPLIED, WORD_NEXT_CLAIM, DEFERRED_WORDS };

int
defer_load(struct txn *tx)
{
	struct ikey key;
	struct ival value;
	int got;

	tx->deferred_end = tx->root->applied;
	if (tx->root->applied == wal_tail(&tx->disk->journal))
		return 0;
	ikey_init(&key, T_DEFERRED);
	if ((got = index_get(tx->index, &key, &value)) != 1)
		return got;
	/* The list is stale if a process has applied its claims since. */
	if (value.words[WORD_OLDEST_POS] != tx->root->applied ||
	    value.tail_len > sizeof(tx->deferred))
		return 0;
	memcpy(tx->deferred, value.tail, value.tail_len);
	tx->deferred_cnt = value.tail_len / sizeof(*tx->deferred);
	tx->deferred_end = tx->root->applied = value.words[WORD_APPLIED];
	tx->root->next_claim = value.words[WORD_NEXT_CLAIM];
	return 0;
}

int
defer_save(struct txn *tx)
{
	uint64_t end = tx->root->applied, next_claim = tx->root->next_claim;
	struct ikey key;
	struct ival value;

	if (tx->deferred_cnt == 0)
		return 0;
	tx->root->applied = tx->deferred[0].pos;
	/*
	 * An old version (commit 4c5dfa6) marks the keys of a replayed claim as
	 * busy only if the claim's number is new.
	 */
	tx->root->next_claim = tx->deferred[0].no;
	if (end == tx->deferred_end)	/* The list has not changed. */
		return 0;
	ikey_init(&key, T_DEFERRED);
	value.words_cnt = DEFERRED_WORDS;
	value.words[WORD_OLDEST_POS] = tx->root->applied;
	value.words[WORD_APPLIED] = end;
	value.words[WORD_NEXT_CLAIM] = next_claim;
	value.tail_len = tx->deferred_cnt * sizeof(*tx->deferred);
	memcpy(value.tail, tx->deferred, value.tail_len);
	return index_put(tx->index, &key, &value);
}

bool
defer_is_possible(const struct txn *tx, const struct record *claim)
{
	/*
	 * A claim of one row is cheap to index, unless that would force other
	 * deferred claims into the index as well.
	 */
	if (claim->rows_cnt < 2 && tx->deferred_cnt == 0)
		return false;
	return (claim->claim.flags & ~(uint64_t)CLAIM_RUN) == 0 &&
	    tx->journal->batch_cnt == 1 && tx->deferred_cnt < DEFERRED_MAX;
}

int
defer_claim(struct txn *tx, const struct record *claim, struct mono expected_by)
{
	struct deferred_claim entry = { .no = claim->claim.no,
		.holder = claim->claim.holder, .group = claim->group,
		.expected_by = expected_by };
	const struct claimed_range *rows = claim->rows;

	assert(tx->journal->batch_cnt == 1);
	if (journal_write_unapplied(tx) == -1)
		return -1;
	entry.pos = tx->journal->unsynced.pos;
	for (size_t i = 0; i < claim->rows_cnt; i++)
		entry.messages += rows[i].count;
	tx->deferred[tx->deferred_cnt++] = entry;
	tx->root->next_claim = entry.no + 1;
	return 0;
}

bool
defer_forget(struct txn *tx, uint64_t claim_no)
{
	for (size_t i = 0; i < tx->deferred_cnt; i++) {
		if (tx->deferred[i].no != claim_no)
			continue;
		tx->deferred_cnt--;
		memmove(&tx->deferred[i], &tx->deferred[i + 1],
		    (tx->deferred_cnt - i) * sizeof(*tx->deferred));
		return true;
	}
	return false;
}

uint64_t
defer_count_messages(const struct txn *tx, uint32_t group_no)
{
	uint64_t messages = 0;

	for (size_t i = 0; i < tx->deferred_cnt; i++)
		if (tx->deferred[i].group == group_no)
			messages += tx->deferred[i].messages;
	return messages;
}
