/*
 * resolve: a target with a host name, as in "link ... to tcp:db:5432".
 *
 * The source waits while a thread looks the name up.  Then its line is read
 * again, with the address in place of the name.  So the verbs, the schedule and
 * the log know only addresses.
 */

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/sock.h"

/* The loop allows one watch for a source, because an event may free it. */
#define POLL_NS		(5 * NUM_NS_PER_MS)
#define LOCALHOST	"tcp:localhost:"	/* It is always 127.0.0.1. */

bool
resolve_is_needed(const struct netctl *c)
{
	return c->listen != NULL && sock_tcp_named(c->to) &&
	    strncmp(c->to, LOCALHOST, strlen(LOCALHOST)) != 0;
}

/* Many servers listen only on IPv4, even if their name also has IPv6. */
static const struct sockaddr_storage *
choose_place(const struct sock_places *places)
{
	for (size_t i = 0; i < places->cnt; i++)
		if (places->list[i].ss_family == AF_INET)
			return &places->list[i];
	return &places->list[0];
}

static void
repeat_line(struct source *s, const struct sockaddr_storage *place,
    struct answer *a)
{
	const struct netctl *c = s->wait;
	/* The words have the same offsets in c->copy and c->text. */
	int head_len = (int)(c->to - c->copy);
	const char *tail = c->text + (strrchr(c->to, ':') - c->copy);
	char host[SOCK_ADDRESS_MAX] = "", line[NETCTL_LINE_MAX];
	int len;

	(void)getnameinfo((const struct sockaddr *)place, sizeof(*place), host,
	    sizeof(host), NULL, 0, NI_NUMERICHOST);
	len = snprintf(line, sizeof(line), place->ss_family == AF_INET6 ?
	    "%.*stcp:[%s]%s" : "%.*stcp:%s%s", head_len, c->text, host, tail);
	if (len >= NETCTL_LINE_MAX) {
		answer_fail(a, EX_DATAERR, "%s: the line is too long", c->to);
		return;
	}
	if (source_unread(s, line) == -1) {
		answer_fail(a, EX_OSERR, "%s", strerror(errno));
		return;
	}
	log_note(s->net, "resolved", "resolved %s to %s", c->to, host);
	a->deferred = true;
}

static void
poll_lookup(struct net *n, void *source)
{
	struct source *s = source;
	struct pollfd lookup = { .fd = s->lookup_fd, .events = POLLIN };
	struct sock_places places;
	struct answer a = { 0 };
	const char *why;

	if (poll(&lookup, 1, 0) != 1) {
		timer_arm(&n->loop, &s->timer, loop_now(&n->loop) + POLL_NS);
		return;
	}
	why = sock_tcp_found(s->lookup_fd, &places);
	close(s->lookup_fd);
	s->lookup_fd = -1;
	if (why == NULL)
		repeat_line(s, choose_place(&places), &a);
	else if (places.error == EAI_NONAME || places.error == EAI_NODATA)
		answer_fail(&a, EX_NOINPUT, "%s: unknown host name",
		    s->wait->to);
	else
		answer_fail(&a, EX_UNAVAILABLE, "%s: cannot look up the host "
		    "name: %s", s->wait->to, why);
	n->loop.skip_sleep = true;		/* See net_is_resolving(). */
	source_end_wait(s, &a);
}

void
resolve_begin(struct source *s, const char *line, struct answer *a)
{
	struct loop *loop = &s->net->loop;

	s->wait = malloc(sizeof(*s->wait));
	if (s->wait != NULL && netctl_parse(s->wait, line, a->err) == 1)
		s->lookup_fd = sock_tcp_lookup(s->wait->to);
	if (s->lookup_fd == -1) {
		answer_fail(a, EX_OSERR, "%s", strerror(errno));
		free(s->wait);
		s->wait = NULL;
		return;
	}
	timer_disarm(loop, &s->timer);
	s->timer.fire = poll_lookup;
	s->timer.arg = s;
	timer_arm(loop, &s->timer, loop->now_ns + POLL_NS);
	s->waiting = true;
	a->deferred = true;
}

bool
net_is_resolving(const struct net *n)
{
	return n->ctl->state == NET_RUNNING && n->ctl->scenario != NULL &&
	    n->ctl->scenario->lookup_fd != -1;
}
