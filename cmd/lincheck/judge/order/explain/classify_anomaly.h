/* classify_anomaly: the state and helpers of the files that name an anomaly. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_CLASSIFY_ANOMALY_H
#define CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_CLASSIFY_ANOMALY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "explain.h"

struct classify {
	/* The whole problem, with all operations of the key. */
	const struct linz_problem *problem;
	const struct op_history *history;
	/* These few operations prove the violation. */
	const struct linz_op *window;
	size_t cnt;
	/* The anomaly and its description are stored here. */
	struct linz_result *result;
	struct linz_writers writers;
};

/* Return true if the first operation ended before the second began. */
static inline bool
ended_before(const struct linz_op *first, const struct linz_op *second)
{
	return first->ret < second->call;
}

/* Return true if the operation stores this value under this key. */
static inline bool
writes_value(const struct linz_op *op, uint32_t key, uint32_t value)
{
	uint32_t written;

	return op->key == key && linz_get_written_value(op, &written) &&
	    written == value;
}

/* Return true for a completed read or cas, or a dequeue that got an item. */
static inline bool
observes_one_value(const struct linz_op *op)
{
	return !op->optional && (op->f == LINZ_READ || op->f == LINZ_CAS ||
	    (op->f == LINZ_DEQUEUE && op->item != OP_NIL));
}

/* Add a line to the description: the operation, followed by the remark. */
static inline int
explain_op(struct classify *classifier, const struct linz_op *op,
    const char *remark)
{
	struct buf *out = &classifier->result->words;

	return op_describe_with_focus(classifier->history, op->history_op,
	    &classifier->result->focus, out) == -1 ||
	    buf_put_str(out, remark) == -1 ? -1 : buf_put_byte(out, '\n');
}

/*
 * The functions that look for an anomaly return 1 if they have found and
 * described one, 0 if they have not, and -1 on error.
 */

/* --- classify_unwritten_value.c ------------------------------------------ */

#define FAILED_WRITE_FORMAT \
	", written only by an operation recorded as failed (line %u)\n" \
	"If that one timed out, it may have happened: record it as info.\n"

/* Report an anomaly if nobody had written the value that the operation saw. */
int	classify_unwritten_value(struct classify *classifier,
	    const struct linz_op *op, uint32_t value);

/* --- classify_lock.c, classify_collections.c and classify_string_appends.c  */

int	classify_lock(struct classify *classifier);
int	classify_queue(struct classify *classifier);
int	classify_set_or_log(struct classify *classifier);
int	classify_string_appends(struct classify *classifier);

#endif /* CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_CLASSIFY_ANOMALY_H */
