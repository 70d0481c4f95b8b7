/*
 * sample_keys: guess from a few messages whether another stream's claim has the keys
 * that we would need next.
 */

#include "lib/queue/dir/journal/journal.h"
#include "ahead.h"

#define SAMPLE	32U	/* This many messages after the claim are read. */

/* Get the keys of our part among the next messages; returns how many, or -1. */
static int
sample_keys(struct disk *disk, struct wal_mark at, const struct queue_take *how,
    uint64_t hashes[SAMPLE])
{
	struct scanned s;
	int cnt = 0, got = ITEM_NONE;

	for (unsigned int i = 0; i < SAMPLE &&
	    (got = scan_read(disk, at, &s)) == ITEM_MESSAGE; i++) {
		if (s.e.key_hash != 0 &&
		    part_has_key(how->part, how->parts, s.e.key_hash))
			hashes[cnt++] = s.e.key_hash;
		at = (struct wal_mark){ s.e.end, s.e.seq + 1 };
	}
	return got == -1 ? -1 : cnt;
}

int
ahead_is_blocked_by(struct txn *tx, const struct deferred_claim *claim,
    const struct queue_take *how)
{
	uint64_t hashes[SAMPLE];
	struct claimed_range row;
	struct record r;
	int cnt;

	if (journal_read_deferred(tx, claim, &r) == -1)
		return -1;
	if (!record_get_row(&r, r.rows_cnt - 1, &row, sizeof(row)) ||
	    !part_has_key(how->part, how->parts, row.key_hash))
		return 0;
	cnt = sample_keys(tx->disk, (struct wal_mark){ row.end, row.start },
	    how, hashes);
	if (cnt <= 0)
		return cnt;
	for (size_t i = 0; record_get_row(&r, i, &row, sizeof(row)); i++)
		for (int k = 0; k < cnt; k++)
			if (hashes[k] == row.key_hash)
				return 1;
	return 0;
}
