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

#include "hold_renewal.h"

enum turn {
	TURN_RETRIES,		/* We take what the server delivers. */
	TURN_SEEKING,		/* We hold retries back, and seek others. */
	TURN_UNTRIED,		/* Untried messages have begun to come. */
};

struct retry_fairness {
	enum turn turn;
	struct mono ends_at;
	uint64_t owed;			/* The untried messages that may run. */
	struct held_list deferred;	/* These retries wait for their turn. */
	size_t deferred_bytes;
};

void	fairness_init(struct retry_fairness *fairness);
void	fairness_count_failed_retry(struct retry_fairness *fairness);
/*
 * Begin the turn of untried messages if it is due.  Call this before pulling.
 */
void	fairness_begin_untried_if_due(struct retry_fairness *fairness);
bool	fairness_prefers_untried(const struct retry_fairness *fairness);

/*
 * Each of the next three functions may end the turn of the untried messages.
 * It then appends the deferred retries to arrived.
 */

/* Append the message to arrived, or defer it if it is a retry in the way. */
void	fairness_accept_or_defer(struct retry_fairness *fairness,
	    struct jet_held *held, bool hides_untried,
	    struct held_list *arrived);
/*
 * Call this by the time of fairness_find_next_timer().  wanted says whether we
 * have room for a message.
 */
void	fairness_end_untried_if_due(struct retry_fairness *fairness,
	    bool wanted, struct held_list *arrived);
void	fairness_end_untried_turn(struct retry_fairness *fairness,
	    struct held_list *arrived);

struct mono fairness_find_next_timer(const struct retry_fairness *fairness);

#endif /* LIB_QUEUE_NATS_CONSUME_RETRY_FAIRNESS_H */
