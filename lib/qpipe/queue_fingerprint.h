/*
 * queue_fingerprint: the number by which qpop and qpush name a queue to each
 * other.
 *
 * Source:  dsqueue-handshake(5).
 */
#ifndef LIB_QPIPE_QUEUE_FINGERPRINT_H
#define LIB_QPIPE_QUEUE_FINGERPRINT_H

#include <stdint.h>

#include "lib/queue/queue.h"

/*
 * Return a number that distinguishes the queue from others, even from a copy of
 * its directory.  The result is never 0.
 */
uint64_t fingerprint_queue(const struct queue *queue, const char *path);

#endif /* LIB_QPIPE_QUEUE_FINGERPRINT_H */
