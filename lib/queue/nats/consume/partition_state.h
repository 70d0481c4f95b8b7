/*
 * partition_state: a state machine for a worker's view of one partition's
 * consumer.
 *
 * The consumer of a partition of keys delivers one message, and no other until
 * that is settled.  It never says that it has none, so a pull request waits
 * there.  The consumer of the messages without a key also answers requests for
 * a batch.
 *
 * There is one function for each event, and only these write the fields.  They
 * do no I/O and read no clock.  tests/unit/nats_partition_test.c has the table
 * of transitions.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_PARTITION_STATE_H
#define LIB_QUEUE_NATS_CONSUME_PARTITION_STATE_H

#include "lib/queue/nats/stream/stream.h"

/* Whether the consumer has a message for us. */
enum partition_supply {
	SUPPLY_NONE,
	SUPPLY_POSSIBLE,	/* A message in flight may come back. */
	SUPPLY_READY,		/* A message can be delivered now. */
	SUPPLY_LARGE,		/* It is ready, but too big for a batch. */
	SUPPLY_SILENT,		/* The consumer did not answer. */
	SUPPLY_PAUSED,		/* An operator has paused the consumer. */
};

/* The kind of pull request that we have open at the consumer. */
enum partition_request {
	REQUEST_NONE,
	REQUEST_BATCH,		/* It gets messages or an end at once. */
	REQUEST_EXPECTED,	/* Its one message should come soon. */
	REQUEST_WAITING,	/* It waits until there is a message. */
	REQUEST_LOST,		/* We never saw the last request end. */
};

/* The history of the message that the consumer delivers next. */
enum partition_head {
	HEAD_NEW,
	HEAD_REPEATED,			/* It may have been delivered before. */
	HEAD_FAILED,			/* We have put it back for a retry. */
};

/* The reason why the server ended a pull request. */
enum partition_end {
	/* No message is left, or the request has expired. */
	END_EMPTY,
	END_LIMIT,		/* The request exceeds a limit. */
	END_BROKEN,		/* There is no consumer, or no leader. */
};

enum partition_outcome {
	OUTCOME_DONE,		/* The message is acknowledged, or dead. */
	OUTCOME_BACK,		/* It was put back without a failure. */
	OUTCOME_RETRY_NOW,	/* It has failed, and is due at once. */
	OUTCOME_FAILED,		/* It has failed, and waits for a retry. */
};

struct partition {
	bool keyed;		/* It delivers one message at a time. */
	enum partition_supply supply;
	enum partition_request request;
	enum partition_head head;

	uint64_t expected;	/* Messages that should come by due_at. */
	struct mono due_at;
	struct mono lost_at;	/* A waiting request must end by then. */
	struct mono requested_at;	/* When the last request was sent. */
	/* The server cannot have sent the next delivery before this time. */
	struct mono earliest_send;

	uint64_t pending;	/* Messages that were never delivered. */
	uint64_t last_delivered;
	uint64_t last_finished;	/* The last message that we finished. */
	uint64_t mean_size;	/* The running mean of the payload sizes. */
	uint64_t held_cnt;	/* Messages that we have not settled. */
	unsigned int stuck_cnt;	/* Surveys in a row that found it stuck. */
};

/* --- events ---------------------------------------------------------- */

/* A survey that began at requested_at has described the consumer. */
void	partition_on_backlog_report(struct partition *partition,
	    const struct jet_backlog *seen, struct mono requested_at);
/* We have sent a request for cnt messages at once. */
void	partition_on_batch_request(struct partition *partition, uint64_t cnt,
	    struct mono now, struct mono due_at);
/* We have sent a request that waits for one message. */
void	partition_on_waiting_request(struct partition *partition,
	    struct mono now, struct mono lost_at);
/* The waiting request should get its message by due_at. */
void	partition_expect_message(struct partition *partition,
	    struct mono due_at);
void	partition_on_delivery(struct partition *partition,
	    const struct jet_delivery *delivery, size_t len);
/* A message was delivered, but we did not keep it. */
void	partition_on_unused_delivery(struct partition *partition);
/*
 * The server has ended a batch request.  requested is the batch's size, and
 * missing counts the messages that will not come.
 */
void	partition_on_batch_end(struct partition *partition,
	    enum partition_end end, uint64_t requested, uint64_t missing);
void	partition_on_wait_end(struct partition *partition,
	    enum partition_end end, struct mono now);
/* Expire overdue requests.  Return true if expected messages have not come. */
bool	partition_check_timeouts(struct partition *partition, struct mono now);
void	partition_on_settle(struct partition *partition, uint64_t seq,
	    enum partition_outcome outcome);
void	partition_on_reconnect(struct partition *partition);
/* The consumer has failed to deliver.  Return how often in a row it has. */
unsigned int partition_increment_stuck(struct partition *partition);

/* --- queries -------------------------------------------------------------- */

/* May we send a pull request that waits for a message? */
bool	partition_may_request(const struct partition *partition);
/* Return how many more messages are worth requesting now. */
uint64_t partition_count_available(const struct partition *partition);

#endif /* LIB_QUEUE_NATS_CONSUME_PARTITION_STATE_H */
