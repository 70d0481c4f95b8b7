/*
 * graph: find components and shortest cycles in the dependency graph.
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

/* This flag marks a vertex whose component is known. */
#define DONE		(1U << 31)
#define VERTICES_MAX	(1U << 29)
/* A search reads the clock once in this many edges. */
#define CLOCK_INTERVAL	(1U << 20)
/* A vertex of this kind is a transaction, and not a link of a chain. */
#define TXN		EDGE_KINDS

struct vertex {
	/* The index of a step or transaction, or NONE for no vertex at all. */
	uint32_t at;
	uint8_t kind;		/* The edge kind of its chain, or TXN. */
	bool rw_barred;
};

/* The transactions that follow one transaction in time.  Each may be NONE. */
struct timing {
	uint32_t later;		/* The first to begin after this one ended. */
	/* The first of the same process to begin after this one ended. */
	uint32_t own_later;
	uint32_t own_next;	/* The next that the same process began. */
};

struct assumption {
	uint32_t from, to;
	/* The transaction's next assumption, counted from 1, or 0. */
	uint32_t next;
};

/* The breadth-first search has reached this transaction by this edge. */
struct reached {
	struct vertex vertex;
	struct edge by;
	uint32_t parent, depth;
};

struct graph {
	const struct lists *lists;
	struct timing *timing;
	/* The first vertex index of each kind, and the size of one copy. */
	uint32_t base[TXN + 1], size;
	struct assumption *assumed;
	size_t assumed_cnt, assumed_cap;
	/* Each transaction's newest assumption, counted from 1, or 0. */
	uint32_t *assumed_of;
	/*
	 * round numbers the searches.  For each vertex, seen has the number of
	 * the last search that reached it.
	 */
	uint32_t *seen, round;
	struct reached *queue;
	size_t queue_cnt, queue_cap;
	uint64_t tried_edges;
};

static uint32_t
find_first_txn_after(const struct op_history *history, int64_t when)
{
	size_t lo = 0, hi = history->cnt;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (history->ops[mid].call > when)
			hi = mid;
		else
			lo = mid + 1;
	}
	return lo == history->cnt ? NONE : (uint32_t)lo;
}

static int
link_txns_by_time(struct graph *graph)
{
	const struct op_history *history = graph->lists->history;
	uint32_t *next =
	    calloc(op_values_count(history->values), sizeof(*next));

	if (next == NULL)
		return -1;
	for (uint32_t i = (uint32_t)history->cnt; i-- > 0;) {
		const struct op *op = &history->ops[i];
		struct timing *timing = &graph->timing[i];

		*timing = (struct timing){ NONE, NONE, next[op->proc] - 1 };
		if (op->proc != OP_NIL)
			next[op->proc] = i + 1;
		if (op->class != OP_OK || (timing->later =
		    find_first_txn_after(history, op->ret)) == NONE)
			continue;
		for (timing->own_later = timing->own_next;
		    timing->own_later < timing->later;)
			timing->own_later =
			    graph->timing[timing->own_later].own_next;
	}
	free(next);
	return 0;
}

struct graph *
graph_open(const struct lists *lists)
{
	uint32_t txns = (uint32_t)lists->history->cnt,
	    steps = (uint32_t)lists->steps_cnt;
	struct graph *graph;

	if (3 * (uint64_t)txns + 2 * (uint64_t)steps >= VERTICES_MAX) {
		errno = EOVERFLOW;
		return NULL;
	}
	graph = calloc(1, sizeof(*graph));
	if (graph == NULL)
		return NULL;
	graph->lists = lists;
	graph->base[EDGE_PROCESS] = txns;
	graph->base[EDGE_TIME] = 2 * txns;
	/*
	 * Vertices of ww chains are appends, and those of wr chains are reads,
	 * so both can use the same range of indexes.
	 */
	graph->base[EDGE_WW] = graph->base[EDGE_WR] = 3 * txns;
	graph->base[EDGE_RW] = 3 * txns + steps;
	graph->size = 3 * txns + 2 * steps;
	graph->timing = calloc(txns, sizeof(*graph->timing));
	graph->assumed_of = calloc(txns, sizeof(*graph->assumed_of));
	graph->seen = calloc(graph->size, 2 * sizeof(*graph->seen));
	if (graph->timing != NULL && graph->assumed_of != NULL &&
	    graph->seen != NULL && link_txns_by_time(graph) == 0)
		return graph;
	graph_close(graph);
	return NULL;
}

void
graph_close(struct graph *graph)
{
	if (graph == NULL)
		return;
	free(graph->timing);
	free(graph->assumed);
	free(graph->assumed_of);
	free(graph->seen);
	free(graph->queue);
	free(graph);
}

