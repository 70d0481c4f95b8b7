/* take: claim the messages that choose_messages.c picks, in one transaction. */

#include <sys/stat.h>

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "bulk_take.h"
#include "choose_messages.h"
#include "settle.h"
#include "lib/base/num.h"
#include "lib/queue/dir/disk/holder_liveness.h"
#include "lib/queue/dir/index/attributes.h"
#include "lib/queue/dir/index/waiting_messages.h"
#include "lib/queue/dir/journal/expire_claims.h"
#include "lib/queue/dir/journal/journal.h"

/* A fast stream is expected to settle its claim within this time. */
#define FAST_NS		(250 * NUM_NS_PER_MS)
#define STALL_NS	(5 * NUM_NS_PER_S)
#define STALL_STEP_NS	(100 * NUM_NS_PER_MS)
/* A take fails after this many failed commits of the index in a row. */
#define REFUSALS_MAX	3

/* The results of one transaction of a take. */
enum { FOUND_NOTHING, TOOK_MESSAGES, NEEDS_ANOTHER_TXN };

/* --- the record ---------------------------------------------------------- */

static int
add_dead_record(struct txn *tx, struct taking *take,
    const struct queue_extent *extent)
{
	static const char reason[] = "tries";
	struct dead_row row = { .pos = extent->pos, .end = extent->end,
	    .key_hash = extent->key_hash, .tries = extent->attempt - 1,
	    .died_ns = (uint64_t)wall_now_ns(),
	    .status = (uint64_t)(int64_t)-SIGKILL };

	return journal_add(tx, &(struct record){ .type = J_DEAD,
	    .group = take->group_no, .dead = { extent->seq, row },
	    .text = reason, .text_len = sizeof(reason) });
}

static int
commit_claim(struct txn *tx, struct taking *take)
{
	struct queue_claim *claim = take->claim;
	struct record record = { .type = J_CLAIM, .group = take->group_no,
	    .claim = { .holder = claim->holder }, .rows = take->rows,
	    .rows_cnt = take->rows_cnt };
	struct mono expected_by = { 0 };
	struct queue_extent extent;

	if (take->plan.is_fast)
		expected_by = mono_after(FAST_NS);
	claim->no = tx->root->next_claim;
	claim->flags = take->plan.claim_flags;
	if (take->how->taker == QUEUE_LEASE)
		record.claim.deadline_ns = (uint64_t)boot_now_ns() +
		    (uint64_t)take->how->lease_ns;
	record.claim.no = claim->no;
	record.claim.flags = claim->flags;
	if (journal_add(tx, &record) == -1)
		return -1;
	for (size_t i = 0; i < take->out_of_tries.len / sizeof(extent); i++) {
		memcpy(&extent, take->out_of_tries.data + i * sizeof(extent),
		    sizeof(extent));
		if (add_dead_record(tx, take, &extent) == -1)
			return -1;
	}
	if (claim->bulk && defer_is_possible(tx, &record))
		return defer_claim(tx, &record, expected_by);
	if (take->plan.may_defer && defer_is_possible(tx, &record) &&
	    choose_undo(tx, take))
		return defer_claim(tx, &record, expected_by);
	return journal_commit_claim(tx);
}

/*
 * The take has found nothing.  If messages are unfinished, but none is claimed,
 * ready or delayed, the index has lost entries.  Have it rebuilt, but only
 * once.
 */
static int
fail_if_index_lost_entries(struct txn *tx, struct taking *take)
{
	const struct group *group = take->group;
	unsigned int lane = 0;
	struct claim_row claim;
	struct entry entry;
	int got;

	if (take->taker->has_rebuilt_index ||
	    (group->finished >= group->cursor_seq &&
	    group->ready + group->parked + group->waiting == 0))
		return 0;
	if ((got = claim_find_next(tx, group->no, 0, &claim)) != 0 ||
	    (got = view_find_ready(tx, group, &lane, 0, &entry)) != 0 ||
	    (got = view_find_delayed(tx, group, 0, 0, &entry)) != 0)
		return got == -1 ? -1 : 0;
	take->taker->has_rebuilt_index = true;
	index_mark_broken(tx->index);
	return -1;
}

static int
compare_extents(const void *a, const void *b)
{
	const struct queue_extent *x = a, *y = b;

	return x->seq < y->seq ? -1 : x->seq > y->seq;
}

static void
sort_extents(struct queue_claim *claim)
{
	size_t i = 1;

	while (i < claim->extents_cnt &&
	    claim->extents[i - 1].seq < claim->extents[i].seq)
		i++;
	if (i < claim->extents_cnt)
		qsort(claim->extents, claim->extents_cnt,
		    sizeof(*claim->extents), compare_extents);
}

/*
 * The disk is too full to go further ahead.  Wait while other consumers work on
 * the older messages, and fail if nobody does.
 */
