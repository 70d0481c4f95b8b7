/*
 * try_count_notes: count the tries of each message, in notes in the side
 * stream.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_TRY_COUNT_NOTES_H
#define LIB_QUEUE_NATS_CONSUME_TRY_COUNT_NOTES_H

#include "hold_renewal.h"

/*
 * A due note's subject.  The arguments are q->name, the group, and the numbers
 * of the message and of its try note.
 */
#define JET_DUE_FORMAT	"dsqaside.%s.due.%" PRIu32 ".%" PRIu64 ".%" PRIu64

/* Fetch the message's last try note, as jet_fetch_from_side_stream() does. */
int	notes_fetch_last_try(struct jet *q, const struct jet_delivery *delivery,
	    struct jet_raw_message *note);

/* The next two functions prepare a call.  The array must outlast that call. */

/* The call reads each message's try note, and sets its member attempt. */
struct jet_call notes_build_read_tries_call(struct jet_held **messages,
	    size_t cnt);
/* The call stores a try note for each message, according to its member try. */
struct jet_call notes_build_write_tries_call(struct jet_held **messages,
	    size_t cnt);

/*
 * Do not count this delivery as a try.  notes_build_write_tries_call() stores
 * that.
 */
void	notes_uncount_try(struct jet *q, struct jet_held *held);
/*
 * Put a message back without counting a try, and without waiting.  Any thread
 * may call this.
 */
void	notes_put_back_uncounted(struct jet *q, struct jet_held *held);

/* These four remove notes without waiting.  A note that stays does no harm. */
void	notes_remove_subject(struct jet *q, const char *subject);
void	notes_remove_tries(struct jet *q, const struct jet_held *held);
void	notes_remove_due_time_note(struct jet *q, const struct jet_held *held);
void	notes_remove_for_cancelled(struct jet *q, const struct jet_held *held);
/* If the queue is empty, remove all notes of tries, leases and due times. */
int	notes_purge_if_queue_empty(struct jet *q);

#endif /* LIB_QUEUE_NATS_CONSUME_TRY_COUNT_NOTES_H */
