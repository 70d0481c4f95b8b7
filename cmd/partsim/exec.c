/*
 * exec: run a command on a host.
 *
 * Only a new process can join the pid namespace of a host, so this process
 * stays outside as a stand-in.  It forwards signals, and stops and exits when
 * the command does.  Both are in the caller's process group.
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

/* Return the command's status, as waitpid(2) gives it. */
static int
forward_signals_until_exit(pid_t pid, const sigset_t *signals)
{
	bool suspending = false;
	siginfo_t info;
	int sig, status;

	for (;;) {
		if ((sig = sigwaitinfo(signals, &info)) == -1)
			continue;
		if (sig == SIGTSTP || sig == SIGCONT)
			suspending = sig == SIGTSTP;
		if (sig != SIGCHLD) {
			if (child_is_signal_from_tty(sig, info.si_code))
				child_signal_if_own_group(pid, sig);
			else
				(void)kill(pid, sig);
		} else if (waitpid(pid, &status, WNOHANG | WUNTRACED) == pid) {
			if (!WIFSTOPPED(status))
				return status;
			/*
			 * Do not stop for "partsim pause": "resume" would not
			 * continue this process.
			 */
			if (WSTOPSIG(status) != SIGSTOP || suspending)
				(void)raise(SIGSTOP);
		}
	}
}

/*
 * This ends with _exit(2), because a leak checker would not find this process
 * in the host's /proc.
 */
static _Noreturn void
run_child_and_mirror_exit(char *argv[])
{
	struct child_plan plan = { .argv = argv, .foreground = true,
	    .on_death = SIGKILL };
	bool had_terminal = child_we_own_terminal();
	sigset_t all;
	pid_t pid;
	int status, tty;

	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL);
	if ((pid = child_start(&plan)) <= 0) {
		status = pid == -1 ? EX_OSERR : child_exec_error_status(errno);
		warn("%s", argv[0]);
		_exit(status);
	}
	/*
	 * When the command closes a pipe, its reader must see the end of file.
	 */
	(void)close_range(0, ~0U, 0);
	status = forward_signals_until_exit(pid, &all);
	/*
	 * Take the terminal back.  A shell on the host cannot return it,
	 * because it cannot see our process group.
	 */
	if (had_terminal && (tty = open("/dev/tty", O_RDWR)) != -1 &&
	    tcgetpgrp(tty) == pid)
		(void)tcsetpgrp(tty, getpgrp());
	if (WIFEXITED(status))
		_exit(WEXITSTATUS(status));
	/* Do not overwrite the command's core file with ours. */
	(void)prctl(PR_SET_DUMPABLE, 0);
	exit_by_signal(WTERMSIG(status));
}

/*
 * On a host, the command cannot see its caller's pid, by which lincheck record
 * identifies clients.
 */
static void
set_caller_variable(const char *node)
{
	char name[NETCTL_NAME_MAX + 16];

	(void)snprintf(name, sizeof(name), "%s.%d", node, (int)getppid());
	if (setenv("PARTSIM_CALLER", name, 1) == -1)
		err(EX_OSERR, NULL);
}

bool
partsim_enter_host(const struct options *options, const char *node)
{
	struct host_error error;
	char *entry_socket;
	int rc;

	if (asprintf(&entry_socket, HOST_ENTRY_PATH, options->net, node) == -1)
		err(EX_OSERR, NULL);
	rc = host_enter(entry_socket, &error);
	free(entry_socket);
	if (rc == -1)
		errx(error.status, "%s: %s", node, error.text);
	if (rc == 1)
		set_caller_variable(node);
	return rc == 1;
}

int
partsim_exec(const struct options *options, const char *node, char *argv[])
{
	int rc;

	if (!netctl_is_node_name(node) && strcmp(node, "?") != 0)
		errx(EX_USAGE, "\"%s\" is not the name of one node", node);
	if ((rc = partsim_check_node_exists(options, node)) != EX_OK)
		return rc;
	if (partsim_enter_host(options, node))
		run_child_and_mirror_exit(argv);
	closed_streams_to_dev_null();
	(void)execvp(argv[0], argv);
	err(child_exec_error_status(errno), "%s", argv[0]);
}
