/*
 * list_order: transactions as steps, and what their reads show of each list.
 *
 * A transaction has the index of its operation.  The longest read of a key
 * gives the order of its appends; committed appends that nobody read follow it,
 * in no known order.
 */
#ifndef CMD_LINCHECK_JUDGE_TXN_LIST_ORDER_H
#define CMD_LINCHECK_JUDGE_TXN_LIST_ORDER_H

#include "txn.h"

#define NONE		UINT32_MAX
/* The position of an item that no read has.  It also limits the step count. */
#define UNREAD		((1U << 27) - 1)

/* A step is one append or one read within a transaction. */
struct step {
	uint32_t txn, key;	/* Indexes into the history and into keys. */
	uint32_t value;		/* The item appended, or the list read. */
	/* An append's position in the list, or UNREAD; a read's length. */
	unsigned int at : 27;
	bool append : 1;
	/* The same transaction appends to this key again later. */
	bool appends_again : 1;
	/* The next append to the key, or the next read of the same length. */
	uint32_t next;
	union {
		/* For an append: the first read that ends with its item. */
		uint32_t readers;
		/* For a read: the first append that it lacks. */
		uint32_t missed;
	};
};

/* The facts about the list under one key. */
struct list {
	uint32_t id;			/* The value id of the key. */
	uint32_t longest;		/* The longest read, or NONE. */
	/* The first append that no read shows, or NONE. */
	uint32_t unread;
	bool broken;		/* The reads agree on no order of the items. */
};

/* A flaw is an anomaly of a read that needs no cycle.  The worst come first. */
enum flaw_kind { FLAW_GARBAGE, FLAW_DUPLICATE, FLAW_ABORTED, FLAW_DIVERGED,
	FLAW_SWAPPED, FLAW_INTERMEDIATE, FLAW_FUTURE, FLAW_INTERNAL, FLAWS };

struct flaw {
	bool found;
	/* The faulty read, and the step that it conflicts with, or NONE. */
	uint32_t read, other;
	uint32_t at;			/* The flaw's position in the list. */
};

/* The caller sets history and conf, and zeroes the other members. */
struct lists {
	struct op_history *history;
	const struct txn_conf *conf;
	struct step *steps;
	size_t steps_cnt, steps_cap;
	/* The first step of each transaction.  An extra entry marks the end. */
	uint32_t *first_step;
	/* For each transaction: it succeeded, or one of its items was read. */
	bool *committed;
	struct list *keys;
	size_t keys_cnt, keys_cap;
	size_t reads_cnt;
	struct flaw flaws[FLAWS];	/* The first flaw of each kind. */
};

/* Build the steps and keys.  Only successful transactions keep their reads. */
int	lists_parse(struct lists *lists, struct finding *finding);

/* Find the position of each append, link the steps, and record any flaws. */
int	lists_order_appends(struct lists *lists, struct finding *finding);
void	lists_release(struct lists *lists);

/* Return true if any append was acknowledged, or any item was read. */
bool	lists_were_written(const struct lists *lists);

/*
 * Add to *cnt the acknowledged appends that ended before the last read of their
 * key began, and that this read lacks.
 */
int	lists_count_missing(const struct lists *lists, uint64_t *cnt);

#endif /* CMD_LINCHECK_JUDGE_TXN_LIST_ORDER_H */
