/*
 * bulk_take: take a large batch for a command without entering it in the index.
 *
 * Each message of a command has a row of its own, so that it can fail or be
 * cancelled alone.  But most batches succeed as a whole, and then those rows
 * cost more than all other work.  So a run of consecutive messages without key,
 * delay or earlier try becomes a deferred claim; see journal/deferred_claims.c.  Its
 * record in the journal is the usual one, and the group's cursor stays behind.
 */
#ifndef LIB_QUEUE_DIR_VERBS_BULK_TAKE_H
#define LIB_QUEUE_DIR_VERBS_BULK_TAKE_H

#include "choose.h"

/*
 * Like choose_messages(), but the view stays as it is.  Returns 1, even if no
 * message waits; 0 if the next messages need choose_messages(); or -1.
 */
int	bulk_choose(struct txn *tx, struct taking *t);

/*
 * Call this after the claim is in the journal.  A large claim nearly fills a
 * segment, and each new segment costs three syncs, so the segment may grow.
 */
void	bulk_lengthen_journal(struct disk *disk, const struct taking *t);

#endif /* LIB_QUEUE_DIR_VERBS_BULK_TAKE_H */
