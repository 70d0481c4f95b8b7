/*
 * scan_log: move a group's cursor over the log.
 *
 * The cursor is not journaled.  Each message that it passes, unless finished or
 * taken, gets one entry in the view.  That entry follows from what lies below
 * the cursor, so it does no harm if a crash moves the cursor back.
 */
#ifndef LIB_QUEUE_DIR_JOURNAL_SCAN_LOG_H
#define LIB_QUEUE_DIR_JOURNAL_SCAN_LOG_H

#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/index/txn.h"

struct scanned {
	struct entry e;
	const unsigned char *record;	/* Good until the log is read again. */
	uint64_t tries;
	bool tried;		/* It has a note, though perhaps no tries. */
};

/*
 * The next visible message that is neither finished nor taken: 1, 0, -1.  The
 * cursor stays before it until scan_pass().  Damage commits a J_GAP.
 */
int	scan_next(struct txn *tx, struct group *g, struct scanned *s);
/* Add to a plain message some of those that follow, within these limits. */
void	scan_extend_run(const struct txn *tx, const struct group *g,
	    struct scanned *s, uint64_t max_count, uint64_t max_bytes);
void	scan_pass(struct group *g, const struct scanned *s);
/* Move the cursor past the finished range that it is in: 1, 0, -1. */
int	scan_skip_finished(struct txn *tx, struct group *g);
/* Add the tries and the time from the message's note, if it has one: 1, -1. */
int	scan_apply_note(struct txn *tx, const struct group *g,
	    struct scanned *s);
/* Read the first message from `from` on: ITEM_MESSAGE, ITEM_NONE or -1. */
int	scan_read(struct disk *disk, struct wal_mark from, struct scanned *s);
/*
 * Find the *end of *count messages from (seq, pos) on.  If they exceed `bytes`,
 * lower *count, but not below 1.
 */
int	scan_find_run_end(struct disk *disk, uint64_t seq, uint64_t pos,
	    uint64_t *count, uint64_t bytes, uint64_t *end);

#endif /* LIB_QUEUE_DIR_JOURNAL_SCAN_LOG_H */
