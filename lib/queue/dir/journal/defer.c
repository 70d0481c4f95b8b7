/*
 * defer: claims that never reach the index.
 *
 * In a claim, each message with a key has rows of its own in the index, and a stream
 * consumer deletes them a few milliseconds later.  So it only journals the claim, as
 * if it had been killed before the index's commit.  Any other transaction, of any
 * release, begins by applying the claim.  If none came before the acknowledgement,
 * the two records amount to one finished range.
 */

#include "journal.h"

/* Do the rows follow each other without a gap? */
static bool
one_range(const struct record *claim, struct deferred *d)
{
	const struct claimed *rows = claim->rows;

	d->range.start = d->range.end = rows[0].start;
	for (size_t i = 0; i < claim->rows_cnt; i++) {
		if (rows[i].start != d->range.end)
			return false;
		d->range.end += rows[i].count;
		d->range.end_pos = rows[i].end;
		d->bytes += rows[i].end - rows[i].pos;
	}
	return true;
}

int
defer_claim(struct txn *tx, const struct record *claim)
{
	struct deferred d = { .no = claim->claim.no, .group = claim->group,
		.applied = tx->root->applied,
		.losses = wal_losses(&tx->disk->journal) };

	/* With an unchanged index, all of the messages lie after its cursor. */
	if (claim->claim.flags != 0 || claim->rows_cnt < 2 ||
	    index_changed(tx->index) || !one_range(claim, &d))
		return 0;
	if (journal_append(tx) == -1)
		return -1;
	d.end = tx->root->applied;
	tx->journal->deferred = d;
	return 1;
}

int
defer_end(struct txn *tx, uint64_t acked_no)
{
	const struct deferred d = tx->journal->deferred;
	struct acked all = { d.range.start, d.range.end - d.range.start,
		d.range.end_pos };
	struct record ack = { .type = J_ACK, .group = d.group, .claim_no = d.no,
		.rows = &all, .rows_cnt = 1 };
	struct group *g = group_any(tx, d.group);

	tx->journal->deferred.no = 0;
	if (d.no == 0 || d.no != acked_no || g == NULL ||
	    tx->root->applied != d.applied ||
	    wal_tail(&tx->disk->journal) != d.end ||
	    wal_losses(&tx->disk->journal) != d.losses ||
	    wal_losses(&tx->disk->log) != tx->root->lost_gen)
		return 0;
	tx->root->next_claim = d.no + 1;
	if (apply_finished(tx, g, &d.range, d.bytes) == -1 ||
	    journal_add(tx, &ack) == -1 || journal_append(tx) == -1)
		return -1;
	return 1;
}
