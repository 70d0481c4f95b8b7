/*
 * take_in_order: take messages in the order of the queue, as qpop -k does.
 *
 * Such a take must not pass a message that it could take once it has settled
 * its own claims.  It does pass messages that wait for a time or for other
 * consumers.
 *
 * A message is "done" if the consumer has processed it but not yet settled it;
 * see done_below in struct queue_take.
 */
#ifndef LIB_QUEUE_DIR_VERBS_TAKE_IN_ORDER_H
#define LIB_QUEUE_DIR_VERBS_TAKE_IN_ORDER_H

#include "verbs.h"
#include "lib/queue/dir/disk/due_clock.h"

struct key_list {
	uint64_t *hashes;
	size_t cnt, cap;
};

/* The keys that the consumer holds.  A zeroed struct is empty. */
struct own_keys {
	const struct group *group;
	uint64_t holder;
	uint64_t done_below;		/* See struct queue_take. */
	/* The lists include the keys of the consumer's earlier claims. */
	bool has_earlier_claims;
	struct key_list busy;
	/* The keys of processed but unsettled messages, sorted and distinct. */
	struct key_list done;
	/* The first message that waits for a busy key, or UINT64_MAX. */
	uint64_t first_blocked;
};

/* Reset the lists.  Each transaction calls this before it chooses messages. */
int	own_keys_begin(struct txn *tx, struct own_keys *keys,
	    const struct group *group, uint64_t holder, uint64_t done_below);
int	own_keys_add(struct txn *tx, struct own_keys *keys, uint64_t key_hash);
/* Return 1 if the consumer is still working on a message with this key. */
int	own_keys_has(struct txn *tx, struct own_keys *keys, uint64_t key_hash);
/*
 * Return 1 if the key is held only by messages that we have processed already.
 */
int	own_keys_is_processed(struct txn *tx, struct own_keys *keys,
	    uint64_t key_hash);
void	own_keys_release(struct own_keys *keys);

/*
 * A stream takes many messages of a key at once.  For each key in its take,
 * this list has the next waiting message.  It is sorted by number, and a zeroed
 * struct is empty.
 */
struct successors {
	struct entry *entries;
	size_t first, end, cap;
};

int	successors_add(struct successors *list, const struct entry *entry);
/* Move the earliest successor to *entry if its number is below end. */
bool	successors_pop(struct successors *list, uint64_t end,
	    struct entry *entry);
/* Add the messages that wait only for processed but unsettled messages. */
int	successors_add_unblocked(struct txn *tx, struct successors *list,
	    struct own_keys *keys, const struct now *now);
void	successors_release(struct successors *list);

/*
 * Return 1 if commands still hold messages that a dead consumer took in order.
 * Once the answer has been 0, it stays 0 without another check.
 */
int	in_order_has_orphan_commands(struct txn *tx, struct taker *taker,
	    uint32_t group, uint64_t own_holder);

#endif /* LIB_QUEUE_DIR_VERBS_TAKE_IN_ORDER_H */
