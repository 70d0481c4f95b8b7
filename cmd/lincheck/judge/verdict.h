/*
 * verdict: the answer to a question about a history, whichever judge gave it.
 *
 * Layout:  choose_judge.c chooses the judge, fill_verdict.c translates its
 *          result, and verdict.c has what follows from the answer.  No file
 *          outside this folder writes a verdict.  The judges are order/ for
 *          objects, txn/ for transactions, and rules/ for what needs no order.
 */
#ifndef CMD_LINCHECK_JUDGE_VERDICT_H
#define CMD_LINCHECK_JUDGE_VERDICT_H

#include "cmd/lincheck/judge/finding/finding.h"

#define VERDICT_LEVELS_MAX	12

enum verdict_answer { VERDICT_UNKNOWN, VERDICT_YES, VERDICT_NO };

struct verdict_level {
	const char *name;
	enum verdict_answer answer;
	bool is_undefined;	/* The model does not have this level. */
};

/* The answers at all levels, for -c all and for transactions. */
struct verdict_levels {
	struct verdict_level list[VERDICT_LEVELS_MAX];
	size_t cnt;
	bool asked;			/* The question was -c all. */
	const char *strongest;	/* The strongest level that holds, or NULL. */
	bool open;			/* A stronger level was not decided. */
};

struct window_step {
	uint32_t op;			/* An index into the history. */
	bool optional;	/* The operation may take effect late, or never. */
};

/* The details of a search for an order: how far it came, or why it failed. */
struct window {
	bool keyed;
	uint32_t key;		/* The key that failed or is undecided. */

	/*
	 * A search without an answer has placed this many of the operations
	 * that it has to place.
	 */
	uint64_t placed, to_place;
	bool hit_limit;
	/* A second model that fits but gives another verdict, or NULL. */
	const char *other_model;

	/* After a no, these operations cannot be ordered. */
	struct window_step *steps;
	size_t cnt;
	/* No order exists once this operation has returned. */
	uint32_t culprit;
	bool is_least;			/* No step can be left out. */
	bool of_lock;
	/* The steps have no order, whatever the state was before them. */
	bool cropped;
	/* If cropped, this initial value allows the longest partial order. */
	uint32_t start;
	/*
	 * All operations must fit one order.  The level regular does not demand
	 * that, because it judges each read alone.
	 */
	bool needs_one_order;
	const uint32_t *longest;	/* The longest partial order. */
	size_t longest_cnt;
	/* Each line says why an operation cannot extend that order. */
	const struct buf *why;
};

/* A proof made of labelled operations.  Transactions are joined by edges. */
struct cycle {
	const struct finding_op *shown;
	size_t shown_cnt;
	/* The anomaly's name in Adya's or Elle's terms, or "". */
	const char *term;
	bool by_time;			/* The proof needs real time. */
};

enum verdict_proof { PROOF_WINDOW, PROOF_CYCLE };

struct verdict {
	enum verdict_answer answer;
	const char *level, *model;
	uint64_t ops, keys, states;
	struct verdict_levels levels;
	/* For a set or counter without an order: whether -c eventual holds. */
	enum verdict_answer converged;
	/* The counts of lost and repeated items, or NULL if none were made. */
	const struct finding_items *items;
	struct buf advice;	/* Hints to print after the explanation. */

	/* These members are set if the answer is yes. */
	uint32_t *order;		/* Indexes into the history. */
	size_t order_cnt;
	/* The reason why the yes proves nothing, or NULL. */
	const char *no_evidence;
	/* The number of acknowledged appends that the last reads lack. */
	uint64_t missing_appends;

	/* These members are set if the answer is no. */
	/* The word printed for a no; NULL means "not-LEVEL". */
	const char *word_for_no;
	const char *anomaly;
	/* The description of the anomaly, with one sentence on each line. */
	const struct buf *words;
	struct op_focus focus;

	/*
	 * The reason for the answer unknown, or for refusing the operation
	 * "misfit".
	 */
	const char *reason;
	uint32_t misfit;	/* The operation that does not fit the model. */

	enum verdict_proof proof;
	union {
		struct window window;
		struct cycle cycle;
	};
	/*
	 * The judges' own results.  The const pointers above point into them.
	 */
	struct judge_results *results;
};

/* A string returned by value.  It lasts until the calling statement ends. */
struct verdict_word {
	char text[48];
};

/* Return lincheck's exit status, or the first word of its output. */
int	verdict_exit_status(const struct verdict *verdict);
struct verdict_word verdict_word(const struct verdict *verdict);

/* Count or fetch the operations of the proof; the decisive ones come first. */
size_t	verdict_proof_ops_cnt(const struct verdict *verdict);
uint32_t verdict_proof_op(const struct verdict *verdict, size_t i);

/* Make the answer unknown.  The reason must last as long as the verdict. */
void	verdict_set_unknown(struct verdict *verdict, const char *reason);

/*
 * Reasons to doubt a verdict that only `lincheck run` knows, and the history
 * does not show.  Each string is a message, or NULL.
 */
struct verdict_doubts {
	const char *unread;		/* Missing items may still exist. */
	const char *apart;		/* A replica could not catch up. */
	/* The injected faults did not test the store. */
	const char *untested;
	bool was_interrupted;		/* Any missing item may be late. */
};

/* Withdraw a yes that proves nothing, and a no that a doubt may explain. */
void	verdict_withdraw_if_doubtful(struct verdict *verdict,
	    const struct verdict_doubts *doubts);

void	verdict_release(struct verdict *verdict);

#endif /* CMD_LINCHECK_JUDGE_VERDICT_H */
