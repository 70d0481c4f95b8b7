/*
 * batch_answers: the statuses that a command with -b gives to single messages.
 *
 * The command writes lines "position status" to a file on its descriptor 3.
 * They count only if the command as a whole has not succeeded.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_BATCH_ANSWERS_H
#define CMD_QPOP_RUN_DELIVERY_BATCH_ANSWERS_H

#include "delivery.h"

/* Add the answers in the file to the facts of the deliveries that they name. */
void	batch_answers_read(struct deliveries *batch, int fd, bool quiet);

/* The command has succeeded.  Warn of each failure that is thus ignored. */
void	batch_answers_warn_if_ignored(const struct deliveries *batch, int fd);

#endif /* CMD_QPOP_RUN_DELIVERY_BATCH_ANSWERS_H */
