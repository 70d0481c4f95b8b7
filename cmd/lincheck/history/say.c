/* say: describe one operation in words. */

#include "op.h"

int
op_describe(const struct op_history *h, uint32_t op, size_t max,
    struct buf *out)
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
	    op_print(h->values, o->result, max, out) == -1))
		return -1;
	return 0;
}

int
op_say(const struct op_history *h, uint32_t op, struct buf *b)
{
	const struct op *o = &h->ops[op];

	if (op_print_place(h, op, " and ", b) == -1 ||
	    buf_put_str(b, ": ") == -1 || op_describe(h, op, 60, b) == -1)
		return -1;
	if (op_kind(h->values, o->proc) == OP_KIND_NIL)
		return 0;
	if (buf_put_str(b, " by process ") == -1)
		return -1;
	return op_print(h->values, o->proc, 40, b);
}
