/*
 * qpop: the options, and the interfaces between its parts; see qpop(1).
 *
 * One rule: a message stays in the queue until its output is safe.
 *
 *	                     print/
 *	take_messages.c ->     or   -> sink/ -> pending_acks.c -> acknowledged
 *	                     run/
 *
 * 1. take_messages.c claims messages.  They stay in the queue, in flight, while
 *    we live; if qpop is killed at any later step, they are delivered again.
 * 2. print/ formats them.  Or run/ gives them to commands, whose output passes
 *    through io/, and under -k waits there for its turn.  If a command fails,
 *    job_end.c lets its message wait for a retry, or makes it a dead letter,
 *    and the way ends here.
 * 3. The output is written to sink/, which gives it a mark.  If the write
 *    fails, the message returns to the queue, and qpop takes no more.
 * 4. pending_acks.c keeps the message until the sink calls its mark safe, and
 *    then has it acknowledged.  If the sink fails first, the message returns
 *    with its try uncounted.  Its output may appear twice, except with --into.
 * 5. The acknowledgement becomes durable within a second, and before qpop ends.
 *
 * In step 4, predict_more_output.c tells the sink whether further output can
 * come.
 *
 * The options -m and -l give up this rule: the message is acknowledged in step
 * 1, or by its reader.  With --results, run/output/results_sync.c replaces
 * steps 3 and 4.  After a signal, qpop skips step 1 and completes the others.
 *
 * Apart from these steps, qpop.c reads the options, command/ makes the
 * arguments of -x and -e, and feed/ watches a qpush that writes to standard
 * input.  usage_errors.c refuses unsafe command lines, usage_warnings.c warns
 * of those that miss their message, empty_queue.c says why there was nothing to
 * take, and missing_results.c why the output of -k or --into is not whole.
 */
#ifndef CMD_QPOP_QPOP_H
#define CMD_QPOP_QPOP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "job_end.h"
#include "cmd/qpop/feed/feed.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/cli/record_framing.h"
#include "lib/queue/consume.h"

#define QPOP_JOBS_MAX	1024U
#define QPOP_BATCH_MAX	65536U
#define QPOP_FIRST_MAX	(NAMED_QUEUES_MAX - 1)

/* Our own descriptors have higher numbers than those of commands. */
#define QPOP_FD_MIN	10

struct options {
	/* All words of the command line after "qpop". */
	char *const *arguments;
	char *const *operands;		/* The words after the options. */
	const char *path, *group_name;
	bool nameless;			/* qpush has made the queue for us. */
	bool kept;			/* --kept resumes such a queue. */
	bool partial;			/* --kept=partial */
	uint32_t group;
	struct frame frame;
	uint64_t count;			/* The limit of -n, or UINT64_MAX. */
	bool one_by_default;		/* None of -a, -f and -n was given. */
	bool all;			/* -a */
	bool follow;			/* -f */
	bool keep_order;		/* -k, or --into */
	const char *into;		/* The file of --into, or NULL. */
	bool unbuffered;		/* -u */
	bool once;			/* -m */
	bool quiet, verbose;
	int64_t wait_ns;		/* The time of -W, or -1. */
	unsigned int part, parts;
	bool json;			/* -J */
	/* These apply if messages are printed. */
	const char *format;
	int64_t lease_ns;		/* The time of -l, or 0. */
	/* These apply if messages are given to a command. */
	char **command;			/* The command, or NULL. */
	bool argument;			/* -x or -e */
	bool expand;			/* -e */
	bool lines;			/* --lines */
	bool fills_batches;		/* See run/delivery/batch_wait.h. */
	struct job_policy policy;
	bool worker;			/* --worker */
	bool tagged;			/* The worker has -b. */
	const char *first[QPOP_FIRST_MAX];	/* The queues of --first. */
	size_t first_cnt;
	bool urgent;			/* path names a queue of --first. */
	bool strict_hold;
	const char *results;		/* A directory, or NULL. */
	bool direct;			/* --direct */
	unsigned int jobs, batch;
	bool has_tries, has_backoff;
	uint64_t tries;
	int64_t backoff_ns;
	int64_t limit_ns;		/* The time limit of -T, or -1. */
};

/* --- take_messages.c: the queue, and what -a, -f, -n and -W mean ---------- */

