/*
 * job: start, suspend and stop commands, and handle the signals that concern
 * them.
 *
 * Signals and children belong to the whole process, so this file keeps one list
 * of all jobs.  SIGCHLD reports the exit of a command.  Nothing reports the
 * exit of its descendants, so a job that is stopping searches /proc for them.
 */

#include "job.h"

#include <sys/queue.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "proc.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define SAMPLES_MIN		10U
#define SEARCH_GAP_MIN_NS	(5 * NUM_NS_PER_MS)
#define SEARCH_GAP_MAX_NS	(100 * NUM_NS_PER_MS)
/* Shell scripts use the descriptors below this number. */
#define MARK_FD_MIN		10

struct job {
	LIST_ENTRY(job) link;
	enum job_state state;
	enum job_scope scope;
	pid_t pid;		/* The command, or 0 once it has been reaped. */
	int wait_status;
	/* These two are read from /proc only for a job in the foreground. */
	struct proc_stat at_exit, last_sample;
	unsigned int samples_cnt;
	struct child_tree tree;
	/* The marker file if job_start() opened it, or -1. */
	int own_mark_fd;
	bool foreground;
	bool suspend_with_us;
	bool suspends_alone;
	/*
	 * The job was stopped for using the terminal, which is not reported
	 * yet.
	 */
	bool wants_terminal;
	int64_t grace_ns;
	/* When to send SIGKILL; MONO_NEVER before job_stop(). */
	struct mono kill_at;
	struct mono search_at;	/* When to look for living processes again. */
	int64_t search_gap_ns;
};

LIST_HEAD(job_list, job);
static struct job_list jobs;

static struct {
	int fd;
	sigset_t mask_before;
	struct job_signal_options options;
	/* SIGTSTP has arrived, and we are not suspended yet. */
	bool suspend_asked;
	bool suspend_typed;	/* That SIGTSTP came from the keyboard. */
	/*
	 * The signal that has suspended the job of
	 * find_job_suspended_with_us(), or 0.
	 */
	int companion_signal;
} signals;

/* --- starting ------------------------------------------------------------ */

/*
 * Open a file that a job's processes inherit, and by which they are recognized.
 * Any file with its own inode would do; this is an empty pipe.
 */
static int
open_marker_file(void)
{
	int ends[2], fd;

	if (pipe2(ends, O_CLOEXEC) == -1)
		return -1;
	(void)close(ends[1]);
	fd = fcntl(ends[0], F_DUPFD_CLOEXEC, MARK_FD_MIN);
	(void)close(ends[0]);
	return fd;
}

/* Like child_start(), but the command also inherits the job's marker file. */
static pid_t
start_with_marker_fd(struct job *job, const struct job_plan *plan)
{
	struct child_plan command = plan->command;
	struct child_fd *fds;
	int mark = plan->mark_fd;
	pid_t pid;

	if (mark == 0) {
		mark = open_marker_file();
		if (mark == -1)
			return -1;
		job->own_mark_fd = mark;
	}
	job->tree.mark = mark;
	fds = calloc(command.fds_cnt + 1, sizeof(*fds));
	if (fds == NULL)
		return -1;
	for (size_t i = 0; i < command.fds_cnt; i++)
		fds[i] = command.fds[i];
	fds[command.fds_cnt++] = (struct child_fd){ mark, mark };
	command.fds = fds;
	pid = child_start(&command);
	free(fds);
	return pid;
}

