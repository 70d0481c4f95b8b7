/* key_limit: check the messages of one batch against max-per-key. */
#ifndef LIB_QUEUE_DIR_VERBS_KEY_LIMIT_H
#define LIB_QUEUE_DIR_VERBS_KEY_LIMIT_H

#include "lib/queue/dir/index/txn.h"
#include "seen_table.h"

struct key_limit {
	uint64_t most;		/* max-per-key, or 0 */
	struct seen keys;
	bool is_exceeded;	/* Some key must wait for room. */
};

/*
 * Begin a batch of cnt messages, under INDEX and APPEND.  Release the limit in
 * the same transaction, unless this has failed.
 */
int	key_limit_init(struct key_limit *limit, struct txn *tx, uint32_t cnt);
void	key_limit_release(struct key_limit *limit);

/*
 * Count a message that has a key, which must stay in place until the release.
 * EMSGSIZE: the batch alone exceeds the limit.
 */
int	key_limit_count(struct key_limit *limit, struct txn *tx,
	    const struct queue_message *m);

#endif /* LIB_QUEUE_DIR_VERBS_KEY_LIMIT_H */
