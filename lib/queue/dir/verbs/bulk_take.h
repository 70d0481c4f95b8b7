/*
 * bulk_take: take a large batch for a command without entering it in the index.
 *
 * Each message of a command has a row of its own, so that it can fail or be
 * cancelled alone.  But most batches succeed as a whole, and then those rows
 * cost more than all other work.  So a run of consecutive messages without key,
 * delay or earlier try becomes a deferred claim, which only the journal has.
 * Its record there is the usual one, and the group's cursor does not move.
 */
#ifndef LIB_QUEUE_DIR_VERBS_BULK_TAKE_H
#define LIB_QUEUE_DIR_VERBS_BULK_TAKE_H

#include "choose_messages.h"

/*
 * Choose messages without changing the index's view of waiting messages.
 * Return 1 if the choice is made, even if it is empty.  Return 0 if the caller
 * must use choose_messages() instead.
 */
int	bulk_choose(struct txn *tx, struct taking *take);

/*
 * Call this after the claim is in the journal.  A large claim nearly fills a
 * segment, and each new segment costs three syncs, so the segment may grow.
 */
void	bulk_grow_journal_segment(struct disk *disk, const struct taking *take);

#endif /* LIB_QUEUE_DIR_VERBS_BULK_TAKE_H */
