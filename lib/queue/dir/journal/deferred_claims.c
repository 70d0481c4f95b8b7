/*
 * deferred_claims: claims that never reach the index.
 *
 * In a claim, each message with a key has rows of its own in the index, and a
 * stream deletes them a few milliseconds later.  So streams only journal their
 * claims, and list them in the entry T_DEFERRED.  Other streams read the busy
 * keys from the journal.  Any other transaction first applies the claims.
 * Large batches of commands are deferred, too; see verbs/bulk_take.h.
 *
 * Released programs do not know the list.  For them, the stored root->applied
 * stays at the oldest deferred claim, as if its writer had been killed.  They
 * apply all records from there on, and that makes the list void.  Those records
 * are only deferred claims and acknowledgements, so it does no harm that the
 * index already shows some of their messages as finished.
 */

#include <assert.h>
#include <string.h>

#include "journal.h"

int
defer_load(struct txn *tx)
{
	struct ikey k;
	struct ival v;
	int got;

	tx->deferred_end = tx->root->applied;
	if (tx->root->applied == wal_tail(&tx->disk->journal))
		return 0;
	ikey_init(&k, T_DEFERRED);
	if ((got = index_get(tx->index, &k, &v)) != 1)
		return got;
	if (v.words[0] != tx->root->applied ||
	    v.tail_len > sizeof(tx->deferred))
		return 0;
	memcpy(tx->deferred, v.tail, v.tail_len);
	tx->deferred_cnt = v.tail_len / sizeof(*tx->deferred);
	tx->deferred_end = tx->root->applied = v.words[1];
	tx->root->next_claim = v.words[2];
	return 0;
}

int
defer_save(struct txn *tx)
{
	uint64_t end = tx->root->applied, next_claim = tx->root->next_claim;
	struct ikey k;
	struct ival v;

	if (tx->deferred_cnt == 0)
		return 0;
	tx->root->applied = tx->deferred[0].pos;
	/* 4c5dfa6 marks a claim's keys as busy only if its number is new. */
	tx->root->next_claim = tx->deferred[0].no;
	if (end == tx->deferred_end)	/* The list has not changed. */
		return 0;
	ikey_init(&k, T_DEFERRED);
	v.words_cnt = 3;
	v.words[0] = tx->root->applied;
	v.words[1] = end;
	v.words[2] = next_claim;
	v.tail_len = tx->deferred_cnt * sizeof(*tx->deferred);
	memcpy(v.tail, tx->deferred, v.tail_len);
	return index_put(tx->index, &k, &v);
}

bool
defer_is_possible(const struct txn *tx, const struct record *claim)
{
	/* One row is cheap, unless it brings the other claims with it. */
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
	if (journal_append(tx) == -1)
		return -1;
	entry.pos = tx->journal->unsynced.pos;
	for (size_t i = 0; i < claim->rows_cnt; i++)
		entry.messages += rows[i].count;
	tx->deferred[tx->deferred_cnt++] = entry;
	tx->root->next_claim = entry.no + 1;
	return 0;
}

bool
defer_forget(struct txn *tx, uint64_t no)
{
	for (size_t i = 0; i < tx->deferred_cnt; i++) {
		if (tx->deferred[i].no != no)
			continue;
		tx->deferred_cnt--;
		memmove(&tx->deferred[i], &tx->deferred[i + 1],
		    (tx->deferred_cnt - i) * sizeof(*tx->deferred));
		return true;
	}
	return false;
}

uint64_t
defer_count_messages(const struct txn *tx, uint32_t group)
{
	uint64_t messages = 0;

	for (size_t i = 0; i < tx->deferred_cnt; i++)
		if (tx->deferred[i].group == group)
			messages += tx->deferred[i].messages;
	return messages;
}
