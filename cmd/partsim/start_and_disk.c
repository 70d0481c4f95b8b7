/*
 * start_and_disk: "partsim start" and "partsim disk";
 * host/supervisor_protocol.h has their protocol.
 *
 * A process that has entered a host ends with _exit(2), because the /proc of
 * the host does not show it, and a leak checker would look there.
 */

#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "partsim.h"
#include "cmd/partsim/disk/seccomp_filter.h"
#include "cmd/partsim/host/supervisor_protocol.h"
#include "lib/base/exits.h"
#include "lib/cli/command_escape.h"
#include "lib/os/sock.h"
#include "lib/proc/child.h"

#define DYING_POLL_MS	10
#define DYING_POLLS	1000

struct supervisor {
	int net;		/* The connection to the net. */
	int null;		/* /dev/null, the input of the command. */
	int output;		/* The file for both its output streams. */
	char **argv;
	pid_t command;		/* The command's pid; 0 once it is reaped. */
	int exits;		/* A signalfd for SIGCHLD. */
	bool has_host;		/* Otherwise the net is a proxy. */
};

static _Noreturn void
exit_with_error(int status, const char *object, const char *reason)
{
	warnx("%s: %s", object, reason);
	_exit(status);
}

/* --- talking to the net -------------------------------------------------- */

static int
connect_to_socket(const char *net, const char *socket_name)
{
	char *path;
	int sock;

	if (asprintf(&path, "%s/%s", net, socket_name) == -1)
		err(EX_OSERR, NULL);
	sock = sock_connect(path);
	free(path);
	return sock;
}

static int
connect_to_net(const struct options *options, const char *node, bool *has_host)
{
	int sock, status;

	if (!netctl_is_node_name(node))
		errx(EX_USAGE, "\"%s\" is not the name of one node", node);
	status = partsim_check_node_exists(options, node);
	if (status != EX_OK)
		exit(status);
	sock = connect_to_socket(options->net, SUPERVISOR_PROXY_SOCKET);
	*has_host = sock == -1;
	if (*has_host)
		sock = connect_to_socket(options->net, SUPERVISOR_HOSTS_SOCKET);
	if (sock == -1 && errno == ENOENT)
		errx(EX_CONFIG, "%s: the node has no host; "
		    NETCTL_HOSTS_ADVICE, node);
	if (sock == -1)
		err(EX_UNAVAILABLE, "%s", options->net);
	return sock;
}

static void
enter_host_or_exit(const struct options *options, const char *node)
{
	if (!partsim_enter_host(options, node))
		errx(EX_NOPERM, "%s: this command cannot run on the node "
		    "itself; run it outside partsim exec", node);
}

/* Replace the message by the answer to it; exit if that is an error. */
static void
ask_net(int net, const char *node, struct supervisor_message *message)
{
	(void)strlcpy(message->node, node, sizeof(message->node));
	if (supervisor_send(net, message) == -1 ||
	    supervisor_receive(net, message, -1) == -1)
		exit_with_error(EX_UNAVAILABLE, node, "the net went down");
	if (message->status != EX_OK) {
		warnx("%s", message->text);
		_exit(message->status);
	}
}

/* --- the supervisor ------------------------------------------------------ */

/* Start the command, and fill in the report for the net. */
static void
spawn_server(struct supervisor *supervisor, struct supervisor_message *report)
{
	const struct child_fd streams[] = {
		{ supervisor->null, STDIN_FILENO },
		{ supervisor->output, STDOUT_FILENO },
		{ supervisor->output, STDERR_FILENO },
	};
	struct child_plan plan = { .argv = supervisor->argv, .fds = streams,
	    .fds_cnt = 3, .on_death = SIGKILL };
	pid_t pid = child_start(&plan);

	*report = (struct supervisor_message){ .kind = SUPERVISOR_RAN };
	if (pid > 0) {
		supervisor->command = pid;
		return;
	}
	report->status = pid == 0 ? child_exec_error_status(errno) : EX_OSERR;
	(void)snprintf(report->text, sizeof(report->text), "%s: %s",
	    supervisor->argv[0], strerror(errno));
}

