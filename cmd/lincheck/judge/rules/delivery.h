/* delivery: the level eventual for queues. */
#ifndef CMD_LINCHECK_JUDGE_RULES_DELIVERY_H
#define CMD_LINCHECK_JUDGE_RULES_DELIVERY_H

#include "cmd/lincheck/judge/finding/finding.h"
#include "cmd/lincheck/judge/order/model/bind.h"

/*
 * Count the lost, repeated and invented items of all queues into f->items.
 * A violation sets the verdict of f, and a missing drain sets its reason.
 * Returns 0, or -1 with ENOMEM.
 */
int	delivery_check(const struct linz_bound *bound, struct finding *f);

#endif /* CMD_LINCHECK_JUDGE_RULES_DELIVERY_H */
