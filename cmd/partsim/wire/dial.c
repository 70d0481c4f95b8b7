/*
 * dial: calling the destination, when nothing is in the way from the caller to
 * it.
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

#define REDIAL_NS	(2 * NUM_NS_PER_MS)	/* a full backlog */
#define REDIALS_MAX	5			/* doublings of that */
#define LOOK_NS		(500 * NUM_NS_PER_MS)	/* is the caller still there? */

void
conn_pump(struct conn *c)
{
	if (!c->gone)
		flow_pump(&c->flow[0]);
	if (!c->gone)
		flow_pump(&c->flow[1]);
}

/*
 * What keeps the caller from its destination: -1 nothing, else the mode.  Where
 * answers would be reset there is nothing to open either.
 */
int
conn_find_block_mode(const struct conn *c)
{
	const struct flow *d = &c->flow[0], *back = &c->flow[1];
	const struct fault *f = &d->link->fault[FAULT_CONNECT];
	int mode = d->blocked ? (int)d->mode : -1;

	if ((d->hit & FAULT_BIT(FAULT_CONNECT)) && !c->end[1].connected &&
	    (int)f->mode > mode)
		mode = (int)f->mode;
	if (back->blocked && back->mode >= NETCTL_MODE_RESET &&
	    (int)back->mode > mode)
		mode = (int)back->mode;
	return mode;
}

static void
connect_effect(struct conn *c)
{
	struct flow *d = &c->flow[0], *back = &c->flow[1];

	for (int k = 0; k <= FAULT_CONNECT; k++) {
		if (d->hit & FAULT_BIT(k))
			fault_count_effect(c->net, d->link, (enum fault_kind)k);
		if ((back->hit & FAULT_BIT(k)) &&
		    back->mode >= NETCTL_MODE_RESET)
			fault_count_effect(c->net, back->link,
			    (enum fault_kind)k);
	}
}

void
conn_refuse(struct conn *c)
{
	connect_effect(c);
	c->link->refused++;
	(void)conn_reset(c);
}

