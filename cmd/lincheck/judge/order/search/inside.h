/* inside: the state of a search, shared by its files. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_SEARCH_INSIDE_H
#define CMD_LINCHECK_JUDGE_ORDER_SEARCH_INSIDE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "search.h"
#include "cmd/lincheck/judge/order/model/state_machine.h"

#define NONE	UINT32_MAX
/*
 * The search gives up if one completed operation needs more optional operations
 * than this before it.
 */
#define SEARCH_CHAIN_MAX 4096

/*
 * A register's writes and compare-and-swaps share this function code in their
 * classes, so that all ways to store one value sort together.
 */
#define SEARCH_ANY_WRITE	0

/* A growing array of integers.  Each user states the layout of its words. */
struct search_words {
	uint32_t *words;
	size_t cnt, cap;
};

/* setup.c sorts the completed operations once, by the time of their return. */
struct search_completed {
	uint32_t cnt;
	uint32_t *by_return;
	uint32_t *rank;		/* Each operation's index in by_return. */
	/*
	 * The times of some drain's dequeues do not enforce their order, so the
	 * search has to.
	 */
	bool has_drains;
};

/*
 * A class is a group of optional operations with the same effect.  Classes are
 * sorted by their first four members.
 */
struct search_class {
	uint32_t key, f;
	/* The value or item stored; but see make_equivalence_class(). */
	uint32_t effect;
	/* The value that a cas expects, or the upper half of a number. */
	uint32_t detail;
	uint32_t first_member, cnt;	/* The class's range in members. */
	uint32_t used;			/* The number of members now placed. */
};

/*
 * setup.c groups the optional operations, and place_and_undo.c tracks their
 * use.
 */
struct search_optional {
	struct search_class *classes;
	uint32_t classes_cnt;
	uint32_t *members;	/* The operations, by class and then by call. */
	uint32_t *class_of;	/* The class of each optional operation. */
	/* A stack with the class of each optional operation that is placed. */
	struct search_words used;
	/* A hash of how many members of each class are placed. */
	uint64_t fingerprint[2];
};

/* A placement is one operation of the order, with the data to undo it. */
struct search_placement {
	struct linz_undo undo;
	uint32_t op;
	uint32_t old_first_rank;
};

/* place_and_undo.c keeps the partial order that the search is extending. */
struct search_order {
	struct search_placement *steps;
	size_t cnt, cap;
	uint8_t *is_placed;	/* There is a flag for each operation. */
	/* A hash of the set of completed operations that are placed. */
	uint64_t fingerprint[2];
};

/*
 * place_and_undo.c keeps the completed operations that are not yet placed in
 * circular, doubly linked lists, in call order.  Linearizability has a single
 * list, and sequential consistency one for each process.  next and prev have
 * this layout:
 *
 *	0 to problem->cnt - 1			one node for each operation
 *	problem->cnt to lists_end - 1		the head node of each list
 *
 * A list is known by the index of its head node.
 */
struct search_unplaced {
	uint32_t cnt;
	uint32_t *next, *prev;
	uint32_t lists_end;
	/* For each operation, the list whose members may have to precede it. */
	uint32_t *list_of;
	/*
	 * The rank and return time of the unplaced operation that returns
	 * first.
	 */
	uint32_t first_rank;
	int64_t first_return;
};

/* A frame is a point of choice, to which the search can backtrack. */
struct search_frame {
	size_t order_len;	/* The length of the order at this point. */
	/* The frame's range of words in alternatives. */
	size_t start, end;
	size_t next;		/* The first alternative not yet tried. */
};

/* candidates.c pushes frames onto this stack, and search.c pops them. */
struct search_stack {
	struct search_frame *frames;
	size_t cnt, cap;
	/*
	 * The alternatives of all frames, one after the other.  Each is a count
	 * followed by the operations to place:
	 *
	 *	n, op 1, ..., op n
	 */
	struct search_words alternatives;
	/* Scratch space for the ranks of the operations that may come next. */
	uint32_t *candidates;
	/* Scratch space for SEARCH_CHAIN_MAX optional operations. */
	uint32_t *chain;
};

