/*
 * input_queues: all queues of one qpop, in the order of their urgency.
 *
 * The queues of --first come first, and the operand is last.  The limits -n and
 * -W apply to all of them together.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_INPUT_QUEUES_H
#define CMD_QPOP_RUN_DELIVERY_INPUT_QUEUES_H

#include "batch_wait.h"
#include "source_queue.h"

#define INPUT_QUEUES_MAX	(QPOP_FIRST_MAX + 1)

struct input_queues {
	struct source sources[INPUT_QUEUES_MAX];
	size_t sources_cnt;
	struct consumer *operand;	/* The consumer of the last source. */
	struct {
		struct options options;
		struct consumer consumer;
	} first[QPOP_FIRST_MAX];
	/* The consumer whose server has yet to answer a take, or NULL. */
	struct consumer *awaited;
	struct batch_wait batch_wait;	/* Only the operand's batches wait. */
	bool woken;		/* A queue or the sink has ended a sleep. */
	bool watches_sink;
};

/* The limits of one take for one slot. */
struct demand {
	uint64_t messages;
	uint64_t bytes;
	uint64_t done_below;	/* See struct queue_take. */
	/* A worker has a holder for each source; a command has only NULLs. */
	struct queue_holder *const *holders;
};

/* Open the queues of --first, or end the program. */
void	inputs_init(struct input_queues *inputs, struct consumer *operand);
void	inputs_release(struct input_queues *inputs);

/*
 * Take from the most urgent queue that has a message, as source_take() does.
 * total_room is the number of messages that all slots together could start.
 */
bool	inputs_take(struct input_queues *inputs, const struct demand *demand,
	    uint64_t total_room, struct deliveries *taken);

/* Tell the servers that no slot can start a message now. */
void	inputs_stop_prefetch(struct input_queues *inputs);

/* Collect the deliveries whose wait for safe output has ended. */
void	inputs_settle_pending(struct input_queues *inputs);
bool	inputs_have_pending_acks(const struct input_queues *inputs);
bool	inputs_have_too_many_pending(const struct input_queues *inputs);

/*
 * Serve nested_qpush_listener.h, and call source_flush_dispositions() for each
 * source.  This is due in each turn of the loop, and again at the returned
 * time.
 */
struct mono inputs_flush_dispositions(struct input_queues *inputs);

/* qpop is idle and has found no message.  Should it wait for one? */
bool	inputs_expect_more(struct input_queues *inputs);

/*
 * After a take that gave nothing, sleep until another is worth trying, until
 * epoll_events.h has an event, or until the deadline.  -W applies only when
 * idle.
 */
void	inputs_wait(struct input_queues *inputs, bool idle,
	    struct mono deadline);

/* The exit status for a queue that has failed, or 0. */
int	inputs_error(const struct input_queues *inputs);

/* Return the exit status for a run in which only jobs can have failed. */
int	inputs_choose_exit_status(struct input_queues *inputs);

#endif /* CMD_QPOP_RUN_DELIVERY_INPUT_QUEUES_H */
