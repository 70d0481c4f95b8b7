/*
 * salvage: make a queue usable again after its disk has lost blocks for good.
 *
 * qctl repair opens the queue in a mode in which unreadable blocks read as
 * zeros.  The messages that are then missing are reported, and journaled as
 * gaps.  Each file with such a block is replaced by a copy without it, so that
 * no process meets the read error again.
 */

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "verbs.h"
#include "lib/os/durable_file.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/journal/journal.h"

struct salvage {
	queue_report report;
	void *arg;
	/* Messages start to end - 1 are missing before log position pos. */
	uint64_t start, end, pos;
	/* The log's count of losses before the log was read. */
	uint64_t lost_gen;
};

/*
 * Return 1 if some group has neither finished nor taken the message.  A taken
 * message needs no gap: if it is put back, its next consumer skips it.
 */
static int
is_waiting_in_some_group(struct txn *tx, uint64_t seq)
{
	struct claim_row claim;
	struct range range;
	int got;

	for (size_t i = 0; i < tx->groups_cnt; i++) {
		if ((got = done_find(tx, tx->groups[i].no, seq, &range)) == 0 &&
		    (got = claim_find_covering(tx, tx->groups[i].no, seq,
		    &claim)) == 0)
			return 1;
		if (got == -1)
			return -1;
	}
	return 0;
}

static int
add_gap_record(struct txn *tx, uint64_t start, uint64_t end, uint64_t pos)
{
	return journal_add(tx, &(struct record){ .type = J_GAP,
		.gap = { start, end, pos } });
}

static int
record_lost_range(struct txn *tx, void *arg)
{
	const struct salvage *salvage = arg;
	uint64_t at = salvage->start, up_to;
	char text[64];
	int got;

	if (txn_check_no_loss(tx, salvage->lost_gen) == -1)
		return -1;
	while (at < salvage->end) {
		if ((got = done_is_removable(tx, at, salvage->end,
		    &up_to)) == -1)
			return -1;
		for (; got == 0 && at < up_to; at++) {
			(void)snprintf(text, sizeof(text), "message %" PRIu64
			    " is lost", at);
			salvage->report(salvage->arg, text);
			if ((got = is_waiting_in_some_group(tx, at)) == 1)
				got = add_gap_record(tx, at, at + 1,
				    salvage->pos);
			if (got == -1)
				return -1;
		}
		at = up_to;
	}
	return journal_commit(tx);
}

/* Report and journal every message that is still needed but not in the log. */
static int
record_lost_messages(struct queue *q, struct salvage *salvage)
{
	uint64_t limit, end_seq, pos = 0;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	/* The append lock ensures that no loss is only half published. */
	while (disk_lock(&q->disk, LOCK_APPEND) == -1)
		if (!engine_reopen_for_retry(q->engine))
			return -1;
	salvage->lost_gen = wal_loss_count(&q->disk.log);
	disk_unlock(&q->disk, LOCK_APPEND);
	if (msg_find_log_end(&q->disk, &limit, &end_seq) == -1)
		return -1;
	salvage->start = 0;
	do {
		got = ITEM_NONE;
		if (pos < limit)
			got = msg_read_item(&q->disk.data_rd, &pos, limit,
			    &batch, &head, &message);
		if (got == -1)
			return -1;
		if (got == ITEM_DAMAGE)
			continue;
		salvage->pos = pos;
		if (got == ITEM_BATCH) {
			salvage->end = batch.seq;
			pos += WAL_BATCH_SIZE;
		} else if (got == ITEM_MESSAGE) {
			salvage->end = head.seq;
			pos += head.size;
		} else {
			salvage->end = end_seq;
			salvage->pos = limit;
		}
		if (salvage->start < salvage->end) {
			if (txn_run(q->engine, record_lost_range,
			    salvage) == -1)
				return -1;
			salvage->start = salvage->end;
		}
		if (got == ITEM_MESSAGE && head.seq == salvage->start)
			salvage->start++;
	} while (got != ITEM_NONE);
	return 0;
}

/* Return 1 if a file in the directory has a block that the disk cannot read. */
static int
has_unreadable_file(int dirfd)
{
	uint64_t *bases = NULL;
	size_t cnt = 0;
	off_t unreadable_end = 0;
	char name[17];
	int fd, rc, saved_errno;

	if ((rc = wal_list_files(dirfd, &bases, &cnt)) == -1)
		return -1;
	for (size_t i = 0; i < cnt && rc == 0 && unreadable_end == 0; i++) {
		wal_format_name(bases[i], name);
		fd = openat(dirfd, name, O_RDONLY | FSDUR_INSIDE);
		if (fd == -1) {
			rc = errno == ENOENT ? 0 : -1;
			continue;
		}
		rc = wal_find_bad_blocks(fd, &unreadable_end);
		saved_errno = errno;
		close(fd);
		errno = saved_errno;
	}
	free(bases);
	return rc == -1 ? -1 : unreadable_end > 0;
}

/*
 * Advance the journal without changing the queue.  A checkpoint is named after
 * its position in the journal, so the next one then becomes a new file.
 */
static int
append_empty_record(struct txn *tx, void *arg)
{
	(void)arg;
	return add_gap_record(tx, 0, 0, 0) == -1 ? -1 : journal_commit(tx);
}

static int
roll_journal(struct txn *tx, void *arg)
{
	(void)arg;
	return wal_roll(&tx->disk->journal);
}

/*
 * Begin a new segment and write two checkpoints, which removes all older files.
 */
static int
replace_journal_files(struct queue *q)
{
	if (txn_run(q->engine, roll_journal, NULL) == -1)
		return -1;
	for (int i = 0; i < 2; i++)
		if (txn_run(q->engine, append_empty_record, NULL) == -1 ||
		    checkpoint_make(q->engine) == -1)
			return -1;
	return 0;
}

int
dir_salvage(struct queue *q, queue_report report, void *arg)
{
	struct salvage salvage = { .report = report, .arg = arg };
	int lost;

	if (record_lost_messages(q, &salvage) == -1 ||
	    (lost = has_unreadable_file(q->disk.files.log_fd)) == -1 ||
	    (lost == 1 && replace_unreadable_segments(q->engine) == -1))
		return -1;
	if ((lost = has_unreadable_file(q->disk.files.journal_fd)) == 0)
		lost = has_unreadable_file(q->disk.files.state_fd);
	if (lost != 1)
		return lost;
	report(arg, "part of the journal is lost: messages may come again");
	return replace_journal_files(q);
}
