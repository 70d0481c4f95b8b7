/* bulk_take: claim a run of plain messages straight from the log. */

#include "bulk_take.h"

#include <sys/param.h>

#include "lib/base/array.h"
#include "lib/queue/dir/disk/holder_liveness.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/journal/journal.h"

#define LONG_SEGMENT	(8 * JOURNAL_SEGMENT)
#define AMPLE_SPACE	(UINT64_C(1) << 30)

/*
 * A bulk take needs an index without waiting messages or retries, no limit on
 * the rate, and room on the disk.
 */
static bool
can_take_in_bulk(struct txn *tx, const struct taking *take)
{
	const struct group *group = take->group;

	/* Only choose_messages() waits for the commands of a dead consumer. */
	if (take->plan.order == TAKE_IN_ORDER && !take->taker->orphans_ended)
		return false;
	return group->ready + group->parked + group->waiting == 0 &&
	    group->notes == 0 && take->pace.interval_ns == 0 &&
	    !take->is_rate_limited && !index_is_in_memory(tx->index) &&
	    !fs_nearly_full(&tx->disk->files);
}

/*
 * Move *at past a deferred claim, and return 1.  Return 0 if the claim is not a
 * run of messages that begins at *at.
 */
static int
skip_deferred_claim(struct txn *tx, const struct deferred_claim *claim,
    struct wal_mark *at)
{
	struct claimed_range first, last;
	struct record record;

	if (journal_read_deferred(tx, claim, &record) == -1)
		return -1;
	/* Unlike a bulk claim, the claim of a stream may have gaps. */
	if (!holder_is_for_commands(claim->holder) ||
	    !record_get_row(&record, 0, &first, sizeof(first)) ||
	    !record_get_row(&record, record.rows_cnt - 1, &last,
	    sizeof(last)) || first.start != at->seq)
		return 0;
	*at = (struct wal_mark){ .seq = last.start + 1, .pos = last.end };
	return 1;
}

/* Move past the messages that the index shows as finished or taken. */
static int
skip_finished_and_taken(struct txn *tx, uint32_t group, struct wal_mark *at)
{
	struct claim_row claim;
	struct range done;
	int got;

	do {
		got = claim_find_covering(tx, group, at->seq, &claim);
		if (got == 1)
			done = (struct range){ claim.start,
			    claim.start + claim.count, claim.end };
		else if (got == 0)
			got = done_find(tx, group, at->seq, &done);
		if (got == 1) {
			at->seq = done.end;
			at->pos = MAX(at->pos, done.end_pos);
		}
	} while (got == 1);
	return got;
}

/*
 * Set *at to the first waiting message.  Return 1 if all later messages are
 * waiting too, and 0 if one of them may be taken or finished.
 */
static int
find_first_waiting(struct txn *tx, const struct group *group,
    struct wal_mark *at)
{
	struct claim_row claim;
	struct range done;
	int got;

	*at = (struct wal_mark){ .seq = group->cursor_seq,
	    .pos = group->cursor_pos };
	if (skip_finished_and_taken(tx, group->no, at) == -1)
		return -1;
	for (size_t i = 0; i < tx->deferred_cnt; i++) {
		if (tx->deferred[i].group != group->no)
			continue;
		got = skip_deferred_claim(tx, &tx->deferred[i], at);
		if (got != 1)
			return got;
		if (skip_finished_and_taken(tx, group->no, at) == -1)
			return -1;
	}
	got = claim_find_next(tx, group->no, at->seq, &claim);
	if (got == 0)
		got = done_find_next(tx, group->no, at->seq, &done);
	return got == -1 ? -1 : !got;
}

/* Give each message of the run a row of its own. */
static int
add_claim_row_per_message(struct taking *take, const struct scanned *run)
{
	uint64_t pos = run->e.pos;

	for (uint64_t i = 0; i < run->e.count; i++) {
		const unsigned char *record = run->record + (pos - run->e.pos);
		size_t size = msg_size(le_get32(record + MSG_EXT),
		    le_get32(record + MSG_PAYLOAD));

		if (take->rows_cnt == take->rows_cap && array_room(&take->rows,
		    take->rows_cnt, &take->rows_cap, sizeof(*take->rows)) == -1)
			return -1;
		take->rows[take->rows_cnt++] = (struct claimed_range){
		    .start = run->e.seq + i, .count = 1, .pos = pos,
		    .end = pos + size };
		pos += size;
	}
	return 0;
}

/*
 * Fill take->rows from the log, and return 1.  Return 0 if a message has a key
 * or a delay, or is damaged.
 */
static int
read_plain_messages(struct txn *tx, struct taking *take, struct wal_mark at)
{
	struct wal_mark end = wal_visible(&tx->disk->log);
	uint64_t max_rows = MIN(take->messages_left, CLAIM_ROWS_MAX), bytes = 0;

	while (take->rows_cnt < max_rows && at.seq < end.seq) {
		struct queue_message message;
		struct wal_batch batch;
		struct msg_head head;
		struct scanned run;
		int item = ITEM_NONE;

		if (at.pos < end.pos)
			item = msg_read_item(&tx->disk->log_rd, &at.pos,
			    end.pos, &batch, &head, &message);
		if (item == -1)
			return -1;
		if (item == ITEM_BATCH) {
			at.pos += WAL_BATCH_SIZE;
			continue;
		}
		if (item != ITEM_MESSAGE || head.seq != at.seq ||
		    message.key != NULL || message.due_ns != 0)
			return 0;
		if (take->rows_cnt > 0 && bytes + head.size > take->bytes_left)
			break;
		run = (struct scanned){ .record = head.record, .e = {
		    .seq = at.seq, .count = 1, .pos = at.pos,
		    .end = at.pos + head.size } };
		msg_extend_plain_range(&tx->disk->log_rd, &run.e,
		    max_rows - take->rows_cnt, take->bytes_left - bytes);
		if (add_claim_row_per_message(take, &run) == -1)
			return -1;
		copies_add_messages(&take->taker->copies, &run);
		bytes += run.e.end - run.e.pos;
		at.seq += run.e.count;
		at.pos = run.e.end;
	}
	return 1;
}

int
bulk_choose(struct txn *tx, struct taking *take)
{
	struct queue_claim *claim = take->claim;
	struct wal_mark first;
	int got;

	if (!can_take_in_bulk(tx, take) || tx->deferred_cnt == DEFERRED_MAX)
		return 0;
	if (scan_skip_finished(tx, take->group) == -1)
		return -1;
	got = find_first_waiting(tx, take->group, &first);
	if (got == 1)
		got = read_plain_messages(tx, take, first);
	if (got != 1) {
		take->rows_cnt = 0;
		copies_clear(&take->taker->copies);
	}
	if (take->rows_cnt == 0)
		return got;
	if (array_room(&claim->extents, 0, &claim->extents_cap,
	    sizeof(*claim->extents)) == -1)
		return -1;
	claim->extents[0] = (struct queue_extent){ .seq = first.seq,
	    .count = take->rows_cnt, .pos = take->rows[0].pos,
	    .end = take->rows[take->rows_cnt - 1].end, .attempt = 1 };
	claim->extents_cnt = 1;
	claim->messages = take->rows_cnt;
	return 1;
}

void
bulk_grow_journal_segment(struct disk *disk, const struct taking *take)
{
	if (take->claim->messages >= take->taker->tuning.lengthen_min &&
	    !fs_has_less_free(&disk->files, AMPLE_SPACE))
		wal_raise_segment_limit(&disk->journal, LONG_SEGMENT);
}
