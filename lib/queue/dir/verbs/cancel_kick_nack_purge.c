/*
 * cancel_kick_nack_purge: end messages, delays or claims early.
 *
 * A cancel uses only records that every release knows.  A waiting message is
 * claimed and acknowledged in one batch.  A message with a running command is
 * finished by J_GONE, and its claim is fenced, so that its key stays busy until
 * the command ends.  A byte in the claim's FIFO notifies the consumer; see
 * queue_poll_cancel().  An old release ignores that byte, and lets the command
 * run to its end.
 */

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "verbs.h"
#include "lib/queue/dir/disk/holder_liveness.h"
#include "lib/queue/dir/index/waiting_messages.h"
#include "lib/queue/dir/journal/expire_claims.h"
#include "lib/queue/dir/journal/journal.h"

/* One transaction cancels or kicks at most this many messages. */
#define CANCEL_STEP	256U

struct cancel_or_kick {
	int (*handle_message)(struct txn *tx, struct cancel_or_kick *request,
	    const struct group *group, uint64_t seq);
	uint32_t group;
	const uint64_t *seqs;
	int *errnums;
	size_t cnt;
	uint64_t claims_made;		/* The claims of this transaction. */
	/* An array of uint64_t holder ids. */
	struct buf holders_to_notify;
};

/*
 * Find message seq in the log; return 0 if it is missing.  Set entry->due_ns to
 * the time under which the index lists it as delayed, or else to 0.  That time
 * comes from its push or from its last try.
 */
static int
find_waiting_entry(struct txn *tx, const struct group *group, uint64_t seq,
    struct entry *entry)
{
	uint64_t tries, due[2];
	struct entry delayed;
	int got;

	if ((got = msg_find_entry(tx->disk, seq, entry)) != 1)
		return got;
	due[0] = entry->due_ns;
	if (retry_note_get(tx, group, seq, &tries, &due[1]) == -1)
		return -1;
	entry->due_ns = 0;
	for (size_t i = 0; i < 2; i++) {
		if (due[i] == 0)
			continue;
		got = view_find_delayed(tx, group, due[i], seq, &delayed);
		if (got == -1)
			return -1;
		if (got == 1 && delayed.seq == seq && delayed.due_ns == due[i])
			entry->due_ns = due[i];
	}
	return 1;
}

/* Free the message's id for a new push, as removing a dead letter does. */
static int
forget_id(struct txn *tx, uint32_t group, uint64_t seq)
{
	return journal_add(tx, &(struct record){ .type = J_BURIED,
		.group = group, .seq = seq });
}

static int
add_ack_record(struct txn *tx, uint32_t group, uint64_t claim_no, uint64_t seq,
    uint64_t end)
{
	struct acked_range row = { .start = seq, .count = 1, .end_pos = end };

	return journal_add(tx, &(struct record){ .type = J_ACK, .group = group,
	    .claim_no = claim_no, .rows = &row, .rows_cnt = 1 });
}

/* Claim a waiting message, so that the next record can settle it. */
static int
claim_waiting_message(struct txn *tx, const struct cancel_or_kick *request,
    uint64_t claim_no, const struct entry *entry, uint64_t tries)
{
	struct claimed_range row = { .start = entry->seq, .count = 1,
	    .pos = entry->pos, .end = entry->end, .key_hash = entry->key_hash,
	    .due_ns = entry->due_ns, .tries = tries };
	/* The claim is an expired lease, because a lease needs no holder. */
	struct record claim = { .type = J_CLAIM, .group = request->group,
	    .claim = { .flags = CLAIM_LEASE, .no = claim_no, .deadline_ns = 1 },
	    .rows = &row, .rows_cnt = 1 };

	return journal_add(tx, &claim);
}

static int
cancel_waiting(struct txn *tx, struct cancel_or_kick *request,
    const struct entry *entry)
{
	uint64_t claim_no = tx->root->next_claim + request->claims_made++;

	return claim_waiting_message(tx, request, claim_no, entry, 0) == -1 ?
	    -1 : add_ack_record(tx, request->group, claim_no, entry->seq,
	    entry->end);
}

/*
 * Finish a message whose command runs.  Its key stays busy until the command
 * ends.
 */
