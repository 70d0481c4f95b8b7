/* inside: what the files of the judge share. */
#ifndef CMD_LINCHECK_JUDGE_INSIDE_H
#define CMD_LINCHECK_JUDGE_INSIDE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/lincheck/history/op.h"
#include "lib/clock.h"
#include "digest.h"
#include "linz.h"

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

/* --- bind.c ---------------------------------------------------------- */

struct linz_bound {
	struct linz_op *ops;		/* by key, then by call */
	size_t cnt, cap;
	struct linz_part *parts;
	size_t parts_cnt, parts_cap;
	struct op_numbers keys;		/* of their value ids */
	uint32_t *list;			/* being made */
	size_t list_cnt, list_cap;
	bool with_blank, with_tab;	/* an item of interval lines has one */
	bool with_empty;		/* or is "" */
	enum op_kind item_kind;		/* of items in a text */
	size_t drain_most;		/* items of one drain */
	size_t drains;			/* each found nothing in the end */
	bool lock_answers;		/* acquires say that they succeeded */
	enum linz_model model;
	enum linz_model other;	/* that fits, too, or LINZ_AUTO */
	bool keyed;
};

/* --- guess.c --------------------------------------------------------- */

/* Is the function one of the model's? */
bool	linz_model_has(enum linz_model model, enum op_fn fn);

/* Can it begin with a value? */
bool	linz_takes_init(enum linz_model model);

/* Choose the models by functions and values; note what bindings need. */
void	linz_guess(struct op_history *h, const struct linz_conf *conf,
	    struct linz_bound *b);

/* Is this how a store says that it did nothing? */
bool	linz_says_no(const struct op_values *v, uint32_t id);

/* A whole number, in quotes or not: 0, -1. */
int	linz_whole(const struct op_values *v, uint32_t id, int64_t *n);

/* --- items.c --------------------------------------------------------- */

/* The items of a list or text become b->list; cas: they are two values, and a
 * dash is nil. */
int	linz_items(struct op_history *h, struct linz_bound *b, uint32_t id,
	    bool cas);

/* Items that were seen and never put there get an operation before all others
 * that does it: a history that begins in the middle. */
int	linz_begin_earlier(struct op_history *h, struct linz_bound *b);

/* --- drain.c --------------------------------------------------------- */

int	linz_spread_drains(struct linz_bound *b);

/* --- bind.c again ---------------------------------------------------- */

int	linz_bind(struct op_history *h, const struct linz_conf *conf,
	    struct linz_bound *b, struct linz_result *r);
void	linz_bound_release(struct linz_bound *b);

/* --- machine.c ------------------------------------------------------- */

/* How the state is kept. */
enum linz_kind {
	KIND_REG, KIND_STR, KIND_FIFO, KIND_SET, KIND_LOG, KIND_MULTI,
	KIND_STACK, KIND_BAG, KIND_COUNTER
};

struct linz_cell {			/* the state of one key */
	struct digest d;
	uint32_t val;			/* REG, MULTI; STR: 0 is absent */
	uint32_t head, tail;		/* of items: FIFO, LOG */
};

struct linz_undo {
	struct linz_cell cell;
	uint64_t h[2];
	uint32_t at, item;		/* of items: what was there */
};

struct linz_element {
	uint32_t key, value;
};

struct linz_machine {
	const struct linz_prob *p;
	enum linz_kind kind;
	uint64_t h[2];			/* fingerprint of the whole state */
	struct linz_cell *cells;	/* by key - key0 */
	uint32_t *items;		/* of queues and logs, in a row */
	struct linz_element *elements;	/* of sets, sorted */
	size_t elements_cnt;
	uint8_t *in;			/* by element: is it in the set? */
	struct digest *digests;	/* of each op's argument or result */
	uint32_t *undo_vals;		/* of transactions, a stack */
	size_t undo_cnt, undo_cap;
	size_t size;			/* bytes */
};

