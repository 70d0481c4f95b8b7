/*
 * rules: promises that are checked without looking for an order.  Each key is
 * an object of its own.
 *
 * Errors:  0, or -1 with ENOMEM or EBADMSG.  After EBADMSG, the finding names
 *          an operation that does not fit.  Release the finding in any case.
 */
#ifndef CMD_LINCHECK_JUDGE_RULES_RULES_H
#define CMD_LINCHECK_JUDGE_RULES_RULES_H

#include "cmd/lincheck/judge/finding/finding.h"
#include "cmd/lincheck/judge/order/model/types.h"

/* Check that no two operations generated the same id. */
int	rules_check_unique_ids(const struct op_history *history,
	    struct finding *finding);

struct rules_bank {
	bool has_total;	/* Without a given total, the first read sets it. */
	int64_t total;
	bool overdraft;			/* Balances may be negative. */
	bool nil_any;			/* Reads of nil are ignored. */
};

/* Check that all reads have the same total, and that no balance is negative. */
int	rules_check_bank(struct op_history *history,
	    const struct rules_bank *conf, struct finding *finding);

/*
 * Return true if the history only reads maps of numbers, and should be judged
 * as a bank.  Maps that change without a transfer must not pass as a valid
 * bank, so they qualify only if a balance is negative.
 */
bool	rules_looks_like_bank(const struct op_history *history);

/*
 * Check that the final reads of a set or counter show every acknowledged add,
 * or that a drained queue has delivered every item.  For sets and queues, also
 * fill finding->items.
 */
int	rules_check_eventual(struct op_history *history,
	    const struct linz_conf *conf, struct finding *finding);
bool	rules_is_set_or_queue(enum linz_model model);

/*
 * Return why even a store that keeps nothing would pass with this history, or
 * NULL.  With appends_observe, the answer to an append is its offset in a log.
 */
const char *rules_find_missing_evidence(const struct op_history *history,
	    bool appends_observe);

#endif /* CMD_LINCHECK_JUDGE_RULES_RULES_H */
