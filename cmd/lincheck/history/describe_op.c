/* explain_op: describe one operation in words. */

#include <string.h>

#include "op_and_values.h"

/* A cited operation shows this many bytes of each value and of its process. */
#define CITED_VALUE_MAX		60
#define CITED_PROCESS_MAX	40

/* Return the first item to quote, so that the focus is in the middle. */
static size_t
find_excerpt_start(const struct op_values *values, const struct op_focus *focus,
    size_t max)
{
	size_t cnt, first = focus->at, width = 0;
	const uint32_t *items = op_items(values, focus->list, &cnt);

	while (first > 0 && width < max / 2) {
		size_t len;

		first--;
		(void)op_text(values, items[first], &len);
		if (op_kind(values, items[first]) >= OP_LIST)
			len = max / 4;
		else if (op_kind(values, items[first]) == OP_STRING)
			len += strlen("\"\"");
		width += len + 1;
	}
	return first;
}

/*
 * Append the items around the focus, such as "... 77 78 80 81 ...", with at
 * least one item on each side.
 */
static int
print_list_excerpt(const struct op_values *values, const struct op_focus *focus,
    size_t max, struct buf *out)
{
	size_t cnt, end = out->len + max;
	const uint32_t *items = op_items(values, focus->list, &cnt);
	size_t first = find_excerpt_start(values, focus, max);

	if (first > 0 && buf_put_str(out, "...") == -1)
		return -1;
	for (size_t i = first; i < cnt; i++) {
		if (i > focus->at && out->len >= end)
			return buf_put_str(out, " ...");
		if (i > 0 && buf_put_byte(out, ' ') == -1)
			return -1;
		if (op_print(values, items[i], max, out) == -1)
			return -1;
	}
	return 0;
}

static int
print_result(const struct op_history *history, uint32_t index,
    const struct op_focus *focus, size_t max, struct buf *out)
{
	size_t start = out->len;

	if (op_print(history->values, history->ops[index].result, max,
	    out) == -1)
		return -1;
	if (out->len - start <= max || focus == NULL || focus->op != index ||
	    focus->at == 0)
		return 0;
	out->len = start;
	return print_list_excerpt(history->values, focus, max, out);
}

int
op_describe(const struct op_history *history, uint32_t index,
    const struct op_focus *focus, size_t max, struct buf *out)
{
	const struct op *op = &history->ops[index];
	enum op_fn fn = op_fn(history->values, op->f);
	bool reads = fn == OP_READ || fn == OP_GET || fn == OP_DEQUEUE ||
	    fn == OP_POP || fn == OP_DRAIN;
	/* The store's reply to a write is not worth showing. */
	bool shows_result = op->class == OP_OK &&
	    (reads || (op->result != OP_NIL && op->result != op->arg &&
	    fn != OP_WRITE && fn != OP_PUT && fn != OP_ADD && fn != OP_REMOVE &&
	    fn != OP_ENQUEUE && fn != OP_PUSH));
	size_t len;
	const char *f = op_text(history->values, op->f, &len);

	if (buf_put(out, f, len) == -1)
		return -1;
	if (op->key != OP_NIL && (buf_put_byte(out, ' ') == -1 ||
	    op_print(history->values, op->key, max, out) == -1))
		return -1;
	if (op->arg != OP_NIL && (!shows_result || op->arg != op->result) &&
	    (buf_put_byte(out, ' ') == -1 ||
	    op_print(history->values, op->arg, max, out) == -1))
		return -1;
	if (shows_result && (buf_put_str(out, " -> ") == -1 ||
	    print_result(history, index, focus, max, out) == -1))
		return -1;
	return 0;
}

int
op_describe_with_focus(const struct op_history *history, uint32_t index,
    const struct op_focus *focus, struct buf *out)
{
	const struct op *op = &history->ops[index];

	if (op_print_line_numbers(history, index, " and ", out) == -1 ||
	    buf_put_str(out, ": ") == -1 ||
	    op_describe(history, index, focus, CITED_VALUE_MAX, out) == -1)
		return -1;
	if (op_kind(history->values, op->proc) == OP_KIND_NIL)
		return 0;
	if (buf_put_str(out, " by process ") == -1)
		return -1;
	return op_print(history->values, op->proc, CITED_PROCESS_MAX, out);
}

int
op_describe_with_line(const struct op_history *history, uint32_t index,
    struct buf *out)
{
	return op_describe_with_focus(history, index, NULL, out);
}
