/*
 * settle: acknowledge taken messages, put them back, or make them dead letters.
 *
 * Each row of the claim is checked under the index lock.  If an administrator
 * has fenced a row, it is only released, and the caller gets ESTALE.
 */

#include "settle.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/array.h"
#include "lib/queue/dir/disk/holder_liveness.h"
#include "lib/queue/dir/journal/journal.h"
#include "lib/queue/dir/journal/scan_log.h"

/* A dead letter keeps this many bytes of its reason. */
#define REASON_MAX	31U

/* --- records ------------------------------------------------------------- */

/* The rows that have been collected for one J_ACK record. */
struct acks {
	struct acked_range *rows;
	size_t cnt, cap;
};

static int
collect_ack(struct acks *acks, uint64_t start, uint64_t end, uint64_t end_pos)
{
	const struct acked_range *last = acks->cnt > 0 ?
	    &acks->rows[acks->cnt - 1] : NULL;

	if (last != NULL && last->start + last->count == start)
		/* Merge adjacent ranges into one row. */
		start = acks->rows[--acks->cnt].start;
	else if (array_room(&acks->rows, acks->cnt, &acks->cap,
	    sizeof(*acks->rows)) == -1)
		return -1;
	acks->rows[acks->cnt++] = (struct acked_range){ start, end - start,
	    end_pos };
	return 0;
}

/* Move the collected rows, if there are any, into a journal record. */
static int
add_ack_record(struct txn *tx, uint32_t group, uint64_t claim_no,
    struct acks *acks)
{
	struct record ack = { .type = J_ACK, .group = group,
	    .claim_no = claim_no, .rows = acks->rows, .rows_cnt = acks->cnt };

	acks->cnt = 0;
	return ack.rows_cnt == 0 ? 0 : journal_add(tx, &ack);
}

static int
add_dead_record(struct txn *tx, uint32_t group, const struct claim_row *claim,
    const struct queue_disposition *disposition)
{
	const char *reason = disposition->reason != NULL ? disposition->reason :
	    "";
	const unsigned char *output = disposition->output;
	/* Giving up on a leased message counts as a try, too. */
	bool tried = claim_has_command(claim) ||
	    (claim->flags & CLAIM_LEASE) != 0;
	uint64_t tries = claim->tries + tried;
	struct dead_row row = { .pos = claim->pos, .end = claim->end,
	    .key_hash = claim->key_hash, .tries = tries,
	    .died_ns = (uint64_t)wall_now_ns(),
	    .status = (uint64_t)(int64_t)disposition->status };
	size_t len = disposition->output_len,
	    reason_len = strnlen(reason, REASON_MAX);
	char text[REASON_MAX + 1 + QUEUE_OUTPUT_MAX];

	if (len > QUEUE_OUTPUT_MAX) {
		output += len - QUEUE_OUTPUT_MAX;
		len = QUEUE_OUTPUT_MAX;
	}
	memcpy(text, reason, reason_len);
	text[reason_len] = '\0';
	if (len > 0)
		memcpy(text + reason_len + 1, output, len);
	return journal_add(tx, &(struct record){ .type = J_DEAD, .group = group,
	    .dead = { claim->start, row }, .text = text,
	    .text_len = reason_len + 1 + len });
}

int
settle_find_claim_row(struct txn *tx, uint32_t group, uint64_t claim_no,
    uint64_t seq, struct claim_row *claim)
{
	int got = claim_find_covering(tx, group, seq, claim);

	if (got != 1)
		return got;
	if (claim->no != claim_no || claim->start != seq)
		return ROW_GONE;
	return claim->flags & CLAIM_FENCED ? ROW_FENCED : ROW_HELD;
}

/* --- streams ------------------------------------------------------------- */

struct stream_settlement {
	struct queue_claim *claim;
	uint64_t end;
	bool acks_all;
	bool stale;
	/* qpop -m has acknowledged messages that it then did not deliver. */
	bool needs_unack;
};

/* Count the messages of extent i that the caller has read and are below end. */
static uint64_t
count_delivered(const struct queue_claim *claim, size_t i, uint64_t end)
{
	const struct queue_extent *extent = &claim->extents[i];
	uint64_t read_end = i < claim->at ? extent->seq + extent->count :
	    claim->at_seq;

	if (i > claim->at || read_end <= extent->seq || end <= extent->seq)
		return 0;
	return (read_end < end ? read_end : end) - extent->seq;
}

