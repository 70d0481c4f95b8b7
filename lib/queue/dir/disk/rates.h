/*
 * rates: how fast messages were pushed and finished in the last minute.
 *
 * The control page has a slot for each second and each of the two counters.
 * The first process that may change a counter in that second stores its value.
 */
#ifndef LIB_QUEUE_DIR_DISK_RATES_H
#define LIB_QUEUE_DIR_DISK_RATES_H

#include "control_page.h"

struct rates {			/* All are messages a second. */
	double pushed, finished;
	double drained;		/* The depth falls this fast; or 0. */
};

/* Call this before changing the counter. */
void	rates_sample(_Atomic uint64_t *slots, struct mono now, uint64_t count);
/* `pushed` and `finished` are the present values of the counters. */
struct rates rates_measure(const struct control *ctl, struct mono now,
	    uint64_t pushed, uint64_t finished);

#endif /* LIB_QUEUE_DIR_DISK_RATES_H */
