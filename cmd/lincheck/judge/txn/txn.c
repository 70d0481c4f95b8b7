/*
 * txn: define the isolation levels, and decide which of them a history keeps.
 *
 * One pass finds the components of the graph with all edges.  Every cycle that
 * a level forbids lies within one, so all further work is confined to them.
 * The proof comes from the weakest level that fails, because that names the
 * most serious anomaly in the history.
 */

#include "txn.h"

#include <errno.h>
#include <stdlib.h>

#include "explain.h"
#include "graph.h"

/* Once a cycle is found, this many more edges are tried for a shorter one. */
#define SHORTEN_MAX	10000000

#define WW		BIT(EDGE_WW)
#define WR		BIT(EDGE_WR)
#define PROCESS		BIT(EDGE_PROCESS)
#define TIME		BIT(EDGE_TIME)

static const struct level {
	const char *name;
	/* The BIT() of each level directly below this one. */
	unsigned int implies;
	/* The level allows this flaw, and all milder ones. */
	enum flaw_kind allows;
	/*
	 * The level forbids cycles that consist of the kinds in "edges", and of
	 * as many rw edges as the rule "rw" permits.
	 */
	unsigned int edges;
	enum rw_rule rw;
	/* A read must see every transaction that reaches it by these edges. */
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

/* These levels are neither weaker nor stronger than serializable. */
#define INCOMPARABLE_LEVELS (BIT(TXN_CAUSAL) | BIT(TXN_SESSION_SNAPSHOT) | \
	BIT(TXN_STRONG_SNAPSHOT))

struct judging {
	struct lists lists;
	struct graph *graph;
	/*
	 * The strongly connected components of the graph that has all ww, wr
	 * and rw edges, and the kinds of edge in "orders".
	 */
	uint32_t *components;
	unsigned int orders;		/* A combination of PROCESS and TIME. */
	/* There is one verdict for each level. */
	enum finding_verdict *verdicts;
	/* The reason why the most recent level could not be decided. */
	const char *reason;
	struct path cycle;
};

const char *
txn_level_name(enum txn_level level)
{
	return levels[level].name;
}

static bool
level_implies(int strong, int weak)
{
	for (int i = 0; i < TXN_LEVELS; i++)
		if ((levels[strong].implies & BIT(i)) != 0 &&
		    level_implies(i, weak))
			return true;
	return strong == weak;
}

/* Return the worst flaw found that the level forbids, or FLAWS if none. */
static enum flaw_kind
find_forbidden_read_anomaly(const struct judging *judging, int level)
{
	for (enum flaw_kind i = 0; i < levels[level].allows; i++)
		if (judging->lists.flaws[i].found)
			return i;
	return FLAWS;
}

static bool
has_cycle(const struct judging *judging, const uint32_t *components)
{
	for (uint32_t i = 0; i < judging->lists.history->cnt; i++)
		if (graph_in_cycle(components, i))
			return true;
	return false;
}

/*
 * Compute the components for a level's edges.  With fewer edges than last time,
 * only the previous components need to be split.
 */
static int
update_components(struct judging *judging, unsigned int edges)
{
	unsigned int orders = (edges & TIME) != 0 ? TIME | PROCESS :
	    edges & PROCESS;
	struct walk walk = { .edges = WW | WR | orders, .rw = RW_ALWAYS,
	    .within = orders < judging->orders ? judging->components : NULL };
	uint32_t *components;

	if (judging->components != NULL && orders == judging->orders)
		return 0;
	components = graph_find_components(judging->graph, &walk);
	if (components == NULL)
		return -1;
	free(judging->components);
	judging->components = components;
	judging->orders = orders;
	return 0;
}

/*
 * Look for a cycle from each transaction that may be in one.  Return 1 if one
 * is found, 0 if not, and -1 on error.
 */
