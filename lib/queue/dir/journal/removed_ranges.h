/*
 * removed_ranges: numbers whose messages were removed from the log to free
 * space.
 */
#ifndef LIB_QUEUE_DIR_JOURNAL_REMOVED_RANGES_H
#define LIB_QUEUE_DIR_JOURNAL_REMOVED_RANGES_H

#include "lib/base/buf.h"
#include "lib/queue/dir/index/txn.h"

/* Keep other processes from freeing space; waits for one that is at it. */
int	reclaim_lock(struct disk *disk);
void	reclaim_unlock(struct disk *disk);

/* Append a struct range for each run that the log lacks from (seq, pos) on. */
int	removed_find_missing(struct disk *disk, uint64_t seq, uint64_t pos,
	    struct buf *ranges);
/* Keep only what was removed on purpose; the rest is damage. */
int	removed_exclude_damage(struct txn *tx, struct buf *ranges);
/* Add a J_GONE for the ranges, if there are any. */
int	removed_add_record(struct txn *tx, uint32_t group,
	    const struct buf *ranges);

#endif /* LIB_QUEUE_DIR_JOURNAL_REMOVED_RANGES_H */
