/*
 * output: where the processes of one slot print.
 *
 * Standard output has one of four destinations:
 *
 *	direct		qpop's own stdout, while a write is unlikely to fail
 *	multiplexed	io/stdout_mux.h, with -P or if a write may fail
 *	ordered		an entry in reorder_buffer.h, with -k
 *	results		a file of io/results_directory.h, with --results
 *
 * For each process, the slot calls output_open() and output_close_write_end(),
 * after its exit output_finish(), and once output_is_flushed(), output_close().
 */
#ifndef CMD_QPOP_RUN_OUTPUT_OUTPUT_H
#define CMD_QPOP_RUN_OUTPUT_OUTPUT_H

#include "reorder_buffer.h"
#include "results_sync.h"
#include "cmd/qpop/io/results_directory.h"
#include "cmd/qpop/io/stderr_log.h"
#include "cmd/qpop/io/stdout_mux.h"

/* All slots share these. */
struct destinations {
	struct mux *mux;
	struct reorder_buffer *reorder;		/* It is NULL without -k. */
	struct results *results;	/* It is NULL without --results. */
	struct results_sync *syncs;	/* It serves --results with -P. */
	bool warned_full_disk;
};

enum output_kind {
	OUTPUT_DIRECT,
	OUTPUT_MULTIPLEXED,
	OUTPUT_ORDERED,
	OUTPUT_RESULTS,
};

struct output {
	const struct options *options;
	struct destinations *destinations;
	enum output_kind kind;
	struct stderr_log stderr_log;
	/* Every kind has a channel.  An unused one counts as flushed. */
	struct mux_channel *channel;
	struct entry *entry;	/* Only OUTPUT_ORDERED has one. */
	struct result *result;	/* Only OUTPUT_RESULTS has one. */
	/* A new process gets these.  With -1, it inherits qpop's stdout. */
	int stdout_fd, stderr_fd;
};

void	output_init(struct output *output, struct destinations *destinations,
	    const struct options *options);
void	output_release(struct output *output);

/* --- one process ---------------------------------------------------------- */

/*
 * Set stdout_fd and stderr_fd for a process with these messages.  Returns
 * EX_OK, EX_IOERR after a message to the user, or EX_OSERR with errno.
 */
int	output_open(struct output *output, const struct deliveries *messages);

/* Call this once the process has started, or has failed to start. */
void	output_close_write_end(struct output *output);

/* Does the process print directly, although a write is now likely to fail? */
bool	output_may_direct_write_fail(const struct output *output);

/* Can a process of the job still print into a pipe that we must wait for? */
bool	output_has_writer(const struct output *output);

enum output_state {
	OUTPUT_FINISHED,
	OUTPUT_SYNCING,		/* results_sync.h has taken the message over. */
	OUTPUT_RESULT_FAILED,	/* qpop must end with EX_IOERR. */
};

/*
 * The process has ended, and the messages have the facts about it.  Store or
 * flush the rest of its output, and add a failure to those facts.
 */
enum output_state output_finish(struct output *output,
	    const struct job_end *end, struct deliveries *messages);
bool	output_is_flushed(const struct output *output);

/* After the flush, add to the messages' facts whether their output arrived. */
void	output_record_write_failures(struct output *output,
	    struct deliveries *messages);

/* Free all that belongs to one process.  This is allowed without an open. */
void	output_close(struct output *output);

/* --- the messages --------------------------------------------------------- */

/*
 * Under -k, move the earliest job that may start into the empty list, and keep
 * its entry until output_release_ordered_job().  Returns false if there is no
 * such job.
 */
bool	output_take_next_ordered_job(struct output *output,
	    struct deliveries *messages);
void	output_release_ordered_job(struct output *output);

/* Take over a delivery whose end is decided, and remove it from its list. */
void	output_submit_disposition(struct output *output,
	    struct delivery *delivery, struct deliveries *list);

/* Take over the messages for which no process will be started. */
void	output_put_back_unstarted(struct output *output,
	    struct deliveries *unseen);

/* Has qctl cancelled one of these messages of a running command? */
bool	output_is_job_cancelled(struct output *output,
	    const struct deliveries *messages);

#endif /* CMD_QPOP_RUN_OUTPUT_OUTPUT_H */