/* --- successors ---------------------------------------------------------- */

static inline uint32_t
get_vertex_index(const struct graph *graph, struct vertex vertex)
{
	return graph->base[vertex.kind] + vertex.at +
	    (vertex.rw_barred ? graph->size : 0);
}

/* Return true if the vertex exists, and a walk from txn may enter it. */
static inline bool
is_in_component(const struct graph *graph, const struct walk *walk,
    struct vertex vertex, uint32_t txn)
{
	return vertex.at != NONE && (walk->within == NULL ||
	    walk->within[graph->base[vertex.kind] + vertex.at] ==
	    walk->within[txn]);
}

static inline struct vertex
get_txn_of_link(const struct graph *graph, struct vertex vertex)
{
	return (struct vertex){ vertex.kind <= EDGE_RW ?
	    graph->lists->steps[vertex.at].txn : vertex.at, TXN,
	    vertex.rw_barred };
}

static inline struct vertex
get_next_link(const struct graph *graph, struct vertex vertex)
{
	if (vertex.kind <= EDGE_RW)
		vertex.at = graph->lists->steps[vertex.at].next;
	else if (vertex.kind == EDGE_PROCESS)
		vertex.at = graph->timing[vertex.at].own_next;
	else if (++vertex.at == graph->lists->history->cnt)
		vertex.at = NONE;
	return vertex;
}

/*
 * An exit is an edge from a transaction into a chain.  Exit 0 is for real time,
 * and exit 1 for the process.  Then each step has two: ww, and wr or rw.
 */
static inline uint32_t
count_out_edges(const struct graph *graph, uint32_t txn)
{
	return 2 + 2 *
	    (graph->lists->first_step[txn + 1] - graph->lists->first_step[txn]);
}

static inline uint32_t
get_out_edge_step(const struct graph *graph, uint32_t txn, uint32_t i)
{
	return i < 2 ? NONE : graph->lists->first_step[txn] + i / 2 - 1;
}

/* Return the link at which exit i of a transaction enters a chain. */
static inline struct vertex
get_out_edge_target(const struct graph *graph, uint32_t txn, uint32_t i)
{
	const struct timing *timing = &graph->timing[txn];
	const struct step *step;

	if (i == 0)
		return (struct vertex){ timing->later, EDGE_TIME, false };
	if (i == 1)
		return (struct vertex){ timing->own_later, EDGE_PROCESS,
		    false };
	step = &graph->lists->steps[get_out_edge_step(graph, txn, i)];
	if (i % 2 == 1 && step->append)
		return (struct vertex){ step->readers, EDGE_WR, false };
	if (i % 2 == 1)
		return (struct vertex){ step->missed, EDGE_RW, false };
	if (!step->append || step->at == UNREAD || step->next == NONE ||
	    graph->lists->steps[step->next].txn == txn)
		return (struct vertex){ NONE, EDGE_WW, false };
	return (struct vertex){ step->next, EDGE_WW, false };
}

/*
 * Return the link with its rw_barred flag set for this walk.  If the walk
 * forbids the edge, return a vertex at NONE.
 */
static inline struct vertex
filter_edge_for_walk(const struct walk *walk, struct vertex from,
    struct vertex link)
{
	bool rw = link.kind == EDGE_RW;

	if (rw && (walk->rw == RW_NEVER || from.rw_barred))
		link.at = NONE;
	if (!rw && (walk->edges & BIT(link.kind)) == 0)
		link.at = NONE;
	link.rw_barred = (walk->rw == RW_APART && rw) ||
	    (walk->rw == RW_ONCE && (rw || from.rw_barred));
	return link;
}

/* --- components: Tarjan's algorithm, without recursion ------------------- */

struct frame {
	struct vertex vertex;
	uint32_t successors_left, lowlink;
};

struct tarjan {
	const struct graph *graph;
	/*
	 * For each vertex: 0 before its visit, then its stack position plus 1.
	 * In the end it is DONE, plus twice its component's number, plus 1 if
	 * that component has a cycle.
	 */
	uint32_t *entry;
	uint32_t *stack, components;
	size_t stack_cnt, stack_cap;
	struct frame *frames;
	size_t frames_cnt, frames_cap;
};

static inline int
push_vertex(struct tarjan *tarjan, struct vertex vertex)
{
	uint32_t index = get_vertex_index(tarjan->graph, vertex);

	if (array_room(&tarjan->stack, tarjan->stack_cnt, &tarjan->stack_cap,
	    sizeof(*tarjan->stack)) == -1 ||
	    array_room(&tarjan->frames, tarjan->frames_cnt, &tarjan->frames_cap,
	    sizeof(*tarjan->frames)) == -1)
		return -1;
	tarjan->stack[tarjan->stack_cnt++] = index;
	tarjan->entry[index] = (uint32_t)tarjan->stack_cnt;
	tarjan->frames[tarjan->frames_cnt++] = (struct frame){ vertex,
	    vertex.kind == TXN ? count_out_edges(tarjan->graph, vertex.at) : 2,
	    tarjan->entry[index] };
	return 0;
}

