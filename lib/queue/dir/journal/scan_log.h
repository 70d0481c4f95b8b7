/*
 * scan_log: move a group's cursor over the log to find its next message.
 *
 * Each message that the cursor passes gets an entry in the group's view, unless
 * it is finished or claimed.  The cursor is not journaled.  If a crash moves it
 * back, it just creates the same entries again.
 */
#ifndef LIB_QUEUE_DIR_JOURNAL_SCAN_LOG_H
#define LIB_QUEUE_DIR_JOURNAL_SCAN_LOG_H

#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/index/txn.h"

struct scanned {
	struct entry e;
	/* These bytes are valid until the log is read again. */
	const unsigned char *record;
	uint64_t tries;
	/* The message has a note in T_NOTE, from a try or from `qctl kick`. */
	bool tried;
};

/*
 * Read the next visible message that is neither finished nor claimed.  Return
 * 1, or 0 if there is none, or -1 on error.  The cursor stays before the
 * message until scan_move_cursor_past().  Damaged messages are journaled as a
 * J_GAP.
 */
int	scan_next(struct txn *tx, struct group *group, struct scanned *scanned);
/*
 * If the scanned message has no key, delay or note, extend it to a run with
 * similar messages that follow, within the limits.
 */
void	scan_extend_plain_range(const struct txn *tx, const struct group *group,
	    struct scanned *scanned, uint64_t max_count, uint64_t max_bytes);
/* Move the group's cursor past the scanned messages. */
void	scan_move_cursor_past(struct group *group,
	    const struct scanned *scanned);
/*
 * If the cursor is in a range of finished messages, move it past them and
 * return 1.  Return 0 if it is not, and -1 on error.
 */
int	scan_skip_finished(struct txn *tx, struct group *group);
/*
 * Copy the tries and the due time from the message's note, if it has one.
 * Return 1 in either case, and -1 on error.
 */
int	scan_load_retry_state(struct txn *tx, const struct group *group,
	    struct scanned *scanned);
/*
 * Read the first message at or after `from`, without consulting the index.
 * Return ITEM_MESSAGE, or ITEM_NONE at the end of the log, or -1 on error.
 */
int	scan_read(struct disk *disk, struct wal_mark from,
	    struct scanned *scanned);
/*
 * Set *end to the log position after *count messages, starting with message seq
 * at pos.  If they exceed max_bytes, reduce *count, but not below 1.
 */
int	scan_find_range_end(struct disk *disk, uint64_t seq, uint64_t pos,
	    uint64_t *count, uint64_t max_bytes, uint64_t *end);

#endif /* LIB_QUEUE_DIR_JOURNAL_SCAN_LOG_H */
