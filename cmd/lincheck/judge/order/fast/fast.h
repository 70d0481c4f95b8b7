/* fast: methods that need no search, each for one kind of problem. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_FAST_FAST_H
#define CMD_LINCHECK_JUDGE_ORDER_FAST_FAST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/lincheck/judge/order/model/problem.h"

/*
 * Each method returns 1 after it has set the verdict to yes or no, 0 if it
 * cannot judge this problem, and -1 on error.
 */
int	linz_check_register_zones(const struct linz_problem *problem,
	    struct linz_outcome *outcome);
int	linz_check_fifo(const struct linz_problem *problem,
	    struct linz_outcome *outcome);
int	linz_check_log_or_set(const struct linz_problem *problem,
	    struct linz_outcome *outcome);
int	linz_check_regular(const struct linz_problem *problem,
	    struct linz_outcome *outcome);
int	linz_check_grow_only_set(const struct linz_problem *problem,
	    enum linz_level level, struct linz_outcome *outcome);

/* This method can only refute: it finds a read of a value not yet written. */
int	linz_find_impossible_read(const struct linz_problem *problem,
	    enum linz_level level, struct linz_outcome *outcome);

#endif /* CMD_LINCHECK_JUDGE_ORDER_FAST_FAST_H */
