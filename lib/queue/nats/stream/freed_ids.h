/*
 * freed_ids: ids that are free again, although the server still remembers them.
 *
 * The server answers a duplicate with the number of its original.  The id is
 * free if that message is a dead letter, or if a note in the side stream says
 * that an administrator has discarded it, or that a later message has reused
 * its id.  The id then belongs to the message under the next alias, if any.
 */
#ifndef LIB_QUEUE_NATS_STREAM_FREED_IDS_H
#define LIB_QUEUE_NATS_STREAM_FREED_IDS_H

#include "lib/queue/nats/wire/queue_handle.h"

/* A set of message numbers. */
struct jet_seq_set;

/* Fetch the messages whose ids are free.  Return NULL with errno on failure. */
struct jet_seq_set *jet_fetch_freed_set(struct jet *q);
/* Free a set.  NULL is allowed. */
void	jet_seq_set_free(struct jet_seq_set *set);
bool	jet_seq_set_contains(const struct jet_seq_set *set, uint64_t seq);

/*
 * Fetch the messages that may be in flight, for jet_is_in_flight().  The server
 * gives only a range for each consumer, which includes waiting retries.
 */
struct jet_seq_set *jet_fetch_in_flight_set(struct jet *q);
bool	jet_is_in_flight(const struct jet_seq_set *in_flight, unsigned int part,
	    uint64_t seq);

/*
 * Has a qpop of this queue, or its job, ever fed a qpush?  Return 1 if
 * jet_record_chained_consumer() has recorded that, 0 if not, and -1 on error.
 */
int	jet_has_chained_consumer(struct jet *q);
void	jet_record_chained_consumer(struct jet *q);

/* Record that the ids of this range of messages are free.  Warn on failure. */
void	jet_mark_id_range_reusable(struct jet *q, uint64_t first,
	    uint64_t last);
/* Like jet_mark_id_range_reusable(), for a list of messages in any order. */
void	jet_mark_ids_reusable(struct jet *q, const uint64_t *seqs, size_t cnt);

#endif /* LIB_QUEUE_NATS_STREAM_FREED_IDS_H */
