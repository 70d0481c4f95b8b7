/*
 * cancel: finish messages before they are done.
 *
 * It is said with records that every version knows.  A message that waits is
 * claimed and acknowledged in one batch.  One that a command works on is marked
 * as given back (gone) and its claim is fenced, as by a purge: so its key stays
 * busy until the command has ended.  The consumer is told by a byte in the FIFO
 * of the claim, which it reads now and then (queue_cancelled); versions that do
 * not read it let the command run to its end, for nothing.
 */

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "lib/buf.h"
#include "lib/fsdur.h"
#include "record.h"

#define STEP	256U			/* messages in a transaction */

struct cancel {
	uint32_t group;
	const uint64_t *seqs;
	int *errnums;
	size_t cnt;
	uint64_t claims;		/* made by this transaction */
	struct buf told;		/* holders, uint64_t */
};

/* Where it stands in the views: e as they have it, or as it is in the log. */
static int
find_entry(struct queue *q, const struct group *g, uint64_t seq,
    struct entry *e)
{
	uint64_t tries, due[2];
	struct entry waits;
	int got;

	if ((got = msg_entry(q, seq, e)) != 1)
		return got;
	due[0] = e->due_ns;
	if (note_get(q, g, seq, &tries, &due[1]) == -1)
		return -1;
	e->due_ns = 0;
	for (size_t i = 0; i < 2; i++) {
		if (due[i] == 0)
			continue;
		got = view_waiting(q, g, due[i], seq, &waits);
		if (got == -1)
			return -1;
		if (got == 1 && waits.seq == seq && waits.due_ns == due[i])
			e->due_ns = due[i];
	}
	return 1;
}

/* It gives its id back, as one that was removed by hand. */
static int
forget_id(struct queue *q, uint32_t group, uint64_t seq)
{
	return journal_add(q, &(struct record){ .type = J_BURIED,
		.group = group, .seq = seq });
}

static int
ack(struct queue *q, uint32_t group, uint64_t no, uint64_t seq, uint64_t end)
{
	struct acked row = { .start = seq, .count = 1, .end_pos = end };

	return journal_add(q, &(struct record){ .type = J_ACK,
		.group = group, .claim_no = no, .rows = &row, .rows_cnt = 1 });
}

static int
cancel_waiting(struct queue *q, struct cancel *a, uint64_t seq,
    const struct entry *e)
{
	uint64_t no = q->idx.root.next_claim + a->claims++;
	struct claimed row = { .start = seq, .count = 1, .pos = e->pos,
		.end = e->end, .kh = e->kh, .due_ns = e->due_ns };
	/* A lease that has run out already needs no holder. */
	struct record claim = { .type = J_CLAIM, .group = a->group,
		.claim = { .flags = CLAIM_LEASE, .no = no, .deadline_ns = 1 },
		.rows = &row, .rows_cnt = 1 };

	if (journal_add(q, &claim) == -1)
		return -1;
	return ack(q, a->group, no, seq, e->end);
}

/* Its command is to end; until then it keeps the key. */
static int
cancel_running(struct queue *q, struct cancel *a, const struct claim_row *c)
{
	struct record fence = { .type = J_FENCE, .group = a->group,
		.fence = { .start = c->start, .force = false } };
	struct range gone = { c->start, c->start + 1, c->end };

	if (buf_put(&a->told, &c->holder, sizeof(c->holder)) == -1 ||
	    journal_add(q, &fence) == -1)
		return -1;
	if ((c->flags & CLAIM_ACKED) != 0)
		return 0;		/* when taken, purged, or cancelled */
	return journal_add(q, &(struct record){ .type = J_GONE,
		.group = a->group, .rows = &gone, .rows_cnt = 1 });
}

/* 0, or the errno of the message; -1: the queue failed. */
static int
cancel_one(struct queue *q, struct cancel *a, const struct group *g,
    uint64_t seq)
{
	struct claim_row c;
	struct entry e;
	struct range r;
	int got, errnum = 0;

	if ((got = claim_covers(q, a->group, seq, &c)) == -1)
		return -1;
	if (got == 1 && (c.flags & CLAIM_LEASE) != 0) {
		got = ack(q, a->group, c.no, seq, c.end);
	} else if (got == 1 && (c.flags & CLAIM_RUN) != 0) {
		got = cancel_running(q, a, &c);
		errnum = EINPROGRESS;
	} else if (got == 1) {
		return EBUSY;		/* on its way out, with others */
	} else {
		if ((got = done_find(q, a->group, seq, &r)) != 0)
			return got == -1 ? -1 : ENOMSG;
		if ((got = find_entry(q, g, seq, &e)) != 1)
			return got == -1 ? -1 : ENOMSG;
		got = cancel_waiting(q, a, seq, &e);
	}
	return got == -1 || forget_id(q, a->group, seq) == -1 ? -1 : errnum;
}

static int
cancel_fn(struct queue *q, void *arg)
{
	struct cancel *a = arg;
	const struct group *g;
	bool any;

	/* What a dead consumer had waits again. */
	if (holder_sweep(q, true, &any) == -1)
		return -1;
	if ((g = group_find(q, a->group)) == NULL) {
		errno = ESRCH;
		return -1;
	}
	a->claims = 0;
	a->told.len = 0;
	for (size_t i = 0; i < a->cnt; i++)
		if ((a->errnums[i] = cancel_one(q, a, g, a->seqs[i])) == -1)
			return -1;
	return journal_commit(q);
}

/* A consumer that has gone, or whose FIFO has, needs no word. */
static void
tell(struct queue *q, const struct buf *holders)
{
	char name[24];
	uint64_t id;
	int fd;

	for (size_t at = 0; at < holders->len; at += sizeof(id)) {
		memcpy(&id, holders->data + at, sizeof(id));
		holder_name(id, name);
		fd = openat(q->holders_fd, name, O_WRONLY | O_NONBLOCK |
		    FSDUR_INSIDE);
		if (fd == -1)
			continue;
		(void)!write(fd, "c", 1);
		close(fd);
	}
}

int
dir_cancel(struct queue *q, uint32_t group, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	struct cancel a = { .group = group };
	int r = 0;

	for (size_t i = 0; i < cnt && r != -1; i += a.cnt) {
		a.seqs = seqs + i;
		a.errnums = errnums + i;
		a.cnt = cnt - i < STEP ? cnt - i : STEP;
		if ((r = index_run(q, cancel_fn, &a)) != -1)
			tell(q, &a.told);
	}
	buf_release(&a.told);
	if (r == -1 || journal_sync(q) == -1)
		return -1;
	control_ring(q);
	(void)reclaim_if_due(q);
	return 0;
}

bool
dir_cancelled(struct queue *q, const struct queue_claim *c)
{
	char word;

	(void)q;
	return c->holder_fd != -1 && read(c->holder_fd, &word, 1) == 1;
}
