/*
 * sync_thread: a thread that makes durable what was journaled, while commands
 * start and run.  A request that comes during a sync is met by the next one.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_SYNC_THREAD_H
#define CMD_QPOP_RUN_DELIVERY_SYNC_THREAD_H

#include <stdint.h>

struct syncer;

/*
 * gap_ns, under a second, passes between two syncs.  Without a path, the queue
 * needs none.  NULL with errno.
 */
struct syncer *syncer_start(const char *path, int64_t gap_ns);
/* Make durable what has been journaled until now; do not wait for it. */
void	syncer_want(struct syncer *s);
/* Wait for the current sync, and start no other before syncer_go_on(). */
void	syncer_rest(struct syncer *s);
void	syncer_go_on(struct syncer *s);
int	syncer_error(struct syncer *s);	/* 0, or the errno that ended it */
void	syncer_stop(struct syncer *s);	/* and free; NULL is allowed */

#endif /* CMD_QPOP_RUN_DELIVERY_SYNC_THREAD_H */
