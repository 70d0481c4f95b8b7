/*
 * engine: bring as many messages to the mailbox as the caller wants, and send
 * the server the dispositions that the caller leaves there.
 *
 * These are the states of a message.  A worker has many messages at once.
 *
 *           ON THE SERVER <------------------------------------------+
 *                 |  pull.c requests it                              |
 *                 v                                                  |
 *              arrived ----------------+  unwanted                   |
 *                 |                    |                             |
 *                 v                    |                             |
 *   +-------- preparing ---------------+  strict hold is unsafe      |
 *   | no try      |  TRIPS_PREPARE     |                             |
 *   | left        v                    |                             |
 *   |     ready in the mailbox --------+  no longer wanted           |
 *   |             |  the caller        |                             |
 *   |             v  takes it          +--> TRIPS_PUT_BACK: NAK -----+
 *   |          in use                       (this is not a try)      |
 *   |             |  the caller settles it                           |
 *   |             v                                                  |
 *   +-------> settling ------> retry: NAK, perhaps with a delay -----+
 *                 |  TRIPS_SETTLE
 *                 v
 *             FINISHED: ACK, after storing a dead letter if it died
 *
 * From "arrived" on, hold_renewal.c renews our hold.  If the renewals stop, the
 * server redelivers the message after ack-wait.  We rely on that if a NAK is
 * unsafe, or if the message has overtaken another.  retry_fairness.c may defer
 * a retry before it counts as arrived.  A message that the caller puts back
 * takes the path of a retry, but its try does not count.
 *
 * qpop -m sends the ACK before the use, and qpop -l a NAK that is delayed until
 * the lease ends; that is TRIPS_SETTLE_EARLY.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_ENGINE_H
#define LIB_QUEUE_NATS_CONSUME_ENGINE_H

#include "engine_mailbox.h"
#include "message_search.h"
#include "round_trips.h"

/* The mode decides what happens to a message that arrives unwanted. */
enum engine_mode {
	ENGINE_UNATTENDED,	/* The thread of libnats puts it back. */
	ENGINE_BETWEEN_TAKES,	/* We keep it for the coming take. */
	ENGINE_BACKGROUND,	/* The engine's own thread puts it back. */
};

struct jet_engine {
	struct jet *q;
	struct mailbox *mailbox;
	struct holds *holds;
	_Atomic enum engine_mode mode;
	struct jet_listener listener;
	struct pull pull;
	struct search search;
	TAILQ_HEAD(trips_list, round_trips) open_trips;
	size_t preparing;	/* Messages that are in TRIPS_PREPARE. */
	struct mono limits_at;	/* When the mailbox's limits were read. */
	bool has_news;		/* The caller must be woken. */

	/* Each step copies these members from the mailbox. */
	struct queue_take how;
	uint64_t wanted;	/* This is 0 after an error. */
	size_t ready;
};

int	jet_engine_init(struct jet_engine *engine, struct jet *q,
	    struct mailbox *mailbox);
/* Put back the messages that are still held, and close the connection. */
void	jet_engine_release(struct jet_engine *engine);

/* Do all work that needs no waiting.  Return the time for the next step. */
struct mono jet_engine_step(struct jet_engine *engine);
/*
 * After a step, make one blocking exchange with the server if one is due.
 * Otherwise sleep until a message arrives, or the given time.
 */
void	jet_engine_wait(struct jet_engine *engine, struct mono until);
/* After a step, do we still await a delivery or an answer about a message? */
bool	jet_engine_is_busy(const struct jet_engine *engine);
/* Forget the messages whose leases the caller has passed on. */
void	jet_engine_drop_leased(struct jet_engine *engine);

#endif /* LIB_QUEUE_NATS_CONSUME_ENGINE_H */
