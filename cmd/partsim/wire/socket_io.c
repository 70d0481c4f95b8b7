/*
 * socket_io: the socket at one end of a connection.
 *
 * Resets.  TCP has them; a Unix socket gives its peer ECONNRESET when it is
 * closed with bytes unread.  So of small reads the last byte is looked at but
 * left in the queue, and taken with the next read.
 */

#include <sys/epoll.h>
#include <sys/ioctl.h>

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include "wire.h"
#include "lib/base/num.h"

#define END_EVENTS	(EPOLLIN | EPOLLPRI | EPOLLRDHUP | EPOLLET)
#define UNREAD_TURNS	64		/* more than a socket buffer holds */
#define STUCK_NS	(5 * NUM_NS_PER_S)	/* a peer that does not read */

/*
 * A message that is small enough to leave a byte of it in the queue.  The whole
 * message then counts against the send buffer of its sender, who waits until
 * three quarters of that are free; with the smallest buffer that Linux allows
 * this much is harmless.
 */
#define KEEP_MAX	192

int
end_open(struct net *n, struct conn *c, unsigned int side, int fd,
    bool local)
{
	struct end *e = &c->end[side];
	int on = 1;

	*e = (struct end){ .fd = -1, .local = local, .readable = true,
	    .writable = true, .watch = e->watch };
	/* An urgent byte is a byte: else it would never arrive. */
	(void)setsockopt(fd, SOL_SOCKET, SO_OOBINLINE, &on, sizeof(on));
	if (!local)
		(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	if (loop_watch(n->loop.epoll, fd, &e->watch, END_EVENTS) == -1)
		return -1;
	e->fd = fd;
	return 0;
}

void
end_watch_writable(struct conn *c, unsigned int side, bool want)
{
	struct end *e = &c->end[side];

	if (e->want_out == want || e->fd == -1)
		return;
	e->want_out = want;
	(void)loop_rewatch(c->net->loop.epoll, e->fd, &e->watch, END_EVENTS |
	    (want ? EPOLLOUT : 0));
}

ssize_t
end_read(struct end *e, unsigned char *buf, size_t cap, unsigned char **data,
    size_t *peeked)
{
	bool peek = e->local && !e->bulk && !e->hangup;
	struct iovec iov = { .iov_base = buf, .iov_len = cap };
	struct msghdr msg = { .msg_iov = &iov, .msg_iovlen = 1 };
	int unread;
	ssize_t r;

	*peeked = 0;
	while ((r = peek ? recvmsg(e->fd, &msg, MSG_PEEK) :
	    recv(e->fd, buf, cap, 0)) == 1 && e->kept) {
		/* Nothing new, unless a read ends between the two. */
		if (peek && ioctl(e->fd, FIONREAD, &unread) == 0 &&
		    unread == 1) {
			errno = EAGAIN;
			return -1;
		}
		if (peek && recv(e->fd, buf, 1, 0) != 1)
			return -1;
		e->kept = false;
	}
	if (r <= 0)
		return r;
	*data = buf + (e->kept ? 1 : 0);
	r -= e->kept ? 1 : 0;
	if (peek) {
		*peeked = (size_t)r + (e->kept ? 1 : 0);
		e->passing = msg.msg_flags & MSG_CTRUNC;
		return r;
	}
	e->kept = false;
	e->bulk = r >= BULK_MIN;
	/* Unix sockets end a read at a passed descriptor, and elsewhere. */
	if ((size_t)r < cap && !e->hangup && !e->urgent && (!e->local ||
	    (ioctl(e->fd, FIONREAD, &unread) == 0 && unread == 0)))
		e->readable = false;
	return r;
}

/* Take what was looked at, all but the last byte of a small message. */
int
end_consume_peeked(struct end *e, unsigned char *buf, size_t cap, size_t peeked)
{
	/* A descriptor in the queue would stay open. */
	size_t left = peeked > KEEP_MAX || e->passing ? peeked : peeked - 1;
	ssize_t r;

	e->kept = left < peeked;
	e->bulk = peeked >= BULK_MIN;
	for (; left > 0; left -= (size_t)r)
		if ((r = recv(e->fd, buf, left, 0)) <= 0)
			return -1;
	/* What has come meanwhile is another event. */
	if (!e->hangup && !e->urgent && !e->passing && peeked < cap)
		e->readable = false;
	return 0;
}

bool
end_has_input(const struct end *e)
{
	struct pollfd p = { .fd = e->fd, .events = POLLRDHUP };
	int unread = 0;

	return poll(&p, 1, 0) != 0 ||
	    (ioctl(e->fd, FIONREAD, &unread) == 0 && unread > (e->kept ? 1 : 0));
}

int
end_count_unacked(const struct end *e)
{
	struct tcp_info info;
	socklen_t len = sizeof(info);
	int left = 0;

	if (e->fd == -1 || e->local || ioctl(e->fd, SIOCOUTQ, &left) == -1 ||
	    left == 0 || getsockopt(e->fd, IPPROTO_TCP, TCP_INFO, &info,
	    &len) == -1 || info.tcpi_state == TCP_CLOSE)
		return 0;
	return left;
}

bool
end_is_still_sending(struct end *e, int64_t now_ns)
{
	int left = end_count_unacked(e);

	if (left == 0)
		return false;
	if (left != e->unsent) {
		e->unsent = left;
		e->unsent_ns = now_ns;
	}
	return now_ns - e->unsent_ns < STUCK_NS;
}

void
end_discard_input(struct net *n, const struct end *e)
{
	for (int i = 0; e->fd != -1 && i < UNREAD_TURNS; i++)
		if (recv(e->fd, n->proxy->buf, FLOW_READ_MAX,
		    MSG_DONTWAIT) <= 0)
			break;
}

bool
end_prepare_reset(const struct end *e)
{
	struct linger linger = { .l_onoff = 1, .l_linger = 0 };
	int unread = 0;

	if (e->fd == -1)
		return true;
	if (e->local)
		return ioctl(e->fd, FIONREAD, &unread) == 0 && unread > 0;
	(void)setsockopt(e->fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
	return true;
}
