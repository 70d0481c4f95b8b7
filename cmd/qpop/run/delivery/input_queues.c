/* input_queues: take from the most urgent queue, and wait on all of them. */

#include "input_queues.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <string.h>

#include "nested_qpush_listener.h"
#include "cmd/qpop/io/epoll_events.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* A queue that has no descriptor to sleep on is asked this often. */
#define POLL_GAP_NS	(20 * NUM_NS_PER_MS)

/* A copy of a directory has the id of the original, but is another queue. */
static bool
is_same_queue(const struct consumer *a, const struct consumer *b)
{
	struct stat x, y;

	if (strcmp(queue_id(a->queue), queue_id(b->queue)) != 0)
		return false;
	if (stat(a->options->path, &x) == -1 ||
	    stat(b->options->path, &y) == -1)
		return true;
	return x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

static void
add_source(struct input_queues *inputs, struct consumer *consumer)
{
	for (size_t i = 0; i < inputs->sources_cnt; i++) {
		const struct consumer *other = inputs->sources[i].consumer;

		if (is_same_queue(other, consumer))
			errx(EX_USAGE, "--first: %s and %s are the same queue",
			    other->options->path, consumer->options->path);
	}
	source_init(&inputs->sources[inputs->sources_cnt++], consumer);
}

/* Count taken messages for -n, and let -W count from now, in all queues. */
static void
count_taken_and_reset_timeout(struct input_queues *inputs, size_t taken_cnt)
{
	take_restart_timeout(inputs->operand);
	for (size_t i = 0; i < inputs->sources_cnt; i++) {
		struct consumer *consumer = inputs->sources[i].consumer;

		consumer->taken += taken_cnt;
		consumer->deadline = inputs->operand->deadline;
	}
}

void
inputs_init(struct input_queues *inputs, struct consumer *operand)
{
	*inputs = (struct input_queues){ .operand = operand };
	for (size_t i = 0; i < operand->options->first_cnt; i++) {
		struct options *options = &inputs->first[i].options;

		*options = *operand->options;
		options->path = options->first[i];
		options->urgent = true;
		take_open_queue(&inputs->first[i].consumer, options);
		add_source(inputs, &inputs->first[i].consumer);
	}
	add_source(inputs, operand);
	count_taken_and_reset_timeout(inputs, 0);
}

void
inputs_release(struct input_queues *inputs)
{
	push_listener_release_callers();
	for (size_t i = 0; i < inputs->sources_cnt; i++)
		source_release(&inputs->sources[i]);
	for (size_t i = 0; i < inputs->operand->options->first_cnt; i++) {
		take_report_damaged_messages(&inputs->first[i].consumer);
		queue_close(inputs->first[i].consumer.queue);
	}
}

/* --- taking and settling -------------------------------------------------- */

static void
restart_wait_if_settling(struct input_queues *inputs)
{
	for (size_t i = 0; i < inputs->sources_cnt; i++)
		if (!TAILQ_EMPTY(&inputs->sources[i].decided))
			count_taken_and_reset_timeout(inputs, 0);
}

/* A server must not reserve messages for us that other consumers could do. */
static void
stop_prefetch_from(struct input_queues *inputs, size_t first_index)
{
	for (size_t i = first_index; i < inputs->sources_cnt; i++)
		queue_set_demand(inputs->sources[i].consumer->queue, 0);
}

void
inputs_stop_prefetch(struct input_queues *inputs)
{
	stop_prefetch_from(inputs, 0);
}

bool
inputs_take(struct input_queues *inputs, const struct demand *demand,
    uint64_t total_room, struct deliveries *taken)
{
	uint64_t allowed = inputs->operand->options->count -
	    inputs->operand->taken;
	uint64_t wanted = MIN(demand->messages, allowed);

	inputs->awaited = NULL;
	restart_wait_if_settling(inputs);
	for (size_t i = 0; i < inputs->sources_cnt; i++) {
		struct source *source = &inputs->sources[i];
		struct queue_take how = { .max_messages = demand->messages,
		    .max_bytes = demand->bytes, .holder = demand->holders[i],
		    .done_below = demand->done_below };
		bool is_operand = source->consumer == inputs->operand;

		if (is_operand &&
		    batch_wait_delays_take(&inputs->batch_wait, source, wanted))
			break;
		queue_set_demand(source->consumer->queue,
		    MIN(total_room, allowed));
		if (source_take(source, &how, taken)) {
			size_t cnt = deliveries_count_messages(taken);

			stop_prefetch_from(inputs, i + 1);
			count_taken_and_reset_timeout(inputs, cnt);
			if (is_operand)
				batch_wait_record_take(&inputs->batch_wait,
				    source, wanted, cnt);
			return true;
		}
		if (queue_has_pending_take(source->consumer->queue))
			inputs->awaited = source->consumer;
		if (inputs->awaited != NULL || source->consumer->status != 0)
			break;
	}
	return false;
}

/*
 * Mark the queue as feeding a qpush.  Returns false while its server has yet to
 * answer; that answer will wake the loop.
 */
static bool
announce_chained_consumer(struct input_queues *inputs, struct queue *queue)
{
	bool is_known = queue_announce_chained(queue);

	if (!is_known)
		(void)events_watch(queue_wait_fd(queue), EPOLLIN | EPOLLET,
		    &inputs->woken);
	else if (!queue_needs_sync(queue))
		events_unwatch(queue_wait_fd(queue));
	return is_known;
}

/*
 * A qpush in a job may send the job's message back with its id.  So mark all
 * our queues as feeding a qpush before it goes on.
 */
static void
unblock_nested_qpushes(struct input_queues *inputs)
{
	bool all_know = true;

	if (!push_listener_has_caller())
		return;
	for (size_t i = 0; i < inputs->sources_cnt; i++)
		if (!announce_chained_consumer(inputs,
		    inputs->sources[i].consumer->queue))
			all_know = false;
	if (all_know)
		push_listener_release_callers();
}

struct mono
inputs_flush_dispositions(struct input_queues *inputs)
{
	struct mono again = MONO_NEVER;

	unblock_nested_qpushes(inputs);
	restart_wait_if_settling(inputs);
	for (size_t i = 0; i < inputs->sources_cnt; i++) {
		source_flush_dispositions(&inputs->sources[i]);
		again = mono_earlier(again, inputs->sources[i].sync_at);
	}
	return again;
}

/* --- output that is not yet safe ------------------------------------------ */

void
inputs_settle_pending(struct input_queues *inputs)
{
	sink_step();
	if (!inputs->watches_sink && sink_confirmation_fd() != -1) {
		if (events_watch(sink_confirmation_fd(), EPOLLIN | EPOLLET,
		    &inputs->woken) == -1)
			err(EX_OSERR, NULL);
		inputs->watches_sink = true;
	}
	for (size_t i = 0; i < inputs->sources_cnt; i++)
		pending_poll_and_settle(&inputs->sources[i].pending);
}

bool
inputs_have_pending_acks(const struct input_queues *inputs)
{
	for (size_t i = 0; i < inputs->sources_cnt; i++)
		if (inputs->sources[i].pending.cnt > 0)
			return true;
	return false;
}

bool
inputs_have_too_many_pending(const struct input_queues *inputs)
{
	for (size_t i = 0; i < inputs->sources_cnt; i++)
		if (source_has_too_many_pending(&inputs->sources[i]))
			return true;
	return false;
}

/* --- waiting -------------------------------------------------------------- */

bool
inputs_expect_more(struct input_queues *inputs)
{
	bool expects = false;

	if (inputs->awaited != NULL || inputs->batch_wait.waiting)
		return true;
	for (size_t i = 0; i < inputs->sources_cnt; i++)
		if (take_should_wait(inputs->sources[i].consumer))
			expects = true;
	return expects;
}

/*
 * Let a queue of --first wake us through epoll_events.h, and bring the deadline
 * forward to its next delayed message.  Returns the watched descriptor, or -1.
 */
static int
watch_queue(struct input_queues *inputs, struct consumer *consumer,
    struct mono *deadline)
{
	int fd = queue_wait_fd(consumer->queue);
	int64_t now_ns = wall_now_ns();
	int64_t due_in_ns = MAX(consumer->again_ns - now_ns, 0);

	if (queue_wait(consumer->queue, 0, -1, mono_now()) == 0)
		*deadline = mono_now();
	else if (errno != ETIMEDOUT && errno != EINTR)
		take_report_failure(consumer, NULL);
	if (consumer->again_ns != 0)
		*deadline = mono_earlier(*deadline, mono_after(due_in_ns));
	if (fd == -1 || events_watch(fd, EPOLLIN, &inputs->woken) == -1)
		*deadline = mono_earlier(*deadline, mono_after(POLL_GAP_NS));
	return fd;
}

/*
 * Like take_await_change(), this arms the queues in one call and sleeps in the
 * next.
 */
void
inputs_wait(struct input_queues *inputs, bool idle, struct mono deadline)
{
	size_t first_cnt = inputs->operand->options->first_cnt;
	int fds[QPOP_FIRST_MAX];

	if (inputs->awaited != NULL) {
		(void)take_await_change(inputs->awaited, false, events_fd(),
		    deadline);
		return;
	}
	if (inputs->batch_wait.waiting) {
		events_wait(mono_earlier(deadline,
		    mono_after(BATCH_WAIT_POLL_NS)));
		return;
	}
	for (size_t i = 0; i < first_cnt; i++) {
		struct consumer *consumer = &inputs->first[i].consumer;

		fds[i] = -1;
		if (inputs->operand->armed)
			fds[i] = watch_queue(inputs, consumer, &deadline);
		else if (queue_prepare_wait(consumer->queue) == -1)
			take_report_failure(consumer, NULL);
	}
	(void)take_await_change(inputs->operand, idle, events_fd(), deadline);
	for (size_t i = 0; i < first_cnt; i++)
		if (fds[i] != -1)
			events_unwatch(fds[i]);
}

/* --- the exit status ------------------------------------------------------ */

int
inputs_error(const struct input_queues *inputs)
{
	for (size_t i = 0; i < inputs->sources_cnt; i++)
		if (inputs->sources[i].consumer->status != 0)
			return inputs->sources[i].consumer->status;
	return 0;
}

int
inputs_choose_exit_status(struct input_queues *inputs)
{
	int status = EX_OK;

	for (size_t i = 0; i < inputs->sources_cnt; i++)
		if (source_has_failures(&inputs->sources[i]))
			return EX_SOMEFAILED;
	for (size_t i = 0; i < inputs->sources_cnt; i++)
		if (take_exit_status(inputs->sources[i].consumer) != EX_OK)
			status = EX_NO;
	return status;
}
