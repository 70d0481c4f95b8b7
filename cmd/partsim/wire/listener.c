/*
 * listener: create the proxy's listening sockets, and accept or refuse callers.
 *
 * A listener that refuses stays bound, so that nobody can take its address, and
 * it needs no new descriptor to listen again.  A TCP socket is shut down.  A
 * Unix socket is replaced by one that is bound but does not listen.
 */

#include <sys/epoll.h>
#include <sys/stat.h>

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "wire.h"
#include "lib/base/num.h"
#include "lib/os/sock.h"

/* The wait after an error such as EMFILE. */
#define RETRY_NS	(20 * NUM_NS_PER_MS)
#define BIND_RETRIES	8
#define ACCEPTS_NS	NUM_NS_PER_MS
/* A busy shared listener rests this many times as long as it has worked. */
#define LINKS_SHARE	4
/* The most callers in one turn. */
#define ACCEPTS_MAX	64U

static int
bind_tcp(const struct address *address)
{
	int fd, on = 1;

	fd = socket(address->sa.ss_family,
	    SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd == -1)
		return -1;
	if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == -1 ||
	    bind(fd, (const struct sockaddr *)&address->sa,
	    address->sa_len) == -1) {
		close(fd);
		return -1;
	}
	return fd;
}

/*
 * shutdown(2) would release a port that the kernel chose.  So let the kernel
 * choose one, and then bind that number explicitly.
 */
static int
listen_tcp(struct address *address)
{
	struct sockaddr_in *in = (struct sockaddr_in *)&address->sa;
	int fd, saved;

	/* sin_port and sin6_port are at the same place. */
	for (int tries = 0; in->sin_port == 0; tries++) {
		if ((fd = bind_tcp(address)) == -1)
			return -1;
		if (getsockname(fd, (struct sockaddr *)&address->sa,
		    &address->sa_len) == -1) {
			close(fd);
			return -1;
		}
		close(fd);
		if ((fd = bind_tcp(address)) != -1)
			goto bound;
		if (tries == BIND_RETRIES)
			return -1;
		in->sin_port = 0;
	}
	if ((fd = bind_tcp(address)) == -1)
		return -1;
bound:
	if (listen(fd, SOMAXCONN) == -1) {
		saved = errno;
		close(fd);
		errno = saved;
		return -1;
	}
	return fd;
}

static int
watch_listener(struct net *net, struct listener *listener)
{
	if (listener->polled)
		return 0;
	if (loop_watch(net->loop.epoll, listener->fd, &listener->watch,
	    EPOLLIN) == -1)
		return -1;
	listener->polled = true;
	return 0;
}

static void
unwatch_listener(struct net *net, struct listener *listener)
{
	if (listener->polled)
		loop_unwatch(net->loop.epoll, listener->fd);
	listener->polled = false;
}

/*
 * Return our own listener that a connection to this address would reach, or
 * NULL.
 */
static const struct listener *
find_listener_at(const struct net *net, const struct address *to)
{
	struct stat st = { 0 };

	if (!to->tcp && stat(to->path, &st) == -1)
		return NULL;
	for (const struct listener *listener = net->proxy->listeners;
	    listener != NULL; listener = listener->next)
		if (listener->listen.tcp == to->tcp &&
		    (to->tcp ? address_reaches(to, &listener->listen) :
		    listener->file.dev == st.st_dev &&
		    listener->file.ino == st.st_ino))
			return listener;
	return NULL;
}

/*
 * Does one of our listeners have this address?  A trial connection would count
 * as a caller, and a listener that refuses would look unused.
 */
static bool
is_address_taken(const struct net *net, const struct address *at)
{
	if (!at->tcp)
		return find_listener_at(net, at) != NULL;
	for (const struct listener *listener = net->proxy->listeners;
	    listener != NULL; listener = listener->next)
		if (listener->listen.tcp &&
		    (listener->refusing || listener->cannot_listen) &&
		    (address_reaches(at, &listener->listen) ||
		    address_reaches(&listener->listen, at)))
			return true;
	return false;
}

/* Replace a Unix socket by one that is bound but does not listen yet. */
static int
rebind_unix_socket(struct net *net, struct listener *listener)
{
	unwatch_listener(net, listener);
	/*
	 * Check before closing, because another file may then reuse the inode.
	 */
	if (!owned_file_is_at(&listener->file, listener->listen.path))
		listener->file = (struct owned_file){ 0 };
	if (listener->fd != -1)
		close(listener->fd);
	listener->fd = -1;
	if (!listener->file.created &&
	    is_address_taken(net, &listener->listen)) {
		errno = EADDRINUSE;
		return -1;
	}
	if ((listener->fd = sock_bind(listener->listen.path, 0600)) == -1)
		return -1;
	owned_file_record(&listener->file, listener->listen.path);
	return 0;
}

