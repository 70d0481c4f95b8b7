/*
 * job: run a command, and end it with all the processes that it started.
 *
 * A program with any number of jobs has this loop:
 *
 *	fd = job_signals_open(NULL);
 *	job_start(&job, &plan);
 *	while (job_step(job) != JOB_ENDED) {
 *		poll fd and the job's pipes, until job_deadline(job);
 *		while (job_signals_next(&received))
 *			job_forward_signal(job, &received);
 *		if (the time limit has passed)
 *			job_stop(job, NULL);
 *	}
 *	status = job_wait_status(job);
 *	job_close(job);
 *
 * Source:  signalfd(2); child.h says what a command inherits.
 * Terminal: ^C reaches a job in the foreground exactly once, even if the job
 *          has made a process group of its own.  After ^Z that job is suspended
 *          first, so that it can restore the screen, and then our program.
 *          Jobs in the background get neither key.
 * Errors:  as each function says; never prints, never exits.
 * Threads: one thread calls all of this; the others must block all signals.
 */
#ifndef LIB_PROC_JOB_H
#define LIB_PROC_JOB_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#include "child.h"
#include "lib/base/clock.h"

/* --- the signals of a program that runs jobs ----------------------------- */

/* A signal that asks our program to end. */
struct job_signal {
	int number;
	bool from_terminal;	/* Our whole process group has received it. */
	/* Our program ignores this signal; see report_ignored. */
	bool is_ignored;
};

struct job_signal_options {
	/* Report all signals that would kill us, not only INT, TERM and HUP. */
	bool all_fatal;
	/* Report INT and HUP even if we ignore them: a job may catch them. */
	bool report_ignored;
	/* These are called around each suspension by ^Z; both may be NULL. */
	void (*before_suspend)(void *arg);
	void (*after_suspend)(void *arg);
	void *arg;
};

/*
 * Block the signals that concern jobs; an ignored signal stays ignored.
 * Returns a descriptor that is readable when job_signals_next() has work to do,
 * or -1 with errno.  options may be NULL.
 */
int	job_signals_open(const struct job_signal_options *options);

/* Close the descriptor of job_signals_open(), and unblock the signals. */
void	job_signals_close(void);

/*
 * Fetch the next signal that asks us to end, without waiting.  Call this until
 * it returns false.  It also carries out ^Z, and reaps every child of our
 * process that has exited, whether or not that child is a job.
 */
bool	job_signals_next(struct job_signal *received);

/* --- one job ------------------------------------------------------------- */

struct job;

/* Which processes, besides the command, get the signals for a job. */
enum job_scope {
	/* All descendants.  Orphans are recognized by an inherited file. */
	JOB_MARKED_TREE,
	/* All descendants.  We adopt orphans, so there can be only one job. */
	JOB_ADOPTED_TREE,
	/* Only the descendants in the command's process group. */
	JOB_PROCESS_GROUP,
};

struct job_plan {
	struct child_plan command;
	enum job_scope scope;
	/*
	 * For JOB_MARKED_TREE: a descriptor above 9 of a file that no other job
	 * has, open until job_close().  With 0, the job makes such a file.
	 */
	int mark_fd;
	int64_t grace_ns;	/* The time between job_stop() and SIGKILL. */
	/* ^Z suspends the job even if it is in the background. */
	bool suspend_with_us;
	/* If anything but ^Z suspends the job, our program keeps running. */
	bool suspends_alone;
};

enum job_state {
	JOB_RUNNING,
	JOB_STOPPING,		/* After job_stop(), a process still lives. */
	JOB_ENDED,
};

/*
 * Start a job, after job_signals_open().  Returns EX_OK and sets *jobp, or sets
 * errno and returns EX_NOTFOUND or EX_CANNOTRUN if the command is at fault, and
 * EX_OSERR if the system is.  The plan and its descriptors stay the caller's.
 */
int	job_start(struct job **jobp, const struct job_plan *plan);

/* Free the job, and leave its processes alone.  NULL is allowed. */
void	job_close(struct job *job);

/*
 * Carry on what job_stop() began, and return the job's state.  Without
 * job_stop(), a job ends when its command exits.  For a running job this makes
 * no system call.
 */
enum job_state job_step(struct job *job);

/* Return the time by which job_step() must be called again, or MONO_NEVER. */
struct mono job_deadline(const struct job *job);

/*
 * Ask all processes of the job to end, and kill those that outlast the grace
 * time.  They get the signal that we received, or SIGTERM if that is NULL.
 * If the command has already exited, this ends the processes that it left.
 * A second call does nothing.
 */
void	job_stop(struct job *job, const struct job_signal *received);

/* Pass a signal on to the job, unless the terminal has sent it there, too. */
void	job_forward_signal(struct job *job, const struct job_signal *received);

/* Ask the kernel whether the command itself has exited by now. */
bool	job_has_exited(const struct job *job);

/* Return the command's status of wait(2), once the job has ended. */
int	job_wait_status(const struct job *job);

/* Return the pid of the command, or 0 once it has been reaped. */
pid_t	job_pid(const struct job *job);

bool	job_in_foreground(const struct job *job);

/*
 * Did the command of a job in the foreground ignore this signal when it exited?
 * The answer is false if /proc does not tell.
 *
 * A handler may ignore the signal while it tidies up.  To tell that apart, call
 * job_sample_ignored_signals() about ten times a second until the signal
 * arrives.
 */
void	job_sample_ignored_signals(struct job *job);
bool	job_ignored_signal(const struct job *job, int sig);

/* Was the job started in the foreground of a terminal that has since gone? */
bool	job_has_lost_terminal(const struct job *job);

/*
 * Returns true once each time that a job in the background is suspended for
 * using the terminal.  No shell sees that, so print CHILD_NO_TERMINAL.
 */
bool	job_was_stopped_for_tty(struct job *job);

#endif /* LIB_PROC_JOB_H */