static void
finish_vertex(struct tarjan *tarjan)
{
	struct frame *frame = &tarjan->frames[--tarjan->frames_cnt];
	uint32_t txns = 0;

	if (frame->lowlink <
	    tarjan->entry[get_vertex_index(tarjan->graph, frame->vertex)]) {
		if (frame->lowlink < frame[-1].lowlink)
			frame[-1].lowlink = frame->lowlink;
		return;
	}
	for (size_t i = frame->lowlink - 1; i < tarjan->stack_cnt; i++)
		txns += tarjan->stack[i] %
		    tarjan->graph->size < tarjan->graph->lists->history->cnt;
	while (tarjan->stack_cnt >= frame->lowlink)
		tarjan->entry[tarjan->stack[--tarjan->stack_cnt]] = DONE |
		    tarjan->components << 1 | (txns > 1 ? 1 : 0);
	tarjan->components++;
}

static int
find_components_from(struct tarjan *tarjan, const struct walk *walk,
    uint32_t root)
{
	const struct graph *graph = tarjan->graph;
	int rc = push_vertex(tarjan, (struct vertex){ root, TXN, false });

	while (rc == 0 && tarjan->frames_cnt > 0) {
		struct frame *frame = &tarjan->frames[tarjan->frames_cnt - 1];
		struct vertex vertex = frame->vertex;
		uint32_t entry;

		if (frame->successors_left-- == 0) {
			finish_vertex(tarjan);
			continue;
		}
		if (vertex.kind == TXN)
			vertex = filter_edge_for_walk(walk, vertex,
			    get_out_edge_target(graph, vertex.at,
			    frame->successors_left));
		else
			vertex = frame->successors_left == 1 ?
			    get_next_link(graph, vertex) :
			    get_txn_of_link(graph, vertex);
		if (!is_in_component(graph, walk, vertex, root))
			continue;
		entry = tarjan->entry[get_vertex_index(graph, vertex)];
		if (entry == 0)
			rc = push_vertex(tarjan, vertex);
		else if (entry < frame->lowlink)
			frame->lowlink = entry;
	}
	return rc;
}

uint32_t *
graph_find_components(struct graph *graph, const struct walk *walk)
{
	struct tarjan tarjan = { .graph = graph };
	int rc = 0;

	tarjan.entry = calloc(graph->size, 2 * sizeof(*tarjan.entry));
	if (tarjan.entry == NULL)
		return NULL;
	/*
	 * Start with the last transaction, so that the stack stays shallow and
	 * the numbers of the components follow real time.
	 */
	for (uint32_t i = (uint32_t)graph->lists->history->cnt;
	    rc == 0 && i-- > 0;)
		if ((walk->within == NULL || graph_in_cycle(walk->within, i)) &&
		    tarjan.entry[i] == 0)
			rc = find_components_from(&tarjan, walk, i);
	free(tarjan.stack);
	free(tarjan.frames);
	if (rc == 0)
		return tarjan.entry;
	free(tarjan.entry);
	return NULL;
}

/* --- paths: breadth first ------------------------------------------------ */

struct path_search {
	struct graph *graph;
	const struct walk *walk;
	uint32_t from, to;
	/* The index of the queue entry whose successors are being added. */
	uint32_t head;
};

/* Return true if the vertex is unvisited, and the goal may be reachable. */
static bool
may_lead_to_goal(const struct path_search *search, struct vertex vertex)
{
	const uint32_t *ranks = search->walk->ranks;
	uint32_t index = get_vertex_index(search->graph, vertex);

	return is_in_component(search->graph, search->walk, vertex,
	    search->to) && search->graph->seen[index] != search->graph->round &&
	    (ranks == NULL || ranks[index] == 0 ||
	    ranks[index] >= ranks[search->to]);
}

/*
 * Queue the transaction that a link leads to.  Return 1 if it is the goal, 0 if
 * it is not, and -1 on error.
 */
