/*
 * recorder: the two files of a run.  The history has the operations, and the
 * log has the output of the clients and the reason for each restart.
 */
#ifndef CMD_LINCHECK_RUN_DRIVE_RECORDER_H
#define CMD_LINCHECK_RUN_DRIVE_RECORDER_H

#include <sys/types.h>

#include <stdio.h>

#include "parse_answer.h"
#include "lib/base/clock.h"

struct recorder {
	char *history_path, *log_path;
	FILE *history, *log;
	/* The number of recorded operations with each outcome. */
	uint64_t outcomes[OP_FAIL + 1];
	struct buf escaped;
	int write_errno;	/* The error of the first failed write, or 0. */
};

/*
 * Create both files, or end the program.  If path is NULL, the history gets the
 * first free name of STEM-1.tsv, STEM-2.tsv, and so on.
 */
void	recorder_init(struct recorder *recorder, const char *path,
	    const char *stem);
void	recorder_release(struct recorder *recorder);

/* Record an operation that ends now. */
void	recorder_add(struct recorder *recorder, const char *process,
	    struct mono start, const struct request *request,
	    const struct answer *answer);

/* Mark the end of the load in the history; only later reads are final. */
void	recorder_mark_end_of_load(struct recorder *recorder);

/*
 * Return a copy of the history so far in memory, or NULL with errno.  It lacks
 * the lines that begin within the first skipped_len bytes.  The caller may add
 * the operations that are still open.
 */
FILE	*recorder_copy_history(struct recorder *recorder, off_t skipped_len);
void	recorder_copy_pending_op(struct recorder *recorder, FILE *copy,
	    const char *process, struct mono start,
	    const struct request *request);

/* Log why a client is restarted, and the beginning of what it answered. */
void	recorder_log_restart(struct recorder *recorder, const char *process,
	    const char *reason, const struct buf *received);

/* Returns -1 with errno if any part of the history could not be written. */
int	recorder_flush(struct recorder *recorder);

#endif /* CMD_LINCHECK_RUN_DRIVE_RECORDER_H */
