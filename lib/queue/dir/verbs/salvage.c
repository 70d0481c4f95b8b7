/*
 * salvage: a disk has lost bytes for ever; let the queue go on.
 *
 * The queue was opened with QUEUE_MEND: what cannot be read even alone and from
 * the disk reads as zeros.  The messages that are missing then are named and
 * journaled as a gap, and each file with such a place is replaced by one that
 * has all but them, so that nobody comes across it again.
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
	uint64_t start, end, pos;	/* the log does not hold these */
	uint64_t lost_gen;		/* of the log, before it was read */
};

/* Does somebody wait for it who has not taken it?  What is taken comes back,
 * and is then passed over by who takes it. */
static int
is_waited_for(struct txn *tx, uint64_t seq)
{
	struct claim_row c;
	struct range r;
	int got;

	for (size_t i = 0; i < tx->groups_cnt; i++) {
		if ((got = done_find(tx, tx->groups[i].no, seq, &r)) == 0 &&
		    (got = claim_find_covering(tx, tx->groups[i].no, seq,
		    &c)) == 0)
			return 1;
		if (got == -1)
			return -1;
	}
	return 0;
}

static int
add_gap(struct txn *tx, uint64_t start, uint64_t end, uint64_t pos)
{
	return journal_add(tx, &(struct record){ .type = J_GAP,
		.gap = { start, end, pos } });
}

static int
lost_fn(struct txn *tx, void *arg)
{
	const struct salvage *s = arg;
	uint64_t at = s->start, up_to;
	char text[64];
	int got;

	if (txn_check_no_loss(tx, s->lost_gen) == -1)
		return -1;
	while (at < s->end) {
		if ((got = done_is_removable(tx, at, s->end, &up_to)) == -1)
			return -1;
		for (; got == 0 && at < up_to; at++) {
			(void)snprintf(text, sizeof(text), "message %" PRIu64
			    " is lost", at);
			s->report(s->arg, text);
			if ((got = is_waited_for(tx, at)) == 1)
				got = add_gap(tx, at, at + 1, s->pos);
			if (got == -1)
				return -1;
		}
		at = up_to;
	}
	return journal_commit(tx);
}

/* Name and mark every message that is wanted and not there. */
static int
mark_lost(struct queue *q, struct salvage *s)
{
	uint64_t limit, last, pos = 0;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	int got;

	/* With the lock, no loss is half published. */
	while (disk_lock(&q->disk, LOCK_APPEND) == -1)
		if (!engine_reopen_for_retry(q->engine))
			return -1;
	s->lost_gen = wal_losses(&q->disk.log);
	disk_unlock(&q->disk, LOCK_APPEND);
	if (msg_find_log_end(&q->disk, &limit, &last) == -1)
		return -1;
	s->start = 0;
	do {
		got = pos >= limit ? ITEM_NONE :
		    msg_read_item(&q->disk.data_rd, &pos, limit, &b, &h, &m);
		if (got == -1)
			return -1;
		if (got == ITEM_DAMAGE)
			continue;
		s->end = got == ITEM_NONE ? last : got == ITEM_BATCH ? b.seq :
		    h.seq;
		s->pos = got == ITEM_NONE ? limit : pos;
		if (s->start < s->end) {
			if (txn_run(q->engine, lost_fn, s) == -1)
				return -1;
			s->start = s->end;
		}
		if (got == ITEM_MESSAGE && h.seq == s->start)
			s->start++;
		pos += got == ITEM_BATCH ? WAL_BATCH_SIZE : got ==
		    ITEM_MESSAGE ? h.size : 0;
	} while (got != ITEM_NONE);
	return 0;
}

/* 1: a file of the directory has a place that the disk cannot read. */
static int
has_lost(int dirfd)
{
	uint64_t *bases = NULL;
	size_t cnt = 0;
	off_t end = 0;
	char name[17];
	int fd, r, saved;

	if ((r = wal_list(dirfd, &bases, &cnt)) == -1)
		return -1;
	for (size_t i = 0; i < cnt && r == 0 && end == 0; i++) {
		wal_name(bases[i], name);
		fd = openat(dirfd, name, O_RDONLY | FSDUR_INSIDE);
		if (fd == -1) {
			r = errno == ENOENT ? 0 : -1;
			continue;
		}
		r = wal_find_bad_blocks(fd, &end);
		saved = errno;
		close(fd);
		errno = saved;
	}
	free(bases);
	return r == -1 ? -1 : end > 0;
}

/* Whatever it says is in the checkpoint already: so two of them have names of
 * their own, and the journal before them goes. */
static int
empty_record(struct txn *tx, void *arg)
{
	(void)arg;
	return add_gap(tx, 0, 0, 0) == -1 ? -1 : journal_commit(tx);
}

static int
roll_journal(struct txn *tx, void *arg)
{
	(void)arg;
	return wal_roll(&tx->disk->journal);
}

/* Two checkpoints after a new segment: all older files go. */
static int
renew_journal(struct queue *q)
{
	if (txn_run(q->engine, roll_journal, NULL) == -1)
		return -1;
	for (int i = 0; i < 2; i++)
		if (txn_run(q->engine, empty_record, NULL) == -1 ||
		    checkpoint_make(q->engine) == -1)
			return -1;
	return 0;
}

int
dir_salvage(struct queue *q, queue_report report, void *arg)
{
	struct salvage s = { .report = report, .arg = arg };
	int lost;

	if (mark_lost(q, &s) == -1 ||
	    (lost = has_lost(q->disk.files.log_fd)) == -1 ||
	    (lost == 1 && reclaim_bad_blocks(q->engine) == -1))
		return -1;
	if ((lost = has_lost(q->disk.files.journal_fd)) == 0)
		lost = has_lost(q->disk.files.state_fd);
	if (lost != 1)
		return lost;
	report(arg, "part of the journal is lost: messages may come again");
	return renew_journal(q);
}
