/* dead: list dead letters, requeue them, remove them. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/queue/dir/disk/due.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/index/dedup_ids.h"
#include "lib/queue/dir/journal/journal.h"
#include "verbs.h"

struct one_dead {
	uint32_t group;
	uint64_t *seq;
	struct queue_dead *d;
	uint64_t pos;
};

static int
dead_fn(struct txn *tx, void *arg)
{
	struct one_dead *a = arg;
	struct dead_row row;
	struct ival v;
	size_t why;
	int got;

	if (group_find(tx, a->group) == NULL)
		return -1;
	if ((got = dead_find_next(tx, a->group, a->seq, &row, &v)) != 1)
		return got;
	a->pos = row.pos;
	memset(a->d, 0, sizeof(*a->d));
	a->d->tries = row.tries;
	a->d->died_ns = (int64_t)row.died_ns;
	a->d->status = (int)(int64_t)row.status;
	why = strnlen((const char *)v.tail, v.tail_len);
	memcpy(a->d->reason, v.tail, why < sizeof(a->d->reason) ? why :
	    sizeof(a->d->reason) - 1);
	if (why + 1 < v.tail_len) {
		a->d->output_len = v.tail_len - why - 1;
		if (a->d->output_len > sizeof(a->d->output))
			a->d->output_len = sizeof(a->d->output);
		memcpy(a->d->output, v.tail + why + 1, a->d->output_len);
	}
	return 1;
}

int
dir_dead_next(struct queue *q, uint32_t group, uint64_t *seq,
    struct queue_dead *d)
{
	struct one_dead a = { .group = group, .seq = seq, .d = d };
	int got = txn_run(q->engine, dead_fn, &a);

	if (got != 1)
		return got;
	d->damaged = false;
	got = msg_read_from(&q->disk, a.pos, *seq, &d->m);
	if (got == -1)
		return -1;
	if (got == 0 || d->m.seq != *seq) {	/* its bytes are damaged */
		memset(&d->m, 0, sizeof(d->m));
		d->m.seq = *seq;
		d->damaged = true;
	}
	d->m.attempt = (uint32_t)d->tries;
	return 1;
}

/* Was the message's id pushed again since?  Then it is not done twice. */
static int
replaced(struct txn *tx, uint64_t seq, uint64_t pos, bool *early)
{
	struct now now = due_now(tx->disk);
	struct queue_message m;
	int got = msg_read_from(tx->disk, pos, seq, &m);

	if (got == 1 && !due_passed(&now, (uint64_t)m.due_ns))
		*early = true;
	if (got != 1 || m.seq != seq || m.id == NULL)
		return got == -1 ? -1 : 0;
	return ids_is_reused_after(tx, m.id, m.id_len, seq);
}

#define DEAD_STEP	10000U		/* in a transaction: others wait for it */

struct many_dead {
	uint32_t group;
	enum record_type type;
	const uint64_t *seqs;
	int *errnums;
	size_t cnt;
	bool early;			/* one is requeued before it is due */
};

/* 0, or the errno why it stays as it is; -1: the queue failed. */
static int
one_of_many(struct txn *tx, struct many_dead *a, uint64_t seq)
{
	uint64_t found = seq;
	struct dead_row row;
	int got = dead_find_next(tx, a->group, &found, &row, NULL);

	if (got == -1 || (got == 1 && found == seq && a->type == J_REQUEUE &&
	    (got = 1 + replaced(tx, seq, row.pos, &a->early)) == 0))
		return -1;
	if (got == 0 || found != seq)
		return ENOMSG;
	if (got == 2)
		return EEXIST;
	return journal_add(tx, &(struct record){ .type = a->type,
		.group = a->group, .seq = seq });
}

static int
many_fn(struct txn *tx, void *arg)
{
	struct many_dead *a = arg;

	if (group_find(tx, a->group) == NULL)
		return -1;
	for (size_t i = 0; i < a->cnt; i++) {
		a->errnums[i] = one_of_many(tx, a, a->seqs[i]);
		if (a->errnums[i] == -1)
			return -1;
	}
	return journal_commit(tx);
}

/* A message that died before it was due had been kicked, and stays so. */
static int
kick_again(struct queue *q, const struct many_dead *a)
{
	int *errnums = calloc(a->cnt, sizeof(*errnums));
	uint64_t *seqs = calloc(a->cnt, sizeof(*seqs));
	size_t cnt = 0;
	int rc = -1;

	if (errnums != NULL && seqs != NULL) {
		for (size_t i = 0; i < a->cnt; i++)
			if (a->errnums[i] == 0)
				seqs[cnt++] = a->seqs[i];
		rc = dir_kick(q, a->group, seqs, errnums, cnt);
	}
	free(errnums);
	free(seqs);
	return rc;
}

int
dir_dead_many(struct queue *q, uint32_t group, bool back,
    const uint64_t *seqs, int *errnums, size_t cnt)
{
	struct many_dead a = { .group = group,
		.type = back ? J_REQUEUE : J_BURIED };

	for (size_t i = 0; i < cnt; i += a.cnt) {
		a.seqs = seqs + i;
		a.errnums = errnums + i;
		a.cnt = cnt - i < DEAD_STEP ? cnt - i : DEAD_STEP;
		if (txn_run(q->engine, many_fn, &a) == -1 ||
		    (a.early && kick_again(q, &a) == -1))
			return -1;
	}
	return engine_publish(q->engine, false);
}
