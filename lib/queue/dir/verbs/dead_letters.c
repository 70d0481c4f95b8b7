/* dead_letters: list dead letters, requeue them, remove them. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "verbs.h"
#include "lib/queue/dir/disk/due_clock.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/index/dedup_ids.h"
#include "lib/queue/dir/journal/journal.h"

struct dead_lookup {
	uint32_t group;
	uint64_t *seq;
	struct queue_dead *dead;
	uint64_t pos;
};

static int
load_dead_letter(struct txn *tx, void *arg)
{
	struct dead_lookup *request = arg;
	struct dead_row row;
	struct ival value;
	size_t reason_len;
	int got;

	if (group_find(tx, request->group) == NULL)
		return -1;
	if ((got = dead_find_next(tx, request->group, request->seq, &row,
	    &value)) != 1)
		return got;
	request->pos = row.pos;
	memset(request->dead, 0, sizeof(*request->dead));
	request->dead->tries = row.tries;
	request->dead->died_ns = (int64_t)row.died_ns;
	request->dead->status = (int)(int64_t)row.status;
	reason_len = strnlen((const char *)value.tail, value.tail_len);
	memcpy(request->dead->reason, value.tail,
	    reason_len < sizeof(request->dead->reason) ? reason_len :
	    sizeof(request->dead->reason) - 1);
	if (reason_len + 1 < value.tail_len) {
		request->dead->output_len = value.tail_len - reason_len - 1;
		if (request->dead->output_len > sizeof(request->dead->output))
			request->dead->output_len =
			    sizeof(request->dead->output);
		memcpy(request->dead->output, value.tail + reason_len + 1,
		    request->dead->output_len);
	}
	return 1;
}

int
dir_dead_next(struct queue *q, uint32_t group, uint64_t *seq,
    struct queue_dead *dead)
{
	struct dead_lookup request = { .group = group, .seq = seq,
	    .dead = dead };
	int got = txn_run(q->engine, load_dead_letter, &request);

	if (got != 1)
		return got;
	dead->damaged = false;
	got = msg_read_from(&q->disk, request.pos, *seq, &dead->m);
	if (got == -1)
		return -1;
	if (got == 0 || dead->m.seq != *seq) {
		memset(&dead->m, 0, sizeof(dead->m));
		dead->m.seq = *seq;
		dead->damaged = true;
	}
	dead->m.attempt = (uint32_t)dead->tries;
	return 1;
}

/*
 * Return 1 if a later message has this dead letter's id, so that a requeue
 * would do the work twice.  Also set *needs_kick if the delay of its push has
 * not ended yet.
 */
static int
was_id_pushed_again(struct txn *tx, uint64_t seq, uint64_t pos,
    bool *needs_kick)
{
	struct now now = due_read_clocks(tx->disk);
	struct queue_message message;
	int got = msg_read_from(tx->disk, pos, seq, &message);

	if (got == 1 && !due_passed(&now, (uint64_t)message.due_ns))
		*needs_kick = true;
	if (got != 1 || message.seq != seq || message.id == NULL)
		return got == -1 ? -1 : 0;
	return ids_is_reused_after(tx, message.id, message.id_len, seq);
}

/* A transaction handles at most this many dead letters, as it blocks others. */
#define DEAD_STEP	10000U

struct dead_request {
	uint32_t group;
	enum record_type type;
	const uint64_t *seqs;
	int *errnums;
	size_t cnt;
	/* A message was requeued before the delay of its push had ended. */
	bool needs_kick;
};

/*
 * Return the message's errnum for queue_requeue_or_rm_dead(), or -1 if the
 * queue fails.
 */
static int
requeue_or_remove_message(struct txn *tx, struct dead_request *request,
    uint64_t seq)
{
	uint64_t found = seq;
	struct dead_row row;
	int got = dead_find_next(tx, request->group, &found, &row, NULL);

	if (got == -1)
		return -1;
	if (got == 0 || found != seq)
		return ENOMSG;
	if (request->type == J_REQUEUE) {
		got = was_id_pushed_again(tx, seq, row.pos,
		    &request->needs_kick);
		if (got == -1)
			return -1;
		if (got == 1)
			return EEXIST;
	}
	return journal_add(tx, &(struct record){ .type = request->type,
	    .group = request->group, .seq = seq });
}

static int
requeue_or_remove_batch(struct txn *tx, void *arg)
{
	struct dead_request *request = arg;

	if (group_find(tx, request->group) == NULL)
		return -1;
	for (size_t i = 0; i < request->cnt; i++) {
		request->errnums[i] = requeue_or_remove_message(tx, request,
		    request->seqs[i]);
		if (request->errnums[i] == -1)
			return -1;
	}
	return journal_commit(tx);
}

/*
 * A message can die before its due time only after qctl kick.  Kick it again,
 * so that it does not go back to waiting for that time.
 */
static int
kick_requeued_messages(struct queue *q, const struct dead_request *request)
{
	int *errnums = calloc(request->cnt, sizeof(*errnums));
	uint64_t *seqs = calloc(request->cnt, sizeof(*seqs));
	size_t cnt = 0;
	int rc = -1;

	if (errnums != NULL && seqs != NULL) {
		for (size_t i = 0; i < request->cnt; i++)
			if (request->errnums[i] == 0)
				seqs[cnt++] = request->seqs[i];
		rc = dir_kick(q, request->group, seqs, errnums, cnt);
	}
	free(errnums);
	free(seqs);
	return rc;
}

int
dir_requeue_or_rm_dead(struct queue *q, uint32_t group, bool requeue,
    const uint64_t *seqs, int *errnums, size_t cnt)
{
	struct dead_request request = { .group = group,
	    .type = requeue ? J_REQUEUE : J_BURIED };

	for (size_t i = 0; i < cnt; i += request.cnt) {
		request.seqs = seqs + i;
		request.errnums = errnums + i;
		request.cnt = cnt - i < DEAD_STEP ? cnt - i : DEAD_STEP;
		if (txn_run(q->engine, requeue_or_remove_batch,
		    &request) == -1 || (request.needs_kick &&
		    kick_requeued_messages(q, &request) == -1))
			return -1;
	}
	return engine_sync_and_wake(q->engine, false);
}
