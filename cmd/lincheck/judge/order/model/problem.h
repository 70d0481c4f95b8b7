/*
 * problem: the input and the outcome of every method that looks for an order.
 *
 * An optional operation is one whose outcome is unknown: it may take effect at
 * any time after its call, or never.  All other operations are completed.
 */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_PROBLEM_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_PROBLEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "types.h"

/* This id stands for all values of a register that no operation reads. */
#define LINZ_UNREAD_VALUE	UINT32_MAX

/* A held mutex has the value 1, and a held lock its holder's id plus 1. */
#define LINZ_UNLOCKED	0

/*
 * The function of an operation says what it does to the state of a model.  Each
 * function uses these operands of struct linz_op:
 *
 *	READ			value, which code shared with CAS calls expected
 *	WRITE, APPEND		value
 *	CAS			expected, new_value
 *	ENQUEUE, DEQUEUE	item
 *	ADD, REMOVE		item
 *	SET_READ		list
 *	LOG_APPEND		item, offset_plus_one
 *	LOG_READ		list, start_offset
 *	TXN			first_part, parts_cnt
 *	COUNT, COUNT_READ	number_low, number_high
 *
 * A delete is a write of nil.  A dequeue has the item nil if it found the queue
 * empty, and an optional dequeue may have taken any item.  A lock is a register
 * on which acquire and release are compare-and-swaps.
 */
enum linz_f {
	LINZ_READ,
	LINZ_WRITE,
	LINZ_CAS,
	LINZ_APPEND,			/* Append text to a key's value. */
	LINZ_ENQUEUE,
	LINZ_DEQUEUE,
	LINZ_ADD,			/* Add an item to a set. */
	LINZ_REMOVE,
	LINZ_SET_READ,
	LINZ_LOG_APPEND,
	LINZ_LOG_READ,
	LINZ_TXN,
	LINZ_COUNT,			/* Add a number to a counter. */
	LINZ_COUNT_READ,
};

struct linz_op {
	/* The times of call and return.  An optional op returns at OP_NEVER. */
	int64_t call, ret;
	uint32_t history_op;		/* An index into the history. */
	uint32_t proc;			/* The value id of the process. */
	uint32_t key;			/* Keys are numbered from 0. */
	/*
	 * Values, items and lists are ids of the history's values.  Code that
	 * handles operations of any function says operand1 and operand2.  An
	 * unused operand is 0.
	 */
	union {
		uint32_t operand1;
		uint32_t value;
		uint32_t expected;	/* The register must hold this value. */
		uint32_t item;
		uint32_t list;		/* The items that a read returned. */
		uint32_t first_part;	/* An index into the problem's parts. */
		uint32_t number_low;
	};
	union {
		uint32_t operand2;
		uint32_t new_value;
		/*
		 * The append's position in the log plus 1, or 0 if it is
		 * unknown.
		 */
		uint32_t offset_plus_one;
		uint32_t start_offset;
		uint32_t parts_cnt;
		uint32_t number_high;
	};
	uint8_t f;			/* The function, an enum linz_f. */
	bool optional;
};

/* Return the number that an operation added to a counter, or read from it. */
static inline uint64_t
linz_counter_operand(const struct linz_op *op)
{
	return (uint64_t)op->number_high << 32 | op->number_low;
}

/* A part is one read or write within a transaction. */
struct linz_part {
	uint32_t key, value;
	bool write;
};

/* A problem is a set of operations that must be ordered together. */
struct linz_problem {
	const struct linz_op *ops;
	size_t cnt;
	/* The operations use consecutive keys: the first, and their number. */
	uint32_t first_key, keys;
	enum linz_model model;
	/* The initial value of each register, lock or counter. */
	uint32_t init;
	const struct op_values *values;
	const struct linz_part *parts;
};

/* Return part i of a transaction. */
static inline const struct linz_part *
linz_get_txn_part(const struct linz_problem *problem, const struct linz_op *op,
    uint32_t i)
{
	return &problem->parts[op->first_part + i];
}

/*
 * A drain is translated into dequeues that must stay in order.  Return the
 * completed dequeue before this one in its drain.  Return UINT32_MAX if there
 * is none, or if their times already order the two.
 */
static inline uint32_t
linz_find_drain_predecessor(const struct linz_problem *problem,
    uint32_t op_index)
{
	const struct linz_op *op = &problem->ops[op_index];

	for (uint32_t i = op_index;
	    i > 0 && problem->ops[i - 1].history_op == op->history_op; i--)
		if (!problem->ops[i - 1].optional)
			return problem->ops[i - 1].ret < op->call ?
			    UINT32_MAX : i - 1;
	return UINT32_MAX;
}

/* All searches on one history share these limits. */
struct linz_limit {
	struct mono deadline;
	size_t memory_max;
	uint64_t states_max;
	uint64_t states;	/* The number of states examined so far. */
	/* The settings with the progress callback, or NULL. */
	const struct linz_conf *conf;
};

/* The outcome of judging one problem.  Operations are indexes into its ops. */
struct linz_outcome {
	enum linz_verdict verdict;
	enum linz_reason reason;
	/*
	 * The number of completed operations in the longest order found, and in
	 * total.
	 */
	size_t placed, to_place;
	bool want_order, want_best;
	/* A valid order, after a yes with want_order. */
	uint32_t *order;
	size_t order_cnt;
	uint32_t *best;		/* The longest partial order, with want_best. */
	size_t best_cnt;
	/* After a no, a fast method may list the offending operations here. */
	uint32_t *proof;
	size_t proof_cnt;
	/* The number of states that the search examined. */
	uint64_t states;
	/*
	 * After a search has refuted linearizability: the first operation, by
	 * return time, that no partial order got past.  UINT32_MAX means
	 * unknown.
	 */
	uint32_t farthest;
};

/* --- writer_index.c ------------------------------------------------------ */

/* If the operation stores one value or item, set *value and return true. */
static inline bool
linz_get_written_value(const struct linz_op *op, uint32_t *value)
{
	*value = op->f == LINZ_CAS ? op->new_value : op->operand1;
	return op->f == LINZ_CAS || op->f == LINZ_WRITE ||
	    op->f == LINZ_ENQUEUE || op->f == LINZ_ADD ||
	    op->f == LINZ_LOG_APPEND;
}

/* A writer is an operation that stored a value or an item. */
struct linz_writer {
	uint64_t key_and_value;		/* The key is in the upper 32 bits. */
	int64_t call;
	uint32_t op;
};

/* An index of writers by key and value.  A zeroed index is empty. */
struct linz_writers {
	struct linz_writer *list;
	size_t cnt, cap;
};

/* Index all writes of a problem, including those within transactions. */
int	linz_writers_collect(struct linz_writers *writers,
	    const struct linz_problem *problem);

/* Build an index one writer at a time.  Sort it before the first lookup. */
int	linz_writers_add(struct linz_writers *writers, uint32_t key,
	    uint32_t value, int64_t call, uint32_t op);
void	linz_writers_sort(struct linz_writers *writers);

/* Return the writer of this value that was called first, or NULL. */
const struct linz_writer *linz_find_first_writer(
	    const struct linz_writers *writers, uint32_t key, uint32_t value);
void	linz_writers_release(struct linz_writers *writers);

#endif /* CMD_LINCHECK_JUDGE_ORDER_MODEL_PROBLEM_H */
