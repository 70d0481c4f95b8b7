/* take: claim the messages that choose.c picks, in one transaction. */

#include <sys/stat.h>

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "bulk_take.h"
#include "choose.h"
#include "settle.h"
#include "lib/base/num.h"
#include "lib/queue/dir/disk/holder.h"
#include "lib/queue/dir/index/attributes.h"
#include "lib/queue/dir/index/waiting.h"
#include "lib/queue/dir/journal/expire_claims.h"
#include "lib/queue/dir/journal/journal.h"

#define FAST_NS		(250 * NUM_NS_PER_MS)	/* Then it is not fast. */
#define STALL_NS	(5 * NUM_NS_PER_S)
#define STALL_STEP_NS	(100 * NUM_NS_PER_MS)
#define REFUSALS_MAX	3		/* of the index's commit, in a row */

/* --- the record ---------------------------------------------------------- */

static int
dead_record(struct txn *tx, struct taking *t, const struct queue_extent *x)
{
	static const char why[] = "tries";
	struct dead_row row = { .pos = x->pos, .end = x->end,
	    .key_hash = x->key_hash, .tries = x->attempt - 1, .died_ns =
	    (uint64_t)wall_now_ns(), .status = (uint64_t)(int64_t)-SIGKILL };

	return journal_add(tx, &(struct record){ .type = J_DEAD,
		.group = t->group, .dead = { x->seq, row },
		.text = why, .text_len = sizeof(why) });
}

static int
claim_record(struct txn *tx, struct taking *t)
{
	struct queue_claim *c = t->c;
	struct record r = { .type = J_CLAIM, .group = t->group,
		.claim = { .holder = c->holder },
		.rows = t->rows, .rows_cnt = t->rows_cnt };
	struct mono expected_by = { 0 };
	struct queue_extent x;

	if (t->plan.is_fast)
		expected_by = mono_after(FAST_NS);
	c->no = tx->root->next_claim;
	c->flags = t->plan.claim_flags;
	if (t->how->taker == QUEUE_LEASE)
		r.claim.deadline_ns = (uint64_t)boot_now_ns() +
		    (uint64_t)t->how->lease_ns;
	r.claim.no = c->no;
	r.claim.flags = c->flags;
	if (journal_add(tx, &r) == -1)
		return -1;
	for (size_t i = 0; i < t->doomed.len / sizeof(x); i++) {
		memcpy(&x, t->doomed.data + i * sizeof(x), sizeof(x));
		if (dead_record(tx, t, &x) == -1)
			return -1;
	}
	if (c->bulk && defer_is_possible(tx, &r))
		return defer_claim(tx, &r, expected_by);
	if (t->plan.may_defer && defer_is_possible(tx, &r) &&
	    choose_undo(tx, t))
		return defer_claim(tx, &r, expected_by);
	return journal_commit_taken(tx);
}

/*
 * Nothing could be taken, nobody has anything, nothing waits for its time or
 * for somebody else's part, and yet not all is finished: the index has lost
 * something.  Once, it is made anew.
 */
