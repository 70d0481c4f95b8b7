/*
 * finding: a verdict with the few operations behind it, ready to be printed.
 * txn/ and rules/ answer in this form.
 *
 * Errors:  when memory runs out, the functions that add to a finding set its
 *          flag and do nothing; finding_status() reports that once, at the end.
 */
#ifndef CMD_LINCHECK_JUDGE_FINDING_FINDING_H
#define CMD_LINCHECK_JUDGE_FINDING_FINDING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/lincheck/history/op.h"
#include "lib/base/buf.h"

#define FINDING_LINE_MAX 400		/* bytes; enough for four values */

enum finding_verdict { FINDING_UNKNOWN, FINDING_YES, FINDING_NO };

struct finding_op {
	uint32_t op;			/* index into the history */
	char name[24];			/* see finding_name() */
	struct buf text;		/* the part of it that matters */
	/* In a cycle, why it comes before the next one; else NULL and "". */
	const char *edge;		/* ww, wr, rw, process, realtime */
	char why[FINDING_LINE_MAX];
};

/* The fate of the items of sets or queues, summed over all keys. */
struct finding_items {
	/* By operation: its item is lost.  NULL if nothing was counted. */
	bool *is_lost;
	bool incomplete;		/* a key has no final read or drain */
	uint64_t acknowledged;
	uint64_t lost;			/* in no final read, or not delivered */
	uint64_t diverged;		/* missing in only some final reads */
	uint64_t excused;		/* by indeterminate dequeues */
	uint64_t repeated;
	uint64_t invented;
};

struct finding {			/* begins zeroed, except for h */
	const struct op_history *h;
	enum finding_verdict verdict;
	const char *model;
	uint64_t ops, keys;		/* judged */
	const char *reason;		/* of no verdict, or of a refusal */
	uint32_t bad_op;		/* that was refused */
	uint32_t *order;		/* of a yes, when wanted */
	size_t order_cnt;
	struct finding_items items;
	const char *no_evidence;	/* why a yes proves nothing, or NULL */
	uint64_t missing_appends;	/* that the last reads of a yes lack */

	/* Of a no. */
	const char *anomaly;		/* in plain words */
	char term[32];			/* in Adya's or Elle's, or "" */
	struct finding_op *shown;
	size_t shown_cnt, shown_cap;
	struct op_focus focus;		/* finding_show() obeys it. */
	struct buf words;		/* one sentence a line */
	bool by_time;			/* the proof needs real time */
	bool out_of_memory;
};

struct finding_text {			/* lasts until its statement ends */
	char s[72];
};

/* A value, cut short and safe for terminals; "lines 3, 4" of an operation. */
struct finding_text finding_value(struct finding *f, uint32_t id);
struct finding_text finding_place(struct finding *f, uint32_t op);

/*
 * The name of the n-th operation that is shown: A, B, and so on.  Beside
 * faults, which have the first letters, the names begin with P.
 */
struct finding_text finding_name(const struct finding *f, size_t n);

/* Show one more operation: NULL, or its entry, good until the next call. */
struct finding_op *finding_add(struct finding *f, uint32_t op);

/* The same with the whole operation as its text. */
void	finding_show(struct finding *f, uint32_t op);

/* Append to the words, or to the text of an operation. */
void	finding_say(struct finding *f, struct buf *to, const char *format, ...)
	    __attribute__((format(printf, 3, 4)));

/* The operation does not fit the model: always -1 with EBADMSG. */
int	finding_refuse(struct finding *f, uint32_t op, const char *reason);

int	finding_status(const struct finding *f);	/* 0, -1 with ENOMEM */
void	finding_release(struct finding *f);

#endif /* CMD_LINCHECK_JUDGE_FINDING_FINDING_H */
