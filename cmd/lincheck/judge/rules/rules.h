/*
 * rules: promises that are checked without looking for an order.  Each key is
 * an object of its own.
 *
 * Errors:  0, or -1 with ENOMEM, or with EBADMSG: the finding names an operation
 *          that does not fit.  Release the finding in any case.
 */
#ifndef CMD_LINCHECK_JUDGE_RULES_RULES_H
#define CMD_LINCHECK_JUDGE_RULES_RULES_H

#include "cmd/lincheck/judge/finding/finding.h"
#include "cmd/lincheck/judge/order/model/terms.h"

/* No two generates return the same id. */
int	rules_ids(const struct op_history *h, struct finding *f);

struct rules_bank {
	bool has_total;			/* else the first read gives it */
	int64_t total;
	bool overdraft;			/* balances may be negative */
	bool nil_any;			/* ignore reads of nil */
};

/* Every read of all accounts has the same sum, and no negative balance. */
int	rules_bank(struct op_history *h, const struct rules_bank *conf,
	    struct finding *f);

/*
 * Is it nothing but reads of maps of numbers, which no register can return?
 * Maps that change without a transfer must not pass as a valid bank.
 */
bool	rules_only_balances(const struct op_history *h);

/*
 * The final reads of a set or a counter show all that was acknowledged, and a
 * drained queue has delivered it.  For sets and queues this fills f->items.
 */
int	rules_eventual(struct op_history *h, const struct linz_conf *conf,
	    struct finding *f);
bool	rules_counts_items(enum linz_model model);

/*
 * Return why even a store that keeps nothing would pass with this history, or
 * NULL.  With appends_observe, the answer to an append is its offset in a log.
 */
const char *rules_missing_evidence(const struct op_history *h,
	    bool appends_observe);

#endif /* CMD_LINCHECK_JUDGE_RULES_RULES_H */
