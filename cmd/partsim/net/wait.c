/*
 * wait: suspend a client or scenario until a time has passed or a condition
 * holds.  Conditions are checked after each turn of the loop.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define PORT_POLL_NS	(25 * NUM_NS_PER_MS)

void
source_end_wait(struct source *source, const struct answer *answer)
{
	struct net *net = source->net;

	timer_disarm(&net->loop, &source->timer);
	timer_disarm(&net->loop, &source->within);
	free(source->wait);
	source->wait = NULL;
	source->waiting = false;
	if (answer->status != 0 && source->fd != -1)
		(void)buf_printf(&source->out, "err %d %s\n", answer->status,
		    answer->err);
	else if (answer->status != 0)
		net_fail_scenario(net, answer->status, source->line_no,
		    answer->err);
	else if (source->fd != -1 && !answer->deferred)
		(void)buf_put_str(&source->out, "ok\n");
	source_run_lines(source);
}

static void
on_time_elapsed(struct net *net, void *arg)
{
	(void)net;
	source_end_wait(arg, &(struct answer){ 0 });
}

static void
on_wait_timeout(struct net *net, void *arg)
{
	struct source *source = arg;
	char why[NETCTL_ERR_MAX] = "the time is not over", time[24];
	struct answer answer = { 0 };

	/* The condition may have become true at the last moment. */
	if (source->wait->what == NETCTL_PLAIN ||
	    condition_check(net, source->wait, &answer, why, sizeof(why)) == 0)
		answer_fail(&answer, EX_TEMPFAIL, "waited %s in vain: %s",
		    num_format_duration(source->wait->within_ns, time,
		    sizeof(time)), why);
	source_end_wait(source, &answer);
}

/* Return 1 if the condition holds, 0 if it does not yet, and -1 on error. */
static int
check_wait_condition(struct source *source, struct answer *answer)
{
	char why[NETCTL_ERR_MAX];

	return condition_check(source->net, source->wait, answer, why,
	    sizeof(why));
}

/*
 * A new listener causes no event, and a check in every turn would be too slow.
 */
static void
poll_awaited_port(struct net *net, void *arg)
{
	struct source *source = arg;
	struct answer answer = { 0 };

	if (check_wait_condition(source, &answer) != 0)
		source_end_wait(source, &answer);
	else
		timer_arm(&net->loop, &source->timer,
		    loop_now(&net->loop) + PORT_POLL_NS);
}

int
source_begin_wait(struct source *source, const char *line,
    struct answer *answer)
{
	struct net *net = source->net;
	int holds = 0;

	/*
	 * Parse the line again, because the command must outlive the caller's
	 * copy.
	 */
	if ((source->wait = malloc(sizeof(*source->wait))) == NULL ||
	    netctl_parse(source->wait, line, answer->err) != 1) {
		answer_fail(answer, EX_OSERR, "%s", strerror(errno));
		goto out;
	}
	if (source->wait->what != NETCTL_PLAIN &&
	    (holds = check_wait_condition(source, answer)) != 0)
		goto out;
	/* The timer may still be armed for lines that a busy turn left over. */
	timer_disarm(&net->loop, &source->timer);
	source->timer.fire = on_time_elapsed;
	source->within.fire = on_wait_timeout;
	source->timer.arg = source->within.arg = source;
	if (source->wait->what == NETCTL_PLAIN)
		timer_arm(&net->loop, &source->timer,
		    net->loop.now_ns + source->wait->time_ns);
	if (source->wait->what == NETCTL_PORT) {
		source->timer.fire = poll_awaited_port;
		timer_arm(&net->loop, &source->timer,
		    net->loop.now_ns + PORT_POLL_NS);
	}
	if (source->wait->within_ns > 0)
		timer_arm(&net->loop, &source->within,
		    net->loop.now_ns + source->wait->within_ns);
	source->waiting = answer->deferred = true;
	return 0;
out:
	timer_disarm(&net->loop, &source->timer);
	free(source->wait);
	source->wait = NULL;
	return holds;
}

/*
 * Return a source whose wait has succeeded or failed, and set its answer.
 * Return NULL if there is none.
 */
static struct source *
find_finished_wait(const struct net *net, struct answer *answer)
{
	answer->status = 0;
	for (struct source *source = net->ctl->sources; source != NULL;
	    source = source->next)
		if (source->waiting && source->wait->verb == NETCTL_WAIT &&
		    source->wait->what != NETCTL_PLAIN &&
		    source->wait->what != NETCTL_PORT &&
		    check_wait_condition(source, answer) != 0)
			return source;
	return NULL;
}

void
sources_check_waits(struct net *net)
{
	struct answer answer = { 0 };
	struct source *source;

	/*
	 * Search from the start each time, because ending a wait can change the
	 * list.
	 */
	while ((source = find_finished_wait(net, &answer)) != NULL)
		source_end_wait(source, &answer);
}
