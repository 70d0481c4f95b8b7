/*
 * take_plan: what a take does for each kind of consumer, and its shortcuts.
 *
 * Each shortcut avoids a different cost of the index:
 *
 *   defer    journal/deferred_claims.c   The rows of a stream's keys, which would be
 *                              deleted a few milliseconds later.
 *   bulk     bulk_take.h            The row of each message in a large batch.
 *   suspend  index_suspend()   A commit for each job of a lone consumer.
 *   ahead    lookahead/        An entry in the view for each blocked message.
 *
 * The fifth one is for producers: index/dedup_ids.c lets the table of ids lag.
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
	/* The view gets about this many blocked messages; see choose.c. */
	uint64_t window;
	/* After this many transactions in a row, a consumer is alone. */
	unsigned int alone_min;
	/* The rows of a smaller batch cost less than its command. */
	uint64_t bulk_min;
	/* A bulk claim of this many messages lengthens the journal. */
	uint64_t lengthen_min;
	/* Only a fast stream claims this many bytes. */
	uint64_t fast_bytes;
};

extern const struct tuning default_tuning;

enum take_order {
	TAKE_EARLIEST,		/* It passes any message that has to wait. */
	TAKE_BY_TURNS,		/* The same, but retries wait for their turn. */
	TAKE_IN_ORDER,		/* See in_order.h.  It never looks ahead. */
};

struct take_plan {
	enum take_order order;
	/* Each message is settled alone, so a key gives at most one. */
	bool one_by_one;
	uint32_t claim_flags;
	uint64_t tries;		/* After this many a message dies; or 0. */
	bool is_fast;		/* It is a stream that is back soon. */
	bool may_defer, may_bulk, may_suspend;
};

struct take_plan take_plan(const struct queue_take *how,
	    const struct tuning *tuning);

#endif /* LIB_QUEUE_DIR_VERBS_TAKE_PLAN_H */
