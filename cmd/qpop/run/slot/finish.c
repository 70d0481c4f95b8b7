/* finish: complete the output of ended work, and settle its messages. */

#include "inside.h"

#include <err.h>
#include <stdio.h>

#include "cmd/qpop/hints/unread_input.h"
#include "cmd/qpop/run/delivery/retry_policy.h"
#include "lib/base/exits.h"

static void
report_idle_worker_exit(const struct slot *slot, int status)
{
	if (status == 0 || slot->pool->options->quiet)
		return;
	if (slot->end == END_TIME_LIMIT)
		warnx("worker %u ended with status %d; it was stopped, because "
		    "it did not exit at end of file", slot->number, status);
	else
		warnx("worker %u ended with status %d", slot->number, status);
}

static void
find_cause_of_worker_end(struct slot *slot)
{
	sink_probe_reader();
	slot->pool->health.output_broke = sink_is_broken();
	worker_find_culprit(slot->worker, slot->end == END_TIME_LIMIT,
	    &slot->running);
}

/* Move the messages that end with the worker's process to slot->running. */
static void
recall_from_worker(struct slot *slot)
{
	int status = child_shell_status(job_wait_status(slot->job));
	struct pool *pool = slot->pool;
	const char *symptom;

	if (slot->held_cnt == 0)
		report_idle_worker_exit(slot, status);
	if (slot_is_working(slot) && !end_spares_message(slot->end))
		find_cause_of_worker_end(slot);
	worker_disconnect(slot->worker);
	if (end_spares_message(slot->end))
		worker_withdraw(slot->worker, &slot->running);
	symptom = health_diagnose(&pool->health);
	if (symptom != NULL && pool->stop_status == 0) {
		pool->stop_status = EX_STOPPED;
		warnx("%s: %s, last with status %d: taking no more messages",
		    pool->options->command[0], symptom, status);
	}
}

/* Returns 0, or -1 if the result is incomplete. */
static int
complete_result(struct slot *slot, const char *status, bool succeeded)
{
	struct result *result = slot->result;

	if (result_end_output(result) == -1)
		return -1;
	errlog_copy(&slot->errlog, false);
	if (!succeeded || !finisher_accept(slot->pool->finisher, result, status,
	    &slot->running))
		return result_finish(result, status,
		    result_sync(result, status));
	slot->result = NULL;
	slot->errlog.fd = -1;
	slot->held_cnt = 0;
	slot->held_bytes = 0;
	return 0;
}

/* Many programs tidy up at ^C, and exit with 0 although work is left. */
static bool
has_stopped_with_success(const struct slot *slot)
{
	return slot->terminal_signal != 0 && job_wait_status(slot->job) == 0 &&
	    !slot->pool->options->once &&
	    !job_ignored_signal(slot->job, slot->terminal_signal);
}

/*
 * Status 0 counts as 75 after a snooze, which applies to all messages of a
 * command.  It also does if the job was stopped by a signal that qpop ignores.
 */
static bool
is_success_postponed(const struct slot *slot)
{
	const struct delivery *first = TAILQ_FIRST(&slot->running);

	if (slot->end == END_BY_ITSELF && has_stopped_with_success(slot))
		return true;
	if (first == NULL || !first->is_snoozed)
		return false;
	return outcome_read_status(slot->pool->options,
	    job_wait_status(slot->job)) == 0;
}

static void
commit_result(struct slot *slot, bool succeeded)
{
	int status = child_shell_status(job_wait_status(slot->job));
	const char *remark = "";
	char line[RESULT_STATUS_MAX];

	if (is_success_postponed(slot))
		status = EX_TEMPFAIL;
	if (slot->end == END_TIME_LIMIT)
		remark = " time limit";
	else if (slot->end != END_BY_ITSELF)
		remark = " stopped";
	(void)snprintf(line, sizeof(line), "%d%s\n", status, remark);
	if (complete_result(slot, line, succeeded) == -1) {
		slot->pool->error_status = EX_IOERR;
		slot->end = END_OUTPUT_LOST;
	}
}

/* Has the terminal stopped both the job and qpop? */
static bool
was_stopped_by_terminal(const struct slot *slot)
{
	if (slot->terminal_signal == 0 || slot->pool->signal.number == 0)
		return false;
	return job_wait_status(slot->job) != 0 ||
	    has_stopped_with_success(slot);
}

