/*
 * socket_io: read from and close the socket at one end of a connection.
 *
 * A Unix socket gives its peer ECONNRESET only if it is closed with unread
 * bytes.  To make a reset possible, the last byte of a small message is only
 * peeked at, and stays in the socket until the next read.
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
/* This many reads empty any socket buffer. */
#define UNREAD_TURNS	64
/* The wait for a peer that does not read. */
#define STUCK_NS	(5 * NUM_NS_PER_S)

/*
 * The largest message of which a byte is left unread.  The whole message then
 * counts against the sender's buffer, and a blocked sender waits until three
 * quarters of that buffer are free.  This size is harmless even with the
 * smallest buffer that Linux allows.
 */
#define KEEP_MAX	192

int
end_attach_socket(struct net *net, struct conn *conn, unsigned int side, int fd,
    bool local)
{
	struct end *end = &conn->end[side];
	int on = 1;

	*end = (struct end){ .fd = -1, .local = local, .readable = true,
	    .writable = true, .watch = end->watch };
	/* Read urgent data inline, or it would never be forwarded. */
	(void)setsockopt(fd, SOL_SOCKET, SO_OOBINLINE, &on, sizeof(on));
	if (!local)
		(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	if (loop_watch(net->loop.epoll, fd, &end->watch, END_EVENTS) == -1)
		return -1;
	end->fd = fd;
	return 0;
}

void
end_watch_writable(struct conn *conn, unsigned int side, bool want)
{
	struct end *end = &conn->end[side];

	if (end->want_out == want || end->fd == -1)
		return;
	end->want_out = want;
	(void)loop_rewatch(conn->net->loop.epoll, end->fd, &end->watch,
	    END_EVENTS | (want ? EPOLLOUT : 0));
}

ssize_t
end_read(struct end *end, unsigned char *buf, size_t cap, unsigned char **data,
    size_t *peeked)
{
	bool peek = end->local && !end->bulk && !end->hangup;
	struct iovec iov = { .iov_base = buf, .iov_len = cap };
	struct msghdr msg = { .msg_iov = &iov, .msg_iovlen = 1 };
	int unread;
	ssize_t got;

	*peeked = 0;
	while ((got = peek ? recvmsg(end->fd, &msg, MSG_PEEK) :
	    recv(end->fd, buf, cap, 0)) == 1 && end->kept) {
		/*
		 * Only the kept byte was read.  New data may still follow, if
		 * the read stopped at a boundary.
		 */
		if (peek && ioctl(end->fd, FIONREAD, &unread) == 0 &&
		    unread == 1) {
			errno = EAGAIN;
			return -1;
		}
		if (peek && recv(end->fd, buf, 1, 0) != 1)
			return -1;
		end->kept = false;
	}
	if (got <= 0)
		return got;
	*data = buf + (end->kept ? 1 : 0);
	got -= end->kept ? 1 : 0;
	if (peek) {
		*peeked = (size_t)got + (end->kept ? 1 : 0);
		end->passing = msg.msg_flags & MSG_CTRUNC;
		return got;
	}
	end->kept = false;
	end->bulk = got >= BULK_MIN;
	/*
	 * A short read does not show that a Unix socket is empty: a read also
	 * stops at a passed descriptor, for example.
	 */
	if ((size_t)got < cap && !end->hangup && !end->urgent && (!end->local ||
	    (ioctl(end->fd, FIONREAD, &unread) == 0 && unread == 0)))
		end->readable = false;
	return got;
}

/*
 * Consume the bytes that were peeked at, except the last one of a small
 * message.
 */
int
end_consume_peeked(struct end *end, unsigned char *buf, size_t cap,
    size_t peeked)
{
	/*
	 * Keep no byte of a message that passes a descriptor, which would stay
	 * open.
	 */
	size_t left = peeked > KEEP_MAX || end->passing ? peeked : peeked - 1;
	ssize_t got;

	end->kept = left < peeked;
	end->bulk = peeked >= BULK_MIN;
	for (; left > 0; left -= (size_t)got)
		if ((got = recv(end->fd, buf, left, 0)) <= 0)
			return -1;
	/* Bytes that have arrived meanwhile cause another event. */
	if (!end->hangup && !end->urgent && !end->passing && peeked < cap)
		end->readable = false;
	return 0;
}

bool
end_has_input(const struct end *end)
{
	struct pollfd p = { .fd = end->fd, .events = POLLRDHUP };
	int unread = 0;

	return poll(&p, 1, 0) != 0 || (ioctl(end->fd, FIONREAD, &unread) == 0 &&
	    unread > (end->kept ? 1 : 0));
}

int
end_count_unacked(const struct end *end)
{
	struct tcp_info info;
	socklen_t len = sizeof(info);
	int left = 0;

	if (end->fd == -1 || end->local || ioctl(end->fd, SIOCOUTQ,
	    &left) == -1 || left == 0 || getsockopt(end->fd, IPPROTO_TCP,
	    TCP_INFO, &info, &len) == -1 || info.tcpi_state == TCP_CLOSE)
		return 0;
	return left;
}

bool
end_is_still_sending(struct end *end, int64_t now_ns)
{
	int left = end_count_unacked(end);

	if (left == 0)
		return false;
	if (left != end->unsent) {
		end->unsent = left;
		end->unsent_ns = now_ns;
	}
	return now_ns - end->unsent_ns < STUCK_NS;
}

void
end_discard_input(struct net *net, const struct end *end)
{
	for (int i = 0; end->fd != -1 && i < UNREAD_TURNS; i++)
		if (recv(end->fd, net->proxy->buf, FLOW_READ_MAX,
		    MSG_DONTWAIT) <= 0)
			break;
}

bool
end_prepare_reset(const struct end *end)
{
	struct linger linger = { .l_onoff = 1, .l_linger = 0 };
	int unread = 0;

	if (end->fd == -1)
		return true;
	if (end->local)
		return ioctl(end->fd, FIONREAD, &unread) == 0 && unread > 0;
	(void)setsockopt(end->fd, SOL_SOCKET, SO_LINGER, &linger,
	    sizeof(linger));
	return true;
}
