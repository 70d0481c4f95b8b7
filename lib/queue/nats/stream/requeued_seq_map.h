/*
 * requeued_seq_map: the new numbers of requeued messages.
 *
 * A dead letter returns as a new message, but a user may wait for its old
 * number.  So an empty note on "dsqaside.NAME.requeued.OLD.NEW" links the two.
 * Only queues with one group can requeue.
 */
#ifndef LIB_QUEUE_NATS_STREAM_REQUEUED_SEQ_MAP_H
#define LIB_QUEUE_NATS_STREAM_REQUEUED_SEQ_MAP_H

#include "lib/queue/nats/wire/queue_handle.h"

/* Record a message's new number.  If there is no room for that, only warn. */
int	requeued_store_mapping(struct jet *q, uint64_t old_seq,
	    uint64_t new_seq);
/*
 * If the message was requeued, replace *seq by its next number and return 1.
 * Return 0 if it was not, and -1 on error.
 */
int	requeued_find_new_seq(struct jet *q, uint64_t *seq);
/* Check up to limit of the oldest notes; remove those of finished messages. */
int	requeued_prune_mappings(struct jet *q, size_t limit);

#endif /* LIB_QUEUE_NATS_STREAM_REQUEUED_SEQ_MAP_H */
