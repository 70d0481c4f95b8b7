/*
 * journal: collect records into a batch, append it, and apply it to the index.
 * A process that finds the index out of date replays the missing batches.
 *
 * A replay skips damaged batches, so messages may be delivered again.
 */

#include "journal.h"

#include <assert.h>

#include "lib/queue/dir/disk/msg_reader.h"

/* A replay commits the index each time it has applied this many batches. */
#define REDO_STEP	256
#define BATCH_ALIGNMENT	8

int
journal_add(struct txn *tx, const struct record *record)
{
	/* wal_append() fills in this blank header later. */
	static const unsigned char header[WAL_BATCH_SIZE];
	struct buf *batch = &tx->journal->batch;

	assert(disk_holds_lock(tx->disk, LOCK_INDEX));
	if ((batch->len == 0 && buf_put(batch, header, sizeof(header)) == -1) ||
	    record_encode(batch, record) == -1)
		return -1;
	tx->journal->batch_cnt++;
	tx->journal->acks_cnt += record->type == J_ACK;
	return 0;
}

int
journal_add_give_back(struct txn *tx, uint32_t group_no, uint64_t claim_no,
    bool uncounted, uint64_t due_ns, uint64_t start)
{
	const struct group *group = group_find(tx, group_no);
	struct claim_row claim;
	uint64_t tries;
	int got = 0;

	if (due_ns == 0 && group != NULL && group->notes > 0 &&
	    (got = claim_find_covering(tx, group_no, start, &claim)) == -1)
		return -1;
	/*
	 * A message that is given back with no tries and no due time loses its
	 * note.  The note may record a `qctl kick`, so repeat its time.
	 */
	if (got == 1 && claim.count == 1 && claim.tries == 0 &&
	    (uncounted || (claim.flags & CLAIM_RUN) == 0)) {
		if (retry_note_get(tx, group, start, &tries, &due_ns) == -1)
			return -1;
		uncounted = true;
	}
	struct record back = { .type = J_BACK, .group = group_no,
	    .back = { claim_no, uncounted, due_ns }, .rows = &start,
	    .rows_cnt = 1 };

	return journal_add(tx, &back);
}

bool
journal_has_pending(const struct txn *tx)
{
	return tx->journal->batch_cnt > 0;
}

void
journal_discard(struct txn *tx)
{
	tx->journal->batch.len = 0;
	tx->journal->batch_cnt = tx->journal->acks_cnt = 0;
	tx->journal->staged_len = 0;
	tx->journal->staged_written = NULL;
}

static int
apply_batch(struct txn *tx, const unsigned char *bytes, size_t len,
    bool view_is_updated)
{
	struct record record;
	size_t size;

	for (; (size = record_decode(bytes, len, &record)) > 0;
	    bytes += size, len -= size)
		if (apply_record(tx, &record, view_is_updated) == -1)
			return -1;
	return 0;
}

int
journal_write_unapplied(struct txn *tx)
{
	struct buf *batch = &tx->journal->batch;
	struct wal_place place;
	int rc;

	assert(disk_holds_lock(tx->disk, LOCK_INDEX));
	rc = wal_append(&tx->disk->journal, batch->data,
	    batch->len - WAL_BATCH_SIZE, tx->journal->batch_cnt, 0, &place);
	if (rc == 0 && tx->journal->staged_written != NULL)
		*tx->journal->staged_written = true;
	journal_discard(tx);
	tx->journal->refused = rc == -1;
	if (rc == -1)
		return -1;
	/* The next sync must also report a loss of our earlier batches. */
	if (tx->journal->unsynced.end != 0)
		place.lost_gen = tx->journal->unsynced.lost_gen;
	tx->journal->unsynced = place;
	tx->root->applied = place.end;
	return 0;
}

int
journal_apply_unwritten(struct txn *tx, bool *written)
{
	struct journal *journal = tx->journal;

	if (!journal_has_pending(tx)) {
		*written = true;
		return 0;
	}
	assert(journal->staged_len == 0);
	journal->staged_len = journal->batch.len - WAL_BATCH_SIZE;
	journal->staged_written = written;
	return apply_batch(tx, journal->batch.data + WAL_BATCH_SIZE,
	    journal->staged_len, false);
}

static int
append_and_apply(struct txn *tx, bool view_is_updated)
{
	const struct buf batch = tx->journal->batch;
	size_t skip = WAL_BATCH_SIZE + tx->journal->staged_len;

	if (!journal_has_pending(tx))
		return 0;
	/*
	 * Older releases replay all records after a deferred claim, and only a
	 * J_ACK is safe to apply twice.  So other records end the deferral.
	 */
	if (tx->journal->acks_cnt < tx->journal->batch_cnt &&
	    journal_apply_deferred(tx) == -1)
		return -1;
	if (journal_write_unapplied(tx) == -1)
		return -1;
	/* The journal has the change, so only the index can still fail. */
	if (apply_batch(tx, batch.data + skip, batch.len - skip,
	    view_is_updated) == -1)
		index_mark_broken(tx->index);
	return 0;
}

