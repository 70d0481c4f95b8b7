/*
 * order_unread_appends: look for an order of the appends that nobody read.
 *
 * Under snapshot isolation one of two writers of a key must see the other, even
 * if no read shows which.  Writers in different components can follow the order
 * of the components, so only pairs within one matter.  Most of those have just
 * one order that closes no cycle; the rest is tried by backtracking.
 */

#include <errno.h>
#include <stdlib.h>

#include "graph.h"
#include "lib/base/array.h"

#define PAIRS_MAX	(1U << 20)

struct writer {
	uint32_t component, key, step;
};

struct pair {
	uint32_t step[2];
	int tried;		/* How many of the two orders were tried. */
};

struct solver {
	struct graph *graph;
	const struct lists *lists;
	const struct walk *walk;
	struct path *cycle;		/* The cycle that was found last. */
	/* The pairs of appends to one key, within the current component. */
	struct pair *pairs;
	size_t cnt, cap;
	/* This many pairs, at the front, have only one possible order. */
	size_t forced;
};

/*
 * Return 1 if putting this append of the pair first closes a cycle, 0 if it
 * does not, and -1 on error.
 */
static int
would_close_cycle(struct solver *solver, const struct pair *pair, int first)
{
	uint32_t earlier = pair->step[first], later = pair->step[1 - first];
	int rc = graph_find_path(solver->graph, solver->walk,
	    solver->lists->steps[later].txn, solver->lists->steps[earlier].txn,
	    solver->cycle);

	if (rc == 1)
		solver->cycle->edges[solver->cycle->cnt++] =
		    (struct edge){ EDGE_WW, solver->lists->steps[earlier].txn,
		    earlier, later };
	return rc;
}

/*
 * Fix the order of each pair that has only one order without a cycle.  Return 1
 * if some pair has none, 0 otherwise, and -1 on error.
 */
static int
assume_forced_orders(struct solver *solver)
{
	for (size_t i = solver->forced; i < solver->cnt; i++) {
		struct pair pair = solver->pairs[i];
		int forward_fails = would_close_cycle(solver, &pair, 0),
		    reverse_fails = forward_fails == -1 ?
		    -1 : would_close_cycle(solver, &pair, 1);

		if (reverse_fails == -1 || forward_fails + reverse_fails == 2)
			return reverse_fails;
		if (forward_fails + reverse_fails == 0)
			continue;
		if (graph_assume_edge(solver->graph, pair.step[forward_fails],
		    pair.step[reverse_fails]) == -1)
			return -1;
		solver->pairs[i] = solver->pairs[solver->forced];
		solver->pairs[solver->forced++] = pair;
	}
	return 0;
}

/*
 * Return 1 if every order of the pairs closes a cycle, 0 if not, -1 on error.
 */
static int
search_acyclic_pair_order(struct solver *solver)
{
	size_t i;
	int rc;

	do {
		i = solver->forced;
		rc = assume_forced_orders(solver);
	} while (rc == 0 && solver->forced > i);
	if (rc != 0)
		return rc;
	while (rc != -1 && i < solver->cnt) {
		struct pair *pair = &solver->pairs[i];
		int first = pair->tried++;

		if (first == 2) {
			if (i == solver->forced)
				return 1;
			pair->tried = 0;
			graph_drop_assumed_edges(solver->graph, --i);
		} else if ((rc = would_close_cycle(solver, pair, first)) == 0) {
			rc = graph_assume_edge(solver->graph, pair->step[first],
			    pair->step[1 - first]);
			i++;
		}
	}
	return rc;
}

static int
order_component_appends(struct solver *solver, const struct writer *writers,
    size_t cnt)
{
	solver->cnt = solver->forced = 0;
	for (size_t i = 0; i < cnt; i++)
		for (size_t j = i;
		    j-- > 0 && writers[j].key == writers[i].key;) {
			if (solver->cnt == PAIRS_MAX) {
				errno = E2BIG;
				return -1;
			}
			if (array_room(&solver->pairs, solver->cnt,
			    &solver->cap, sizeof(*solver->pairs)) == -1)
				return -1;
			solver->pairs[solver->cnt++] = (struct pair){
			    { writers[j].step, writers[i].step }, 0 };
		}
	return search_acyclic_pair_order(solver);
}

static int
compare_by_component(const void *a, const void *b)
{
	const struct writer *x = a, *y = b;

	if (x->component != y->component)
		return x->component < y->component ? -1 : 1;
	if (x->key != y->key)
		return x->key < y->key ? -1 : 1;
	return x->step < y->step ? -1 : x->step > y->step;
}

int
txn_find_unread_conflict(struct graph *graph, const struct lists *lists,
    const struct walk *walk, struct path *path)
{
	struct solver solver =
	    { .graph = graph, .lists = lists, .walk = walk, .cycle = path };
	struct writer *writers = calloc(lists->steps_cnt, sizeof(*writers));
	size_t cnt = 0, to = 0;
	int rc = 0;

	if (writers == NULL)
		return -1;
	for (uint32_t k = 0; k < lists->keys_cnt; k++)
		for (uint32_t i = lists->keys[k].unread; i != NONE;
		    i = lists->steps[i].next)
			if (graph_in_cycle(walk->within, lists->steps[i].txn))
				writers[cnt++] = (struct writer){
				    walk->within[lists->steps[i].txn], k, i };
	qsort(writers, cnt, sizeof(*writers), compare_by_component);
	for (size_t from = 0; rc == 0 && from < cnt; from = to) {
		while (to < cnt &&
		    writers[to].component == writers[from].component)
			to++;
		rc =
		    order_component_appends(&solver, writers + from, to - from);
		graph_drop_assumed_edges(graph, 0);
	}
	free(solver.pairs);
	free(writers);
	return rc;
}
