/* dedup: drop the duplicates from a batch that is being pushed. */
#ifndef LIB_QUEUE_DIR_VERBS_DEDUP_H
#define LIB_QUEUE_DIR_VERBS_DEDUP_H

#include "lib/queue/dir/index/txn.h"
#include "lib/queue/produce.h"

struct dedup;

/* b and seqs (one for each message) stay the caller's.  NULL with ENOMEM. */
struct dedup *dedup_open(struct queue_batch *b, int flags, uint64_t *seqs);
void	dedup_close(struct dedup *d);
/*
 * Call this as ids_find().  *kept messages are new, and the originals of the
 * others are durable once the log is up to *end.
 * EAGAIN: a key is at max-per-key.
 * EMSGSIZE: the batch alone exceeds that.
 */
int	dedup_decide(struct txn *tx, struct dedup *d, uint32_t *kept,
	    uint64_t *end);
/* After dedup_decide(): see struct queue_pushed. */
bool	dedup_has_running_original(const struct dedup *d);
/* Remove the duplicates from the batch. */
void	dedup_squeeze(struct dedup *d);
/* Fill seqs, given the number of the first message that was stored. */
void	dedup_number(struct dedup *d, uint64_t first);

#endif /* LIB_QUEUE_DIR_VERBS_DEDUP_H */
