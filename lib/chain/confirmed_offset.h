/*
 * confirmed_offset: how the reader of qpop's output confirms what it has
 * stored, as in "qpop a | qpush b" and "qpop a | raftctl propose".
 *
 * Source:  dsqueue-handshake(5).
 * Layout:  The reader listens at the endpoint of its standard input.  It gives
 *          each qpop that connects the ledger, which is shared memory, and
 *          sends a byte whenever there is news in it.  The ledger outlives the
 *          reader.
 * Units:   A position counts the bytes of all writers of the pipe.  The bytes
 *          that have been read, and those that wait in the pipe, add up to the
 *          position at which everything written so far ends.
 * Errors:  -1 or NULL, with errno.
 */
#ifndef LIB_CHAIN_CONFIRMED_OFFSET_H
#define LIB_CHAIN_CONFIRMED_OFFSET_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* Another layout needs another version in this name. */
#define LEDGER_PROTOCOL	"dsqueue-chain-1"

struct ledger {
	/* The reader writes these. */
	_Atomic uint64_t queue;		/* Its queue's fingerprint, or 0. */
	_Atomic uint64_t read;		/* It has read up to here. */
	_Atomic uint64_t read_limit;	/* It exceeds read during a read(2). */
	_Atomic uint64_t stored;	/* Records that end by here are safe. */
	_Atomic uint64_t is_full;	/* It waits for room. */
	_Atomic uint64_t has_refused;	/* The next record is bad. */

	/* Each qpop writes these. */
	_Atomic uint64_t writers;	/* So many have joined and not left. */
	_Atomic uint64_t relied_on;	/* A message's output ends here. */
};

/* Make a zeroed ledger, and return its descriptor. */
int	ledger_create(void);
struct ledger *ledger_map(int fd);

/*
 * raftctl propose locks a byte of its standard input before it listens, and
 * qpop tests its standard output.  So qpop can name even a reader that sends no
 * ledger, because it fails at once or runs as another user.
 */
void	ledger_show_proposer(void);
bool	ledger_has_proposer(void);

#endif /* LIB_CHAIN_CONFIRMED_OFFSET_H */
