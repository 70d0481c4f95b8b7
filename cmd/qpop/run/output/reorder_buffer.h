/*
 * reorder_buffer: the jobs of -k and their output, from the take until it is
 * written.
 *
 * Each job has a place in one list, in the order of the takes:
 *
 *	WAITING <-> RUNNING -> DONE -> (ordered_writer.h)
 *
 * Only the first place is written.  A message that has failed keeps its place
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
struct place;

/* Failures end the program. */
struct reorder_buffer *reorder_open(struct source *source, struct mux *mux);
void	reorder_close(struct reorder_buffer *buffer);	/* NULL is allowed. */

/* All takes use this holder, and all commands inherit it. */
struct queue_holder *reorder_holder(const struct reorder_buffer *buffer);

/* --- for a slot ----------------------------------------------------------- */

/* Return done_below for the next take; see struct queue_take. */
uint64_t reorder_find_done_below(const struct reorder_buffer *buffer);

/* Put the messages of one take at the end of the buffer. */
void	reorder_add(struct reorder_buffer *buffer, struct deliveries *taken);

/*
 * Move the messages of the earliest job that may start now into the empty list.
 * Returns the job's place, or NULL.
 */
struct place *reorder_start_job(struct reorder_buffer *buffer,
	    struct deliveries *messages);

/* Returns the stdout for the job's command, which the caller closes; or -1. */
int	place_connect(struct place *place);

/* Has qctl cancelled any message of the buffer since the last call? */
bool	place_was_notified(struct place *place);

/* Can a process of the job still print? */
bool	place_has_writer(const struct place *place);

/* The command has ended.  Returns -1 if some of its output was lost. */
int	place_end_output(struct place *place, bool succeeded);

/*
 * Take over a delivery whose disposition is set, in the order of the job's
 * list.
 */
void	place_collect(struct place *place, struct delivery *delivery,
	    struct deliveries *list);

/* Let messages that the command will not get wait right after its place. */
void	place_postpone(struct place *place, struct deliveries *unseen);

/* The slot has handed over all messages, and uses the place no longer. */
void	place_leave(struct place *place);

/* --- for the loop --------------------------------------------------------- */

/* May the buffer get more messages? */
bool	reorder_has_room(const struct reorder_buffer *buffer);
bool	reorder_is_empty(const struct reorder_buffer *buffer);

/* Is the output of a job ready to be written? */
bool	reorder_has_output(const struct reorder_buffer *buffer);

/* Store and write output.  Returns true if more can be done without waiting. */
bool	reorder_step(struct reorder_buffer *buffer);

/* No job will start any more.  Call this in each turn from then on. */
void	reorder_halt(struct reorder_buffer *buffer);

/* Stop waiting for the reader of standard output. */
void	reorder_interrupt(struct reorder_buffer *buffer);

/* Check for cancelled messages, and for holds that a server has ended. */
void	reorder_inspect(struct reorder_buffer *buffer);

/*
 * The time by which the loop must run again, or MONO_NEVER.  starved means that
 * a slot is free, so the times of retries count, too.
 */
struct mono reorder_deadline(const struct reorder_buffer *buffer, bool starved);

/* Move the messages that wait here from counts->running to counts->left. */
void	reorder_count(const struct reorder_buffer *buffer,
	    struct meter_counts *counts);

/* The exit status for output that could not be stored, or 0. */
int	reorder_error(const struct reorder_buffer *buffer);

#endif /* CMD_QPOP_RUN_OUTPUT_REORDER_BUFFER_H */
