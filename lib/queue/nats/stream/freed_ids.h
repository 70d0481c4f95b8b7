/*
 * ids: ids that are free again, although the server still remembers them.
 *
 * The server answers a duplicate with the number of its original.  The id is
 * free if that message is a dead letter, or if a note in the stream aside says
 * that an administrator has discarded it, or that a later message has reused
 * its id.  The id then belongs to the message under the next alias, if any.
 */
#ifndef LIB_QUEUE_NATS_STREAM_FREED_IDS_H
#define LIB_QUEUE_NATS_STREAM_FREED_IDS_H

#include "lib/queue/nats/wire/queue_handle.h"

/* The numbers of the messages whose ids are free. */
struct jet_freed;

/* Ask the server for them.  NULL: see errno. */
struct jet_freed *jet_freed_open(struct jet *q);
void	jet_freed_close(struct jet_freed *freed);	/* NULL is allowed */
bool	jet_freed_has(const struct jet_freed *freed, uint64_t seq);

/*
 * The same kind of set, of the messages that may be in flight.  The server
 * gives only a range for each consumer, which includes waiting retries.
 */
struct jet_freed *jet_freed_open_in_flight(struct jet *q);
bool	jet_is_in_flight(const struct jet_freed *in_flight, unsigned int part,
	    uint64_t seq);

/* Has any consumer ever called jet_note_relay()?  1, 0, -1. */
int	jet_has_relay(struct jet *q);
void	jet_note_relay(struct jet *q);

/* Note that these messages were discarded, or warn that their ids stay. */
void	jet_free_ids(struct jet *q, uint64_t first, uint64_t last);
/* The same for messages in any order. */
void	jet_free_each_id(struct jet *q, const uint64_t *seqs, size_t cnt);

#endif /* LIB_QUEUE_NATS_STREAM_FREED_IDS_H */
