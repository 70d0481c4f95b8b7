/*
 * dial: connect to the target once no fault blocks the way, and handle the
 * events of a connection's sockets.
 */

#include <sys/epoll.h>

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

#include "wire.h"
#include "lib/base/num.h"
#include "lib/os/sock.h"

/* The first wait after the target's backlog was full. */
#define REDIAL_NS	(2 * NUM_NS_PER_MS)
/* The wait before a new attempt doubles at most this many times. */
#define REDIALS_MAX	5
/* The interval for checking that a held caller is still there. */
#define CALLER_POLL_NS	(500 * NUM_NS_PER_MS)

void
conn_pump(struct conn *conn)
{
	if (!conn->gone)
		flow_pump(&conn->flow[0]);
	if (!conn->gone)
		flow_pump(&conn->flow[1]);
}

/* A fault that resets the opposite direction blocks the connection too. */
int
conn_find_block_mode(const struct conn *conn)
{
	const struct flow *flow = &conn->flow[0], *back = &conn->flow[1];
	const struct fault *fault = &flow->link->fault[FAULT_CONNECT];
	int mode = flow->blocked ? (int)flow->mode : -1;

	if ((flow->hit & FAULT_BIT(FAULT_CONNECT)) && !conn->end[1].connected &&
	    (int)fault->mode > mode)
		mode = (int)fault->mode;
	if (back->blocked && back->mode >= NETCTL_MODE_RESET &&
	    (int)back->mode > mode)
		mode = (int)back->mode;
	return mode;
}

static void
count_blocked_attempt(struct conn *conn)
{
	struct flow *flow = &conn->flow[0], *back = &conn->flow[1];

	for (int kind = 0; kind <= FAULT_CONNECT; kind++) {
		if (flow->hit & FAULT_BIT(kind))
			fault_count_effect(conn->net, flow->link,
			    (enum fault_kind)kind);
		if ((back->hit & FAULT_BIT(kind)) &&
		    back->mode >= NETCTL_MODE_RESET)
			fault_count_effect(conn->net, back->link,
			    (enum fault_kind)kind);
	}
}

void
conn_refuse(struct conn *conn)
{
	count_blocked_attempt(conn);
	conn->link->refused++;
	(void)conn_reset(conn);
}

static int
start_connect(struct conn *conn)
{
	const struct address *to = &conn->listener->to;
	int fd, saved;

	if (!to->tcp)
		return sock_connect(to->path);
	fd = socket(to->sa.ss_family, SOCK_STREAM | SOCK_NONBLOCK |
	    SOCK_CLOEXEC, 0);
	if (fd == -1)
		return -1;
	if (connect(fd, (const struct sockaddr *)&to->sa, to->sa_len) == -1 &&
	    errno != EINPROGRESS) {
		saved = errno;
		close(fd);
		errno = saved;
		return -1;
	}
	return fd;
}

/* Remember for the status whether the target answers, and log each change. */
static void
record_reachability(struct net *net, struct listener *listener, int error)
{
	char text[256];

	if (listener->down == error)
		return;
	listener->down = error;
	if (address_format(&listener->to, text, sizeof(text)) == -1)
		(void)strlcpy(text, "its address", sizeof(text));
	if (error == 0)
		log_note(net, "answers", "%s answers again at %s",
		    listener->node->name, text);
	else
		log_note(net, "down", "%s does not answer at %s: %s",
		    listener->node->name, text, strerror(error));
}

static void
mark_connected(struct conn *conn)
{
	conn->end[1].connected = true;
	trace_add_event(conn->net, TRACE_OPEN, flow_route(&conn->flow[0]),
	    conn->net->loop.now_ns, 0);
}

/*
 * If nobody listens on a port, the kernel may choose it as the source port, and
 * so connect the socket to itself.
 */
static bool
is_self_connected(int fd)
{
	struct sockaddr_storage self, peer;
	socklen_t len = sizeof(self);

	return getsockname(fd, (struct sockaddr *)&self, &len) == 0 &&
	    getpeername(fd, (struct sockaddr *)&peer, &len) == 0 &&
	    memcmp(&self, &peer, len) == 0;
}

