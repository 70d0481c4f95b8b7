/*
 * lists: transactions as steps, and what their reads show of each list.
 *
 * A transaction has the index of its operation.  The longest read of a key
 * gives the order of its appends; committed appends that nobody read follow it,
 * in no known order.
 */
#ifndef CMD_LINCHECK_JUDGE_TXN_LISTS_H
#define CMD_LINCHECK_JUDGE_TXN_LISTS_H

#include "txn.h"

#define NONE		UINT32_MAX
#define UNREAD		((1U << 27) - 1)	/* also the most steps */

struct step {				/* one append, or one read */
	uint32_t txn, key;		/* indices */
	uint32_t value;			/* the item, or the list */
	/* the item's place or UNREAD; a read's length */
	unsigned int at : 27;
	bool append : 1;
	bool more : 1;		/* its transaction appends to the key again */
	uint32_t next;		/* append to the key; read of the same length */
	union {
		uint32_t readers;	/* first read that ends with the item */
		uint32_t missed;	/* first append that the read lacks */
	};
};

struct list {				/* of one key */
	uint32_t id;			/* the key as a value */
	uint32_t longest;		/* read, or NONE */
	uint32_t unread;		/* first such append, or NONE */
	bool broken;			/* its reads agree on no order */
};

/* What is wrong with a read, without any cycle; the gravest first. */
enum flaw_kind { FLAW_GARBAGE, FLAW_DUPLICATE, FLAW_ABORTED, FLAW_DIVERGED,
	FLAW_SWAPPED, FLAW_INTERMEDIATE, FLAW_FUTURE, FLAW_INTERNAL, FLAWS };

struct flaw {
	bool found;
	uint32_t read, other;		/* steps; other may be NONE */
	uint32_t at;			/* place in the list */
};

struct lists {				/* begins zeroed, except h and conf */
	struct op_history *h;
	const struct txn_conf *conf;
	struct step *steps;
	size_t steps_cnt, steps_cap;
	uint32_t *first;	/* step of each transaction, and the end */
	bool *committed;		/* ok, or indeterminate and seen */
	struct list *keys;
	size_t keys_cnt, keys_cap;
	size_t reads_cnt;
	struct flaw flaws[FLAWS];	/* the first of each kind */
};

/* parse.c: make the steps and keys.  Only ok transactions keep their reads. */
int	lists_parse(struct lists *l, struct finding *f);

/* lists.c: place and link the steps, and note the flaws. */
int	lists_order(struct lists *l, struct finding *f);
void	lists_release(struct lists *l);

/* missing_appends.c: was any append acknowledged, or any item read? */
bool	lists_were_written(const struct lists *l);

/* Add the acknowledged appends that a later, last read of their key lacks. */
int	lists_count_missing(const struct lists *l, uint64_t *cnt);

#endif /* CMD_LINCHECK_JUDGE_TXN_LISTS_H */
