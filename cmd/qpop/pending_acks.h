/*
 * pending_acks: finished work that waits until its output is safe.
 *
 * This is the one place that decides when such work is acknowledged.  Each
 * item has a mark of sink/sink.h, and is settled in the order of the list: as
 * safe once the sink says so, or as unsafe when the sink has failed.
 */
#ifndef CMD_QPOP_PENDING_ACKS_H
#define CMD_QPOP_PENDING_ACKS_H

#include <sys/queue.h>

#include "cmd/qpop/sink/sink.h"

#define PENDING_NO_RETURN	UINT64_MAX

/* An entry of the list, embedded in a printed claim or in a delivery. */
struct pending_item {
	TAILQ_ENTRY(pending_item) link;
	uint64_t mark;
	void *work;
};

/*
 * Acknowledge the work, except for the messages whose output lies within
 * unsafe_len of its mark.  Return the number of the first message that goes
 * back to the queue because its output is unsafe, or PENDING_NO_RETURN.
 */
typedef uint64_t (*pending_settler)(void *arg, void *work, uint64_t unsafe_len);

/* Each queue has its own list. */
struct pending {
	TAILQ_HEAD(pending_items, pending_item) items;
	size_t cnt;
	struct queue *queue;
	struct chain_link link;
	bool has_announced;
	pending_settler settle;
	void *arg;
};

void	pending_init(struct pending *pending, pending_settler settle,
	    void *arg);

/* Name the queue of the work, before its first message is taken. */
void	pending_set_queue(struct pending *pending, struct queue *queue,
	    const char *path);
void	pending_release(struct pending *pending);

/* The item must last until it is settled. */
void	pending_add(struct pending *pending, struct pending_item *item,
	    void *work, uint64_t mark);

/* Return the work that was added last, or NULL if the list is empty. */
void	*pending_find_newest(const struct pending *pending);

/*
 * Settle the items whose output is now safe, or never will be.  Of the messages
 * that go back to the queue, return the number of the one whose output came
 * first, or PENDING_NO_RETURN.
 */
uint64_t pending_settle_up_to(struct pending *pending,
	    const struct sink_progress *progress);

/*
 * Poll the sink, call pending_settle_up_to(), and report a message that goes
 * back.
 */
void	pending_poll_and_settle(struct pending *pending);

#endif /* CMD_QPOP_PENDING_ACKS_H */