static int
doubt(struct txn *tx, struct taking *t)
{
	const struct group *g = t->g;
	unsigned int lane = 0;
	struct claim_row c;
	struct entry e;
	int got;

	if (t->taker->doubted || (g->finished >= g->cursor_seq &&
	    g->ready + g->parked + g->waiting == 0))
		return 0;
	if ((got = claim_next(tx, g->no, 0, &c)) != 0 ||
	    (got = view_find_ready(tx, g, &lane, 0, &e)) != 0 ||
	    (got = view_find_delayed(tx, g, 0, 0, &e)) != 0)
		return got == -1 ? -1 : 0;
	t->taker->doubted = true;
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
sort_extents(struct queue_claim *c)
{
	size_t i = 1;

	while (i < c->extents_cnt && c->extents[i - 1].seq < c->extents[i].seq)
		i++;
	if (i < c->extents_cnt)
		qsort(c->extents, c->extents_cnt, sizeof(*c->extents),
		    compare_extents);
}

/*
 * The disk is too full to go further ahead.  Wait while other consumers work on
 * the older messages, and fail if nobody does.
 */
static int
wait_for_others(struct txn *tx, struct taking *t)
{
	struct taker *taker = t->taker;
	const struct group *g = t->g;

	if (taker->stalled_at != g->finished || g->in_flight > 0 ||
	    defer_count_messages(tx, g->no) > 0) {
		taker->stalled_at = g->finished;
		taker->stalled_until = mono_after(STALL_NS);
	}
	if (mono_passed(taker->stalled_until))
		return queue_fail(ENOSPC, "the disk is too full to skip more "
		    "messages; take the older ones first, or free some space");
	taker->paced = true;
	*t->again = wall_now_ns() + STALL_STEP_NS;
	return 0;
}

/* Nothing can be taken now.  Say when that may change. */
static int
find_next_time(struct txn *tx, struct taking *t)
{
	const struct ahead *ahead = &t->taker->ahead;
	uint64_t due_ns = t->looked_ahead ? ahead->next_due_ns : 0;
	struct entry e;
	int got = 0;

	*t->again = 0;
	if (t->held_back) {
		t->taker->paced = true;
		*t->again = wall_now_ns() + t->pace.next_ns - boot_now_ns();
		return 0;
	}
	if (t->gave_way || t->awaits_orphans) {
		t->taker->paced = true;
		*t->again = wall_now_ns() + GIVE_WAY_NS;
		return 0;
	}
	if (t->looked_ahead && ahead->stop == AHEAD_AT_LIMIT)
		return wait_for_others(tx, t);
	if (t->g->waiting > 0 &&
	    (got = view_find_delayed(tx, t->g, 0, 0, &e)) == -1)
		return -1;
	if (got == 1 && (due_ns == 0 || e.due_ns < due_ns))
		due_ns = e.due_ns;
	if (due_ns != 0)
		*t->again = (int64_t)(due_ns - (t->now.steady - t->now.wall));
	if (doubt(tx, t) == -1)
		return -1;
	/* Only the view is certain to know every due time. */
	if (t->looked_ahead)
		return 0;
	return idle_confirm(&t->taker->idle, tx, t->g, due_ns);
}

static int
choose_for_claim(struct txn *tx, struct taking *t)
{
	if (t->plan.may_bulk) {
		int got = bulk_choose(tx, t);

		t->c->bulk = got == 1;
		if (got == 1)
			return 0;
		if (got == -1 || journal_apply_deferred(tx) == -1)
			return -1;
	}
	return choose_messages(tx, t);
}

/*
 * A commit writes a path of pages for each table that has changed, and in a
 * large index that is most of the cost of a job.  So a consumer that has the
 * queue to itself commits once for many jobs.  It commits at once when it runs
 * short of messages, and when it has a pace, which is not in the journal.
 */
static void
allow_index_to_lag(struct txn *tx, const struct taking *t)
{
	if (t->plan.may_suspend && t->left == 0 && t->pace.interval_ns == 0 &&
	    tx->deferred_cnt == 0)
		tx->suspend_after = t->taker->tuning.alone_min;
}

/* Give the claim of a command its own holder, unless it has one already. */
static int
ensure_command_holder(struct disk *disk, const struct queue_take *how,
    struct queue_claim *c)
{
	if (!queue_runs_command(how) || c->shared != NULL || c->holder_fd != -1)
		return 0;
	return holder_make(disk, HOLDER_RUN, &c->holder, &c->holder_fd,
	    &c->lock_fd);
}

/* 1 taken; 0 nothing; 2 go on in another transaction. */
static int
take_fn(struct txn *tx, void *arg)
{
	struct taking *t = arg;
	struct copies *copies = &t->taker->copies;
	bool any;

	if (t->unfinished)
		ahead_reset(&t->taker->ahead);
	t->unfinished = true;
	idle_begin_take(&t->taker->idle, tx->disk, t->group, t->how);
	t->c->extents_cnt = 0;
	t->c->messages = 0;
	copies_clear(copies);
	t->doomed.len = 0;
	t->rows_cnt = 0;
	t->more = t->looked_ahead = t->gave_way = false;
	t->now = due_now(tx->disk);
	t->left = t->how->max_messages;
	t->bytes_left = t->how->max_bytes;
	if (expire_claims(tx, t->first, &any) == -1)
		return -1;
	t->first = false;
	if (settlements_stage(tx, t->settlements) == -1)
		return -1;
	if ((t->g = group_find(tx, t->group)) == NULL)
		return -1;
	t->taker->paced = t->held_back = false;
	if (attr_cached(tx->disk, ATTR_PAUSED) != 0) {
		if (idle_confirm(&t->taker->idle, tx, t->g, 0) == -1)
			return -1;
		return journal_commit(tx);
	}
	if (rate_limit_get(tx, t->group, &t->pace) == -1)
		return -1;
	t->early = t->pace.next_ns > boot_now_ns();
	if (t->pace.interval_ns > 0)
		t->left = 1;
	if (view_promote_due(tx, t->g, &t->now, SCAN_STEP, &t->more) == -1)
		return -1;
	if (!t->more && choose_for_claim(tx, t) == -1)
		return -1;
	if (t->rows_cnt > 0) {
		sort_extents(t->c);
		if (ensure_command_holder(tx->disk, t->how, t->c) == -1 ||
		    claim_record(tx, t) == -1)
			return -1;
		if (t->c->bulk)
			bulk_lengthen_journal(tx->disk, t);
		if (copies->cnt == t->c->messages && t->doomed.len == 0)
			copies->extents = t->c->extents;
		allow_index_to_lag(tx, t);
		return t->c->extents_cnt > 0 ? 1 : 2;
	}
	if (journal_commit(tx) == -1)
		return -1;
	if (t->more)
		return 2;
	/* What a holder had that has just died? */
	if (expire_claims(tx, true, &any) == -1)
		return -1;
	if (any)
		return 2;
	return find_next_time(tx, t);
}

static int
need_holder(struct queue *q, const struct queue_take *how,
    struct queue_claim *c)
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
		c->shared = how->holder;
		c->holder = how->holder->id;
		return 0;
	}
	if (!queue_runs_command(how)) {
		c->holder = disk->holder;
		return 0;
	}
	/*
	 * A busy consumer creates the FIFO here, outside the lock.  A waiting
	 * one does so only when it gets a message.  A take in order needs the
	 * holder's id to choose its messages.
	 */
	if (q->taker.found_nothing && !how->in_order)
		return 0;
	return ensure_command_holder(disk, how, c);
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

