/*
 * ordered_writer: write the output of one job of -k after another to the sink.
 *
 * Nothing here blocks, so the running jobs are served meanwhile.
 */
#ifndef CMD_QPOP_RUN_OUTPUT_ORDERED_WRITER_H
#define CMD_QPOP_RUN_OUTPUT_ORDERED_WRITER_H

#include "cmd/qpop/io/output_spool.h"
#include "cmd/qpop/io/stdout_mux.h"
#include "cmd/qpop/run/delivery/source_queue.h"

struct ordered_writer {
	struct mux *mux;
	struct into *into;	/* It is NULL for standard output. */
	uint64_t written;	/* The offset in the current job's output. */
	uint64_t admitted;	/* The sink accepts it up to this offset. */
};

enum ordered_progress {
	ORDERED_WRITTEN,
	ORDERED_UNFINISHED,	/* Call again, after handling events. */
	ORDERED_BLOCKED,	/* Call again in the next turn of the loop. */
	ORDERED_BROKEN,		/* The sink takes no more. */
	ORDERED_UNREADABLE,	/* The spool has failed with errno. */
};

/*
 * Write more of one job's output.  Its messages go to
 * source_submit_disposition() once the output is written, or when the sink has
 * broken.  The forecast says what follows this output.
 */
enum ordered_progress ordered_writer_write(struct ordered_writer *writer,
	    const struct spool *output, struct deliveries *messages,
	    enum sink_forecast forecast);

#endif /* CMD_QPOP_RUN_OUTPUT_ORDERED_WRITER_H */