int
job_start(struct job **jobp, const struct job_plan *plan)
{
	struct job *job = malloc(sizeof(*job));

	if (job == NULL)
		return EX_OSERR;
	*job = (struct job){
		.state = JOB_RUNNING,
		.scope = plan->scope,
		.tree.mark = -1,
		.own_mark_fd = -1,
		.foreground = plan->command.foreground,
		.suspend_with_us = plan->suspend_with_us,
		.suspends_alone = plan->suspends_alone,
		.grace_ns = plan->grace_ns,
		.kill_at = MONO_NEVER,
	};
	LIST_INSERT_HEAD(&jobs, job, link);
	if (plan->scope == JOB_ADOPTED_TREE)
		job->tree.adopted = child_become_subreaper() == 0;
	if (plan->scope == JOB_MARKED_TREE)
		job->pid = start_with_marker_fd(job, plan);
	else
		job->pid = child_start(&plan->command);
	if (job->pid <= 0) {
		int status = job->pid == 0 ?
		    child_exec_error_status(errno) : EX_OSERR;

		job_close(job);
		return status;
	}
	job->tree.command = job->pid;
	job->tree.group = job->pid;
	*jobp = job;
	return EX_OK;
}

void
job_close(struct job *job)
{
	int errnum = errno;

	if (job == NULL)
		return;
	LIST_REMOVE(job, link);
	if (job->own_mark_fd != -1)
		(void)close(job->own_mark_fd);
	child_tree_release(&job->tree);
	free(job);
	errno = errnum;
}

/* --- ending -------------------------------------------------------------- */

/* Send a signal, or none if sig is 0.  Returns whether any process is left. */
static bool
signal_processes(struct job *job, int sig)
{
	if (job->scope != JOB_PROCESS_GROUP)
		return child_tree_signal(&job->tree, sig) || job->pid != 0;
	if (job->pid != 0 && sig != 0)
		child_signal(job->pid, sig);
	return job->pid != 0;
}

/* Most descendants end right after their command, so look often at first. */
static void
schedule_survivor_scan(struct job *job)
{
	job->search_at = mono_now();
	job->search_gap_ns = SEARCH_GAP_MIN_NS;
}

static void
record_exit(struct job *job, int wait_status)
{
	job->pid = 0;
	job->tree.command = 0;
	job->wait_status = wait_status;
	if (job->state == JOB_RUNNING)
		job->state = JOB_ENDED;
	else
		schedule_survivor_scan(job);
}

void
job_forward_signal(struct job *job, const struct job_signal *received)
{
	if (!job->foreground || !received->from_terminal)
		(void)signal_processes(job, received->number);
}

void
job_stop(struct job *job, const struct job_signal *received)
{
	if (job->kill_at.ns != MONO_NEVER.ns)
		return;
	job->state = JOB_STOPPING;
	job->kill_at = mono_after(job->grace_ns);
	job->search_gap_ns = SEARCH_GAP_MAX_NS;
	job->search_at = mono_after(SEARCH_GAP_MAX_NS);
	if (job->pid == 0)
		schedule_survivor_scan(job);
	if (received != NULL)
		job_forward_signal(job, received);
	else
		(void)signal_processes(job, SIGTERM);
}

enum job_state
job_step(struct job *job)
{
	if (job->state != JOB_STOPPING || !mono_passed(job->search_at))
		return job->state;
	if (!signal_processes(job, mono_passed(job->kill_at) ? SIGKILL : 0))
		job->state = JOB_ENDED;
	job->search_at = mono_after(job->search_gap_ns);
	if (2 * job->search_gap_ns <= SEARCH_GAP_MAX_NS)
		job->search_gap_ns *= 2;
	return job->state;
}

struct mono
job_deadline(const struct job *job)
{
	return job->state == JOB_STOPPING ? job->search_at : MONO_NEVER;
}

bool
job_has_exited(const struct job *job)
{
	siginfo_t info = { .si_pid = 0 };

	if (job->pid == 0)
		return true;
	(void)waitid(P_PID, (id_t)job->pid, &info, WEXITED | WNOHANG | WNOWAIT);
	return info.si_pid != 0;
}

int
job_wait_status(const struct job *job)
{
	return job->wait_status;
}

/* --- the terminal -------------------------------------------------------- */

pid_t
job_pid(const struct job *job)
{
	return job->pid;
}

bool
job_in_foreground(const struct job *job)
{
	return job->foreground;
}

