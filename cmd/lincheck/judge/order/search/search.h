/* search: decide a problem; search for an order if no fast method fits. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_SEARCH_SEARCH_H
#define CMD_LINCHECK_JUDGE_ORDER_SEARCH_SEARCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/lincheck/judge/order/model/problem.h"

/* Always a verdict, or UNKNOWN with the reason: 0, -1. */
int	linz_search(const struct linz_prob *p, enum linz_level level,
	    struct linz_limit *limit, struct linz_out *o);

/* --- decide.c -------------------------------------------------------- */

/* The same, by a fast method if one fits. */
int	linz_decide(const struct linz_prob *p, enum linz_level level,
	    struct linz_limit *limit, struct linz_out *o);
/* keeps what is wanted, placed */
void	linz_out_release(struct linz_out *o);

/* --- drop_unobserved.c ----------------------------------------------- */

/*
 * Drop the optional operations whose effect no completed one can have seen,
 * nor an optional one that was seen itself.
 */
int	linz_sweep(const struct linz_prob *p, struct linz_op *ops, size_t *cnt);
bool	linz_has_texts(const struct linz_prob *p);	/* appended to */

#endif /* CMD_LINCHECK_JUDGE_ORDER_SEARCH_SEARCH_H */
