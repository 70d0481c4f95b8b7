/* set_fault: faults are set and lifted, on the links that a line names. */

#include <inttypes.h>
#include <signal.h>

#include "verb.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/netctl/fault_change.h"

struct setting {
	unsigned int kinds;		/* to lift */
	const struct netctl *c;
	struct fault_hits hits;
	int64_t rtt_ns;
	const struct link *unframed;
};

static void
set_one(struct net *n, struct link *l, void *arg)
{
	struct setting *s = arg;
	struct netctl_change change = netctl_link_change(s->c, l->from->name,
	    l->to->name);
	uint64_t links = s->hits.links;

	for (enum fault_kind kind = 0; kind < FAULT_KINDS; kind++) {
		if (!(change.begins & FAULT_BIT(kind)))
			continue;
		if (!fault_matches(n, &l->fault[kind], s->c))
			fault_begin(n, l, kind);
		l->faulted = n->verbs;
		fault_set(n, l, kind, s->c, &s->hits);
	}
	/* A link between two isolated nodes has two faults, but counts once. */
	s->hits.links = links + 1;
}

static void
lift_one(struct net *n, struct link *l, void *arg)
{
	struct setting *s = arg;

	if (s->kinds & FAULT_BIT(FAULT_FLAP))
		flap_stop(n, l);
	fault_lift(n, l, s->kinds, &s->hits);
}

static int64_t
mean_delay(const struct link *l)
{
	const struct fault *f;
	int64_t sum = 0;

	for (int k = FAULT_DELAY; k <= FAULT_CHAOS_DELAY; k++) {
		f = &l->fault[k];
		if (f->on)
			sum += f->time_ns + (f->dist == NETCTL_EXP ||
			    f->dist == NETCTL_PARETO ? f->time2_ns : 0);
	}
	return sum;
}

static void
rtt_one(struct net *n, struct link *l, void *arg)
{
	struct setting *s = arg;
	const struct link *back = n->links[l->to->index][l->from->index];
	int64_t rtt = mean_delay(l) + (back != NULL ? mean_delay(back) : 0);

	if (rtt > s->rtt_ns)
		s->rtt_ns = rtt;
}

static void
framed_one(struct net *n, struct link *l, void *arg)
{
	struct setting *s = arg;

	(void)n;
	if (l->frame == NETCTL_RAW)
		s->unframed = l;
}

/* No framing is suggested, because a wrong one stops the traffic. */
static void
refuse_unframed(const struct netctl *c, const struct link *l, struct answer *a)
{
	const char *with_hosts = "; otherwise " NETCTL_HOSTS_ADVICE;

	if (netctl_table[c->verb].flags & NETCTL_NEEDS_PROXY)
		with_hosts = "";
	answer_fail(a, EX_CONFIG, "%s %s %s: no framing is declared; if the "
	    "protocol is one in partsim frame -h, declare it%s", c->words[0],
	    l->from->name, l->to->name, with_hosts);
}

void
verb_fault(struct net *n, const struct netctl *c, struct answer *a)
{
	struct setting s = { .c = c };
	unsigned int kinds = netctl_change(c).begins;
	bool both = c->verb != NETCTL_ONEWAY && !c->oneway;
	const char *b = c->verb == NETCTL_ISOLATE ? "all" : c->b;
	char text[24];

	if ((kinds & FAULT_FRAMED) && n->traffic->needs_framing) {
		if (for_each_link(n, c->a, b, both, a, framed_one, &s) == -1)
			return;
		if (s.unframed != NULL) {
			refuse_unframed(c, s.unframed, a);
			return;
		}
	}
	if (for_each_link(n, c->a, b, both, a, set_one, &s) == -1)
		return;
	answer_add_hits(a, &s.hits);
	if (kinds & FAULT_DELAYS) {
		(void)for_each_link(n, c->a, b, both, a, rtt_one, &s);
		answer_result(a, "rtt=%s", num_format_duration(s.rtt_ns, text,
		    sizeof(text)));
	} else if (kinds & FAULT_RATES) {
		answer_result(a, "rate=%" PRIu64 "B/s", c->number);
	}
}

void
verb_lift(struct net *n, const struct netctl *c, struct answer *a)
{
	struct setting s = { .kinds = netctl_change(c).ends };

	if (c->a == NULL) {
		if (s.kinds == FAULT_BLOCKS)
			chaos_stop(n, NULL);
		for (size_t i = 0; i < n->nodes_cnt; i++)
			for (size_t j = 0; j < n->nodes_cnt; j++)
				if (n->links[i][j] != NULL)
					lift_one(n, n->links[i][j], &s);
	} else if (for_each_link(n, c->a, c->b, true, a, lift_one, &s) == -1) {
		return;
	}
	answer_add_hits(a, &s.hits);
}

void
verb_liveness(struct net *n, const struct netctl *c, struct answer *a)
{
	struct setting s = { .kinds = netctl_change(c).ends };
	bool in[NETCTL_NODES_MAX + 1];
	struct answer ignored = { 0 };

	if (node_set_parse(n, c->a, in, a) == -1)
		return;
	chaos_abandon(n);
	for (size_t i = 0; i < n->nodes_cnt; i++) {
		for (size_t j = 0; j < n->nodes_cnt; j++) {
			if (n->links[i][j] == NULL)
				continue;
			flap_stop(n, n->links[i][j]);
			if (in[i] && in[j])
				lift_one(n, n->links[i][j], &s);
		}
		if (in[i]) {
			(void)node_signal(n, n->nodes[i], SIGCONT, &ignored);
			chaos_revive(n, n->nodes[i]);
		}
	}
	answer_add_hits(a, &s.hits);
}
