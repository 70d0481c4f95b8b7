/* verb: call the handler of each verb, and check whether cuts are bypassed. */

#include <inttypes.h>

#include "verb.h"
#include "lib/base/exits.h"

/* --- verbs that are too small for a file ------------------------------- */

static void
verb_seed(struct net *net, const struct netctl *command, struct answer *answer)
{
	if (command->has_number) {
		net->seed = command->number;
		net->ctl->shapes = 0;
		net->ctl->chaos_step = 0;
	} else {
		answer->logged = true;
	}
	answer_result(answer, "seed=%" PRIu64, net->seed);
}

/* lincheck looks for the words "bypassed the cut" in this message. */
static void
fail_if_bypassed(struct net *net, struct link *link, void *answer)
{
	(void)net;
	if (link->bypassed)
		answer_fail(answer, EX_NO, "a direct connection between %s and "
		    "%s bypassed the cut; %s", link->from->name, link->to->name,
		    link->direct_advice);
}

static bool
would_bypass_fail_assert(const struct net *net, const struct netctl *command)
{
	if (command->what == NETCTL_EFFECT)
		return net->traffic->bypass_fails_bit;
	return command->what == NETCTL_BLOCKED;
}

static void
verb_assert(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	char why[NETCTL_ERR_MAX];

	if (condition_check(net, command, answer, why, sizeof(why)) == 0)
		answer_fail(answer, EX_NO, "%s", why);
	if (answer->status == 0 && net->warned_direct &&
	    would_bypass_fail_assert(net, command))
		(void)for_each_link(net, command->a != NULL ? command->a :
		    "all", command->a != NULL ? command->b : "all",
		    command->what == NETCTL_EFFECT, answer, fail_if_bypassed,
		    answer);
	log_note(net, "assert", "%s %s", command->rest, answer->status == 0 ?
	    "holds" : answer->err);
}

static void
verb_version(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	(void)net;
	(void)command;
	answer_result(answer, "partsim %s", VERSION);
}

/*
 * net/wait.c handles the waits of clients and scenarios before they get here.
 */
static void
refuse_misplaced_wait(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	(void)net;
	(void)command;
	answer_fail(answer, EX_USAGE,
	    "wait belongs in a scenario or a connection");
}

static void
verb_quit(struct net *net, const struct netctl *command, struct answer *answer)
{
	(void)command;
	(void)answer;
	log_note(net, "quit", "quit");
	net->ctl->state = NET_QUIT;
	net->loop.skip_sleep = true;
}

/* --- the table --------------------------------------------------------- */

/* The proxy and the hosts have handlers of their own for the other verbs. */
static verb_handler *const handlers[NETCTL_VERBS] = {
	[NETCTL_PARTITION] = verb_partition,
	[NETCTL_CUT] = verb_fault,
	[NETCTL_ONEWAY] = verb_fault,
	[NETCTL_ISOLATE] = verb_fault,
	[NETCTL_HOLD] = verb_fault,
	[NETCTL_RELEASE] = verb_lift,
	[NETCTL_FLAP] = verb_flap,
	[NETCTL_HEAL] = verb_lift,
	[NETCTL_DELAY] = verb_fault,
	[NETCTL_RATE] = verb_fault,
	[NETCTL_SLICE] = verb_fault,
	[NETCTL_LIMIT] = verb_fault,
	[NETCTL_LOSS] = verb_fault,
	[NETCTL_DUP] = verb_fault,
	[NETCTL_REORDER] = verb_fault,
	[NETCTL_CORRUPT] = verb_fault,
	[NETCTL_CLEAR] = verb_lift,
	[NETCTL_PAUSE] = verb_signal,
	[NETCTL_RESUME] = verb_signal,
	[NETCTL_KILL] = verb_signal,
	[NETCTL_CHAOS] = verb_chaos,
	[NETCTL_LIVENESS] = verb_liveness,
	[NETCTL_STOP] = verb_stop,
	[NETCTL_WAIT] = refuse_misplaced_wait,
	[NETCTL_ASSERT] = verb_assert,
	[NETCTL_STATUS] = verb_status,
	[NETCTL_SEED] = verb_seed,
	[NETCTL_LOG] = verb_log,
	[NETCTL_DIAGRAM] = verb_diagram,
	[NETCTL_HELP] = verb_help,
	[NETCTL_VERSION] = verb_version,
	[NETCTL_QUIT] = verb_quit,
	[NETCTL_RESTART] = verb_restart,
};

static bool
is_blocking_verb(const struct netctl *command)
{
	if (command->verb == NETCTL_FLAP)
		return command->what == NETCTL_PLAIN ||
		    command->what == NETCTL_DOWN;
	return netctl_table[command->verb].flags & NETCTL_CUTS;
}

/*
 * Would a connection that bypasses the net make the verb's answer misleading?
 */
static bool
needs_bypass_check(const struct netctl *command)
{
	enum netctl_verb verb = command->verb;

	return is_blocking_verb(command) || verb == NETCTL_FLAP ||
	    verb == NETCTL_HEAL || verb == NETCTL_RELEASE ||
	    verb == NETCTL_ASSERT || verb == NETCTL_STATUS;
}

/* A flapping link counts even while it is up, since its timer runs no verb. */
static bool
is_cut_or_flapping(const struct net *net, const struct link *link)
{
	return (link->faults & FAULT_BLOCKS) || flap_is_running(net, link);
}

static void
mark_if_bypassed(struct net *net, struct link *link)
{
	if (link->direct == 0 || link->bypassed)
		return;
	link->bypassed = true;
	if (net->traffic->report_bypass != NULL)
		net->traffic->report_bypass(net, link);
}

/*
 * Mark each cut or flapping link that has a direct connection.  Like the count
 * of a cut's effects, the mark stays after healing, until the next cut.
 */
static void
mark_bypassed_links(struct net *net, const struct netctl *command)
{
	struct link *link;

	if (!needs_bypass_check(command))
		return;
	for (size_t i = 1; i < net->nodes_cnt; i++)
		for (size_t j = 1; j < net->nodes_cnt; j++) {
			if ((link = net->links[i][j]) == NULL)
				continue;
			if (is_cut_or_flapping(net, link))
				mark_if_bypassed(net, link);
			else if (is_blocking_verb(command))
				link->bypassed = false;
		}
}

int
verb_run(struct net *net, const struct netctl *command, struct answer *answer)
{
	verb_handler *handler = handlers[command->verb];
	unsigned int direct = 0;

	if (handler == NULL)
		handler = net->traffic->handlers[command->verb];
	if (needs_bypass_check(command))
		direct = net->traffic->count_direct(net);
	net->verbs++;
	net->verb = netctl_verb_name(command->verb);
	answer->logged = netctl_table[command->verb].flags & NETCTL_NO_REPLAY;
	mark_bypassed_links(net, command);
	handler(net, command, answer);
	mark_bypassed_links(net, command);
	if (direct > 0 && !command->shows)
		answer_result(answer, "direct=%u", direct);
	return answer->status == 0 ? 0 : -1;
}
