/*
 * sync_thread: a thread that makes durable what was journaled, while commands
 * start and run.  A request that comes during a sync is met by the next one.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_SYNC_THREAD_H
#define CMD_QPOP_RUN_DELIVERY_SYNC_THREAD_H

#include <stdint.h>

struct sync_thread;

/*
 * Start the thread.  It pauses for gap_ns, which must be under a second, after
 * each sync.  path is NULL for a queue that needs no sync.  Returns NULL with
 * errno on failure.
 */
struct sync_thread *sync_thread_start(const char *path, int64_t gap_ns);
/* Make durable what has been journaled until now; do not wait for it. */
void	sync_thread_request(struct sync_thread *syncer);
/* Wait for the current sync, and start no other before sync_thread_resume(). */
void	sync_thread_pause(struct sync_thread *syncer);
void	sync_thread_resume(struct sync_thread *syncer);
/* Return the errno of a failed sync, which ends the thread; or 0. */
int	sync_thread_error(struct sync_thread *syncer);
/* End the thread, and free it.  NULL is allowed. */
void	sync_thread_stop(struct sync_thread *syncer);

#endif /* CMD_QPOP_RUN_DELIVERY_SYNC_THREAD_H */
