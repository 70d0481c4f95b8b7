/* unwritten_value: explain a read of a value that nobody can have written. */

#include <string.h>

#include "classify.h"

/* The last item of a list or of words. */
static bool
ends_with(const struct op_values *v, uint32_t arg, uint32_t value)
{
	size_t cnt, len, n;
	const uint32_t *items = op_items(v, arg, &cnt);
	const char *t = op_text(v, arg, &len), *q = op_text(v, value, &n);

	if (cnt > 0)
		return items[cnt - 1] == value;
	return n > 0 && len > n && memcmp(t + len - n, q, n) == 0 &&
	    (t[len - n - 1] == ' ' || t[len - n - 1] == '\t');
}

/* A failed operation that would have written the value, or NULL. */
static const struct op *
failed_writer(const struct classify *c, uint32_t key, uint32_t value)
{
	for (size_t i = 0; i < c->h->cnt; i++) {
		const struct op *o = &c->h->ops[i];

		if (o->class == OP_FAIL && o->key == key &&
		    (o->arg == value || ends_with(c->h->values, o->arg,
		    value)))
			return o;
	}
	return NULL;
}

/* o returned value, which nobody can have written: 1 said so, 0 it is not. */
int
classify_from_nowhere(struct classify *c, const struct linz_op *o,
    uint32_t value)
{
	const struct linz_source *first = linz_source(&c->sources, o->key,
	    value);
	const struct op *failed;
	struct buf *b = &c->r->words;

	if (first != NULL && first->call <= o->ret)
		return 0;
	if (first != NULL) {
		c->r->anomaly = LINZ_FUTURE;
		return say(c, o, " ended before the value was written") == -1 ||
		    say(c, &c->p->ops[first->op], " began after that") == -1 ?
		    -1 : 1;
	}
	failed = failed_writer(c, c->h->ops[o->src].key, value);
	c->r->anomaly = failed == NULL ? LINZ_NOWHERE : LINZ_FAILED_READ;
	if (op_say_focused(c->h, o->src, &c->r->focus, b) == -1 ||
	    buf_put_str(b, " saw ") == -1 ||
	    op_print(c->h->values, value, 60, b) == -1)
		return -1;
	if (failed == NULL)
		return buf_put_str(b, ", which no operation wrote\n") == -1 ?
		    -1 : 1;
	return buf_printf(b, FAILED, failed->call_line) == -1 ? -1 : 1;
}
