/*
 * queue_shortcuts: draw small thresholds for the engine's shortcuts, and count
 * how often each was taken.  No result shows that, so this looks inside.
 *
 * Use:     included by one test program only.
 */
#ifndef TESTS_QUEUE_SHORTCUTS_H
#define TESTS_QUEUE_SHORTCUTS_H

#include "lib/queue/dir/index/dedup_ids.h"
#include "lib/queue/dir/txn/inside.h"
#include "lib/queue/dir/verbs/verbs.h"
#include "queue_compare.h"

enum shortcut {
	DEFERRED, DEFERRED_IN_ORDER, BULK, BULK_IN_ORDER, SUSPENDED,
	SUSPENDED_IN_ORDER, LOOKED_AHEAD, LAGGING_IDS, LOADED_IDS, SHORTCUTS
};

static const char *const shortcut_names[SHORTCUTS] = {
	[DEFERRED] = "deferred claims",
	[DEFERRED_IN_ORDER] = "deferred claims in order",
	[BULK] = "bulk claims",
	[BULK_IN_ORDER] = "bulk claims in order",
	[SUSPENDED] = "suspended commits",
	[SUSPENDED_IN_ORDER] = "suspended commits in order",
	[LOOKED_AHEAD] = "takes after a blocked message",
	[LAGGING_IDS] = "duplicates while ids lag",
	[LOADED_IDS] = "pushes that had to load ids",
};

static uint64_t shortcut_counts[SHORTCUTS];

/* The handles of a round differ, as programs of different releases would. */
static void
draw_tuning(struct queue *q)
{
	struct tuning *tuning = &q->taker.tuning;

	if (tw->small_window)
		tuning->window = rnd(2) * 3;
	if (chance(70))
		tuning->alone_min = 1 + (unsigned int)rnd(2);
	if (chance(80))
		tuning->bulk_min = 1 + rnd(3);
	if (chance(50))
		tuning->lengthen_min = 1 + rnd(8);
	if (chance(30))
		tuning->fast_bytes = UINT64_MAX;
	if (chance(80))
		q->engine->txn.load_step = 1 + rnd(3);
}

static void
count_shortcuts_of_take(const struct queue *q, const struct queue_take *how,
    const struct queue_claim *claim)
{
	const struct txn *tx = &q->engine->txn;
	bool deferred = tx->deferred_cnt > 0 &&
	    tx->deferred[tx->deferred_cnt - 1].no == claim->no;
	const struct passed_keys *passed = &q->taker.ahead.passed;

	if (deferred && claim->bulk)
		shortcut_counts[how->in_order ? BULK_IN_ORDER : BULK]++;
	else if (deferred)
		shortcut_counts[how->in_order ? DEFERRED_IN_ORDER : DEFERRED]++;
	if (index_txn_is_suspended(tx->index) && how->in_order)
		shortcut_counts[SUSPENDED_IN_ORDER]++;
	else if (index_txn_is_suspended(tx->index))
		shortcut_counts[SUSPENDED]++;
	for (size_t i = 0; i < passed->cnt; i++)
		if (passed->keys[i].claim_no == claim->no) {
			shortcut_counts[LOOKED_AHEAD]++;
			break;
		}
}

static void
count_shortcuts_of_duplicate(const struct queue *q)
{
	const struct txn *tx = &q->engine->txn;

	if (tx->recent != NULL && ids_may_be_unindexed_before(tx, UINT64_MAX))
		shortcut_counts[LAGGING_IDS]++;
}

/* Call this before a push with ids.  Only a first one cannot let them lag. */
static int
count_shortcuts_of_push(struct txn *tx, void *arg)
{
	(void)arg;
	shortcut_counts[LOADED_IDS] += ids_should_bulk_load(tx);
	return 0;
}

#endif /* TESTS_QUEUE_SHORTCUTS_H */
