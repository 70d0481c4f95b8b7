/*
 * txn: the levels, and which of them a history keeps.
 *
 * One pass finds the components of the graph with all edges.  Every cycle that
 * a level forbids lies within one, so all further work is confined to them.
 * The proof comes from the weakest level that fails, because that makes the name
 * of the anomaly as grave as the history allows.
 */

#include "txn.h"

#include <errno.h>
#include <stdlib.h>

#include "explain.h"
#include "graph.h"

#define SHORTEN_MAX	10000000	/* edges tried for a shorter cycle */

#define WW		BIT(EDGE_WW)
#define WR		BIT(EDGE_WR)
#define PROCESS		BIT(EDGE_PROCESS)
#define TIME		BIT(EDGE_TIME)

static const struct level {
	const char *name;
	unsigned int implies;		/* BIT() of the levels right below */
	enum flaw_kind allows;		/* this flaw and the milder ones */
	unsigned int edges;		/* no cycle of these, */
	enum rw_rule rw;		/* with rw edges by this rule */
	/* a read lacks nothing that reaches it by these */
	unsigned int sees;
} levels[TXN_LEVELS] = {
	[TXN_READ_UNCOMMITTED] = { "read-uncommitted",
	    0, FLAW_ABORTED, WW, RW_NEVER, 0 },
	[TXN_READ_COMMITTED] = { "read-committed",
	    BIT(TXN_READ_UNCOMMITTED), FLAW_INTERNAL, WW | WR, RW_NEVER, 0 },
	[TXN_MONOTONIC] = { "monotonic-atomic-view",
	    BIT(TXN_READ_COMMITTED), FLAW_INTERNAL, WW | WR, RW_NEVER, WR },
	[TXN_READ_ATOMIC] = { "read-atomic",
	    BIT(TXN_MONOTONIC), FLAWS, WW | WR, RW_NEVER, WR },
	[TXN_PARALLEL_SNAPSHOT] = { "parallel-snapshot-isolation",
	    BIT(TXN_READ_ATOMIC), FLAWS, WW | WR, RW_NEVER, WW | WR },
	[TXN_SNAPSHOT] = { "snapshot-isolation",
	    BIT(TXN_PARALLEL_SNAPSHOT), FLAWS, WW | WR, RW_APART, 0 },
	[TXN_SERIAL] = { "serializable",
	    BIT(TXN_SNAPSHOT), FLAWS, WW | WR, RW_ALWAYS, 0 },
	[TXN_CAUSAL] = { "causal", BIT(TXN_READ_ATOMIC),
	    FLAWS, WW | WR | PROCESS, RW_NEVER, WR | PROCESS },
	[TXN_SESSION_SNAPSHOT] = { "strong-session-snapshot-isolation",
	    BIT(TXN_SNAPSHOT) | BIT(TXN_CAUSAL),
	    FLAWS, WW | WR | PROCESS, RW_APART, 0 },
	[TXN_SESSION_SERIAL] = { "strong-session-serializable",
	    BIT(TXN_SERIAL) | BIT(TXN_SESSION_SNAPSHOT),
	    FLAWS, WW | WR | PROCESS, RW_ALWAYS, 0 },
	[TXN_STRONG_SNAPSHOT] = { "strong-snapshot-isolation",
	    BIT(TXN_SESSION_SNAPSHOT), FLAWS, WW | WR | TIME, RW_APART, 0 },
	[TXN_STRICT] = { "strict-serializable",
	    BIT(TXN_SESSION_SERIAL) | BIT(TXN_STRONG_SNAPSHOT),
	    FLAWS, WW | WR | TIME, RW_ALWAYS, 0 },
};

/* These are neither weaker nor stronger than serializable. */
#define ASIDE		(BIT(TXN_CAUSAL) | BIT(TXN_SESSION_SNAPSHOT) | \
	BIT(TXN_STRONG_SNAPSHOT))

struct judging {
	struct lists l;
	struct graph *g;
	uint32_t *components;		/* with all dependencies, */
	unsigned int orders;		/* and with these of PROCESS and TIME */
	enum finding_verdict *of;	/* by level */
	const char *reason;		/* of the last level left open */
	struct path cycle;
};

const char *
txn_level_name(enum txn_level level)
{
	return levels[level].name;
}

