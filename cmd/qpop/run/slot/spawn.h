/*
 * spawn: start the user's command, with its arguments, environment and input.
 *
 * Errors:  functions return an exit status.  EX_NOTFOUND, EX_CANNOTRUN and the
 *          failures of the system have been reported to the user.
 */
#ifndef CMD_QPOP_RUN_SLOT_SPAWN_H
#define CMD_QPOP_RUN_SLOT_SPAWN_H

#include "cmd/qpop/run/delivery/input_queues.h"
#include "lib/proc/job.h"

struct spawner;

/* All descriptors in here stay the caller's. */
struct spawn_plan {
	unsigned int slot_number;
	struct snooze_ticket ticket;
	/* spawn_command() sets this.  It stays open only for unread_input.h. */
	int stdin_fd;
	int stdout_fd;		/* With -1, the command inherits our stdout. */
	int stderr_fd;
	int answer_fd;		/* The command's descriptor 3, or -1. */
	/* While these are open, the command's messages stay in flight. */
	int held_fds[INPUT_QUEUES_MAX * QUEUE_CLAIM_FDS];
	size_t held_fds_cnt;
};

/* Find the command's file.  *spawnerp is set only with EX_OK. */
int	spawner_open(struct spawner **spawnerp, const struct options *options);
void	spawner_close(struct spawner *spawner);

/* Lower the demand to a batch that fits into the arguments of one command. */
void	spawn_limit_batch_to_arg_max(const struct spawner *spawner,
	    struct demand *demand);

/*
 * Start a command for these messages, which are from one take.
 * delivery_mark_refused() is called for each message that -x or -e cannot pass,
 * and the command gets the others.  EX_DATAERR: all of them were refused.
 */
int	spawn_command(struct spawner *spawner, struct spawn_plan *plan,
	    struct deliveries *messages, struct job **jobp);

/* Start a worker.  It can open answer_path in place of its descriptor 3. */
int	spawn_worker(struct spawner *spawner, const struct spawn_plan *plan,
	    const char *answer_path, struct job **jobp);

/* May a command be given the terminal, with these options? */
bool	spawn_shares_terminal(const struct options *options);

/* Report that errno keeps the command from starting; returns EX_OSERR. */
int	spawn_report_errno(const struct spawner *spawner);

#endif /* CMD_QPOP_RUN_SLOT_SPAWN_H */
