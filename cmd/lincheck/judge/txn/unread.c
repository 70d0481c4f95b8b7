/*
 * unread: look for an order of the appends that nobody read.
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
	int tried;			/* orders, of the two */
};

struct solver {
	struct graph *g;
	const struct lists *l;
	const struct walk *w;
	struct path *cycle;		/* the last that was closed */
	struct pair *pairs;		/* of one component */
	size_t cnt, cap;
	size_t forced;		/* the first pairs have only one order */
};

/* Would it close a cycle if this append of the pair came first?  1, 0, -1. */
static int
closes(struct solver *s, const struct pair *p, int first)
{
	uint32_t a = p->step[first], b = p->step[1 - first];
	int rc = graph_path(s->g, s->w, s->l->steps[b].txn, s->l->steps[a].txn,
	    s->cycle);

	if (rc == 1)
		s->cycle->edges[s->cycle->cnt++] = (struct edge){ EDGE_WW,
		    s->l->steps[a].txn, a, b };
	return rc;
}

/* One round over the open pairs: 1 one of them has no order, 0, -1. */
static int
force(struct solver *s)
{
	for (size_t i = s->forced; i < s->cnt; i++) {
		struct pair p = s->pairs[i];
		int ab = closes(s, &p, 0), ba = ab == -1 ?
		    -1 : closes(s, &p, 1);

		if (ba == -1 || ab + ba == 2)
			return ba;
		if (ab + ba == 0)
			continue;
		if (graph_assume(s->g, p.step[ab], p.step[ba]) == -1)
			return -1;
		s->pairs[i] = s->pairs[s->forced];
		s->pairs[s->forced++] = p;
	}
	return 0;
}

static int
solve(struct solver *s)
{
	size_t i;
	int rc;

	do {
		i = s->forced;
		rc = force(s);
	} while (rc == 0 && s->forced > i);
	if (rc != 0)
		return rc;
	while (rc != -1 && i < s->cnt) {
		struct pair *p = &s->pairs[i];
		int first = p->tried++;

		if (first == 2) {
			if (i == s->forced)
				return 1;
			p->tried = 0;
			graph_retract(s->g, --i);
		} else if ((rc = closes(s, p, first)) == 0) {
			rc = graph_assume(s->g, p->step[first],
			    p->step[1 - first]);
			i++;
		}
	}
	return rc;
}

static int
solve_component(struct solver *s, const struct writer *w, size_t cnt)
{
	s->cnt = s->forced = 0;
	for (size_t i = 0; i < cnt; i++)
		for (size_t j = i; j-- > 0 && w[j].key == w[i].key;) {
			if (s->cnt == PAIRS_MAX) {
				errno = E2BIG;
				return -1;
			}
			if (array_room(&s->pairs, s->cnt, &s->cap,
			    sizeof(*s->pairs)) == -1)
				return -1;
			s->pairs[s->cnt++] = (struct pair){
			    { w[j].step, w[i].step }, 0 };
		}
	return solve(s);
}

static int
by_component(const void *a, const void *b)
{
	const struct writer *x = a, *y = b;

	if (x->component != y->component)
		return x->component < y->component ? -1 : 1;
	if (x->key != y->key)
		return x->key < y->key ? -1 : 1;
	return x->step < y->step ? -1 : x->step > y->step;
}

int
unread_conflict(struct graph *g, const struct lists *l, const struct walk *w,
    struct path *p)
{
	struct solver s = { .g = g, .l = l, .w = w, .cycle = p };
	struct writer *all = calloc(l->steps_cnt, sizeof(*all));
	size_t cnt = 0, to = 0;
	int rc = 0;

	if (all == NULL)
		return -1;
	for (uint32_t k = 0; k < l->keys_cnt; k++)
		for (uint32_t i = l->keys[k].unread; i != NONE;
		    i = l->steps[i].next)
			if (graph_in_cycle(w->within, l->steps[i].txn))
				all[cnt++] = (struct writer){
				    w->within[l->steps[i].txn], k, i };
	qsort(all, cnt, sizeof(*all), by_component);
	for (size_t from = 0; rc == 0 && from < cnt; from = to) {
		while (to < cnt && all[to].component == all[from].component)
			to++;
		rc = solve_component(&s, all + from, to - from);
		graph_retract(g, 0);
	}
	free(s.pairs);
	free(all);
	return rc;
}
