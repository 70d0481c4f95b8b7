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

/* While a batch is filling, ask batch_wait_delays_take() this often. */
#define BATCH_WAIT_POLL_NS	(2 * NUM_NS_PER_MS)

/* This struct starts zeroed. */
struct batch_wait {
	bool waiting;		/* A batch is filling. */
	struct mono until;	/* The wait ends at this time. */
	uint64_t overdue_cnt;	/* The messages that have waited long enough. */
};

/* Should a take of this many messages be left out for now? */
bool	batch_wait_delays_take(struct batch_wait *batch_wait,
	    const struct source *source, uint64_t wanted);

void	batch_wait_record_take(struct batch_wait *batch_wait,
	    const struct source *source, uint64_t wanted, uint64_t taken);

#endif /* CMD_QPOP_RUN_DELIVERY_BATCH_WAIT_H */