static int
retry_or_fail_on_full_disk(struct txn *tx, struct taking *take)
{
	struct taker *taker = take->taker;
	const struct group *group = take->group;

	if (taker->stalled_at != group->finished || group->in_flight > 0 ||
	    defer_count_messages(tx, group->no) > 0) {
		taker->stalled_at = group->finished;
		taker->stalled_until = mono_after(STALL_NS);
	}
	if (mono_passed(taker->stalled_until))
		return queue_fail(ENOSPC, "the disk is too full to skip more "
		    "messages; take the older ones first, or free some space");
	taker->paced = true;
	*take->again_ns = wall_now_ns() + STALL_STEP_NS;
	return 0;
}

/* Nothing can be taken now.  Set *again_ns to the time when that may change. */
static int
schedule_next_take(struct txn *tx, struct taking *take)
{
	const struct ahead *ahead = &take->taker->ahead;
	uint64_t due_ns = take->looked_ahead ? ahead->next_due_ns : 0;
	struct entry entry;
	int got = 0;

	*take->again_ns = 0;
	if (take->held_back_by_rate) {
		take->taker->paced = true;
		*take->again_ns = wall_now_ns() + take->pace.next_ns -
		    boot_now_ns();
		return 0;
	}
	if (take->gave_way || take->awaits_orphans) {
		take->taker->paced = true;
		*take->again_ns = wall_now_ns() + GIVE_WAY_NS;
		return 0;
	}
	if (take->looked_ahead && ahead->stop == AHEAD_AT_LIMIT)
		return retry_or_fail_on_full_disk(tx, take);
	if (take->group->waiting > 0 &&
	    (got = view_find_delayed(tx, take->group, 0, 0, &entry)) == -1)
		return -1;
	if (got == 1 && (due_ns == 0 || entry.due_ns < due_ns))
		due_ns = entry.due_ns;
	if (due_ns != 0)
		*take->again_ns =
		    (int64_t)(due_ns - (take->now.steady - take->now.wall));
	if (fail_if_index_lost_entries(tx, take) == -1)
		return -1;
	/*
	 * Due times beyond the cursor may be unknown, so a take that has looked
	 * ahead does not count as idle.
	 */
	if (take->looked_ahead)
		return 0;
	return idle_remember_empty_take(&take->taker->idle, tx, take->group,
	    due_ns);
}

static int
choose_for_claim(struct txn *tx, struct taking *take)
{
	if (take->plan.may_bulk) {
		int got = bulk_choose(tx, take);

		take->claim->bulk = got == 1;
		if (got == 1)
			return 0;
		if (got == -1 || journal_apply_deferred(tx) == -1)
			return -1;
	}
	return choose_messages(tx, take);
}

/*
 * A commit writes a path of pages for each table that has changed, and in a
 * large index that is most of the cost of a job.  So a consumer that has the
 * queue to itself commits once for many jobs.  It commits at once when it runs
 * short of messages, and under a rate limit, whose state is not in the journal.
 */
static void
allow_late_index_commit(struct txn *tx, const struct taking *take)
{
	if (take->plan.may_suspend && take->messages_left == 0 &&
	    take->pace.interval_ns == 0 && tx->deferred_cnt == 0)
		tx->suspend_after = take->taker->tuning.alone_min;
}

/* Give the claim of a command its own holder, unless it has one already. */
static int
ensure_command_holder(struct disk *disk, const struct queue_take *how,
    struct queue_claim *claim)
{
	if (!queue_runs_command(how) || claim->shared != NULL ||
	    claim->holder_fd != -1)
		return 0;
	return holder_make(disk, HOLDER_RUN, &claim->holder, &claim->holder_fd,
	    &claim->lock_fd);
}

/*
 * Run one transaction of a take.  Return TOOK_MESSAGES, FOUND_NOTHING or
 * NEEDS_ANOTHER_TXN, or -1 on error.
 */
