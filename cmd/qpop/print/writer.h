/*
 * writer: format the messages of one claim, and write them to the sink.
 *
 * Small messages share a buffer and a write(2), which blocks.  After a signal
 * the writer finishes the message that is half written, and no other.
 *
 * Under -u a claim has two pieces, for which the writer waits until the sink
 * admits them: its last message, and all before it.  A signal makes the next
 * message the last.
 *
 * Errors:  A failure is printed, and sets consumer->status or sink_error().
 */
#ifndef CMD_QPOP_PRINT_WRITER_H
#define CMD_QPOP_PRINT_WRITER_H

#include "format.h"
#include "unacked_claims.h"

struct writer {
	struct consumer *consumer;
	struct format format;
	bool is_bare;		/* Only the payloads are printed. */
	struct printout *printout;	/* The claim that is being written. */
	struct buf out;
	size_t out_max;		/* A fuller buffer is written out. */
	uint64_t admitted;	/* The sink has admitted this many bytes. */
	uint64_t start;		/* The offset of out in the claim's output. */
};

/* A bad format of -o ends the program. */
void	writer_init(struct writer *writer, struct consumer *consumer);
void	writer_release(struct writer *writer);

/* Write the printout's claim, and note in the printout how far that went. */
void	writer_print_claim(struct writer *writer, struct printout *printout);

#endif /* CMD_QPOP_PRINT_WRITER_H */
