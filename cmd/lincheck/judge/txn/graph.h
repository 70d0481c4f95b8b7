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

#include "lists.h"

enum edge_kind { EDGE_WW, EDGE_WR, EDGE_RW, EDGE_PROCESS, EDGE_TIME,
	EDGE_KINDS };

#define BIT(n)		(1U << (n))

/* Where a path may take rw edges. */
enum rw_rule {
	RW_NEVER,
	RW_FIRST,			/* it begins with its only one */
	RW_ONCE,			/* at most one */
	RW_APART,			/* never two in a row */
	RW_ALWAYS,
};

struct walk {				/* the paths that count */
	unsigned int edges;		/* BIT() of each kind except rw */
	enum rw_rule rw;
	const uint32_t *within;		/* stay in these components; or NULL */
	/* For graph_path() only. */
	const uint32_t *ranks;		/* components that rule out detours */
	size_t edges_max;		/* 0: any number */
	bool monotonic;		/* the last edge's read precedes the first's */
};

struct edge {
	enum edge_kind kind;
	uint32_t txn;			/* that it leaves */
	uint32_t from, to;		/* steps; NONE for process and time */
};

struct path {				/* zeroed: empty; free() the edges */
	struct edge *edges;		/* with room for one more */
	size_t cnt;
};

struct graph;

struct graph *graph_open(const struct lists *l);
void	graph_close(struct graph *g);

/*
 * The strongly connected components, to be freed.  The entries of two
 * transactions are equal within one component, and never rise along a path.
 */
uint32_t *graph_components(struct graph *g, const struct walk *w);

static inline bool
graph_in_cycle(const uint32_t *components, uint32_t txn)
{
	return (components[txn] & 1) != 0;
}

/* A shortest path, or cycle if from is to: 1 it replaces *p, 0 none, -1. */
int	graph_path(struct graph *g, const struct walk *w, uint32_t from,
	    uint32_t to, struct path *p);
/* edges that paths have tried */
uint64_t graph_work(const struct graph *g);

/* Give paths a ww edge between two appends; take back all but the first cnt. */
int	graph_assume(struct graph *g, uint32_t from, uint32_t to);
void	graph_retract(struct graph *g, size_t cnt);

/*
 * unread.c: does every order of the appends that nobody read close a cycle?
 * 1 and one such cycle, 0, -1; E2BIG: there are too many to try.
 */
int	unread_conflict(struct graph *g, const struct lists *l,
	    const struct walk *w, struct path *p);

#endif /* CMD_LINCHECK_JUDGE_TXN_GRAPH_H */
