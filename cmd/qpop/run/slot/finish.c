/* finish: complete the output of ended work, and settle its messages. */

#include "inside.h"

#include <err.h>
#include <stdio.h>

#include "cmd/qpop/hints/unread_input.h"
#include "cmd/qpop/run/delivery/batch_answers.h"
#include "lib/base/exits.h"

static void
report_idle_worker_exit(const struct slot *slot, int status)
{
	if (status == 0 || slot->pool->options->quiet)
		return;
	if (slot->cause == END_TIME_LIMIT)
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
	worker_find_culprit(slot->worker, slot->cause == END_TIME_LIMIT,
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
	if (slot_is_working(slot) && !job_end_is_blameless(slot->cause))
		find_cause_of_worker_end(slot);
	worker_disconnect(slot->worker);
	if (job_end_is_blameless(slot->cause))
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

static int
commit_result(struct slot *slot, const struct job_end *end)
{
	int status = child_shell_status(job_wait_status(slot->job));
	const char *remark = "";
	char line[RESULT_STATUS_MAX];

	if (end->status == EX_TEMPFAIL)
		status = EX_TEMPFAIL;
	if (end->reason == END_TIME_LIMIT)
		remark = " time limit";
	else if (end->reason != END_BY_ITSELF)
		remark = " stopped";
	(void)snprintf(line, sizeof(line), "%d%s\n", status, remark);
	if (complete_result(slot, line, end->succeeded) == 0)
		return 0;
	slot->pool->error_status = EX_IOERR;
	return -1;
}

static int
store_output(struct slot *slot, const struct job_end *end)
{
	if (slot->result != NULL)
		return commit_result(slot, end);
	if (slot->place != NULL)
		return place_end_output(slot->place, end->succeeded);
	return 0;
}

/* The user may believe that a job with status 0 is done. */
static void
warn_of_unfinished_job(const struct slot *slot)
{
	struct delivery *delivery;

	if (slot->pool->options->quiet)
		return;
	TAILQ_FOREACH(delivery, &slot->running, link) {
		source_decide_end(delivery);
		if (!delivery->end.may_be_unfinished)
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
	const struct process_facts process = slot_describe_process(slot);
	const struct job_end end = slot_decide_process_end(slot);
	struct delivery *delivery;

	/* The command's last words come before our own report. */
	errlog_copy(&slot->errlog, false);
	if (end.succeeded && slot->input_fd != -1)
		unread_check(slot->input_fd);
	if (slot->worker != NULL)
		recall_from_worker(slot);
	TAILQ_FOREACH(delivery, &slot->running, link)
		delivery->facts.process = process;
	if (store_output(slot, &end) == -1)
		TAILQ_FOREACH(delivery, &slot->running, link)
			delivery->facts.store_failed = true;
	if (slot->report_fd != -1 && end.succeeded)
		batch_answers_warn(&slot->running, slot->report_fd);
	else if (slot->report_fd != -1)
		batch_answers_read(&slot->running, slot->report_fd,
		    slot->pool->options->quiet);
	if (end.may_be_unfinished)
		warn_of_unfinished_job(slot);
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
	delivery->printed.printed_since =
	    relay_count_since_flush(slot->channel);
	source_decide_end(delivery);
	if (!delivery->end.succeeded)
		sink_probe_reader();
	delivery->facts.sink_is_broken = sink_is_broken();
	delivery->facts.write_failed = relay_lost_output(slot->channel);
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
		delivery->facts.disk_was_full = true;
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
