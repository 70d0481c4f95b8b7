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
		.stderr_log.fd = -1,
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
	output->stderr_log.fd = result_stderr_file(output->result);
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
	output->stderr_fd = memory_file_make_appending("stderr");
	if (output->stderr_fd == -1)
		return EX_OSERR;
	output->stderr_log.fd = output->stderr_fd;
	output->stderr_log.temporary = true;
	if (output->kind == OUTPUT_ORDERED) {
		output->stdout_fd = entry_open_job_pipe(output->entry);
	} else if (output->options->jobs > 1 ||
	    sink_is_write_likely_to_fail()) {
		output->stdout_fd = mux_open_job_pipe(output->channel);
	} else {
		output->kind = OUTPUT_DIRECT;
		return EX_OK;
	}
	return output->stdout_fd == -1 ? EX_OSERR : EX_OK;
}

void
output_close_write_end(struct output *output)
{
	if (output->kind == OUTPUT_ORDERED)
		close_if_open(&output->stdout_fd);
	else
		mux_close_write_end(output->channel);
}

bool
output_may_direct_write_fail(const struct output *output)
{
	return output->kind == OUTPUT_DIRECT && sink_is_write_likely_to_fail();
}

bool
output_has_writer(const struct output *output)
{
	if (output->kind == OUTPUT_ORDERED)
		return entry_pipe_has_writer(output->entry);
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
	stderr_log_forward(&output->stderr_log, false);
	if (end->succeeded &&
	    results_sync_try_start(output->destinations->syncs,
	    result, status, messages)) {
		output->result = NULL;
		output->stderr_log.fd = -1;
		return OUTPUT_SYNCING;
	}
	if (result_retry_sync_or_report(result, status,
	    result_sync(result, status)) == -1)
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
		failed =
		    entry_finish_spooling(output->entry, end->succeeded) == -1;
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
flag_messages_if_disk_full(struct output *output, struct deliveries *messages)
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
output_record_write_failures(struct output *output, struct deliveries *messages)
{
	const struct mux_channel *channel = output->channel;
	struct delivery *delivery;

	TAILQ_FOREACH(delivery, messages, link) {
		delivery->printed.printed_since =
		    mux_count_bytes_since_flush(channel);
		/* A job may have failed only because our reader has left. */
		source_decide_disposition(delivery);
		if (!delivery->end.succeeded)
			sink_detect_closed_reader();
		delivery->facts.sink_is_broken = sink_is_broken();
		delivery->facts.write_failed = mux_has_lost_output(channel);
	}
	if (output->kind == OUTPUT_DIRECT)
		flag_messages_if_disk_full(output, messages);
}

void
output_close(struct output *output)
{
	result_close(output->result);
	output->result = NULL;
	if (output->stderr_log.temporary)
		close_if_open(&output->stderr_log.fd);
	output->stderr_log = (struct stderr_log){ .fd = -1 };
	output->channel = mux_renew_channel(output->channel);
	output->kind = choose_kind(output->destinations);
}

/* --- the messages --------------------------------------------------------- */

bool
output_take_next_ordered_job(struct output *output, struct deliveries *messages)
{
	assert(output->kind == OUTPUT_ORDERED && output->entry == NULL);
	output->entry = reorder_start_job(output->destinations->reorder,
	    messages);
	return output->entry != NULL;
}

void
output_release_ordered_job(struct output *output)
{
	if (output->entry != NULL)
		entry_end_job(output->entry);
	output->entry = NULL;
}

void
output_submit_disposition(struct output *output, struct delivery *delivery,
    struct deliveries *list)
{
	if (output->kind == OUTPUT_ORDERED)
		entry_keep_or_submit_message(output->entry, delivery, list);
	else
		source_submit_disposition(delivery, list);
}

void
output_put_back_unstarted(struct output *output, struct deliveries *unseen)
{
	if (output->kind == OUTPUT_ORDERED)
		entry_postpone_unstarted(output->entry, unseen);
	else
		source_put_back_unstarted(unseen);
}

/* The jobs of -k share one holder, whose notice may be for another job. */
bool
output_is_job_cancelled(struct output *output,
    const struct deliveries *messages)
{
	const struct delivery *first = TAILQ_FIRST(messages);

	if (output->kind == OUTPUT_ORDERED)
		return entry_take_cancel_notice(output->entry) &&
		    source_any_revoked(messages);
	return queue_poll_cancel(first->source->consumer->queue,
	    source_claim_of(first));
}