static int
take_in_transaction(struct txn *tx, void *arg)
{
	struct taking *take = arg;
	struct copies *copies = &take->taker->copies;
	bool any_expired;

	if (take->attempt_failed)
		ahead_reset(&take->taker->ahead);
	take->attempt_failed = true;
	idle_begin_take(&take->taker->idle, tx->disk, take->group_no,
	    take->how);
	take->claim->extents_cnt = 0;
	take->claim->messages = 0;
	copies_clear(copies);
	take->out_of_tries.len = 0;
	take->rows_cnt = 0;
	take->may_find_more = take->looked_ahead = take->gave_way = false;
	take->now = due_read_clocks(tx->disk);
	take->messages_left = take->how->max_messages;
	take->bytes_left = take->how->max_bytes;
	if (expire_claims(tx, take->is_first_take, &any_expired) == -1)
		return -1;
	take->is_first_take = false;
	if (settlements_stage(tx, take->settlements) == -1)
		return -1;
	if ((take->group = group_find(tx, take->group_no)) == NULL)
		return -1;
	take->taker->paced = take->held_back_by_rate = false;
	if (attr_cached(tx->disk, ATTR_PAUSED) != 0) {
		if (idle_remember_empty_take(&take->taker->idle, tx,
		    take->group, 0) == -1)
			return -1;
		return journal_commit(tx);
	}
	if (rate_limit_get(tx, take->group_no, &take->pace) == -1)
		return -1;
	take->is_rate_limited = take->pace.next_ns > boot_now_ns();
	if (take->pace.interval_ns > 0)
		take->messages_left = 1;
	if (view_promote_due(tx, take->group, &take->now, SCAN_STEP,
	    &take->may_find_more) == -1)
		return -1;
	if (!take->may_find_more && choose_for_claim(tx, take) == -1)
		return -1;
	if (take->rows_cnt > 0) {
		sort_extents(take->claim);
		if (ensure_command_holder(tx->disk, take->how,
		    take->claim) == -1 ||
		    commit_claim(tx, take) == -1)
			return -1;
		if (take->claim->bulk)
			bulk_grow_journal_segment(tx->disk, take);
		if (copies->cnt == take->claim->messages &&
		    take->out_of_tries.len == 0)
			copies->extents = take->claim->extents;
		allow_late_index_commit(tx, take);
		return take->claim->extents_cnt > 0 ? TOOK_MESSAGES :
		    NEEDS_ANOTHER_TXN;
	}
	if (journal_commit(tx) == -1)
		return -1;
	if (take->may_find_more)
		return NEEDS_ANOTHER_TXN;
	/* Before giving up, check whether a holder has just died. */
	if (expire_claims(tx, true, &any_expired) == -1)
		return -1;
	if (any_expired)
		return NEEDS_ANOTHER_TXN;
	return schedule_next_take(tx, take);
}

static int
assign_holder(struct queue *q, const struct queue_take *how,
    struct queue_claim *claim)
{
	struct disk *disk = &q->disk;

	if (how->taker == QUEUE_LEASE)
		return 0;
	if (disk->holder == 0 && holder_make(disk, HOLDER_PROCESS,
	    &disk->holder, &disk->holder_fd, NULL) == -1) {
		disk->holder = 0;
		return -1;
	}
	if (how->holder != NULL) {
		claim->shared = how->holder;
		claim->holder = how->holder->id;
		return 0;
	}
	if (!queue_runs_command(how)) {
		claim->holder = disk->holder;
		return 0;
	}
	/*
	 * A busy consumer creates the FIFO here, outside the lock.  A waiting
	 * one does so only when it gets a message.  A take in order needs the
	 * holder's id to choose its messages.
	 */
	if (q->taker.found_nothing && !how->in_order)
		return 0;
	return ensure_command_holder(disk, how, claim);
}

/* The FIFO's time tells qctl roughly when the holder last took messages. */
static void
add_claim_to_holder(struct queue_holder *holder)
{
	const int64_t precision_ns = 10 * NUM_NS_PER_MS;

	holder->claims_cnt++;
	if (!mono_passed(holder->restamp_at))
		return;
	(void)futimens(holder->fifo_fd, NULL);
	holder->restamp_at = mono_after(precision_ns);
}

/*
 * Put back the messages of qpop -m if their acknowledgement cannot be synced.
 */
static int
undo_at_most_once_ack(struct txn *tx, void *arg)
{
	const struct queue_claim *claim = arg;

	return journal_add_and_commit(tx, &(struct record){ .type = J_UNACK,
	    .group = claim->group, .claim_no = claim->no });
}

/* Report the messages that the last transaction found to have no try left. */
static void
report_new_dead_letters(const struct taking *take)
{
	struct queue_extent extent;

	for (size_t i = 0; i < take->out_of_tries.len &&
	    take->how->died != NULL; i += sizeof(extent)) {
		memcpy(&extent, take->out_of_tries.data + i, sizeof(extent));
		take->how->died(take->how->arg, extent.seq, extent.attempt - 1);
	}
}

/* Repeat the transaction until it has taken messages or has found none. */
static int
run_take_transactions(struct queue *q, struct taking *take)
{
	struct ahead *ahead = &q->taker.ahead;
	bool lazy = (take->plan.may_defer || take->plan.may_bulk) &&
	    take->settlements->cnt == 0;
	int result, refusals = 0;

	while (refusals < REFUSALS_MAX) {
		if (lazy)
			result = txn_run_keep_deferred(q->engine,
			    take_in_transaction, take);
		else
			result = txn_run(q->engine, take_in_transaction, take);
		if (result == -1)
			break;
		take->attempt_failed = false;
		report_new_dead_letters(take);
		if (result != NEEDS_ANOTHER_TXN)
			return result;
		if (take->looked_ahead && ahead->stop == AHEAD_PAUSED &&
		    ahead_skip_blocked_unlocked(&q->disk, ahead) == -1)
			break;
		/* A transaction whose commit failed has made no progress. */
		errno = txn_last_commit_errno(q->engine);
		refusals = errno == 0 ? 0 : refusals + 1;
	}
	ahead_reset(ahead);
	return -1;
}

