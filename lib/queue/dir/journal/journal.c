/*
 * journal: records of what consumers and administrators do: built,
 * appended as one batch, applied; and applied again by a process that finds
 * an index that has not seen them.
 *
 * A damaged batch is stepped over: what it said is forgotten, and messages may
 * be delivered again.
 */

#include "journal.h"

#include <assert.h>

#include "lib/queue/dir/disk/msg_reader.h"

#define REDO_STEP	256	/* batches a transaction */

int
journal_add(struct txn *tx, const struct record *r)
{
	static const unsigned char header[WAL_BATCH_SIZE];	/* the log's */
	struct buf *batch = &tx->journal->batch;

	assert(disk_holds(tx->disk, LOCK_INDEX));
	if ((batch->len == 0 && buf_put(batch, header, sizeof(header)) == -1) ||
	    record_encode(batch, r) == -1)
		return -1;
	tx->journal->batch_cnt++;
	tx->journal->acks_cnt += r->type == J_ACK;
	return 0;
}

int
journal_add_back(struct txn *tx, uint32_t group, uint64_t no, bool uncounted,
    uint64_t due_ns, uint64_t start)
{
	const struct group *g = group_find(tx, group);
	struct claim_row c;
	uint64_t tries;
	int got = 0;

	if (due_ns == 0 && g != NULL && g->notes > 0 &&
	    (got = claim_find_covering(tx, group, start, &c)) == -1)
		return -1;
	/* Without tries or a time its note would go, and with it a kick. */
	if (got == 1 && c.count == 1 && c.tries == 0 &&
	    (uncounted || (c.flags & CLAIM_RUN) == 0)) {
		if (note_get(tx, g, start, &tries, &due_ns) == -1)
			return -1;
		uncounted = true;
	}
	struct record back = { .type = J_BACK, .group = group,
		.back = { no, uncounted, due_ns },
		.rows = &start, .rows_cnt = 1 };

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
apply_batch(struct txn *tx, const unsigned char *p, size_t len, bool viewed)
{
	struct record r;
	size_t size;

	for (; (size = record_decode(p, len, &r)) > 0; p += size, len -= size)
		if (apply_record(tx, &r, viewed) == -1)
			return -1;
	return 0;
}

int
journal_append(struct txn *tx)
{
	struct buf *batch = &tx->journal->batch;
	struct wal_place at;
	int r;

	assert(disk_holds(tx->disk, LOCK_INDEX));
	r = wal_append(&tx->disk->journal, batch->data,
	    batch->len - WAL_BATCH_SIZE, tx->journal->batch_cnt, 0, &at);
	if (r == 0 && tx->journal->staged_written != NULL)
		*tx->journal->staged_written = true;
	journal_discard(tx);
	tx->journal->refused = r == -1;
	if (r == -1)
		return -1;
	/* The next sync must also report a loss of our earlier batches. */
	if (tx->journal->unsynced.end != 0)
		at.lost_gen = tx->journal->unsynced.lost_gen;
	tx->journal->unsynced = at;
	tx->root->applied = at.end;
	return 0;
}

int
journal_stage(struct txn *tx, bool *written)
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
commit(struct txn *tx, bool viewed)
{
	const struct buf batch = tx->journal->batch;
	size_t skip = WAL_BATCH_SIZE + tx->journal->staged_len;

	if (!journal_has_pending(tx))
		return 0;
	/* Only a J_ACK may be applied twice, as deferred_claims.c requires. */
	if (tx->journal->acks_cnt < tx->journal->batch_cnt &&
	    journal_apply_deferred(tx) == -1)
		return -1;
	if (journal_append(tx) == -1)
		return -1;
	/* The change stands even if the index cannot follow. */
	if (apply_batch(tx, batch.data + skip, batch.len - skip, viewed) == -1)
		index_mark_broken(tx->index);
	return 0;
}

int
journal_commit(struct txn *tx)
{
	return commit(tx, false);
}

int
journal_commit_taken(struct txn *tx)
{
	return commit(tx, true);
}

int
journal_write(struct txn *tx, const struct record *r)
{
	return journal_add(tx, r) == -1 ? -1 : journal_commit(tx);
}

/* As journal_read_batch, but *pos stays where something is damaged. */
static int
batch_at(struct disk *disk, uint64_t *pos, uint64_t tail,
    const unsigned char **body, struct wal_batch *b)
{
	const unsigned char *p;
	uint64_t at = *pos;
	size_t avail;
	int got;

	got = wal_read(&disk->jrn_rd, pos, tail, WAL_BATCH_SIZE, &p, &avail);
	if (got == -1)
		return -1;
	if (got == 0) {
		*pos = tail;
		return 0;
	}
	if (*pos != at)
		return 0;
	if (avail >= WAL_BATCH_SIZE && wal_batch_decode(&disk->journal, at, p,
	    b) == 0 && b->body_len <= tail - at - WAL_BATCH_SIZE) {
		got = wal_read(&disk->jrn_rd, pos, tail,
		    WAL_BATCH_SIZE + (size_t)b->body_len, &p, &avail);
		if (got == -1)
			return -1;
		if (got == 1 && *pos == at && avail >= WAL_BATCH_SIZE +
		    (size_t)b->body_len && journal_verify_batch(&disk->journal,
		    p + WAL_BATCH_SIZE, b, at) == 0) {
			*body = p + WAL_BATCH_SIZE;
			return 1;
		}
	}
	*pos = at;
	return 0;
}

int
journal_read_batch(struct disk *disk, uint64_t *pos, uint64_t tail,
    const unsigned char **body, struct wal_batch *b)
{
	uint64_t at = *pos;
	int got = batch_at(disk, pos, tail, body, b);

	if (got == 0 && *pos == at && wal_prepare_reread(&disk->jrn_rd))
		got = batch_at(disk, pos, tail, body, b);
	if (got == 0 && *pos == at)
		*pos += 8;
	return got;
}

int
journal_read_deferred(struct txn *tx, const struct deferred_claim *claim,
    struct record *r)
{
	uint64_t pos = claim->pos, tail = wal_tail(&tx->disk->journal);
	const unsigned char *body;
	struct wal_batch b;
	int got = journal_read_batch(tx->disk, &pos, tail, &body, &b);

	if (got == 1 && record_decode(body, b.body_len, r) > 0 &&
	    r->type == J_CLAIM && r->claim.no == claim->no)
		return 0;
	if (got != -1)
		index_mark_broken(tx->index);
	return -1;
}

int
journal_apply_deferred(struct txn *tx)
{
	struct record r;

	for (size_t i = 0; i < tx->deferred_cnt; i++)
		if (journal_read_deferred(tx, &tx->deferred[i], &r) == -1 ||
		    apply_record(tx, &r, false) == -1)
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
	struct wal_batch b;
	bool lost = false;
	int got, step = 0;

	if (pos > tail) {
		index_mark_broken(tx->index);
		return -1;
	}
	if (pos < tail && journal_apply_deferred(tx) == -1)
		return -1;
	while (pos < tail) {
		got = journal_read_batch(tx->disk, &pos, tail, &body, &b);
		if (got == -1)
			return -1;
		if (got == 0) {
			lost = true;
			continue;
		}
		if (apply_batch(tx, body, b.body_len, false) == -1)
			return -1;
		pos += WAL_BATCH_SIZE + b.body_len;
		tx->root->applied = pos;
		if (++step == REDO_STEP) {
			step = 0;
			if (txn_commit(tx) == -1 || txn_begin(tx) == -1)
				return -1;
		}
	}
	tx->root->applied = tail;
	if (lost)
		files_warn(&tx->disk->files, QUEUE_WARNING_ONCE,
		    "part of the journal is lost or damaged; "
		    "messages may be delivered again");
	return 0;
}