/* Put back an undelivered row, without counting an attempt. */
static int
put_row_back(struct txn *tx, struct stream_settlement *settlement,
    const struct claim_row *row, uint64_t start)
{
	if ((row->flags & (CLAIM_ACKED | CLAIM_FENCED)) == CLAIM_ACKED) {
		settlement->needs_unack = true;
		return 0;
	}
	return journal_add_give_back(tx, settlement->claim->group,
	    settlement->claim->no, true, 0, start);
}

/*
 * Acknowledge the first `done` messages of the extent, and put back the rest.
 */
static int
settle_extent(struct txn *tx, struct stream_settlement *settlement,
    struct acks *acks, const struct queue_extent *extent, uint64_t done,
    uint64_t done_pos)
{
	struct queue_claim *claim = settlement->claim;
	struct claim_row row;
	uint64_t seq = extent->seq, end = extent->seq + extent->count,
	    ack_end = seq + done;
	int got;

	/* One extent may span several rows of the index. */
	while (seq < end) {
		if ((got = settle_find_claim_row(tx, claim->group, claim->no,
		    seq, &row)) == -1)
			return -1;
		if (got != ROW_HELD)
			settlement->stale = true;
		if (got == ROW_GONE) {
			seq++;
			continue;
		}
		if (got == ROW_FENCED || seq >= ack_end) {
			if (put_row_back(tx, settlement, &row, seq) == -1)
				return -1;
		} else if (row.start + row.count <= ack_end) {
			if (collect_ack(acks, seq, seq + row.count,
			    row.end) == -1)
				return -1;
		} else {
			/*
			 * The acknowledgement splits the row, so add it first.
			 */
			if (collect_ack(acks, seq, ack_end, done_pos) == -1 ||
			    add_ack_record(tx, claim->group, claim->no,
			    acks) == -1)
				return -1;
			if (put_row_back(tx, settlement, &row, ack_end) == -1)
				return -1;
		}
		seq = row.start + row.count;
	}
	return 0;
}

/* A deferred claim has no rows to delete: its messages are simply finished. */
static int
ack_deferred_claim(struct txn *tx, const struct queue_claim *claim)
{
	struct group *group = group_find(tx, claim->group);
	struct acks acks = { .cnt = 0 };
	size_t i = 0;
	int rc = group == NULL ? -1 : 0;

	while (i < claim->extents_cnt && rc == 0) {
		struct range run = { claim->extents[i].seq,
		    claim->extents[i].seq, 0 };
		uint64_t pos = claim->extents[i].pos;

		while (i < claim->extents_cnt &&
		    claim->extents[i].seq == run.end) {
			run.end += claim->extents[i].count;
			run.end_pos = claim->extents[i++].end;
		}
		rc = apply_finished(tx, group, &run, run.end_pos - pos);
		if (rc == 0)
			rc = collect_ack(&acks, run.start, run.end,
			    run.end_pos);
	}
	if (rc == 0)
		rc = add_ack_record(tx, claim->group, claim->no, &acks);
	free(acks.rows);
	return rc == -1 ? -1 : journal_write_unapplied(tx);
}

static int
settle_stream_claim(struct txn *tx, void *arg)
{
	struct stream_settlement *settlement = arg;
	struct queue_claim *claim = settlement->claim;
	struct acks acks = { .cnt = 0 };
	struct record unack = { .type = J_UNACK, .group = claim->group,
	    .claim_no = claim->no };
	uint64_t done, pos;
	int rc = -1;

	settlement->stale = settlement->needs_unack = false;
	if (settlement->acks_all && defer_forget(tx, claim->no))
		return ack_deferred_claim(tx, claim);
	if (!settlement->acks_all && journal_apply_deferred(tx) == -1)
		return -1;
	for (size_t i = 0; i < claim->extents_cnt; i++) {
		const struct queue_extent *extent = &claim->extents[i];

		done = count_delivered(claim, i, settlement->end);
		pos = extent->end;
		if (done > 0 && done < extent->count &&
		    scan_find_range_end(tx->disk, extent->seq, extent->pos,
		    &done, UINT64_MAX, &pos) == -1)
			goto out;
		if (settle_extent(tx, settlement, &acks, extent, done,
		    pos) == -1)
			goto out;
	}
	/* J_UNACK applies to all remaining rows, so J_ACK must come first. */
	if (add_ack_record(tx, claim->group, claim->no, &acks) == 0 &&
	    (!settlement->needs_unack || journal_add(tx, &unack) == 0))
		rc = journal_commit(tx);
out:
	free(acks.rows);
	return rc;
}

