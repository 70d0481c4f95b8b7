/*
 * graph: see graph.h.
 *
 * Edges are not stored: there can be quadratically many.  The targets of each
 * kind form chains, such as the appends to a key or all transactions by their
 * start, and a transaction precedes everything from some link of a chain on.
 * So each link is a vertex, too, with two successors: its transaction and the
 * next link.  That keeps the graph linear, and "earlier in the list" is one
 * edge of a path over any distance.  A chain may lead a transaction back to
 * itself; only a component with two transactions has a cycle.
 *
 * Every vertex exists twice.  A walk is in the second copy while its rule bars
 * the next rw edge.
 */

#include "graph.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/array.h"

#define DONE		(1U << 31)	/* the entry is that of a component */
#define VERTICES_MAX	(1U << 29)
#define TICK		(1U << 20)	/* edges between looks at the clock */
#define TXN		EDGE_KINDS	/* the kind of a vertex that is no link */

struct vertex {
	uint32_t at;		/* step or transaction; NONE: no vertex */
	uint8_t kind;			/* of its chain, or TXN */
	bool barred;
};

struct timing {				/* of a transaction; each may be NONE */
	uint32_t later;			/* the first to begin after its end */
	uint32_t own_later;		/* the same within its process */
	uint32_t own_next;		/* the next that its process began */
};

struct assumption {
	uint32_t from, to;
	uint32_t next;			/* + 1, of the same transaction */
};

struct reached {			/* a transaction, by graph_path() */
	struct vertex v;
	struct edge by;
	uint32_t parent, depth;
};

struct graph {
	const struct lists *l;
	struct timing *timing;
	/* numbers of the vertices of one copy */
	uint32_t base[TXN + 1], size;
	struct assumption *assumed;
	size_t assumed_cnt, assumed_cap;
	uint32_t *assumed_of;		/* + 1, by transaction */
	uint32_t *seen, round;		/* by number: the last search there */
	struct reached *queue;
	size_t queue_cnt, queue_cap;
	uint64_t work;
};

static uint32_t
first_after(const struct op_history *h, int64_t when)
{
	size_t lo = 0, hi = h->cnt;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (h->ops[mid].call > when)
			hi = mid;
		else
			lo = mid + 1;
	}
	return lo == h->cnt ? NONE : (uint32_t)lo;
}

static int
set_timing(struct graph *g)
{
	const struct op_history *h = g->l->h;
	uint32_t *next = calloc(op_values_count(h->values), sizeof(*next));

	if (next == NULL)
		return -1;
	for (uint32_t i = (uint32_t)h->cnt; i-- > 0;) {
		const struct op *o = &h->ops[i];
		struct timing *t = &g->timing[i];

		*t = (struct timing){ NONE, NONE, next[o->proc] - 1 };
		if (o->proc != OP_NIL)
			next[o->proc] = i + 1;
		if (o->class != OP_OK ||
		    (t->later = first_after(h, o->ret)) == NONE)
			continue;
		for (t->own_later = t->own_next; t->own_later < t->later;)
			t->own_later = g->timing[t->own_later].own_next;
	}
	free(next);
	return 0;
}

struct graph *
graph_open(const struct lists *l)
{
	uint32_t txns = (uint32_t)l->h->cnt, steps = (uint32_t)l->steps_cnt;
	struct graph *g;

	if (3 * (uint64_t)txns + 2 * (uint64_t)steps >= VERTICES_MAX) {
		errno = EOVERFLOW;
		return NULL;
	}
	g = calloc(1, sizeof(*g));
	if (g == NULL)
		return NULL;
	g->l = l;
	g->base[EDGE_PROCESS] = txns;
	g->base[EDGE_TIME] = 2 * txns;
	g->base[EDGE_WW] = g->base[EDGE_WR] = 3 * txns;	/* appends, reads */
	g->base[EDGE_RW] = 3 * txns + steps;
	g->size = 3 * txns + 2 * steps;
	g->timing = calloc(txns, sizeof(*g->timing));
	g->assumed_of = calloc(txns, sizeof(*g->assumed_of));
	g->seen = calloc(g->size, 2 * sizeof(*g->seen));
	if (g->timing != NULL && g->assumed_of != NULL && g->seen != NULL &&
	    set_timing(g) == 0)
		return g;
	graph_close(g);
	return NULL;
}

