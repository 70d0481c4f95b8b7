/*
 * record: encode and decode the records of the journal.
 *
 * Layout:  A record has a type (u32), the size of its body (u32), the body, and
 *          zeros up to a multiple of 8.  The body has the group if the type
 *          needs one, the type's structure as 64-bit little-endian words, and
 *          then rows or text.  So the order of the members below is the format
 *          of dsqueue(5).
 * Limits:  Released programs share the journal and skip unknown types, so a new
 *          feature must use the existing types.  `qctl kick` writes a CLAIM and
 *          a BACK, whose time replaces that of the push.  `qctl cancel` writes
 *          CLAIM, ACK and BURIED.  If a command is running, it writes FENCE,
 *          GONE and BURIED, which keep the key busy.
 */
#ifndef LIB_QUEUE_DIR_JOURNAL_RECORD_H
#define LIB_QUEUE_DIR_JOURNAL_RECORD_H

#include "lib/base/buf.h"
#include "lib/queue/dir/index/message_state.h"

/* The parentheses name the members of struct record that each type uses. */
enum record_type {
	J_CLAIM = 1,	/* Messages are taken (claim, rows of claimed_range). */
	J_ACK,		/* Messages are done (claim_no, rows of acked_range). */
	/* Claim rows wait again (back, rows with each one's first message). */
	J_BACK,
	J_DEAD,		/* A message becomes a dead letter (dead, text). */
	J_REQUEUE,	/* A dead letter waits again (seq). */
	J_BURIED,	/* A message's dead letter and id are dropped (seq). */
	J_PURGE,	/* All earlier messages are finished (from). */
	J_RESET,	/* The group starts again at a message (from). */
	J_GROUP,	/* A group is created (from, its name as text). */
	J_UNGROUP,	/* The group is removed. */
	J_ATTR,		/* An attribute of the queue is set (attr). */
	J_GAP,		/* Damaged messages are skipped by all groups (gap). */
	J_BOOT,		/* A reboot ends all claims, and acts as J_CUT (cut). */
	J_CUT,		/* The log has lost all messages after a point (cut). */
	J_EXTEND,	/* A lease gets a new deadline (extend). */
	J_FENCE,	/* An administrator ends a claim (fence). */
	/* Removed or cancelled messages count as finished (rows of range). */
	J_GONE,
	J_UNACK,	/* A claim of qpop -m is undone (claim_no). */
};

struct claimed_range {
	uint64_t start, count, pos, end, key_hash, due_ns, tries;
};

struct acked_range {
	uint64_t start, count, end_pos;
};

struct record {
	/* This is an enum record_type, unless a later release wrote it. */
	uint32_t type;
	uint32_t group;
	union {
		uint64_t claim_no, seq;
		struct { uint64_t flags, no, holder, deadline_ns; } claim;
		struct { uint64_t claim_no, uncounted, due_ns; } back;
		struct { uint64_t seq; struct dead_row row; } dead;
		struct { uint64_t seq, pos; } from;
		struct { uint64_t which, value; } attr;
		struct range gap;
		struct { uint64_t seq, pos, lost_gen; } cut;
		struct { uint64_t start, deadline_ns; } extend;
		struct { uint64_t start, force; } fence;
		/* record.c accesses each of the members above as words. */
		uint64_t words[7];
	};
	/* Read the rows of a decoded record only with record_get_row(). */
	const void *rows;
	size_t rows_cnt;
	const void *text;
	size_t text_len;
	/* The type is unknown, or the body was too short and is zero-filled. */
	bool incomplete;
};

/* Append the record to `out`.  If memory runs out, `out` is unchanged. */
int	record_encode(struct buf *out, const struct record *record);

/*
 * Decode one record, whose rows and text then point into `bytes`.  Return its
 * size, or 0 if it does not fit in len.  Extra words and incomplete rows are
 * ignored.
 */
size_t	record_decode(const unsigned char *bytes, size_t len,
	    struct record *record);

/* Copy row i of a decoded record.  Return false if there is no such row. */
bool	record_get_row(const struct record *record, size_t i, void *row,
	    size_t row_size);

#endif /* LIB_QUEUE_DIR_JOURNAL_RECORD_H */
