/*
 * cleaner: a process in a session of its own, which waits for the end of
 * raftctl.  If raftctl was killed, the cleaner kills the command with all that
 * it started.  Then it removes a temporary directory.  The net needs no help:
 * partsim gets SIGTERM from the kernel, and ends the nodes.
 */

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <err.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "inside.h"
#include "cmd/raftctl/base/signals.h"
#include "lib/base/exits.h"
#include "lib/proc/child.h"

#define MARK_FD_MIN	10	/* Scripts redirect the lower descriptors. */
#define KILL_ROUNDS	250
#define COMMAND_ENDED	((pid_t)-1)

static pid_t cleaner_pid;
/* This socket sends the cleaner the command's pid, and later COMMAND_ENDED. */
static int cleaner_socket;
/* The command's processes inherit this file, and are recognized by it. */
static int marker_fd;

static void
kill_command(pid_t command)
{
	struct child_tree tree =
	    { .command = command, .group = command, .mark = marker_fd };

	for (int round = 0; round < KILL_ROUNDS; round++) {
		if (!child_tree_signal(&tree, SIGKILL))
			break;
		/*
		 * Signal the command's pid only once, since it may then be
		 * reused.
		 */
		tree.command = 0;
		ctl_sleep_briefly();
	}
	child_tree_release(&tree);
}

static _Noreturn void
run_cleaner(int sock, const struct work_dir *work_dir)
{
	pid_t command = 0, received;

	(void)setsid();
	(void)prctl(PR_SET_NAME, "raft-cleaner");
	(void)signal(SIGTERM, SIG_IGN);
	while (command != COMMAND_ENDED &&
	    read(sock, &received, sizeof(received)) == sizeof(received))
		command = received;
	if (command != COMMAND_ENDED)
		kill_command(command);
	if (work_dir->is_temporary)
		work_dir_remove(work_dir);
	_exit(EX_OK);
}

void
cleaner_start(const struct work_dir *work_dir)
{
	int file = memfd_create("raftctl-run", MFD_CLOEXEC);
	int ends[2];

	if (file == -1)
		err(EX_OSERR, "cannot create a file in memory");
	marker_fd = fcntl(file, F_DUPFD_CLOEXEC, MARK_FD_MIN);
	if (marker_fd == -1 ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == -1)
		err(EX_OSERR, NULL);
	(void)close(file);
	cleaner_pid = fork();
	if (cleaner_pid == -1)
		err(EX_OSERR, "cannot start a process");
	if (cleaner_pid == 0) {
		(void)close(ends[0]);
		run_cleaner(ends[1], work_dir);
	}
	(void)close(ends[1]);
	cleaner_socket = ends[0];
}

void
cleaner_make_marker_inheritable(void)
{
	(void)fcntl(marker_fd, F_SETFD, 0);
}

void
cleaner_send_command_pid(pid_t command)
{
	(void)send(cleaner_socket, &command, sizeof(command), MSG_NOSIGNAL);
}

void
cleaner_finish(void)
{
	cleaner_send_command_pid(COMMAND_ENDED);
	(void)waitpid(cleaner_pid, NULL, 0);
}