/* Listen again.  If that fails, return -1 and retry on a timer. */
static int
resume_listening(struct net *net, struct listener *listener)
{
	int saved;

	if (listener->listen.tcp && listener->fd == -1)
		listener->fd = bind_tcp(&listener->listen);
	/*
	 * The socket's file may have been removed, or replaced by another
	 * server.
	 */
	if (!listener->listen.tcp && (listener->fd == -1 ||
	    !owned_file_is_at(&listener->file, listener->listen.path)))
		(void)rebind_unix_socket(net, listener);
	listener->cannot_listen = listener->fd == -1 ||
	    listen(listener->fd, SOMAXCONN) == -1;
	if (!listener->cannot_listen && watch_listener(net, listener) == 0)
		return 0;
	saved = errno;
	timer_arm(&net->loop, &listener->again, net->loop.now_ns + RETRY_NS);
	errno = saved;
	return -1;
}

static void
on_connection(struct net *net, struct watch *watch, uint32_t events)
{
	(void)events;
	(void)listener_accept(net, watch->owner);
}

static void
on_retry_timer(struct net *net, void *arg)
{
	struct listener *listener = arg;

	if (!listener->refusing && resume_listening(net, listener) == 0)
		(void)listener_accept(net, listener);
}

/* In a forwarding loop, a single connection would use up all descriptors. */
static bool
forwards_to_itself(const struct net *net, const struct listener *listener)
{
	const struct listener *hop = listener;

	for (size_t i = 0; i < net->proxy->listeners_cnt && hop != NULL; i++)
		if ((hop = find_listener_at(net, &hop->to)) == listener)
			return true;
	return false;
}

int
listener_create(struct net *net, struct link *link, struct node *shared,
    struct address *at, const struct address *to,
    const char *name, struct listener **pp)
{
	struct listener *listener;
	int saved;

	if (net->proxy->listeners_cnt == LISTENERS_MAX) {
		errno = EMLINK;
		return -1;
	}
	if (is_address_taken(net, at)) {
		errno = EADDRINUSE;
		return -1;
	}
	if (timers_reserve(&net->loop, 1) == -1)
		return -1;
	if ((listener = calloc(1, sizeof(*listener))) == NULL) {
		timers_unreserve(&net->loop, 1);
		return -1;
	}
	listener->ordinals = calloc(shared != NULL ? NETCTL_NODES_MAX + 1 : 1,
	    sizeof(*listener->ordinals));
	if (listener->ordinals == NULL)
		listener->fd = -1;
	else if (at->tcp)
		listener->fd = listen_tcp(at);
	else
		listener->fd = sock_listen(at->path, 0600);
	listener->watch = (struct watch){ .event = on_connection,
	    .owner = listener };
	listener->again.fire = on_retry_timer;
	listener->again.arg = listener;
	if (listener->fd == -1 || watch_listener(net, listener) == -1) {
		saved = errno;
		if (listener->fd != -1)
			close(listener->fd);
		free(listener->ordinals);
		free(listener);
		timers_unreserve(&net->loop, 1);
		errno = saved;
		return -1;
	}
	if (!at->tcp)
		owned_file_record(&listener->file, at->path);
	listener->caller = -1;
	listener->link = link;
	listener->node = shared;
	listener->listen = *at;
	listener->to = *to;
	(void)strlcpy(listener->name, name, sizeof(listener->name));
	listener->next = net->proxy->listeners;
	net->proxy->listeners = listener;
	net->proxy->listeners_cnt++;
	if (forwards_to_itself(net, listener)) {
		/*
		 * The listener frees the first path, and our caller the second.
		 */
		at->path = listener->to.path = NULL;
		listener_free(net, listener);
		errno = EDEADLK;
		return -1;
	}
	if (shared == NULL) {
		listener->node = link->to;
		listener->link_next = link->proxy->listeners;
		link->proxy->listeners = listener;
		for (int kind = 0; kind <= FAULT_CONNECT; kind++)
			if (link->fault[kind].on && link->fault[kind].p >= 1 &&
			    link->fault[kind].count == 0 &&
			    link->fault[kind].mode == NETCTL_MODE_REFUSE)
				(void)listener_set_refusing(net, listener,
				    true);
	}
	if (pp != NULL)
		*pp = listener;
	return 0;
}

/*
 * Reset the caller that was accepted but not set up, like those in the backlog.
 */
static void
reset_pending_caller(struct listener *listener)
{
	if (listener->caller == -1)
		return;
	(void)end_prepare_reset(&(struct end){ .fd = listener->caller,
	    .local = !listener->listen.tcp });
	close(listener->caller);
	listener->caller = -1;
}

