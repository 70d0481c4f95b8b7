/* qpop_job_end_test: examples of the rule, and its promises for all facts. */

#include "cmd/qpop/job_end.h"

#include <sys/wait.h>

#include <signal.h>

#include "tap.h"

#define COUNT(array)	(sizeof(array) / sizeof(*(array)))
#define EXIT(status)	W_EXITCODE(status, 0)
#define OK_STATUS	2	/* Every case has --ok 2. */
#define NO_ANSWER	(-1)

/* Each bit is one fact or option. */
enum {
	JOB_HIT = 1 << 0, JOB_IGNORES = 1 << 1, QPOP_HIT = 1 << 2,
	SNOOZED = 1 << 3, LAST_TRY = 1 << 4, UNSTORED = 1 << 5,
	UNWRITTEN = 1 << 6, BROKEN = 1 << 7, FULL = 1 << 8, UNSAFE = 1 << 9,
	APPENDED = 1 << 10, ABANDONED = 1 << 11, ONCE = 1 << 12,
	WORKER = 1 << 13, FLAG_SETS = 1 << 14,
	CTRL_C = JOB_HIT | QPOP_HIT,
};

struct input {
	enum end_reason cause;
	int wait_status;
	int answer;
	unsigned int flags;
};

static bool
has_any(const struct input *input, unsigned int flags)
{
	return (input->flags & flags) != 0;
}

static struct job_end
decide(const struct input *input)
{
	static struct job_policy policy = { .is_ok[OK_STATUS] = true };
	const struct job_facts facts = {
		.process.cause = input->cause,
		.process.wait_status = input->wait_status,
		.process.got_terminal_signal = has_any(input, JOB_HIT),
		.process.ignored_terminal_signal = has_any(input, JOB_IGNORES),
		.process.qpop_is_interrupted = has_any(input, QPOP_HIT),
		.is_snoozed = has_any(input, SNOOZED),
		.has_answer = input->answer != NO_ANSWER,
		.answer = (uint8_t)input->answer,
		.was_last_try = has_any(input, LAST_TRY),
		.store_failed = has_any(input, UNSTORED),
		.write_failed = has_any(input, UNWRITTEN),
		.sink_is_broken = has_any(input, BROKEN),
		.disk_was_full = has_any(input, FULL),
		.output_is_unsafe = has_any(input, UNSAFE),
		.is_appended = has_any(input, APPENDED),
		.is_abandoned = has_any(input, ABANDONED),
	};

	policy.at_most_once = has_any(input, ONCE);
	policy.has_workers = has_any(input, WORKER);
	return job_end_decide(&facts, &policy);
}

/* --- examples ------------------------------------------------------------- */

#define EXITED(status, flags) { END_BY_ITSELF, EXIT(status), NO_ANSWER, flags }
#define ANSWERED(answer, flags)	{ END_BY_ITSELF, EXIT(1), answer, flags }
#define STOPPED(cause, flags)	{ cause, EXIT(0), NO_ANSWER, flags }

static const struct {
	struct input input;
	const char *expected;
} examples[] = {
	{ EXITED(0, 0), "done 0" },
	{ EXITED(OK_STATUS, 0), "done 0" },
	{ EXITED(1, 0), "retry 1" },
	{ EXITED(1, LAST_TRY), "tries 1" },
	{ EXITED(75, LAST_TRY), "uncounted 75" },
	{ EXITED(111, 0), "uncounted 111" },
	{ EXITED(65, SNOOZED), "rejected 65" },
	{ EXITED(100, 0), "rejected 100" },
	{ EXITED(126, 0), "retry 126 stop" },
	{ EXITED(255, ONCE), "done 255 stop" },
	{ EXITED(OK_STATUS, SNOOZED), "uncounted 75" },
	{ { END_BY_ITSELF, SIGKILL, NO_ANSWER, 0 }, "retry -9" },

	{ EXITED(0, CTRL_C), "back 0 warn" },
	{ EXITED(0, CTRL_C | JOB_IGNORES), "done 0" },
	{ EXITED(1, CTRL_C | JOB_IGNORES), "back 1" },
	{ EXITED(OK_STATUS, CTRL_C), "back 0" },
	{ EXITED(255, CTRL_C), "back 255" },
	{ EXITED(0, CTRL_C | ONCE), "done 0" },
	{ EXITED(0, CTRL_C | SNOOZED), "uncounted 75 warn" },
	{ EXITED(0, JOB_HIT), "uncounted 75 warn" },
	{ EXITED(1, JOB_HIT), "retry 1" },
	{ EXITED(0, QPOP_HIT), "done 0" },

	{ STOPPED(END_UNSEEN, ONCE), "back 0" },
	{ STOPPED(END_REFUSED, 0), "rejected 65" },
	{ STOPPED(END_TIME_LIMIT, FULL), "retry 0" },
	{ STOPPED(END_TIME_LIMIT, LAST_TRY), "time limit 0" },
	{ STOPPED(END_NO_ANSWER, WORKER | SNOOZED | LAST_TRY), "no answer 0" },
	{ STOPPED(END_CANCELLED, SNOOZED), "back 75" },
	{ STOPPED(END_HOLD_LOST, 0), "back 0" },

	{ ANSWERED(OK_STATUS, CTRL_C), "done 0" },
	{ ANSWERED(65, 0), "rejected 65" },
	{ ANSWERED(65, CTRL_C), "back 65" },
	{ ANSWERED(0, SNOOZED), "done 0" },
	{ ANSWERED(0, SNOOZED | WORKER), "uncounted 75" },
	{ { END_TIME_LIMIT, SIGTERM, 75, 0 }, "uncounted 75" },
	{ { END_BY_ITSELF, EXIT(0), 0, CTRL_C }, "done 0" },

	{ EXITED(0, BROKEN), "done 0" },
	{ EXITED(65, BROKEN), "back 65" },
	{ EXITED(65, FULL), "back 65" },
	{ EXITED(0, UNSTORED), "back 0" },
	{ STOPPED(END_UNSEEN, APPENDED), "done 0" },
	{ EXITED(75, ABANDONED), "back 75" },
	{ EXITED(1, ABANDONED), "retry 1" },
};

