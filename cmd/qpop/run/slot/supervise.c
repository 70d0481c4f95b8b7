/* supervise: watch the process of a slot, and stop it when that is due. */

#include "inside.h"

#include <err.h>
#include <signal.h>
#include <unistd.h>

static bool
has_processes(const struct slot *slot)
{
	return slot->state != SLOT_EMPTY && slot->state != SLOT_ENDED;
}

/* End all processes.  A blameless reason is never replaced. */
static void
stop_processes(struct slot *slot, enum end_reason reason)
{
	if (!job_end_is_blameless(slot->cause))
		slot->cause = reason;
	slot->state = SLOT_STOPPING;
	job_stop(slot->job, NULL);
}

/* The kernel tells only the shell of a hangup, and the shell tells its jobs. */
void
slot_record_terminal_signal(struct slot *slot,
    const struct job_signal *received)
{
	if (!has_processes(slot) || !job_in_foreground(slot->job))
		return;
	if (received->is_ignored && slot->terminal_signal != 0)
		return;
	/* An ignored signal is not passed on to a job in its own group. */
	if (received->is_ignored && job_pid(slot->job) != 0 &&
	    getpgid(job_pid(slot->job)) != getpgrp())
		return;
	if (received->from_terminal ||
	    (received->number == SIGHUP && job_has_lost_terminal(slot->job)))
		slot->terminal_signal = received->number;
}

void
slot_interrupt(struct slot *slot, const struct job_signal *received)
{
	if (!has_processes(slot) || slot_is_idle(slot) ||
	    job_has_exited(slot->job))
		return;
	slot->cause = END_INTERRUPTED;
	job_forward_signal(slot->job, received);
}

/* Answers count only until we have decided to end the worker. */
static void
read_answers(struct slot *slot, bool force)
{
	struct deliveries answered = TAILQ_HEAD_INITIALIZER(answered);

	if (slot->worker == NULL || slot->cause != END_BY_ITSELF)
		return;
	if (worker_read_answers(slot->worker, force, &answered) == -1)
		stop_processes(slot, END_NO_ANSWER);
	if (TAILQ_EMPTY(&answered))
		return;
	TAILQ_CONCAT(&slot->ended, &answered, link);
	/* An unfinished line must not mix with the output of other workers. */
	mux_request_flush(slot->output.channel,
	    slot->pool->options->jobs == 1 || !slot_is_working(slot));
}

struct mono
slot_deadline(const struct slot *slot)
{
	if (!has_processes(slot))
		return MONO_NEVER;
	if (slot->state == SLOT_STOPPING)
		return job_deadline(slot->job);
	if (slot->state == SLOT_LINGERING)
		return slot_late_output_deadline(slot);
	if (slot->state == SLOT_RUNNING && slot->worker != NULL)
		return worker_deadline(slot->worker);
	return slot->time_limit;
}

/* Watch a command that we have not stopped, and stop it if that is due. */
static void
supervise_command(struct slot *slot)
{
	bool exited = job_step(slot->job) == JOB_ENDED;
	bool overdue = mono_passed(slot_deadline(slot));

	read_answers(slot, exited || overdue);
	if (slot->state == SLOT_STOPPING)
		return;
	if (exited) {
		/*
		 * If the messages will run again, no child of the command may
		 * go on working on them.
		 */
		if (slot->cause == END_INTERRUPTED)
			stop_processes(slot, END_INTERRUPTED);
		else if (slot->worker != NULL && slot_is_working(slot))
			stop_processes(slot, END_NO_ANSWER);
		return;
	}
	/* An answer or an exit that was waiting for us is still in time. */
	if (overdue && mono_passed(slot_deadline(slot)) &&
	    !job_has_exited(slot->job))
		stop_processes(slot, END_TIME_LIMIT);
}

void
slot_step(struct slot *slot)
{
	struct pool *pool = slot->pool;

	if (!has_processes(slot))
		return;
	if (job_was_stopped_for_tty(slot->job) && !pool->warned_no_terminal) {
		warnx("%s: " CHILD_NO_TERMINAL, pool->options->command[0]);
		pool->warned_no_terminal = true;
	}
	if (slot->state == SLOT_RUNNING || slot->state == SLOT_DISMISSED)
		supervise_command(slot);
	if (job_step(slot->job) == JOB_ENDED && !slot_awaits_late_output(slot))
		slot_end_job(slot);
}

/* --- qctl snooze ---------------------------------------------------------- */

enum snooze_answer
slot_snooze(struct slot *slot, const struct snooze_request *request)
{
	const struct deliveries *messages = &slot->running;
	struct delivery *delivery;

	if (!has_processes(slot) || slot->job_number != request->job ||
	    job_has_exited(slot->job))
		return SNOOZE_NOT_RUNNING;
	if (slot->pool->options->once)
		return SNOOZE_AT_MOST_ONCE;
	if (slot->worker != NULL) {
		if (slot->pool->options->batch > 1)
			return SNOOZE_SEVERAL_MESSAGES;
		/* An answer that came before the request has ended the job. */
		read_answers(slot, true);
		if (!worker_has_begun_message(slot->worker))
			return SNOOZE_NOT_RUNNING;
		messages = worker_sent_list(slot->worker);
	}
	TAILQ_FOREACH(delivery, messages, link) {
		delivery->facts.is_snoozed = true;
		delivery->snooze = request->wait;
	}
	return SNOOZE_ACCEPTED;
}

/* --- qctl cancel, and lost holds ------------------------------------------ */

static bool
has_cancelled_message(struct slot *slot)
{
	bool notified = false;

	if (slot->worker == NULL)
		return output_is_job_cancelled(&slot->output, &slot->running);
	for (size_t i = 0; i < slot->pool->inputs->sources_cnt; i++)
		if (queue_holder_poll_cancel(slot->holders[i]))
			notified = true;
	/* The notice may be for a message that has been answered since. */
	return notified &&
	    (source_any_revoked(worker_sent_list(slot->worker)) ||
	    source_any_revoked(worker_unsent_list(slot->worker)));
}

/* With --strict-hold, no process outlives the server's hold on its message. */
static void
stop_job_if_hold_unsafe(struct slot *slot)
{
	static const struct job_signal kill_now = { .number = SIGKILL };
	enum queue_hold_safety safety =
	    source_find_weakest_hold(&slot->running);

	if (slot->worker != NULL)
		safety =
		    source_find_weakest_hold(worker_sent_list(slot->worker));
	if (slot->worker != NULL && safety == QUEUE_HOLD_SAFE)
		safety =
		    source_find_weakest_hold(worker_unsent_list(slot->worker));
	if (safety == QUEUE_HOLD_SAFE || !slot->pool->options->strict_hold)
		return;
	if (slot->state != SLOT_STOPPING)
		stop_processes(slot, END_HOLD_LOST);
	if (safety == QUEUE_HOLD_LOST)
		job_forward_signal(slot->job, &kill_now);
}

void
slot_run_periodic_checks(struct slot *slot)
{
	slot_copy_stderr(slot);
	if (!slot_is_working(slot) || slot->state == SLOT_LINGERING)
		return;
	if (slot->worker != NULL && slot->state == SLOT_RUNNING)
		worker_check_startup(slot->worker);
	/* A command that has exited by itself has done its other messages. */
	if (slot->state == SLOT_RUNNING && job_has_exited(slot->job))
		return;
	if (slot->terminal_signal == 0)
		job_sample_ignored_signals(slot->job);
	if (has_cancelled_message(slot))
		stop_processes(slot, END_CANCELLED);
	stop_job_if_hold_unsafe(slot);
}
