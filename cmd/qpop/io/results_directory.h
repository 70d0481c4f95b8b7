/*
 * results_directory: keep each message with the output and the status of its
 * last try.
 *
 * Layout:  DIR/queue names the queue and group that DIR serves.  DIR/SEQ/ holds
 *          id, message, stdout, stderr and status.  A try removes status first
 *          and writes it last, so a result is complete exactly when it has a
 *          status, even after a power cut.  Releases before 0.3.0 wrote no
 *          file message.
 * Errors:  NULL or -1, after a message to the user.
 */
#ifndef CMD_QPOP_IO_RESULTS_DIRECTORY_H
#define CMD_QPOP_IO_RESULTS_DIRECTORY_H

#include "lib/queue/queue.h"

#define RESULT_STATUS_MAX	32U

struct results;		/* The directory of --results. */
struct result;		/* The files of one try of one message. */

/* Unless direct, copier_start_fork_server() must have been called. */
struct results *results_open(const char *path, const struct queue *queue,
	    const char *group_name, bool direct);
void	results_close(struct results *results);	/* NULL is allowed. */

/* Make sure that the directory exists, and could serve a new queue. */
int	results_check_unused(const char *path);

/* Replace the result of the message's earlier try with an incomplete one. */
struct result *result_open(struct results *results,
	    const struct queue_message *message);
void	result_close(struct result *result);	/* NULL is allowed. */

/* The command writes to these pipes or files, which stay the result's. */
int	result_stdout(const struct result *result);
int	result_stderr(const struct result *result);

/* The file into which the command's stderr is copied. */
int	result_stderr_file(const struct result *result);

/*
 * These three steps make the result complete and durable; status is one line
 * of text.  The second waits for the disk, and may run in any thread.  It
 * prints nothing, and returns 0 or an errno, which the third needs.
 */
int	result_end_output(struct result *result);
int	result_sync(const struct result *result, const char *status);
int	result_retry_sync_or_report(struct result *result, const char *status,
	    int errnum);

#endif /* CMD_QPOP_IO_RESULTS_DIRECTORY_H */
