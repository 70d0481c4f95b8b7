/*
 * ledger: how qpush confirms what it has stored in "qpop a | qpush b".
 *
 * Source:  dsqueue-handshake(5).
 * Layout:  qpush listens at the endpoint of its standard input.  It gives each
 *          qpop that connects the ledger, which is shared memory, and sends a
 *          byte whenever there is news in it.  The ledger outlives qpush.
 * Units:   A position counts the bytes of all writers of the pipe.  The bytes
 *          that qpush has read, and those that wait in the pipe, add up to the
 *          position at which everything written so far ends.
 * Errors:  -1 or NULL, with errno.
 */
#ifndef LIB_QPIPE_LEDGER_H
#define LIB_QPIPE_LEDGER_H

#include <stdatomic.h>
#include <stdint.h>

#include "lib/queue/queue.h"

/* Another layout needs another version in this name. */
#define LEDGER_PROTOCOL	"dsqueue-chain-1"

struct ledger {
	/* qpush writes these. */
	_Atomic uint64_t queue;		/* Its fingerprint, once it is open. */
	_Atomic uint64_t read;		/* qpush has read up to here. */
	_Atomic uint64_t read_limit;	/* It exceeds read during a read(2). */
	_Atomic uint64_t stored;	/* Records that end by here are safe. */
	_Atomic uint64_t is_full;	/* qpush waits for room. */
	_Atomic uint64_t has_refused;	/* The next record is bad. */

	/* Each qpop writes these. */
	_Atomic uint64_t writers;	/* So many have joined and not left. */
	_Atomic uint64_t relied_on;	/* A message's output ends here. */
};

/* Make a zeroed ledger, and return its descriptor. */
int	ledger_create(void);
struct ledger *ledger_map(int fd);

/* Tell queues apart, even a directory from its copy.  The result is never 0. */
uint64_t ledger_fingerprint(const struct queue *queue, const char *path);

#endif /* LIB_QPIPE_LEDGER_H */
