/*
 * results_copier: copy the output of commands into the files of --results.
 *
 * qpop sends the fork server a socket for each new copier.  On that socket, a
 * request with descriptors begins a command.  A request without any asks for a
 * flush, and is answered with an errno.
 *
 * A fork costs as much as a short job, so a copier serves one command after
 * another.  It forks only if a process of the last command can still print.
 */

#include "results_copier.h"

#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "epoll_events.h"
#include "lib/base/exits.h"
#include "lib/os/fd_passing.h"

#define CHUNK_SIZE	(64U << 10)
#define SOCKET_TYPE	(SOCK_SEQPACKET | SOCK_CLOEXEC)
#define IDLE_MAX	16U

/*
 * The descriptors for one command, which arrive with low numbers.  The pipes
 * are last, because -T ends any process that has the command's stderr as 2.
 */
enum {
	FIRST_FILE,
	FIRST_PIPE = FIRST_FILE + COPIER_STREAMS,
	FDS_CNT = FIRST_PIPE + COPIER_STREAMS,
};

/* The state of a copier's process.  A closed descriptor is -1. */
struct copying {
	int socket;
	int fds[FDS_CNT];
	int errnum;
};

static int idle_sockets[IDLE_MAX];
static size_t idle_cnt;
static int fork_server_socket = -1;
static pid_t fork_server_pid;

/* --- in a copier ---------------------------------------------------------- */

/* Returns 0, or an errno. */
static int
write_chunk(int fd, const char *data, size_t len)
{
	while (len > 0) {
		ssize_t n = write(fd, data, len);

		if (n == -1)
			return errno;
		data += n;
		len -= (size_t)n;
	}
	return 0;
}

/*
 * Copy only what the pipe holds now, so that a fast writer cannot delay a
 * flush.  Once a write has set *errnum, further output is discarded.
 */
static void
drain_pipe(int pipe_fd, int file_fd, int *errnum)
{
	char chunk[CHUNK_SIZE];
	int unread = 0;

	(void)ioctl(pipe_fd, FIONREAD, &unread);
	while (unread > 0) {
		ssize_t n = read(pipe_fd, chunk, sizeof(chunk));

		if (n <= 0)
			return;
		if (*errnum == 0)
			*errnum = write_chunk(file_fd, chunk, (size_t)n);
		unread -= (int)n;
	}
}

static void
answer_flush(int sock, int errnum)
{
	char request;

	if (pass_receive(sock, &request, 1, NULL, 0) == 0)
		(void)pass_send(sock, &errnum, sizeof(errnum), NULL, 0);
}

static bool
has_writers(const struct copying *copying)
{
	for (int i = 0; i < COPIER_STREAMS; i++)
		if (copying->fds[FIRST_PIPE + i] != -1)
			return true;
	return false;
}

static void
close_all(int fds[FDS_CNT])
{
	for (int i = 0; i < FDS_CNT; i++)
		close_if_open(&fds[i]);
}

static void
serve_request(struct copying *copying)
{
	int fds[FDS_CNT];
	char request;

	if (pass_receive(copying->socket, &request, 1, fds, FDS_CNT) == -1) {
		close_if_open(&copying->socket);
	} else if (fds[FIRST_FILE] == -1) {
		(void)pass_send(copying->socket, &copying->errnum,
		    sizeof(copying->errnum), NULL, 0);
	} else if (has_writers(copying) && fork() == 0) {
		close_if_open(&copying->socket);
		close_all(fds);
	} else {
		close_all(copying->fds);
		memcpy(copying->fds, fds, sizeof(fds));
		copying->errnum = 0;
	}
}

static _Noreturn void
run_copier(int sock)
{
	struct copying copying = { sock, { -1, -1, -1, -1 }, 0 };
	int *pipes = &copying.fds[FIRST_PIPE];
	int *files = &copying.fds[FIRST_FILE];

	while (copying.socket != -1 || has_writers(&copying)) {
		struct pollfd inputs[1 + COPIER_STREAMS] = {
			{ .fd = copying.socket, .events = POLLIN },
			{ .fd = pipes[0], .events = POLLIN },
			{ .fd = pipes[1], .events = POLLIN },
		};

		if (poll(inputs, 1 + COPIER_STREAMS, -1) == -1)
			_exit(EX_OSERR);
		for (int i = 0; i < COPIER_STREAMS; i++) {
			if (pipes[i] != -1)
				drain_pipe(pipes[i], files[i], &copying.errnum);
			if ((inputs[1 + i].revents & POLLHUP) != 0) {
				close_if_open(&pipes[i]);
				close_if_open(&files[i]);
			}
		}
		if (inputs[0].revents != 0)
			serve_request(&copying);
	}
	_exit(EX_OK);
}

