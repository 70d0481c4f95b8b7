/*
 * ahead: a private cursor for a stream that takes only a part of the keys.
 *
 * The group's cursor gives each message that it passes an entry in the view.  This
 * one runs ahead of it, and passes the messages of other parts without a trace.  To
 * other processes, of any release, it looks as if a crash had moved the group's
 * cursor back.
 *
 * Keys stay in order because each message of our part between the two cursors is
 * finished or taken.  If that is in doubt, or a message has to wait, the group's
 * cursor does the work until it has passed that place.
 */
#ifndef LIB_QUEUE_DIR_JOURNAL_AHEAD_H
#define LIB_QUEUE_DIR_JOURNAL_AHEAD_H

#include "scan.h"

/* All zero at first.  Discard the changes of a transaction that failed. */
struct ahead {
	uint64_t seq, pos;		/* seq 0: not in use */
	uint64_t resume_seq;		/* the group's cursor must get here first */
	uint64_t pause_pos;		/* this transaction reads no further */
	/* At the last ahead_begin(): */
	uint32_t group;
	unsigned int part, parts;
	uint64_t cursor_seq, applied, losses, reopened;
};

enum {
	AHEAD_AGAIN = 2,		/* continue in another transaction */
	AHEAD_STOPPED,			/* continue with the group's cursor */
};

/* Is a message with this hash of its key for that part?  parts 0: all are. */
static inline bool
part_has(unsigned int part, unsigned int parts, uint64_t kh)
{
	return parts == 0 || kh == 0 ||
	    (unsigned int)(kh % LANES) % parts == part - 1;
}

/* 1: this transaction uses ahead_next(); 0: it uses scan_next(); -1. */
int	ahead_begin(struct txn *tx, struct group *g, struct ahead *a,
	    const struct queue_take *how);
/* As scan_next() and scan_pass(), for our part only; or AHEAD_... */
int	ahead_next(struct txn *tx, const struct group *g, struct ahead *a,
	    struct scanned *s);
void	ahead_pass(struct ahead *a, const struct scanned *s);
/* Leave the next message to the group's cursor.  Returns AHEAD_STOPPED. */
int	ahead_stop(struct ahead *a);

#endif /* LIB_QUEUE_DIR_JOURNAL_AHEAD_H */