static int
enqueue_txn(const struct path_search *search, uint32_t step, struct vertex link)
{
	struct graph *graph = search->graph;
	const struct reached *here = &graph->queue[search->head];
	struct reached reached = { get_txn_of_link(graph, link),
	    { (enum edge_kind)link.kind, here->vertex.at, step,
	    step == NONE ? NONE : link.at }, search->head, here->depth + 1 };

	if (++graph->tried_edges % CLOCK_INTERVAL == 0 &&
	    mono_passed(graph->lists->conf->deadline)) {
		errno = ETIMEDOUT;
		return -1;
	}
	if (reached.vertex.at == here->vertex.at ||
	    !may_lead_to_goal(search, reached.vertex))
		return 0;
	if (reached.vertex.at == search->from &&
	    (search->from != search->to || reached.vertex.rw_barred ||
	    (search->walk->monotonic && link.at > here->by.from)))
		return 0;
	if (array_room(&graph->queue, graph->queue_cnt, &graph->queue_cap,
	    sizeof(reached)) == -1)
		return -1;
	graph->queue[graph->queue_cnt++] = reached;
	graph->seen[get_vertex_index(graph, reached.vertex)] = graph->round;
	return reached.vertex.at == search->to;
}

/*
 * Queue the successors of the transaction at the queue's head.  Its last steps
 * go first, so that a monotonic walk leaves by the latest read.
 */
static int
enqueue_successors(const struct path_search *search)
{
	struct graph *graph = search->graph;
	struct vertex vertex = graph->queue[search->head].vertex, link;
	int rc = 0;

	for (uint32_t i = count_out_edges(graph, vertex.at);
	    rc == 0 && i-- > 0;) {
		link = filter_edge_for_walk(search->walk, vertex,
		    get_out_edge_target(graph, vertex.at, i));
		if (search->walk->rw == RW_FIRST &&
		    (link.kind == EDGE_RW) != (search->head == 0))
			continue;
		for (; rc == 0 && may_lead_to_goal(search, link);
		    link = get_next_link(graph, link)) {
			/*
			 * Leave the first chains unmarked: a cycle may return
			 * through the chain that it started on.
			 */
			if (search->head > 0)
				graph->seen[get_vertex_index(graph, link)] =
				    graph->round;
			rc = enqueue_txn(search,
			    get_out_edge_step(graph, vertex.at, i), link);
		}
	}
	for (uint32_t i = graph->assumed_of[vertex.at]; rc == 0 && i != 0;
	    i = graph->assumed[i - 1].next) {
		link =
		    (struct vertex){ graph->assumed[i - 1].to, EDGE_WW, false };
		rc = enqueue_txn(search, graph->assumed[i - 1].from,
		    filter_edge_for_walk(search->walk, vertex, link));
	}
	return rc;
}

int
graph_find_path(struct graph *graph, const struct walk *walk, uint32_t from,
    uint32_t to, struct path *path)
{
	struct path_search search = { graph, walk, from, to, 0 };
	const struct reached *reached;
	struct edge *edges;
	int rc = 0;

	/* Give up before the numbers in seen wrap around, which takes hours. */
	if (graph->round == UINT32_MAX) {
		errno = ETIMEDOUT;
		return -1;
	}
	if (array_room(&graph->queue, 0, &graph->queue_cap,
	    sizeof(*reached)) == -1)
		return -1;
	graph->round++;
	graph->queue[0] = (struct reached){ .vertex = { from, TXN, false } };
	for (graph->queue_cnt = 1; rc == 0 && search.head < graph->queue_cnt;
	    search.head++)
		if (walk->edges_max == 0 ||
		    graph->queue[search.head].depth < walk->edges_max)
			rc = enqueue_successors(&search);
	if (rc != 1)
		return rc;
	reached = &graph->queue[graph->queue_cnt - 1];
	edges = reallocarray(path->edges, (size_t)reached->depth + 1,
	    sizeof(*edges));
	if (edges == NULL)
		return -1;
	*path = (struct path){ edges, reached->depth };
	for (; reached->depth > 0; reached = &graph->queue[reached->parent])
		edges[reached->depth - 1] = reached->by;
	return 1;
}

uint64_t
graph_count_tried_edges(const struct graph *graph)
{
	return graph->tried_edges;
}

int
graph_assume_edge(struct graph *graph, uint32_t from, uint32_t to)
{
	uint32_t *first = &graph->assumed_of[graph->lists->steps[from].txn];

	if (array_room(&graph->assumed, graph->assumed_cnt, &graph->assumed_cap,
	    sizeof(*graph->assumed)) == -1)
		return -1;
	graph->assumed[graph->assumed_cnt++] =
	    (struct assumption){ from, to, *first };
	*first = (uint32_t)graph->assumed_cnt;
	return 0;
}

void
graph_drop_assumed_edges(struct graph *graph, size_t cnt)
{
	while (graph->assumed_cnt > cnt) {
		const struct assumption *assumption =
		    &graph->assumed[--graph->assumed_cnt];

		graph->assumed_of[graph->lists->steps[assumption->from].txn] =
		    assumption->next;
	}
}
