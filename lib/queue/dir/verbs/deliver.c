/*
 * deliver: hand out the messages of a claim, with no lock held.
 *
 * A take has usually just read them to learn their keys and times, and has kept
 * copies.  Otherwise they are read from the log.
 */

#include "lib/queue/dir/disk/due.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "verbs.h"

#define GAP_MAX		4096U	/* bytes that cost less than a read of their own */
#define COPIES_MAX	(6U << 20)	/* bytes; enough for any stream */

void
copies_add(struct copies *copies, const struct scanned *s)
{
	size_t len = s->e.end - s->e.pos;

	if (copies->bytes.len + len <= COPIES_MAX &&
	    buf_put(&copies->bytes, s->record, len) == 0)
		copies->cnt += s->e.count;
}

void
copies_clear(struct copies *copies)
{
	copies->extents = NULL;
	copies->cnt = copies->bytes.len = copies->delivered_len = 0;
}

/* As dir_claim_next().  The copies are in the order of the extents. */
static int
next_copy(struct queue *q, struct queue_claim *c, struct queue_message *m)
{
	struct copies *copies = &q->taker.copies;
	const struct queue_extent *x = &c->extents[c->at];
	size_t at = copies->delivered_len;

	if (at == copies->bytes.len) {
		c->at = c->extents_cnt;
		return 0;
	}
	/* The take has checked each record that it copied. */
	copies->delivered_len += msg_read(copies->bytes.data + at, m);
	if (m->seq >= x->seq + x->count)
		x = &c->extents[++c->at];
	c->at_seq = m->seq + 1;
	c->at_pos = x->pos;
	m->attempt = x->attempt;
	if (m->due_ns != 0)
		m->due_ns = due_limit_to_now(&q->disk, m->due_ns);
	return 1;
}

/* How far to read at once: to the end of the extents that lie close together. */
static uint64_t
read_limit(struct queue_claim *c)
{
	const struct queue_extent *x = c->extents;

	if (c->near < c->at)
		c->near = c->at;
	while (c->near + 1 < c->extents_cnt &&
	    x[c->near + 1].pos - x[c->near].end <= GAP_MAX)
		c->near++;
	return x[c->near].end;
}

/* If this were inlined, next_copy() would pay for its stack frame. */
static __attribute__((noinline)) int
next_from_log(struct queue *q, struct queue_claim *c, struct queue_message *m)
{
	const struct queue_extent *x;
	struct wal_batch b;
	struct msg_head h;
	int got;

	while (c->at < c->extents_cnt) {
		x = &c->extents[c->at];
		if (c->at_seq < x->seq) {
			c->at_seq = x->seq;
			c->at_pos = x->pos;
		}
		if (c->at_pos >= x->end)
			got = ITEM_NONE;
		else
			got = msg_read_item(&q->disk.data_rd, &c->at_pos,
			    read_limit(c), &b, &h, m);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE || (got == ITEM_MESSAGE &&
		    h.seq >= x->seq + x->count)) {
			msg_note_damaged(&q->disk, c->at_seq,
			    x->seq + x->count);
			c->at_seq = x->seq + x->count;
			c->at_pos = x->end;
			c->at++;
		} else if (got == ITEM_BATCH) {
			c->at_pos += WAL_BATCH_SIZE;
		} else if (got == ITEM_MESSAGE) {
			c->at_pos += h.size;
			if (h.seq < c->at_seq)
				continue;
			msg_note_damaged(&q->disk, c->at_seq, h.seq);
			c->at_seq = h.seq + 1;
			m->attempt = x->attempt;
			m->due_ns = due_limit_to_now(&q->disk, m->due_ns);
			return 1;
		}
	}
	return 0;
}

int
dir_claim_next(struct queue *q, struct queue_claim *c,
    struct queue_message *m)
{
	if (c->at < c->extents_cnt && c->extents == q->taker.copies.extents)
		return next_copy(q, c, m);
	return next_from_log(q, c, m);
}

uint64_t
dir_skipped(struct queue *q, uint64_t *first)
{
	uint64_t cnt = q->disk.skipped;

	*first = q->disk.skipped_first;
	q->disk.skipped = 0;
	return cnt;
}
