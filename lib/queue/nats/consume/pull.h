/*
 * pull: request messages from the server's consumers, and receive them.
 *
 * We request no more than the caller wants, so that we hold no message that
 * another worker could use.  Only while no message is available do requests
 * wait at every partition.  No function here waits for the server.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_PULL_H
#define LIB_QUEUE_NATS_CONSUME_PULL_H

#include "hold_renewal.h"
#include "partition_state.h"
#include "retry_fairness.h"

struct pull {
	struct jet *q;
	const struct queue_take *how;
	struct holds *holds;
	/* The engine takes messages from here. */
	struct held_list arrived;
	struct retry_fairness fairness;	/* This defers some retries. */
	uint64_t events;	/* This counts deliveries and outcomes. */
	unsigned int parts_cnt;
	struct partition parts[JET_PARTS_MAX + 1];

	/* The rest is private to pull.c. */

	/* The last connection_count_disruptions(). */
	unsigned int seen_losses;
	bool has_waited;	/* A request may wait on the server. */
	/* Another worker seems to have taken a message that we expected. */
	bool has_rivals;
	unsigned int preferred;	/* This partition wins a tie. */
	/* pull_put_back_delivery() sets these for pull_run_timers(). */
	atomic_bool was_put_back[JET_PARTS_MAX + 1];
	/* We keep to a partition until this time; see choose_partition(). */
	struct mono stay_until[JET_PARTS_MAX + 1];
	/* Messages whose NAK or dead letter the server has yet to confirm. */
	uint64_t returning[JET_PARTS_MAX + 1];
};

void	pull_init(struct pull *pull, struct jet *q, struct holds *holds,
	    const struct queue_take *how);
/* Cancel the waiting requests.  Call this before closing the connection. */
void	pull_cancel_requests(struct pull *pull);
/* Of the partitions that have delivered nothing, ask this one first. */
void	pull_prefer_partition(struct pull *pull, unsigned int part);

/* Does the option -p of qpop allow this worker to use the partition? */
bool	pull_covers_partition(const struct pull *pull, unsigned int part);
/* Is any partition worth a request? */
bool	pull_has_available(const struct pull *pull);
uint64_t pull_count_expected(const struct pull *pull);

/* Request up to cnt more messages from the partitions that may have some. */
int	pull_request_messages(struct pull *pull, uint64_t cnt);
/* Send a request that waits.  If expect_ns > 0, expect its message by then. */
int	pull_send_long_poll(struct pull *pull, unsigned int part,
	    int64_t expect_ns);
/* Have a request wait at every partition. */
int	pull_long_poll_all_partitions(struct pull *pull);

/* Handle a delivery or the end of a request.  Take ownership of the message. */
void	pull_receive_message(struct pull *pull, struct received *received);
/*
 * If the message is a delivery, put it back and return true.  The thread of
 * libnats calls this.
 */
bool	pull_put_back_delivery(struct pull *pull, struct received *received);
/* Notice overdue and lost requests. */
void	pull_run_timers(struct pull *pull);
struct mono pull_find_next_timer(const struct pull *pull);

/*
 * Call these before and after sending a message's disposition.  After an ACK we
 * pull from its partition again at once.  Otherwise we wait for the server's
 * confirmation, so that the message keeps its place.
 */
void	pull_on_settle_begun(struct pull *pull, const struct jet_held *held);
void	pull_on_settle_ended(struct pull *pull, const struct jet_held *held);

#endif /* LIB_QUEUE_NATS_CONSUME_PULL_H */