/* --- in the fork server --------------------------------------------------- */

/* Ignore the signals that are meant for qpop, and keep only sock, as stdin. */
static void
detach_from_qpop(int sock)
{
	sigset_t all;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL);
	(void)setpgid(0, 0);
	(void)prctl(PR_SET_NAME, "results-copier");
	if (dup2(sock, STDIN_FILENO) == -1)
		_exit(EX_OSERR);
	closefrom(STDIN_FILENO + 1);
}

static _Noreturn void
run_copier_fork_server(int sock)
{
	int copier_socket;
	char request;

	detach_from_qpop(sock);
	(void)signal(SIGCHLD, SIG_IGN);		/* Copiers leave no zombies. */
	while (pass_receive(STDIN_FILENO, &request, 1, &copier_socket,
	    1) == 0) {
		pid_t pid = fork();

		if (pid == 0) {
			(void)close(STDIN_FILENO);
			run_copier(copier_socket);
		}
		if (pid == -1)
			answer_flush(copier_socket, errno);
		close_if_open(&copier_socket);
	}
	_exit(EX_OK);
}

/* --- in qpop -------------------------------------------------------------- */

int
copier_start_fork_server(void)
{
	int ends[2];

	if (socketpair(AF_UNIX, SOCKET_TYPE, 0, ends) == -1)
		return -1;
	fork_server_pid = fork();
	if (fork_server_pid == 0)
		run_copier_fork_server(ends[1]);
	(void)close(ends[1]);
	fork_server_socket = ends[0];
	return fork_server_pid == -1 ? -1 : 0;
}

void
copier_stop_fork_server(void)
{
	while (idle_cnt > 0)
		close_if_open(&idle_sockets[--idle_cnt]);
	close_if_open(&fork_server_socket);
	if (fork_server_pid > 0)
		(void)waitpid(fork_server_pid, NULL, 0);
}

static int
request_new_copier(struct copier *copier)
{
	char request = 0;
	int ends[2], rc;

	if (socketpair(AF_UNIX, SOCKET_TYPE, 0, ends) == -1)
		return -1;
	copier->socket = ends[1];
	rc = pass_send(fork_server_socket, &request, 1, &ends[0], 1);
	(void)close(ends[0]);
	if (rc == -1)
		return -1;
	/* The first answer shows whether the fork has succeeded. */
	return copier_flush(copier);
}

/* Send the descriptors to an idle copier, or else to a new one. */
static int
send_descriptors(struct copier *copier, const int fds[FDS_CNT])
{
	char request = 0;

	while (idle_cnt > 0) {
		copier->socket = idle_sockets[--idle_cnt];
		if (pass_send(copier->socket, &request, 1, fds, FDS_CNT) == 0)
			return 0;
		close_if_open(&copier->socket);
	}
	if (request_new_copier(copier) == -1)
		return -1;
	return pass_send(copier->socket, &request, 1, fds, FDS_CNT);
}

/* Make the command's pipes, and put their reading ends into fds. */
static int
make_pipes(struct copier *copier, int fds[FDS_CNT])
{
	int ends[2];

	for (int i = 0; i < COPIER_STREAMS; i++) {
		if (pipe2(ends, O_CLOEXEC) == -1)
			return -1;
		fds[FIRST_PIPE + i] = ends[0];
		copier->pipe_fds[i] = ends[1];
	}
	return 0;
}

int
copier_start(struct copier *copier, const int file_fds[COPIER_STREAMS])
{
	int fds[FDS_CNT] = { file_fds[0], file_fds[1], -1, -1 };
	int rc;

	*copier = COPIER_NONE;
	rc = make_pipes(copier, fds);
	if (rc == 0)
		rc = send_descriptors(copier, fds);
	for (int i = FIRST_PIPE; i < FDS_CNT; i++)
		close_if_open(&fds[i]);
	return rc;
}

int
copier_flush(const struct copier *copier)
{
	int sock = copier->socket, errnum;
	char request = 0;

	if (pass_send(sock, &request, 1, NULL, 0) == -1 ||
	    pass_receive(sock, &errnum, sizeof(errnum), NULL, 0) == -1)
		return -1;
	errno = errnum;
	return errnum == 0 ? 0 : -1;
}

void
copier_release(struct copier *copier)
{
	if (copier->socket != -1 && idle_cnt < IDLE_MAX) {
		idle_sockets[idle_cnt++] = copier->socket;
		copier->socket = -1;
	}
	close_if_open(&copier->socket);
	for (int i = 0; i < COPIER_STREAMS; i++)
		close_if_open(&copier->pipe_fds[i]);
}
