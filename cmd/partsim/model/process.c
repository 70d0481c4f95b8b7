/* process: a process of a node, held by a descriptor. */

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/num.h"
#include "lib/syscalls.h"
#include "model.h"

/*
 * Its number may be another's by now.  One that nobody has waited for still takes
 * signals, but has ended.
 */
bool
process_lives(const struct process *pr)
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
	pr->is_keeper = false;
	pr->last_fd = pr->child_fd = -1;
	/* A descriptor means this process for ever, a number does not. */
	pr->fd = sys_pidfd_open(pid);
	if (pr->fd == -1 || process_lives(pr))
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
	const struct dirent *de;
	char path[32];
	uint64_t tid;
	DIR *d;

	(void)snprintf(path, sizeof(path), "/proc/%d/task", (int)pid);
	if ((d = opendir(path)) == NULL)
		return;
	while ((de = readdir(d)) != NULL)
		if (num_u64(de->d_name, 1, INT32_MAX, &tid) == 0)
			(void)tgkill(pid, (pid_t)tid, SIGSTOP);
	closedir(d);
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
