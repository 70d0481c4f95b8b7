/*
 * qpush_presence: how qpop sees what qpush does in "qpush jobs | qpop jobs".
 *
 * Source:  dsqueue-pipe(7); fcntl(2), whose record locks also work on a pipe.
 * Layout:  qpush locks a byte of its standard output, and qpop tests for locks
 *          on its standard input.  The offset tells the state of qpush and its
 *          queue.  No data passes, no other reader notices, and the kernel
 *          drops the locks when qpush ends.  The pipe's sticky bit outlives
 *          qpush, which sets it as it begins and clears it if it succeeds.
 *          The owner's execute bit is set with it, and never cleared.
 * Errors:  None.  Without a pipe or without locks, qpush is not seen.
 */
#ifndef LIB_QPIPE_QPUSH_PRESENCE_H
#define LIB_QPIPE_QPUSH_PRESENCE_H

#include <stdbool.h>

#include "lib/queue/queue.h"

enum presence {
	PRESENCE_NONE,		/* No qpush with a queue's name is seen. */
	PRESENCE_UNRELATED,	/* qpush has another queue, or --print-seq. */
	PRESENCE_OPENING,	/* qpush is opening or creating some queue. */
	PRESENCE_PUSHING,	/* qpush has this queue open. */
	PRESENCE_FULL,		/* qpush waits for room in this queue. */
	/* This state alternates with PRESENCE_FULL at each failed push. */
	PRESENCE_STILL_FULL,
};

/* Publish the new state of this qpush.  The last three states need a queue. */
void	presence_publish_state(enum presence state, const struct queue *queue);

/*
 * Publish whether this qpush has succeeded.  A killed qpush counts as failed.
 */
void	presence_publish_exit(bool succeeded);

/* Is there a qpush at standard input, or has there been one? */
bool	presence_has_begun(void);

/* Has a qpush at standard input failed, or been killed? */
bool	presence_has_failed(void);

/* Return the state of the qpush at standard input.  queue may be NULL. */
enum presence	presence_read_state(const struct queue *queue);

/* Wait until standard input has no writer left.  Return false on timeout. */
bool	presence_await_hangup(int wait_ms);

#endif /* LIB_QPIPE_QPUSH_PRESENCE_H */
