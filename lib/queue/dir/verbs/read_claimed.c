/*
 * read_claimed: hand out the messages of a claim, with no lock held.
 *
 * A take has usually just read them to learn their keys and times, and has kept
 * copies.  Otherwise they are read from the log.
 */

#include "verbs.h"
#include "lib/queue/dir/disk/due_clock.h"
#include "lib/queue/dir/disk/msg_reader.h"

/* Reading across a gap of this many bytes is cheaper than a separate read. */
#define GAP_MAX		4096U
/* A take copies at most this many bytes, which is enough for any stream. */
#define COPIES_MAX	(6U << 20)

void
copies_add_messages(struct copies *copies, const struct scanned *scanned)
{
	size_t len = scanned->e.end - scanned->e.pos;

	if (copies->bytes.len + len <= COPIES_MAX &&
	    buf_put(&copies->bytes, scanned->record, len) == 0)
		copies->cnt += scanned->e.count;
}

void
copies_clear(struct copies *copies)
{
	copies->extents = NULL;
	copies->cnt = copies->bytes.len = copies->delivered_len = 0;
}

/*
 * Deliver the next copied message.  The copies are in the order of the extents.
 */
static int
read_next_cached_message(struct queue *q, struct queue_claim *claim,
    struct queue_message *message)
{
	struct copies *copies = &q->taker.copies;
	const struct queue_extent *extent = &claim->extents[claim->at];
	size_t at = copies->delivered_len;

	if (at == copies->bytes.len) {
		claim->at = claim->extents_cnt;
		return 0;
	}
	/* The take has checked each record that it copied. */
	copies->delivered_len += msg_read(copies->bytes.data + at, message);
	if (message->seq >= extent->seq + extent->count)
		extent = &claim->extents[++claim->at];
	claim->at_seq = message->seq + 1;
	claim->at_pos = extent->pos;
	message->attempt = extent->attempt;
	if (message->due_ns != 0)
		message->due_ns = due_limit_to_now(&q->disk, message->due_ns);
	return 1;
}

/*
 * Return the end of the next extents that are close enough to be read at once.
 */
static uint64_t
find_end_of_nearby_extents(struct queue_claim *claim)
{
	const struct queue_extent *extents = claim->extents;

	if (claim->near < claim->at)
		claim->near = claim->at;
	while (claim->near + 1 < claim->extents_cnt &&
	    extents[claim->near + 1].pos - extents[claim->near].end <= GAP_MAX)
		claim->near++;
	return extents[claim->near].end;
}

/*
 * If this were inlined, read_next_cached_message() would pay for its stack
 * frame.
 */
static __attribute__((noinline)) int
read_next_from_log(struct queue *q, struct queue_claim *claim,
    struct queue_message *message)
{
	const struct queue_extent *extent;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	while (claim->at < claim->extents_cnt) {
		extent = &claim->extents[claim->at];
		if (claim->at_seq < extent->seq) {
			claim->at_seq = extent->seq;
			claim->at_pos = extent->pos;
		}
		if (claim->at_pos >= extent->end)
			got = ITEM_NONE;
		else
			got = msg_read_item(&q->disk.data_rd, &claim->at_pos,
			    find_end_of_nearby_extents(claim),
			    &batch, &head, message);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE || (got == ITEM_MESSAGE &&
		    head.seq >= extent->seq + extent->count)) {
			msg_count_as_damaged(&q->disk, claim->at_seq,
			    extent->seq + extent->count);
			claim->at_seq = extent->seq + extent->count;
			claim->at_pos = extent->end;
			claim->at++;
		} else if (got == ITEM_BATCH) {
			claim->at_pos += WAL_BATCH_SIZE;
		} else if (got == ITEM_MESSAGE) {
			claim->at_pos += head.size;
			if (head.seq < claim->at_seq)
				continue;
			msg_count_as_damaged(&q->disk, claim->at_seq, head.seq);
			claim->at_seq = head.seq + 1;
			message->attempt = extent->attempt;
			message->due_ns = due_limit_to_now(&q->disk,
			    message->due_ns);
			return 1;
		}
	}
	return 0;
}

int
dir_claim_next(struct queue *q, struct queue_claim *claim,
    struct queue_message *message)
{
	if (claim->at < claim->extents_cnt &&
	    claim->extents == q->taker.copies.extents)
		return read_next_cached_message(q, claim, message);
	return read_next_from_log(q, claim, message);
}

uint64_t
dir_count_skipped(struct queue *q, uint64_t *first)
{
	uint64_t cnt = q->disk.skipped;

	*first = q->disk.skipped_first;
	q->disk.skipped = 0;
	return cnt;
}
