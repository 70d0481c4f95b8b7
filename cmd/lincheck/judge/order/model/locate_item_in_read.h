/* locate_item_in_read: choose the part of a long read that a proof quotes. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_LOCATE_ITEM_IN_READ_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_LOCATE_ITEM_IN_READ_H

#include "problem.h"

/*
 * Point the focus at the item's position in the read.  If the read lacks the
 * item, point it after the last item that was added before the missing one.
 * Only values, ops and cnt of the problem are used.  Return 0, or -1 with
 * ENOMEM.
 */
int	linz_locate_item_in_read(const struct linz_problem *problem,
	    const struct linz_op *read, uint32_t item, struct op_focus *focus);

#endif /* CMD_LINCHECK_JUDGE_ORDER_MODEL_LOCATE_ITEM_IN_READ_H */