int	linz_machine_init(struct linz_machine *m, const struct linz_prob *p);
void	linz_machine_release(struct linz_machine *m);
bool	linz_can(const struct linz_machine *m, uint32_t op);
int	linz_do(struct linz_machine *m, uint32_t op, struct linz_undo *u);
void	linz_undo(struct linz_machine *m, uint32_t op,
	    const struct linz_undo *u);

/* Whether the set holds it now; NULL: it never can. */
uint8_t	*linz_element(const struct linz_machine *m, uint32_t key,
	    uint32_t value);

/* Can it never change the state, whatever that is? */
bool	linz_pure(const struct linz_prob *p, const struct linz_op *op);

/* --- the judges ------------------------------------------------------ */

/*
 * Each returns 1 with o->verdict YES or NO, 0 when the problem is not of the
 * kind it can judge, -1 on error.
 */
int	linz_zone(const struct linz_prob *p, struct linz_out *o);
int	linz_fifo(const struct linz_prob *p, struct linz_out *o);
int	linz_slot(const struct linz_prob *p, struct linz_out *o);
int	linz_regular(const struct linz_prob *p, struct linz_out *o);

/* Only ever NO: something was seen that nobody can have written. */
int	linz_quick(const struct linz_prob *p, enum linz_level level,
	    struct linz_out *o);

/* Always a verdict, or UNKNOWN with the reason: 0, -1. */
int	linz_search(const struct linz_prob *p, enum linz_level level,
	    struct linz_limit *limit, struct linz_out *o);

#define LINZ_NOBODYS	UINT32_MAX	/* a register's value nobody asks for */

/* --- decide.c -------------------------------------------------------- */

/* The best of these for the level. */
int	linz_decide(const struct linz_prob *p, enum linz_level level,
	    struct linz_limit *limit, struct linz_out *o);
void	linz_out_release(struct linz_out *o);	/* keeps what is wanted, placed */

/* --- explain.c ------------------------------------------------------- */

/*
 * The values that make a difference to a register at the start: what somebody
 * may have found there, and one that nobody did: 1 *starts of them, 0 they are
 * more than max, which is at most LINZ_STARTS_MAX, -1.
 */
#define LINZ_STARTS_MAX	256
int	linz_starts(struct op_values *v, const struct linz_op *ops, size_t cnt,
	    enum linz_level level, uint32_t *value, size_t max, size_t *starts);

/* Fill the failure's part of r for a problem that is not at this level. */
int	linz_explain(const struct linz_prob *p, const struct op_history *h,
	    const struct linz_conf *conf, enum linz_level level,
	    const struct linz_out *o, struct linz_result *r);

/* --- sweep.c --------------------------------------------------------- */

/*
 * Drop the optional operations whose effect no completed one can have seen,
 * nor an optional one that was seen itself.
 */
int	linz_sweep(const struct linz_prob *p, struct linz_op *ops, size_t *cnt);
bool	linz_has_texts(const struct linz_prob *p);	/* appended to */

/* --- classify.c ------------------------------------------------------ */

/* Name the anomaly that ops (by call) show; say in r->words what is wrong. */
int	linz_classify(const struct linz_prob *p, const struct op_history *h,
	    const struct linz_op *ops, size_t cnt, enum linz_level level,
	    struct linz_result *r);

/* An acquire whose holder cannot have let go when this one was given the lock,
 * whatever else happened; or NULL. */
const struct linz_op *linz_holder(const struct linz_prob *p,
	    const struct linz_op *given);

/* --- why.c ----------------------------------------------------------- */

/* Fill placed_ops and why of r for these ops, which have no order. */
int	linz_why(const struct linz_prob *p, const struct op_history *h,
	    const struct linz_op *ops, size_t cnt, enum linz_level level,
	    struct linz_result *r);

/* --- say.c ----------------------------------------------------------- */

/* "lines 3 and 4: read x -> 1 by process 2". */
int	linz_say_op(const struct op_history *h, uint32_t op, struct buf *b);

#endif /* CMD_LINCHECK_JUDGE_INSIDE_H */
