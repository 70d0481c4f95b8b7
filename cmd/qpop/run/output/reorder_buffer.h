/*
 * reorder_buffer: the jobs of -k and their output, from the take until it is
 * written.
 *
 * Each job has an entry in one list, in the order of the takes:
 *
 *	WAITING <-> RUNNING -> DONE -> (ordered_writer.h)
 *
 * Only the first entry is written.  A message that has failed keeps its entry
 * and its claim while it waits for a retry.  So no other consumer can take it,
 * and the buffer never waits for a message that is elsewhere.
 *
 * When qpop halts, the buffer is written up to its first job that is not done.
 * All later messages return to the queue, and run again in the next qpop.
 */
#ifndef CMD_QPOP_RUN_OUTPUT_REORDER_BUFFER_H
#define CMD_QPOP_RUN_OUTPUT_REORDER_BUFFER_H

#include "cmd/qpop/io/progress_meter.h"
#include "cmd/qpop/io/stdout_mux.h"
#include "cmd/qpop/run/delivery/source_queue.h"

/* With fewer descriptors than this, the buffer may hold fewer jobs. */
#define REORDER_FILES_WANTED	4000U

struct reorder_buffer;
struct entry;

/* Failures end the program. */
struct reorder_buffer *reorder_open(struct source *source, struct mux *mux);
void	reorder_close(struct reorder_buffer *buffer);	/* NULL is allowed. */

/* All takes use this holder, and all commands inherit it. */
struct queue_holder *reorder_claim_holder(const struct reorder_buffer *buffer);

/* --- for a slot ----------------------------------------------------------- */

/* Return done_below for the next take; see struct queue_take. */
uint64_t reorder_lowest_buffered_seq(const struct reorder_buffer *buffer);

/* Put the messages of one take at the end of the buffer. */
void	reorder_add(struct reorder_buffer *buffer, struct deliveries *taken);

/*
 * Move the messages of the earliest job that may start now into the empty list.
 * Returns the job's entry, or NULL.
 */
struct entry *reorder_start_job(struct reorder_buffer *buffer,
	    struct deliveries *messages);

/* Returns the stdout for the job's command, which the caller closes; or -1. */
int	entry_open_job_pipe(struct entry *entry);

/* Has qctl cancelled any message of the buffer since the last call? */
bool	entry_take_cancel_notice(struct entry *entry);

/* Can a process of the job still print? */
bool	entry_pipe_has_writer(const struct entry *entry);

/* The command has ended.  Returns -1 if some of its output was lost. */
int	entry_finish_spooling(struct entry *entry, bool succeeded);

/*
 * Take over a delivery whose disposition is set, in the order of the job's
 * list.
 */
void	entry_keep_or_submit_message(struct entry *entry,
	    struct delivery *delivery, struct deliveries *list);

/* Let messages that the command will not get wait right after its entry. */
void	entry_postpone_unstarted(struct entry *entry,
	    struct deliveries *unseen);

/* The slot has handed over all messages, and uses the entry no longer. */
void	entry_end_job(struct entry *entry);

/* --- for the loop --------------------------------------------------------- */

/* May the buffer get more messages? */
bool	reorder_has_room(const struct reorder_buffer *buffer);
bool	reorder_is_empty(const struct reorder_buffer *buffer);

/* Is the output of a job ready to be written? */
bool	reorder_has_output(const struct reorder_buffer *buffer);

/* Store and write output.  Returns true if more can be done without waiting. */
bool	reorder_spool_and_write(struct reorder_buffer *buffer);

/* No job will start any more.  Call this in each turn from then on. */
void	reorder_halt(struct reorder_buffer *buffer);

/* Stop waiting for the reader of standard output. */
void	reorder_stop_awaiting_reader(struct reorder_buffer *buffer);

/* Check for cancelled messages, and for holds that a server has ended. */
void	reorder_check_cancellations(struct reorder_buffer *buffer);

/*
 * The time by which the loop must run again, or MONO_NEVER.  starved means that
 * a slot is free, so the times of retries count, too.
 */
struct mono reorder_deadline(const struct reorder_buffer *buffer, bool starved);

/* Move the messages that wait here from counts->running to counts->left. */
void	reorder_adjust_progress_counts(const struct reorder_buffer *buffer,
	    struct meter_counts *counts);

/* The exit status for output that could not be stored, or 0. */
int	reorder_error(const struct reorder_buffer *buffer);

#endif /* CMD_QPOP_RUN_OUTPUT_REORDER_BUFFER_H */