static bool
implies(int strong, int weak)
{
	for (int i = 0; i < TXN_LEVELS; i++)
		if ((levels[strong].implies & BIT(i)) != 0 && implies(i, weak))
			return true;
	return strong == weak;
}

/* The gravest flaw that the level forbids, or FLAWS. */
static enum flaw_kind
flaw_of(const struct judging *j, int level)
{
	for (enum flaw_kind i = 0; i < levels[level].allows; i++)
		if (j->l.flaws[i].found)
			return i;
	return FLAWS;
}

static bool
has_cycle(const struct judging *j, const uint32_t *components)
{
	for (uint32_t i = 0; i < j->l.h->cnt; i++)
		if (graph_in_cycle(components, i))
			return true;
	return false;
}

/* Get the components for a level; with fewer edges, by splitting the last. */
static int
narrow(struct judging *j, unsigned int edges)
{
	unsigned int orders = (edges & TIME) != 0 ? TIME | PROCESS :
	    edges & PROCESS;
	struct walk w = { .edges = WW | WR | orders, .rw = RW_ALWAYS,
	    .within = orders < j->orders ? j->components : NULL };
	uint32_t *components;

	if (j->components != NULL && orders == j->orders)
		return 0;
	components = graph_components(j->g, &w);
	if (components == NULL)
		return -1;
	free(j->components);
	j->components = components;
	j->orders = orders;
	return 0;
}

/* Look for a cycle from each transaction that may have one: 1, 0, -1. */
static int
find_cycle(struct judging *j, struct walk w, bool shortest)
{
	const uint32_t *suspects = w.rw == RW_FIRST ? w.within : w.ranks;
	uint64_t until = UINT64_MAX;
	int found = 0, rc;

	for (uint32_t i = 0; i < j->l.h->cnt && graph_work(j->g) < until; i++) {
		if (!graph_in_cycle(suspects, i) ||
		    (rc = graph_path(j->g, &w, i, i, &j->cycle)) == 0)
			continue;
		if (rc == -1 || !shortest || j->cycle.cnt == 2)
			return rc;
		if (!found)
			until = graph_work(j->g) + SHORTEN_MAX;
		found = 1;
		w.edges_max = j->cycle.cnt - 1;
	}
	return found;
}

/* Is there a cycle that the level forbids?  1, 0, -1.  prove: fill j->cycle. */
static int
forbidden_cycle(struct judging *j, int level, bool prove)
{
	const struct level *is = &levels[level];
	struct walk w = { .edges = is->edges, .rw = is->rw }, stale;
	uint32_t *ranks;
	int rc;

	if (narrow(j, is->edges) == -1)
		return -1;
	rc = has_cycle(j, j->components);
	if (rc == 0 || (is->rw == RW_ALWAYS && !prove))
		return rc;
	w.within = j->components;
	w.ranks = ranks = graph_components(j->g, &w);
	if (ranks == NULL)
		return -1;
	rc = prove ? find_cycle(j, w, true) : has_cycle(j, ranks);
	stale = (struct walk){ is->sees, RW_FIRST, w.within, ranks,
	    level <= TXN_READ_ATOMIC ? 2 : 0, level == TXN_MONOTONIC };
	if (rc == 0 && is->sees != 0)
		rc = find_cycle(j, stale, prove);
	free(ranks);
	w.ranks = NULL;
	if (level == TXN_PARALLEL_SNAPSHOT)
		w.rw = RW_ONCE;
	if (rc == 0 && (w.rw == RW_ONCE || w.rw == RW_APART))
		rc = unread_conflict(j->g, &j->l, &w, &j->cycle);
	return rc;
}

/* Why the graph may lack edges that the level needs, or NULL. */
static const char *
incomplete(const struct judging *j, int level)
{
	const struct op_history *h = j->l.h;

	if (j->l.flaws[FLAW_DIVERGED].found || j->l.flaws[FLAW_SWAPPED].found)
		return "the reads of a list agree on no order of its appends";
	if ((levels[level].edges & PROCESS) != 0)
		for (size_t i = 0; i < h->cnt; i++)
			if (h->ops[i].proc == OP_NIL)
				return "operations without a process have no "
				    "order of their own";
	return NULL;
}

