/*
 * nested_qpush_listener: accept the calls of qpushes that run inside our jobs.
 */

#include "nested_qpush_listener.h"

#include <sys/socket.h>

#include <errno.h>
#include <stddef.h>

#include "cmd/qpop/io/epoll_events.h"
#include "lib/qpipe/parent_qpop_socket.h"

static char name[PIPE_SOCKET_NAME_MAX];
static int listener = -1;
static int caller_fd = -1;	/* Only the first caller is accepted. */
static int parent_fd = -1;	/* Our own call to an outer qpop. */
static bool listener_is_readable, parent_has_hung_up;

const char *
push_listener_open(void)
{
	if (listener != -1)
		return name;
	listener = parent_listen(name);
	if (listener != -1 &&
	    events_watch(listener, EPOLLIN, &listener_is_readable) == -1)
		close_if_open(&listener);
	return listener == -1 ? NULL : name;
}

static void
accept_first_caller(void)
{
	caller_fd = pipe_socket_accept(listener);
	if (caller_fd == -1)
		return;
	events_unwatch(listener);
	parent_fd = parent_connect();
	if (parent_fd != -1 &&
	    events_watch(parent_fd, EPOLLIN, &parent_has_hung_up) == -1)
		close_if_open(&parent_fd);
}

bool
push_listener_has_caller(void)
{
	if (listener_is_readable && caller_fd == -1)
		accept_first_caller();
	listener_is_readable = false;
	if (parent_has_hung_up)
		close_watched_fd(&parent_fd);
	return caller_fd != -1 && parent_fd == -1;
}

/* The listener stays open, so that no other user can take its name. */
void
push_listener_release_callers(void)
{
	if (listener == -1)
		return;
	events_unwatch(listener);
	(void)shutdown(listener, SHUT_RDWR);
	close_watched_fd(&parent_fd);
	do {
		close_if_open(&caller_fd);
		caller_fd = pipe_socket_accept(listener);
	} while (caller_fd != -1 || errno == EACCES);
}