/* Refuse callers; a Unix socket that was shut down can never listen again. */
void
listener_stop(struct net *net, struct listener *listener)
{
	listener->refusing = true;
	listener->cannot_listen = false;
	timer_disarm(&net->loop, &listener->again);
	unwatch_listener(net, listener);
	reset_pending_caller(listener);
	if (listener->fd != -1)
		(void)shutdown(listener->fd, SHUT_RD);
}

/*
 * The old listeners are not freed, because connections and decisions point to
 * them.
 */
void
listener_replace_older(struct net *net, const struct listener *listener)
{
	struct listener **pp;

	for (struct listener *old = listener->next; old != NULL;
	    old = old->next) {
		if (old->link != listener->link ||
		    old->node != listener->node || old->listen.tcp ||
		    !owned_file_is_at(&listener->file, old->listen.path))
			continue;
		old->down = 0;
		if (old->cannot_listen)
			listener_stop(net, old);
		if (old->link == NULL)
			continue;
		for (pp = &old->link->proxy->listeners;
		    *pp != NULL && *pp != old;)
			pp = &(*pp)->link_next;
		if (*pp == old)
			*pp = old->link_next;
	}
}

int
listener_set_refusing(struct net *net, struct listener *listener, bool refuse)
{
	if (listener->refusing == refuse)
		return 0;
	listener->refusing = refuse;
	if (!refuse) {
		if (resume_listening(net, listener) == 0)
			return 0;
		log_note(net, "socket", "cannot listen again for %s: %s",
		    listener->node->name, strerror(errno));
		return -1;
	}
	listener_stop(net, listener);
	if (listener->fd != -1 && !listener->listen.tcp)
		(void)rebind_unix_socket(net, listener);
	return 0;
}

int
listener_recreate_file(struct net *net, struct listener *listener)
{
	if (owned_file_is_at(&listener->file, listener->listen.path) ||
	    is_address_taken(net, &listener->listen) ||
	    sock_probe(listener->listen.path) == 1)
		return 0;
	return listener->refusing ? rebind_unix_socket(net, listener) :
	    resume_listening(net, listener);
}

bool
listener_accept(struct net *net, struct listener *listener)
{
	int64_t start = net->loop.now_ns, took;
	int fd;

	if (listener->fd == -1 || listener->refusing)
		return false;
	/*
	 * Identifying a caller takes time, so a shared listener has a time
	 * limit too.
	 */
	for (unsigned int i = 0; i < ACCEPTS_MAX && !listener->refusing &&
	    (i == 0 || listener->link != NULL ||
	    loop_now(&net->loop) - start < ACCEPTS_NS); i++) {
		fd = listener->caller != -1 ? listener->caller :
		    sock_accept(listener->fd);
		listener->caller = -1;
		if (fd != -1 && conn_accept(net, listener, fd) == 0) {
			listener->shortage = 0;
			continue;
		}
		if (fd == -1 && errno == EAGAIN)
			return false;
		/*
		 * Descriptors or memory have run out.  Keep this caller for the
		 * retry; the others wait in the backlog.
		 */
		listener->caller = fd;
		unwatch_listener(net, listener);
		if (listener->shortage != errno)
			log_note(net, "socket", "callers of %s wait: %s",
			    listener->node->name, strerror(errno));
		listener->shortage = errno;
		timer_arm(&net->loop, &listener->again,
		    net->loop.now_ns + RETRY_NS);
		return is_resource_shortage(listener->shortage);
	}
	/* A flood of new connections must not starve the open ones. */
	took = loop_now(&net->loop) - start;
	if (listener->link != NULL || took < ACCEPTS_NS || listener->refusing)
		return !listener->refusing;
	unwatch_listener(net, listener);
	timer_arm(&net->loop, &listener->again,
	    net->loop.now_ns + LINKS_SHARE * took);
	return true;
}

void
listener_free(struct net *net, struct listener *listener)
{
	struct listener **pp;

	for (pp = &net->proxy->listeners; *pp != NULL; pp = &(*pp)->next)
		if (*pp == listener) {
			*pp = listener->next;
			net->proxy->listeners_cnt--;
			break;
		}
	timer_disarm(&net->loop, &listener->again);
	timers_unreserve(&net->loop, 1);
	reset_pending_caller(listener);
	if (listener->fd != -1) {
		unwatch_listener(net, listener);
		close(listener->fd);
	}
	if (!listener->listen.tcp)
		owned_file_remove(&listener->file, listener->listen.path);
	address_release(&listener->listen);
	address_release(&listener->to);
	free(listener->ordinals);
	free(listener);
}
