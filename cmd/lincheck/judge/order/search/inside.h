/* inside: the state of a search, shared by its files. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_SEARCH_INSIDE_H
#define CMD_LINCHECK_JUDGE_ORDER_SEARCH_INSIDE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/lincheck/judge/order/model/machine.h"
#include "search.h"

#define NONE	UINT32_MAX
/* At most this many optional operations are placed for one completed one. */
#define SEARCH_CHAIN_MAX 4096

/* In a register, the classes of writes and cas share this function. */
#define SEARCH_ANY_WRITE	0

struct search_class {		/* optional operations that do the same */
	uint32_t key, f, effect, detail;
	uint32_t at, cnt;		/* of members */
	uint32_t used;
};

struct search_placement {
	struct linz_undo undo;
	uint32_t op;
	uint32_t first;			/* linearizable: before it was placed */
};

struct search_frame {
	size_t trail;
	size_t alts_start, alts_end, at;	/* of the arena */
};

struct search_seen {				/* placed and state alike */
	uint64_t fingerprint[2];			/* 0, 0: free */
	uint32_t list;			/* of what was used, in pool; NONE */
};

struct search_longest {			/* read of a key: what it may grow to */
	uint32_t op;			/* NONE: no such read */
	struct digest *prefix;	/* STR: by length; else NULL */
	uint32_t overwrites_left;	/* operations to come that overwrite */
};

struct search {
	const struct linz_problem *problem;
	enum linz_level level;
	struct linz_limit *limit;
	struct linz_outcome *outcome;
	struct linz_machine machine;
	uint32_t n;			/* completed */
	uint32_t left;			/* of these, not yet placed */
	uint8_t *done;			/* by op */
	uint64_t fingerprint[2];			/* of what is placed */
	uint64_t used_h[2];		/* of the optional ones used */
	/* Completed ops by call: linearizable, in one list; sequential, in one
	 * for each process.  By op; the sentinels are p->cnt and on. */
	uint32_t *next, *prev;
	uint32_t *list_of;		/* by op: its sentinel */
	uint32_t lists_end;		/* sentinels are below it */
	uint32_t *byret, *rank;
	uint32_t first;			/* of byret: the first not placed */
	int64_t bound;			/* its return */
	uint32_t farthest;		/* the most that first ever was */
	/* Optional ones. */
	struct search_class *classes;
	uint32_t classes_cnt;
	uint32_t *members, *class_of;
	struct search_longest *longest;	/* by key */
	bool drains;	/* linz_find_drain_predecessor() has something to say */
	struct search_placement *trail;
	size_t trail_cnt, trail_cap;
	struct search_frame *frames;
	size_t frames_cnt, frames_cap;
	uint32_t *arena;		/* alternatives: count, ops, ... */
	size_t arena_cnt, arena_cap;
	uint32_t *cand;			/* scratch */
	uint32_t *chain_ops;		/* being built, SEARCH_CHAIN_MAX */
	uint32_t *used;			/* classes, as they were used */
	size_t used_cnt, used_cap;
	uint32_t *pool;			/* next, how many, (class, uses) ... */
	size_t pool_cnt, pool_cap;
	struct search_seen *seen;
	size_t seen_cnt, seen_cap;
	size_t size;			/* bytes */
	unsigned int ticks;
	enum linz_reason stop;		/* the limit that was hit */
};

/* Return true if the operation replaces a value instead of appending to it. */
static inline bool
search_overwrites_value(const struct linz_op *op)
{
	return op->f == LINZ_WRITE || op->f == LINZ_CAS;
}

/*
 * Return the earliest return time among the unplaced operations of a list.  An
 * operation that was called later than that cannot be placed yet.
 */
static inline int64_t
search_latest_allowed_call(const struct search *search, uint32_t list)
{
	/* Within one process, the first operation called returns first. */
	return search->level != LINZ_SEQUENTIAL ? search->bound :
	    search->next[list] == list ? OP_NEVER :
	    search->problem->ops[search->next[list]].ret;
}

/* Return true if an earlier dequeue of the same drain is not placed yet. */
static inline bool
search_waits_for_drain(const struct search *search, uint32_t op)
{
	uint32_t before = search->drains ?
	    linz_find_drain_predecessor(search->problem, op) : NONE;

	return before != NONE && !search->done[before];
}

/* --- limits.c ------------------------------------------------------------ */

/*
 * Make room for one more element, as array_room() does, and charge it to the
 * search's memory limit.  Return 0, or -1 with ENOMEM.
 */
int	search_grow_array(struct search *search, void *array, size_t cnt,
	    size_t *cap, size_t size);

/* Return true if the search has hit a limit, which search->stop then names. */
bool	search_must_stop(struct search *search);

/* --- candidates.c -------------------------------------------------------- */

/* Push a frame that lists all the ways to extend the current order. */
int	search_push_frame(struct search *search);

/* --- setup.c ------------------------------------------------------------- */

int	search_init(struct search *search);
void	search_release(struct search *search);

#endif /* CMD_LINCHECK_JUDGE_ORDER_SEARCH_INSIDE_H */
