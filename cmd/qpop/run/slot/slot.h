/*
 * slot: one of the -P places in which a command or a worker runs.
 *
 * A slot keeps its messages, and so their keys, until the work on them has
 * ended and their output has been passed on.  If qpop stopped the command, that
 * includes the end of all its processes.  Under -k, reorder_buffer.h has the
 * output, and takes the messages over when the command has ended.
 *
 * A filter such as tee(1) ends after the command that started it.  So a slot
 * lingers for a while if the pipe is still open, and a new slot replaces it.
 */
#ifndef CMD_QPOP_RUN_SLOT_SLOT_H
#define CMD_QPOP_RUN_SLOT_SLOT_H

#include "spawn.h"
#include "worker_health.h"
#include "cmd/qpop/run/delivery/input_queues.h"
#include "cmd/qpop/run/output/output.h"

/* The state that all slots share. */
struct pool {
	const struct options *options;
	struct input_queues *inputs;
	struct spawner *spawner;
	struct destinations out;
	struct health health;
	/* We have warned that a command wants a terminal. */
	bool warned_no_terminal;
	/* Act on the signals that have come during this turn of the loop. */
	void (*read_signals)(void *run);
	void *run;

	/*
	 * Each field below ends qpop once the running commands have finished.
	 * signal is the first that qpop received; until then its number is 0.
	 */
	struct job_signal signal;
	int error_status;	/* The exit status for our failure, or 0. */
	/* The exit status if a job or a broken worker stops qpop, or 0. */
	int stop_status;
};

/* Has something happened after which no message may be started? */
bool	pool_is_halting(const struct pool *pool);

struct slot;

/* Slots are numbered from 1. */
struct slot *slot_open(struct pool *pool, unsigned int number);
void	slot_close(struct slot *slot);

/* Does the slot only wait for late output, so that another may replace it? */
bool	slot_can_be_replaced(const struct slot *slot);

/* The number of messages that the slot could start now. */
uint64_t slot_count_message_room(const struct slot *slot);

/* Take messages and start them.  See inputs_take() for total_room. */
bool	slot_take_and_start_messages(struct slot *slot, uint64_t total_room);

/*
 * Under -k, start a job that waits in the reorder buffer.  Returns false if
 * none may start now.
 */
bool	slot_start_waiting_job(struct slot *slot);

/* Act on answers, on the exit of the command, and on time limits. */
void	slot_step(struct slot *slot);

/* Dispose of the messages whose output has been passed on. */
void	slot_settle(struct slot *slot);

/* Check for stderr output and cancelled messages, which cause no event. */
void	slot_run_periodic_checks(struct slot *slot);

/* The time by which slot_step() must be called again, or MONO_NEVER. */
struct mono slot_deadline(const struct slot *slot);

/* qpop has received a signal, which the terminal may have sent to the job. */
void	slot_record_terminal_signal(struct slot *slot,
	    const struct job_signal *received);

/* Pass a signal on to a busy command.  Its try will not count. */
void	slot_interrupt(struct slot *slot, const struct job_signal *received);

/* Snooze the slot's job.  After SNOOZE_NOT_RUNNING, try the other slots. */
enum snooze_answer slot_snooze(struct slot *slot,
	    const struct snooze_request *request);

/* If the slot has an idle worker, ask it to exit. */
void	slot_ask_idle_worker_to_exit(struct slot *slot);

/* A slot is idle if it is empty, or if its worker waits for a message. */
bool	slot_is_idle(const struct slot *slot);

#endif /* CMD_QPOP_RUN_SLOT_SLOT_H */
