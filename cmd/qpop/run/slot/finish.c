/* finish: complete the output of ended work, and settle its messages. */

#include "inside.h"

#include <err.h>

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
assign_blame_for_worker_exit(struct slot *slot)
{
	sink_detect_closed_reader();
	slot->pool->health.output_broke = sink_is_broken();
	worker_blame_message_for_exit(slot->worker,
	    slot->cause == END_TIME_LIMIT, &slot->running);
}

/* Move the messages that end with the worker's process to slot->running. */
static void
take_back_worker_messages(struct slot *slot)
{
	int status = child_shell_status(job_wait_status(slot->job));
	struct pool *pool = slot->pool;
	const char *symptom;

	if (slot->held_cnt == 0)
		report_idle_worker_exit(slot, status);
	if (slot_is_working(slot) && !job_end_is_blameless(slot->cause))
		assign_blame_for_worker_exit(slot);
	worker_reset_after_exit(slot->worker);
	if (job_end_is_blameless(slot->cause))
		worker_take_back_unsent(slot->worker, &slot->running);
	symptom = health_explain_if_broken(&pool->health);
	if (symptom != NULL && pool->stop_status == 0) {
		pool->stop_status = EX_STOPPED;
		warnx("%s: %s, last with status %d: taking no more messages",
		    pool->options->command[0], symptom, status);
	}
}

static void
finish_output(struct slot *slot, const struct job_end *end)
{
	switch (output_finish(&slot->output, end, &slot->running)) {
	case OUTPUT_FINISHED:
		break;
	case OUTPUT_SYNCING:
		slot->held_cnt = 0;
		slot->held_bytes = 0;
		break;
	case OUTPUT_RESULT_FAILED:
		slot->pool->error_status = EX_IOERR;
		break;
	}
}

/* The user may believe that a job with status 0 is done. */
static void
warn_of_unfinished_job(const struct slot *slot)
{
	struct delivery *delivery;

	if (slot->pool->options->quiet)
		return;
	TAILQ_FOREACH(delivery, &slot->running, link) {
		source_decide_disposition(delivery);
		if (!delivery->end.may_be_unfinished)
			continue;
		source_warn_of_message(delivery->source, delivery->message.seq,
		    "the job "
		    "may not have finished, so it returns to the queue "
		    "although it exited with 0");
		return;
	}
}

void
slot_end_job(struct slot *slot)
{
	const struct process_facts process = slot_get_exit_facts(slot);
	const struct job_end end = slot_decide_process_end(slot);
	struct delivery *delivery;

	/* The command's last errors must appear before our own report. */
	stderr_log_forward(&slot->output.stderr_log, false);
	if (end.succeeded && slot->input_fd != -1)
		unread_input_hint_if_unread(slot->input_fd);
	if (slot->worker != NULL)
		take_back_worker_messages(slot);
	TAILQ_FOREACH(delivery, &slot->running, link)
		delivery->facts.process = process;
	finish_output(slot, &end);
	if (slot->answer_fd != -1 && end.succeeded)
		batch_answers_warn_if_ignored(&slot->running, slot->answer_fd);
	else if (slot->answer_fd != -1)
		batch_answers_read(&slot->running, slot->answer_fd,
		    slot->pool->options->quiet);
	if (end.may_be_unfinished)
		warn_of_unfinished_job(slot);
	TAILQ_CONCAT(&slot->ended, &slot->running, link);
	slot->state = SLOT_ENDED;
}

/* The unfinished line of one command must not mix with those of others. */
void
slot_copy_stderr(struct slot *slot)
{
	stderr_log_forward(&slot->output.stderr_log,
	    slot->pool->options->jobs > 1 && slot_is_working(slot));
}

void
slot_settle(struct slot *slot)
{
	bool flushed = output_is_flushed(&slot->output);

	if (flushed && !TAILQ_EMPTY(&slot->ended)) {
		slot_copy_stderr(slot);
		output_record_write_failures(&slot->output, &slot->ended);
		slot_submit_dispositions(slot, &slot->ended);
	}
	if (flushed && slot->state == SLOT_ENDED) {
		slot_release_process(slot);
		output_release_ordered_job(&slot->output);
	}
	if (slot->worker != NULL)
		slot_feed_worker(slot);
}
