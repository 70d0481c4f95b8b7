/*
 * retry_policy: apply the limit on tries and the backoff to a failed message,
 * and report the failure.  The wait of "qctl snooze" replaces the backoff.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_RETRY_POLICY_H
#define CMD_QPOP_RUN_DELIVERY_RETRY_POLICY_H

#include "delivery.h"
#include "cmd/qpop/io/stderr_log.h"
#include "cmd/qpop/qpop.h"

/*
 * At a terminal or with -v, warn once if base_ns exceeds the longest backoff.
 */
void	retry_warn_if_backoff_capped(const struct options *options,
	    int64_t base_ns);

/*
 * After source_decide_disposition(), prepare and report a retry or a dead
 * letter.
 */
void	retry_policy_apply(struct delivery *delivery,
	    const struct stderr_log *stderr_log);

/*
 * If the delivery's status asks qpop to take no more messages, say so and
 * return qpop's exit status.  Otherwise return 0.
 */
int	report_job_stop_request(const struct delivery *delivery);

#endif /* CMD_QPOP_RUN_DELIVERY_RETRY_POLICY_H */
