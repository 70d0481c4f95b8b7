/*
 * guess_key_conflict: guess from a few messages whether another consumer's
 * claim has the keys that we would need next.
 */

#include "ahead_cursor.h"
#include "lib/queue/dir/journal/journal.h"

/* The guess is based on this many messages after the claim. */
#define SAMPLE_SIZE	32U

/*
 * Collect the hashes of our part's keys among the next few messages.  Return
 * their number, or -1 on error.
 */
static int
sample_keys(struct disk *disk, struct wal_mark at, const struct queue_take *how,
    uint64_t hashes[SAMPLE_SIZE])
{
	struct scanned scanned;
	int cnt = 0, got = ITEM_NONE;

	for (unsigned int i = 0; i < SAMPLE_SIZE &&
	    (got = scan_read(disk, at, &scanned)) == ITEM_MESSAGE; i++) {
		if (scanned.e.key_hash != 0 &&
		    partition_has_key(how->part, how->parts,
		    scanned.e.key_hash))
			hashes[cnt++] = scanned.e.key_hash;
		at = (struct wal_mark){ scanned.e.end, scanned.e.seq + 1 };
	}
	return got == -1 ? -1 : cnt;
}

int
ahead_is_blocked_by(struct txn *tx, const struct deferred_claim *claim,
    const struct queue_take *how)
{
	uint64_t hashes[SAMPLE_SIZE];
	struct claimed_range row;
	struct record record;
	int cnt;

	if (journal_read_deferred(tx, claim, &record) == -1)
		return -1;
	if (!record_get_row(&record, record.rows_cnt - 1, &row, sizeof(row)) ||
	    !partition_has_key(how->part, how->parts, row.key_hash))
		return 0;
	cnt = sample_keys(tx->disk, (struct wal_mark){ row.end, row.start },
	    how, hashes);
	if (cnt <= 0)
		return cnt;
	for (size_t i = 0; record_get_row(&record, i, &row, sizeof(row)); i++)
		for (int k = 0; k < cnt; k++)
			if (hashes[k] == row.key_hash)
				return 1;
	return 0;
}
