/*
 * results_sync: threads that make results durable while other jobs run.
 *
 * A result needs several syncs, which take longer than a short job.  The kernel
 * lets syncs that run at the same time share commits and flushes of the disk.
 */
#ifndef CMD_QPOP_RUN_OUTPUT_RESULTS_SYNC_H
#define CMD_QPOP_RUN_OUTPUT_RESULTS_SYNC_H

#include "cmd/qpop/io/results_directory.h"
#include "cmd/qpop/run/delivery/source_queue.h"

#define RESULTS_SYNC_MAX	8U

struct results_sync;

/* Failures end the program. */
struct results_sync *results_sync_open(void);

/* No sync may be running.  This and the following functions accept NULL. */
void	results_sync_close(struct results_sync *syncs);

/*
 * After result_end_output(), take over the result of a successful job and the
 * list of its one message.
 * Returns false if the caller must complete the result itself.
 */
bool	results_sync_try_start(struct results_sync *syncs,
	    struct result *result,
	    const char *status, struct deliveries *message);

/*
 * Acknowledge the messages whose results are durable by now.  Returns -1 if a
 * result has failed; its message returns to the queue.
 */
int	results_sync_reap_finished(struct results_sync *syncs);

/*
 * The number of results that results_sync_reap_finished() has yet to complete.
 */
size_t	results_sync_count_busy(const struct results_sync *syncs);

#endif /* CMD_QPOP_RUN_OUTPUT_RESULTS_SYNC_H */
