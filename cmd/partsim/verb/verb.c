/* verb: the table of what each verb does. */

#include <inttypes.h>

#include "verb.h"
#include "lib/base/exits.h"

/* --- verbs that are too small for a file ------------------------------- */

static void
verb_seed(struct net *n, const struct netctl *c, struct answer *a)
{
	if (c->has_number) {
		n->seed = c->number;
		n->ctl->shapes = 0;
		n->ctl->chaos_step = 0;
	} else {
		a->logged = true;
	}
	answer_result(a, "seed=%" PRIu64, n->seed);
}

static void
fail_if_bypassed(struct net *n, struct link *l, void *answer)
{
	(void)n;
	if (l->bypassed)
		answer_fail(answer, EX_NO, "a direct connection between %s and "
		    "%s bypassed the cut; %s", l->from->name, l->to->name,
		    l->direct_advice);
}

static bool
is_refuted_by_bypass(const struct net *n, const struct netctl *c)
{
	if (c->what == NETCTL_EFFECT)
		return n->traffic->bypass_fails_bit;
	return c->what == NETCTL_BLOCKED;
}

static void
verb_assert(struct net *n, const struct netctl *c, struct answer *a)
{
	char why[NETCTL_ERR_MAX];

	if (condition_check(n, c, a, why, sizeof(why)) == 0)
		answer_fail(a, EX_NO, "%s", why);
	if (a->status == 0 && n->warned_direct && is_refuted_by_bypass(n, c))
		(void)for_each_link(n, c->a != NULL ? c->a : "all",
		    c->a != NULL ? c->b : "all", c->what == NETCTL_EFFECT, a,
		    fail_if_bypassed, a);
	log_note(n, "assert", "%s %s", c->rest, a->status == 0 ? "holds" :
	    a->err);
}

static void
verb_version(struct net *n, const struct netctl *c, struct answer *a)
{
	(void)n;
	(void)c;
	answer_result(a, "partsim %s", VERSION);
}

/* Where lines come from, a wait is dealt with before it gets here. */
static void
verb_wait(struct net *n, const struct netctl *c, struct answer *a)
{
	(void)n;
	(void)c;
	answer_fail(a, EX_USAGE, "wait belongs in a scenario or a connection");
}

static void
verb_quit(struct net *n, const struct netctl *c, struct answer *a)
{
	(void)c;
	(void)a;
	log_note(n, "quit", "quit");
	n->ctl->state = NET_QUIT;
	n->loop.skip_sleep = true;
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
	[NETCTL_WAIT] = verb_wait,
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
is_cut(enum netctl_verb verb)
{
	return netctl_table[verb].flags & NETCTL_CUTS;
}

/* Would a connection past the net make its answer misleading? */
static bool
minds_direct(enum netctl_verb verb)
{
	return is_cut(verb) || verb == NETCTL_HEAL || verb == NETCTL_ASSERT ||
	    verb == NETCTL_STATUS;
}

static void
mark_if_bypassed(struct net *n, struct link *l)
{
	if (l->direct == 0 || l->bypassed)
		return;
	l->bypassed = true;
	if (n->traffic->report_bypass != NULL)
		n->traffic->report_bypass(n, l);
}

/* Like the bites of a cut, its bypass counts after healing, until the next cut. */
static void
note_bypasses(struct net *n, enum netctl_verb verb)
{
	struct link *l;

	if (!minds_direct(verb))
		return;
	for (size_t i = 1; i < n->nodes_cnt; i++)
		for (size_t j = 1; j < n->nodes_cnt; j++) {
			if ((l = n->links[i][j]) == NULL)
				continue;
			if (l->faults & FAULT_BLOCKS)
				mark_if_bypassed(n, l);
			else if (is_cut(verb))
				l->bypassed = false;
		}
}

int
verb_run(struct net *n, const struct netctl *c, struct answer *a)
{
	verb_handler *handler = handlers[c->verb];
	unsigned int direct = 0;

	if (handler == NULL)
		handler = n->traffic->handlers[c->verb];
	if (minds_direct(c->verb))
		direct = n->traffic->count_direct(n);
	n->verbs++;
	n->verb = netctl_verb_name(c->verb);
	a->logged = netctl_table[c->verb].flags & NETCTL_NO_REPLAY;
	note_bypasses(n, c->verb);
	handler(n, c, a);
	note_bypasses(n, c->verb);
	if (direct > 0 && !c->shows)
		answer_result(a, "direct=%u", direct);
	return a->status == 0 ? 0 : -1;
}