/* Reap one child as waitpid(2) does; tell the net if it was the command. */
static bool
reap_child(struct supervisor *supervisor, pid_t which, int options)
{
	struct supervisor_message report = { .kind = SUPERVISOR_EXITED };
	int status;
	pid_t pid = waitpid(which, &status, options);

	if (pid <= 0)
		return false;
	if (pid == supervisor->command) {
		supervisor->command = 0;
		report.status = child_shell_status(status);
		(void)supervisor_send(supervisor->net, &report);
	}
	return true;
}

static void
reap_exited(struct supervisor *supervisor)
{
	struct signalfd_siginfo ignored;

	while (read(supervisor->exits, &ignored, sizeof(ignored)) > 0)
		;
	while (reap_child(supervisor, -1, WNOHANG))
		;
}

/*
 * Only the proxy needs this: the kernel kills a host's processes with its init.
 */
static void
kill_descendants(struct supervisor *supervisor)
{
	struct pollfd exits = { .fd = supervisor->exits, .events = POLLIN };
	struct child_tree tree = { .adopted = true };

	for (int i = 0; i < DYING_POLLS && !child_all_reaped(); i++) {
		(void)child_tree_signal(&tree, SIGKILL);
		(void)poll(&exits, 1, DYING_POLL_MS);
		reap_exited(supervisor);
	}
	child_tree_release(&tree);
}

/* Return when the net has closed the connection. */
static void
serve_restart_requests(struct supervisor *supervisor)
{
	struct pollfd events[] = {
		{ .fd = supervisor->exits, .events = POLLIN },
		{ .fd = supervisor->net, .events = POLLIN },
	};
	struct supervisor_message message;

	while (poll(events, 2, -1) != -1) {
		reap_exited(supervisor);
		if (events[1].revents == 0)
			continue;
		if (supervisor_receive(supervisor->net, &message, -1) == -1)
			return;
		/* The net has killed the previous command. */
		if (supervisor->command != 0)
			(void)reap_child(supervisor, supervisor->command, 0);
		spawn_server(supervisor, &message);
		(void)supervisor_send(supervisor->net, &message);
	}
}

static void
open_sigchld_fd(struct supervisor *supervisor)
{
	sigset_t signals;

	sigemptyset(&signals);
	sigaddset(&signals, SIGCHLD);
	(void)signal(SIGCHLD, SIG_DFL);
	(void)sigprocmask(SIG_BLOCK, &signals, NULL);
	supervisor->exits = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
	if (supervisor->exits == -1)
		err(EX_OSERR, "cannot set up signal handling");
	if (!supervisor->has_host && child_become_subreaper() == -1)
		err(EX_OSERR,
		    "cannot become the subreaper of the server's processes");
}

static void
open_server_stdio(struct supervisor *supervisor, const char *output)
{
	supervisor->null = open("/dev/null", O_RDWR | O_CLOEXEC);
	if (supervisor->null == -1)
		err(EX_OSERR, "/dev/null");
	supervisor->output = open(output,
	    O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOCTTY, 0600);
	if (supervisor->output == -1)
		err(exit_status_for_create(errno), "%s", output);
}

/* A pipe or a lock of the caller must not stay open as long as the net. */
static void
close_inherited(const struct supervisor *supervisor, int ready_fd)
{
	const int kept[] = { STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO,
	    supervisor->net, supervisor->null, supervisor->output, ready_fd };

	host_close_other_fds(kept, sizeof(kept) / sizeof(kept[0]));
}

/* Write a byte to ready_fd once the command runs; until then, print errors. */
static _Noreturn void
become_supervisor(const struct options *options, const char *node, char *argv[],
    int ready_fd)
{
	struct supervisor supervisor = { .argv = argv };
	struct supervisor_message message = { .kind = SUPERVISOR_START };

	supervisor.net = connect_to_net(options, node, &supervisor.has_host);
	if (options->output != NULL) {
		(void)strlcpy(message.output, options->output,
		    SUPERVISOR_OUTPUT_LEN);
		open_server_stdio(&supervisor, options->output);
	} else {
		(void)snprintf(message.output, SUPERVISOR_OUTPUT_LEN, "%s.log",
		    node);
		open_server_stdio(&supervisor, message.output);
	}
	close_inherited(&supervisor, ready_fd);
	open_sigchld_fd(&supervisor);
	if (supervisor.has_host)
		enter_host_or_exit(options, node);
	(void)setsid();
	(void)prctl(PR_SET_NAME, "partsim-keeper");

	if (command_escape(argv, message.text, sizeof(message.text)) == -1)
		exit_with_error(EX_OSERR, node, strerror(errno));
	ask_net(supervisor.net, node, &message);
	spawn_server(&supervisor, &message);
	ask_net(supervisor.net, node, &message);

	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		(void)dup2(supervisor.null, fd);
	if (write(ready_fd, "", 1) != 1)
		_exit(EX_OSERR);
	close(ready_fd);
	serve_restart_requests(&supervisor);
	if (!supervisor.has_host)
		kill_descendants(&supervisor);
	_exit(EX_OK);
}

