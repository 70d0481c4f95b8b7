/*
 * batch_wait: put off a take until the qpush before qpop has stored a whole
 * batch.
 *
 * Otherwise a slow producer would cause one command for each message.  The
 * messages wait in the queue, where other consumers can still take them.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_BATCH_WAIT_H
#define CMD_QPOP_RUN_DELIVERY_BATCH_WAIT_H

#include "source_queue.h"
#include "lib/base/num.h"

/* While a batch is filling, ask gather_puts_off() this often. */
#define GATHER_LOOK_NS	(2 * NUM_NS_PER_MS)

/* It starts zeroed. */
struct gather {
	bool waiting;		/* A batch is filling, */
	struct mono until;	/* at most until this time. */
	uint64_t overdue_cnt;	/* So many messages have waited long enough. */
};

/* Should a take of this many messages be left out for now? */
bool	gather_puts_off(struct gather *gather, const struct source *source,
	    uint64_t wanted);

void	gather_count_take(struct gather *gather, const struct source *source,
	    uint64_t wanted, uint64_t taken);

#endif /* CMD_QPOP_RUN_DELIVERY_BATCH_WAIT_H */
