/* explain: find the few operations that prove a violation, and name it. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_EXPLAIN_H
#define CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_EXPLAIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/lincheck/judge/order/model/problem.h"

/* Values and items in an explanation are cut off after this many bytes. */
#define EXPLAIN_VALUE_MAX	60
#define EXPLAIN_ITEM_MAX	30

/* --- list_initial_values.c ----------------------------------------------- */

/*
 * List the initial values of a register that are worth trying: those that an
 * operation may have found there, and one that none did.  Return 1 with their
 * number in *starts, 0 if there are more than max, and -1 on error.  max must
 * not exceed LINZ_INITIAL_VALUES_MAX.
 */
#define LINZ_INITIAL_VALUES_MAX	256
int	linz_list_initial_values(struct op_values *values,
	    const struct linz_op *ops, size_t cnt, enum linz_level level,
	    uint32_t *value, size_t max, size_t *starts);

/* --- shrink_violation.c -------------------------------------------------- */

/* Store in result the proof and description of a problem's violation. */
int	linz_explain_violation(const struct linz_problem *problem,
	    const struct op_history *history, const struct linz_conf *conf,
	    enum linz_level level, const struct linz_outcome *outcome,
	    struct linz_result *result);

/* --- classify_anomaly.c -------------------------------------------------- */

/* Name the anomaly that ops, in call order, show; describe it in result. */
int	linz_classify_anomaly(const struct linz_problem *problem,
	    const struct op_history *history, const struct linz_op *ops,
	    size_t cnt, enum linz_level level, struct linz_result *result);

/* --- classify_lock.c ----------------------------------------------------- */

/*
 * Return an acquire that conflicts with the given one, because no release can
 * have come between the two.  Return NULL if none is found.
 */
const struct linz_op *linz_find_other_holder(const struct linz_problem *problem,
	    const struct linz_op *given);

/*
 * Check whether, when the given acquire ended, at least two more acquires had
 * ended than releases had begun.  If so, return the acquire that ended last
 * before it; otherwise return NULL.
 */
const struct linz_op
	    *linz_find_surplus_acquire(const struct linz_problem *problem,
	    const struct linz_op *given, size_t *acquires, size_t *releases);

/* --- longest_order.c ----------------------------------------------------- */

/* Store in result the longest partial order of ops, and why it ends there. */
int	linz_explain_longest_order(const struct linz_problem *problem,
	    const struct op_history *history, const struct linz_op *ops,
	    size_t cnt, enum linz_level level, struct linz_result *result);

#endif /* CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_EXPLAIN_H */
