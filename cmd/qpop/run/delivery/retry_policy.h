/*
 * retry_policy: what the end of a command means for one of its messages.
 *
 *	0, or --ok	acknowledged
 *	75, 111		retried later; the try does not count
 *	65, 100		dead at once
 *	126, 127, 255	as any other status, but qpop takes no more messages
 *	any other	retried later, or dead after the last try
 *
 * After "qctl snooze", 0 counts as 75, and its wait replaces the backoff.
 *
 * The status of a command that we stopped means nothing, because the command
 * may have exited cleanly with its work half done.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_RETRY_POLICY_H
#define CMD_QPOP_RUN_DELIVERY_RETRY_POLICY_H

#include "cmd/qpop/io/errlog.h"
#include "cmd/qpop/qpop.h"
#include "delivery.h"

/* Convert a status of wait(2) to a delivery's.  One of --ok becomes 0. */
int	outcome_read_status(const struct options *options, int wait_status);

/* Tell a person, once, if this first backoff is beyond the limit. */
void	outcome_check_backoff(const struct options *options, int64_t base_ns);

/* Set the delivery's fate from its end and status, and report it. */
void	outcome_decide(struct delivery *delivery, const struct errlog *errlog);

/* Does this status of a command ask qpop to take no more messages? */
bool	outcome_is_stop(int status);

/*
 * If the delivery's status asks qpop to take no more messages, say so and
 * return qpop's exit status.  Otherwise return 0.
 */
int	outcome_check_stop(const struct delivery *delivery);

/*
 * A command with a batch can write lines "record status" to a file on its
 * descriptor 3.  Give the deliveries that it names these statuses.
 */
void	outcome_read_reports(struct deliveries *batch, int fd, bool quiet);

/* The command has succeeded, so its reports are ignored.  Name the failures. */
void	outcome_warn_of_reports(const struct deliveries *batch, int fd);

#endif /* CMD_QPOP_RUN_DELIVERY_RETRY_POLICY_H */