static int
dial(struct conn *c)
{
	const struct address *to = &c->listener->to;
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

/* Whether its destination answers: told when that changes, and in status. */
static void
port_told(struct net *n, struct listener *p, int error)
{
	char text[256];

	if (p->down == error)
		return;
	p->down = error;
	if (address_format(&p->to, text, sizeof(text)) == -1)
		(void)strlcpy(text, "its address", sizeof(text));
	if (error == 0)
		log_note(n, "answers", "%s answers again at %s",
		    p->node->name, text);
	else
		log_note(n, "down", "%s does not answer at %s: %s",
		    p->node->name, text, strerror(error));
}

static void
got_through(struct conn *c)
{
	c->end[1].connected = true;
	trace_add_event(c->net, TRACE_OPEN, flow_route(&c->flow[0]),
	    c->net->loop.now_ns, 0);
}

/* If nobody listens at a port, the kernel may choose it as the call's source. */
static bool
answers_itself(int fd)
{
	struct sockaddr_storage self, peer;
	socklen_t len = sizeof(self);

	return getsockname(fd, (struct sockaddr *)&self, &len) == 0 &&
	    getpeername(fd, (struct sockaddr *)&peer, &len) == 0 &&
	    memcmp(&self, &peer, len) == 0;
}

/* The call has got through, or failed, or neither. */
static void
conn_dialled(struct conn *c)
{
	struct end *e = &c->end[1];
	struct tcp_info info = { 0 };
	socklen_t len = sizeof(info);
	int error = 0;

	if (getsockopt(e->fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
	    info.tcpi_state == TCP_SYN_SENT)
		return;
	len = sizeof(error);
	if (getsockopt(e->fd, SOL_SOCKET, SO_ERROR, &error, &len) == -1)
		error = errno;
	if (error == 0 && answers_itself(e->fd))
		error = ECONNREFUSED;
	/* It got through, and has ended already; recv(2) will not tell how. */
	if (error == ECONNRESET || error == EPIPE) {
		e->dead = e->hangup = true;
		e->reset = error == ECONNRESET;
		error = 0;
	}
	port_told(c->net, c->listener, error);
	if (error != 0)
		(void)conn_reset(c);
	else
		got_through(c);
}

/* A call under way must not arrive behind a fault that was set since. */
static void
hang_up(struct conn *c)
{
	struct end *e = &c->end[1];

	timer_disarm(&c->net->loop, &c->redial);
	if (e->fd != -1)
		conn_dialled(c);	/* it may have been there before */
	if (c->gone || e->connected || e->fd == -1)
		return;
	close(e->fd);
	e->fd = -1;
}

/*
 * A caller that gives up while a fault holds its call has never called: its
 * connection must not turn up after healing.  A TCP caller that has sent
 * something may only have shut its side, so its bytes still count.  One that has
 * sent nothing waits as long as it has its socket.  If that cannot be seen, it
 * is reset: an end of file would pass for an empty answer.
 */
static bool
gave_up(struct conn *c, uint32_t events)
{
	const struct flow *d = &c->flow[0];

	if (c->end[1].connected || !c->deferred)
		return false;
	if (c->end[0].local)
		return events & EPOLLHUP;
	if ((events & EPOLLERR) || !d->closed_in || d->in > 0)
		return events & EPOLLERR;
	/* To close a socket that was shut causes no event. */
	timer_arm(&c->net->loop, &c->redial, c->net->loop.now_ns + LOOK_NS);
	return !peer_is_still_open(c->end[0].fd);
}

void
conn_handle_event(struct net *n, struct watch *w, uint32_t events)
{
	struct conn *c = w->owner;
	unsigned int side = w->side;
	struct end *e = &c->end[side];

	(void)n;
	if (c->gone || e->fd == -1)
		return;
	if (gave_up(c, events)) {
		conn_abandon(c);
		return;
	}
	if (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR))
		e->hangup = true;
	if (events & EPOLLPRI)
		e->urgent = true;
	if (!e->connected && (events & (EPOLLOUT | EPOLLERR | EPOLLHUP)))
		conn_dialled(c);
	if (c->gone)
		return;
	if (events & (EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR)) {
		e->readable = true;
		flow_pump(&c->flow[side]);
		if (!c->gone && gave_up(c, events))
			conn_abandon(c);
	}
	if (c->gone || !(events & EPOLLOUT))
		return;
	e->writable = true;
	flow_pump(&c->flow[!side]);
	if (!c->gone && e->writable && c->flow[!side].head == NULL)
		end_watch_writable(c, side, false);
}

void
conn_dial(struct conn *c)
{
	struct net *n = c->net;
	struct end *e = &c->end[1];
	int fd, mode;

	if (c->gone || e->connected)
		return;
	if ((mode = conn_find_block_mode(c)) != -1)
		hang_up(c);
	if (c->gone || e->connected)
		return;
	if (mode >= (int)NETCTL_MODE_RESET) {
		conn_refuse(c);
		return;
	}
	if (mode != -1 && !c->deferred) {
		c->link->deferred++;
		flow_count_held(&c->flow[0]);
		connect_effect(c);
		trace_add_event(n, TRACE_DEFERRED, flow_route(&c->flow[0]),
		    n->loop.now_ns, 0);
		c->deferred = true;
	}
	if (gave_up(c, 0)) {
		conn_abandon(c);
		return;
	}
	if (mode != -1) {
		conn_pump(c);		/* what it sends is held, or dropped */
		return;
	}
	c->deferred = false;
	if (e->fd != -1)
		return;			/* under way */
	if ((fd = dial(c)) != -1 &&
	    end_open(n, c, 1, fd, !c->listener->to.tcp) == -1) {
		int saved = errno;

		close(fd);
		errno = saved;
		fd = -1;
	}
	if (fd == -1) {
		/* A full backlog, or nothing to call with: call again. */
		if (errno == EAGAIN || is_resource_shortage(errno)) {
			timer_arm(&n->loop, &c->redial, n->loop.now_ns +
			    (REDIAL_NS << c->redials));
			if (c->redials < REDIALS_MAX)
				c->redials++;
			return;
		}
		port_told(n, c->listener, errno);
		(void)conn_reset(c);
		return;
	}
	if (c->listener->to.tcp) {
		e->writable = false;
		end_watch_writable(c, 1, true);
		/* "wait conns" must not see a call that was refused. */
		conn_dialled(c);
		return;
	}
	port_told(n, c->listener, 0);
	got_through(c);
	conn_pump(c);
}
