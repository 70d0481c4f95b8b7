/* condition: whether the condition of an assert or a wait holds. */

#include <inttypes.h>

#include "verb.h"
#include "lib/base/exits.h"

struct tally {
	uint64_t carried, conns, effects, links, blocked, open, missing;
	uint64_t newest;		/* fault, by the number of its verb */
};

static void
newest_one(struct net *n, struct link *l, void *arg)
{
	struct tally *t = arg;

	(void)n;
	if (l->faulted > t->newest)
		t->newest = l->faulted;
}

/* It looks at files, which a wait must not do in every turn. */
static void
state_one(struct net *n, struct link *l, void *arg)
{
	struct tally *t = arg;
	struct link_health health = n->traffic->examine_link(n, l);

	t->links++;
	t->blocked += link_is_blocked(n, l) ? 1 : 0;
	t->open += health.open ? 1 : 0;
	t->missing += health.missing;
}

static void
tally_one(struct net *n, struct link *l, void *arg)
{
	struct tally *t = arg;

	(void)n;
	t->carried += l->carried;
	t->conns += l->calls;
	t->effects += fault_sum_effects(l, t->newest);
}

static int
all_effective(const struct net *n, char *why, size_t why_len)
{
	bool any = false;

	for (int k = 0; k < FAULT_KINDS; k++) {
		if (!n->fault_ever[k])
			continue;
		any = true;
		if (n->fault_effects[k] == 0) {
			(void)snprintf(why, why_len, "%s touched nothing",
			    fault_names[k]);
			return 0;
		}
	}
	if (!any)
		(void)snprintf(why, why_len, "no fault was ever set");
	return any;
}

static int
all_listen(struct net *n, const struct netctl *c, struct answer *a, char *why,
    size_t why_len)
{
	bool named[NETCTL_NODES_MAX + 1];
	int port = (int)c->number, holds = 1;

	if (node_set_parse(n, c->a, named, a) == -1)
		return -1;
	for (size_t i = 0; holds == 1 && i < n->nodes_cnt; i++) {
		if (!named[i])
			continue;
		holds = n->traffic->find_port(n, n->nodes[i], port, a);
		(void)snprintf(why, why_len,
		    "%s does not listen on TCP port %d", n->nodes[i]->name,
		    port);
	}
	/* An assertion asks only about the present. */
	if (c->verb == NETCTL_ASSERT && a->status == EX_UNAVAILABLE)
		return 0;
	return holds;
}

int
condition_check(struct net *n, const struct netctl *c, struct answer *a,
    char *why, size_t why_len)
{
	struct tally t = { 0 };
	bool state = c->what == NETCTL_BLOCKED || c->what == NETCTL_OPEN;
	char missing[48] = "";

	if (c->what == NETCTL_PORT)
		return all_listen(n, c, a, why, why_len);
	if (c->what == NETCTL_IDLE && n->ctl->chaos.failed) {
		answer_fail(a, EX_UNAVAILABLE, "%s",
		    chaos_explain_failure(&n->ctl->chaos));
		return -1;
	}
	if (c->what == NETCTL_IDLE) {
		(void)snprintf(why, why_len, "%zu lines are scheduled%s",
		    n->ctl->scheds_cnt,
		    n->ctl->chaos.running ? ", and chaos goes on" : "");
		return n->ctl->scheds_cnt == 0 && !n->ctl->chaos.running;
	}
	if (c->what == NETCTL_EFFECT && c->a == NULL)
		return all_effective(n, why, why_len);
	if (c->what == NETCTL_EFFECT &&
	    for_each_link(n, c->a, c->b, true, a, newest_one, &t) == -1)
		return -1;
	if (for_each_link(n, c->a, c->b, c->what == NETCTL_EFFECT, a,
	    state ? state_one : tally_one, &t) == -1)
		return -1;
	if (t.missing > 0)
		(void)snprintf(missing, sizeof(missing), "; missing sockets: %"
		    PRIu64, t.missing);
	switch (c->what) {
	case NETCTL_EFFECT:
		(void)snprintf(why, why_len, "nothing between %s and %s was "
		    "touched", c->a, c->b);
		return t.effects > 0;
	case NETCTL_BLOCKED:
		(void)snprintf(why, why_len, "%" PRIu64 " of %" PRIu64
		    " links from %s to %s are open%s", t.links - t.blocked,
		    t.links, c->a, c->b, t.open + t.blocked == t.links ? "" :
		    " to some connections");
		return t.blocked == t.links;
	case NETCTL_OPEN:
		(void)snprintf(why, why_len, "%" PRIu64 " of %" PRIu64
		    " links from %s to %s are blocked%s%s", t.links - t.open,
		    t.links, c->a, c->b, t.open + t.blocked == t.links ? "" :
		    " for some connections", missing);
		return t.open == t.links;
	case NETCTL_CARRIED:
		(void)snprintf(why, why_len, "%s to %s carried %" PRIu64
		    " bytes, not %" PRIu64, c->a, c->b, t.carried, c->number);
		return t.carried >= c->number;
	default:
		(void)snprintf(why, why_len, "%s to %s: %" PRIu64
		    " connections, not %" PRIu64, c->a, c->b, t.conns,
		    c->number);
		return t.conns == c->number;
	}
}
