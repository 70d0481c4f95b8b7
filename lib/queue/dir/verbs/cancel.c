/*
 * cancel: end messages, delays or claims early: cancel, kick, nack, purge.
 *
 * A cancel uses records that every version knows.  A message that waits is
 * claimed and acknowledged in one batch.  One that a command works on is marked
 * as given back (gone) and its claim is fenced, as by a purge: so its key stays
 * busy until the command has ended.  The consumer is told by a byte in the FIFO
 * of the claim, which it reads now and then (queue_cancelled); versions that do
 * not read it let the command run to its end, for nothing.
 */

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "verbs.h"
#include "lib/queue/dir/disk/holder.h"
#include "lib/queue/dir/index/waiting.h"
#include "lib/queue/dir/journal/expire_claims.h"
#include "lib/queue/dir/journal/journal.h"

#define STEP	256U			/* messages in a transaction */

struct cancel {				/* or a kick */
	int (*one)(struct txn *tx, struct cancel *a, const struct group *g,
	    uint64_t seq);
	uint32_t group;
	const uint64_t *seqs;
	int *errnums;
	size_t cnt;
	uint64_t claims;		/* made by this transaction */
	struct buf told;		/* holders, uint64_t */
};

/* Where it stands in the views: e as they have it, or as it is in the log. */
static int
find_entry(struct txn *tx, const struct group *g, uint64_t seq, struct entry *e)
{
	uint64_t tries, due[2];
	struct entry waits;
	int got;

	if ((got = msg_find_entry(tx->disk, seq, e)) != 1)
		return got;
	due[0] = e->due_ns;
	if (note_get(tx, g, seq, &tries, &due[1]) == -1)
		return -1;
	e->due_ns = 0;
	for (size_t i = 0; i < 2; i++) {
		if (due[i] == 0)
			continue;
		got = view_find_delayed(tx, g, due[i], seq, &waits);
		if (got == -1)
			return -1;
		if (got == 1 && waits.seq == seq && waits.due_ns == due[i])
			e->due_ns = due[i];
	}
	return 1;
}

/* It gives its id back, as one that was removed by hand. */
static int
forget_id(struct txn *tx, uint32_t group, uint64_t seq)
{
	return journal_add(tx, &(struct record){ .type = J_BURIED,
		.group = group, .seq = seq });
}

static int
ack(struct txn *tx, uint32_t group, uint64_t no, uint64_t seq, uint64_t end)
{
	struct acked_range row = { .start = seq, .count = 1, .end_pos = end };

	return journal_add(tx, &(struct record){ .type = J_ACK,
		.group = group, .claim_no = no, .rows = &row, .rows_cnt = 1 });
}

/* Claim a waiting message, so that the next record can settle it. */
static int
seize(struct txn *tx, const struct cancel *a, uint64_t no,
    const struct entry *e, uint64_t tries)
{
	struct claimed_range row = { .start = e->seq, .count = 1, .pos = e->pos,
	    .end = e->end, .key_hash = e->key_hash, .due_ns = e->due_ns,
	    .tries = tries };
	/* A lease that has run out already needs no holder. */
	struct record claim = { .type = J_CLAIM, .group = a->group,
		.claim = { .flags = CLAIM_LEASE, .no = no, .deadline_ns = 1 },
		.rows = &row, .rows_cnt = 1 };

	return journal_add(tx, &claim);
}

static int
cancel_waiting(struct txn *tx, struct cancel *a, const struct entry *e)
{
	uint64_t no = tx->root->next_claim + a->claims++;

	return seize(tx, a, no, e, 0) == -1 ? -1 :
	    ack(tx, a->group, no, e->seq, e->end);
}

