/*
 * outcome_tally: what has become of the messages that this qpop took from one
 * queue.  The exit status, the progress line and the summary come from it.  A
 * zeroed struct is empty.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_OUTCOME_TALLY_H
#define CMD_QPOP_RUN_DELIVERY_OUTCOME_TALLY_H

#include <stdbool.h>
#include <stdint.h>

/* How a message went back to the queue. */
enum tally_return {
	RETURN_BLAMELESS,	/* Its command was interrupted. */
	RETURN_FAILED,
	RETURN_ENDED_WORKER,	/* It failed by crashing or hanging a worker. */
};

struct tally {
	uint64_t done;		/* These messages have succeeded. */
	uint64_t dead;		/* These have become dead letters. */
	uint64_t lost;		/* These have failed under -m. */
	uint64_t untracked;	/* These went back, but are not in the tree. */
	/* A tsearch(3) tree of the messages that a later try may yet finish. */
	void *returned;
	uint64_t returned_cnt;
	uint64_t retries_cnt;	/* How many returned messages have failed. */
};

void	tally_release(struct tally *tally);

void	tally_add_requeued(struct tally *tally, uint64_t seq,
	    enum tally_return how);
void	tally_forget_requeued(struct tally *tally, uint64_t seq);

/* Did the last try of this message crash or hang a worker? */
bool	tally_did_message_end_worker(const struct tally *tally, uint64_t seq);

/* Remove any returned message and give its number; false if none is left. */
bool	tally_pop_requeued(struct tally *tally, uint64_t *seq);

#endif /* CMD_QPOP_RUN_DELIVERY_OUTCOME_TALLY_H */