/* The claim is fully settled, so it no longer needs its holder. */
static void
detach_from_holder(struct queue *q, struct queue_claim *claim)
{
	claim->messages = 0;
	if (claim->shared != NULL)
		claim->shared->claims_cnt--;
	else if ((claim->flags & CLAIM_RUN) != 0)
		holder_remove(&q->disk, claim->holder, -1);
	else if (claim->holder == q->disk.holder && q->taker.open_claims > 0)
		q->taker.open_claims--;
}

int
dir_holder_init(struct queue *q, struct queue_holder *holder)
{
	if (holder_make(&q->disk, HOLDER_RUN, &holder->id, &holder->fifo_fd,
	    &holder->lock_fd) == -1)
		return -1;
	/* If this fails, another qpop -k merely waits for our messages. */
	(void)holder_mark_consumer_alive(&q->disk, holder->id, true);
	return 0;
}

/* If messages are unsettled, the FIFO stays, so that others find it dead. */
void
dir_holder_release(struct queue *q, struct queue_holder *holder)
{
	if (holder->claims_cnt == 0)
		holder_remove(&q->disk, holder->id, -1);
	(void)holder_mark_consumer_alive(&q->disk, holder->id, false);
	(void)close(holder->fifo_fd);
	(void)close(holder->lock_fd);
}

void
settle_wake_and_reclaim(struct queue *q)
{
	int saved_errno = errno;

	page_wake_waiters(&q->disk.page);
	(void)reclaim_if_due(q->engine);
	errno = saved_errno;
}

int
dir_settle(struct queue *q, struct queue_claim *claim, uint64_t end)
{
	struct stream_settlement settlement = { .claim = claim, .end = end };

	settlement.acks_all = end == UINT64_MAX &&
	    claim->at == claim->extents_cnt;
	if (txn_run_keep_deferred(q->engine, settle_stream_claim,
	    &settlement) == -1)
		return -1;
	if (settlement.acks_all && !settlement.stale &&
	    (claim->flags & CLAIM_RUN) == 0)
		ahead_mark_claim_acked(&q->taker.ahead, claim->no);
	claim->extents_cnt = 0;
	detach_from_holder(q, claim);
	settle_wake_and_reclaim(q);
	if (settlement.stale) {
		errno = ESTALE;
		return -1;
	}
	return 0;
}

/* --- one by one ---------------------------------------------------------- */

int
settle_add_record(struct txn *tx, uint32_t group, const struct claim_row *row,
    const struct queue_disposition *disposition)
{
	struct acked_range all = { row->start, row->count, row->end };

	switch (disposition->kind) {
	case QUEUE_ACK:
		return journal_add(tx, &(struct record){ .type = J_ACK,
			.group = group, .claim_no = row->no,
			.rows = &all, .rows_cnt = 1 });
	case QUEUE_DIE:
		return add_dead_record(tx, group, row, disposition);
	case QUEUE_RETRY:
		return journal_add_give_back(tx, group, row->no, false,
		    (uint64_t)disposition->due_ns, row->start);
	case QUEUE_RETRY_UNCOUNTED:
		return journal_add_give_back(tx, group, row->no, true,
		    (uint64_t)disposition->due_ns, row->start);
	default:
		return journal_add_give_back(tx, group, row->no, true, 0,
		    row->start);
	}
}

/* Add the record for one message.  Acknowledgements are collected in acks. */
static int
add_disposition_record(struct txn *tx, const struct queue_claim *claim,
    struct queue_disposition *disposition, struct acks *acks)
{
	struct claim_row row;
	int got = settle_find_claim_row(tx, claim->group, claim->no,
	    disposition->seq, &row);

	disposition->stale = got != ROW_HELD;
	if (got <= 0)
		return got;
	if (disposition->stale || (row.flags & CLAIM_ACKED) != 0)
		return journal_add_give_back(tx, claim->group, claim->no, true,
		    0, disposition->seq);
	if (disposition->kind != QUEUE_ACK)
		return settle_add_record(tx, claim->group, &row, disposition);
	return collect_ack(acks, row.start, row.start + row.count, row.end);
}