static int
take_claim(struct queue *q, struct settlements *settlements, uint32_t group,
    const struct queue_take *how, struct queue_claim *claim, int64_t *again_ns)
{
	struct taking *take;
	int rc, saved_errno;
	bool claimed;

	*claim = (struct queue_claim){ .holder_fd = -1, .lock_fd = -1 };
	claim->group = group;
	*again_ns = 0;
	if (settlements->cnt == 0 && idle_can_skip_take(&q->taker.idle,
	    &q->disk, group, how, again_ns)) {
		disk_close_stale_segments(&q->disk);
		return 0;
	}
	if ((take = calloc(1, sizeof(*take))) == NULL)
		return -1;
	if (assign_holder(q, how, claim) == -1) {
		free(take);
		return -1;
	}
	take->taker = &q->taker;
	take->rows = q->taker.rows;
	take->rows_cap = q->taker.rows_cap;
	take->group_no = group;
	take->how = how;
	take->plan = take_plan(how, &q->taker.tuning);
	take->claim = claim;
	take->again_ns = again_ns;
	take->settlements = settlements;
	take->is_first_take = !q->taker.has_taken;
	rc = run_take_transactions(q, take);
	q->taker.has_taken = true;
	q->taker.found_nothing = rc == FOUND_NOTHING;
	claimed = rc == TOOK_MESSAGES;
	if (claimed && how->at_most_once && engine_sync(q->engine) == -1) {
		saved_errno = errno;
		if (txn_run(q->engine, undo_at_most_once_ack, claim) == 0)
			claimed = false;
		errno = saved_errno;
		rc = -1;
	}
	saved_errno = errno;
	q->taker.rows = take->rows;
	q->taker.rows_cap = take->rows_cap;
	own_keys_release(&take->own_keys);
	successors_release(&take->successors);
	buf_release(&take->out_of_tries);
	free(take);
	q->taker.open_claims += claimed && claim->holder == q->disk.holder;
	if (claimed && claim->shared != NULL)
		add_claim_to_holder(claim->shared);
	if (rc == TOOK_MESSAGES) {
		claim->at = claim->near = 0;
		claim->at_pos = claim->extents[0].pos;
		claim->at_seq = claim->extents[0].seq;
		return 1;
	}
	/*
	 * A recorded claim keeps its FIFO.  Once that is closed, other
	 * processes see that the holder is dead, and free the key.
	 */
	if (queue_runs_command(how) && !claimed && claim->shared == NULL)
		holder_remove(&q->disk, claim->holder, -1);
	queue_claim_release(claim);
	errno = saved_errno;
	return rc;
}

static bool
settles_or_takes_in_bulk(const struct taker *taker,
    const struct settlements *all, const struct queue_take *how)
{
	for (size_t i = 0; i < all->cnt; i++)
		if (all->list[i].claim->bulk)
			return true;
	return how != NULL && take_plan(how, &taker->tuning).may_bulk;
}

int
dir_settle_and_take(struct queue *q, struct queue_settlement *settlements,
    size_t settlements_cnt, uint32_t group, const struct queue_take *how,
    struct queue_claim *claim, int64_t *again_ns)
{
	struct settlements all = { settlements, settlements_cnt, false };
	struct mono patience = q->disk.patience;
	int taken = 0, saved_errno;

	/*
	 * Settle bulk claims separately.  A transaction that both settles and
	 * takes would enter all deferred claims in the index.
	 */
	if (settles_or_takes_in_bulk(&q->taker, &all, how)) {
		q->disk.patience = MONO_NEVER;
		taken = settlements_finish_one_by_one(q, &all);
		q->disk.patience = patience;
		all.cnt = 0;
	}
	if (how != NULL && taken == 0)
		taken = take_claim(q, &all, group, how, claim, again_ns);
	saved_errno = errno;
	/* Finished work is recorded however long the lock takes. */
	q->disk.patience = MONO_NEVER;
	if (settlements_finish(q, &all) == -1)
		taken = -1;
	else
		errno = saved_errno;
	q->disk.patience = patience;
	return taken;
}

int
dir_take(struct queue *q, uint32_t group, const struct queue_take *how,
    struct queue_claim *claim, int64_t *again_ns)
{
	return dir_settle_and_take(q, NULL, 0, group, how, claim, again_ns);
}

bool
dir_is_throttled(const struct queue *q)
{
	return q->taker.paced;
}
