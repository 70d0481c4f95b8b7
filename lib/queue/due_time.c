/*
 * due_time: compute when a delayed message is due, so that its delay does not
 * grow if the wall clock is set back.
 *
 * queue_limits() copies the queue's clock into the handle, so that other
 * threads can read it without touching the queue.
 */

#include "ops.h"
#include "lib/base/num.h"

void
queue_limits(struct queue *q, struct queue_limits *limits)
{
	struct queue_kind *kind = (void *)q;
	int64_t now_ns;

	ops_of(q)->limits(q, limits);
	now_ns = wall_now_ns() + limits->ahead_ns;
	kind->steady_ns = now_ns - boot_now_ns();
}

/*
 * Return the time that the wall clock would show had it not been set back.  The
 * wall clock is read last, so that a pause between the two readings does not
 * look like a step back.
 */
static int64_t
steady_now_ns(const struct queue *q)
{
	const struct queue_kind *kind = (const void *)q;
	int64_t steady_ns = kind->steady_ns + boot_now_ns();
	int64_t wall_ns = wall_now_ns();

	return steady_ns > wall_ns + NUM_NS_PER_MS ? steady_ns : wall_ns;
}

int64_t
queue_due_after(const struct queue *q, int64_t delay_ns)
{
	int64_t due;

	if (__builtin_add_overflow(steady_now_ns(q), delay_ns, &due) ||
	    due > INT64_MAX - 2 * QUEUE_DUE_UNIT)
		due = INT64_MAX - 2 * QUEUE_DUE_UNIT;
	return due - due % QUEUE_DUE_UNIT + QUEUE_DUE_UNIT + QUEUE_DUE_MARK;
}

int64_t
queue_due_left(const struct queue *q, int64_t due_ns)
{
	return due_ns - (due_ns % QUEUE_DUE_UNIT == QUEUE_DUE_MARK ?
	    steady_now_ns(q) : wall_now_ns());
}