/* Its command is to end; until then it keeps the key. */
static int
cancel_running(struct txn *tx, struct cancel *a, const struct claim_row *c)
{
	struct record fence = { .type = J_FENCE, .group = a->group,
		.fence = { .start = c->start, .force = false } };
	struct range gone = { c->start, c->start + 1, c->end };

	if (buf_put(&a->told, &c->holder, sizeof(c->holder)) == -1 ||
	    journal_add(tx, &fence) == -1)
		return -1;
	if ((c->flags & CLAIM_ACKED) != 0)
		return 0;		/* when taken, purged, or cancelled */
	return journal_add(tx, &(struct record){ .type = J_GONE,
		.group = a->group, .rows = &gone, .rows_cnt = 1 });
}

/* 0, or the errno of the message; -1: the queue failed. */
static int
cancel_one(struct txn *tx, struct cancel *a, const struct group *g,
    uint64_t seq)
{
	struct claim_row c;
	struct entry e;
	struct range r;
	int got, errnum = 0;

	if ((got = claim_find_covering(tx, a->group, seq, &c)) == -1)
		return -1;
	if (got == 1 && (c.flags & CLAIM_LEASE) != 0) {
		got = ack(tx, a->group, c.no, seq, c.end);
	} else if (got == 1 && claim_has_command(&c)) {
		got = cancel_running(tx, a, &c);
		errnum = EINPROGRESS;
	} else if (got == 1) {
		return EBUSY;		/* on its way out, with others */
	} else {
		if ((got = done_find(tx, a->group, seq, &r)) != 0)
			return got == -1 ? -1 : ENOMSG;
		if ((got = find_entry(tx, g, seq, &e)) != 1)
			return got == -1 ? -1 : ENOMSG;
		got = cancel_waiting(tx, a, &e);
	}
	return got == -1 || forget_id(tx, a->group, seq) == -1 ? -1 : errnum;
}

/* As cancel_one().  The message is claimed and put back, due now. */
static int
kick_one(struct txn *tx, struct cancel *a, const struct group *g, uint64_t seq)
{
	struct now now = due_now(tx->disk);
	uint64_t no, tries, due;
	struct entry pushed, e;
	struct claim_row c;
	struct range r;
	int got;

	if ((got = claim_find_covering(tx, a->group, seq, &c)) != 0 ||
	    (got = done_find(tx, a->group, seq, &r)) != 0 ||
	    (got = msg_find_entry(tx->disk, seq, &pushed)) != 1 ||
	    (got = find_entry(tx, g, seq, &e)) != 1)
		return got == -1 ? -1 : ENOMSG;
	if ((got = note_get(tx, g, seq, &tries, &due)) == -1)
		return -1;
	if (due_passed(&now, got == 1 ? due : pushed.due_ns) &&
	    due_passed(&now, e.due_ns))
		return EALREADY;
	no = tx->root->next_claim + a->claims++;
	return seize(tx, a, no, &e, tries) == -1 ? -1 :
	    journal_add_back(tx, a->group, no, true, now.wall, seq);
}

static int
cancel_fn(struct txn *tx, void *arg)
{
	struct cancel *a = arg;
	const struct group *g;
	bool any;

	/* What a dead consumer had waits again. */
	if (expire_claims(tx, true, &any) == -1)
		return -1;
	if ((g = group_find(tx, a->group)) == NULL)
		return -1;
	a->claims = 0;
	a->told.len = 0;
	for (size_t i = 0; i < a->cnt; i++)
		if ((a->errnums[i] = a->one(tx, a, g, a->seqs[i])) == -1)
			return -1;
	return journal_commit(tx);
}

static void
tell(struct disk *disk, const struct buf *holders)
{
	uint64_t id;

	for (size_t at = 0; at < holders->len; at += sizeof(id)) {
		memcpy(&id, holders->data + at, sizeof(id));
		holder_notify_cancel(disk, id);
	}
}

