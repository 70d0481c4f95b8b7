/*
 * message_state: record which messages a group has claimed, tried, given up or
 * finished.
 *
 * A function that looks up a row returns 1 if it is found, 0 if not, and -1 on
 * error.
 */
#ifndef LIB_QUEUE_DIR_INDEX_MESSAGE_STATE_H
#define LIB_QUEUE_DIR_INDEX_MESSAGE_STATE_H

#include "txn.h"

/* The table's letter and the group take this many bytes of a key. */
#define GROUP_PREFIX	5U

void	row_make_key(struct ikey *key, unsigned char table, uint32_t group_no,
	    uint64_t seq);
/* Delete all of one group's entries from a table. */
int	rows_del_group(struct txn *tx, unsigned char table, uint32_t group_no);
/*
 * Message seq may have a claim, a note or a finished range.  Make the group's
 * cursor consult the index before it passes that message.
 */
void	group_require_lookup_at(struct group *group, uint64_t seq);

/* --- claims -------------------------------------------------------------- */

/*
 * A claim has one row for each run of consecutive messages.  The run has
 * `count` messages from number `start` on, at the log positions [pos, end).
 * All rows of a claim have the same number, `no`.
 */
struct claim_row {
	uint64_t start, count, no, holder, pos, end, key_hash, flags,
	    deadline_ns, tries;
};
#define CLAIM_RUN	1U	/* The delivery counts as a try. */
/* The claim expires when CLOCK_BOOTTIME reaches deadline_ns. */
#define CLAIM_LEASE	2U
/*
 * The messages are already finished (by qpop -m, a purge or a cancel), but
 * their key is still busy.
 */
#define CLAIM_ACKED	4U
/* An administrator has ended the claim, but its key is still busy. */
#define CLAIM_FENCED	8U

/*
 * Was the message claimed for a command?  The flags alone do not show that,
 * because qpop -k omits CLAIM_RUN.
 */
bool	claim_has_command(const struct claim_row *claim);

/* Find the claim row that contains message seq. */
int	claim_find_covering(struct txn *tx, uint32_t group_no, uint64_t seq,
	    struct claim_row *claim);
/* Find the first claim row that begins at or after message seq. */
int	claim_find_next(struct txn *tx, uint32_t group_no, uint64_t seq,
	    struct claim_row *claim);
int	claim_put(struct txn *tx, uint32_t group_no,
	    const struct claim_row *claim);
int	claim_del(struct txn *tx, uint32_t group_no,
	    const struct claim_row *claim);

/* --- notes: a message's tries so far, and the time of its next try ------- */

int	retry_note_get(struct txn *tx, const struct group *group, uint64_t seq,
	    uint64_t *tries, uint64_t *due_ns);
/* Store the message's note, or delete it if tries and due_ns are both 0. */
int	retry_note_put(struct txn *tx, struct group *group, uint64_t seq,
	    uint64_t tries, uint64_t due_ns);
int	retry_notes_del(struct txn *tx, struct group *group, uint64_t start,
	    uint64_t end);

/* --- dead letters -------------------------------------------------------- */

struct dead_row {
	uint64_t pos, end, key_hash, tries, died_ns, status;
};

/*
 * Find the first dead letter at or after *seq, and set *seq to its number.
 * Unless value is NULL, its tail receives the reason, a NUL and the command's
 * output.
 */
int	dead_find_next(struct txn *tx, uint32_t group_no, uint64_t *seq,
	    struct dead_row *dead, struct ival *value);
int	dead_put(struct txn *tx, struct group *group, uint64_t seq,
	    const struct dead_row *dead, const void *tail, size_t tail_len);
int	dead_del(struct txn *tx, struct group *group, uint64_t seq);

/* --- done_ranges.c: ranges of finished messages -------------------------- */

/* The messages [start, end) end at position end_pos of the log. */
struct range {
	uint64_t start, end, end_pos;
};

/* Find the finished range that contains message seq. */
int	done_find(struct txn *tx, uint32_t group_no, uint64_t seq,
	    struct range *range);
/* Find the first finished range that begins at or after message seq. */
int	done_find_next(struct txn *tx, uint32_t group_no, uint64_t seq,
	    struct range *range);
/* Find the group's last finished range.  If there is none, zero *range. */
int	done_find_last(struct txn *tx, uint32_t group_no, struct range *range);
/* Mark the messages [start, end), whose size is `bytes`, as finished. */
int	done_add(struct txn *tx, struct group *group, uint64_t start,
	    uint64_t end, uint64_t end_pos, uint64_t bytes);
/* Make a range of messages unfinished again.  It begins at log position pos. */
int	done_remove(struct txn *tx, struct group *group,
	    const struct range *unfinished, uint64_t pos);
/* Replace all of the group's ranges by [0, end). */
int	done_replace_all(struct txn *tx, struct group *group, uint64_t end,
	    uint64_t end_pos);
/* Remove all messages from number `end` on from the finished ranges. */
int	done_truncate(struct txn *tx, struct group *group, uint64_t end,
	    uint64_t end_pos);
/* Recompute root->finished from all groups. */
int	done_recount(struct txn *tx);
/*
 * Return 1 if message `start` may be removed from the log, 0 if not, and -1 on
 * error.  It may if every group has finished it, and none has it in a claim or
 * as a dead letter.  The same answer holds for all of [start, *up_to).  start
 * must be less than end.
 */
int	done_is_removable(struct txn *tx, uint64_t start, uint64_t end,
	    uint64_t *up_to);

#endif /* LIB_QUEUE_DIR_INDEX_MESSAGE_STATE_H */
