/*
 * txn: judge transactions that append to lists and read them.
 *
 * Source:  lincheck-transactions(7).  Anomalies and levels have the names that
 *          Jepsen's Elle gives them, after Adya.
 * Method:  a list shows the order of its appends, so the dependencies between
 *          transactions are known.  Each level forbids some flaws of single
 *          reads, and some kinds of cycle.
 * Layout:  parse.c and list_order.c fill struct lists; graph.c finds cycles in
 *          it; order_unread_appends.c orders appends that nobody read; txn.c
 *          has the levels; explain.c describes the anomaly.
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

/* Each level comes after all the weaker levels that it implies. */
enum txn_level {
	TXN_READ_UNCOMMITTED, TXN_READ_COMMITTED, TXN_MONOTONIC,
	TXN_READ_ATOMIC, TXN_PARALLEL_SNAPSHOT, TXN_SNAPSHOT, TXN_SERIAL,
	TXN_CAUSAL, TXN_SESSION_SNAPSHOT, TXN_SESSION_SERIAL,
	TXN_STRONG_SNAPSHOT, TXN_STRICT, TXN_LEVELS
};

struct txn_conf {
	enum txn_level level;
	bool nil_any;			/* Reads of nil are ignored. */
	bool init_unknown;	/* The lists may hold items at the start. */
	/* If a serializable level holds, return a serial order. */
	bool want_order;
	/* After a violation, explain it, and judge all other levels too. */
	bool want_proof;
	struct mono deadline;
};

struct txn_levels {
	enum finding_verdict of[TXN_LEVELS];
	const char *strongest;	/* The strongest level that holds, or NULL. */
	bool open;			/* A stronger level was not decided. */
};

/* Return true if the operations look like transactions that append to lists. */
bool	txn_looks_like_list_append(const struct op_history *history);

/*
 * Judge the history at conf->level.  The items of texts are added to its
 * values.  The caller must release the finding even after an error.
 */
int	txn_judge(struct op_history *history, const struct txn_conf *conf,
	    struct txn_levels *all, struct finding *finding);

const char *txn_level_name(enum txn_level level);

#endif /* CMD_LINCHECK_JUDGE_TXN_TXN_H */
