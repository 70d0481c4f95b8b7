/*
 * retry_fairness: retries and untried messages take turns.
 *
 * A server's consumer delivers the retries that are due before all else, so
 * jobs that keep failing would starve the others.  The only way past them is
 * to receive and hold them.  That costs a delivery for each, so the two kinds
 * do not alternate one by one.  Retries run for a second; then one untried
 * message runs for each retry that has failed, for at most a second as well.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_RETRY_FAIRNESS_H
#define LIB_QUEUE_NATS_CONSUME_RETRY_FAIRNESS_H

#include "hold.h"

enum turn {
	TURN_RETRIES,			/* We take what the server delivers. */
	TURN_SEEKING,			/* We pass over retries. */
	TURN_UNTRIED,			/* The same, and others have come. */
};

struct turns {
	enum turn turn;
	struct mono ends_at;
	uint64_t owed;			/* So many untried messages are due. */
	struct held_list passed;	/* These retries wait for their turn. */
	size_t passed_bytes;
};

void	turns_init(struct turns *turns);
void	turns_count_failed_retry(struct turns *turns);
/* Call this before requesting messages. */
void	turns_begin_if_due(struct turns *turns);
bool	turns_prefer_untried(const struct turns *turns);

/*
 * Each of the next three may end the turn of the untried messages.  It then
 * appends the retries that were passed over to arrived.
 */

/* Append h to arrived, or pass over it if it is a retry that hides others. */
void	turns_receive(struct turns *turns, struct jet_held *h,
	    bool hides_untried, struct held_list *arrived);
/* Call this by turns_next_timer().  wanted: we have room for a message. */
void	turns_end_if_due(struct turns *turns, bool wanted,
	    struct held_list *arrived);
void	turns_end(struct turns *turns, struct held_list *arrived);

struct mono turns_next_timer(const struct turns *turns);

#endif /* LIB_QUEUE_NATS_CONSUME_RETRY_FAIRNESS_H */
