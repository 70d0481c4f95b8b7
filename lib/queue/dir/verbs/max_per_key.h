/* max_per_key: check the messages of one batch against max-per-key. */
#ifndef LIB_QUEUE_DIR_VERBS_MAX_PER_KEY_H
#define LIB_QUEUE_DIR_VERBS_MAX_PER_KEY_H

#include "seen_in_batch.h"
#include "lib/queue/dir/index/txn.h"

struct key_limit {
	uint64_t max_per_key;		/* 0 means no limit. */
	struct seen keys;
	bool is_exceeded;		/* Some key must wait for room. */
};

/*
 * Begin a batch of cnt messages.  The caller holds the append lock.  After a
 * success it must release the limit in the same transaction.
 */
int	key_limit_init(struct key_limit *limit, struct txn *tx, uint32_t cnt);
void	key_limit_release(struct key_limit *limit);

/*
 * Count a message against the limit of its key.  The key's bytes must stay
 * valid until the release.  This fails with EMSGSIZE if the batch alone exceeds
 * the limit.
 */
int	key_limit_count_message(struct key_limit *limit, struct txn *tx,
	    const struct queue_message *message);

#endif /* LIB_QUEUE_DIR_VERBS_MAX_PER_KEY_H */
