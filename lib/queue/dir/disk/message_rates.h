/*
 * message_rates: how fast messages were pushed and finished in the last minute.
 *
 * The control page has a slot for each second and each of the two counters.
 * The first process that may change a counter in that second stores its value.
 */
#ifndef LIB_QUEUE_DIR_DISK_MESSAGE_RATES_H
#define LIB_QUEUE_DIR_DISK_MESSAGE_RATES_H

#include "control_page.h"

/* All rates are in messages a second. */
struct rates {
	double pushed, finished;
	/* The rate at which the depth falls, or 0 if it does not. */
	double drained;
};

/* Store the counter's value for this second.  Call it before each change. */
void	rates_sample(_Atomic uint64_t *slots, struct mono now, uint64_t count);
/* `pushed` and `finished` are the present values of the counters. */
struct rates rates_measure(const struct control *ctl, struct mono now,
	    uint64_t pushed, uint64_t finished);

#endif /* LIB_QUEUE_DIR_DISK_MESSAGE_RATES_H */