/* visited.c remembers the configurations that the search has entered. */
struct search_visited {
	struct search_visit *table;	/* A hash table with linear probing. */
	size_t cnt, cap;
	/*
	 * Each entry of the table has a linked list of records here.  A record
	 * says how many optional operations of each class one visit had used:
	 *
	 *	next record or NONE, n, class 1, count 1, ..., class n, count n
	 */
	struct search_words usage;
};

/* The longest read of a text or log shows which appends can come next. */
struct search_longest {
	/* The read, or NONE if nobody read the key's whole value. */
	uint32_t op;
	/* For a text, the digest of each prefix by its length; or NULL. */
	struct digest *prefix;
	/* The number of unplaced operations that replace the key's value. */
	uint32_t overwrites_left;
};

/* limits.c compares the resources used with the limits. */
struct search_budget {
	struct linz_limit *limit;
	size_t bytes;		/* The memory in use, without the machine's. */
	unsigned int steps;
	enum linz_reason stop;	/* The limit that was hit, or LINZ_DECIDED. */
};

struct search {
	const struct linz_problem *problem;
	enum linz_level level;
	struct linz_outcome *outcome;
	struct linz_machine machine;
	struct search_completed completed;
	struct search_optional optional;
	struct search_order order;
	struct search_unplaced unplaced;
	struct search_stack stack;
	struct search_visited visited;
	struct search_budget budget;
	/* Texts and logs have an entry for each key; otherwise this is NULL. */
	struct search_longest *longest;
	uint32_t farthest_rank;	/* The highest unplaced.first_rank so far. */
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
	uint32_t first;

	if (search->level != LINZ_SEQUENTIAL)
		return search->unplaced.first_return;
	/* Within one process, the first operation called returns first. */
	first = search->unplaced.next[list];
	return first == list ? OP_NEVER : search->problem->ops[first].ret;
}

/* Return true if an earlier dequeue of the same drain is not placed yet. */
static inline bool
search_awaits_prior_dequeue(const struct search *search, uint32_t op)
{
	uint32_t before = search->completed.has_drains ?
	    linz_find_drain_predecessor(search->problem, op) : NONE;

	return before != NONE && !search->order.is_placed[before];
}

/* --- limits.c ------------------------------------------------------------ */

/*
 * Make room for one more element, as array_room() does, and charge it to the
 * search's memory limit.  Return 0, or -1 with ENOMEM.
 */
int	search_grow_array(struct search *search, void *array, size_t cnt,
	    size_t *cap, size_t size);

/* Append a word to the array.  Return 0, or -1 with ENOMEM. */
static inline int
search_push_word(struct search *search, struct search_words *array,
    uint32_t word)
{
	if (search_grow_array(search, &array->words, array->cnt, &array->cap,
	    sizeof(*array->words)) == -1)
		return -1;
	array->words[array->cnt++] = word;
	return 0;
}

/* Return true if the search has hit a limit, which budget.stop then names. */
bool	search_must_stop(struct search *search);

/* --- place_and_undo.c ---------------------------------------------------- */

/* Append an operation to the order, and apply it to the model. */
int	search_place_op(struct search *search, uint32_t op_index);

/* Place every read-only operation that may come next and fits the state. */
int	search_place_fitting_reads(struct search *search);

/* Undo the newest placements until keep_cnt remain. */
void	search_undo_placements(struct search *search, size_t keep_cnt);

/* Find the unplaced completed operation that returns first. */
void	search_update_first_return(struct search *search);

/* --- visited.c ----------------------------------------------------------- */

/*
 * Record a visit of the current configuration.  Return 1 if it must be
 * explored, 0 if an earlier visit covers it or a limit is hit, and -1 on error.
 */
int	search_mark_visited(struct search *search);

/* --- candidates.c -------------------------------------------------------- */

/* Push a frame that lists all the ways to extend the current order. */
int	search_push_choice_point(struct search *search);

/* --- setup.c ------------------------------------------------------------- */

int	search_init(struct search *search);
void	search_release(struct search *search);

#endif /* CMD_LINCHECK_JUDGE_ORDER_SEARCH_INSIDE_H */
