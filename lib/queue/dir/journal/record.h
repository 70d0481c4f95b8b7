/*
 * record: the journal's records, as structures and as bytes.
 *
 * Layout:  u32 type, u32 bytes of body, body, zeros up to a multiple of 8.  The
 *          body: the group if the type has one; the type's structure as 64-bit
 *          little-endian words; then rows or text.  The order of members below
 *          is therefore the format of dsqueue(5).
 * Limits:  released programs share the journal and skip unknown types, so a
 *          new feature must be expressed with these.  A kick is a CLAIM and a
 *          BACK, whose time replaces that of the push.  A cancel is CLAIM, ACK and
 *          BURIED; during a command FENCE, GONE and BURIED, which keep the key busy.
 */
#ifndef LIB_QUEUE_DIR_JOURNAL_RECORD_H
#define LIB_QUEUE_DIR_JOURNAL_RECORD_H

#include "lib/base/buf.h"
#include "lib/queue/dir/index/message_state.h"

/* Each type, the member of struct record that it uses, and what it says. */
enum record_type {
	J_CLAIM = 1,	/* claim, rows of struct claimed: taken */
	J_ACK,		/* claim_no, rows of struct acked: finished */
	J_BACK,		/* back, rows of one uint64_t, start: waiting again */
	J_DEAD,		/* dead, text (reason, NUL, output): given up */
	J_REQUEUE,	/* seq: a dead letter waits again */
	J_BURIED,	/* seq: its dead letter and its id are dropped */
	J_PURGE,	/* from: all before it is finished */
	J_RESET,	/* from: the group begins again there */
	J_GROUP,	/* from, text (the name): a new group */
	J_UNGROUP,	/* the group is removed */
	J_ATTR,		/* attr; no group */
	J_GAP,		/* gap; no group: these messages are damaged */
	J_BOOT,		/* cut; no group: as J_CUT, and all claims are void */
	J_CUT,		/* cut; no group: the log has lost all after it */
	J_EXTEND,	/* extend: a lease has a new deadline */
	J_FENCE,	/* fence: an administrator ends a claim */
	J_GONE,		/* rows of struct range: finished without delivery */
	J_UNACK,	/* claim_no: undo CLAIM_ACKED; waiting again */
};

struct claimed_range {
	uint64_t start, count, pos, end, key_hash, due_ns, tries;
};

struct acked_range {
	uint64_t start, count, end_pos;
};

struct record {
	uint32_t type;			/* enum record_type, or an unknown one */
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
		uint64_t words[7];	/* any of them, for record.c */
	};
	/* once decoded: only for record_get_row() */
	const void *rows;
	size_t rows_cnt;
	const void *text;
	size_t text_len;
	bool incomplete;		/* unknown type, or words missing (now 0) */
};

/* Append the record to out.  -1 with ENOMEM leaves out unchanged. */
int	record_encode(struct buf *out, const struct record *r);

/*
 * Decode the record at p; rows and text point into p.  Returns its size, or 0
 * if it does not fit in len.  Extra words and incomplete rows are ignored.
 */
size_t	record_decode(const unsigned char *p, size_t len, struct record *r);

/* Copy row i of a decoded record; false if there is no such row. */
bool	record_get_row(const struct record *r, size_t i, void *row,
	    size_t row_size);

#endif /* LIB_QUEUE_DIR_JOURNAL_RECORD_H */
