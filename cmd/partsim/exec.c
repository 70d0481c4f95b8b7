/*
 * exec: a command on a host.  Only a new process can be among the processes of
 * a host, so this one stays behind as a stand-in: it passes signals on, and
 * stops and ends as the command does.  Both are in the caller's process group.
 */

#include <sys/prctl.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "partsim.h"
#include "cmd/partsim/host/host.h"
#include "lib/base/exits.h"
#include "lib/cli/std_streams.h"
#include "lib/netctl/netctl.h"
#include "lib/proc/child.h"

/* The command's status, from waitpid(2). */
static int
follow(pid_t pid, const sigset_t *signals)
{
	bool suspending = false;
	siginfo_t si;
	int sig, status;

	for (;;) {
		if ((sig = sigwaitinfo(signals, &si)) == -1)
			continue;
		if (sig == SIGTSTP || sig == SIGCONT)
			suspending = sig == SIGTSTP;
		if (sig != SIGCHLD) {
			if (child_has_signal(sig, si.si_code))
				child_pass_key(pid, sig);
			else
				(void)kill(pid, sig);
		} else if (waitpid(pid, &status, WNOHANG | WUNTRACED) == pid) {
			if (!WIFSTOPPED(status))
				return status;
			/* After a pause, nobody would continue this process. */
			if (WSTOPSIG(status) != SIGSTOP || suspending)
				(void)raise(SIGSTOP);
		}
	}
}

/* It ends with _exit(2), since the /proc of the host does not show it. */
static _Noreturn void
stand_in(char *argv[])
{
	struct child_plan plan = { .argv = argv, .foreground = true,
	    .on_death = SIGKILL };
	bool had_terminal = child_foreground();
	sigset_t all;
	pid_t pid;
	int status, tty;

	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL);
	if ((pid = child_start(&plan)) <= 0) {
		status = pid == -1 ? EX_OSERR : child_status_of(errno);
		warn("%s", argv[0]);
		_exit(status);
	}
	/* A pipe that the command closes must end for its reader. */
	(void)close_range(0, ~0U, 0);
	status = follow(pid, &all);
	/* A shell on the host cannot name our group to return the terminal. */
	if (had_terminal && (tty = open("/dev/tty", O_RDWR)) != -1 &&
	    tcgetpgrp(tty) == pid)
		(void)tcsetpgrp(tty, getpgrp());
	if (WIFEXITED(status))
		_exit(WEXITSTATUS(status));
	(void)prctl(PR_SET_DUMPABLE, 0);	/* keep the command's core file */
	exit_by_signal(WTERMSIG(status));
}

/* The command cannot see who started it; lincheck record names clients by that. */
static void
export_caller(const char *node)
{
	char name[NETCTL_NAME_MAX + 16];

	(void)snprintf(name, sizeof(name), "%s.%d", node, (int)getppid());
	if (setenv("PARTSIM_CALLER", name, 1) == -1)
		err(EX_OSERR, NULL);
}

bool
partsim_enter(const struct options *o, const char *node)
{
	struct host_error e;
	char *entry_socket;
	int rc;

	if (asprintf(&entry_socket, HOST_ENTRY_PATH, o->net, node) == -1)
		err(EX_OSERR, NULL);
	rc = host_enter(entry_socket, &e);
	free(entry_socket);
	if (rc == -1)
		errx(e.status, "%s: %s", node, e.text);
	if (rc == 1)
		export_caller(node);
	return rc == 1;
}

int
partsim_exec(const struct options *o, const char *node, char *argv[])
{
	int rc;

	if (!netctl_name_ok(node) && strcmp(node, "?") != 0)
		errx(EX_USAGE, "\"%s\" is not the name of one node", node);
	if ((rc = partsim_check_node(o, node)) != EX_OK)
		return rc;
	if (partsim_enter(o, node))
		stand_in(argv);
	standard_streams_command();
	(void)execvp(argv[0], argv);
	err(child_status_of(errno), "%s", argv[0]);
}