void
graph_close(struct graph *g)
{
	if (g == NULL)
		return;
	free(g->timing);
	free(g->assumed);
	free(g->assumed_of);
	free(g->seen);
	free(g->queue);
	free(g);
}

/* --- successors ---------------------------------------------------------- */

static inline uint32_t
number(const struct graph *g, struct vertex v)
{
	return g->base[v.kind] + v.at + (v.barred ? g->size : 0);
}

/* Does v exist, in the component to which a walk from txn is confined? */
static inline bool
inside(const struct graph *g, const struct walk *w, struct vertex v,
    uint32_t txn)
{
	return v.at != NONE && (w->within == NULL ||
	    w->within[g->base[v.kind] + v.at] == w->within[txn]);
}

static inline struct vertex
link_txn(const struct graph *g, struct vertex v)
{
	return (struct vertex){
	    v.kind <= EDGE_RW ? g->l->steps[v.at].txn : v.at, TXN, v.barred };
}

static inline struct vertex
link_next(const struct graph *g, struct vertex v)
{
	if (v.kind <= EDGE_RW)
		v.at = g->l->steps[v.at].next;
	else if (v.kind == EDGE_PROCESS)
		v.at = g->timing[v.at].own_next;
	else if (++v.at == g->l->h->cnt)
		v.at = NONE;
	return v;
}

/* A transaction has two exits for time, then two for each step. */
static inline uint32_t
exits(const struct graph *g, uint32_t txn)
{
	return 2 + 2 * (g->l->first[txn + 1] - g->l->first[txn]);
}

static inline uint32_t
exit_step(const struct graph *g, uint32_t txn, uint32_t i)
{
	return i < 2 ? NONE : g->l->first[txn] + i / 2 - 1;
}

/* The link at which exit i of a transaction enters a chain. */
static inline struct vertex
exit_link(const struct graph *g, uint32_t txn, uint32_t i)
{
	const struct timing *t = &g->timing[txn];
	const struct step *s;

	if (i < 2)
		return i == 0 ? (struct vertex){ t->later, EDGE_TIME, false } :
		    (struct vertex){ t->own_later, EDGE_PROCESS, false };
	s = &g->l->steps[exit_step(g, txn, i)];
	if (i % 2 == 1)
		return s->append ?
		    (struct vertex){ s->readers, EDGE_WR, false } :
		    (struct vertex){ s->missed, EDGE_RW, false };
	if (!s->append || s->at == UNREAD || s->next == NONE ||
	    g->l->steps[s->next].txn == txn)
		return (struct vertex){ NONE, EDGE_WW, false };
	return (struct vertex){ s->next, EDGE_WW, false };
}

/* Where the walk is after it went from a transaction to this link. */
static inline struct vertex
follow(const struct walk *w, struct vertex from, struct vertex link)
{
	bool rw = link.kind == EDGE_RW;

	if (rw ? w->rw == RW_NEVER || from.barred :
	    (w->edges & BIT(link.kind)) == 0)
		link.at = NONE;
	link.barred = (w->rw == RW_APART && rw) ||
	    (w->rw == RW_ONCE && (rw || from.barred));
	return link;
}

/* --- components: Tarjan's algorithm, without recursion ------------------- */

struct frame {
	struct vertex v;
	uint32_t left, low;	/* successors to visit; Tarjan's lowlink */
};

struct tarjan {
	const struct graph *g;
	/*
	 * 0, the place on the stack + 1, or DONE
	 *
	 *  ...
	 */
	uint32_t *entry;
	uint32_t *stack, components;
	size_t stack_cnt, stack_cap;
	struct frame *frames;
	size_t frames_cnt, frames_cap;
};

