/* focus: which part of a long read of a set or log a proof should quote. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_FOCUS_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_FOCUS_H

#include "problem.h"

/*
 * Find the item in the read.  If the read lacks it, find its gap: that follows
 * the last item of the read that was added before it.  Only v, ops and cnt of
 * the problem are used.  Returns 0, or -1 with ENOMEM.
 */
int	linz_focus(const struct linz_prob *p, const struct linz_op *read,
	    uint32_t item, struct op_focus *focus);

#endif /* CMD_LINCHECK_JUDGE_ORDER_MODEL_FOCUS_H */
