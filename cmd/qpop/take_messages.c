/*
 * take_messages: open the queue and take messages, to print them or for
 * commands.
 */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "qpop.h"
#include "cmd/qpop/sink/sink.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/quote.h"
#include "lib/proc/child.h"
#include "lib/qcli/diagnostics.h"
#include "lib/queue/admin.h"

#define LOCK_WAIT_NS	NUM_NS_PER_S	/* The shortest wait for a lock. */
#define SIGNAL_STATUS_BASE	128	/* A shell adds the signal to this. */

/*
 * With -W, wait for locks as long as for messages, but at least LOCK_WAIT_NS.
 */
static void
limit_lock_wait(struct queue *queue, const struct options *options,
    struct mono deadline)
{
	struct mono least = mono_after(LOCK_WAIT_NS);

	if (options->wait_ns >= 0)
		queue_set_deadline(queue,
		    deadline.ns < least.ns ? least : deadline);
}

/* "qpush | qpop -f wc -l" must not create the queue wc. */
static void
refuse_command_as_queue_name(const struct options *options)
{
	char *program = child_find_in_path(options->command[0]);

	if (program == NULL)
		usage_exit_if_dash_missing(options,
		    child_exec_error_status(errno));
	free(program);
}

/* -f and -W create a missing queue. */
static struct queue *
open_queue(struct options *options)
{
	bool make = options->follow || options->wait_ns >= 0;
	struct queue *queue;
	int saved;

	if (make && options->command != NULL)
		refuse_command_as_queue_name(options);
	if (queue_open(&queue, options->path, make ? QUEUE_MAKE : QUEUE_USE,
	    options->quiet ? queue_print_one_time_warning : queue_print_warning,
	    options->path) == -1)
		return NULL;
	limit_lock_wait(queue, options, mono_after(options->wait_ns));
	if (queue_find_group(queue, options->group_name, &options->group) == 0)
		return queue;
	saved = errno;
	queue_close(queue);
	errno = saved;
	return NULL;
}

/* Scripts may compare the error, so only a terminal gets the advice. */
static _Noreturn void
fail_opening(const struct options *options)
{
	bool is_missing = errno == ENOENT && !options->follow &&
	    options->wait_ns < 0;
	int status = queue_report_error(options->path, NULL);

	if (is_missing && !options->quiet && isatty(STDERR_FILENO))
		warnx("the first push creates a queue, as in: qpush %s hello",
		    quote_path(options->path));
	exit(status);
}

void
take_open_queue(struct consumer *consumer, struct options *options)
{
	struct queue *queue;

	if (!options->nameless && !options->urgent)
		named_detect_stdin_writer();
	queue = open_queue(options);
	if (queue == NULL &&
	    (errno == ENOENT || errno == ESRCH || errno == ENOTDIR) &&
	    named_await_queue(mono_after(options->wait_ns)))
		queue = open_queue(options);
	if (queue == NULL && (errno == ENOENT || errno == ENOTDIR))
		usage_exit_if_dash_missing(options, queue_exit_status(errno));
	if (queue == NULL)
		fail_opening(options);
	if (options->follow)
		queue_warn_if_lossy(queue);
	queue_set_deadline(queue, MONO_NEVER);
	*consumer = (struct consumer){ .queue = queue, .options = options };
	named_add_queue(queue, &consumer->again_ns);
	take_restart_timeout(consumer);
}

/*
 * Return 1 if pushes have ended and the group has finished all messages, 0 if
 * not, and -1 on error.
 */
static int
is_closed_and_drained(struct queue *queue, const struct options *options)
{
	struct queue_limits limits;
	uint64_t depth;

	queue_limits(queue, &limits);
	if (!options->kept && !nameless_has_qpush_ended() && !limits.closed)
		return 0;
	/* A push that began before the end may still wait for the disk. */
	if (queue_commit_all(queue) == -1 ||
	    queue_depth(queue, options->group, &depth) == -1)
		return -1;
	return depth == 0;
}

bool
take_is_message_unacked(const struct consumer *consumer, uint64_t seq)
{
	enum queue_state state;
	int got = queue_next_unacked(consumer->queue, consumer->options->group,
	    &seq, seq + 1, &state);

	return got == 1 || (got == -1 && errno != ESRCH);
}

void
take_report_damaged_messages(const struct consumer *consumer)
{
	uint64_t first, cnt = queue_count_skipped(consumer->queue, &first);

	if (cnt == 0)
		return;
	/* Warn even with -q, because the exit status does not show damage. */
	if (cnt == 1)
		warnx("%s: message %" PRIu64 " is damaged and was skipped",
		    consumer->options->path, first);
	else
		warnx("%s: %" PRIu64 " messages from %" PRIu64 " on are "
		    "damaged and were skipped", consumer->options->path, cnt,
		    first);
}

bool
take_after_settling(struct consumer *consumer,
    struct queue_settlement *settlements, size_t settlements_cnt,
    struct queue_take *how, struct queue_claim *claim)
{
	const struct options *options = consumer->options;
	int rc;

