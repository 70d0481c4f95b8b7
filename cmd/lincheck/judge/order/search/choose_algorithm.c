/* choose_algorithm: judge one object with the fastest method that fits it. */

#include <stdlib.h>

#include "cmd/lincheck/judge/order/fast/fast.h"
#include "search.h"

void
linz_outcome_release(struct linz_outcome *outcome)
{
	bool order = outcome->want_order, best = outcome->want_best;

	free(outcome->order);
	free(outcome->best);
	free(outcome->proof);
	*outcome = (struct linz_outcome){ .want_order = order, .want_best =
	    best, .placed = outcome->placed, .farthest = UINT32_MAX };
}

int
linz_decide_problem(const struct linz_problem *problem, enum linz_level level,
    struct linz_limit *limit, struct linz_outcome *outcome)
{
	int rc = 0;

	linz_outcome_release(outcome);
	if (level == LINZ_REGULAR) {
		rc = linz_check_regular(problem, outcome);
		if (rc == 0) {
			outcome->verdict = LINZ_UNKNOWN;
			outcome->reason = LINZ_NO_MEANING;
		}
		return rc == -1 ? -1 : 0;
	}
	if (level == LINZ_LINEARIZABLE) {
		rc = linz_check_register_zones(problem, outcome);
		if (rc == 0)
			rc = linz_check_fifo(problem, outcome);
		if (rc == 0)
			rc = linz_check_log_or_set(problem, outcome);
	}
	if (rc == 0)
		rc = linz_find_impossible_read(problem, level, outcome);
	if (rc == 0)
		rc = linz_check_grow_only_set(problem, level, outcome);
	if (rc != 0)
		return rc == -1 ? -1 : 0;
	return linz_search_order(problem, level, limit, outcome);
}
