/*
 * feed: the qpush that writes to qpop's standard input; see dsqueue-pipe(7).
 *
 * Layout:  join_nameless_queue.c serves "qpush | qpop", and watch_named_qpush.c
 *          serves "qpush jobs | qpop jobs".  Neither reads standard input.
 * Threads: A process has one standard input, so the state is static.
 */
#ifndef CMD_QPOP_FEED_FEED_H
#define CMD_QPOP_FEED_FEED_H

#include <stdbool.h>

#include "lib/base/clock.h"
#include "lib/cli/opt.h"
#include "lib/queue/queue.h"

/* --- join_nameless_queue.c ------------------------------------------------ */

struct nameless_request {
	const struct opt_set *usage;
	char *const *options;	/* The words before the queue. */
	size_t options_cnt;
	const char *queue;	/* The operand, or NULL. */
	char *const *command;	/* NULL if messages are printed. */
	const char *results;	/* The directory of --results, or NULL. */
	const char *needs_name;	/* An option that needs a name, or NULL. */
	bool quiet;
};

/*
 * Join qpush if the command line asks for that, and return the path of its
 * queue.  Return NULL if the operand names the queue.  Errors end the program.
 */
const char	*nameless_join(const struct nameless_request *request);

/* Has a qpush been joined, and ended?  This does not wait. */
bool	nameless_has_qpush_ended(void);

/* Return a descriptor that hangs up when qpush ends, or -1 if none runs. */
int	nameless_qpush_fd(void);

/*
 * Let qpush know that qpop ends; the later of the two removes or reports the
 * queue.  Returns 0, or an exit status if the input was cut short.
 */
int	nameless_leave(void);

/* --- watch_named_qpush.c -------------------------------------------------- */

enum named_advice {
	NAMED_GIVE_UP,		/* No more messages are expected. */
	NAMED_TAKE_AGAIN,	/* qpush may have pushed before it ended. */
	NAMED_WAIT,		/* Wait, at most NAMED_ASK_NS, and ask again. */
};

#define NAMED_ASK_NS	INT64_C(100000000)

/* Note whether standard input has a writer, before the queue is opened. */
void	named_detect_stdin_writer(void);

/*
 * The queue is missing: wait for a qpush that may be creating it.  Returns true
 * if another attempt to open it is worthwhile.
 */
bool	named_await_queue(struct mono deadline);

#define NAMED_QUEUES_MAX	16U

/*
 * Register a queue that qpop reads, so that it waits for a qpush that fills it.
 * The caller keeps *again_ns up to date; see queue_take().
 */
void	named_add_queue(struct queue *queue, const int64_t *again_ns);

/*
 * Advise a consumer that holds no message and found nothing to take.  taken
 * counts its messages so far.
 */
enum named_advice	named_decide_whether_to_wait(uint64_t taken,
	    struct mono deadline);

/* --- wait_for_queue_or_qpush.c -------------------------------------------- */

/* Like queue_wait(), but also return 0 when feed_fd (-1: none) hangs up. */
int	feed_await_queue_or_hangup(struct queue *queue, int64_t due_ns, int fd,
	    int feed_fd, struct mono deadline);

#endif /* CMD_QPOP_FEED_FEED_H */
