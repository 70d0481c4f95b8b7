/*
 * stderr_log: a command's standard error, which is a file that we copy to our
 * own.
 *
 * Unlike a pipe, a file cannot block or break when qpop is slow, suspended or
 * dead.  Its end also goes into dead letters.
 */
#ifndef CMD_QPOP_IO_STDERR_LOG_H
#define CMD_QPOP_IO_STDERR_LOG_H

#include <sys/types.h>

#include <stdbool.h>

struct stderr_log {
	int fd;			/* The file, or -1.  Its creator closes it. */
	bool temporary;		/* The space of copied bytes may be freed. */
	off_t copied;		/* The bytes before this offset are copied. */
	off_t freed;		/* The bytes before this offset are freed. */
};

/* Copy the new bytes; with whole_lines, only up to the last newline. */
void	stderr_log_forward(struct stderr_log *log, bool whole_lines);

/* Read at most max of the last bytes after offset from; returns how many. */
size_t	stderr_log_read_tail(const struct stderr_log *log, off_t from,
	    void *tail, size_t max);

#endif /* CMD_QPOP_IO_STDERR_LOG_H */
