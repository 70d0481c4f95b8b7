/*
 * content_id: the ids of --resume, made of a message's content and its
 * occurrence.  They differ from queue to queue, or a merge would discard equal
 * lines.
 *
 * Layout:  dsqueue(5), "Message".  Queues keep these ids, so every
 *          later version must make the same ones.
 * Memory:  Up to 100 bytes for each different message of the input.
 */
#ifndef CMD_QPUSH_CONTENT_ID_H
#define CMD_QPUSH_CONTENT_ID_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/queue/queue.h"

/* It starts zeroed, and its members are private. */
struct census {
	struct census_entry *entries;	/* A hash table with linear probing. */
	size_t capacity, used;
	char id[64];
};

/* Count the message and set its id, valid until the next call.  ENOMEM. */
int	census_give_id(struct census *census, const struct queue *queue,
	    struct queue_message *message, bool with_key);

void	census_release(struct census *census);

#endif /* CMD_QPUSH_CONTENT_ID_H */