static int
add_settlement_records(struct txn *tx, struct queue_settlement *settlement)
{
	struct acks acks = { .cnt = 0 };
	int rc = 0;

	settlement->errnum = 0;
	for (size_t i = 0; i < settlement->dispositions_cnt && rc == 0; i++) {
		rc = add_disposition_record(tx, settlement->claim,
		    &settlement->dispositions[i], &acks);
		if (settlement->dispositions[i].stale)
			settlement->errnum = ESTALE;
	}
	if (rc == 0)
		rc = add_ack_record(tx, settlement->claim->group,
		    settlement->claim->no, &acks);
	free(acks.rows);
	return rc;
}

int
settlements_stage(struct txn *tx, struct settlements *all)
{
	if (all->written)
		return 0;
	for (size_t i = 0; i < all->cnt; i++)
		if (add_settlement_records(tx, &all->list[i]) == -1)
			return -1;
	return journal_apply_unwritten(tx, &all->written);
}

static int
commit_settlements(struct txn *tx, void *all)
{
	if (settlements_stage(tx, all) == -1)
		return -1;
	return journal_commit(tx);
}

int
settlements_finish(struct queue *q, struct settlements *all)
{
	if (all->cnt == 0)
		return 0;
	if (!all->written &&
	    txn_run(q->engine, commit_settlements, all) == -1) {
		for (size_t i = 0; i < all->cnt; i++)
			all->list[i].errnum = errno;
		return -1;
	}
	for (size_t i = 0; i < all->cnt; i++) {
		const struct queue_settlement *settlement = &all->list[i];

		if (settlement->dispositions_cnt < settlement->claim->messages)
			settlement->claim->messages -=
			    settlement->dispositions_cnt;
		else
			detach_from_holder(q, settlement->claim);
	}
	settle_wake_and_reclaim(q);
	return 0;
}

static bool
acknowledges_all(const struct queue_settlement *settlement)
{
	for (size_t i = 0; i < settlement->dispositions_cnt; i++)
		if (settlement->dispositions[i].kind != QUEUE_ACK)
			return false;
	return settlement->dispositions_cnt == settlement->claim->messages;
}

static int
commit_one_settlement(struct txn *tx, void *arg)
{
	struct queue_settlement *settlement = arg;

	if (!acknowledges_all(settlement) && journal_apply_deferred(tx) == -1)
		return -1;
	if (!defer_forget(tx, settlement->claim->no))
		return add_settlement_records(tx, settlement) == -1 ? -1 :
		    journal_commit(tx);
	/*
	 * A deferred claim is not fenced: that would have put it in the index.
	 */
	settlement->errnum = 0;
	for (size_t i = 0; i < settlement->dispositions_cnt; i++)
		settlement->dispositions[i].stale = false;
	return ack_deferred_claim(tx, settlement->claim);
}

int
settlements_finish_one_by_one(struct queue *q, struct settlements *all)
{
	struct settlements done = { .list = all->list, .written = true };

	while (done.cnt < all->cnt && txn_run_keep_deferred(q->engine,
	    commit_one_settlement, &all->list[done.cnt]) == 0)
		done.cnt++;
	for (size_t i = done.cnt; i < all->cnt; i++)
		all->list[i].errnum = errno;
	(void)settlements_finish(q, &done);
	if (done.cnt == all->cnt)
		return 0;
	errno = all->list[done.cnt].errnum;
	return -1;
}

int
dir_settle_each(struct queue *q, struct queue_claim *claim,
    struct queue_disposition *dispositions, size_t dispositions_cnt)
{
	struct queue_settlement one =
	    { claim, dispositions, dispositions_cnt, 0 };
	struct settlements all = { .list = &one, .cnt = 1 };

	if (settlements_finish(q, &all) == 0 && one.errnum == 0)
		return 0;
	errno = one.errnum;
	return -1;
}

int
dir_sync(struct queue *q)
{
	if (engine_sync(q->engine) == -1)
		return -1;
	/* If the page was deleted, its next creator syncs the journal. */
	return wal_commit_all(&q->disk.journal) == 0 ||
	    engine_reopen_for_retry(q->engine) ? 0 : -1;
}
