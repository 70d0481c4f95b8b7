/*
 * take_plan: the order and the shortcuts of a take, for each kind of consumer.
 *
 * Each shortcut avoids a different cost of the index:
 *
 *   defer    defer_claim()     The rows of a stream's keys, which would be
 *                              deleted a few milliseconds later.
 *   bulk     bulk_take.h       The row of each message in a large batch.
 *   suspend  index_suspend_txn()
 *                              A commit for each job of a lone consumer.
 *   ahead    lookahead/        An entry in the view for each blocked message.
 *
 * A fifth shortcut is for producers: index/dedup_ids.c lets the table of ids
 * lag.
 *
 *   taker    option        order     defer  bulk  suspend  ahead
 *   stream                 earliest  yes    -     -        yes
 *   lease                  by turns  -      -     -        yes
 *   command                by turns  -      yes   yes      yes
 *   worker                 by turns  -      -     yes      yes
 *   any      in_order      in order         (1)            -
 *   any      at_most_once            -      -
 *   any      done_below              -      -
 *
 * A blank keeps the taker's entry.  (1) A worker gets bulk claims, too.
 * The plan only allows a shortcut; the state of the queue may still forbid it.
 */
#ifndef LIB_QUEUE_DIR_VERBS_TAKE_PLAN_H
#define LIB_QUEUE_DIR_VERBS_TAKE_PLAN_H

#include "lib/queue/consume.h"

/* The sizes at which the shortcuts begin.  Only tests change them. */
struct tuning {
	/* The index lists about this many messages that wait for their key. */
	uint64_t window;
	/*
	 * A consumer counts as the only one after this many transactions that
	 * no other writer has interrupted.
	 */
	unsigned int alone_min;
	/*
	 * A bulk take needs a batch size of at least this many messages.  The
	 * index rows of a smaller batch cost less than running its command.
	 */
	uint64_t bulk_min;
	/*
	 * A bulk claim of this many messages lets the journal's segment grow.
	 */
	uint64_t lengthen_min;
	/* A stream counts as fast if it asks for at least this many bytes. */
	uint64_t fast_bytes;
};

extern const struct tuning default_tuning;

enum take_order {
	TAKE_EARLIEST,		/* Take the earliest messages that are ready. */
	TAKE_BY_TURNS,		/* Alternate retries and untried messages. */
	TAKE_IN_ORDER,		/* Keep queue order; see take_in_order.h. */
};

struct take_plan {
	enum take_order order;
	/* Messages are settled singly, so a claim has at most one per key. */
	bool one_by_one;
	uint32_t claim_flags;
	uint64_t tries;			/* The limit of tries, or 0 for none. */
	/*
	 * The consumer is a stream that is expected to settle its claim soon.
	 */
	bool is_fast;
	bool may_defer, may_bulk, may_suspend;
};

struct take_plan take_plan(const struct queue_take *how,
	    const struct tuning *tuning);

#endif /* LIB_QUEUE_DIR_VERBS_TAKE_PLAN_H */