/* Judge one level, and pass the verdict on to those that follow from it. */
static int
decide(struct judging *j, int level)
{
	int rc = flaw_of(j, level) != FLAWS ? 1 :
	    forbidden_cycle(j, level, false);

	if (rc == -1) {
		j->reason = errno == ETIMEDOUT ? "time limit (-W) hit" :
		    "too many appends were never read: end the history with a "
		    "read of every key";
		return errno == ETIMEDOUT || errno == E2BIG ? 0 : -1;
	}
	if (rc == 0 && (j->reason = incomplete(j, level)) != NULL)
		return 0;
	for (int i = 0; i < TXN_LEVELS; i++)
		if (rc == 0 ? implies(level, i) : implies(i, level))
			j->of[i] = rc == 0 ? FINDING_YES : FINDING_NO;
	return 0;
}

static int
prove(struct judging *j, struct txn_conf *conf, struct finding *f)
{
	enum flaw_kind flaw;
	int level = 0, rc = 0;

	for (int i = TXN_LEVELS; i-- > 0;)
		if (j->of[i] == FINDING_UNKNOWN && decide(j, i) == -1)
			return -1;
	while (j->of[level] != FINDING_NO || !implies((int)conf->level, level))
		level++;
	flaw = flaw_of(j, level);
	/* The search that refuted the level is known to end. */
	if (flaw == FLAWS)
		conf->deadline.ns = INT64_MAX;
	/* A cycle also shows who changed the list under a transaction. */
	if (flaw >= FLAW_INTERNAL)
		rc = forbidden_cycle(j, level, true);
	if (rc == 1)
		words_cycle(&j->l, &j->cycle, f);
	else if (flaw != FLAWS)
		words_flaw(&j->l, flaw, f);
	else
		return -1;
	return finding_status(f);
}

static int
by_rank(const void *a, const void *b, void *components)
{
	const uint32_t *x = a, *y = b, *rank = components;

	return op_by_id(&rank[*y], &rank[*x]);
}

/* Without a cycle, the components are a serial order. */
static int
serial_order(struct judging *j, struct finding *f)
{
	f->order = calloc(j->l.h->cnt, sizeof(*f->order));
	if (f->order == NULL)
		return -1;
	for (uint32_t i = 0; i < j->l.h->cnt; i++)
		if (j->l.committed[i])
			f->order[f->order_cnt++] = i;
	qsort_r(f->order, f->order_cnt, sizeof(*f->order), by_rank,
	    j->components);
	return 0;
}

/* A level without real time holds even if the store drops whole commits. */
static int
weigh_evidence(const struct judging *j, const struct txn_conf *conf,
    struct finding *f)
{
	if (!lists_were_written(&j->l))
		f->no_evidence = "no append was acknowledged or seen";
	if ((levels[conf->level].edges & TIME) != 0 || !conf->want_proof)
		return 0;
	return lists_count_missing(&j->l, &f->missing_appends);
}

static int
judge(struct judging *j, struct txn_conf *conf, struct finding *f)
{
	if (lists_parse(&j->l, f) == -1 || lists_order(&j->l, f) == -1)
		return -1;
	if (j->l.reads_cnt == 0) {
		f->reason = "no completed read: nothing to check";
		return 0;
	}
	j->g = graph_open(&j->l);
	if (j->g == NULL || decide(j, (int)conf->level) == -1)
		return -1;
	f->verdict = j->of[conf->level];
	f->reason = j->reason;
	if (f->verdict == FINDING_YES && weigh_evidence(j, conf, f) == -1)
		return -1;
	if (f->verdict == FINDING_YES && conf->want_order &&
	    levels[conf->level].rw == RW_ALWAYS)
		return serial_order(j, f);
	return f->verdict == FINDING_NO && conf->want_proof ?
	    prove(j, conf, f) : 0;
}

int
txn_judge(struct op_history *h, const struct txn_conf *conf,
    struct txn_levels *all, struct finding *f)
{
	struct txn_conf own = *conf;
	struct judging j = { .l = { .h = h, .conf = &own } };
	int rc;

	*all = (struct txn_levels){ 0 };
	j.of = all->of;
	*f = (struct finding){ .h = h, .model = "list-append" };
	rc = judge(&j, &own, f);
	for (int i = 0; i < TXN_LEVELS; i++) {
		if ((ASIDE & BIT(i)) != 0)
			continue;
		if (all->of[i] == FINDING_YES)
			all->strongest = levels[i].name;
		all->open |= all->of[i] == FINDING_UNKNOWN;
	}
	free(j.components);
	free(j.cycle.edges);
	graph_close(j.g);
	lists_release(&j.l);
	return rc;
}
