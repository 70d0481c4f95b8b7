/*
 * retry_due_notes: notes that let qctl cancel tell a long wait from a running
 * job.
 *
 * The server reports both as in flight.  So a worker that puts a message back
 * for more than a minute takes three steps, each after the previous one has
 * been confirmed:
 *
 *	1. It stores a try note, which announces the due note.
 *	2. It sends the NAK with the delay.
 *	3. It stores the due note, whose subject has the try note's number.
 *
 * The server may still deliver the message early, for example after a crash.
 * Therefore a due note counts only while all of this holds:
 *
 *	- Its try note is the message's last.  A worker stores another one
 *	  before it starts a job, even if its release knows no due notes.  The
 *	  exception is qpop -k before 0.8, or if it may not read notes.
 *	- The server's consumer has not been created again since.
 *	- If the message has a key, that consumer has delivered nothing since.
 *	  This also reveals the readers that store no try note.
 *
 * The wait counts from the server's time of the try note, and is compared with
 * the server's present time.  So no client's clock matters, and a slow step
 * only makes the wait look shorter.
 *
 * The next worker that reads the announcement removes the due note.
 * notes_purge_if_queue_empty() removes those that other readers have left.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_RETRY_DUE_NOTES_H
#define LIB_QUEUE_NATS_CONSUME_RETRY_DUE_NOTES_H

#include "hold_renewal.h"

/* Will this settled message wait long, in a queue that can cancel it? */
bool	is_long_cancellable_retry(const struct jet *q,
	    const struct jet_held *held);

/* Prepare a call that stores a note for each message with gets_due_note. */
struct jet_call due_notes_build_write_call(struct jet_held **messages,
	    size_t cnt);

/*
 * A server that has crashed may present a waiting message as a first delivery,
 * whose notes we would not read.  Prepare a call that sets
 * q->doubts_first_deliveries if the queue has any due note.
 */
struct jet_call due_notes_build_exists_call(const struct jet *q);

/*
 * Does a valid note say that the message waits for more than ack-wait from now?
 * Return 1 if so, 0 if not, and -1 on error.  After 1, the message may be
 * removed until *safe_until.  The caller sets the partition, number and time in
 * held->delivery, and this function sets held->note_seq.
 */
int	check_retry_still_waiting(struct jet *q, struct jet_held *held,
	    struct mono *safe_until);

#endif /* LIB_QUEUE_NATS_CONSUME_RETRY_DUE_NOTES_H */
