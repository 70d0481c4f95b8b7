/* fast: methods that need no search, each for one kind of problem. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_FAST_FAST_H
#define CMD_LINCHECK_JUDGE_ORDER_FAST_FAST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/lincheck/judge/order/model/problem.h"

/*
 * Each returns 1 with o->verdict YES or NO, 0 when the problem is not of the
 * kind it can judge, -1 on error.
 */
int	linz_zone(const struct linz_prob *p, struct linz_out *o);
int	linz_fifo(const struct linz_prob *p, struct linz_out *o);
int	linz_slot(const struct linz_prob *p, struct linz_out *o);
int	linz_regular(const struct linz_prob *p, struct linz_out *o);
int	linz_growing(const struct linz_prob *p, enum linz_level level,
	    struct linz_out *o);

/* Only ever NO: something was seen that nobody can have written. */
int	linz_quick(const struct linz_prob *p, enum linz_level level,
	    struct linz_out *o);

#endif /* CMD_LINCHECK_JUDGE_ORDER_FAST_FAST_H */
