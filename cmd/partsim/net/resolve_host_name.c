/*
 * resolve_host_name: look up the host name in a line such as "link ... to
 * tcp:db:5432".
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

/*
 * The lookup is polled.  A source cannot have a second epoll watch, because the
 * event of one watch may free it.
 */
#define POLL_NS		(5 * NUM_NS_PER_MS)
#define LOCALHOST	"tcp:localhost:"	/* It is always 127.0.0.1. */

bool
resolve_is_needed(const struct netctl *command)
{
	return command->listen != NULL && sock_tcp_has_host_name(command->to) &&
	    strncmp(command->to, LOCALHOST, strlen(LOCALHOST)) != 0;
}

/* Many servers listen only on IPv4, even if their name also has IPv6. */
static const struct sockaddr_storage *
prefer_ipv4(const struct sock_places *places)
{
	for (size_t i = 0; i < places->cnt; i++)
		if (places->list[i].ss_family == AF_INET)
			return &places->list[i];
	return &places->list[0];
}

static void
requeue_line_with_address(struct source *source,
    const struct sockaddr_storage *place, struct answer *answer)
{
	const struct netctl *command = source->wait;
	/*
	 * The words have the same offsets in command->copy and command->text.
	 */
	int head_len = (int)(command->to - command->copy);
	const char *tail = command->text +
	    (strrchr(command->to, ':') - command->copy);
	char host[SOCK_ADDRESS_MAX] = "", line[NETCTL_LINE_MAX];
	int len;

	(void)getnameinfo((const struct sockaddr *)place, sizeof(*place), host,
	    sizeof(host), NULL, 0, NI_NUMERICHOST);
	len = snprintf(line, sizeof(line), place->ss_family == AF_INET6 ?
	    "%.*stcp:[%s]%s" : "%.*stcp:%s%s", head_len, command->text, host,
	    tail);
	if (len >= NETCTL_LINE_MAX) {
		answer_fail(answer, EX_DATAERR, "%s: the line is too long",
		    command->to);
		return;
	}
	if (source_unread(source, line) == -1) {
		answer_fail(answer, EX_OSERR, "%s", strerror(errno));
		return;
	}
	log_note(source->net, "resolved", "resolved %s to %s", command->to,
	    host);
	answer->deferred = true;
}

static void
poll_lookup(struct net *net, void *arg)
{
	struct source *source = arg;
	struct pollfd lookup = { .fd = source->lookup_fd, .events = POLLIN };
	struct sock_places places;
	struct answer answer = { 0 };
	const char *why;

	if (poll(&lookup, 1, 0) != 1) {
		timer_arm(&net->loop, &source->timer,
		    loop_now(&net->loop) + POLL_NS);
		return;
	}
	why = sock_tcp_await_lookup(source->lookup_fd, &places);
	close(source->lookup_fd);
	source->lookup_fd = -1;
	if (why == NULL)
		requeue_line_with_address(source, prefer_ipv4(&places),
		    &answer);
	else if (places.error == EAI_NONAME || places.error == EAI_NODATA)
		answer_fail(&answer, EX_NOINPUT, "%s: unknown host name",
		    source->wait->to);
	else
		answer_fail(&answer, EX_UNAVAILABLE,
		    "%s: cannot look up the host " "name: %s", source->wait->to,
		    why);
	net->loop.skip_sleep = true;	/* See net_is_resolving(). */
	source_end_wait(source, &answer);
}

void
resolve_begin(struct source *source, const char *line, struct answer *answer)
{
	struct loop *loop = &source->net->loop;

	source->wait = malloc(sizeof(*source->wait));
	if (source->wait != NULL &&
	    netctl_parse(source->wait, line, answer->err) == 1)
		source->lookup_fd = sock_tcp_start_lookup(source->wait->to);
	if (source->lookup_fd == -1) {
		answer_fail(answer, EX_OSERR, "%s", strerror(errno));
		free(source->wait);
		source->wait = NULL;
		return;
	}
	timer_disarm(loop, &source->timer);
	source->timer.fire = poll_lookup;
	source->timer.arg = source;
	timer_arm(loop, &source->timer, loop->now_ns + POLL_NS);
	source->waiting = true;
	answer->deferred = true;
}

bool
net_is_resolving(const struct net *net)
{
	return net->ctl->state == NET_RUNNING && net->ctl->scenario != NULL &&
	    net->ctl->scenario->lookup_fd != -1;
}
