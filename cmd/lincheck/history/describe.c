/* describe: describe one operation in words. */

#include <string.h>

#include "op.h"

/* Return the first item to quote, so that the focus is in the middle. */
static size_t
find_first_quoted(const struct op_values *v, const struct op_focus *focus,
    size_t max)
{
	size_t cnt, first = focus->at, width = 0;
	const uint32_t *items = op_items(v, focus->list, &cnt);

	while (first > 0 && width < max / 2) {
		size_t len;

		first--;
		(void)op_text(v, items[first], &len);
		if (op_kind(v, items[first]) >= OP_LIST)
			len = max / 4;
		else if (op_kind(v, items[first]) == OP_STRING)
			len += strlen("\"\"");
		width += len + 1;
	}
	return first;
}

/* "... 77 78 80 81 ...", with at least one item on each side of the focus. */
static int
quote_items(const struct op_values *v, const struct op_focus *focus, size_t max,
    struct buf *out)
{
	size_t cnt, end = out->len + max;
	const uint32_t *items = op_items(v, focus->list, &cnt);
	size_t first = find_first_quoted(v, focus, max);

	if (first > 0 && buf_put_str(out, "...") == -1)
		return -1;
	for (size_t i = first; i < cnt; i++) {
		if (i > focus->at && out->len >= end)
			return buf_put_str(out, " ...");
		if (i > 0 && buf_put_byte(out, ' ') == -1)
			return -1;
		if (op_print(v, items[i], max, out) == -1)
			return -1;
	}
	return 0;
}

static int
print_result(const struct op_history *h, uint32_t op,
    const struct op_focus *focus, size_t max, struct buf *out)
{
	size_t start = out->len;

	if (op_print(h->values, h->ops[op].result, max, out) == -1)
		return -1;
	if (out->len - start <= max || focus == NULL || focus->op != op ||
	    focus->at == 0)
		return 0;
	out->len = start;
	return quote_items(h->values, focus, max, out);
}

int
op_describe(const struct op_history *h, uint32_t op,
    const struct op_focus *focus, size_t max, struct buf *out)
{
	const struct op *o = &h->ops[op];
	enum op_fn fn = op_fn(h->values, o->f);
	bool reads = fn == OP_READ || fn == OP_GET || fn == OP_DEQUEUE ||
	    fn == OP_POP || fn == OP_DRAIN;
	/* What a store says to a write is of no interest. */
	bool result = o->class == OP_OK && (reads || (o->result != OP_NIL &&
	    o->result != o->arg && fn != OP_WRITE && fn != OP_PUT &&
	    fn != OP_ADD && fn != OP_REMOVE && fn != OP_ENQUEUE &&
	    fn != OP_PUSH));
	size_t len;
	const char *f = op_text(h->values, o->f, &len);

	if (buf_put(out, f, len) == -1)
		return -1;
	if (o->key != OP_NIL && (buf_put_byte(out, ' ') == -1 ||
	    op_print(h->values, o->key, max, out) == -1))
		return -1;
	if (o->arg != OP_NIL && (!result || o->arg != o->result) &&
	    (buf_put_byte(out, ' ') == -1 ||
	    op_print(h->values, o->arg, max, out) == -1))
		return -1;
	if (result && (buf_put_str(out, " -> ") == -1 ||
	    print_result(h, op, focus, max, out) == -1))
		return -1;
	return 0;
}

int
op_say_focused(const struct op_history *h, uint32_t op,
    const struct op_focus *focus, struct buf *b)
{
	const struct op *o = &h->ops[op];

	if (op_print_place(h, op, " and ", b) == -1 ||
	    buf_put_str(b, ": ") == -1 ||
	    op_describe(h, op, focus, 60, b) == -1)
		return -1;
	if (op_kind(h->values, o->proc) == OP_KIND_NIL)
		return 0;
	if (buf_put_str(b, " by process ") == -1)
		return -1;
	return op_print(h->values, o->proc, 40, b);
}

int
op_say(const struct op_history *h, uint32_t op, struct buf *b)
{
	return op_say_focused(h, op, NULL, b);
}