/* The first samples are not used: a script needs time to set its traps. */
void
job_sample_ignored_signals(struct job *job)
{
	struct proc_stat sample;
	sigset_t pending;

	if (!job->foreground || job->pid == 0 ||
	    proc_stat(job->pid, &sample) != 1)
		return;
	/* If a signal has just arrived, the sample may show its handler. */
	if (sigpending(&pending) == -1 || sigismember(&pending, SIGINT) == 1 ||
	    sigismember(&pending, SIGHUP) == 1)
		return;
	job->last_sample = sample;
	if (job->samples_cnt < SAMPLES_MIN)
		job->samples_cnt++;
}

bool
job_ignored_signal(const struct job *job, int sig)
{
	if (job->samples_cnt == SAMPLES_MIN &&
	    !proc_ignores(&job->last_sample, sig))
		return false;
	return proc_ignores(&job->at_exit, sig);
}

/*
 * Opening /dev/tty gives EIO after the master of a pseudo-terminal is closed,
 * and ENXIO after the hangup.
 */
bool
job_has_lost_terminal(const struct job *job)
{
	int fd;

	if (!job->foreground)
		return false;
	fd = open("/dev/tty", O_RDONLY | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
	if (fd == -1)
		return errno == ENXIO || errno == EIO;
	(void)close(fd);
	return false;
}

bool
job_was_stopped_for_tty(struct job *job)
{
	bool wants = job->wants_terminal;

	job->wants_terminal = false;
	return wants;
}

/* Return the companion, the job that is suspended together with us, or NULL. */
static struct job *
find_job_suspended_with_us(void)
{
	struct job *job;

	LIST_FOREACH(job, &jobs, link)
		if (job->pid != 0 && (job->foreground || job->suspend_with_us))
			return job;
	return NULL;
}

/*
 * Send SIGTSTP to target, which includes us, and let it take effect.  The
 * kernel discards it where there is no shell that could continue us.
 */
static void
suspend_with_sigtstp(pid_t target)
{
	sigset_t key, before;

	(void)sigemptyset(&key);
	(void)sigaddset(&key, SIGTSTP);
	(void)kill(target, SIGTSTP);
	(void)sigprocmask(SIG_UNBLOCK, &key, &before);
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
}

/* This returns when our program has been continued. */
static void
suspend_program(const struct job *companion)
{
	const struct job_signal_options *options = &signals.options;

	if (options->before_suspend != NULL)
		options->before_suspend(options->arg);
	/* The shell waits for all of our process group to be suspended. */
	if (companion != NULL && companion->foreground)
		suspend_with_sigtstp(0);
	else if (signals.suspend_typed)
		suspend_with_sigtstp(getpid());
	else
		(void)kill(getpid(), SIGSTOP);
	if (companion != NULL)
		child_signal_if_own_group(companion->pid, SIGCONT);
	if (options->after_suspend != NULL)
		options->after_suspend(options->arg);
	signals.suspend_asked = false;
	signals.companion_signal = 0;
}

static bool
suspension_is_due(const struct job *companion)
{
	if (companion == NULL)
		return signals.suspend_asked;
	if (signals.companion_signal == 0)
		return false;
	if (signals.suspend_asked)
		return true;
	/* A command may suspend itself, as ssh(1) does for "~^Z". */
	return companion->foreground && !companion->suspends_alone;
}

/* --- signals ------------------------------------------------------------- */

static void
record_state_change(struct job *job, int wait_status)
{
	int sig = WIFSTOPPED(wait_status) ? WSTOPSIG(wait_status) : 0;

	if (job->foreground || job->suspend_with_us)
		signals.companion_signal = sig;
	if (!job->foreground && (sig == SIGTTIN || sig == SIGTTOU))
		job->wants_terminal = true;
	if (WIFEXITED(wait_status) || WIFSIGNALED(wait_status))
		record_exit(job, wait_status);
}

/*
 * As waitpid(2) for any change of any child.  A command in the foreground is
 * examined first, because only its zombie shows which signals it ignored.
 */
static pid_t
collect_state_change(int *wait_status)
{
	const int changes = WNOHANG | WUNTRACED | WCONTINUED;
	struct job *companion = find_job_suspended_with_us();
	siginfo_t info = { .si_pid = 0 };

	if (companion == NULL || !companion->foreground)
		return waitpid(-1, wait_status, changes);
	(void)waitid(P_ALL, 0, &info, changes | WEXITED | WNOWAIT);
	if (info.si_pid == 0)
		return 0;
	if (info.si_pid == companion->pid &&
	    proc_stat(info.si_pid, &companion->at_exit) != 1)
		companion->at_exit.ignored_signals = 0;
	return waitpid(info.si_pid, wait_status, changes);
}

static void
reap_children(void)
{
	struct job *job;
	int wait_status;
	pid_t pid;

	while ((pid = collect_state_change(&wait_status)) > 0)
		LIST_FOREACH(job, &jobs, link)
			if (job->pid == pid)
				record_state_change(job, wait_status);
}

static bool
is_job_signal(int sig, bool all_fatal)
{
	switch (sig) {
	case SIGCHLD: case SIGHUP: case SIGINT: case SIGTERM: case SIGTSTP:
		return true;
	/* These report a fault of our own, or do not kill. */
	case SIGBUS: case SIGFPE: case SIGILL: case SIGPIPE: case SIGSEGV:
	case SIGSYS: case SIGTRAP:
	case SIGCONT: case SIGTTIN: case SIGTTOU: case SIGURG: case SIGWINCH:
		return false;
	default:
		return all_fatal;
	}
}

static bool
is_signal_obeyed(int sig)
{
	struct sigaction action;

	return sigaction(sig, NULL, &action) == 0 &&
	    action.sa_handler != SIG_IGN;
}

int
job_signals_open(const struct job_signal_options *options)
{
	sigset_t set;

	signals.options = (struct job_signal_options){ .all_fatal = false };
	if (options != NULL)
		signals.options = *options;
	/* While SIGCHLD is ignored, the kernel discards exit statuses. */
	(void)signal(SIGCHLD, SIG_DFL);
	(void)sigemptyset(&set);
	for (int sig = 1; sig <= SIGRTMAX; sig++)
		if (is_job_signal(sig, signals.options.all_fatal) &&
		    is_signal_obeyed(sig))
			(void)sigaddset(&set, sig);
	/* Linux does not discard an ignored signal while it is blocked. */
	if (signals.options.report_ignored) {
		(void)sigaddset(&set, SIGINT);
		(void)sigaddset(&set, SIGHUP);
	}
	signals.fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	if (signals.fd == -1)
		return -1;
	(void)sigprocmask(SIG_BLOCK, &set, &signals.mask_before);
	reap_children();
	return signals.fd;
}

void
job_signals_close(void)
{
	(void)close(signals.fd);
	(void)sigprocmask(SIG_SETMASK, &signals.mask_before, NULL);
}

bool
job_signals_next(struct job_signal *received)
{
	struct signalfd_siginfo info;
	const struct job *companion;

	while (read(signals.fd, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
		int sig = (int)info.ssi_signo;
		bool typed = child_is_signal_from_tty(sig, info.ssi_code);

		if (sig == SIGCHLD) {
			reap_children();
			continue;
		}
		companion = find_job_suspended_with_us();
		if (sig == SIGTSTP) {
			signals.suspend_asked = true;
			signals.suspend_typed = typed;
			if (companion != NULL)
				child_signal_if_own_group(companion->pid,
				    SIGSTOP);
			continue;
		}
		*received =
		    (struct job_signal){ sig, typed, !is_signal_obeyed(sig) };
		if (typed && !received->is_ignored && companion != NULL &&
		    companion->foreground)
			child_signal_if_own_group(companion->pid, sig);
		return true;
	}
	companion = find_job_suspended_with_us();
	if (suspension_is_due(companion))
		suspend_program(companion);
	return false;
}
