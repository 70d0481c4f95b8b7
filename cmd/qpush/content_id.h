/*
 * content_id: compute the message ids of --resume.  An id consists of a hash of
 * the message and a count of its occurrences so far.  Ids differ from queue to
 * queue, because merging two queues would otherwise discard equal lines.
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

/*
 * A count of each distinct message.  It starts zeroed; its members are private.
 */
struct content_ids {
	struct content_count *entries;	/* A hash table with linear probing. */
	size_t capacity, used;
	char id[64];
};

/*
 * Count the message and set its id, which is valid until the next call.  Return
 * 0, or -1 with ENOMEM.
 */
int	content_id_assign(struct content_ids *ids, const struct queue *queue,
	    struct queue_message *message, bool with_key);

void	content_id_release(struct content_ids *ids);

#endif /* CMD_QPUSH_CONTENT_ID_H */
