/*
 * job_end: decide what the end of a job means for one of its messages.
 *
 * The files of run/ only record facts.  When one of them learns a further fact,
 * it adds that and asks again.  Nothing here makes a system call.
 *
 * First, these steps find the reason and the status.  A later step overrides
 * an earlier one:
 *
 * 1. Both are those of the process.  A status of --ok counts as 0.
 * 2. If ^C or a hangup has reached both qpop and the job, the job counts as
 *    interrupted.  Many programs then exit with 0 although work is left, so
 *    status 0 is believed only if the job ignored the signal, or under -m.  If
 *    qpop itself ignores the signal, such a doubtful 0 counts as 75.
 * 3. After "qctl snooze", a command's status 0 counts as 75.
 * 4. Output that -k or --results could not store is lost.
 * 5. An answer on descriptor 3 replaces the status, and the work then counts as
 *    having ended by itself.  But an answered failure leaves a blameless
 *    reason, which may have caused it.  A worker's 0 after a snooze is 75.
 * 6. Output is also lost if it was not written or did not become safe, if the
 *    job failed while our stdout was broken, or if it printed to a full disk.
 *
 * Then the first line that applies gives the disposition:
 *
 *	its output did not become safe	put back
 *	the file of --into has it	acknowledged
 *	no command has seen it		put back
 *	-m, or status 0			acknowledged
 *	interrupted after a snooze	retried; the try does not count
 *	a blameless reason		put back
 *	status 75 or 111		retried; the try does not count
 *	status 65 or 100, or refused	dead
 *	it was the last try		dead
 *	anything else			retried
 *
 * A status counts there only if the work ended by itself: a command that qpop
 * has stopped may exit cleanly with its work half done.  Finally, a message
 * that -k abandons is put back, unless it has a failed try to count.
 */
#ifndef CMD_QPOP_JOB_END_H
#define CMD_QPOP_JOB_END_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/queue/consume.h"

/* Why the work of a command, or its work on one message, has ended. */
enum end_reason {
	END_UNSEEN,		/* No command has got the message. */
	END_BY_ITSELF,		/* The command has exited, or has answered. */
	END_REFUSED,		/* The message cannot be passed to a command. */
	END_NO_ANSWER,		/* The worker exited, or broke the protocol. */
	END_TIME_LIMIT,		/* The time of -T has run out. */

	/* The remaining reasons are blameless. */
	END_INTERRUPTED,	/* ^C or a second signal has reached the job. */
	END_CANCELLED,		/* One of the job's messages was cancelled. */
	END_HOLD_LOST,		/* --strict-hold has stopped the job. */
	END_OUTPUT_LOST,	/* Output could not be stored or written. */
};

/* These facts are the same for all messages of one process. */
struct process_facts {
	/* Why qpop stopped or never started the process; or END_BY_ITSELF. */
	enum end_reason cause;
	int wait_status;		/* The status from wait(2). */
	bool got_terminal_signal;	/* ^C or a hangup has reached it. */
	bool ignored_terminal_signal;
	bool qpop_is_interrupted;	/* A signal is ending qpop. */
};

/* Zeroed facts describe a message that no command has seen. */
struct job_facts {
	struct process_facts process;
	bool is_snoozed;	/* This try has called "qctl snooze". */
	bool has_answer;	/* Descriptor 3 has a status for the message. */
	uint8_t answer;
	bool was_last_try;

	bool store_failed;	/* -k or --results could not keep the output. */
	bool write_failed;	/* Stdout broke before it had all the output. */
	bool sink_is_broken;	/* Stdout is broken by now. */
	bool disk_was_full;	/* The job printed straight to a full disk. */

	/* These facts can arrive after the message has left its slot. */
	bool output_is_unsafe;	/* The sink has failed to make it safe. */
	bool is_appended;	/* The file of --into already has its output. */
	bool is_abandoned;	/* -k will neither print nor retry it. */
};

/* The options that affect the decision. */
struct job_policy {
	bool at_most_once;		/* -m */
	bool has_workers;		/* --worker */
	bool is_ok[UINT8_MAX + 1];	/* The exit statuses of --ok. */
};

struct job_end {
	enum queue_disposition_kind disposition;
	enum end_reason reason;
	int status;		/* An exit status, or a negated signal. */
	bool succeeded;		/* The work ended by itself with status 0. */
	/* The job exited with 0 after ^C, and the user needs a warning. */
	bool may_be_unfinished;
};

struct job_end job_end_decide(const struct job_facts *facts,
	    const struct job_policy *policy);

/* Does a message whose work ends for this reason keep its try? */
bool	job_end_is_blameless(enum end_reason reason);

/* Return the reason that a dead letter shows, such as "time limit". */
const char *job_end_name_failure(const struct job_end *end);

/*
 * With status 126, 127 or 255, a job asks qpop to take no more messages.
 * Return qpop's exit status in that case, and otherwise 0.
 */
int	job_end_find_stop_status(const struct job_end *end);

#endif /* CMD_QPOP_JOB_END_H */
