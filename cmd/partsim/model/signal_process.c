/* signal_process: watch and signal a process through a pidfd. */

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "model.h"
#include "lib/base/syscalls.h"
#include "lib/proc/proc.h"

/*
 * kill(pid, 0) would not do: the pid may have been reused, and a zombie still
 * accepts signals.
 */
bool
process_is_alive(const struct process *process)
{
	struct pollfd exit_event = { .fd = process->fd, .events = POLLIN };

	/*
	 * poll(2) can fail with EINTR, which does not mean that the process
	 * exited.
	 */
	return poll(&exit_event, 1, 0) != 1;
}

int
process_open(pid_t pid, struct process *process)
{
	process->pid = pid;
	process->paused = false;
	process->is_supervisor = false;
	process->last_fd = process->child_fd = -1;
	/* Unlike a pid, a pidfd never comes to mean another process. */
	process->fd = sys_pidfd_open(pid);
	if (process->fd == -1 || process_is_alive(process))
		return process->fd == -1 ? -1 : 0;
	close(process->fd);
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
process_signal(const struct process *process, int sig)
{
	/* The kernel would report success, and drop the signal. */
	if (process->pid == 1 && sig != SIGCONT) {
		errno = EPERM;
		return -1;
	}
	if (sys_pidfd_send_signal(process->fd, sig) == -1)
		return -1;
	if (sig == SIGSTOP)
		stop_threads(process->pid);
	return 0;
}

void
process_close(struct process *process)
{
	if (process->paused)
		(void)process_signal(process, SIGCONT);
	close(process->fd);
}
