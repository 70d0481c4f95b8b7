/*
 * take_plan: derive a take's order and shortcuts from the consumer's request.
 */

#include "take_plan.h"

#include "lib/queue/dir/index/message_state.h"

const struct tuning default_tuning = {
	.window = 2048,
	.alone_min = 16,
	.bulk_min = 128,
	.lengthen_min = 2000,
	.fast_bytes = 512 << 10,
};

static enum take_order
choose_order(const struct queue_take *how)
{
	if (how->in_order)
		return TAKE_IN_ORDER;
	return queue_interleaves_retries(how) ? TAKE_BY_TURNS : TAKE_EARLIEST;
}

struct take_plan
take_plan(const struct queue_take *how, const struct tuning *tuning)
{
	struct take_plan plan = { .order = choose_order(how),
	    .one_by_one = how->taker != QUEUE_STREAM };

	switch (how->taker) {
	case QUEUE_STREAM:
		plan.is_fast = how->max_bytes >= tuning->fast_bytes;
		plan.may_defer = true;
		break;
	case QUEUE_LEASE:
		plan.claim_flags = CLAIM_LEASE;
		break;
	case QUEUE_COMMAND:
	case QUEUE_WORKER:
		/* In a take in order, an attempt counts only when it fails. */
		if (!how->in_order)
			plan.claim_flags = CLAIM_RUN;
		plan.tries = how->tries;
		plan.may_bulk = how->max_messages >= tuning->bulk_min &&
		    (how->taker == QUEUE_COMMAND || how->in_order);
		plan.may_suspend = true;
		break;
	}
	/*
	 * An at-most-once claim finishes its messages; the index must show it.
	 */
	if (how->at_most_once) {
		plan.claim_flags |= CLAIM_ACKED;
		plan.may_defer = plan.may_bulk = false;
	}
	/* With done_below, the keys of our own claims must be in the index. */
	if (how->done_below > 0)
		plan.may_defer = plan.may_bulk = false;
	return plan;
}
