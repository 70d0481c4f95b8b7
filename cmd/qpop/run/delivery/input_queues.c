/* input_queues: see input_queues.h. */

#include "input_queues.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <string.h>

#include "push_listener.h"
#include "cmd/qpop/io/events.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* A queue that has no descriptor to sleep on is asked this often. */
#define POLL_GAP_NS	(20 * NUM_NS_PER_MS)

/* A copy of a directory has the id of the original, but is another queue. */
static bool
is_same_queue(const struct consumer *a, const struct consumer *b)
{
	struct stat x, y;

	if (strcmp(queue_id(a->q), queue_id(b->q)) != 0)
		return false;
	if (stat(a->o->path, &x) == -1 || stat(b->o->path, &y) == -1)
		return true;
	return x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

static void
add_source(struct supply *supply, struct consumer *consumer)
{
	for (size_t i = 0; i < supply->sources_cnt; i++) {
		const struct consumer *other = supply->sources[i].consumer;

		if (is_same_queue(other, consumer))
			errx(EX_USAGE, "--first: %s and %s are the same queue",
			    other->o->path, consumer->o->path);
	}
	source_init(&supply->sources[supply->sources_cnt++], consumer);
}

/* Count taken messages for -n, and let -W count from now, in all queues. */
static void
record_work(struct supply *supply, size_t taken_cnt)
{
	take_busy(supply->operand);
	for (size_t i = 0; i < supply->sources_cnt; i++) {
		struct consumer *consumer = supply->sources[i].consumer;

		consumer->taken += taken_cnt;
		consumer->deadline = supply->operand->deadline;
	}
}

void
supply_init(struct supply *supply, struct consumer *operand)
{
	*supply = (struct supply){ .operand = operand };
	for (size_t i = 0; i < operand->o->first_cnt; i++) {
		struct options *options = &supply->first[i].options;

		*options = *operand->o;
		options->path = options->first[i];
		options->urgent = true;
		take_open(&supply->first[i].consumer, options);
		add_source(supply, &supply->first[i].consumer);
	}
	add_source(supply, operand);
	record_work(supply, 0);
}

void
supply_release(struct supply *supply)
{
	callers_dismiss();
	for (size_t i = 0; i < supply->sources_cnt; i++)
		source_release(&supply->sources[i]);
	for (size_t i = 0; i < supply->operand->o->first_cnt; i++) {
		take_tell_skipped(&supply->first[i].consumer);
		queue_close(supply->first[i].consumer.q);
	}
}

/* --- taking and settling -------------------------------------------------- */

static void
record_collected_fates(struct supply *supply)
{
	for (size_t i = 0; i < supply->sources_cnt; i++)
		if (!TAILQ_EMPTY(&supply->sources[i].decided))
			record_work(supply, 0);
}

/* A server must not reserve messages for us that other consumers could do. */
static void
want_nothing_from(struct supply *supply, size_t first_index)
{
	for (size_t i = first_index; i < supply->sources_cnt; i++)
		queue_want(supply->sources[i].consumer->q, 0);
}

void
supply_want_nothing(struct supply *supply)
{
	want_nothing_from(supply, 0);
}

bool
supply_take(struct supply *supply, const struct demand *demand,
    uint64_t total_room, struct deliveries *taken)
{
	uint64_t allowed = supply->operand->o->count - supply->operand->taken;
	uint64_t wanted = MIN(demand->messages, allowed);

	supply->awaited = NULL;
	record_collected_fates(supply);
	for (size_t i = 0; i < supply->sources_cnt; i++) {
		struct source *source = &supply->sources[i];
		struct queue_take how = { .max_messages = demand->messages,
		    .max_bytes = demand->bytes, .holder = demand->holders[i],
		    .done_below = demand->done_below };
		bool is_operand = source->consumer == supply->operand;

		if (is_operand &&
		    gather_puts_off(&supply->gather, source, wanted))
			break;
		queue_want(source->consumer->q, MIN(total_room, allowed));
		if (source_take(source, &how, taken)) {
			size_t cnt = deliveries_count(taken);

			want_nothing_from(supply, i + 1);
			record_work(supply, cnt);
			if (is_operand)
				gather_count_take(&supply->gather, source,
				    wanted, cnt);
			return true;
		}
		if (queue_pending(source->consumer->q))
			supply->awaited = source->consumer;
		if (supply->awaited != NULL || source->consumer->status != 0)
			break;
	}
	return false;
}

/* As long as this returns false, the server's answer ends a sleep. */
static bool
announce_relay(struct supply *supply, struct queue *queue)
{
	bool is_known = queue_announce_relay(queue);

	if (!is_known)
		(void)events_watch(queue_wait_fd(queue), EPOLLIN | EPOLLET,
		    &supply->woken);
	else if (!queue_needs_sync(queue))
		events_unwatch(queue_wait_fd(queue));
	return is_known;
}

/* A job that stores ids may send its message back, so tell the queues. */
static void
answer_callers(struct supply *supply)
{
	bool all_know = true;

	if (!callers_are_waiting())
		return;
	for (size_t i = 0; i < supply->sources_cnt; i++)
		if (!announce_relay(supply, supply->sources[i].consumer->q))
			all_know = false;
	if (all_know)
		callers_dismiss();
}

struct mono
supply_flush(struct supply *supply)
{
	struct mono again = MONO_NEVER;

	answer_callers(supply);
	record_collected_fates(supply);
	for (size_t i = 0; i < supply->sources_cnt; i++) {
		source_flush(&supply->sources[i]);
		again = mono_earlier(again, supply->sources[i].sync_at);
	}
	return again;
}

/* --- output that is not yet safe ------------------------------------------ */

void
supply_settle_pending(struct supply *supply)
{
	sink_step();
	if (!supply->watches_sink && sink_fd() != -1) {
		if (events_watch(sink_fd(), EPOLLIN | EPOLLET,
		    &supply->woken) == -1)
			err(EX_OSERR, NULL);
		supply->watches_sink = true;
	}
	for (size_t i = 0; i < supply->sources_cnt; i++)
		pending_settle(&supply->sources[i].pending);
}

bool
supply_has_pending(const struct supply *supply)
{
	for (size_t i = 0; i < supply->sources_cnt; i++)
		if (supply->sources[i].pending.cnt > 0)
			return true;
	return false;
}

bool
supply_is_crowded(const struct supply *supply)
{
	for (size_t i = 0; i < supply->sources_cnt; i++)
		if (source_is_crowded(&supply->sources[i]))
			return true;
	return false;
}

/* --- waiting -------------------------------------------------------------- */

bool
supply_expects_more(struct supply *supply)
{
	bool expects = false;

	if (supply->awaited != NULL || supply->gather.waiting)
		return true;
	for (size_t i = 0; i < supply->sources_cnt; i++)
		if (take_patient(supply->sources[i].consumer))
			expects = true;
	return expects;
}

/*
 * Let a queue of --first wake us through events.h, and bring the deadline
 * forward to its next delayed message.  Returns the watched descriptor, or -1.
 */
static int
watch_queue(struct supply *supply, struct consumer *consumer,
    struct mono *deadline)
{
	int fd = queue_wait_fd(consumer->q);
	int64_t now_ns = wall_now_ns();
	int64_t due_in_ns = MAX(consumer->again_ns - now_ns, 0);

	if (queue_wait(consumer->q, 0, -1, mono_now()) == 0)
		*deadline = mono_now();
	else if (errno != ETIMEDOUT && errno != EINTR)
		take_failed(consumer, NULL);
	if (consumer->again_ns != 0)
		*deadline = mono_earlier(*deadline, mono_after(due_in_ns));
	if (fd == -1 || events_watch(fd, EPOLLIN, &supply->woken) == -1)
		*deadline = mono_earlier(*deadline, mono_after(POLL_GAP_NS));
	return fd;
}

/* Like take_rest(), this arms the queues in one call and sleeps in the next. */
void
supply_wait(struct supply *supply, bool idle, struct mono deadline)
{
	size_t first_cnt = supply->operand->o->first_cnt;
	int fds[QPOP_FIRST_MAX];

	if (supply->awaited != NULL) {
		(void)take_rest(supply->awaited, false, events_fd(), deadline);
		return;
	}
	if (supply->gather.waiting) {
		events_wait(mono_earlier(deadline, mono_after(GATHER_LOOK_NS)));
		return;
	}
	for (size_t i = 0; i < first_cnt; i++) {
		struct consumer *consumer = &supply->first[i].consumer;

		fds[i] = -1;
		if (supply->operand->armed)
			fds[i] = watch_queue(supply, consumer, &deadline);
		else if (queue_arm(consumer->q) == -1)
			take_failed(consumer, NULL);
	}
	(void)take_rest(supply->operand, idle, events_fd(), deadline);
	for (size_t i = 0; i < first_cnt; i++)
		if (fds[i] != -1)
			events_unwatch(fds[i]);
}

/* --- the exit status ------------------------------------------------------ */

int
supply_error(const struct supply *supply)
{
	for (size_t i = 0; i < supply->sources_cnt; i++)
		if (supply->sources[i].consumer->status != 0)
			return supply->sources[i].consumer->status;
	return 0;
}

int
supply_verdict(struct supply *supply)
{
	int status = EX_OK;

	for (size_t i = 0; i < supply->sources_cnt; i++)
		if (source_has_failures(&supply->sources[i]))
			return EX_SOMEFAILED;
	for (size_t i = 0; i < supply->sources_cnt; i++)
		if (take_verdict(supply->sources[i].consumer) != EX_OK)
			status = EX_NO;
	return status;
}