/* The user may believe that a job with status 0 is done. */
static void
report_stopped_success(const struct slot *slot)
{
	const struct delivery *delivery;

	if (slot->pool->options->quiet)
		return;
	TAILQ_FOREACH(delivery, &slot->running, link) {
		if (delivery->end == END_BY_ITSELF &&
		    delivery->status != EX_TEMPFAIL)
			continue;
		source_warn(delivery->source, delivery->message.seq, "the job "
		    "was interrupted, so it returns to the queue although it "
		    "exited with 0");
		return;
	}
}

void
slot_end_job(struct slot *slot)
{
	int wait_status = job_wait_status(slot->job);
	int status = outcome_read_status(slot->pool->options, wait_status);
	struct delivery *delivery;
	bool succeeded;

	/* The command's last words come before our own report. */
	errlog_copy(&slot->errlog, false);
	if (was_stopped_by_terminal(slot))
		slot->end = END_INTERRUPTED;
	if (is_success_postponed(slot))
		status = EX_TEMPFAIL;
	succeeded = status == 0 && slot->end == END_BY_ITSELF;
	if (succeeded && slot->input_fd != -1)
		unread_check(slot->input_fd);
	if (slot->worker != NULL)
		recall_from_worker(slot);
	if (slot->result != NULL)
		commit_result(slot, succeeded);
	if (slot->place != NULL &&
	    place_end_output(slot->place, succeeded) == -1)
		slot->end = END_OUTPUT_LOST;
	TAILQ_FOREACH(delivery, &slot->running, link) {
		delivery->end = slot->end;
		delivery->status = status;
	}
	if (slot->report_fd != -1 && succeeded)
		outcome_warn_of_reports(&slot->running, slot->report_fd);
	else if (slot->report_fd != -1)
		outcome_read_reports(&slot->running, slot->report_fd,
		    slot->pool->options->quiet);
	if (has_stopped_with_success(slot))
		report_stopped_success(slot);
	TAILQ_CONCAT(&slot->ended, &slot->running, link);
	relay_request_flush(slot->channel, true);
	slot->state = SLOT_ENDED;
}

/* The unfinished line of one command must not mix with those of others. */
void
slot_copy_stderr(struct slot *slot)
{
	errlog_copy(&slot->errlog,
	    slot->pool->options->jobs > 1 && slot_is_working(slot));
}

/* A command may have failed only because nobody reads our output. */
static void
check_output_arrived(const struct slot *slot, struct delivery *delivery)
{
	bool failed = delivery->status != 0 || delivery->end != END_BY_ITSELF;

	delivery->printed.printed_since =
	    relay_count_since_flush(slot->channel);
	if (failed)
		sink_probe_reader();
	if ((failed && sink_is_broken()) || relay_lost_output(slot->channel))
		delivery->end = END_OUTPUT_LOST;
}

/* The next try prints through the relay, and so shows whether a write fails. */
static void
doubt_direct_output(struct slot *slot)
{
	struct delivery *delivery;

	if (!slot->prints_directly || slot->pool->options->once ||
	    !sink_is_disk_full())
		return;
	if (!slot->pool->told_full_disk)
		warnx("stdout: the disk filled up while a job ran; the job "
		    "stays in the queue, and the file may have half a line");
	slot->pool->told_full_disk = true;
	TAILQ_FOREACH(delivery, &slot->ended, link)
		if (delivery->end == END_BY_ITSELF)
			delivery->end = END_OUTPUT_LOST;
}

void
slot_settle(struct slot *slot)
{
	bool flushed = relay_is_flushed(slot->channel);
	struct delivery *delivery;

	if (flushed && !TAILQ_EMPTY(&slot->ended)) {
		slot_copy_stderr(slot);
		TAILQ_FOREACH(delivery, &slot->ended, link)
			check_output_arrived(slot, delivery);
		doubt_direct_output(slot);
		slot_decide_fates(slot, &slot->ended);
	}
	if (flushed && slot->state == SLOT_ENDED) {
		slot_release_process(slot);
		slot_leave_place(slot);
	}
	if (slot->worker != NULL)
		slot_feed_worker(slot);
}
