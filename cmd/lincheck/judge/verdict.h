/*
 * verdict: the answer to a question about a history, whichever judge gave it.
 *
 * Layout:  dispatch.c chooses the judge, fill_verdict.c translates its result,
 *          and verdict.c has what follows from the answer.  No file outside
 *          this folder writes a verdict.  The judges are order/ for objects,
 *          txn/ for transactions, and rules/ for what needs no order.
 */
#ifndef CMD_LINCHECK_JUDGE_VERDICT_H
#define CMD_LINCHECK_JUDGE_VERDICT_H

#include "cmd/lincheck/judge/finding/finding.h"

#define VERDICT_LEVELS_MAX	12

enum verdict_answer { VERDICT_UNKNOWN, VERDICT_YES, VERDICT_NO };

struct verdict_level {
	const char *name;
	enum verdict_answer answer;
	bool is_undefined;		/* It has no meaning for the model. */
};

/* The answers at all levels, for -c all and for transactions. */
struct verdict_levels {
	struct verdict_level list[VERDICT_LEVELS_MAX];
	size_t cnt;
	bool asked;			/* The question was -c all. */
	const char *strongest;		/* The strongest that holds, or NULL. */
	bool open;			/* A stronger one was not decided. */
};

struct window_step {
	uint32_t op;			/* An index into the history. */
	bool optional;			/* It may be left out, or be later. */
};

/* What a search for an order has found. */
struct window {
	bool keyed;
	uint32_t key;			/* It failed, or was not decided. */

	/* These say how far a search without an answer has come. */
	uint64_t placed, to_place;
	bool hit_limit;
	const char *other_model;	/* It disagrees, unless it is NULL. */

	/* After a no, these operations cannot be ordered. */
	struct window_step *steps;
	size_t cnt;
	uint32_t culprit;		/* There is no order after its end. */
	bool is_least;			/* No step can be left out. */
	bool of_lock;
	bool cropped;			/* The earlier state does not matter. */
	uint32_t start;			/* The state that got the farthest. */
	bool needs_one_order;		/* The level regular does not. */
	const uint32_t *longest;	/* The longest partial order. */
	size_t longest_cnt;
	const struct buf *why;		/* Why no operation can follow it. */
};

/* A few named operations.  Those of transactions are joined by edges. */
struct cycle {
	const struct finding_op *shown;
	size_t shown_cnt;
	const char *term;		/* Adya's or Elle's name, or "". */
	bool by_time;			/* The proof needs real time. */
};

enum verdict_proof { PROOF_WINDOW, PROOF_CYCLE };

struct verdict {
	enum verdict_answer answer;
	const char *level, *model;
	uint64_t ops, keys, states;
	struct verdict_levels levels;
	enum verdict_answer converged;	/* of a set or counter without order */
	const struct finding_items *items;	/* NULL if not counted */
	struct buf advice;		/* Lines after the explanation. */

	/* Of a yes. */
	uint32_t *order;		/* Indexes into the history. */
	size_t order_cnt;
	const char *no_evidence;	/* Why it proves nothing, or NULL. */
	uint64_t missing_appends;	/* The last reads lack so many. */

	/* Of a no. */
	const char *word_for_no;	/* NULL stands for "not-LEVEL". */
	const char *anomaly;
	const struct buf *words;	/* What happened, a sentence a line. */
	struct op_focus focus;

	/* Of no answer, or of an operation that does not fit the model. */
	const char *reason;
	uint32_t misfit;

	enum verdict_proof proof;
	union {
		struct window window;
		struct cycle cycle;
	};
	struct judges *judges;		/* The pointers above lead into it. */
};

struct verdict_word {			/* It lasts until its statement ends. */
	char text[48];
};

int	verdict_status(const struct verdict *verdict);
struct verdict_word verdict_word(const struct verdict *verdict);

/* The operations that prove a no, with the decisive ones first. */
size_t	verdict_proof_cnt(const struct verdict *verdict);
uint32_t verdict_proof_op(const struct verdict *verdict, size_t i);

/* Make the answer unknown.  The reason must last as long as the verdict. */
void	verdict_withdraw(struct verdict *verdict, const char *reason);

/* What a run knows that its history does not show: a reason, or NULL. */
struct verdict_doubts {
	const char *unread;		/* Missing items may still exist. */
	const char *apart;		/* A replica could not catch up. */
	const char *untested;		/* The faults did not do their job. */
	bool was_interrupted;		/* Any missing item may be late. */
};

/* Withdraw a yes that proves nothing, and a no that a doubt may explain. */
void	verdict_demand_evidence(struct verdict *verdict,
	    const struct verdict_doubts *doubts);

void	verdict_release(struct verdict *verdict);

#endif /* CMD_LINCHECK_JUDGE_VERDICT_H */
