/*
 * queue_delivery: check that a queue eventually delivers every acknowledged
 * item.
 */
#ifndef CMD_LINCHECK_JUDGE_RULES_QUEUE_DELIVERY_H
#define CMD_LINCHECK_JUDGE_RULES_QUEUE_DELIVERY_H

#include "cmd/lincheck/judge/finding/finding.h"
#include "cmd/lincheck/judge/order/model/bind_ops_to_model.h"

/*
 * Count the lost, repeated and invented items of all queues in the finding.  A
 * violation sets its verdict, and a missing drain sets its reason.  Return 0,
 * or -1 with ENOMEM.
 */
int	delivery_check(const struct linz_bound *bound, struct finding *finding);

#endif /* CMD_LINCHECK_JUDGE_RULES_QUEUE_DELIVERY_H */
