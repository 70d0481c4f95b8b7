/* search: decide a problem; search for an order if no fast method fits. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_SEARCH_SEARCH_H
#define CMD_LINCHECK_JUDGE_ORDER_SEARCH_SEARCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/lincheck/judge/order/model/problem.h"

/*
 * Search for a valid order.  If a limit is hit, the verdict is LINZ_UNKNOWN
 * with a reason.  Return 0, or -1 on error.
 */
int	linz_search_order(const struct linz_problem *problem,
	    enum linz_level level, struct linz_limit *limit,
	    struct linz_outcome *outcome);

/* --- choose_algorithm.c -------------------------------------------------- */

/* Judge a problem by a fast method if one applies, and otherwise by search. */
int	linz_decide_problem(const struct linz_problem *problem,
	    enum linz_level level, struct linz_limit *limit,
	    struct linz_outcome *outcome);

/* Reset an outcome, but keep want_order, want_best and placed. */
void	linz_outcome_release(struct linz_outcome *outcome);

/* --- drop_unobserved.c --------------------------------------------------- */

/*
 * Remove from ops the optional operations whose effect no completed operation
 * can have observed, directly or through other optional operations.
 */
int	linz_drop_unobserved(const struct linz_problem *problem,
	    struct linz_op *ops, size_t *cnt);
bool	linz_has_text_appends(const struct linz_problem *problem);

#endif /* CMD_LINCHECK_JUDGE_ORDER_SEARCH_SEARCH_H */
