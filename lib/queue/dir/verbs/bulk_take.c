/* bulk_take: see bulk_take.h. */

#include "bulk_take.h"

#include <sys/param.h>

#include "lib/base/array.h"
#include "lib/queue/dir/disk/holder.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/journal/journal.h"

#define LONG_SEGMENT	(8 * JOURNAL_SEGMENT)
#define AMPLE_SPACE	(UINT64_C(1) << 30)

/* Can only the log have the next messages, and is there room on the disk? */
static bool
is_simple_case(struct txn *tx, const struct taking *t)
{
	const struct group *g = t->g;

	/* Only choose_messages() waits for the commands of a dead consumer. */
	if (t->plan.order == TAKE_IN_ORDER && !t->taker->orphans_ended)
		return false;
	return g->ready + g->parked + g->waiting == 0 && g->notes == 0 &&
	    t->pace.interval_ns == 0 && !t->early &&
	    !index_is_in_memory(tx->index) && !fs_nearly_full(&tx->disk->files);
}

/* Move past a deferred claim.  0: it is no run that begins here; 1; -1. */
static int
skip_deferred(struct txn *tx, const struct deferred_claim *claim,
    struct wal_mark *at)
{
	struct claimed_range first, last;
	struct record r;

	if (journal_read_deferred(tx, claim, &r) == -1)
		return -1;
	/* Unlike ours, the claim of a stream may have gaps. */
	if (!holder_is_for_commands(claim->holder) ||
	    !record_get_row(&r, 0, &first, sizeof(first)) ||
	    !record_get_row(&r, r.rows_cnt - 1, &last, sizeof(last)) ||
	    first.start != at->seq)
		return 0;
	*at = (struct wal_mark){ .seq = last.start + 1, .pos = last.end };
	return 1;
}

/* Move past the messages that the index shows as finished or taken. */
static int
skip_indexed(struct txn *tx, uint32_t group, struct wal_mark *at)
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

/* Find the first waiting message.  0: a later one is taken or done; 1; -1. */
static int
find_untouched(struct txn *tx, const struct group *g, struct wal_mark *at)
{
	struct claim_row claim;
	struct range done;
	int got;

	*at = (struct wal_mark){ .seq = g->cursor_seq, .pos = g->cursor_pos };
	if (skip_indexed(tx, g->no, at) == -1)
		return -1;
	for (size_t i = 0; i < tx->deferred_cnt; i++) {
		if (tx->deferred[i].group != g->no)
			continue;
		got = skip_deferred(tx, &tx->deferred[i], at);
		if (got != 1)
			return got;
		if (skip_indexed(tx, g->no, at) == -1)
			return -1;
	}
	got = claim_next(tx, g->no, at->seq, &claim);
	if (got == 0)
		got = done_find_next(tx, g->no, at->seq, &done);
	return got == -1 ? -1 : !got;
}

/* Give each message of the run a row of its own. */
static int
add_rows(struct taking *t, const struct scanned *run)
{
	uint64_t pos = run->e.pos;

	for (uint64_t i = 0; i < run->e.count; i++) {
		const unsigned char *record = run->record + (pos - run->e.pos);
		size_t size = msg_size(le_get32(record + MSG_EXT),
		    le_get32(record + MSG_PAYLOAD));

		if (t->rows_cnt == t->rows_cap && array_room(&t->rows,
		    t->rows_cnt, &t->rows_cap, sizeof(*t->rows)) == -1)
			return -1;
		t->rows[t->rows_cnt++] = (struct claimed_range){
		    .start = run->e.seq + i, .count = 1, .pos = pos,
		    .end = pos + size };
		pos += size;
	}
	return 0;
}

/* Fill t->rows.  0: a message has a key or a delay, or is damaged; 1; -1. */
static int
read_rows(struct txn *tx, struct taking *t, struct wal_mark at)
{
	struct wal_mark end = wal_visible(&tx->disk->log);
	uint64_t most = MIN(t->left, CLAIM_ROWS_MAX), bytes = 0;

	while (t->rows_cnt < most && at.seq < end.seq) {
		struct queue_message m;
		struct wal_batch batch;
		struct msg_head head;
		struct scanned run;
		int item = ITEM_NONE;

		if (at.pos < end.pos)
			item = msg_read_item(&tx->disk->log_rd, &at.pos,
			    end.pos, &batch, &head, &m);
		if (item == -1)
			return -1;
		if (item == ITEM_BATCH) {
			at.pos += WAL_BATCH_SIZE;
			continue;
		}
		if (item != ITEM_MESSAGE || head.seq != at.seq ||
		    m.key != NULL || m.due_ns != 0)
			return 0;
		if (t->rows_cnt > 0 && bytes + head.size > t->bytes_left)
			break;
		run = (struct scanned){ .record = head.record, .e = {
		    .seq = at.seq, .count = 1, .pos = at.pos,
		    .end = at.pos + head.size } };
		msg_extend_run(&tx->disk->log_rd, &run.e, most - t->rows_cnt,
		    t->bytes_left - bytes);
		if (add_rows(t, &run) == -1)
			return -1;
		copies_add(&t->taker->copies, &run);
		bytes += run.e.end - run.e.pos;
		at.seq += run.e.count;
		at.pos = run.e.end;
	}
	return 1;
}

int
bulk_choose(struct txn *tx, struct taking *t)
{
	struct queue_claim *c = t->c;
	struct wal_mark first;
	int got;

	if (!is_simple_case(tx, t) || tx->deferred_cnt == DEFERRED_MAX)
		return 0;
	if (scan_skip_finished(tx, t->g) == -1)
		return -1;
	got = find_untouched(tx, t->g, &first);
	if (got == 1)
		got = read_rows(tx, t, first);
	if (got != 1) {
		t->rows_cnt = 0;
		copies_clear(&t->taker->copies);
	}
	if (t->rows_cnt == 0)
		return got;
	if (array_room(&c->extents, 0, &c->extents_cap,
	    sizeof(*c->extents)) == -1)
		return -1;
	c->extents[0] = (struct queue_extent){ .seq = first.seq,
	    .count = t->rows_cnt, .pos = t->rows[0].pos,
	    .end = t->rows[t->rows_cnt - 1].end, .attempt = 1 };
	c->extents_cnt = 1;
	c->messages = t->rows_cnt;
	return 1;
}

void
bulk_lengthen_journal(struct disk *disk, const struct taking *t)
{
	if (t->c->messages >= t->taker->tuning.lengthen_min &&
	    !fs_has_less_free(&disk->files, AMPLE_SPACE))
		wal_lengthen(&disk->journal, LONG_SEGMENT);
}