struct consumer {
	struct queue *queue;
	const struct options *options;
	struct into *into;		/* The file of --into, or NULL. */
	uint64_t taken;			/* The messages that count for -n. */
	/* The number of jobs that were cancelled without a result. */
	uint64_t cancelled;
	struct mono deadline;		/* The wait of -W ends at this time. */
	/* The time at which the next delayed message is due, or 0. */
	int64_t again_ns;
	/* queue_prepare_wait() was called before the last take. */
	bool armed;
	/* Pushes have ended, and the group has finished all messages. */
	bool drained;
	/* The next take_await_change() follows this advice. */
	enum named_advice advice;
	int fatal_signal;		/* The signal to exit by, or 0. */
	/* The exit status for the first failure of the queue, or 0. */
	int status;
};

/* Open the queue and find options->group, or end the program. */
void	take_open_queue(struct consumer *consumer, struct options *options);

/*
 * Take up to how->max_messages, as -m, -n and -p allow; the caller adds them to
 * consumer->taken.  Returns false if no message is ready, or if
 * consumer->status is set.
 */
bool	take_messages(struct consumer *consumer, struct queue_take *how,
	    struct queue_claim *claim);

/* Carry out the settlements, and then take_messages(), in one transaction. */
bool	take_after_settling(struct consumer *consumer,
	    struct queue_settlement *settlements, size_t settlements_cnt,
	    struct queue_take *how, struct queue_claim *claim);

/* take_report_failure() gets this text when a settlement has failed. */
#define TAKE_UNSETTLED	"a message will come again"

/* Let the wait of -W count from now, because work was done. */
void	take_restart_timeout(struct consumer *consumer);

/* qpop is idle and has found no message.  Should it wait for one? */
bool	take_should_wait(struct consumer *consumer);

/*
 * After an empty take, sleep until another is worth trying, but not beyond
 * until.  If idle is set, -W also ends the sleep.  Returns true if fd is
 * readable.
 */
bool	take_await_change(struct consumer *consumer, bool idle, int fd,
	    struct mono until);

/*
 * An administrator has ended our claim on the message.  Is it now waiting, in
 * flight or dead?  The answer is false if its group was removed.
 */
bool	take_is_message_unacked(const struct consumer *consumer, uint64_t seq);

/* Report the damaged messages that were skipped since the last call. */
void	take_report_damaged_messages(const struct consumer *consumer);

/*
 * A function of queue.h has failed: print errno and what the failure means (or
 * NULL), and set the exit status.  Only the first failure is reported.
 */
void	take_report_failure(struct consumer *consumer, const char *what);

/* Let main() die of the signal after its last steps; returns an exit status. */
int	take_defer_exit_by_signal(struct consumer *consumer, int sig);

/* Return the exit status for a run in which nothing has failed. */
int	take_exit_status(const struct consumer *consumer);

/* --- print/ and run/: the exit status ------------------------------------- */

int	print_loop_main(struct consumer *consumer);
int	command_loop_main(struct consumer *consumer);

/* --- usage_errors.c ------------------------------------------------------- */

/* Is the queue's name probably the command of "qpush | qpop - command"? */
bool	usage_lacks_dash_operand(const struct options *options);

/* If the "-" is missing, show the corrected line, and exit with status. */
void	usage_exit_if_dash_missing(const struct options *options, int status);

/* End the program if -x or -e cannot pass messages safely to the command. */
void	usage_check_placeholders(const struct options *options);

/* --- usage_warnings.c ----------------------------------------------------- */

/*
 * Warn of likely mistakes in the command, whose file has this path.  Returns
 * true if the command would skip a message that lacks a newline.
 */
bool	usage_warn_of_command(const struct options *options, const char *path);

/*
 * Is the hint about unread input needless?  It is if a usage warning already
 * names -x, or if the command need not read its input.
 */
bool	usage_is_stdin_hint_needless(const struct options *options);

/* --- empty_queue.c -------------------------------------------------------- */

/*
 * At a terminal, explain why no message could be taken.  again_ns comes from
 * queue_take().
 */
void	empty_queue_explain(struct queue *queue, const struct options *options,
	    int64_t again_ns);

#endif /* CMD_QPOP_QPOP_H */
