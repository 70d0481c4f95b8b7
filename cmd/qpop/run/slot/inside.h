/*
 * inside: the state of a slot, which the files of this folder share.
 *
 *   EMPTY -> RUNNING -> [DISMISSED] -> [STOPPING | LINGERING] -> ENDED -> EMPTY
 *
 * A command goes through these states once for its messages.  A worker stays
 * RUNNING while its messages come and go.
 *
 * start.c leads to RUNNING, slot.c to DISMISSED, supervise.c to STOPPING,
 * await_late_output.c to LINGERING, and finish.c to the last two.
 */
#ifndef CMD_QPOP_RUN_SLOT_INSIDE_H
#define CMD_QPOP_RUN_SLOT_INSIDE_H

#include "slot.h"
#include "worker.h"

enum slot_state {
	SLOT_EMPTY,		/* The slot has no process. */
	SLOT_RUNNING,
	SLOT_DISMISSED,		/* The worker has got end of file. */
	SLOT_STOPPING,		/* We have told all processes to end. */
	SLOT_LINGERING,		/* The command has exited, but more may come. */
	SLOT_ENDED,		/* The last output is yet to be passed on. */
};

struct slot {
	struct pool *pool;
	unsigned int number;
	enum slot_state state;
	enum end_reason cause;	/* Why we stop the process, or END_BY_ITSELF. */
	int terminal_signal;	/* ^C or a hangup has hit the job; or 0. */
	struct job *job;	/* It is NULL while the slot is empty. */
	uint64_t job_number;	/* "qctl snooze" names the process by this. */
	/*
	 * The deadline of a command, a dismissed worker, or a lingering slot.
	 */
	struct mono time_limit;
	uint64_t read_at_exit;	/* The bytes read when lingering began. */

	struct deliveries running;	/* A command works on these. */
	struct deliveries ended;	/* These wait for their output. */
	/* These two count all messages of the slot and of its worker. */
	uint64_t held_cnt;
	uint64_t held_bytes;

	struct output output;
	bool must_restart;	/* The worker gets no further message. */
	int input_fd;		/* Its stdin for unread_input.h, or -1. */
	int answer_fd;		/* Descriptor 3 of a command with -b, or -1. */

	struct worker *worker;	/* It is NULL without --worker. */
	/* A worker inherits these, to keep its messages if qpop is killed. */
	struct queue_holder *holders[INPUT_QUEUES_MAX];
};

/* --- slot.c --------------------------------------------------------------- */

/* Does the command or the worker have an unfinished message? */
bool	slot_is_working(const struct slot *slot);

/* Return the facts about the slot's process, which must have exited. */
struct process_facts slot_get_exit_facts(const struct slot *slot);

/* Decide how that process has ended, apart from its answers and its output. */
struct job_end slot_decide_process_end(const struct slot *slot);

/* Free all that belongs to one process. */
void	slot_release_process(struct slot *slot);

void	slot_add_to_held_totals(struct slot *slot,
	    const struct deliveries *list);

/* Give up the messages of the list, whose facts are recorded. */
void	slot_submit_dispositions(struct slot *slot, struct deliveries *list);

/* Put back the messages for which no process will be started. */
void	slot_return_unstarted(struct slot *slot);

/* --- start.c -------------------------------------------------------------- */

/* Send the worker its waiting messages, and start it if need be. */
void	slot_feed_worker(struct slot *slot);

/* --- await_late_output.c -------------------------------------------------- */

/* The command has ended.  Returns true as long as slot_end_job() must wait. */
bool	slot_awaits_late_output(struct slot *slot);

/* The time by which slot_awaits_late_output() must be called again. */
struct mono slot_late_output_deadline(const struct slot *slot);

/* --- finish.c ------------------------------------------------------------- */

/* The job has ended.  Its messages now wait for slot_settle(). */
void	slot_end_job(struct slot *slot);

/* Pass on what the process has written to its stderr. */
void	slot_copy_stderr(struct slot *slot);

#endif /* CMD_QPOP_RUN_SLOT_INSIDE_H */
