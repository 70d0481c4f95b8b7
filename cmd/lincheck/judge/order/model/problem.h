/* problem: operations in the terms of a model, as every method reads them. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_PROBLEM_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_PROBLEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "terms.h"

#define LINZ_NOBODYS	UINT32_MAX	/* a register's value nobody asks for */

/*
 * What an operation does, in terms of a model's state.  A lock is a register
 * in which acquire and release are compare-and-swaps: 0 is free.
 */
enum linz_f {
	LINZ_READ,			/* a: what it returned */
	LINZ_WRITE,			/* a: del writes nil */
	LINZ_CAS,			/* a: old, b: new */
	LINZ_APPEND,			/* a: text put behind the value */
	LINZ_ENQUEUE,			/* a */
	LINZ_DEQUEUE,			/* a: nil: empty; optional: anything */
	LINZ_ADD,			/* a: element */
	LINZ_REMOVE,			/* a */
	LINZ_SET_READ,			/* a: list */
	LINZ_LOG_APPEND,		/* a; b: offset it got + 1, or 0 */
	LINZ_LOG_READ,			/* a: list; b: offset it begins at */
	LINZ_TXN,			/* a: first part, b: how many */
	LINZ_COUNT,			/* a, b: halves of what is added */
	LINZ_COUNT_READ,		/* the same of the sum */
};

struct linz_op {
	int64_t call, ret;		/* ret OP_NEVER when optional */
	uint32_t src;			/* index into the history */
	uint32_t proc;			/* value id */
	uint32_t key;			/* from 0 on */
	uint32_t a, b;
	uint8_t f;			/* enum linz_f */
	bool optional;
};

/* The number of LINZ_COUNT and LINZ_COUNT_READ. */
static inline uint64_t
linz_number(const struct linz_op *o)
{
	return (uint64_t)o->b << 32 | o->a;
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
	return &p->parts[o->a + i];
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
	*value = o->f == LINZ_CAS ? o->b : o->a;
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
