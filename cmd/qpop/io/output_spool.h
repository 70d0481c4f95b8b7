/*
 * output_spool: the standard output of one try of a job, until it is written
 * out.
 *
 * The command prints into a pipe of its own.  With a file, it would lose its
 * output by opening /dev/stdout, and a full disk could go unnoticed.  A short
 * output stays in memory, and a longer one in a file without a name.
 *
 * Errors:  -1 with errno.
 */
#ifndef CMD_QPOP_IO_OUTPUT_SPOOL_H
#define CMD_QPOP_IO_OUTPUT_SPOOL_H

#include <sys/types.h>

#include <stdbool.h>

#include "lib/base/buf.h"

struct spool {
	int pipe_fd;		/* The reading end, or -1. */
	/* The temporary file, or -1 before one is needed. */
	int file_fd;
	bool readable;		/* The pipe may hold data. */
	struct buf memory;
	uint64_t len;
};

#define SPOOL_EMPTY	((struct spool){ .pipe_fd = -1, .file_fd = -1 })

/* Returns the command's stdout, which becomes the caller's. */
int	spool_open_job_pipe(struct spool *spool);

/* Store some of what the command has printed.  A failure closes the pipe. */
int	spool_read_from_pipe(struct spool *spool);

/*
 * Store the rest, once the command has exited, and close the pipe.  Returns 1
 * if a process still had the pipe open, 0 if not, and -1 on error.
 */
int	spool_finish(struct spool *spool);

/*
 * Point *data at bytes from this offset on, which must be below spool->len.
 * Returns their number.  They last until the next call for any spool.
 */
ssize_t	spool_read(const struct spool *spool, uint64_t offset,
	    const void **data);

/* Discard the output.  The spool can be connected again. */
void	spool_release(struct spool *spool);

#endif /* CMD_QPOP_IO_OUTPUT_SPOOL_H */
