/* decide: judge one object with the fastest method that fits it. */

#include <stdlib.h>

#include "cmd/lincheck/judge/order/fast/fast.h"
#include "search.h"

void
linz_out_release(struct linz_out *o)
{
	bool order = o->want_order, best = o->want_best;

	free(o->order);
	free(o->best);
	free(o->seed);
	*o = (struct linz_out){ .want_order = order, .want_best = best,
	    .placed = o->placed, .farthest = UINT32_MAX };
}

int
linz_decide(const struct linz_prob *p, enum linz_level level,
    struct linz_limit *limit, struct linz_out *o)
{
	int rc = 0;

	linz_out_release(o);
	if (level == LINZ_REGULAR) {
		rc = linz_regular(p, o);
		if (rc == 0) {
			o->verdict = LINZ_UNKNOWN;
			o->reason = LINZ_NO_MEANING;
		}
		return rc == -1 ? -1 : 0;
	}
	if (level == LINZ_LINEARIZABLE) {
		rc = linz_zone(p, o);
		if (rc == 0)
			rc = linz_fifo(p, o);
		if (rc == 0)
			rc = linz_slot(p, o);
	}
	if (rc == 0)
		rc = linz_quick(p, level, o);
	if (rc == 0)
		rc = linz_growing(p, level, o);
	if (rc != 0)
		return rc == -1 ? -1 : 0;
	return linz_search(p, level, limit, o);
}
