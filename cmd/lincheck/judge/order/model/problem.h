/* problem: operations in the terms of a model, as every method reads them. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_PROBLEM_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_PROBLEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "terms.h"

#define LINZ_NOBODYS	UINT32_MAX	/* a register's value nobody asks for */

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
	int64_t call, ret;		/* ret OP_NEVER when optional */
	uint32_t src;			/* index into the history */
	uint32_t proc;			/* value id */
	uint32_t key;			/* from 0 on */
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
		/* This is 0 if the append did not return its offset. */
		uint32_t offset_plus_one;
		uint32_t start_offset;
		uint32_t parts_cnt;
		uint32_t number_high;
	};
	uint8_t f;			/* enum linz_f */
	bool optional;
};

/* The number of LINZ_COUNT and LINZ_COUNT_READ. */
static inline uint64_t
linz_number(const struct linz_op *o)
{
	return (uint64_t)o->number_high << 32 | o->number_low;
}

struct linz_part {			/* of a transaction */
	uint32_t key, value;
	bool write;
};

/* Operations to be judged together. */
struct linz_prob {
	const struct linz_op *ops;
	size_t cnt;
	uint32_t key0, keys;		/* their keys are key0 .. key0+keys-1 */
	enum linz_model model;
	uint32_t init;			/* of registers; a lock's is 0, free */
	const struct op_values *v;
	const struct linz_part *parts;
};

/* Part i of a transaction, which has o->b of them. */
static inline const struct linz_part *
linz_part(const struct linz_prob *p, const struct linz_op *o, uint32_t i)
{
	return &p->parts[o->first_part + i];
}

/*
 * The dequeue before this one of the same drain, or UINT32_MAX: they come one
 * after the other, even where their times do not say so.
 */
static inline uint32_t
linz_before(const struct linz_prob *p, uint32_t op)
{
	const struct linz_op *o = &p->ops[op];

	for (uint32_t i = op; i > 0 && p->ops[i - 1].src == o->src; i--)
		if (!p->ops[i - 1].optional)
			return p->ops[i - 1].ret < o->call ? UINT32_MAX : i - 1;
	return UINT32_MAX;
}

/* Limits, shared by all that works on one history. */
struct linz_limit {
	struct mono deadline;
	size_t memory_max;
	uint64_t states_max;
	uint64_t states;		/* examined so far, all problems */
	const struct linz_conf *conf;	/* whose progress is told, or NULL */
};

/* What came out of one problem.  Indices are into its ops. */
struct linz_out {
	enum linz_verdict verdict;
	enum linz_reason reason;
	size_t placed, to_place;	/* the most any search could place */
	bool want_order, want_best;
	uint32_t *order;		/* on success, when wanted */
	size_t order_cnt;
	uint32_t *best;		/* on failure, when wanted: the longest order */
	size_t best_cnt;
	uint32_t *seed;	/* on failure, perhaps: ops that alone show it */
	size_t seed_cnt;
	/* Of a search for a linearizable order: what it took, and the first
	 * op, by return, that could never be placed; UINT32_MAX: not known. */
	uint64_t states;
	uint32_t farthest;
};

/* --- source.c -------------------------------------------------------- */

/* The value that it leaves behind, if that is one. */
static inline bool
linz_leaves(const struct linz_op *o, uint32_t *value)
{
	*value = o->f == LINZ_CAS ? o->new_value : o->operand1;
	return o->f == LINZ_CAS || o->f == LINZ_WRITE || o->f == LINZ_ENQUEUE ||
	    o->f == LINZ_ADD || o->f == LINZ_LOG_APPEND;
}

struct linz_source {			/* an operation that left a value */
	uint64_t what;			/* key and value */
	int64_t call;
	uint32_t op;
};

struct linz_sources {			/* zeroed: empty */
	struct linz_source *s;
	size_t cnt, cap;
};

/* All that the operations leave, those of transactions, too; then sorted. */
int	linz_sources_of(struct linz_sources *t, const struct linz_prob *p);

/* The same one by one; to be sorted before the first question. */
int	linz_source_add(struct linz_sources *t, uint32_t key, uint32_t value,
	    int64_t call, uint32_t op);
void	linz_sources_sort(struct linz_sources *t);

/* The first, by call, that left this value, or NULL. */
const struct linz_source *linz_source(const struct linz_sources *t,
	    uint32_t key, uint32_t value);
void	linz_sources_release(struct linz_sources *t);

#endif /* CMD_LINCHECK_JUDGE_ORDER_MODEL_PROBLEM_H */
