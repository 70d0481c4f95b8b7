/*
 * bind_ops_to_model: choose the model of a history, and translate its
 * operations.
 */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_BIND_OPS_TO_MODEL_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_BIND_OPS_TO_MODEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "problem.h"

/* The operations of a history, translated into those of a model. */
struct linz_bound {
	struct linz_op *ops;		/* Sorted by key, then by call time. */
	size_t cnt, cap;
	struct linz_part *parts;
	size_t parts_cnt, parts_cap;
	struct op_numbers keys;		/* Maps each key to a number from 0. */
	uint32_t *list;		/* linz_parse_list() leaves its items here. */
	size_t list_cnt, list_cap;
	/* A character that occurs inside an item cannot separate items. */
	bool items_have_space, items_have_tab;
	bool has_empty_item;	/* The empty string is used as an item. */
	/* Items that are split from a text get this kind. */
	enum op_kind item_kind;
	size_t longest_drain;	/* The most items that one drain took. */
	/* The number of drains.  Each adds a dequeue that finds nothing. */
	size_t drains;
	/* Successful acquires return a value, so nil means failure. */
	bool acquires_have_results;
	enum linz_model model;
	/* A second model that fits the history, or LINZ_AUTO. */
	enum linz_model other;
	bool keyed;
};

/* --- guess_model.c ------------------------------------------------------- */

bool	linz_model_has_function(enum linz_model model, enum op_fn fn);

/* Return true if --init applies to the model. */
bool	linz_takes_initial_value(enum linz_model model);

/*
 * Guess the model from the history's functions and values, unless it is set
 * already.  Also note in bound how keys, items and results are written.
 */
void	linz_guess_model(struct op_history *history,
	    const struct linz_conf *conf, struct linz_bound *bound);

/* Return true if the value is "false" or "0", which mean "not done". */
bool	linz_is_false_or_zero(const struct op_values *values, uint32_t id);

/* Parse an integer, quoted or not.  Return 0, or -1 for any other value. */
int	linz_parse_integer(const struct op_values *values, uint32_t id,
	    int64_t *n);

/* --- parse_item_list.c --------------------------------------------------- */

/*
 * Store the items of a list or a text in bound->list, until the next call.
 * With is_cas, the items are the two values of a cas, and a dash means nil.
 */
int	linz_parse_list(struct op_history *history, struct linz_bound *bound,
	    uint32_t id, bool is_cas);
int	linz_append_to_list(struct linz_bound *bound, uint32_t id);

/* --- infer_initial_items.c ----------------------------------------------- */

/*
 * For --init-unknown: if an item was read before anybody added it, insert an
 * operation that adds it at the start of the history.
 */
int	linz_add_initial_items(struct op_history *history,
	    struct linz_bound *bound);

/* --- drain_times.c ------------------------------------------------------- */

int	linz_assign_drain_times(struct linz_bound *bound);

/* --- bind_ops_to_model.c ------------------------------------------------- */

/*
 * Translate the history into *bound.  Return 0, or -1 with errno.  After
 * EBADMSG, result names the operation that does not fit the model.
 */
int	linz_bind_history(struct op_history *history,
	    const struct linz_conf *conf, struct linz_bound *bound,
	    struct linz_result *result);
void	linz_bound_release(struct linz_bound *bound);

#endif /* CMD_LINCHECK_JUDGE_ORDER_MODEL_BIND_OPS_TO_MODEL_H */