static int
find_cycle(struct judging *judging, struct walk walk, bool shortest)
{
	const uint32_t *suspects = walk.rw == RW_FIRST ?
	    walk.within : walk.ranks;
	uint64_t until = UINT64_MAX;
	int found = 0, rc;

	for (uint32_t i = 0; i < judging->lists.history->cnt &&
	    graph_count_tried_edges(judging->graph) < until; i++) {
		if (!graph_in_cycle(suspects, i) ||
		    (rc = graph_find_path(judging->graph, &walk, i, i,
		    &judging->cycle)) == 0)
			continue;
		if (rc == -1 || !shortest || judging->cycle.cnt == 2)
			return rc;
		if (!found)
			until = graph_count_tried_edges(judging->graph) +
			    SHORTEN_MAX;
		found = 1;
		walk.edges_max = judging->cycle.cnt - 1;
	}
	return found;
}

/*
 * Return 1 if there is a cycle that the level forbids, 0 if not, and -1 on
 * error.  With want_cycle, store a short one in judging->cycle.
 */
static int
find_forbidden_cycle(struct judging *judging, int level, bool want_cycle)
{
	const struct level *rules = &levels[level];
	struct walk walk = { .edges = rules->edges, .rw = rules->rw }, stale;
	uint32_t *ranks;
	int rc;

	if (update_components(judging, rules->edges) == -1)
		return -1;
	rc = has_cycle(judging, judging->components);
	if (rc == 0 || (rules->rw == RW_ALWAYS && !want_cycle))
		return rc;
	walk.within = judging->components;
	walk.ranks = ranks = graph_find_components(judging->graph, &walk);
	if (ranks == NULL)
		return -1;
	rc = want_cycle ?
	    find_cycle(judging, walk, true) : has_cycle(judging, ranks);
	/* These cycles show a read that lacks an append which it must see. */
	stale = (struct walk){
		.edges = rules->sees,
		.rw = RW_FIRST,
		.within = walk.within,
		.ranks = ranks,
		.edges_max = level <= TXN_READ_ATOMIC ? 2 : 0,
		.monotonic = level == TXN_MONOTONIC,
	};
	if (rc == 0 && rules->sees != 0)
		rc = find_cycle(judging, stale, want_cycle);
	free(ranks);
	walk.ranks = NULL;
	if (level == TXN_PARALLEL_SNAPSHOT)
		walk.rw = RW_ONCE;
	if (rc == 0 && (walk.rw == RW_ONCE || walk.rw == RW_APART))
		rc = txn_find_unread_conflict(judging->graph, &judging->lists,
		    &walk, &judging->cycle);
	return rc;
}

/* Return why the graph may lack edges that the level needs, or NULL. */
static const char *
explain_missing_edges(const struct judging *judging, int level)
{
	const struct op_history *history = judging->lists.history;

	if (judging->lists.flaws[FLAW_DIVERGED].found ||
	    judging->lists.flaws[FLAW_SWAPPED].found)
		return "the reads of a list agree on no order of its appends";
	if ((levels[level].edges & PROCESS) != 0)
		for (size_t i = 0; i < history->cnt; i++)
			if (history->ops[i].proc == OP_NIL)
				return "operations without a process have no "
				    "order of their own";
	return NULL;
}

/* Judge one level, and pass the verdict on to those that follow from it. */
static int
judge_isolation_level(struct judging *judging, int level)
{
	int rc = find_forbidden_read_anomaly(judging, level) != FLAWS ?
	    1 : find_forbidden_cycle(judging, level, false);

	if (rc == -1) {
		judging->reason = errno == ETIMEDOUT ? "time limit (-W) hit" :
		    "too many appends were never read: end the history with a "
		    "read of every key";
		return errno == ETIMEDOUT || errno == E2BIG ? 0 : -1;
	}
	if (rc == 0 &&
	    (judging->reason = explain_missing_edges(judging, level)) != NULL)
		return 0;
	for (int i = 0; i < TXN_LEVELS; i++)
		if (rc == 0 && level_implies(level, i))
			judging->verdicts[i] = FINDING_YES;
		else if (rc != 0 && level_implies(i, level))
			judging->verdicts[i] = FINDING_NO;
	return 0;
}

static int
prove_violation(struct judging *judging, struct txn_conf *conf,
    struct finding *finding)
{
	enum flaw_kind flaw;
	int level = 0, rc = 0;