static int
cancel_running(struct txn *tx, struct cancel_or_kick *request,
    const struct claim_row *claim)
{
	struct record fence = { .type = J_FENCE, .group = request->group,
	    .fence = { .start = claim->start, .force = false } };
	struct range gone = { claim->start, claim->start + 1, claim->end };

	if (buf_put(&request->holders_to_notify, &claim->holder,
	    sizeof(claim->holder)) == -1 || journal_add(tx, &fence) == -1)
		return -1;
	/*
	 * qpop -m, a purge or an earlier cancel may have finished it already.
	 */
	if ((claim->flags & CLAIM_ACKED) != 0)
		return 0;
	return journal_add(tx, &(struct record){ .type = J_GONE,
	    .group = request->group, .rows = &gone, .rows_cnt = 1 });
}

/* Return the message's errnum for queue_cancel(), or -1 if the queue fails. */
static int
cancel_message(struct txn *tx, struct cancel_or_kick *request,
    const struct group *group, uint64_t seq)
{
	struct claim_row claim;
	struct entry entry;
	struct range range;
	int got, errnum = 0;

	if ((got = claim_find_covering(tx, request->group, seq, &claim)) == -1)
		return -1;
	if (got == 1 && (claim.flags & CLAIM_LEASE) != 0) {
		got = add_ack_record(tx, request->group, claim.no, seq,
		    claim.end);
	} else if (got == 1 && claim_has_command(&claim)) {
		got = cancel_running(tx, request, &claim);
		errnum = EINPROGRESS;
	} else if (got == 1) {
		return EBUSY;		/* A stream is writing it out. */
	} else {
		if ((got = done_find(tx, request->group, seq, &range)) != 0)
			return got == -1 ? -1 : ENOMSG;
		if ((got = find_waiting_entry(tx, group, seq, &entry)) != 1)
			return got == -1 ? -1 : ENOMSG;
		got = cancel_waiting(tx, request, &entry);
	}
	return got == -1 ||
	    forget_id(tx, request->group, seq) == -1 ? -1 : errnum;
}

/*
 * Claim a delayed message, and put it back as due now.  Return its errnum for
 * queue_kick(), or -1 if the queue fails.
 */
static int
make_delayed_message_due(struct txn *tx, struct cancel_or_kick *request,
    const struct group *group, uint64_t seq)
{
	struct now now = due_read_clocks(tx->disk);
	uint64_t claim_no, tries, due;
	struct entry pushed, entry;
	struct claim_row claim;
	struct range range;
	int got;

	if ((got = claim_find_covering(tx, request->group, seq, &claim)) != 0 ||
	    (got = done_find(tx, request->group, seq, &range)) != 0 ||
	    (got = msg_find_entry(tx->disk, seq, &pushed)) != 1 ||
	    (got = find_waiting_entry(tx, group, seq, &entry)) != 1)
		return got == -1 ? -1 : ENOMSG;
	if ((got = retry_note_get(tx, group, seq, &tries, &due)) == -1)
		return -1;
	if (due_passed(&now, got == 1 ? due : pushed.due_ns) &&
	    due_passed(&now, entry.due_ns))
		return EALREADY;
	claim_no = tx->root->next_claim + request->claims_made++;
	return claim_waiting_message(tx, request, claim_no, &entry,
	    tries) == -1 ? -1 :
	    journal_add_give_back(tx, request->group, claim_no, true,
	    now.wall, seq);
}

static int
cancel_or_kick_batch(struct txn *tx, void *arg)
{
	struct cancel_or_kick *request = arg;
	const struct group *group;
	bool any_expired;

	/* First put back the messages of dead consumers. */
	if (expire_claims(tx, true, &any_expired) == -1)
		return -1;
	if ((group = group_find(tx, request->group)) == NULL)
		return -1;
	request->claims_made = 0;
	request->holders_to_notify.len = 0;
	for (size_t i = 0; i < request->cnt; i++)
		if ((request->errnums[i] = request->handle_message(tx, request,
		    group, request->seqs[i])) == -1)
			return -1;
	return journal_commit(tx);
}

static void
notify_holders(struct disk *disk, const struct buf *holders)
{
	uint64_t id;

	for (size_t at = 0; at < holders->len; at += sizeof(id)) {
		memcpy(&id, holders->data + at, sizeof(id));
		holder_notify_cancel(disk, id);
	}
}

