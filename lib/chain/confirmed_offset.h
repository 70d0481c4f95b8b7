/*
 * confirmed_offset: how the reader of qpop's output confirms what it has
 * stored, as in "qpop a | qpush b" and "qpop a | raftctl propose".
 *
 * Source:  dsqueue-handshake(5).
 * Layout:  The reader listens at the pipe socket of its standard input.  It
 *          gives each qpop that connects the structure below as shared memory,
 *          and sends a byte after a change.  The memory outlives the reader.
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

/* If the layout changes, the version in this name must change too. */
#define CONFIRMED_PROTOCOL	"dsqueue-chain-1"

struct confirmed_offsets {
	/* The reader of the pipe writes these members. */
	/* The fingerprint of the reader's queue, or 0. */
	_Atomic uint64_t queue;
	_Atomic uint64_t read;		/* The number of bytes read so far. */
	/*
	 * A read(2) in progress may reach this offset; otherwise it equals
	 * read.
	 */
	_Atomic uint64_t read_limit;
	/* All records that end at or before this offset are stored. */
	_Atomic uint64_t stored;
	_Atomic uint64_t is_full;	/* The reader waits for room. */
	_Atomic uint64_t has_refused;	/* The next record is bad. */

	/* Each qpop writes these members. */
	/* The number of qpops that have joined and not left. */
	_Atomic uint64_t writers;
	/* The offset at which the output of a message ends. */
	_Atomic uint64_t relied_on;
};

/* Create the zeroed shared memory, and return its descriptor. */
int	confirmed_offsets_create(void);
struct confirmed_offsets *confirmed_offsets_map(int fd);

/*
 * raftctl propose locks a byte of its standard input before it listens, and
 * qpop tests its standard output.  So qpop can name even a reader that shares
 * no memory, because it fails at once or runs as another user.
 */
void	mark_stdin_reader_as_raftctl(void);
bool	is_stdout_reader_raftctl(void);

#endif /* LIB_CHAIN_CONFIRMED_OFFSET_H */
