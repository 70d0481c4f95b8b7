/*
 * fingerprint: the number by which qpop and qpush name a queue to each other.
 *
 * Source:  dsqueue-handshake(5).
 */
#ifndef LIB_QPIPE_FINGERPRINT_H
#define LIB_QPIPE_FINGERPRINT_H

#include <stdint.h>

#include "lib/queue/queue.h"

/* Tell queues apart, even a directory from its copy.  The result is never 0. */
uint64_t fingerprint_queue(const struct queue *queue, const char *path);

#endif /* LIB_QPIPE_FINGERPRINT_H */