int
partsim_start(const struct options *options, const char *node, char *argv[])
{
	int ready[2], status;
	pid_t supervisor;
	char byte;

	if (pipe2(ready, O_CLOEXEC) == -1)
		err(EX_OSERR, "cannot create a pipe");
	supervisor = fork();
	if (supervisor == -1)
		err(EX_OSERR, "cannot start a process");
	if (supervisor == 0)
		become_supervisor(options, node, argv, ready[1]);
	close(ready[1]);
	if (read(ready[0], &byte, 1) == 1)
		return EX_OK;
	if (waitpid(supervisor, &status, 0) == -1)
		err(EX_OSERR, "cannot wait for a child process");
	return child_shell_status(status);
}

/* --- disks --------------------------------------------------------------- */

/* Do as "mkdir -p" does.  path is changed meanwhile. */
static int
make_directories(char *path)
{
	char *slash = strchr(path, '/');

	while (slash != NULL) {
		*slash = '\0';
		(void)mkdir(path, 0700);
		*slash = '/';
		slash = strchr(slash + 1, '/');
	}
	if (mkdir(path, 0700) == -1 && errno != EEXIST)
		return -1;
	return 0;
}

static void
require_empty_dir(const char *path)
{
	const struct dirent *entry;
	DIR *directory = opendir(path);

	if (directory == NULL)
		exit_with_error(exit_status_for_create(errno), path,
		    strerror(errno));
	errno = 0;
	while ((entry = readdir(directory)) != NULL)
		if (strcmp(entry->d_name, ".") != 0 &&
		    strcmp(entry->d_name, "..") != 0)
			exit_with_error(EX_CANTCREAT, path, "not empty, and a "
			    "power cut damages files; name a new directory");
	if (errno != 0)
		exit_with_error(EX_IOERR, path, strerror(errno));
	(void)closedir(directory);
}

static _Noreturn void
exit_without_seccomp(const char *node, int errnum)
{
	const char *cause = strerror(errnum);
	int status = EX_NOPERM;

	switch (errnum) {
	case EBUSY:
		cause = "another program uses it here already; on WSL2, try "
		    "without mirrored networking";
		break;
	case EINVAL: case ENOSYS:
		cause = "this kernel or sandbox lacks it";
		break;
	case EACCES: case EPERM:
		cause = "a container or sandbox forbids it here";
		break;
	default:
		status = EX_OSERR;
	}
	warnx("%s: cannot watch the node's writes; simulating a disk needs "
	    "seccomp notification: %s", node, cause);
	_exit(status);
}

void
partsim_disk(const struct options *options, const char *node, char *path)
{
	struct supervisor_message message = { .kind = SUPERVISOR_DISK,
	    .status = options->strict };
	bool has_host;
	int net = connect_to_net(options, node, &has_host);
	int refusal = 0;

	/*
	 * Probe before entering: on a host with a disk, this process would
	 * already have its one seccomp listener.
	 */
	if (has_host && filter_probe_support() == -1)
		refusal = errno;
	/* With --private, the path means another directory on each host. */
	enter_host_or_exit(options, node);
	if (refusal != 0)
		exit_without_seccomp(node, refusal);
	if (make_directories(path) == -1 ||
	    realpath(path, message.text) == NULL)
		exit_with_error(exit_status_for_create(errno), path,
		    strerror(errno));
	require_empty_dir(path);
	ask_net(net, node, &message);
	_exit(EX_OK);
}
