/*
 * duplicate_rule: decide from the state of the original whether a push is a
 * duplicate.
 */

#include "duplicate_rule.h"

#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/index/message_state.h"

/* The state of one message, summed up over all groups. */
struct unfinished {
	bool is_waiting;		/* Some group has yet to take it. */
	bool is_running;		/* A command or a lease holds it. */
};

static int
is_dead_in_some_group(struct txn *tx, uint64_t seq)
{
	for (size_t i = 0; i < tx->groups_cnt; i++) {
		uint64_t next_dead = seq;
		struct dead_row row;
		int got;

		if (tx->groups[i].dead == 0)
			continue;
		got = dead_find_next(tx, tx->groups[i].no, &next_dead, &row,
		    NULL);
		if (got == -1)
			return -1;
		if (got == 1 && next_dead == seq)
			return 1;
	}
	return 0;
}

/*
 * A message that a stream consumer holds counts as finished: it is on its way
 * out, and may be the very message that is pushed.
 */
static int
find_if_waiting_or_running(struct txn *tx, uint64_t seq,
    struct unfinished *unfinished)
{
	*unfinished = (struct unfinished){ 0 };
	for (size_t i = 0; i < tx->groups_cnt; i++) {
		struct claim_row claim;
		struct range range;
		int is_done, is_claimed;

		is_done = done_find(tx, tx->groups[i].no, seq, &range);
		if (is_done == -1)
			return -1;
		if (is_done)
			continue;
		is_claimed = claim_find_covering(tx, tx->groups[i].no, seq,
		    &claim);
		if (is_claimed == -1)
			return -1;
		if (!is_claimed)
			unfinished->is_waiting = true;
		else if (claim_has_command(&claim) ||
		    (claim.flags & CLAIM_LEASE) != 0)
			unfinished->is_running = true;
	}
	return 0;
}

/*
 * Return 1 if the push may be message seq itself, back from a ring of queues.
 */
static int
may_be_original_looped_back(struct txn *tx, uint64_t seq,
    const struct queue_message *pushed, int flags)
{
	struct queue_message original;
	uint64_t found, pos;
	int got;

	if ((flags & QUEUE_PUSH_UNDATED) != 0)
		return 1;
	got = settings_byte_is_locked(&tx->disk->files, BYTE_RELAY);
	if (got != 0)
		return got;
	if (msg_find(tx->disk, seq, &found, &pos) == -1)
		return -1;
	got = msg_read_from(tx->disk, pos, seq, &original);
	if (got != 1)
		return got;
	return original.seq == seq && original.ts_ns == pushed->ts_ns;
}

enum id_status
duplicate_rule_classify(struct txn *tx, uint64_t original,
    const struct queue_message *pushed, int flags)
{
	struct unfinished unfinished;
	int is_dead, has_come_back;

	/* A resumed push repeats nothing, not even a dead letter. */
	if ((flags & QUEUE_PUSH_RESUME) != 0)
		return ID_TAKEN;

	is_dead = is_dead_in_some_group(tx, original);
	if (is_dead == -1)
		return ID_ERROR;
	if (is_dead)
		return ID_FREE;
	if ((flags & QUEUE_PUSH_MOVED) == 0)
		return ID_TAKEN;

	/* A moved message may return to a queue that has finished it. */
	if (find_if_waiting_or_running(tx, original, &unfinished) == -1)
		return ID_ERROR;
	if (unfinished.is_running) {
		if ((flags & QUEUE_PUSH_CHAINED) == 0)
			return ID_TAKEN;
		/* In a ring of queues, this push finishes the running job. */
		has_come_back = may_be_original_looped_back(tx, original,
		    pushed, flags);
		if (has_come_back == -1)
			return ID_ERROR;
		if (!has_come_back)
			return ID_TAKEN_BY_JOB;
	}
	return unfinished.is_waiting ? ID_TAKEN : ID_FREE;
}