static inline int
enter(struct tarjan *t, struct vertex v)
{
	uint32_t n = number(t->g, v);

	if (array_room(&t->stack, t->stack_cnt, &t->stack_cap,
	    sizeof(*t->stack)) == -1 || array_room(&t->frames, t->frames_cnt,
	    &t->frames_cap, sizeof(*t->frames)) == -1)
		return -1;
	t->stack[t->stack_cnt++] = n;
	t->entry[n] = (uint32_t)t->stack_cnt;
	t->frames[t->frames_cnt++] = (struct frame){ v,
	    v.kind == TXN ? exits(t->g, v.at) : 2, t->entry[n] };
	return 0;
}

static void
leave(struct tarjan *t)
{
	struct frame *f = &t->frames[--t->frames_cnt];
	uint32_t txns = 0;

	if (f->low < t->entry[number(t->g, f->v)]) {
		if (f->low < f[-1].low)
			f[-1].low = f->low;
		return;
	}
	for (size_t i = f->low - 1; i < t->stack_cnt; i++)
		txns += t->stack[i] % t->g->size < t->g->l->h->cnt;
	while (t->stack_cnt >= f->low)
		t->entry[t->stack[--t->stack_cnt]] = DONE | t->components << 1 |
		    (txns > 1 ? 1 : 0);
	t->components++;
}

static int
visit(struct tarjan *t, const struct walk *w, uint32_t root)
{
	const struct graph *g = t->g;
	int rc = enter(t, (struct vertex){ root, TXN, false });

	while (rc == 0 && t->frames_cnt > 0) {
		struct frame *f = &t->frames[t->frames_cnt - 1];
		struct vertex v = f->v;
		uint32_t entry;

		if (f->left-- == 0) {
			leave(t);
			continue;
		}
		if (v.kind == TXN)
			v = follow(w, v, exit_link(g, v.at, f->left));
		else
			v = f->left == 1 ? link_next(g, v) : link_txn(g, v);
		if (!inside(g, w, v, root))
			continue;
		entry = t->entry[number(g, v)];
		if (entry == 0)
			rc = enter(t, v);
		else if (entry < f->low)
			f->low = entry;
	}
	return rc;
}

uint32_t *
graph_components(struct graph *g, const struct walk *w)
{
	struct tarjan t = { .g = g };
	int rc = 0;

	t.entry = calloc(g->size, 2 * sizeof(*t.entry));
	if (t.entry == NULL)
		return NULL;
	/* From the end: the stack stays low, and the ranks follow real time. */
	for (uint32_t i = (uint32_t)g->l->h->cnt; rc == 0 && i-- > 0;)
		if ((w->within == NULL || graph_in_cycle(w->within, i)) &&
		    t.entry[i] == 0)
			rc = visit(&t, w, i);
	free(t.stack);
	free(t.frames);
	if (rc == 0)
		return t.entry;
	free(t.entry);
	return NULL;
}

/* --- paths: breadth first ------------------------------------------------ */

struct trip {
	struct graph *g;
	const struct walk *w;
	uint32_t from, to;
	uint32_t head;			/* of the queue: being left */
};

/* Is v new to this search, and may the goal lie behind it? */
static bool
promising(const struct trip *t, struct vertex v)
{
	const uint32_t *ranks = t->w->ranks;
	uint32_t n = number(t->g, v);

	return inside(t->g, t->w, v, t->to) && t->g->seen[n] != t->g->round &&
	    (ranks == NULL || ranks[n] == 0 || ranks[n] >= ranks[t->to]);
}

