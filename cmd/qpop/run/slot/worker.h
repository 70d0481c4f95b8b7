/*
 * worker: the protocol with a long-running command; see qpop-worker(1).
 *
 * Messages go into one pipe and answers come out of another; neither blocks.
 * A struct worker outlasts its processes: when one ends, the messages that are
 * not to blame stay taken, and go to the next process.
 *
 * A message is first "waiting", then "sent".  It leaves through one of the
 * lists that the functions below append to.
 */
#ifndef CMD_QPOP_RUN_SLOT_WORKER_H
#define CMD_QPOP_RUN_SLOT_WORKER_H

#include "worker_health.h"
#include "cmd/qpop/run/delivery/source_queue.h"

struct worker;

struct worker *worker_open(const struct options *options,
	    struct health *health, unsigned int number);
void	worker_close(struct worker *worker);	/* NULL is allowed. */

/* --- messages ------------------------------------------------------------- */

/*
 * Returns false while a message waits to be sent, or while one that may crash
 * the worker runs alone.
 */
bool	worker_accepts_more(const struct worker *worker);

/* Append all these messages to the waiting ones. */
void	worker_add_messages(struct worker *worker, struct deliveries *messages);

/*
 * Turn the waiting messages that may run now into input.  stderr_size is how
 * much the process has printed so far.  A message that contains the delimiter
 * is moved to refused.
 */
void	worker_buffer_unsent_messages(struct worker *worker, off_t stderr_size,
	    struct deliveries *refused);

/* Write as much of the input as the pipe takes. */
void	worker_write_input(struct worker *worker);

/*
 * Read new answers.  Without force, this reads only after an event.  Returns
 * -1, after a message to the user, if the process broke the protocol.
 */
int	worker_read_answers(struct worker *worker, bool force,
	    struct deliveries *answered);

const struct deliveries *worker_sent_list(const struct worker *worker);
const struct deliveries *worker_unsent_list(const struct worker *worker);

/* Has the process read any part of a message that it has not answered? */
bool	worker_has_begun_message(struct worker *worker);

/* Give up the waiting messages. */
void	worker_take_back_unsent(struct worker *worker,
	    struct deliveries *withdrawn);

/* The time at which the oldest sent message exceeds -T, or MONO_NEVER. */
struct mono worker_deadline(const struct worker *worker);

/* --- processes ------------------------------------------------------------ */

/*
 * Make the pipes for a new process.  The caller closes the two returned ends.
 * Returns 0, or -1 with errno.
 */
int	worker_open_pipes(struct worker *worker, int *stdin_fd, int *answer_fd);

/* A path by which the process can open the pipe for its answers. */
const char *worker_answer_path(const struct worker *worker);

/* Call this regularly.  It starts -T, and reports a long silence. */
void	worker_check_startup(struct worker *worker);

/* Give the process end of file. */
void	worker_close_input(struct worker *worker);

/*
 * The process has ended with unanswered messages.  If one of them is certainly
 * to blame, move it to the list.  If not, mark those that it read as suspects.
 */
void	worker_blame_message_for_exit(struct worker *worker, bool timed_out,
	    struct deliveries *culprits);

/* Forget the process.  The messages that were sent to it are waiting again. */
void	worker_reset_after_exit(struct worker *worker);

#endif /* CMD_QPOP_RUN_SLOT_WORKER_H */
