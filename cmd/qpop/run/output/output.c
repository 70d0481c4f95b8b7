/* output: connect the processes of a slot to one of four destinations. */

#include "output.h"

#include <assert.h>
#include <err.h>
#include <stdio.h>

#include "cmd/qpop/io/epoll_events.h"
#include "cmd/qpop/io/memory_file.h"
#include "lib/base/exits.h"
#include "lib/proc/child.h"

/* output_open() decides for each process whether it may print directly. */
static enum output_kind
choose_kind(const struct destinations *destinations)
{
	if (destinations->results != NULL)
		return OUTPUT_RESULTS;
	if (destinations->reorder != NULL)
		return OUTPUT_ORDERED;
	return OUTPUT_MULTIPLEXED;
}

void
output_init(struct output *output, struct destinations *destinations,
    const struct options *options)
{
	*output = (struct output){
		.options = options,
		.destinations = destinations,
		.kind = choose_kind(destinations),
		.errlog.fd = -1,
		.channel = mux_open_channel(destinations->mux),
	};
}

void
output_release(struct output *output)
{
	mux_close_channel(output->channel);
}

/* --- a running process ---------------------------------------------------- */

static int
open_result(struct output *output, const struct queue_message *message)
{
	output->result = result_open(output->destinations->results, message);
	if (output->result == NULL)
		return EX_IOERR;
	output->errlog.fd = result_stderr_file(output->result);
	output->stdout_fd = result_stdout(output->result);
	output->stderr_fd = result_stderr(output->result);
	return EX_OK;
}

int
output_open(struct output *output, const struct deliveries *messages)
{
	output->stdout_fd = -1;
	if (output->kind == OUTPUT_RESULTS)
		return open_result(output, &TAILQ_FIRST(messages)->message);
	output->stderr_fd = memory_file_make_log("stderr");
	if (output->stderr_fd == -1)
		return EX_OSERR;
	output->errlog.fd = output->stderr_fd;
	output->errlog.temporary = true;
	if (output->kind == OUTPUT_ORDERED) {
		output->stdout_fd = place_connect(output->place);
	} else if (output->options->jobs > 1 || sink_is_at_risk()) {
		output->stdout_fd = mux_connect(output->channel);
	} else {
		output->kind = OUTPUT_DIRECT;
		return EX_OK;
	}
	return output->stdout_fd == -1 ? EX_OSERR : EX_OK;
}

void
output_hand_over(struct output *output)
{
	if (output->kind == OUTPUT_ORDERED)
		close_if_open(&output->stdout_fd);
	else
		mux_hand_over(output->channel);
}

bool
output_is_at_risk(const struct output *output)
{
	return output->kind == OUTPUT_DIRECT && sink_is_at_risk();
}

bool
output_has_writer(const struct output *output)
{
	if (output->kind == OUTPUT_ORDERED)
		return place_has_writer(output->place);
	return mux_has_writer(output->channel);
}

/* --- an ended process ----------------------------------------------------- */

/* A status of --ok is shown as it was, but a postponed success as 75. */
static void
format_result_status(char line[RESULT_STATUS_MAX], const struct job_end *end,
    int wait_status)
{
	int status = child_shell_status(wait_status);
	const char *remark = "";

	if (end->status == EX_TEMPFAIL)
		status = EX_TEMPFAIL;
	if (end->reason == END_TIME_LIMIT)
		remark = " time limit";
	else if (end->reason != END_BY_ITSELF)
		remark = " stopped";
	(void)snprintf(line, RESULT_STATUS_MAX, "%d%s\n", status, remark);
}

static enum output_state
finish_result(struct output *output, const struct job_end *end,
    struct deliveries *messages)
{
	const struct job_facts *facts = &TAILQ_FIRST(messages)->facts;
	struct result *result = output->result;
	char status[RESULT_STATUS_MAX];

