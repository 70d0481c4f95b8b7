/*
 * control_socket: connections that bring verbs.  The next line of one is read
 * only when its last answer has been taken, so one that never reads costs
 * nothing but itself; the idlest makes room when there are too many.
 */

#include <sys/epoll.h>

#include <errno.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/os/sock.h"

#define LINES_MAX	64U		/* of one source in a turn */

/* Ask for what can be used: room for answers, or else lines. */
static void
source_watch(struct source *s)
{
	uint32_t events = s->out.len > 0 ? EPOLLOUT : s->at_eof ||
	    s->in.len - s->in_off >= (size_t)2 * NETCTL_LINE_MAX ? 0 : EPOLLIN;

	if (events == s->events)
		return;
	s->events = events;
	(void)loop_rewatch(s->net->loop.controls, s->fd, &s->watch, events);
}

static void
control_again(struct net *n, void *arg)
{
	(void)n;
	source_run(arg);
}

static void
run_later(struct source *s)
{
	s->timer.fire = control_again;
	s->timer.arg = s;
	timer_arm(&s->net->loop, &s->timer, s->net->loop.now_ns);
}

/* Obey what has come; false when the source is done with. */
static bool
control_run(struct source *s)
{
	char line[NETCTL_LINE_MAX];
	unsigned int lines = 0;
	int r;

	if (!source_flush(s))
		return false;
	source_watch(s);
	while (!s->waiting && s->out.len == 0 && !s->closing) {
		if (lines++ == LINES_MAX) {
			run_later(s);
			return true;
		}
		if ((r = source_read_line(s, line)) == 0)
			break;
		if (r == -1) {
			(void)buf_printf(&s->out, "err %d a line of more than "
			    "%d bytes\n", EX_DATAERR, NETCTL_LINE_MAX - 1);
			s->closing = true;
		} else {
			(void)net_run_line(s->net, line, s, &s->out);
		}
		if (!source_flush(s))
			return false;
	}
	source_watch(s);
	if (s->out.len > 0)
		return true;
	return !s->closing && (s->waiting || !s->at_eof || s->in.len > 0);
}

static void
control_event(struct net *n, struct watch *w, uint32_t events)
{
	struct source *s = w->owner;
	char bytes[4096];
	ssize_t r;

	s->used_ns = n->loop.now_ns;
	if (events & (EPOLLHUP | EPOLLERR)) {
		/* Gone both ways: nobody is there to answer. */
		if (!(events & EPOLLIN)) {
			source_free(n, s);
			return;
		}
	}
	if (events & EPOLLIN) {
		r = recv(s->fd, bytes, sizeof(bytes), MSG_DONTWAIT);
		/* Half a line must not pass for a whole one. */
		if (r > 0 && buf_put(&s->in, bytes, (size_t)r) == -1)
			r = -1;
		if (r == -1 && errno != EAGAIN && errno != EINTR) {
			source_free(n, s);
			return;
		}
		if (r == 0)
			s->at_eof = true;
	}
	source_run(s);
}

/* The one that has been silent for longest and waits for nothing. */
static void
evict(struct net *n)
{
	struct source *oldest = NULL;

	for (struct source *s = n->ctl->sources; s != NULL; s = s->next)
		if (s->fd != -1 && !s->waiting &&
		    (oldest == NULL || s->used_ns <= oldest->used_ns))
			oldest = s;
	if (oldest != NULL)
		source_free(n, oldest);
}

void
control_accept_clients(struct net *n, struct watch *w, uint32_t events)
{
	static const char denied[] = "err 77 not your net\n";
	struct source *s;
	bool took = false;
	int fd;

	(void)w;
	(void)events;
	while ((fd = sock_accept(n->ctl->listener)) != -1) {
		took = true;
		if (sock_check(fd, false, NULL) == -1) {
			(void)send(fd, denied, sizeof(denied) - 1,
			    MSG_NOSIGNAL | MSG_DONTWAIT);
			close(fd);
			continue;
		}
		if (n->clients_cnt == CONTROL_CLIENTS_MAX)
			evict(n);
		if (n->clients_cnt == CONTROL_CLIENTS_MAX ||
		    (s = source_new(n, fd, control_run)) == NULL) {
			close(fd);
			continue;
		}
		n->clients_cnt++;
		s->watch = (struct watch){ .event = control_event,
		    .owner = s };
		s->events = EPOLLIN;
		if (loop_watch(n->loop.controls, fd, &s->watch, EPOLLIN) == -1)
			source_free(n, s);
	}
	/* Out of descriptors, accept(2) fails even when nobody else calls. */
	if (!took && errno != EAGAIN)
		evict(n);
}