	for (int i = TXN_LEVELS; i-- > 0;)
		if (judging->verdicts[i] == FINDING_UNKNOWN &&
		    judge_isolation_level(judging, i) == -1)
			return -1;
	while (judging->verdicts[level] != FINDING_NO ||
	    !level_implies((int)conf->level, level))
		level++;
	flaw = find_forbidden_read_anomaly(judging, level);
	/* Lift the deadline: this search has already found a cycle once. */
	if (flaw == FLAWS)
		conf->deadline.ns = INT64_MAX;
	/*
	 * For an internal flaw, prefer a cycle: it shows who changed the list.
	 */
	if (flaw >= FLAW_INTERNAL)
		rc = find_forbidden_cycle(judging, level, true);
	if (rc == 1)
		txn_explain_cycle(&judging->lists, &judging->cycle, finding);
	else if (flaw != FLAWS)
		txn_explain_bad_read(&judging->lists, flaw, finding);
	else
		return -1;
	return finding_fail_if_out_of_memory(finding);
}

static int
compare_in_serial_order(const void *a, const void *b, void *components)
{
	const uint32_t *x = a, *y = b, *rank = components;

	return op_compare_ids(&rank[*y], &rank[*x]);
}

/* Without a cycle, the components are a serial order. */
static int
build_serial_order(struct judging *judging, struct finding *finding)
{
	finding->order =
	    calloc(judging->lists.history->cnt, sizeof(*finding->order));
	if (finding->order == NULL)
		return -1;
	for (uint32_t i = 0; i < judging->lists.history->cnt; i++)
		if (judging->lists.committed[i])
			finding->order[finding->order_cnt++] = i;
	qsort_r(finding->order, finding->order_cnt, sizeof(*finding->order),
	    compare_in_serial_order, judging->components);
	return 0;
}

/* A level without real time holds even if the store drops whole commits. */
static int
record_caveats_of_pass(const struct judging *judging,
    const struct txn_conf *conf, struct finding *finding)
{
	if (!lists_were_written(&judging->lists))
		finding->no_evidence = "no append was acknowledged or seen";
	if ((levels[conf->level].edges & TIME) != 0 || !conf->want_proof)
		return 0;
	return lists_count_missing(&judging->lists, &finding->missing_appends);
}

static int
judge_transactions(struct judging *judging, struct txn_conf *conf,
    struct finding *finding)
{
	if (lists_parse(&judging->lists, finding) == -1 ||
	    lists_order_appends(&judging->lists, finding) == -1)
		return -1;
	if (judging->lists.reads_cnt == 0) {
		finding->reason = "no completed read: nothing to check";
		return 0;
	}
	judging->graph = graph_open(&judging->lists);
	if (judging->graph == NULL ||
	    judge_isolation_level(judging, (int)conf->level) == -1)
		return -1;
	finding->verdict = judging->verdicts[conf->level];
	finding->reason = judging->reason;
	if (finding->verdict == FINDING_YES &&
	    record_caveats_of_pass(judging, conf, finding) == -1)
		return -1;
	if (finding->verdict == FINDING_YES && conf->want_order &&
	    levels[conf->level].rw == RW_ALWAYS)
		return build_serial_order(judging, finding);
	return finding->verdict == FINDING_NO && conf->want_proof ?
	    prove_violation(judging, conf, finding) : 0;
}

int
txn_judge(struct op_history *history, const struct txn_conf *conf,
    struct txn_levels *all, struct finding *finding)
{
	struct txn_conf own = *conf;
	struct judging judging =
	    { .lists = { .history = history, .conf = &own } };
	int rc;

	*all = (struct txn_levels){ 0 };
	judging.verdicts = all->of;
	*finding =
	    (struct finding){ .history = history, .model = "list-append" };
	rc = judge_transactions(&judging, &own, finding);
	for (int i = 0; i < TXN_LEVELS; i++) {
		if ((INCOMPARABLE_LEVELS & BIT(i)) != 0)
			continue;
		if (all->of[i] == FINDING_YES)
			all->strongest = levels[i].name;
		all->open |= all->of[i] == FINDING_UNKNOWN;
	}
	free(judging.components);
	free(judging.cycle.edges);
	graph_close(judging.graph);
	lists_release(&judging.lists);
	return rc;
}
