/*
 * wait_for_queue_or_qpush: wait for the queue and for the end of qpush at once.
 */

#include <sys/epoll.h>

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "feed.h"

int
feed_await_queue_or_hangup(struct queue *queue, int64_t due_ns, int fd,
    int feed_fd, struct mono deadline)
{
	struct epoll_event hangup = { 0 }, readable = { .events = EPOLLIN };
	struct pollfd callers = { .fd = fd, .events = POLLIN };
	int both, rc, saved;

	if (feed_fd == -1)
		return queue_wait(queue, due_ns, fd, deadline);
	both = epoll_create1(EPOLL_CLOEXEC);
	if (both == -1)
		return -1;
	rc = epoll_ctl(both, EPOLL_CTL_ADD, feed_fd, &hangup);
	if (rc == 0 && fd != -1)
		rc = epoll_ctl(both, EPOLL_CTL_ADD, fd, &readable);
	if (rc == 0)
		rc = queue_wait(queue, due_ns, both, deadline);
	saved = errno;
	(void)close(both);
	/* For the caller, EPIPE means that its own descriptor is readable. */
	if (rc == -1 && saved == EPIPE && poll(&callers, 1, 0) != 1)
		return 0;
	errno = saved;
	return rc;
}
