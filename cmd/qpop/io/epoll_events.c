/* epoll_events: wait with epoll, and set a flag for each ready descriptor. */

#include "epoll_events.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#define EVENTS_MAX	256

static int epoll_fd = -1;

int
events_open(void)
{
	epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	return epoll_fd == -1 ? -1 : 0;
}

void
events_close(void)
{
	close_if_open(&epoll_fd);
}

int
events_fd(void)
{
	return epoll_fd;
}

int
events_watch(int fd, uint32_t events, bool *flag)
{
	struct epoll_event event = { .events = events, .data.ptr = flag };

	if (epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &event) == -1 &&
	    errno != EEXIST)
		return -1;
	return 0;
}

void
events_unwatch(int fd)
{
	(void)epoll_ctl(epoll_fd, EPOLL_CTL_DEL, fd, NULL);
}

int
events_make_pipe(int *read_fd, int *write_fd, bool *flag)
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) == -1)
		return -1;
	if (fcntl(ends[0], F_SETFL, O_NONBLOCK) == -1 ||
	    events_watch(ends[0], EPOLLIN | EPOLLET, flag) == -1) {
		(void)close(ends[0]);
		(void)close(ends[1]);
		return -1;
	}
	*read_fd = ends[0];
	*write_fd = ends[1];
	return 0;
}

bool
pipe_has_writer(int read_fd)
{
	struct pollfd pipe_end = { .fd = read_fd };

	return read_fd != -1 && poll(&pipe_end, 1, 0) != 1;
}

void
events_wait(struct mono deadline)
{
	struct epoll_event events[EVENTS_MAX];
	int cnt;

	cnt = epoll_wait(epoll_fd, events, EVENTS_MAX, mono_left_ms(deadline));
	for (int i = 0; i < cnt; i++)
		*(bool *)events[i].data.ptr = true;
}

/* close(2) alone does not end the watch while a new child has a copy of fd. */
void
close_watched_fd(int *fd)
{
	if (*fd != -1)
		events_unwatch(*fd);
	close_if_open(fd);
}

void
close_if_open(int *fd)
{
	if (*fd != -1)
		(void)close(*fd);
	*fd = -1;
}
