/*
 * control_socket: serve the clients that send verbs.
 *
 * A client's next line runs only after its previous answer has been sent, so a
 * client that never reads holds up only itself.  If there are too many clients,
 * the one that has been idle longest is disconnected.
 */

#include <sys/epoll.h>

#include <errno.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/os/sock.h"

/* The lines that one client may run in a turn. */
#define LINES_MAX	64U

/*
 * Wait for room to write if an answer is pending, and otherwise for more lines.
 */
static uint32_t
choose_epoll_events(const struct source *source)
{
	size_t unread = source->in.len - source->in_off;

	if (source->out.len > 0)
		return EPOLLOUT;
	if (source->at_eof || unread >= (size_t)2 * NETCTL_LINE_MAX)
		return 0;
	return EPOLLIN;
}

static void
update_epoll_events(struct source *source)
{
	uint32_t events = choose_epoll_events(source);

	if (events == source->events)
		return;
	source->events = events;
	(void)loop_rewatch(source->net->loop.controls, source->fd,
	    &source->watch, events);
}

static void
on_resume_timer(struct net *net, void *arg)
{
	(void)net;
	source_run_lines(arg);
}

static void
resume_next_turn(struct source *source)
{
	source->timer.fire = on_resume_timer;
	source->timer.arg = source;
	timer_arm(&source->net->loop, &source->timer, source->net->loop.now_ns);
}

/* Run the lines that have arrived.  Return false if the client is finished. */
static bool
run_client_lines(struct source *source)
{
	char line[NETCTL_LINE_MAX];
	unsigned int lines = 0;
	int rc;

	if (!source_send_answers(source))
		return false;
	update_epoll_events(source);
	while (!source->waiting && source->out.len == 0 && !source->closing) {
		if (lines++ == LINES_MAX) {
			resume_next_turn(source);
			return true;
		}
		if ((rc = source_read_line(source, line)) == 0)
			break;
		if (rc == -1) {
			(void)buf_printf(&source->out,
			    "err %d a line of more than " "%d bytes\n",
			    EX_DATAERR, NETCTL_LINE_MAX - 1);
			source->closing = true;
		} else {
			(void)net_run_line(source->net, line, source,
			    &source->out);
		}
		if (!source_send_answers(source))
			return false;
	}
	update_epoll_events(source);
	if (source->out.len > 0)
		return true;
	return !source->closing &&
	    (source->waiting || !source->at_eof || source->in.len > 0);
}

static void
on_client_event(struct net *net, struct watch *watch, uint32_t events)
{
	struct source *source = watch->owner;
	char bytes[4096];
	ssize_t rc;

	source->used_ns = net->loop.now_ns;
	if (events & (EPOLLHUP | EPOLLERR)) {
		/*
		 * The client has closed its socket, so it cannot be answered.
		 */
		if (!(events & EPOLLIN)) {
			source_free(net, source);
			return;
		}
	}
	if (events & EPOLLIN) {
		rc = recv(source->fd, bytes, sizeof(bytes), MSG_DONTWAIT);
		/*
		 * Disconnect if memory runs out, so that no part of a line is
		 * run.
		 */
		if (rc > 0 && buf_put(&source->in, bytes, (size_t)rc) == -1)
			rc = -1;
		if (rc == -1 && errno != EAGAIN && errno != EINTR) {
			source_free(net, source);
			return;
		}
		if (rc == 0)
			source->at_eof = true;
	}
	source_run_lines(source);
}

/* Disconnect the client that has been idle longest, except those in a wait. */
static void
evict_idlest_client(struct net *net)
{
	struct source *oldest = NULL;

	for (struct source *source = net->ctl->sources; source != NULL;
	    source = source->next)
		if (source->fd != -1 && !source->waiting &&
		    (oldest == NULL || source->used_ns <= oldest->used_ns))
			oldest = source;
	if (oldest != NULL)
		source_free(net, oldest);
}

void
control_accept_clients(struct net *net, struct watch *watch, uint32_t events)
{
	static const char denied[] = "err 77 not your net\n";
	struct source *source;
	bool accepted = false;
	int fd;

	(void)watch;
	(void)events;
	while ((fd = sock_accept(net->ctl->listener)) != -1) {
		accepted = true;
		if (sock_check_peer_user(fd, false, NULL) == -1) {
			(void)send(fd, denied, sizeof(denied) - 1,
			    MSG_NOSIGNAL | MSG_DONTWAIT);
			close(fd);
			continue;
		}
		if (net->clients_cnt == CONTROL_CLIENTS_MAX)
			evict_idlest_client(net);
		if (net->clients_cnt == CONTROL_CLIENTS_MAX ||
		    (source = source_new(net, fd, run_client_lines)) == NULL) {
			close(fd);
			continue;
		}
		net->clients_cnt++;
		source->watch = (struct watch){ .event = on_client_event,
		    .owner = source };
		source->events = EPOLLIN;
		if (loop_watch(net->loop.controls, fd, &source->watch,
		    EPOLLIN) == -1)
			source_free(net, source);
	}
	/*
	 * Without a free descriptor, accept(2) fails even if no client is
	 * waiting.  So make room only if none was accepted.
	 */
	if (!accepted && errno != EAGAIN)
		evict_idlest_client(net);
}
