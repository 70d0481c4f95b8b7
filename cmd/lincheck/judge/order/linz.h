/*
 * linz: judge whether a history could have come from one copy of an object.
 *
 * Source:  Gibbons and Korach, "Testing shared memories", 1997 (zones);
 *          Wing and Gong, 1993, and Lowe, "Testing for linearizability", 2017
 *          (the memoised search); Henzinger, Sezgin and Vafeiadis, CONCUR 2013
 *          (queues); Lamport, "On interprocess communication", 1986 (regular).
 * Levels:  linearizable, one order that respects real time; sequential, one
 *          order that respects each process; regular, each read returns a
 *          value that some order of all writes would let it return.
 * Classes: a failed operation did not happen; an indeterminate one may take
 *          effect at any time after its call, or never.
 * Layout:  model/ translates operations, fast/ and search/ decide, explain/
 *          narrows a violation down.  Each uses only those before it.
 * Safety:  configurations of the search are told apart by 128-bit
 *          fingerprints, states by two hashes modulo 2^61-1.
 * Errors:  0, or -1 with ENOMEM or with EBADMSG: an operation does not fit the
 *          model; bad_op and words of the result say which and why.
 * Threads: one history at a time per thread.
 */
#ifndef CMD_LINCHECK_JUDGE_ORDER_LINZ_H
#define CMD_LINCHECK_JUDGE_ORDER_LINZ_H

#include "cmd/lincheck/judge/order/model/types.h"

/*
 * Judge the history, and fill *result, which the caller must pass to
 * linz_release_result() even after an error.
 *
 * The history changes a little.  It gains the items of texts as values, and
 * operations that the store denied become OP_FAIL.  With init_unknown, it gains
 * operations at its start that add the initial items.
 */
int	linz_judge(struct op_history *history, const struct linz_conf *conf,
	    struct linz_result *result);
void	linz_release_result(struct linz_result *result);

/*
 * After a violation, try a few other initial values for up to two seconds.
 * Return 1 if the level holds with *init, 0 if no value helps, and -1 on error.
 */
int	linz_find_initial_value(struct op_history *history,
	    const struct linz_conf *conf, const struct linz_result *result,
	    uint32_t *init);

#endif /* CMD_LINCHECK_JUDGE_ORDER_LINZ_H */
