/*
 * wait: a source that waits obeys no line until its time or its condition
 * has come, which is looked for whenever anything may have changed.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define PORT_POLL_NS	(25 * NUM_NS_PER_MS)

void
source_end_wait(struct source *s, const struct answer *a)
{
	struct net *n = s->net;

	timer_disarm(&n->loop, &s->timer);
	timer_disarm(&n->loop, &s->within);
	free(s->wait);
	s->wait = NULL;
	s->waiting = false;
	if (a->status != 0 && s->fd != -1)
		(void)buf_printf(&s->out, "err %d %s\n", a->status, a->err);
	else if (a->status != 0)
		net_fail_scenario(n, a->status, s->line_no, a->err);
	else if (s->fd != -1 && !a->deferred)
		(void)buf_put_str(&s->out, "ok\n");
	source_run(s);
}

static void
wait_timer(struct net *n, void *arg)
{
	(void)n;
	source_end_wait(arg, &(struct answer){ 0 });
}

static void
wait_ran_out(struct net *n, void *arg)
{
	struct source *s = arg;
	char why[NETCTL_ERR_MAX] = "the time is not over", time[24];
	struct answer a = { 0 };

	/* It may have come at the last moment. */
	if (s->wait->what == NETCTL_PLAIN ||
	    condition_check(n, s->wait, &a, why, sizeof(why)) == 0)
		answer_fail(&a, EX_TEMPFAIL, "waited %s in vain: %s",
		    num_format_duration(s->wait->within_ns, time, sizeof(time)),
		    why);
	source_end_wait(s, &a);
}

/* 1 it holds now, 0 not yet, -1. */
static int
wait_holds(struct source *s, struct answer *a)
{
	char why[NETCTL_ERR_MAX];

	return condition_check(s->net, s->wait, a, why, sizeof(why));
}

/* No event tells of a new listener, and a look in every turn costs too much. */
static void
poll_port(struct net *n, void *source)
{
	struct source *s = source;
	struct answer a = { 0 };

	if (wait_holds(s, &a) != 0)
		source_end_wait(s, &a);
	else
		timer_arm(&n->loop, &s->timer,
		    loop_now(&n->loop) + PORT_POLL_NS);
}

int
source_wait(struct source *s, const char *line, struct answer *a)
{
	struct net *n = s->net;
	int r = 0;

	/* A copy of its own: the words must outlive the line. */
	if ((s->wait = malloc(sizeof(*s->wait))) == NULL ||
	    netctl_parse(s->wait, line, a->err) != 1) {
		answer_fail(a, EX_OSERR, "%s", strerror(errno));
		goto out;
	}
	if (s->wait->what != NETCTL_PLAIN && (r = wait_holds(s, a)) != 0)
		goto out;
	/* It may be armed for lines that a busy turn has left over. */
	timer_disarm(&n->loop, &s->timer);
	s->timer.fire = wait_timer;
	s->within.fire = wait_ran_out;
	s->timer.arg = s->within.arg = s;
	if (s->wait->what == NETCTL_PLAIN)
		timer_arm(&n->loop, &s->timer,
		    n->loop.now_ns + s->wait->time_ns);
	if (s->wait->what == NETCTL_PORT) {
		s->timer.fire = poll_port;
		timer_arm(&n->loop, &s->timer, n->loop.now_ns + PORT_POLL_NS);
	}
	if (s->wait->within_ns > 0)
		timer_arm(&n->loop, &s->within,
		    n->loop.now_ns + s->wait->within_ns);
	s->waiting = a->deferred = true;
	return 0;
out:
	timer_disarm(&n->loop, &s->timer);
	free(s->wait);
	s->wait = NULL;
	return r;
}

/* Somebody whose wait is over: a tells how. */
static struct source *
whose_turn(const struct net *n, struct answer *a)
{
	a->status = 0;
	for (struct source *s = n->ctl->sources; s != NULL; s = s->next)
		if (s->waiting && s->wait->verb == NETCTL_WAIT &&
		    s->wait->what != NETCTL_PLAIN &&
		    s->wait->what != NETCTL_PORT && wait_holds(s, a) != 0)
			return s;
	return NULL;
}

void
sources_check_waits(struct net *n)
{
	struct answer a = { 0 };
	struct source *s;

	/* From the beginning each time, as the list may have changed. */
	while ((s = whose_turn(n, &a)) != NULL)
		source_end_wait(s, &a);
}
