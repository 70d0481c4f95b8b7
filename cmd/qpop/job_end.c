/* job_end: turn the facts about a job into the disposition of its message. */

#include "job_end.h"

#include <sys/wait.h>

#include "lib/base/exits.h"

#define QMAIL_LATER	111
#define QMAIL_NEVER	100
#define XARGS_STOP	255

bool
job_end_is_blameless(enum end_reason reason)
{
	return reason == END_INTERRUPTED || reason == END_CANCELLED ||
	    reason == END_HOLD_LOST || reason == END_OUTPUT_LOST;
}

static bool
ended_itself_with(const struct job_end *end, int status)
{
	return end->reason == END_BY_ITSELF && end->status == status;
}

/* --- the reason and the status -------------------------------------------- */

static int
map_ok_status_to_zero(int status, const struct job_policy *policy)
{
	return policy->is_ok[status] ? 0 : status;
}

static int
read_process_status(const struct process_facts *process,
    const struct job_policy *policy)
{
	if (process->cause == END_REFUSED)
		return EX_DATAERR;
	if (WIFSIGNALED(process->wait_status))
		return -WTERMSIG(process->wait_status);
	return map_ok_status_to_zero(WEXITSTATUS(process->wait_status), policy);
}

/* Many programs tidy up at ^C, and exit with 0 although work is left. */
static bool
exited_zero_after_interrupt(const struct process_facts *process,
    const struct job_policy *policy)
{
	return process->wait_status == 0 && process->got_terminal_signal &&
	    !process->ignored_terminal_signal && !policy->at_most_once;
}

static void
apply_terminal_signal(struct job_end *end, const struct process_facts *process,
    const struct job_policy *policy)
{
	bool is_doubtful = exited_zero_after_interrupt(process, policy);

	if (process->wait_status == 0 && !is_doubtful)
		return;
	if (process->qpop_is_interrupted)
		end->reason = END_INTERRUPTED;
	else if (is_doubtful && end->reason == END_BY_ITSELF)
		end->status = EX_TEMPFAIL;
}

static void
apply_answered_status(struct job_end *end, const struct job_facts *facts,
    const struct job_policy *policy)
{
	end->status = map_ok_status_to_zero(facts->answer, policy);
	/* An interruption may be the cause of an answered failure. */
	if (end->status == 0 || !job_end_is_blameless(end->reason))
		end->reason = END_BY_ITSELF;
	/* In a batch, a snooze is for the messages that are not done. */
	if (end->status == 0 && facts->is_snoozed && policy->has_workers)
		end->status = EX_TEMPFAIL;
}

static bool
has_sink_lost_output(const struct job_end *end, const struct job_facts *facts)
{
	if (facts->write_failed || facts->output_is_unsafe)
		return true;
	/* A command may have failed only because nobody reads our output. */
	if (facts->sink_is_broken && !ended_itself_with(end, 0))
		return true;
	/* Many programs ignore a failed write, so no status can be trusted. */
	return facts->disk_was_full && end->reason == END_BY_ITSELF;
}

/* --- the disposition ------------------------------------------------------ */

static bool
is_permanent_failure(const struct job_end *end)
{
	return end->reason == END_REFUSED ||
	    ended_itself_with(end, EX_DATAERR) ||
	    ended_itself_with(end, QMAIL_NEVER);
}

static enum queue_disposition_kind
choose_disposition(const struct job_end *end, const struct job_facts *facts,
    const struct job_policy *policy)
{
	if (facts->output_is_unsafe)
		return QUEUE_BACK;
	if (facts->is_appended)
		return QUEUE_ACK;
	if (end->reason == END_UNSEEN)
		return QUEUE_BACK;
	if (policy->at_most_once || end->succeeded)
		return QUEUE_ACK;
	if (end->reason == END_INTERRUPTED && facts->is_snoozed)
		return QUEUE_RETRY_UNCOUNTED;
	if (job_end_is_blameless(end->reason))
		return QUEUE_BACK;
	if (ended_itself_with(end, EX_TEMPFAIL) ||
	    ended_itself_with(end, QMAIL_LATER))
		return QUEUE_RETRY_UNCOUNTED;
	if (is_permanent_failure(end) || facts->was_last_try)
		return QUEUE_DIE;
	return QUEUE_RETRY;
}

struct job_end
job_end_decide(const struct job_facts *facts, const struct job_policy *policy)
{
	const struct process_facts *process = &facts->process;
	struct job_end end = { .reason = process->cause,
	    .status = read_process_status(process, policy) };

	if (process->got_terminal_signal)
		apply_terminal_signal(&end, process, policy);
	if (end.status == 0 && facts->is_snoozed && !policy->has_workers)
		end.status = EX_TEMPFAIL;
	if (facts->store_failed)
		end.reason = END_OUTPUT_LOST;
	if (facts->has_answer)
		apply_answered_status(&end, facts, policy);
	if (has_sink_lost_output(&end, facts))
		end.reason = END_OUTPUT_LOST;

	end.succeeded = ended_itself_with(&end, 0);
	end.may_be_unfinished = exited_zero_after_interrupt(process, policy) &&
	    (end.reason != END_BY_ITSELF || end.status == EX_TEMPFAIL);
	end.disposition = choose_disposition(&end, facts, policy);
	if (facts->is_abandoned && end.disposition != QUEUE_RETRY)
		end.disposition = QUEUE_BACK;
	return end;
}

const char *
job_end_name_failure(const struct job_end *end)
{
	if (end->reason == END_TIME_LIMIT)
		return "time limit";
	if (end->reason == END_NO_ANSWER)
		return "no answer";
	return is_permanent_failure(end) ? "rejected" : "tries";
}

int
job_end_find_stop_status(const struct job_end *end)
{
	if (ended_itself_with(end, XARGS_STOP))
		return EX_STOPPED;
	if (ended_itself_with(end, EX_CANNOTRUN) ||
	    ended_itself_with(end, EX_NOTFOUND))
		return end->status;
	return 0;
}