int
journal_commit(struct txn *tx)
{
	return append_and_apply(tx, false);
}

int
journal_commit_claim(struct txn *tx)
{
	return append_and_apply(tx, true);
}

int
journal_add_and_commit(struct txn *tx, const struct record *record)
{
	return journal_add(tx, record) == -1 ? -1 : journal_commit(tx);
}

/* Work like journal_read_batch(), but leave *pos at a damaged batch. */
static int
try_read_batch(struct disk *disk, uint64_t *pos, uint64_t tail,
    const unsigned char **body, struct wal_batch *batch)
{
	const unsigned char *bytes;
	uint64_t start = *pos;
	size_t avail;
	int got;

	got = wal_read(&disk->jrn_rd, pos, tail, WAL_BATCH_SIZE, &bytes,
	    &avail);
	if (got == -1)
		return -1;
	if (got == 0) {
		*pos = tail;
		return 0;
	}
	if (*pos != start)
		return 0;
	if (avail >= WAL_BATCH_SIZE &&
	    wal_batch_decode(&disk->journal, start, bytes, batch) == 0 &&
	    batch->body_len <= tail - start - WAL_BATCH_SIZE) {
		got = wal_read(&disk->jrn_rd, pos, tail,
		    WAL_BATCH_SIZE + (size_t)batch->body_len, &bytes, &avail);
		if (got == -1)
			return -1;
		if (got == 1 && *pos == start &&
		    avail >= WAL_BATCH_SIZE + (size_t)batch->body_len &&
		    journal_verify_batch(&disk->journal, bytes + WAL_BATCH_SIZE,
		    batch, start) == 0) {
			*body = bytes + WAL_BATCH_SIZE;
			return 1;
		}
	}
	*pos = start;
	return 0;
}

int
journal_read_batch(struct disk *disk, uint64_t *pos, uint64_t tail,
    const unsigned char **body, struct wal_batch *batch)
{
	uint64_t start = *pos;
	int got = try_read_batch(disk, pos, tail, body, batch);

	if (got == 0 && *pos == start &&
	    wal_drop_cache_to_reread(&disk->jrn_rd))
		got = try_read_batch(disk, pos, tail, body, batch);
	if (got == 0 && *pos == start)
		*pos += BATCH_ALIGNMENT;
	return got;
}

int
journal_read_deferred(struct txn *tx, const struct deferred_claim *claim,
    struct record *record)
{
	uint64_t pos = claim->pos, tail = wal_tail(&tx->disk->journal);
	const unsigned char *body;
	struct wal_batch batch;
	int got = journal_read_batch(tx->disk, &pos, tail, &body, &batch);

	if (got == 1 && record_decode(body, batch.body_len, record) > 0 &&
	    record->type == J_CLAIM && record->claim.no == claim->no)
		return 0;
	if (got != -1)
		index_mark_broken(tx->index);
	return -1;
}

int
journal_apply_deferred(struct txn *tx)
{
	struct record record;

	for (size_t i = 0; i < tx->deferred_cnt; i++)
		if (journal_read_deferred(tx, &tx->deferred[i],
		    &record) == -1 || apply_record(tx, &record, false) == -1)
			return -1;
	tx->deferred_cnt = 0;
	return 0;
}

int
journal_redo(struct txn *tx)
{
	uint64_t tail = wal_tail(&tx->disk->journal);
	uint64_t pos = tx->root->applied;
	const unsigned char *body;
	struct wal_batch batch;
	bool met_damage = false;
	int got, applied_cnt = 0;

	if (pos > tail) {
		index_mark_broken(tx->index);
		return -1;
	}
	if (pos < tail && journal_apply_deferred(tx) == -1)
		return -1;
	while (pos < tail) {
		got = journal_read_batch(tx->disk, &pos, tail, &body, &batch);
		if (got == -1)
			return -1;
		if (got == 0) {
			met_damage = true;
			continue;
		}
		if (apply_batch(tx, body, batch.body_len, false) == -1)
			return -1;
		pos += WAL_BATCH_SIZE + batch.body_len;
		tx->root->applied = pos;
		if (++applied_cnt == REDO_STEP) {
			applied_cnt = 0;
			if (txn_commit(tx) == -1 || txn_begin(tx) == -1)
				return -1;
		}
	}
	tx->root->applied = tail;
	if (met_damage)
		files_warn(&tx->disk->files, QUEUE_WARNING_ONCE,
		    "part of the journal is lost or damaged; "
		    "messages may be delivered again");
	return 0;
}
