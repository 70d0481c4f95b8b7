/*
 * in_order: what a take with in_order needs beyond an ordinary one.
 *
 * Such a take must not pass a message that it could take once it has settled
 * its own claims.  It passes those that wait for a time or for other consumers.
 */
#ifndef LIB_QUEUE_DIR_VERBS_IN_ORDER_H
#define LIB_QUEUE_DIR_VERBS_IN_ORDER_H

#include "lib/queue/dir/disk/due.h"
#include "verbs.h"

struct key_list {
	uint64_t *hashes;
	size_t cnt, cap;
};

/* The keys that the consumer holds.  A zeroed struct is empty. */
struct own_keys {
	const struct group *group;
	uint64_t holder;
	uint64_t done_below;		/* See struct queue_take. */
	bool has_earlier_claims;	/* Their keys are in the lists. */
	struct key_list busy;
	struct key_list done;		/* It is sorted, and has no repeats. */
	/* The first message that is parked behind a busy key, or UINT64_MAX. */
	uint64_t first_blocked;
};

/* Call this at the start of each transaction's choice. */
int	own_keys_begin(struct txn *tx, struct own_keys *keys,
	    const struct group *group, uint64_t holder, uint64_t done_below);
int	own_keys_add(struct txn *tx, struct own_keys *keys, uint64_t key_hash);
/* Returns 1 if the key is busy, 0, or -1. */
int	own_keys_has(struct txn *tx, struct own_keys *keys, uint64_t key_hash);
/* Returns 1 if only messages that are done hold the key up, 0, or -1. */
int	own_keys_let_pass(struct txn *tx, struct own_keys *keys,
	    uint64_t key_hash);
void	own_keys_release(struct own_keys *keys);

/*
 * A stream takes many messages of a key at once.  These are the next parked
 * messages of the keys in its take, by number.  A zeroed struct is empty.
 */
struct successors {
	struct entry *entries;
	size_t first, end, cap;
};

int	successors_add(struct successors *list, const struct entry *e);
/* Remove the first one if its number is below end. */
bool	successors_pop(struct successors *list, uint64_t end, struct entry *e);
/* Add the messages that are parked only behind messages that are done. */
int	successors_add_after_done(struct txn *tx, struct successors *list,
	    struct own_keys *keys, const struct now *now);
void	successors_release(struct successors *list);

/*
 * Do commands still hold messages that a dead consumer took in order?
 * Returns 1, 0 or -1.  After the first 0 it does not look again.
 */
int	in_order_awaits_orphans(struct txn *tx, struct taker *taker,
	    uint32_t group, uint64_t own_holder);

#endif /* LIB_QUEUE_DIR_VERBS_IN_ORDER_H */
