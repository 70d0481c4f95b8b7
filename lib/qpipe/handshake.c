/* handshake: connect the programs of "qpush | qpop"; qpush is the listener. */

#include "handshake.h"

#include <sys/socket.h>

#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <unistd.h>

#include "pipe_peer_startup.h"
#include "qpush_presence.h"
#include "lib/base/clock.h"
#include "lib/base/num.h"
#include "lib/chain/pipe_socket.h"

#define WAIT_MIN_NS	(3 * NUM_NS_PER_S)
#define PAUSE_MAX_MS	100
#define PROTOCOL	"dsqueue-pipe-1"

int
handshake_send(int fd, const void *packet, size_t len)
{
	if (send(fd, packet, len, MSG_NOSIGNAL) != -1)
		return 0;
	if (errno == ECONNRESET)
		errno = EPIPE;
	return -1;
}

int
handshake_receive(int fd, void *packet, size_t len)
{
	struct pollfd readable = { .fd = fd, .events = POLLIN };
	ssize_t got;

	while (poll(&readable, 1, -1) == -1)
		if (errno != EINTR)
			return -1;
	got = recv(fd, packet, len, 0);
	if (got == (ssize_t)len)
		return 0;
	if (got != -1 || errno == ECONNRESET)
		errno = EPIPE;
	return -1;
}

/*
 * Call this before an attempt to connect, not after it.  A peer that becomes
 * ready in between is no longer starting, and would be missed.
 */
static bool
is_last_attempt(int pipe_fd, struct mono since, bool is_patient)
{
	if (is_patient && mono_now().ns - since.ns < WAIT_MIN_NS)
		return false;
	return !pipe_peer_is_starting(pipe_fd, since);
}

/*
 * Wait for a connection from our own user.  Anybody can connect to an abstract
 * socket, so a connection from another user does not end the wait.
 */
static int
accept_same_user(int listener)
{
	struct mono since = mono_now();
	int reason = ESRCH;
	bool last = false;

	while (!last) {
		/* The pipe reports an error once its last reader has gone. */
		struct pollfd fds[] = { { .fd = listener, .events = POLLIN },
		    { .fd = STDOUT_FILENO } };
		int fd;

		last = is_last_attempt(STDOUT_FILENO, since, true);
		if (poll(fds, 2, PAUSE_MAX_MS) == -1)
			return -1;
		if (fds[0].revents == 0 && fds[1].revents != 0) {
			if (reason != EACCES)
				reason = EPIPE;
			break;
		}
		if (fds[0].revents == 0)
			continue;
		fd = pipe_socket_accept(listener);
		if (fd != -1 || errno != EACCES)
			return fd;
		reason = EACCES;
	}
	errno = reason;
	return -1;
}

int
handshake_await_qpop(struct resume_words *resume)
{
	char name[PIPE_SOCKET_NAME_MAX];
	int listener, fd;

	if (pipe_socket_make_name(name, PROTOCOL, STDOUT_FILENO) == -1)
		return -1;
	listener = pipe_socket_listen(name);
	if (listener == -1)
		return -1;
	fd = accept_same_user(listener);
	if (fd == -1)
		return pipe_socket_close_and_fail(listener, errno);
	(void)close(listener);
	if (handshake_receive(fd, resume, sizeof(*resume)) == -1)
		return pipe_socket_close_and_fail(fd, errno);
	resume->options[sizeof(resume->options) - 1] = '\0';
	resume->command[sizeof(resume->command) - 1] = '\0';
	return fd;
}

int
handshake_connect_to_qpush(bool is_patient)
{
	struct mono since = mono_now();
	char name[PIPE_SOCKET_NAME_MAX];
	bool last = false;

	if (pipe_socket_make_name(name, PROTOCOL, STDIN_FILENO) == -1)
		return -1;
	for (;;) {
		int fd = pipe_socket_connect(name);

		if (fd != -1 || (errno != ECONNREFUSED && errno != EAGAIN))
			return fd;
		if (last || presence_read_state(NULL) != PRESENCE_NONE ||
		    presence_await_hangup(0))
			break;
		pipe_peer_sleep_before_retry(since);
		last = is_last_attempt(STDIN_FILENO, since, is_patient);
	}
	errno = ESRCH;
	return -1;
}