/* Acknowledged before delivery, but not on disk: nothing is delivered. */
static int
unack_fn(struct txn *tx, void *arg)
{
	const struct queue_claim *c = arg;

	return journal_write(tx, &(struct record){ .type = J_UNACK,
		.group = c->group, .claim_no = c->no });
}

/* What the last transaction found without a try left, and buried. */
static void
tell_dead(const struct taking *t)
{
	struct queue_extent x;

	for (size_t i = 0; i < t->doomed.len && t->how->died != NULL;
	    i += sizeof(x)) {
		memcpy(&x, t->doomed.data + i, sizeof(x));
		t->how->died(t->how->arg, x.seq, x.attempt - 1);
	}
}

/* Run transactions until one takes messages or finds none: 1, 0, -1. */
static int
run_takes(struct queue *q, struct taking *t)
{
	struct ahead *ahead = &q->taker.ahead;
	bool lazy = (t->plan.may_defer || t->plan.may_bulk) &&
	    t->settlements->cnt == 0;
	int result, refusals = 0;

	while (refusals < REFUSALS_MAX) {
		if (lazy)
			result = txn_run_lazy(q->engine, take_fn, t);
		else
			result = txn_run(q->engine, take_fn, t);
		if (result == -1)
			break;
		t->unfinished = false;
		tell_dead(t);
		if (result != 2)
			return result;
		if (t->looked_ahead && ahead->stop == AHEAD_PAUSED &&
		    ahead_skim(&q->disk, ahead) == -1)
			break;
		/* Without its commit, a transaction has made no progress. */
		errno = txn_commit_error(q->engine);
		refusals = errno == 0 ? 0 : refusals + 1;
	}
	ahead_reset(ahead);
	return -1;
}