/* Queue the transaction of a link: 1 it is the goal, 0, -1. */
static int
arrive(const struct trip *t, uint32_t step, struct vertex link)
{
	struct graph *g = t->g;
	const struct reached *here = &g->queue[t->head];
	struct reached r = { link_txn(g, link), { (enum edge_kind)link.kind,
	    here->v.at, step, step == NONE ? NONE : link.at }, t->head,
	    here->depth + 1 };

	if (++g->work % TICK == 0 && mono_passed(g->l->conf->deadline)) {
		errno = ETIMEDOUT;
		return -1;
	}
	if (r.v.at == here->v.at || !promising(t, r.v))
		return 0;
	if (r.v.at == t->from && (t->from != t->to || r.v.barred ||
	    (t->w->monotonic && link.at > here->by.from)))
		return 0;
	if (array_room(&g->queue, g->queue_cnt, &g->queue_cap, sizeof(r)) == -1)
		return -1;
	g->queue[g->queue_cnt++] = r;
	g->seen[number(g, r.v)] = g->round;
	return r.v.at == t->to;
}

/* Last steps first, so that a monotonic walk leaves by the latest read. */
static int
expand(const struct trip *t)
{
	struct graph *g = t->g;
	struct vertex v = g->queue[t->head].v, link;
	int rc = 0;

	for (uint32_t i = exits(g, v.at); rc == 0 && i-- > 0;) {
		link = follow(t->w, v, exit_link(g, v.at, i));
		if (t->w->rw == RW_FIRST &&
		    (link.kind == EDGE_RW) != (t->head == 0))
			continue;
		for (; rc == 0 && promising(t, link);
		    link = link_next(g, link)) {
			/* A cycle may come home by the chain that it left by. */
			if (t->head > 0)
				g->seen[number(g, link)] = g->round;
			rc = arrive(t, exit_step(g, v.at, i), link);
		}
	}
	for (uint32_t i = g->assumed_of[v.at]; rc == 0 && i != 0;
	    i = g->assumed[i - 1].next) {
		link = (struct vertex){ g->assumed[i - 1].to, EDGE_WW, false };
		rc = arrive(t, g->assumed[i - 1].from, follow(t->w, v, link));
	}
	return rc;
}

int
graph_path(struct graph *g, const struct walk *w, uint32_t from, uint32_t to,
    struct path *p)
{
	struct trip t = { g, w, from, to, 0 };
	const struct reached *r;
	struct edge *edges;
	int rc = 0;

	if (g->round == UINT32_MAX) {	/* after hours; seen[] would wrap */
		errno = ETIMEDOUT;
		return -1;
	}
	if (array_room(&g->queue, 0, &g->queue_cap, sizeof(*r)) == -1)
		return -1;
	g->round++;
	g->queue[0] = (struct reached){ .v = { from, TXN, false } };
	for (g->queue_cnt = 1; rc == 0 && t.head < g->queue_cnt; t.head++)
		if (w->edges_max == 0 || g->queue[t.head].depth < w->edges_max)
			rc = expand(&t);
	if (rc != 1)
		return rc;
	r = &g->queue[g->queue_cnt - 1];
	edges = reallocarray(p->edges, (size_t)r->depth + 1, sizeof(*edges));
	if (edges == NULL)
		return -1;
	*p = (struct path){ edges, r->depth };
	for (; r->depth > 0; r = &g->queue[r->parent])
		edges[r->depth - 1] = r->by;
	return 1;
}

uint64_t
graph_work(const struct graph *g)
{
	return g->work;
}

int
graph_assume(struct graph *g, uint32_t from, uint32_t to)
{
	uint32_t *first = &g->assumed_of[g->l->steps[from].txn];

	if (array_room(&g->assumed, g->assumed_cnt, &g->assumed_cap,
	    sizeof(*g->assumed)) == -1)
		return -1;
	g->assumed[g->assumed_cnt++] = (struct assumption){ from, to, *first };
	*first = (uint32_t)g->assumed_cnt;
	return 0;
}

void
graph_retract(struct graph *g, size_t cnt)
{
	while (g->assumed_cnt > cnt) {
		const struct assumption *a = &g->assumed[--g->assumed_cnt];

		g->assumed_of[g->l->steps[a->from].txn] = a->next;
	}
}