static const char *
name_disposition(const struct job_end *end)
{
	switch (end->disposition) {
	case QUEUE_ACK:
		return "done";
	case QUEUE_BACK:
		return "back";
	case QUEUE_RETRY:
		return "retry";
	case QUEUE_RETRY_UNCOUNTED:
		return "uncounted";
	default:
		return job_end_name_failure(end);
	}
}

static void
test_examples(void)
{
	for (size_t i = 0; i < COUNT(examples); i++) {
		struct job_end end = decide(&examples[i].input);
		char text[64];

		(void)snprintf(text, sizeof(text), "%s %d%s%s",
		    name_disposition(&end), end.status,
		    end.may_be_unfinished ? " warn" : "",
		    job_end_find_stop_status(&end) != 0 ? " stop" : "");
		is_str(text, examples[i].expected, "example %zu", i + 1);
	}
}

/* --- all combinations ----------------------------------------------------- */

static bool
is_work_done(const struct input *input)
{
	if (input->answer != NO_ANSWER)
		return input->answer == 0 &&
		    !(has_any(input, WORKER) && has_any(input, SNOOZED));
	if (input->cause != END_BY_ITSELF || has_any(input, UNSTORED))
		return false;
	if (has_any(input, SNOOZED) && !has_any(input, WORKER))
		return false;
	if (input->wait_status == EXIT(OK_STATUS))
		return (input->flags & CTRL_C) != CTRL_C;
	return input->wait_status == EXIT(0) &&
	    (!has_any(input, JOB_HIT) || has_any(input, JOB_IGNORES));
}

/* Return the promise that the decision breaks, or NULL. */
static const char *
find_broken_promise(const struct input *input)
{
	struct job_end end = decide(input);
	bool is_acknowledged = end.disposition == QUEUE_ACK;
	bool is_dead = end.disposition == QUEUE_DIE;
	bool costs_try = is_dead || end.disposition == QUEUE_RETRY;
	bool is_complete = is_work_done(input) &&
	    !has_any(input, UNWRITTEN | FULL | UNSAFE | ABANDONED);

	if (is_acknowledged && has_any(input, UNSAFE | ABANDONED))
		return "unsafe or abandoned output is never acknowledged";
	if (!has_any(input, ONCE | APPENDED) && is_acknowledged != is_complete)
		return "exactly the complete work is acknowledged";
	if (costs_try && job_end_is_blameless(input->cause))
		return "a blameless stop costs no try";
	if (costs_try && has_any(input, UNSTORED | UNWRITTEN | BROKEN | UNSAFE))
		return "a failure of the output costs no try";
	if (costs_try && has_any(input, ONCE))
		return "-m makes no retries and no dead letters";
	if (is_dead && !has_any(input, LAST_TRY) && end.status != 65)
		return "only a rejected message dies before its last try";
	if (end.disposition == QUEUE_RETRY && has_any(input, LAST_TRY))
		return "no counted try follows the last";
	return NULL;
}

static const char *
check_all_flags(struct input input)
{
	for (input.flags = 0; input.flags < FLAG_SETS; input.flags++) {
		const char *promise = find_broken_promise(&input);

		if (promise != NULL) {
			printf("# wait status %#x, answer %d, flags %#x\n",
			    input.wait_status, input.answer, input.flags);
			return promise;
		}
	}
	return NULL;
}

/* Each status and each answer here represents its class. */
static void
test_all_combinations(enum end_reason cause)
{
	static const int statuses[] = { EXIT(0), EXIT(1), EXIT(OK_STATUS),
	    EXIT(65), EXIT(75), SIGINT };
	static const int answers[] = { NO_ANSWER, 0, 1, 65, 75 };
	const char *broken = NULL;

	for (size_t i = 0; i < COUNT(statuses); i++)
		for (size_t j = 0; j < COUNT(answers) && broken == NULL; j++)
			broken = check_all_flags((struct input){ cause,
			    statuses[i], answers[j], 0 });
	is_str(broken, NULL, "all promises hold for cause %d", (int)cause);
}

int
main(void)
{
	test_examples();
	for (int cause = END_UNSEEN; cause <= END_HOLD_LOST; cause++)
		test_all_combinations((enum end_reason)cause);
	return tap_end();
}
