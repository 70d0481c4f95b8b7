/* bind: choose the model of a history, and translate its operations. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_BIND_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_BIND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "problem.h"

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

/* --- bind.c ---------------------------------------------------------- */

int	linz_bind(struct op_history *h, const struct linz_conf *conf,
	    struct linz_bound *b, struct linz_result *r);
void	linz_bound_release(struct linz_bound *b);

#endif /* CMD_LINCHECK_JUDGE_ORDER_MODEL_BIND_H */