static int
take_claim(struct queue *q, struct settlements *settlements, uint32_t group,
    const struct queue_take *how, struct queue_claim *claim, int64_t *again_ns)
{
	struct taking *t;
	int r, saved;
	bool claimed;

	*claim = (struct queue_claim){ .holder_fd = -1, .lock_fd = -1 };
	claim->group = group;
	*again_ns = 0;
	if (settlements->cnt == 0 && idle_can_skip_take(&q->taker.idle,
	    &q->disk, group, how, again_ns)) {
		disk_close_stale(&q->disk);
		return 0;
	}
	if ((t = calloc(1, sizeof(*t))) == NULL)
		return -1;
	if (need_holder(q, how, claim) == -1) {
		free(t);
		return -1;
	}
	t->taker = &q->taker;
	t->rows = q->taker.rows;
	t->rows_cap = q->taker.rows_cap;
	t->group = group;
	t->how = how;
	t->plan = take_plan(how, &q->taker.tuning);
	t->c = claim;
	t->again = again_ns;
	t->settlements = settlements;
	t->first = !q->taker.took;
	r = run_takes(q, t);
	q->taker.took = true;
	q->taker.found_nothing = r == 0;
	claimed = r == 1;
	if (claimed && how->at_most_once && engine_sync(q->engine) == -1) {
		saved = errno;
		if (txn_run(q->engine, unack_fn, claim) == 0)
			claimed = false;
		errno = saved;
		r = -1;
	}
	saved = errno;
	q->taker.rows = t->rows;
	q->taker.rows_cap = t->rows_cap;
	own_keys_release(&t->own_keys);
	successors_release(&t->successors);
	buf_release(&t->doomed);
	free(t);
	q->taker.open_claims += claimed && claim->holder == q->disk.holder;
	if (claimed && claim->shared != NULL)
		add_claim_to_holder(claim->shared);
	if (r == 1) {
		claim->at = claim->near = 0;
		claim->at_pos = claim->extents[0].pos;
		claim->at_seq = claim->extents[0].seq;
		return 1;
	}
	/* A claim that stands keeps its FIFO: closed, it frees the key; gone,
	 * it would count as held. */
	if (queue_runs_command(how) && !claimed && claim->shared == NULL)
		holder_remove(&q->disk, claim->holder, -1);
	queue_claim_release(claim);
	errno = saved;
	return r;
}

static bool
involves_bulk(const struct taker *taker, const struct settlements *all,
    const struct queue_take *how)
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
	int taken = 0, saved;

	/* A joint transaction would enter all deferred claims in the index. */
	if (involves_bulk(&q->taker, &all, how)) {
		q->disk.patience = MONO_NEVER;
		taken = settlements_finish_lazily(q, &all);
		q->disk.patience = patience;
		all.cnt = 0;
	}
	if (how != NULL && taken == 0)
		taken = take_claim(q, &all, group, how, claim, again_ns);
	saved = errno;
	/* Finished work is recorded however long the lock takes. */
	q->disk.patience = MONO_NEVER;
	if (settlements_finish(q, &all) == -1)
		taken = -1;
	else
		errno = saved;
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
dir_paced(const struct queue *q)
{
	return q->taker.paced;
}
