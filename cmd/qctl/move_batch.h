/* move_batch: a batch of messages that qctl move stores in the new queue. */
#ifndef CMD_QCTL_MOVE_BATCH_H
#define CMD_QCTL_MOVE_BATCH_H

#include "lib/queue/admin.h"

/* A batch is full at this many messages, or at this many bytes. */
#define MOVE_BATCH_MAX	4096U
#define MOVE_BATCH_BYTES	(4U << 20)

struct move_item {
	uint64_t seq;			/* Its number in the old queue. */
	/* The hash of its key, or 0 for none. */
	uint64_t key_hash;
	uint64_t digest;		/* A hash of payload, key and time. */
	/* This is false if a different message has its id in the new queue. */
	bool stored;
};

struct move_batch {
	struct queue *to;
	uint32_t group;			/* Any one group of the new queue. */
	/* The messages that are not yet sent. */
	struct queue_batch unsent;
	struct move_item items[MOVE_BATCH_MAX];
	size_t cnt;
	/* The number of items that have been sent. */
	size_t sent;
};

uint64_t move_hash_key(const struct queue_message *message);
bool	move_batch_is_full(const struct move_batch *batch);
/* Copy a message, which must have an id.  Return 0, or -1 with errno. */
int	move_batch_add(struct move_batch *batch,
	    const struct queue_message *message);
/*
 * Durably store as many messages as the new queue has room for.  Return 0, or
 * -1 with an errno of queue_push().  batch->sent may have grown in both cases.
 */
int	move_batch_send(struct move_batch *batch);

#endif /* CMD_QCTL_MOVE_BATCH_H */