	format_result_status(status, end, facts->process.wait_status);
	if (result_end_output(result) == -1)
		return OUTPUT_RESULT_FAILED;
	errlog_copy(&output->errlog, false);
	if (end->succeeded && results_sync_accept(output->destinations->syncs,
	    result, status, messages)) {
		output->result = NULL;
		output->errlog.fd = -1;
		return OUTPUT_SYNCING;
	}
	if (result_finish(result, status, result_sync(result, status)) == -1)
		return OUTPUT_RESULT_FAILED;
	return OUTPUT_FINISHED;
}

enum output_state
output_finish(struct output *output, const struct job_end *end,
    struct deliveries *messages)
{
	enum output_state state = OUTPUT_FINISHED;
	struct delivery *delivery;
	bool failed = false;

	if (output->kind == OUTPUT_RESULTS) {
		state = finish_result(output, end, messages);
		failed = state == OUTPUT_RESULT_FAILED;
	} else if (output->kind == OUTPUT_ORDERED) {
		failed = place_end_output(output->place, end->succeeded) == -1;
	}
	TAILQ_FOREACH(delivery, messages, link)
		delivery->facts.store_failed = failed;
	mux_request_flush(output->channel, true);
	return state;
}

bool
output_is_flushed(const struct output *output)
{
	return mux_is_flushed(output->channel);
}

/* The next try prints through the mux, and so shows whether a write fails. */
static void
check_for_full_disk(struct output *output, struct deliveries *messages)
{
	struct delivery *delivery;

	if (output->options->once || !sink_is_disk_full())
		return;
	if (!output->destinations->warned_full_disk)
		warnx("stdout: the disk filled up while a job ran; the job "
		    "stays in the queue, and the file may have half a line");
	output->destinations->warned_full_disk = true;
	TAILQ_FOREACH(delivery, messages, link)
		delivery->facts.disk_was_full = true;
}

void
output_check_arrival(struct output *output, struct deliveries *messages)
{
	const struct mux_channel *channel = output->channel;
	struct delivery *delivery;

	TAILQ_FOREACH(delivery, messages, link) {
		delivery->printed.printed_since =
		    mux_count_since_flush(channel);
		/* A job may have failed only because our reader has left. */
		source_decide_end(delivery);
		if (!delivery->end.succeeded)
			sink_probe_reader();
		delivery->facts.sink_is_broken = sink_is_broken();
		delivery->facts.write_failed = mux_lost_output(channel);
	}
	if (output->kind == OUTPUT_DIRECT)
		check_for_full_disk(output, messages);
}

void
output_close(struct output *output)
{
	result_close(output->result);
	output->result = NULL;
	if (output->errlog.temporary)
		close_if_open(&output->errlog.fd);
	output->errlog = (struct errlog){ .fd = -1 };
	output->channel = mux_renew_channel(output->channel);
	output->kind = choose_kind(output->destinations);
}

/* --- the messages --------------------------------------------------------- */

bool
output_take_place(struct output *output, struct deliveries *messages)
{
	assert(output->kind == OUTPUT_ORDERED && output->place == NULL);
	output->place = reorder_start_job(output->destinations->reorder,
	    messages);
	return output->place != NULL;
}

void
output_leave_place(struct output *output)
{
	if (output->place != NULL)
		place_leave(output->place);
	output->place = NULL;
}

void
output_collect(struct output *output, struct delivery *delivery,
    struct deliveries *list)
{
	if (output->kind == OUTPUT_ORDERED)
		place_collect(output->place, delivery, list);
	else
		source_collect(delivery, list);
}

void
output_return_unseen(struct output *output, struct deliveries *unseen)
{
	if (output->kind == OUTPUT_ORDERED)
		place_postpone(output->place, unseen);
	else
		source_return_unseen(unseen);
}

/* The jobs of -k share one holder, whose notice may be for another job. */
bool
output_is_job_cancelled(struct output *output,
    const struct deliveries *messages)
{
	const struct delivery *first = TAILQ_FIRST(messages);

	if (output->kind == OUTPUT_ORDERED)
		return place_was_notified(output->place) &&
		    source_any_revoked(messages);
	return queue_poll_cancel(first->source->consumer->queue,
	    source_claim_of(first));
}
