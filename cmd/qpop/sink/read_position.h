/*
 * read_position: how far the reader of a pipe has come, as seen by one writer.
 *
 * FIONREAD tells how many bytes wait in the pipe.  If fewer wait than before,
 * the reader has come back for more, and so has finished what it had then.
 * Bytes of other writers make both estimates lower, but never higher.
 *
 * Source:  pipe(7).
 * Units:   Positions count our own bytes.  The struct starts zeroed.
 */
#ifndef CMD_QPOP_SINK_READ_POSITION_H
#define CMD_QPOP_SINK_READ_POSITION_H

#include <stdbool.h>
#include <stdint.h>

struct read_position {
	uint64_t read;		/* The reader has read at least this much. */
	uint64_t finished;	/* It has come back for more after this much. */
	bool is_closed;		/* The reader has left. */

	/* These values are from the last update. */
	uint64_t written;
	uint64_t unread;	/* The bytes of all writers in the pipe. */
	/* An upper bound for the unread bytes up to our last one. */
	uint64_t up_to_ours;
};

void	read_position_update(struct read_position *position, uint64_t written,
	    uint64_t unread);

/* Update the position from standard output.  A failure ends the program. */
void	read_position_measure(struct read_position *position, uint64_t written);

#endif /* CMD_QPOP_SINK_READ_POSITION_H */
