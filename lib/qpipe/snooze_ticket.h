/*
 * snooze_ticket: how "qctl snooze" reaches the qpop that runs its job.
 *
 * A variable gives the job a ticket, which names qpop's socket and the job.
 * An older qpop within that job passes the variable on to its own jobs.  So the
 * ticket also has a checksum of the variables that such a qpop replaces.
 *
 * Source:  dsqueue-handshake(5).
 * Errors:  -1 with errno.
 */
#ifndef LIB_QPIPE_SNOOZE_TICKET_H
#define LIB_QPIPE_SNOOZE_TICKET_H

#include <stdint.h>

#include "lib/chain/pipe_socket.h"

#define SNOOZE_VARIABLE		"DSQUEUE_JOB"
#define SNOOZE_ASSIGNMENT_MAX	80

struct snooze_ticket {
	uint64_t endpoint;	/* A random number that names qpop's socket. */
	uint64_t job;
};

/* A request uses one of these fields, and the other is 0. */
struct snooze_wait {
	int64_t delay_ns;	/* A delay from the end of the job. */
	int64_t due_ns;		/* A time of the wall clock. */
};

/* This is the only packet that qctl snooze sends. */
struct snooze_request {
	uint64_t job;
	struct snooze_wait wait;
};

/* qpop answers with one of these bytes. */
enum snooze_answer {
	SNOOZE_ACCEPTED,
	SNOOZE_NOT_RUNNING,
	SNOOZE_AT_MOST_ONCE,
	SNOOZE_SEVERAL_MESSAGES,
};

void	snooze_name_socket(char name[PIPE_SOCKET_NAME_MAX], uint64_t endpoint);

/* Write "NAME=value" for a job that gets these other variables. */
void	snooze_format_ticket(char assignment[SNOOZE_ASSIGNMENT_MAX],
	    const struct snooze_ticket *ticket, char *const *variables);

/*
 * Read the ticket from the environment.  Fail with ENOENT if there is none, and
 * with ESTALE if it is not for this job.
 */
int	snooze_read_ticket(struct snooze_ticket *ticket);

#endif /* LIB_QPIPE_SNOOZE_TICKET_H */
