/*
 * ahead: a consumer's own cursor, which looks past messages that have to wait.
 *
 * The group's cursor gives each message that it passes an entry in the view.
 * This one runs ahead of it, and only remembers for each key where its
 * unfinished messages lie.  When the key is free, it reads that part of the log
 * again.  To other processes, of any release, its claims look as if a crash had
 * moved the group's cursor back.
 *
 * A message in a claim counts as unfinished.  So no other consumer can make the
 * memory wrong, only wider than it needs to be.  When finished messages are
 * wanted again, the cursor begins again at the group's.
 *
 * A take calls ahead_begin(), then ahead_next() and ahead_pass() in turn, and
 * ahead_end().  If the transaction fails, it calls ahead_reset().
 */
#ifndef LIB_QUEUE_DIR_LOOKAHEAD_AHEAD_H
#define LIB_QUEUE_DIR_LOOKAHEAD_AHEAD_H

#include "lib/queue/consume.h"
#include "lib/queue/dir/disk/due.h"
#include "lib/queue/dir/index/message_state.h"
#include "lib/queue/dir/journal/scan_log.h"
#include "passed_keys.h"

/* What has been read.  A copy in T_AHEAD spares new processes the reading. */
struct ahead_mark {
	uint64_t era;			/* See current_era(). */
	uint64_t from_seq;		/* The group's cursor at that time. */
	struct wal_mark end;
};

enum ahead_stop {
	AHEAD_DONE,			/* The log has no more. */
	AHEAD_PAUSED,			/* Continue in another transaction. */
	AHEAD_AT_LIMIT,			/* It has reached limit_seq. */
	AHEAD_GAVE_UP,			/* It met damage, or too many keys. */
};

struct ahead {				/* All zero when it is new. */
	struct ahead_mark mark;
	struct passed_keys passed;		/* The keys before mark.end. */
	unsigned int part, parts;
	uint64_t reopen_cnt;		/* That of the transactions. */
	uint64_t acked_claim;
	uint64_t unsaved_bytes;		/* Read since the last copy. */

	/* During one take: */
	bool is_first_take;		/* It could not use our own mark. */
	size_t loaded_cnt;		/* Keys loaded from the saved copy. */
	size_t skipped_cnt;		/* Ranges of finished messages. */
	/* Keys to read again, by seq. */
	struct passed_keys freed;
	size_t freed_cnt;
	size_t freed_begun;		/* These many have been reached, */
	uint64_t freed_end;		/* and they end before this number. */
	struct wal_mark at;
	uint64_t limit_seq, bytes_left;
	struct range next_done;		/* The first ones that end after */
	struct claim_row next_claim;	/* the last message looked up. */
	enum ahead_stop stop;
	uint64_t next_due_ns;		/* The earliest time waited for. */
	size_t delayed_cnt;		/* These many keys wait for a time. */
};

/* Is a message with this hash of its key for that part?  parts 0: all are. */
static inline bool
part_has_key(unsigned int part, unsigned int parts, uint64_t key_hash)
{
	return parts == 0 || key_hash == 0 ||
	    (unsigned int)(key_hash % LANES) % parts == part - 1;
}

/* Does the index let this take have the key's next message?  1, 0, -1. */
int	key_is_free(struct txn *tx, const struct group *g,
	    const struct queue_take *how, uint64_t key_hash);

void	ahead_reset(struct ahead *a);
void	ahead_release(struct ahead *a);

/* No message from limit_seq on will be returned. */
int	ahead_begin(struct txn *tx, const struct group *g, struct ahead *a,
	    const struct queue_take *how, uint64_t limit_seq);
/*
 * The next waiting message of our part that does not follow a passed one of its
 * key: 1; 0, and a->stop says why; -1.
 */
int	ahead_next(struct txn *tx, const struct group *g, struct ahead *a,
	    struct scanned *s);
/*
 * Move past the message, which was put into claim claim_no, or with 0 was left.
 * e->due_ns must be 0 unless the message waits for nothing but that time.
 */
int	ahead_pass(struct ahead *a, const struct entry *e, uint64_t claim_no);
int	ahead_end(struct txn *tx, const struct group *g, struct ahead *a);

/*
 * Fill a->passed of a new cursor with the keys that consumers have passed.  It
 * may miss some if the index has no copy and they have read very far.
 */
int	ahead_survey(struct txn *tx, const struct group *g, struct ahead *a);

/* Does the claim block one of our first few messages after it?  1, 0, -1. */
int	ahead_is_blocked_by(struct txn *tx, const struct deferred_claim *claim,
	    const struct queue_take *how);
/* With no lock held: move past the messages of keys that were passed before. */
int	ahead_skim(struct disk *disk, struct ahead *a);
/* All of the claim was acknowledged, so it need not be read again. */
void	ahead_forget_claim(struct ahead *a, uint64_t claim_no);

#endif /* LIB_QUEUE_DIR_LOOKAHEAD_AHEAD_H */
