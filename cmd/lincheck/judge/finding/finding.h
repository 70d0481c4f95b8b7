/*
 * finding: a verdict with the few operations that prove it, ready for printing.
 * txn/ and rules/ answer in this form.
 *
 * Errors:  when memory runs out, the functions that add to a finding set its
 *          flag and do nothing.  finding_fail_if_out_of_memory() reports it at
 *          the end.
 */
#ifndef CMD_LINCHECK_JUDGE_FINDING_FINDING_H
#define CMD_LINCHECK_JUDGE_FINDING_FINDING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/lincheck/history/op_and_values.h"
#include "lib/base/buf.h"

/* A line of this many bytes has room for four values. */
#define FINDING_LINE_MAX 400

enum finding_verdict { FINDING_UNKNOWN, FINDING_YES, FINDING_NO };

struct finding_op {
	uint32_t op;			/* An index into the history. */
	char name[24];		/* The operation's label, such as "A". */
	/* The part of the operation that the proof needs. */
	struct buf text;
	/*
	 * In a cycle, these say why the operation precedes the next one: edge
	 * is ww, wr, rw, process or realtime.  Otherwise they are NULL and "".
	 */
	const char *edge;
	char why[FINDING_LINE_MAX];
};

/* The counts of the items of sets or queues, summed over all keys. */
struct finding_items {
	/* For each operation, whether its item is lost; NULL if not counted. */
	bool *is_lost;
	bool incomplete;		/* A key has no final read or drain. */
	uint64_t acknowledged;
	/* Items that are in no final read, or were never delivered. */
	uint64_t lost;
	uint64_t diverged;	/* Items that only some final reads lack. */
	/* Missing items that a dequeue of unknown outcome may have taken. */
	uint64_t excused;
	uint64_t repeated;
	uint64_t invented;
};

/* A new finding is zeroed, except for its history. */
struct finding {
	const struct op_history *history;
	enum finding_verdict verdict;
	const char *model;
	/* The numbers of operations and keys that were judged. */
	uint64_t ops, keys;
	/* The reason why there is no verdict, or why bad_op was refused. */
	const char *reason;
	uint32_t bad_op;	/* The operation that does not fit the model. */
	uint32_t *order;	/* A valid order, if one was asked for. */
	size_t order_cnt;
	struct finding_items items;
	/* The reason why a yes proves nothing, or NULL. */
	const char *no_evidence;
	/* After a yes, the number of appends that the last reads lack. */
	uint64_t missing_appends;

	/* The following members describe a violation. */
	const char *anomaly;		/* The anomaly's name in plain words. */
	char term[32];		/* Its name in Adya's or Elle's terms, or "". */
	struct finding_op *shown;
	size_t shown_cnt, shown_cap;
	/* finding_add_described_op() quotes a long read at this position. */
	struct op_focus focus;
	/* The description, with one sentence on each line. */
	struct buf words;
	bool by_time;			/* The proof depends on real time. */
	bool out_of_memory;
};

/* A string returned by value.  It lasts until the calling statement ends. */
struct finding_text {
	char text[72];
};

/* Format a value, shortened and safe to print on a terminal. */
struct finding_text finding_format_value(struct finding *finding, uint32_t id);

/* Format an operation's place in the input, such as "lines 3, 4". */
struct finding_text finding_format_op_lines(struct finding *finding,
	    uint32_t op);

/*
 * Return the label of the nth operation of the proof: A, B, and so on.  If the
 * history has faults, they take the first letters, and labels begin with P.
 */
struct finding_text finding_op_label(const struct finding *finding, size_t n);

/*
 * Add an operation to the proof, without text.  Return its entry, which is
 * valid until the next call, or NULL if memory runs out.
 */
struct finding_op *finding_add_op(struct finding *finding, uint32_t op);

/* Add an operation to the proof, with its full description as the text. */
void	finding_add_described_op(struct finding *finding, uint32_t op);

/* Append formatted text to one of the finding's buffers. */
void	finding_printf(struct finding *finding, struct buf *to,
	    const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Record that an operation does not fit the model.  Return -1 with EBADMSG. */
int	finding_refuse_op(struct finding *finding, uint32_t op,
	    const char *reason);

/* Return 0, or -1 with ENOMEM if an earlier call ran out of memory. */
int	finding_fail_if_out_of_memory(const struct finding *finding);
void	finding_release(struct finding *finding);

#endif /* CMD_LINCHECK_JUDGE_FINDING_FINDING_H */