	how->part = options->part;
	how->parts = options->parts;
	/* Under -u, a stream has several claims, which must be in order. */
	how->in_order = options->keep_order || sink_limits()->needs_next_output;
	how->at_most_once = options->once;
	if (how->max_messages > options->count - consumer->taken)
		how->max_messages = options->count - consumer->taken;
	limit_lock_wait(consumer->queue, options, consumer->deadline);
	rc = queue_settle_and_take(consumer->queue, settlements,
	    settlements_cnt, options->group, how, claim, &consumer->again_ns);
	for (size_t i = 0; rc == -1 && i < settlements_cnt; i++)
		if (settlements[i].errnum == errno)
			take_report_failure(consumer, TAKE_UNSETTLED);
	if (rc == -1)
		take_report_failure(consumer, NULL);
	if (rc == 1)
		consumer->armed = false;
	if (options->wait_ns >= 0)
		queue_set_deadline(consumer->queue, MONO_NEVER);
	take_report_damaged_messages(consumer);
	return rc == 1;
}

bool
take_messages(struct consumer *consumer, struct queue_take *how,
    struct queue_claim *claim)
{
	return take_after_settling(consumer, NULL, 0, how, claim);
}

void
take_restart_timeout(struct consumer *consumer)
{
	consumer->deadline = mono_after(consumer->options->wait_ns);
}

/* Without -f, -W is for the first message only. */
static bool
waits_for_first_message(const struct consumer *consumer)
{
	return consumer->options->wait_ns >= 0 && consumer->taken == 0;
}

/* Does -W end a wait for messages now? */
static bool
has_deadline(const struct consumer *consumer)
{
	return consumer->options->follow || waits_for_first_message(consumer);
}

/* Without -f, wait only for -W, for the queue's rate, or for qpush. */
static bool
expects_message(struct consumer *consumer)
{
	if (waits_for_first_message(consumer))
		return !mono_passed(consumer->deadline);
	if ((consumer->options->all || consumer->options->keep_order) &&
	    queue_is_throttled(consumer->queue))
		return true;
	/* With --first, the operand's consumer asks for all queues. */
	if (consumer->options->urgent)
		return false;
	consumer->advice = named_decide_whether_to_wait(consumer->taken,
	    consumer->deadline);
	return consumer->advice != NAMED_GIVE_UP;
}

bool
take_should_wait(struct consumer *consumer)
{
	int rc;

	if (consumer->status != 0)
		return false;
	if (!consumer->options->follow && !consumer->options->nameless &&
	    !consumer->options->kept)
		return expects_message(consumer);
	if (has_deadline(consumer) && mono_passed(consumer->deadline))
		return false;
	if ((rc = is_closed_and_drained(consumer->queue,
	    consumer->options)) == -1)
		take_report_failure(consumer, NULL);
	consumer->drained = rc == 1;
	return rc == 0;
}

/*
 * Calls alternate between arming the queue and sleeping.  The caller takes in
 * between, so no change of the queue is missed.
 */
bool
take_await_change(struct consumer *consumer, bool idle, int fd,
    struct mono until)
{
	enum named_advice advice = consumer->advice;
	int feed_fd = -1;

	consumer->advice = NAMED_GIVE_UP;
	if (advice == NAMED_TAKE_AGAIN)
		return false;
	if (advice == NAMED_WAIT) {
		feed_fd = STDIN_FILENO;
		if (mono_left_ns(until) > NAMED_ASK_NS)
			until = mono_after(NAMED_ASK_NS);
	} else if (idle) {
		feed_fd = nameless_qpush_fd();
	}
	if (idle && has_deadline(consumer) && consumer->deadline.ns < until.ns)
		until = consumer->deadline;
	consumer->armed = !consumer->armed;
	if (consumer->armed) {
		if (queue_prepare_wait(consumer->queue) == -1)
			take_report_failure(consumer, NULL);
	} else if (feed_await_queue_or_hangup(consumer->queue,
	    consumer->again_ns, fd, feed_fd, until) == -1) {
		if (errno == EPIPE)
			return true;
		if (errno != EINTR && errno != ETIMEDOUT)
			take_report_failure(consumer, NULL);
	}
	return false;
}

void
take_report_failure(struct consumer *consumer, const char *what)
{
	if (consumer->status == 0)
		consumer->status = queue_report_error(consumer->options->path,
		    what);
}

int
take_defer_exit_by_signal(struct consumer *consumer, int sig)
{
	consumer->fatal_signal = sig;
	return SIGNAL_STATUS_BASE + sig;
}

int
take_exit_status(const struct consumer *consumer)
{
	if (consumer->taken > 0 || consumer->drained || consumer->into != NULL)
		return EX_OK;
	empty_queue_explain(consumer->queue, consumer->options,
	    consumer->again_ns);
	return EX_NO;
}
