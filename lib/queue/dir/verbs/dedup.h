/* dedup: drop the duplicates from a batch that is being pushed. */
#ifndef LIB_QUEUE_DIR_VERBS_DEDUP_H
#define LIB_QUEUE_DIR_VERBS_DEDUP_H

#include "lib/queue/dir/index/txn.h"
#include "lib/queue/produce.h"

struct dedup;

/*
 * Return the state for checking one batch, or NULL with ENOMEM.  seqs has room
 * for one number per message.  The caller still owns it and the batch.
 */
struct dedup *dedup_open(struct queue_batch *batch, int flags, uint64_t *seqs);
void	dedup_close(struct dedup *dedup);
/*
 * Decide which messages are duplicates, and set *kept to the count of the
 * others.  The originals are durable once the log is synced up to *end.  The
 * caller holds the append lock, and has made the table of ids ready for
 * lookups.
 *
 * This fails with EAGAIN if a key has reached max-per-key, and with EMSGSIZE if
 * the batch alone exceeds that limit.
 */
int	dedup_find_duplicates(struct txn *tx, struct dedup *dedup,
	    uint32_t *kept, uint64_t *end);
/* Was a message dropped because a job is running for its original? */
bool	dedup_has_running_original(const struct dedup *dedup);
void	dedup_remove_duplicates(struct dedup *dedup);
/* Fill seqs, given the number of the first message that was stored. */
void	dedup_assign_numbers(struct dedup *dedup, uint64_t first);

#endif /* LIB_QUEUE_DIR_VERBS_DEDUP_H */