static int
in_steps(struct queue *q, struct cancel a, const uint64_t *seqs, int *errnums,
    size_t cnt)
{
	int r = 0;

	for (size_t i = 0; i < cnt && r != -1; i += a.cnt) {
		a.seqs = seqs + i;
		a.errnums = errnums + i;
		a.cnt = cnt - i < STEP ? cnt - i : STEP;
		if ((r = txn_run(q->engine, cancel_fn, &a)) != -1)
			tell(&q->disk, &a.told);
	}
	buf_release(&a.told);
	if (r == -1 || engine_sync(q->engine) == -1)
		return -1;
	page_wake_waiters(&q->disk.page);
	(void)reclaim_if_due(q->engine);
	return 0;
}

int
dir_cancel(struct queue *q, uint32_t group, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	return in_steps(q, (struct cancel){ .one = cancel_one, .group = group },
	    seqs, errnums, cnt);
}

int
dir_kick(struct queue *q, uint32_t group, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	return in_steps(q, (struct cancel){ .one = kick_one, .group = group },
	    seqs, errnums, cnt);
}

bool
dir_cancelled(struct queue *q, const struct queue_claim *c)
{
	char word;

	(void)q;
	return c->holder_fd != -1 && read(c->holder_fd, &word, 1) == 1;
}

/* --- nack ---------------------------------------------------------------- */

struct nacks {
	uint32_t group;
	bool force;
	const uint64_t *seqs;
	int *errnums;
	size_t cnt;
};

/*
 * 0, ENOMSG or EBUSY; -1: the queue failed.  A consumer that writes messages to
 * its output has many in one claim, and can only be told about all of them.
 */
static int
nack_one(struct txn *tx, const struct nacks *a, uint64_t seq)
{
	struct claim_row c;
	int got = claim_find_covering(tx, a->group, seq, &c);

	if (got != 1)
		return got == -1 ? -1 : ENOMSG;
	/* Finished already: what is left of the claim is its key. */
	if (!a->force && (c.flags & CLAIM_ACKED) != 0)
		return ENOMSG;
	if (!a->force && c.count > 1)
		return EBUSY;
	return journal_add(tx, &(struct record){ .type = J_FENCE,
		.group = a->group, .fence = { .start = c.start,
		.force = a->force || (c.flags & CLAIM_LEASE) != 0 } });
}

static int
nack_fn(struct txn *tx, void *arg)
{
	const struct nacks *a = arg;
	bool any;

	if (group_find(tx, a->group) == NULL)
		return -1;
	if (expire_claims(tx, true, &any) == -1)
		return -1;
	for (size_t i = 0; i < a->cnt; i++)
		if ((a->errnums[i] = nack_one(tx, a, a->seqs[i])) == -1)
			return -1;
	return journal_commit(tx);
}

int
dir_nack(struct queue *q, uint32_t group, bool force, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	struct nacks a = { group, force, seqs, errnums, cnt };

	return txn_run(q->engine, nack_fn, &a) == -1 ? -1 :
	    engine_publish(q->engine, false);
}

/* --- purge --------------------------------------------------------------- */

struct purge {
	uint32_t group;
	uint64_t *count;
};

static int
purge_fn(struct txn *tx, void *arg)
{
	const struct purge *a = arg;
	const struct group *g = group_find(tx, a->group);
	struct wal_mark end = wal_visible(&tx->disk->log);

	if (g == NULL)
		return -1;
	*a->count = end.seq > g->finished ? end.seq - g->finished : 0;
	return journal_write(tx, &(struct record){ .type = J_PURGE,
		.group = a->group,
		    .from = { .seq = end.seq, .pos = end.pos } });
}

int
dir_purge(struct queue *q, uint32_t group, uint64_t *count)
{
	struct purge a = { group, count };

	/* What was appended before is purged too. */
	if (wal_commit_all(&q->disk.log) == -1 || txn_run(q->engine, purge_fn,
	    &a) == -1 || engine_publish(q->engine, false) == -1)
		return -1;
	(void)reclaim_if_due(q->engine);
	return 0;
}