/* Check whether a non-blocking connect(2) has succeeded or failed yet. */
static void
check_connect_result(struct conn *conn)
{
	struct end *end = &conn->end[1];
	struct tcp_info info = { 0 };
	socklen_t len = sizeof(info);
	int error = 0;

	if (getsockopt(end->fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
	    info.tcpi_state == TCP_SYN_SENT)
		return;
	len = sizeof(error);
	if (getsockopt(end->fd, SOL_SOCKET, SO_ERROR, &error, &len) == -1)
		error = errno;
	if (error == 0 && is_self_connected(end->fd))
		error = ECONNREFUSED;
	/*
	 * The target accepted, and has closed already.  Record how, because
	 * recv(2) will not report the error again.
	 */
	if (error == ECONNRESET || error == EPIPE) {
		end->dead = end->hangup = true;
		end->reset = error == ECONNRESET;
		error = 0;
	}
	record_reachability(conn->net, conn->listener, error);
	if (error != 0)
		(void)conn_reset(conn);
	else
		mark_connected(conn);
}

/* A connection attempt in progress must not complete after a fault was set. */
static void
cancel_connect(struct conn *conn)
{
	struct end *end = &conn->end[1];

	timer_disarm(&conn->net->loop, &conn->redial);
	if (end->fd != -1)
		/* The attempt may have succeeded already. */
		check_connect_result(conn);
	if (conn->gone || end->connected || end->fd == -1)
		return;
	close(end->fd);
	end->fd = -1;
}

/*
 * If a caller gives up while a fault holds its attempt, the connection must not
 * reach the target after healing.
 *
 * A TCP caller that has sent data may only have shut down its side, so its
 * bytes still count.  One that has sent nothing waits for as long as it has its
 * socket.  If that cannot be checked, it is reset, because it would take an end
 * of file for an empty answer.
 */
static bool
has_caller_given_up(struct conn *conn, uint32_t events)
{
	const struct flow *flow = &conn->flow[0];

	if (conn->end[1].connected || !conn->deferred)
		return false;
	if (conn->end[0].local)
		return events & EPOLLHUP;
	if ((events & EPOLLERR) || !flow->closed_in || flow->in > 0)
		return events & EPOLLERR;
	/* Poll, because closing a socket after shutdown(2) causes no event. */
	timer_arm(&conn->net->loop, &conn->redial,
	    conn->net->loop.now_ns + CALLER_POLL_NS);
	return !peer_is_still_open(conn->end[0].fd);
}

void
conn_handle_event(struct net *net, struct watch *watch, uint32_t events)
{
	struct conn *conn = watch->owner;
	unsigned int side = watch->side;
	struct end *end = &conn->end[side];

	(void)net;
	if (conn->gone || end->fd == -1)
		return;
	if (has_caller_given_up(conn, events)) {
		conn_abort(conn);
		return;
	}
	if (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR))
		end->hangup = true;
	if (events & EPOLLPRI)
		end->urgent = true;
	if (!end->connected && (events & (EPOLLOUT | EPOLLERR | EPOLLHUP)))
		check_connect_result(conn);
	if (conn->gone)
		return;
	if (events & (EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR)) {
		end->readable = true;
		flow_pump(&conn->flow[side]);
		if (!conn->gone && has_caller_given_up(conn, events))
			conn_abort(conn);
	}
	if (conn->gone || !(events & EPOLLOUT))
		return;
	end->writable = true;
	flow_pump(&conn->flow[!side]);
	if (!conn->gone && end->writable && conn->flow[!side].head == NULL)
		end_watch_writable(conn, side, false);
}

void
conn_dial(struct conn *conn)
{
	struct net *net = conn->net;
	struct end *end = &conn->end[1];
	int fd, mode;

	if (conn->gone || end->connected)
		return;
	if ((mode = conn_find_block_mode(conn)) != -1)
		cancel_connect(conn);
	if (conn->gone || end->connected)
		return;
	if (mode >= (int)NETCTL_MODE_RESET) {
		conn_refuse(conn);
		return;
	}
	if (mode != -1 && !conn->deferred) {
		conn->link->deferred++;
		flow_count_held(&conn->flow[0]);
		count_blocked_attempt(conn);
		trace_add_event(net, TRACE_DEFERRED, flow_route(&conn->flow[0]),
		    net->loop.now_ns, 0);
		conn->deferred = true;
	}
	if (has_caller_given_up(conn, 0)) {
		conn_abort(conn);
		return;
	}
	if (mode != -1) {
		/* Hold or drop the caller's bytes. */
		conn_pump(conn);
		return;
	}
	conn->deferred = false;
	if (end->fd != -1)
		return;			/* An attempt is in progress. */
	if ((fd = start_connect(conn)) != -1 &&
	    end_attach_socket(net, conn, 1, fd,
	    !conn->listener->to.tcp) == -1) {
		int saved = errno;

		close(fd);
		errno = saved;
		fd = -1;
	}
	if (fd == -1) {
		/*
		 * The backlog is full, or resources are short, so try again
		 * later.
		 */
		if (errno == EAGAIN || is_resource_shortage(errno)) {
			timer_arm(&net->loop, &conn->redial, net->loop.now_ns +
			    (REDIAL_NS << conn->redials));
			if (conn->redials < REDIALS_MAX)
				conn->redials++;
			return;
		}
		record_reachability(net, conn->listener, errno);
		(void)conn_reset(conn);
		return;
	}
	if (conn->listener->to.tcp) {
		end->writable = false;
		end_watch_writable(conn, 1, true);
		/*
		 * Check at once, so that "wait conns" does not count a refused
		 * connection.
		 */
		check_connect_result(conn);
		return;
	}
	record_reachability(net, conn->listener, 0);
	mark_connected(conn);
	conn_pump(conn);
}
