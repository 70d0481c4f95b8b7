/*
 * requeued: the new numbers of requeued messages.
 *
 * A dead letter returns as a new message, but a user may wait for its old
 * number.  So an empty note on "dsqaside.NAME.requeued.OLD.NEW" links the two.
 * Only queues with one group can requeue.
 */
#ifndef LIB_QUEUE_NATS_STREAM_REQUEUED_H
#define LIB_QUEUE_NATS_STREAM_REQUEUED_H

#include "lib/queue/nats/wire/queue_handle.h"

/* Store the note.  If there is no room for it, only warn. */
int	requeued_note(struct jet *q, uint64_t old_seq, uint64_t new_seq);
/* Replace *seq by the message's next number: 1, 0 if it has none, or -1. */
int	requeued_follow(struct jet *q, uint64_t *seq);
/* Look at the limit oldest notes, and remove those of finished messages. */
int	requeued_sweep(struct jet *q, size_t limit);

#endif /* LIB_QUEUE_NATS_STREAM_REQUEUED_H */
