/*
 * graph: which transaction must come before which.
 *
 * An edge from A to B says:
 *	ww	 B's item comes after A's in a list;
 *	wr	 B read a list that ends with A's item;
 *	rw	 A read a list without B's item;
 *	process	 A ended before B began, in the same process;
 *	time	 A ended before B began.
 *
 * Errors:  -1 or NULL with ENOMEM; EOVERFLOW: too many steps; ETIMEDOUT: the
 *          deadline has passed.
 */
#ifndef CMD_LINCHECK_JUDGE_TXN_GRAPH_H
#define CMD_LINCHECK_JUDGE_TXN_GRAPH_H

#include "list_order.h"

enum edge_kind { EDGE_WW, EDGE_WR, EDGE_RW, EDGE_PROCESS, EDGE_TIME,
	EDGE_KINDS };

#define BIT(n)		(1U << (n))

/* These rules limit the rw edges (anti-dependencies) that a path may have. */
enum rw_rule {
	RW_NEVER,
	RW_FIRST,		/* The first edge is rw, and no other. */
	RW_ONCE,			/* At most one edge is rw. */
	RW_APART,			/* No two rw edges are adjacent. */
	RW_ALWAYS,
};

/* A walk describes which paths a search of the graph may take. */
struct walk {
	/* The BIT() of each allowed kind of edge, except rw. */
	unsigned int edges;
	enum rw_rule rw;
	/* Unless this is NULL, a path stays within one of these components. */
	const uint32_t *within;
	/* Only graph_find_path() uses the remaining members. */
	/*
	 * An optional result of graph_find_components().  A vertex with a lower
	 * entry than the goal cannot reach it, and is skipped.
	 */
	const uint32_t *ranks;
	size_t edges_max;	/* The longest path allowed, or 0 for any. */
	/*
	 * A cycle counts only if it enters its first transaction at a read that
	 * is no later than the read by which it left.
	 */
	bool monotonic;
};

struct edge {
	enum edge_kind kind;
	uint32_t txn;			/* The edge leaves this transaction. */
	/* The steps that cause the edge, or NONE for process and time edges. */
	uint32_t from, to;
};

/* A zeroed path is empty.  Its owner must free() the edges. */
struct path {
	struct edge *edges;	/* The array has room for one more edge. */
	size_t cnt;
};

struct graph;

struct graph *graph_open(const struct lists *lists);
void	graph_close(struct graph *graph);

/*
 * Return a malloc'd array with the strongly connected component of each vertex.
 * Transactions in one component have equal entries, and entries never increase
 * along a path.
 */
uint32_t *graph_find_components(struct graph *graph, const struct walk *walk);

static inline bool
graph_in_cycle(const uint32_t *components, uint32_t txn)
{
	return (components[txn] & 1) != 0;
}

/*
 * Find a shortest path, or a shortest cycle if from equals to.  Return 1 after
 * replacing *path, 0 if there is none, and -1 on error.
 */
int	graph_find_path(struct graph *graph, const struct walk *walk,
	    uint32_t from, uint32_t to, struct path *path);
uint64_t graph_count_tried_edges(const struct graph *graph);

/* Add a ww edge between two appends, which only graph_find_path() sees. */
int	graph_assume_edge(struct graph *graph, uint32_t from, uint32_t to);

/* Remove all assumed edges except the first cnt. */
void	graph_drop_assumed_edges(struct graph *graph, size_t cnt);

/*
 * Return 1 if every order of the appends that nobody read closes a cycle, and
 * store one such cycle.  Return 0 if some order does not, and -1 on error;
 * E2BIG means that there are too many to try.  This is in
 * order_unread_appends.c.
 */
int	txn_find_unread_conflict(struct graph *graph, const struct lists *lists,
	    const struct walk *walk, struct path *path);

#endif /* CMD_LINCHECK_JUDGE_TXN_GRAPH_H */
