/*
 * listener: a listener that refuses stays bound, so that nobody can take its
 * address and no descriptor is missing when it is to listen again.  A TCP one
 * is shut down; a Unix one is replaced by one that was never told to listen.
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

#define AGAIN_NS	(20 * NUM_NS_PER_MS)	/* after EMFILE */
#define ACCEPTS_NS	NUM_NS_PER_MS
#define LINKS_SHARE	4			/* times as long as that */
#define ACCEPTS_MAX	64U			/* in one turn */

static int
inet_bind(const struct address *a)
{
	int fd, on = 1;

	fd = socket(a->sa.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC,
	    0);
	if (fd == -1)
		return -1;
	if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == -1 ||
	    bind(fd, (const struct sockaddr *)&a->sa, a->sa_len) == -1) {
		close(fd);
		return -1;
	}
	return fd;
}

/*
 * A port that the kernel chose would be let go by shutdown(2): learn it, then
 * bind it by name.
 */
static int
inet_listen(struct address *a)
{
	struct sockaddr_in *in = (struct sockaddr_in *)&a->sa;
	int fd, saved;

	/* sin_port and sin6_port are at the same place. */
	for (int tries = 0; in->sin_port == 0; tries++) {
		if ((fd = inet_bind(a)) == -1)
			return -1;
		if (getsockname(fd, (struct sockaddr *)&a->sa,
		    &a->sa_len) == -1) {
			close(fd);
			return -1;
		}
		close(fd);
		if ((fd = inet_bind(a)) != -1)
			goto bound;
		if (tries == 8)
			return -1;
		in->sin_port = 0;
	}
	if ((fd = inet_bind(a)) == -1)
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
port_poll(struct net *n, struct listener *p)
{
	if (p->polled)
		return 0;
	if (loop_watch(n->loop.epoll, p->fd, &p->watch, EPOLLIN) == -1)
		return -1;
	p->polled = true;
	return 0;
}

static void
port_unpoll(struct net *n, struct listener *p)
{
	if (p->polled)
		loop_unwatch(n->loop.epoll, p->fd);
	p->polled = false;
}

/* The listener of the net that a call of `to` arrives at, or NULL. */
static const struct listener *
port_at(const struct net *n, const struct address *to)
{
	struct stat st = { 0 };

	if (!to->tcp && stat(to->path, &st) == -1)
		return NULL;
	for (const struct listener *p = n->proxy->listeners; p != NULL;
	    p = p->next)
		if (p->listen.tcp == to->tcp && (to->tcp ?
		    address_reaches(to, &p->listen) :
		    p->file.dev == st.st_dev && p->file.ino == st.st_ino))
			return p;
	return NULL;
}

/*
 * Has a listener of the net this address?  The kernel cannot be asked: a test
 * call would count as a caller, and a listener that refuses looks free.
 */
static bool
is_taken(const struct net *n, const struct address *at)
{
	if (!at->tcp)
		return port_at(n, at) != NULL;
	for (const struct listener *p = n->proxy->listeners; p != NULL;
	    p = p->next)
		if (p->listen.tcp && (p->refusing || p->cannot_listen) &&
		    (address_reaches(at, &p->listen) ||
		    address_reaches(&p->listen, at)))
			return true;
	return false;
}

/* Its path is left for a moment, and refuses as well. */
static int
rebind(struct net *n, struct listener *p)
{
	port_unpoll(n, p);
	/* Once it is closed, another file may get its inode. */
	if (!owned_file_is_at(&p->file, p->listen.path))
		p->file = (struct owned_file){ 0 };
	if (p->fd != -1)
		close(p->fd);
	p->fd = -1;
	if (!p->file.created && is_taken(n, &p->listen)) {
		errno = EADDRINUSE;
		return -1;
	}
	if ((p->fd = sock_bind(p->listen.path, 0600)) == -1)
		return -1;
	owned_file_record(&p->file, p->listen.path);
	return 0;
}

/* Listen, now or as soon as it can be done. */
static int
port_listen(struct net *n, struct listener *p)
{
	int saved;

	if (p->listen.tcp && p->fd == -1)
		p->fd = inet_bind(&p->listen);
	/* Removed meanwhile, or another server's. */
	if (!p->listen.tcp &&
	    (p->fd == -1 || !owned_file_is_at(&p->file, p->listen.path)))
		(void)rebind(n, p);
	p->cannot_listen = p->fd == -1 || listen(p->fd, SOMAXCONN) == -1;
	if (!p->cannot_listen && port_poll(n, p) == 0)
		return 0;
	saved = errno;
	timer_arm(&n->loop, &p->again, n->loop.now_ns + AGAIN_NS);
	errno = saved;
	return -1;
}

static void
port_called(struct net *n, struct watch *w, uint32_t events)
{
	(void)events;
	(void)listener_accept(n, w->owner);
}

static void
port_again(struct net *n, void *arg)
{
	struct listener *p = arg;

	if (!p->refusing && port_listen(n, p) == 0)
		(void)listener_accept(n, p);
}

/* One caller of such a listener would use up all descriptors. */
static bool
calls_itself(const struct net *n, const struct listener *p)
{
	const struct listener *hop = p;

	for (size_t i = 0; i < n->proxy->listeners_cnt && hop != NULL; i++)
		if ((hop = port_at(n, &hop->to)) == p)
			return true;
	return false;
}

int
listener_create(struct net *n, struct link *l, struct node *shared,
    struct address *at, const struct address *to,
    const char *name, struct listener **pp)
{
	struct listener *p;
	int saved;

	if (n->proxy->listeners_cnt == LISTENERS_MAX) {
		errno = EMLINK;
		return -1;
	}
	if (is_taken(n, at)) {
		errno = EADDRINUSE;
		return -1;
	}
	if (timers_reserve(&n->loop, 1) == -1)
		return -1;
	if ((p = calloc(1, sizeof(*p))) == NULL) {
		timers_release(&n->loop, 1);
		return -1;
	}
	p->ordinals = calloc(shared != NULL ? NETCTL_NODES_MAX + 1 : 1,
	    sizeof(*p->ordinals));
	p->fd = p->ordinals == NULL ? -1 : at->tcp ? inet_listen(at) :
	    sock_listen(at->path, 0600);
	p->watch = (struct watch){ .event = port_called, .owner = p };
	p->again.fire = port_again;
	p->again.arg = p;
	if (p->fd == -1 || port_poll(n, p) == -1) {
		saved = errno;
		if (p->fd != -1)
			close(p->fd);
		free(p->ordinals);
		free(p);
		timers_release(&n->loop, 1);
		errno = saved;
		return -1;
	}
	if (!at->tcp)
		owned_file_record(&p->file, at->path);
	p->caller = -1;
	p->link = l;
	p->node = shared;
	p->listen = *at;
	p->to = *to;
	(void)strlcpy(p->name, name, sizeof(p->name));
	p->next = n->proxy->listeners;
	n->proxy->listeners = p;
	n->proxy->listeners_cnt++;
	if (calls_itself(n, p)) {
		at->path = p->to.path = NULL;	/* each is freed once */
		listener_free(n, p);
		errno = EDEADLK;
		return -1;
	}
	if (shared == NULL) {
		p->node = l->to;
		p->link_next = l->proxy->listeners;
		l->proxy->listeners = p;
		for (int k = 0; k <= FAULT_CONNECT; k++)
			if (l->fault[k].on && l->fault[k].p >= 1 &&
			    l->fault[k].count == 0 &&
			    l->fault[k].mode == NETCTL_MODE_REFUSE)
				(void)listener_set_refusing(n, p, true);
	}
	if (pp != NULL)
		*pp = p;
	return 0;
}

/* It is reset, as are those that wait in the backlog. */
static void
drop_caller(struct listener *p)
{
	if (p->caller == -1)
		return;
	(void)end_prepare_reset(&(struct end){ .fd = p->caller,
	    .local = !p->listen.tcp });
	close(p->caller);
	p->caller = -1;
}

/* Refuse callers; a Unix socket that was shut down can never listen again. */
void
listener_stop(struct net *n, struct listener *p)
{
	p->refusing = true;
	p->cannot_listen = false;
	timer_disarm(&n->loop, &p->again);
	port_unpoll(n, p);
	drop_caller(p);
	if (p->fd != -1)
		(void)shutdown(p->fd, SHUT_RD);
}

/* The old ones stay in the net, as connections and decisions point to them. */
void
listener_replace_older(struct net *n, const struct listener *p)
{
	struct listener **pp;

	for (struct listener *old = p->next; old != NULL; old = old->next) {
		if (old->link != p->link || old->node != p->node ||
		    old->listen.tcp ||
		    !owned_file_is_at(&p->file, old->listen.path))
			continue;
		old->down = 0;
		if (old->cannot_listen)
			listener_stop(n, old);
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
listener_set_refusing(struct net *n, struct listener *p, bool refuse)
{
	if (p->refusing == refuse)
		return 0;
	p->refusing = refuse;
	if (!refuse) {
		if (port_listen(n, p) == 0)
			return 0;
		log_note(n, "socket", "cannot listen again for %s: %s",
		    p->node->name, strerror(errno));
		return -1;
	}
	listener_stop(n, p);
	if (p->fd != -1 && !p->listen.tcp)
		(void)rebind(n, p);
	return 0;
}

int
listener_restore(struct net *n, struct listener *p)
{
	if (owned_file_is_at(&p->file, p->listen.path) ||
	    is_taken(n, &p->listen) || sock_probe(p->listen.path) == 1)
		return 0;
	return p->refusing ? rebind(n, p) : port_listen(n, p);
}

bool
listener_accept(struct net *n, struct listener *p)
{
	int64_t start = n->loop.now_ns, took;
	int fd;

	if (p->fd == -1 || p->refusing)
		return false;
	/* To learn who calls takes time; the others wait for the next turn. */
	for (unsigned int i = 0; i < ACCEPTS_MAX && !p->refusing && (i == 0 ||
	    p->link != NULL || loop_now(&n->loop) - start < ACCEPTS_NS); i++) {
		fd = p->caller != -1 ? p->caller : sock_accept(p->fd);
		p->caller = -1;
		if (fd != -1 && conn_accept(n, p, fd) == 0) {
			p->shortage = 0;
			continue;
		}
		if (fd == -1 && errno == EAGAIN)
			return false;
		/* No descriptors or memory: callers wait, all but one of them
		   in the backlog. */
		p->caller = fd;
		port_unpoll(n, p);
		if (p->shortage != errno)
			log_note(n, "socket", "callers of %s wait: %s",
			    p->node->name, strerror(errno));
		p->shortage = errno;
		timer_arm(&n->loop, &p->again, n->loop.now_ns + AGAIN_NS);
		return is_resource_shortage(p->shortage);
	}
	/* Whoever calls all the time must not keep the links from working. */
	took = loop_now(&n->loop) - start;
	if (p->link != NULL || took < ACCEPTS_NS || p->refusing)
		return !p->refusing;
	port_unpoll(n, p);
	timer_arm(&n->loop, &p->again, n->loop.now_ns + LINKS_SHARE * took);
	return true;
}

void
listener_free(struct net *n, struct listener *p)
{
	struct listener **pp;

	for (pp = &n->proxy->listeners; *pp != NULL; pp = &(*pp)->next)
		if (*pp == p) {
			*pp = p->next;
			n->proxy->listeners_cnt--;
			break;
		}
	timer_disarm(&n->loop, &p->again);
	timers_release(&n->loop, 1);
	drop_caller(p);
	if (p->fd != -1) {
		port_unpoll(n, p);
		close(p->fd);
	}
	if (!p->listen.tcp)
		owned_file_remove(&p->file, p->listen.path);
	address_release(&p->listen);
	address_release(&p->to);
	free(p->ordinals);
	free(p);
}
