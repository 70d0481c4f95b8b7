/*
 * batch_wait: delay a take until qpush has stored a full batch.
 *
 * Keys and retries can keep batches small however long we wait.  Therefore all
 * messages that are in the queue after one wait are taken without another.
 */

#include "batch_wait.h"

#include <sys/param.h>

#include "lib/qpipe/qpush_presence.h"

#define WAIT_NS		(500 * NUM_NS_PER_MS)

/* While commands run, a server's depth is only a recent figure. */
static bool
has_exact_depth(const struct source *source)
{
	return queue_needs_sync(source->consumer->queue);
}

/* After an error the result is UINT64_MAX, so that a take reports it. */
static uint64_t
count_untaken(const struct source *source)
{
	const struct consumer *consumer = source->consumer;
	uint64_t depth, ours = 0;

	if (queue_depth(consumer->queue, consumer->options->group,
	    &depth) == -1)
		return UINT64_MAX;
	/* Under -m, a taken message has already left the queue. */
	if (!consumer->options->once)
		ours = source->in_hand +
		    deliveries_count_messages(&source->decided);
	return depth - MIN(depth, ours);
}

bool
batch_wait_delays_take(struct batch_wait *batch_wait,
    const struct source *source, uint64_t wanted)
{
	struct consumer *consumer = source->consumer;
	bool was_waiting = batch_wait->waiting;
	uint64_t untaken;

	batch_wait->waiting = false;
	if (!consumer->options->fills_batches || wanted <= 1 ||
	    presence_read_state(consumer->queue) != PRESENCE_PUSHING)
		return false;
	untaken = count_untaken(source);
	if (untaken == 0 && has_exact_depth(source)) {
		/* The wait begins with the first message. */
		batch_wait->overdue_cnt = 0;
		consumer->again_ns = 0;
		return true;
	}
	if (untaken >= wanted || batch_wait->overdue_cnt > 0)
		return false;
	if (!was_waiting)
		batch_wait->until = mono_after(WAIT_NS);
	if (mono_passed(batch_wait->until)) {
		batch_wait->overdue_cnt = MAX(untaken, 1);
		return false;
	}
	batch_wait->waiting = true;
	return true;
}

void
batch_wait_record_take(struct batch_wait *batch_wait,
    const struct source *source, uint64_t wanted, uint64_t taken)
{
	batch_wait->overdue_cnt -= MIN(batch_wait->overdue_cnt, taken);
	/* A full batch suggests more messages than an old depth shows. */
	if (taken == wanted && !has_exact_depth(source))
		batch_wait->overdue_cnt = MAX(batch_wait->overdue_cnt, 1);
}