static int
cancel_or_kick_all(struct queue *q, struct cancel_or_kick request,
    const uint64_t *seqs, int *errnums, size_t cnt)
{
	int rc = 0;

	for (size_t i = 0; i < cnt && rc != -1; i += request.cnt) {
		request.seqs = seqs + i;
		request.errnums = errnums + i;
		request.cnt = cnt - i < CANCEL_STEP ? cnt - i : CANCEL_STEP;
		if ((rc = txn_run(q->engine, cancel_or_kick_batch,
		    &request)) != -1)
			notify_holders(&q->disk, &request.holders_to_notify);
	}
	buf_release(&request.holders_to_notify);
	if (rc == -1 || engine_sync(q->engine) == -1)
		return -1;
	page_wake_waiters(&q->disk.page);
	(void)reclaim_if_due(q->engine);
	return 0;
}

int
dir_cancel(struct queue *q, uint32_t group, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	return cancel_or_kick_all(q, (struct cancel_or_kick){
	    .handle_message = cancel_message, .group = group }, seqs, errnums,
	    cnt);
}

int
dir_kick(struct queue *q, uint32_t group, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	return cancel_or_kick_all(q, (struct cancel_or_kick){
	    .handle_message = make_delayed_message_due, .group = group },
	    seqs, errnums, cnt);
}

bool
dir_poll_cancel(struct queue *q, const struct queue_claim *claim)
{
	char notice;

	(void)q;
	return claim->holder_fd != -1 &&
	    read(claim->holder_fd, &notice, 1) == 1;
}

/* --- nack ---------------------------------------------------------------- */

struct nack_request {
	uint32_t group;
	bool force;
	const uint64_t *seqs;
	int *errnums;
	size_t cnt;
};

/*
 * Fence the claim of a message.  Return its errnum for queue_nack(), or -1 if
 * the queue fails.  A stream has many messages in one row, which can only be
 * fenced as a whole.
 */
static int
nack_message(struct txn *tx, const struct nack_request *request, uint64_t seq)
{
	struct claim_row claim;
	int got = claim_find_covering(tx, request->group, seq, &claim);

	if (got != 1)
		return got == -1 ? -1 : ENOMSG;
	/* The message is finished, and the claim only keeps its key busy. */
	if (!request->force && (claim.flags & CLAIM_ACKED) != 0)
		return ENOMSG;
	if (!request->force && claim.count > 1)
		return EBUSY;
	return journal_add(tx, &(struct record){ .type = J_FENCE,
	    .group = request->group, .fence = { .start = claim.start,
	    .force = request->force || (claim.flags & CLAIM_LEASE) != 0 } });
}

static int
nack_messages(struct txn *tx, void *arg)
{
	const struct nack_request *request = arg;
	bool any_expired;

	if (group_find(tx, request->group) == NULL)
		return -1;
	if (expire_claims(tx, true, &any_expired) == -1)
		return -1;
	for (size_t i = 0; i < request->cnt; i++)
		if ((request->errnums[i] = nack_message(tx, request,
		    request->seqs[i])) == -1)
			return -1;
	return journal_commit(tx);
}

int
dir_nack(struct queue *q, uint32_t group, bool force, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	struct nack_request request = { group, force, seqs, errnums, cnt };

	return txn_run(q->engine, nack_messages, &request) == -1 ? -1 :
	    engine_sync_and_wake(q->engine, false);
}

/* --- purge --------------------------------------------------------------- */

struct purge_request {
	uint32_t group;
	uint64_t *count;
};

static int
purge_group(struct txn *tx, void *arg)
{
	const struct purge_request *request = arg;
	const struct group *group = group_find(tx, request->group);
	struct wal_mark end = wal_visible(&tx->disk->log);

	if (group == NULL)
		return -1;
	*request->count = end.seq > group->finished ?
	    end.seq - group->finished : 0;
	return journal_add_and_commit(tx,
	    &(struct record){ .type = J_PURGE, .group = request->group,
	    .from = { .seq = end.seq, .pos = end.pos } });
}

int
dir_purge(struct queue *q, uint32_t group, uint64_t *count)
{
	struct purge_request request = { group, count };

	/* Commit pending pushes first, so that they are purged too. */
	if (wal_commit_all(&q->disk.log) == -1 ||
	    txn_run(q->engine, purge_group, &request) == -1 ||
	    engine_sync_and_wake(q->engine, false) == -1)
		return -1;
	(void)reclaim_if_due(q->engine);
	return 0;
}
