/*
 * txn: judge transactions that append to lists and read them.
 *
 * Source:  lincheck-transactions(7).  Anomalies and levels have the names that
 *          Jepsen's Elle gives them, after Adya.
 * Method:  a list shows the order of its appends, so the dependencies between
 *          transactions are known.  Each level forbids some flaws of single
 *          reads, and some kinds of cycle.
 * Layout:  parse.c and lists.c fill struct lists; graph.c walks it; unread.c
 *          orders appends that nobody read; txn.c has the levels; explain.c
 *          explains.
 * Cost:    finding out whether there is a cycle takes linear time.  The levels
 *          that forbid only some cycles search within those found, until the
 *          deadline.
 * Errors:  0, or -1 with ENOMEM, EOVERFLOW, or EBADMSG: the finding names an
 *          operation that is no such transaction.
 */
#ifndef CMD_LINCHECK_JUDGE_TXN_TXN_H
#define CMD_LINCHECK_JUDGE_TXN_TXN_H

#include <stdbool.h>

#include "cmd/lincheck/judge/finding/finding.h"
#include "lib/base/clock.h"

enum txn_level {			/* none implies a later one */
	TXN_READ_UNCOMMITTED, TXN_READ_COMMITTED, TXN_MONOTONIC,
	TXN_READ_ATOMIC, TXN_PARALLEL_SNAPSHOT, TXN_SNAPSHOT, TXN_SERIAL,
	TXN_CAUSAL, TXN_SESSION_SNAPSHOT, TXN_SESSION_SERIAL,
	TXN_STRONG_SNAPSHOT, TXN_STRICT, TXN_LEVELS
};

struct txn_conf {
	enum txn_level level;
	bool nil_any;			/* ignore reads of nil */
	bool init_unknown;		/* lists may begin with other items */
	bool want_order;		/* of a yes at a serializable level */
	bool want_proof;		/* of a no, and all other levels */
	struct mono deadline;
};

struct txn_levels {
	enum finding_verdict of[TXN_LEVELS];
	const char *strongest;		/* that holds; NULL: none */
	bool open;			/* a stronger one was not decided */
};

/* Do the operations look like such transactions? */
bool	txn_fits(const struct op_history *h);

/* h gains the items of texts as values.  Release *f in any case. */
int	txn_judge(struct op_history *h, const struct txn_conf *conf,
	    struct txn_levels *all, struct finding *f);

const char *txn_level_name(enum txn_level level);

#endif /* CMD_LINCHECK_JUDGE_TXN_TXN_H */
