/* process: a process of a node, held by a descriptor. */

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "model.h"
#include "lib/base/syscalls.h"
#include "lib/proc/proc.h"

/*
 * Its number may be another's by now.  One that nobody has waited for still takes
 * signals, but has ended.
 */
bool
process_is_alive(const struct process *pr)
{
	struct pollfd p = { .fd = pr->fd, .events = POLLIN };

	/* A signal makes it fail, even without a wait: that is no end. */
	return poll(&p, 1, 0) != 1;
}

int
process_open(pid_t pid, struct process *pr)
{
	pr->pid = pid;
	pr->paused = false;
	pr->is_supervisor = false;
	pr->last_fd = pr->child_fd = -1;
	/* A descriptor means this process for ever, a number does not. */
	pr->fd = sys_pidfd_open(pid);
	if (pr->fd == -1 || process_is_alive(pr))
		return pr->fd == -1 ? -1 : 0;
	close(pr->fd);
	errno = ESRCH;
	return -1;
}

/*
 * The kernel leaves it to one thread to stop the others.  They would run on
 * while that thread waits for a disk or a processor.
 */
static void
stop_threads(pid_t pid)
{
	struct proc_list threads;

	/* A thread that is not listed still stops, only later. */
	(void)proc_list_threads(pid, &threads);
	for (size_t i = 0; i < threads.cnt; i++)
		(void)tgkill(pid, threads.pids[i], SIGSTOP);
	free(threads.pids);
}

int
process_signal(const struct process *pr, int sig)
{
	/* The kernel would report success, and drop the signal. */
	if (pr->pid == 1 && sig != SIGCONT) {
		errno = EPERM;
		return -1;
	}
	if (sys_pidfd_send_signal(pr->fd, sig) == -1)
		return -1;
	if (sig == SIGSTOP)
		stop_threads(pr->pid);
	return 0;
}

void
process_close(struct process *pr)
{
	if (pr->paused)
		(void)process_signal(pr, SIGCONT);
	close(pr->fd);
}
