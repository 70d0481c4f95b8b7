/* verb: the table of what each verb does. */

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "lib/exits.h"
#include "verb.h"

/* --- verbs that are too small for a file ------------------------------- */

static void
verb_socket(struct link_net *n, const struct netctl *c, struct answer *a)
{
	if (net_socket(n, c->name) == -1)
		answer_fail(a, EX_CANTCREAT, "socket %s: %s", c->name,
		    errno == EMLINK ? "a net has at most 64 names of "
		    "sockets" : strerror(errno));
}

static void
verb_seed(struct link_net *n, const struct netctl *c, struct answer *a)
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
fail_if_bypassed(struct link_net *n, struct link *l, void *answer)
{
	(void)n;
	if (l->bypassed)
		answer_fail(answer, EX_NO, "a direct connection between %s and "
		    "%s bypassed the cut; use --hosts", l->from->name,
		    l->to->name);
}

static void
verb_assert(struct link_net *n, const struct netctl *c, struct answer *a)
{
	char why[NETCTL_ERR_MAX];

	if (condition(n, c, a, why, sizeof(why)) == 0)
		answer_fail(a, EX_NO, "%s", why);
	if (a->status == 0 && n->warned_direct &&
	    (c->what == NETCTL_EFFECT || c->what == NETCTL_BLOCKED))
		(void)pairs_each(n, c->a != NULL ? c->a : "all",
		    c->a != NULL ? c->b : "all", c->what == NETCTL_EFFECT, a,
		    fail_if_bypassed, a);
	log_note(n, "assert", "%s %s", c->rest, a->status == 0 ? "holds" :
	    a->err);
}

static void
verb_version(struct link_net *n, const struct netctl *c, struct answer *a)
{
	(void)n;
	(void)c;
	answer_result(a, "partsim %s", VERSION);
}

/* Where lines come from, a wait is dealt with before it gets here. */
static void
verb_wait(struct link_net *n, const struct netctl *c, struct answer *a)
{
	(void)n;
	(void)c;
	answer_fail(a, EX_USAGE, "wait belongs in a scenario or a connection");
}

static void
verb_quit(struct link_net *n, const struct netctl *c, struct answer *a)
{
	(void)c;
	(void)a;
	log_note(n, "quit", "quit");
	n->ctl->state = LINK_QUIT;
	n->loop.news = true;
}

/* --- the table --------------------------------------------------------- */

static const struct {
	void (*obey)(struct link_net *, const struct netctl *, struct answer *);
	bool silent;			/* it changes nothing that replays */
} verbs[NETCTL_VERBS] = {
	[NETCTL_NODE] = { verb_node, false },
	[NETCTL_LINK] = { verb_link, false },
	[NETCTL_SOCKET] = { verb_socket, false },
	[NETCTL_FRAME] = { verb_frame, false },
	[NETCTL_PEERS] = { show_peers, true },
	[NETCTL_PARTITION] = { verb_partition, false },
	[NETCTL_CUT] = { verb_fault, false },
	[NETCTL_ONEWAY] = { verb_fault, false },
	[NETCTL_ISOLATE] = { verb_fault, false },
	[NETCTL_HOLD] = { verb_fault, false },
	[NETCTL_RELEASE] = { verb_lift, false },
	[NETCTL_FLAP] = { verb_flap, false },
	[NETCTL_HEAL] = { verb_lift, false },
	[NETCTL_DELAY] = { verb_fault, false },
	[NETCTL_RATE] = { verb_fault, false },
	[NETCTL_SLICE] = { verb_fault, false },
	[NETCTL_LIMIT] = { verb_fault, false },
	[NETCTL_LOSS] = { verb_fault, false },
	[NETCTL_DUP] = { verb_fault, false },
	[NETCTL_REORDER] = { verb_fault, false },
	[NETCTL_CORRUPT] = { verb_fault, false },
	[NETCTL_CLEAR] = { verb_lift, false },
	[NETCTL_RESET] = { verb_end, false },
	[NETCTL_HALFCLOSE] = { verb_end, false },
	[NETCTL_PAUSE] = { verb_signal, true },
	[NETCTL_RESUME] = { verb_signal, true },
	[NETCTL_KILL] = { verb_signal, true },
	[NETCTL_CHAOS] = { verb_chaos, true },
	[NETCTL_LIVENESS] = { verb_liveness, false },
	[NETCTL_STOP] = { verb_stop, true },
	[NETCTL_WAIT] = { verb_wait, true },
	[NETCTL_ASSERT] = { verb_assert, true },
	[NETCTL_STATUS] = { show_status, true },
	[NETCTL_SEED] = { verb_seed, false },
	[NETCTL_LOG] = { log_show, true },
	[NETCTL_DIAGRAM] = { draw, true },
	[NETCTL_HELP] = { show_help, true },
	[NETCTL_VERSION] = { verb_version, true },
	[NETCTL_QUIT] = { verb_quit, true },
};

static bool
is_cut(enum netctl_verb verb)
{
	return verb == NETCTL_PARTITION || verb == NETCTL_CUT ||
	    verb == NETCTL_ONEWAY || verb == NETCTL_ISOLATE ||
	    verb == NETCTL_HOLD;
}

/* Would a connection past the proxy make its answer misleading? */
static bool
minds_direct(enum netctl_verb verb)
{
	return is_cut(verb) || verb == NETCTL_HEAL || verb == NETCTL_ASSERT ||
	    verb == NETCTL_STATUS;
}

/* Like the bites of a cut, its bypass counts after healing, until the next cut. */
static void
note_bypasses(struct link_net *n, enum netctl_verb verb)
{
	struct link *l;

	if (!n->warned_direct || !minds_direct(verb))
		return;
	for (size_t i = 1; i < n->nodes_cnt; i++)
		for (size_t j = 1; j < n->nodes_cnt; j++) {
			if ((l = n->links[i][j]) == NULL)
				continue;
			if (l->faults & FAULT_BLOCKS)
				l->bypassed |= l->direct > 0;
			else if (is_cut(verb))
				l->bypassed = false;
		}
}

int
verb_obey(struct link_net *n, const struct netctl *c, struct answer *a)
{
	unsigned int direct = minds_direct(c->verb) ? direct_look(n) : 0;

	n->verbs++;
	n->verb = netctl_verb_name(c->verb);
	a->logged = verbs[c->verb].silent;
	note_bypasses(n, c->verb);
	verbs[c->verb].obey(n, c, a);
	note_bypasses(n, c->verb);
	if (direct > 0 && !c->shows)
		answer_result(a, "direct=%u", direct);
	return a->status == 0 ? 0 : -1;
}
