/* message_state: what a group has done with messages: finished, taken, tried, dead. */
#ifndef LIB_QUEUE_DIR_INDEX_MESSAGE_STATE_H
#define LIB_QUEUE_DIR_INDEX_MESSAGE_STATE_H

#include "txn.h"

#define GROUP_PREFIX	5U	/* bytes of a key: table, group */

void	row_make_key(struct ikey *k, unsigned char table, uint32_t group,
	    uint64_t seq);
/* Delete all entries of the table that belong to group `no`. */
int	rows_del_group(struct txn *tx, unsigned char table, uint32_t no);
/* A row changed at seq: the cursor must look it up before passing there. */
void	group_limit_plain_run(struct group *g, uint64_t seq);

/* --- claims ---------------------------------------------------------- */

struct claim_row {
	uint64_t start, count, no, holder, pos, end, key_hash, flags,
	    deadline_ns, tries;
};
#define CLAIM_RUN	1U	/* counts an attempt */
#define CLAIM_LEASE	2U	/* until deadline_ns of CLOCK_BOOTTIME */
#define CLAIM_ACKED	4U	/* finished already (-m); keeps its key */
#define CLAIM_FENCED	8U	/* ended by an administrator; keeps its key */

/* Is it for a command?  One that was taken in order lacks CLAIM_RUN. */
bool	claim_has_command(const struct claim_row *c);

/* The claim that covers seq; the first that begins at or after it. */
int	claim_find_covering(struct txn *tx, uint32_t group, uint64_t seq,
	    struct claim_row *c);
int	claim_next(struct txn *tx, uint32_t group, uint64_t seq,
	    struct claim_row *c);
int	claim_put(struct txn *tx, uint32_t group, const struct claim_row *c);
int	claim_del(struct txn *tx, uint32_t group, const struct claim_row *c);

/* --- notes: tries so far, and the time of the next; 0 and 0 is no note - */

int	note_get(struct txn *tx, const struct group *g, uint64_t seq,
	    uint64_t *tries, uint64_t *due_ns);
int	note_put(struct txn *tx, struct group *g, uint64_t seq, uint64_t tries,
	    uint64_t due_ns);
int	notes_del(struct txn *tx, struct group *g, uint64_t start,
	    uint64_t end);

/* --- dead letters; the value's tail is reason, NUL, output ------------ */

struct dead_row {
	uint64_t pos, end, key_hash, tries, died_ns, status;
};

/* The first at or after *seq, which is set to it; v may be NULL. */
int	dead_find_next(struct txn *tx, uint32_t group, uint64_t *seq,
	    struct dead_row *d, struct ival *v);
int	dead_put(struct txn *tx, struct group *g, uint64_t seq,
	    const struct dead_row *d, const void *tail, size_t tail_len);
int	dead_del(struct txn *tx, struct group *g, uint64_t seq);

/* --- done_ranges.c: ranges of finished messages ----------------------------- */

struct range {
	uint64_t start, end, end_pos;
};

/* The range that covers seq; the first that begins at or after it. */
int	done_find(struct txn *tx, uint32_t group, uint64_t seq,
	    struct range *r);
int	done_find_next(struct txn *tx, uint32_t group, uint64_t seq,
	    struct range *r);
/* The last range; without one, *r is all zero. */
int	done_find_last(struct txn *tx, uint32_t group, struct range *r);
int	done_add(struct txn *tx, struct group *g, uint64_t start, uint64_t end,
	    uint64_t end_pos, uint64_t bytes);
/* Make the messages of `out`, which begin at pos, unfinished again. */
int	done_remove(struct txn *tx, struct group *g, const struct range *out,
	    uint64_t pos);
/* Replace all of the group's ranges by [0, end). */
int	done_replace_all(struct txn *tx, struct group *g, uint64_t end,
	    uint64_t end_pos);
/* Forget the messages at or above end. */
int	done_truncate(struct txn *tx, struct group *g, uint64_t end,
	    uint64_t end_pos);
/* Recompute root->finished from all groups. */
int	done_recount(struct txn *tx);
/*
 * 1: all of [start, *up_to) is finished in every group, and neither dead nor
 * claimed in any.  0: none of it is.  start must be below end.
 */
int	done_is_removable(struct txn *tx, uint64_t start, uint64_t end,
	    uint64_t *up_to);

#endif /* LIB_QUEUE_DIR_INDEX_MESSAGE_STATE_H */
