/*
 * sync_thread: a thread that makes durable what was journaled, while commands
 * start and run.  A request that comes during a sync is met by the next one.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_SYNC_THREAD_H
#define CMD_QPOP_RUN_DELIVERY_SYNC_THREAD_H

#include <stdint.h>

struct sync_thread;

/*
 * gap_ns, under a second, passes between two syncs.  Without a path, the queue
 * needs none.  NULL with errno.
 */
struct sync_thread *sync_thread_start(const char *path, int64_t gap_ns);
/* Make durable what has been journaled until now; do not wait for it. */
void	sync_thread_request(struct sync_thread *syncer);
/* Wait for the current sync, and start no other before sync_thread_resume(). */
void	sync_thread_pause(struct sync_thread *syncer);
void	sync_thread_resume(struct sync_thread *syncer);
/* 0, or the errno that ended it */
int	sync_thread_error(struct sync_thread *syncer);
/* and free; NULL is allowed */
void	sync_thread_stop(struct sync_thread *syncer);

#endif /* CMD_QPOP_RUN_DELIVERY_SYNC_THREAD_H */
