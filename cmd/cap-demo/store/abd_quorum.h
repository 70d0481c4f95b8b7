/*
 * abd_quorum: the state machine of one quorum read or write, at its
 * coordinator.
 *
 * In the first round, the coordinator queries all replicas, and waits for a
 * majority of the configured ones.  In the second, it asks them to store the
 * result, and waits for a majority again.  A read skips the second round if its
 * majority agreed, because the value is then on a majority already.
 *
 * A write that fails before any STORE was sent definitely did not happen; after
 * that, its outcome is unknown.  A failed read can only have spread a value
 * that another client wrote.
 *
 * This module uses no clock or socket.  The caller passes in each reply, and
 * carries out the step that is returned.
 *
 * Source:  Attiya, Bar-Noy and Dolev, "Sharing memory robustly in
 *          message-passing systems", JACM 1995; for several writers, Lynch and
 *          Shvartsman, FTCS 1997.
 * Errors:  Functions return -1 with ENOMEM.
 * Memory:  An operation owns its entry; call abd_release() when it has ended.
 */
#ifndef CMD_CAP_DEMO_STORE_ABD_QUORUM_H
#define CMD_CAP_DEMO_STORE_ABD_QUORUM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dotted_version_vector.h"

enum abd_outcome { ABD_OK, ABD_REFUSED, ABD_UNKNOWN };

enum abd_step {
	ABD_WAIT,			/* Wait for more replies. */
	ABD_CHOOSE,			/* Call abd_set_write_version(). */
	ABD_STORE,			/* Send the entry to all replicas. */
	ABD_DONE,			/* The entry holds the result. */
	ABD_FAILED,			/* Call abd_outcome_if_aborted(). */
};

enum abd_phase { ABD_ASKING, ABD_CHOOSING, ABD_STORING, ABD_ENDED };

struct abd {
	unsigned int nodes_cnt;		/* All replicas count, up or down. */
	bool is_write;
	/* Skip the second round of reads, which breaks linearizability. */
	bool no_write_back;
	size_t versions_max;		/* This is passed to dvv_merge(). */

	enum abd_phase phase;
	/* In these sets of replicas, bit n stands for replica n. */
	uint32_t replied, stored, declined;
	bool replies_differ;
	/* The merged replies of round one, and then the entry to be stored. */
	struct dvv entry;
};

unsigned int	abd_majority(unsigned int nodes);

/*
 * Begin an operation among at most DVV_NODES_MAX replicas.  The caller then
 * queries all of them.
 */
void	abd_init(struct abd *abd, unsigned int nodes, bool write, size_t limit);
void	abd_release(struct abd *abd);

/*
 * Count a replica's reply to the query, unless it is late or a duplicate.
 * Return the next enum abd_step, or -1.
 */
int	abd_on_query_reply(struct abd *abd, unsigned int from,
	    const struct dvv *state);

/*
 * Merge the current entry of the coordinator's own replica, before a write
 * chooses its stamp.  That entry includes the coordinator's concurrent writes,
 * whose dots must not be used again.
 */
int	abd_merge_local(struct abd *abd, const struct dvv *own);
/*
 * Set the version to be written, whose stamp must be newer than that of
 * abd->entry.  Return ABD_STORE, or -1.
 */
int	abd_set_write_version(struct abd *abd,
	    const struct dvv_version *version);

/* Count a replica's reply to STORE, and return the next enum abd_step. */
int	abd_on_store_reply(struct abd *abd, unsigned int from, bool accepted);

/* Return the outcome to report if the coordinator stops waiting now. */
enum abd_outcome	abd_outcome_if_aborted(const struct abd *abd);

#endif /* CMD_CAP_DEMO_STORE_ABD_QUORUM_H */
