/* move_batch: some messages on their way into another queue, for qctl move. */
#ifndef CMD_QCTL_MOVE_BATCH_H
#define CMD_QCTL_MOVE_BATCH_H

#include "lib/queue/admin.h"

#define CARGO_MAX	4096U		/* messages */
#define CARGO_BYTES	(4U << 20)	/* then it takes no further message */

struct cargo_item {
	uint64_t seq;			/* its number in the old queue */
	uint64_t key_hash;		/* 0 if it has no key */
	uint64_t digest;		/* of its payload, key and time */
	bool stored;			/* false: another message has its id */
};

struct cargo {
	struct queue *to;
	uint32_t group;			/* any group of that queue */
	struct queue_batch batch;	/* the messages not yet sent */
	struct cargo_item items[CARGO_MAX];
	size_t cnt;
	size_t sent;			/* so many items know their outcome */
};

uint64_t cargo_hash_key(const struct queue_message *m);
bool	cargo_is_full(const struct cargo *cargo);
/* The message is copied, and must have an id.  0, or -1 with errno. */
int	cargo_add(struct cargo *cargo, const struct queue_message *m);
/*
 * Store as many as there is room for, durably.  0, or -1 with an errno of
 * queue_push(); cargo->sent may have grown in both cases.
 */
int	cargo_send(struct cargo *cargo);

#endif /* CMD_QCTL_MOVE_BATCH_H */
