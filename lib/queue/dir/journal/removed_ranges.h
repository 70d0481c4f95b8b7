/*
 * removed_ranges: find the messages that were removed from the log to free
 * space.
 */
#ifndef LIB_QUEUE_DIR_JOURNAL_REMOVED_RANGES_H
#define LIB_QUEUE_DIR_JOURNAL_REMOVED_RANGES_H

#include "lib/base/buf.h"
#include "lib/queue/dir/index/txn.h"

/* Wait until no other process is freeing space, and keep them from starting. */
int	reclaim_lock(struct disk *disk);
void	reclaim_unlock(struct disk *disk);

/*
 * Read the log from message seq at position pos on, and append a struct range
 * for each run of missing messages.
 */
int	removed_find_missing(struct disk *disk, uint64_t seq, uint64_t pos,
	    struct buf *ranges);
/*
 * Reduce the ranges to the messages that no group needs; any others were lost
 * to damage.  Call this before changing the groups.
 */
int	removed_exclude_damage(struct txn *tx, struct buf *ranges);
/* Add a J_GONE record for the ranges to the journal, unless there are none. */
int	removed_add_record(struct txn *tx, uint32_t group_no,
	    const struct buf *ranges);

#endif /* LIB_QUEUE_DIR_JOURNAL_REMOVED_RANGES_H */
