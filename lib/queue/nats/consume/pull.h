/*
 * pull: ask the server's consumers for messages, and receive them.
 *
 * We ask for no more than is wanted, so that nothing lies with us that others
 * could take.  Only while there is nothing do requests wait at every partition.
 * Nothing here waits for the server.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_PULL_H
#define LIB_QUEUE_NATS_CONSUME_PULL_H

#include "hold.h"
#include "partition.h"
#include "retry_fairness.h"

struct pull {
	struct jet *q;
	const struct queue_take *how;
	struct holds *holds;
	struct held_list arrived;	/* messages for the caller to remove */
	struct turns turns;		/* keeps some retries out of arrived */
	uint64_t events;		/* counts deliveries and outcomes */
	unsigned int parts_cnt;
	struct partition parts[JET_PARTS_MAX + 1];

	/* The rest is private to pull.c. */
	unsigned int connection;	/* line_losses() when we last looked */
	bool waited;			/* a request may still wait there */
	bool shared;			/* another worker had a partition */
	unsigned int first;		/* the partition to prefer in a tie */
	atomic_bool bounced[JET_PARTS_MAX + 1];
	struct mono turn_end[JET_PARTS_MAX + 1];	/* see choose_part() */
	uint64_t returning[JET_PARTS_MAX + 1];	/* unconfirmed, see below */
};

void	pull_init(struct pull *pull, struct jet *q, struct holds *holds,
	    const struct queue_take *how);
/* Before the line is closed, cancel the requests that still wait. */
void	pull_cancel(struct pull *pull);
/* Of the partitions that have delivered nothing, ask this one first. */
void	pull_prefer(struct pull *pull, unsigned int part);

/* Is the partition among those of -p? */
bool	pull_covers(const struct pull *pull, unsigned int part);
/* Is any partition worth a request? */
bool	pull_has_offers(const struct pull *pull);
uint64_t pull_expected(const struct pull *pull);

/* Ask for up to cnt more messages, where there may be some. */
int	pull_request(struct pull *pull, uint64_t cnt);
/* Send a request that waits.  If expect_ns > 0, expect its message by then. */
int	pull_request_next(struct pull *pull, unsigned int part,
	    int64_t expect_ns);
/* Have a request wait at every partition. */
int	pull_request_all(struct pull *pull);

/* Handle a delivery or the end of a request; m is taken. */
void	pull_receive(struct pull *pull, struct line_msg *m);
/* In the thread that receives: if m is a delivery, give it back. */
bool	pull_bounce(struct pull *pull, struct line_msg *m);
/* Notice overdue and lost requests. */
void	pull_run_timers(struct pull *pull);
struct mono pull_next_timer(const struct pull *pull);

/*
 * We begin to tell the server the fate of a message, and have finished that.
 * After an acknowledgement its partition is asked again at once; after any
 * other fate only at the end, so that the message keeps its place.
 */
void	pull_settling(struct pull *pull, const struct jet_held *h);
void	pull_settled(struct pull *pull, const struct jet_held *h);

#endif /* LIB_QUEUE_NATS_CONSUME_PULL_H */
