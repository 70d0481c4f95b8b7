/* snooze_listener: accept and answer the calls of "qctl snooze". */

#include "snooze_listener.h"

#include <sys/socket.h>

#include <errno.h>

#include "cmd/qpop/io/epoll_events.h"
#include "lib/base/random.h"

/* At most this many callers are connected at once.  Others wait. */
#define CALLERS_MAX	16U

static struct snooze_ticket last_ticket;
static int listener = -1;
static int caller_fds[CALLERS_MAX];
static size_t callers_cnt;
static bool is_readable;

void
snooze_listener_open(void)
{
	char name[PIPE_SOCKET_NAME_MAX];

	last_ticket.endpoint = random64();
	snooze_name_socket(name, last_ticket.endpoint);
	listener = pipe_socket_listen(name);
	if (listener != -1 &&
	    events_watch(listener, EPOLLIN, &is_readable) == -1)
		close_if_open(&listener);
}

void
snooze_listener_close(void)
{
	close_watched_fd(&listener);
	while (callers_cnt > 0)
		close_watched_fd(&caller_fds[--callers_cnt]);
}

struct snooze_ticket
snooze_listener_issue_ticket(void)
{
	last_ticket.job++;
	return last_ticket;
}

static void
accept_callers(void)
{
	while (callers_cnt < CALLERS_MAX) {
		int fd = pipe_socket_accept(listener);

		if (fd == -1)
			return;
		if (events_watch(fd, EPOLLIN, &is_readable) == 0)
			caller_fds[callers_cnt++] = fd;
		else
			close_if_open(&fd);
	}
}

/* Returns false if the request is yet to come.  A bad one gets no answer. */
static bool
answer_caller(int fd, snooze_handler *handle, void *arg)
{
	struct snooze_request request;
	ssize_t len = recv(fd, &request, sizeof(request), MSG_TRUNC);
	unsigned char answer;

	if (len == -1 && errno == EAGAIN)
		return false;
	if (len != (ssize_t)sizeof(request) || request.wait.delay_ns < 0)
		return true;
	answer = (unsigned char)handle(arg, &request);
	(void)send(fd, &answer, sizeof(answer), MSG_NOSIGNAL);
	return true;
}

void
snooze_listener_serve(snooze_handler *handle, void *arg)
{
	size_t kept_cnt = 0;

	if (!is_readable)
		return;
	is_readable = false;
	accept_callers();
	for (size_t i = 0; i < callers_cnt; i++) {
		if (answer_caller(caller_fds[i], handle, arg))
			close_watched_fd(&caller_fds[i]);
		else
			caller_fds[kept_cnt++] = caller_fds[i];
	}
	callers_cnt = kept_cnt;
}
