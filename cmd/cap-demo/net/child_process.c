/*
 * child_process: start and stop a program of dsutils that reports when it is
 * ready.
 */

#include "child_process.h"

#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/cap-demo/base/signals.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/proc/child.h"

#define READY_NS	(20 * NUM_NS_PER_S)

void
process_start(struct process *process, const char *program, char *args[],
    size_t cnt)
{
	char number[16], *path = child_find_sibling_program(program);
	int ends[2];
	struct child_fd fd;
	struct child_plan plan = { .argv = args, .fds = &fd, .fds_cnt = 1,
	    .on_death = SIGTERM };

	if (path == NULL)
		err(EX_UNAVAILABLE, "%s", program);
	if (pipe2(ends, O_CLOEXEC) == -1)
		err(EX_OSERR, "cannot create a pipe");
	fd.ours = fd.its = ends[1];
	(void)snprintf(number, sizeof(number), "%d", ends[1]);
	args[cnt] = (char *)(uintptr_t)"--ready-fd";
	args[cnt + 1] = number;
	args[cnt + 2] = NULL;
	plan.path = path;
	process->pid = child_start(&plan);
	if (process->pid <= 0) {
		process->pid = 0;
		err(EX_UNAVAILABLE, "%s", path);
	}
	(void)close(ends[1]);
	process->ready_fd = ends[0];
	free(path);
}

void
process_await_ready(struct process *process, const char *description)
{
	struct pollfd watch = { .fd = process->ready_fd, .events = POLLIN };
	struct mono deadline = mono_after(READY_NS);
	char byte;
	int rc;

	do
		rc = poll(&watch, 1, mono_left_ms(deadline));
	while (rc == -1 && errno == EINTR && signal_caught == 0);
	signals_exit_if_caught();
	if (rc <= 0 || read(process->ready_fd, &byte, 1) != 1) {
		if (rc > 0)
			errx(EX_UNAVAILABLE, "%s ended before it was ready",
			    description);
		errx(EX_UNAVAILABLE, "%s did not start within %d s; -v shows "
		    "why", description, (int)(READY_NS / NUM_NS_PER_S));
	}
	(void)close(process->ready_fd);
	process->ready_fd = -1;
}

void
process_stop(struct process *process, int sig)
{
	if (process->pid == 0)
		return;
	/* A stopped process would never handle the signal. */
	(void)kill(process->pid, SIGCONT);
	(void)kill(process->pid, sig);
	while (waitpid(process->pid, NULL, 0) == -1 && errno == EINTR)
		;
	process->pid = 0;
}
