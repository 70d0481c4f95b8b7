/*
 * ahead_cursor: a consumer's own cursor, which reads past messages that have to
 * wait.
 *
 * The group's cursor writes an index entry for each message that it passes.
 * This cursor runs ahead of it, and only remembers for each key where its
 * unfinished messages lie.  When a key becomes free, it reads that part of the
 * log again.  To other processes, of any release, its claims look as if a crash
 * had moved the group's cursor back.
 *
 * A claimed message counts as unfinished.  So the work of other consumers can
 * make a remembered range wider than needed, but never wrong.  When finished
 * messages are requeued or reset, this cursor restarts at the group's.
 *
 * A take calls ahead_begin(), then ahead_next() and ahead_move_past() in turn,
 * and finally ahead_end().  If the transaction fails, it calls ahead_reset().
 */
#ifndef LIB_QUEUE_DIR_LOOKAHEAD_AHEAD_CURSOR_H
#define LIB_QUEUE_DIR_LOOKAHEAD_AHEAD_CURSOR_H

#include "passed_keys.h"
#include "lib/queue/consume.h"
#include "lib/queue/dir/disk/due_clock.h"
#include "lib/queue/dir/index/message_state.h"
#include "lib/queue/dir/journal/scan_log.h"

/*
 * The mark is the part of the log that the cursor has read.  A copy in T_AHEAD
 * saves new processes from reading that part again.
 */
struct ahead_mark {
	/*
	 * The mark is valid only while hash_queue_state() returns this value.
	 */
	uint64_t state_hash;
	/*
	 * The group's cursor was at this message when the mark was last used.
	 */
	uint64_t from_seq;
	struct wal_mark end;
};

/* These are the reasons why ahead_next() may return no message. */
enum ahead_stop {
	AHEAD_DONE,			/* The log has no more messages. */
	AHEAD_PAUSED,			/* Continue in another transaction. */
	AHEAD_AT_LIMIT,			/* The cursor has reached limit_seq. */
	/* The log is damaged, or too many keys have been passed. */
	AHEAD_GAVE_UP,
};

/* A new cursor must be zeroed. */
struct ahead {
	struct ahead_mark mark;
	/* These keys may have unfinished messages before mark.end. */
	struct passed_keys passed;
	unsigned int part, parts;
	/* The mark is invalid once this differs from tx->reopen_cnt. */
	uint64_t reopen_cnt;
	uint64_t acked_claim;
	/* This many bytes were read since the cursor was saved in the index. */
	uint64_t unsaved_bytes;

	/* The remaining members are valid only during one take. */

	/* The cursor was loaded from the index or restarted for this take. */
	bool is_first_take;
	/* This many keys were loaded from the saved cursor. */
	size_t loaded_cnt;
	/* This many ranges of finished messages were skipped. */
	size_t skipped_cnt;
	/*
	 * These keys have become free.  They are sorted by their first message.
	 */
	struct passed_keys unblocked;
	size_t unblocked_cnt;
	/* The cursor has begun to reread this many of the unblocked keys. */
	size_t reread_cnt;
	/* Rereading for the current key ends before this message number. */
	uint64_t reread_end;
	struct wal_mark at;
	uint64_t limit_seq, bytes_left;
	/* These cache the next finished range and claim row from `at` on. */
	struct range next_done;
	struct claim_row next_claim;
	enum ahead_stop stop;
	/* The earliest due time of the delayed messages passed, or 0. */
	uint64_t next_due_ns;
	/* This many keys begin with a delayed message. */
	size_t delayed_cnt;
};

/*
 * Consumers can divide the keys into `parts` parts, numbered from 1.  Does this
 * key belong to `part`?  Messages without a key belong to every part, and so do
 * all keys if parts is 0.
 */
static inline bool
partition_has_key(unsigned int part, unsigned int parts, uint64_t key_hash)
{
	return parts == 0 || key_hash == 0 ||
	    (unsigned int)(key_hash % LANES) % parts == part - 1;
}

/*
 * Return 1 if no message in the index blocks this take from claiming the key's
 * next message, 0 if one does, and -1 on error.
 */
int	key_is_free(struct txn *tx, const struct group *group,
	    const struct queue_take *how, uint64_t key_hash);

void	ahead_reset(struct ahead *ahead);
void	ahead_release(struct ahead *ahead);

/* Prepare the cursor for a take of messages before number limit_seq. */
int	ahead_begin(struct txn *tx, const struct group *group,
	    struct ahead *ahead, const struct queue_take *how,
	    uint64_t limit_seq);
/*
 * Find the next waiting message of our part that no passed message with its key
 * blocks.  Return 1 if there is one, and -1 on error.  Otherwise return 0, with
 * the reason in ahead->stop.
 */
int	ahead_next(struct txn *tx, const struct group *group,
	    struct ahead *ahead, struct scanned *scanned);
/*
 * Move past a message.  claim_no is the claim that has taken it, or 0 if it was
 * left waiting.  entry->due_ns must be 0 unless the message waits only for that
 * time.
 */
int	ahead_move_past(struct ahead *ahead, const struct entry *entry,
	    uint64_t claim_no);
int	ahead_end(struct txn *tx, const struct group *group,
	    struct ahead *ahead);

/*
 * Fill ahead->passed of a new cursor with the keys that consumers have passed,
 * for statistics.  Some may be missed if the consumers have read very far and
 * saved no cursor.
 */
int	ahead_collect_passed_keys(struct txn *tx, const struct group *group,
	    struct ahead *ahead);

/*
 * Return 1 if another consumer's claim blocks one of the first few messages of
 * our part that follow it, 0 if not, and -1 on error.
 */
int	ahead_is_blocked_by(struct txn *tx, const struct deferred_claim *claim,
	    const struct queue_take *how);
/*
 * Between two transactions, move past further messages of the keys that were
 * already passed.  The caller holds no lock.
 */
int	ahead_skip_blocked_unlocked(struct disk *disk, struct ahead *ahead);
/* Note that a whole claim is acknowledged, so its messages are not reread. */
void	ahead_mark_claim_acked(struct ahead *ahead, uint64_t claim_no);

#endif /* LIB_QUEUE_DIR_LOOKAHEAD_AHEAD_CURSOR_H */
