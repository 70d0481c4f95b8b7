/*
 * journal: records of what consumers and administrators do: built,
 * appended as one batch, applied; and applied again by who finds an index
 * that has not seen them.
 *
 * A damaged batch is stepped over: what it said is forgotten, and messages may
 * be delivered again.
 */

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "record.h"

#define REDO_STEP	256	/* batches a transaction */

int
journal_add(struct queue *q, const struct record *r)
{
	static const unsigned char header[WAL_BATCH_SIZE];	/* the log's */
	struct buf *batch = &q->rec;

	if ((batch->len == 0 && buf_put(batch, header, sizeof(header)) == -1) ||
	    record_encode(batch, r) == -1)
		return -1;
	q->rec_cnt++;
	return 0;
}

int
journal_add_back(struct queue *q, uint32_t group, uint64_t no, bool uncounted,
    uint64_t due_ns, uint64_t start)
{
	struct record back = { .type = J_BACK, .group = group,
		.back = { no, uncounted, due_ns },
		.rows = &start, .rows_cnt = 1 };

	return journal_add(q, &back);
}

bool
journal_pending(const struct queue *q)
{
	return q->rec_cnt > 0;
}

void
journal_discard(struct queue *q)
{
	q->rec.len = 0;
	q->rec_cnt = 0;
}

static int
apply_batch(struct queue *q, const unsigned char *p, size_t len, bool viewed)
{
	struct record r;
	size_t size;

	for (; (size = record_decode(p, len, &r)) > 0; p += size, len -= size)
		if (apply_record(q, &r, viewed) == -1)
			return -1;
	return 0;
}

static int
commit(struct queue *q, bool viewed)
{
	unsigned char *batch = q->rec.data;
	struct wal_place at;
	size_t len;
	int r;

	assert(q->lock.depth[LOCK_INDEX] > 0);
	if (!journal_pending(q))
		return 0;
	len = q->rec.len - WAL_BATCH_SIZE;
	r = wal_append(&q->journal, batch, len, q->rec_cnt, 0, &at);
	journal_discard(q);
	if (r == -1)
		return -1;
	/* The next sync must also report a loss of our earlier batches. */
	if (q->jrn_last.end != 0)
		at.lost_gen = q->jrn_last.lost_gen;
	q->jrn_last = at;
	/* The change stands even if the index cannot follow. */
	if (apply_batch(q, batch + WAL_BATCH_SIZE, len, viewed) == -1)
		index_broken(q);
	q->idx.root.applied = at.end;
	return 0;
}

int
journal_commit(struct queue *q)
{
	return commit(q, false);
}

int
journal_commit_taken(struct queue *q)
{
	return commit(q, true);
}

int
journal_write(struct queue *q, const struct record *r)
{
	return journal_add(q, r) == -1 ? -1 : journal_commit(q);
}

/* As journal_next, but *pos stays where something is damaged. */
static int
batch_at(struct queue *q, uint64_t *pos, uint64_t tail,
    const unsigned char **body, struct wal_batch *b)
{
	const unsigned char *p;
	uint64_t at = *pos;
	size_t avail;
	int got;

	got = wal_read(&q->jrn_rd, pos, tail, WAL_BATCH_SIZE, &p, &avail);
	if (got == -1)
		return -1;
	if (got == 0) {
		*pos = tail;
		return 0;
	}
	if (*pos != at)
		return 0;
	if (avail >= WAL_BATCH_SIZE &&
	    wal_batch_decode(&q->journal, at, p, b) == 0 &&
	    b->body_len <= tail - at - WAL_BATCH_SIZE) {
		got = wal_read(&q->jrn_rd, pos, tail, WAL_BATCH_SIZE +
		    (size_t)b->body_len, &p, &avail);
		if (got == -1)
			return -1;
		if (got == 1 && *pos == at && avail >= WAL_BATCH_SIZE +
		    (size_t)b->body_len && jrn_verify(&q->journal, p +
		    WAL_BATCH_SIZE, b, at) == 0) {
			*body = p + WAL_BATCH_SIZE;
			return 1;
		}
	}
	*pos = at;
	return 0;
}

int
journal_next(struct queue *q, uint64_t *pos, uint64_t tail,
    const unsigned char **body, struct wal_batch *b)
{
	uint64_t at = *pos;
	int got = batch_at(q, pos, tail, body, b);

	if (got == 0 && *pos == at && wal_doubt(&q->jrn_rd))
		got = batch_at(q, pos, tail, body, b);
	if (got == 0 && *pos == at)
		*pos += 8;
	return got;
}

int
journal_redo(struct queue *q)
{
	uint64_t tail = wal_tail(&q->journal);
	uint64_t pos = q->idx.root.applied;
	const unsigned char *body;
	struct wal_batch b;
	bool lost = false;
	int got, step = 0;

	if (pos > tail) {
		index_broken(q);
		return -1;
	}
	while (pos < tail) {
		got = journal_next(q, &pos, tail, &body, &b);
		if (got == -1)
			return -1;
		if (got == 0) {
			lost = true;
			continue;
		}
		if (apply_batch(q, body, b.body_len, false) == -1)
			return -1;
		pos += WAL_BATCH_SIZE + b.body_len;
		q->idx.root.applied = pos;
		if (++step == REDO_STEP) {
			step = 0;
			if (groups_commit(q) == -1 || groups_begin(q) == -1)
				return -1;
		}
	}
	q->idx.root.applied = tail;
	if (lost)
		queue_notice(q, QUEUE_WARNING_ONCE, "part of the journal is "
		    "lost or damaged; messages may be delivered again");
	return 0;
}
