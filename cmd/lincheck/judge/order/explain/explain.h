/* explain: find the few operations that prove a violation, and name it. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_EXPLAIN_H
#define CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_EXPLAIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/lincheck/judge/order/model/problem.h"

/* --- explain.c ------------------------------------------------------- */

/*
 * The values that make a difference to a register at the start: what somebody
 * may have found there, and one that nobody did: 1 *starts of them, 0 they are
 * more than max, which is at most LINZ_STARTS_MAX, -1.
 */
#define LINZ_STARTS_MAX	256
int	linz_starts(struct op_values *v, const struct linz_op *ops, size_t cnt,
	    enum linz_level level, uint32_t *value, size_t max, size_t *starts);

/* Fill the failure's part of r for a problem that is not at this level. */
int	linz_explain(const struct linz_prob *p, const struct op_history *h,
	    const struct linz_conf *conf, enum linz_level level,
	    const struct linz_out *o, struct linz_result *r);

/* --- classify.c ------------------------------------------------------ */

/* Name the anomaly that ops (by call) show; say in r->words what is wrong. */
int	linz_classify(const struct linz_prob *p, const struct op_history *h,
	    const struct linz_op *ops, size_t cnt, enum linz_level level,
	    struct linz_result *r);

/* An acquire whose holder cannot have let go when this one was given the lock,
 * whatever else happened; or NULL. */
const struct linz_op *linz_holder(const struct linz_prob *p,
	    const struct linz_op *given);

/*
 * The same by counting: when this acquire ended, two more acquires had ended
 * than releases had begun.  The acquire that ended before it, or NULL.
 */
const struct linz_op *linz_surplus(const struct linz_prob *p,
	    const struct linz_op *given, size_t *acquires, size_t *releases);

/* --- longest_order.c ------------------------------------------------- */

/* Fill placed_ops and why of r for these ops, which have no order. */
int	linz_why(const struct linz_prob *p, const struct op_history *h,
	    const struct linz_op *ops, size_t cnt, enum linz_level level,
	    struct linz_result *r);

#endif /* CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_EXPLAIN_H */
