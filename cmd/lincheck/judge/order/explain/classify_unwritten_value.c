/* classify_unwritten_value: explain a read of a value that nobody wrote. */

#include <string.h>

#include "classify_anomaly.h"

/* Return true if the value is the last item or word of arg, as in a cas. */
static bool
ends_with_item(const struct op_values *values, uint32_t arg, uint32_t value)
{
	size_t cnt, len, item_len;
	const uint32_t *items = op_items(values, arg, &cnt);
	const char *whole = op_text(values, arg, &len),
	    *item = op_text(values, value, &item_len);

	if (cnt > 0)
		return items[cnt - 1] == value;
	return item_len > 0 && len > item_len && memcmp(whole + len - item_len,
	    item, item_len) == 0 && (whole[len - item_len - 1] == ' ' ||
	    whole[len - item_len - 1] == '\t');
}

/* Return a failed operation that would have written the value, or NULL. */
static const struct op *
find_failed_writer(const struct classify *classifier, uint32_t key,
    uint32_t value)
{
	for (size_t i = 0; i < classifier->history->cnt; i++) {
		const struct op *op = &classifier->history->ops[i];

		if (op->class == OP_FAIL && op->key == key &&
		    (op->arg == value ||
		    ends_with_item(classifier->history->values, op->arg,
		    value)))
			return op;
	}
	return NULL;
}

int
classify_unwritten_value(struct classify *classifier, const struct linz_op *op,
    uint32_t value)
{
	const struct linz_writer *first =
	    linz_find_first_writer(&classifier->writers, op->key, value);
	const struct op *failed;
	struct buf *out = &classifier->result->words;

	if (first != NULL && first->call <= op->ret)
		return 0;
	if (first != NULL) {
		classifier->result->anomaly = LINZ_FUTURE;
		if (explain_op(classifier, op,
		    " ended before the value was written") == -1 ||
		    explain_op(classifier,
		    &classifier->problem->ops[first->op],
		    " began after that") == -1)
			return -1;
		return 1;
	}
	failed = find_failed_writer(classifier,
	    classifier->history->ops[op->history_op].key, value);
	classifier->result->anomaly = failed == NULL ?
	    LINZ_NOWHERE : LINZ_FAILED_READ;
	if (op_describe_with_focus(classifier->history, op->history_op,
	    &classifier->result->focus, out) == -1 ||
	    buf_put_str(out, " saw ") == -1 ||
	    op_print(classifier->history->values, value, EXPLAIN_VALUE_MAX,
	    out) == -1)
		return -1;
	if (failed == NULL)
		return buf_put_str(out, ", which no operation wrote\n") == -1 ?
		    -1 : 1;
	if (buf_printf(out, FAILED_WRITE_FORMAT, failed->call_line) == -1)
		return -1;
	return 1;
}
