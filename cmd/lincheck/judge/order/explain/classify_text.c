/* classify_text: anomalies of texts that grow. */

#include <string.h>

#include "classify.h"

static bool
begins(const struct op_values *v, uint32_t text, uint32_t part)
{
	size_t len, n;
	const char *t = op_text(v, text, &len), *q = op_text(v, part, &n);

	return n <= len && memcmp(t, q, n) == 0;
}

/* A text that begins with nothing that was ever written: 1 said so, 0, -1. */
static int
text_from_nowhere(struct classify *c, const struct linz_op *o)
{
	struct buf *b = &c->r->words;
	size_t len;
	bool source = c->p->init != OP_NIL &&
	    begins(c->p->v, o->value, c->p->init);

	for (size_t i = 0; i < c->p->cnt && !source; i++) {
		const struct linz_op *w = &c->p->ops[i];

		source = w->key == o->key && (w->f == LINZ_APPEND ||
		    w->f == LINZ_WRITE || w->f == LINZ_CAS) && begins(c->p->v,
		    o->value, w->f == LINZ_CAS ? w->new_value : w->value);
	}
	(void)op_text(c->p->v, o->value, &len);
	if (source || len == 0)
		return 0;
	c->r->anomaly = LINZ_NOWHERE;
	if (op_say(c->h, o->src, b) == -1 || buf_put_str(b, " saw ") == -1 ||
	    op_print(c->h->values, o->value, 60, b) == -1 ||
	    buf_put_str(b, ", whose beginning no operation wrote\n") == -1)
		return -1;
	return 1;
}

/* A text with something in it that only a failed operation wrote. */
static int
text_of_failed(struct classify *c, const struct linz_op *o)
{
	const struct op_values *v = c->p->v;
	size_t len, n;
	const char *t = op_text(v, o->value, &len), *q;
	struct buf *b = &c->r->words;

	for (size_t i = 0; i < c->h->cnt; i++) {
		const struct op *f = &c->h->ops[i];
		bool other = f->class != OP_FAIL ||
		    f->key != c->h->ops[o->src].key;

		q = op_text(v, f->arg, &n);
		if (other || n == 0 || memmem(t, len, q, n) == NULL)
			continue;
		for (size_t j = 0; j < c->p->cnt && !other; j++) {
			const struct linz_op *w = &c->p->ops[j];
			size_t m;
			const char *s = op_text(v,
			    w->f == LINZ_CAS ? w->new_value : w->value, &m);

			other = w->f != LINZ_READ && memmem(s, m, q, n) != NULL;
		}
		if (other)
			continue;
		c->r->anomaly = LINZ_FAILED_READ;
		return op_say(c->h, o->src, b) == -1 ||
		    buf_put_str(b, " saw ") == -1 ||
		    op_print(v, f->arg, 60, b) == -1 ||
		    buf_printf(b, FAILED, f->call_line) == -1 ? -1 : 1;
	}
	return 0;
}

/* Texts that are only appended to, as two reads saw them. */
int
classify_text(struct classify *c)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < c->cnt; i++)
		if (c->w[i].f == LINZ_READ)
			rc = text_of_failed(c, &c->w[i]);
	for (size_t i = 0; rc == 0 && i < c->cnt; i++)
		if (c->w[i].f == LINZ_READ)
			rc = text_from_nowhere(c, &c->w[i]);
	if (rc != 0)
		return rc;
	for (size_t i = 0; i < c->p->cnt; i++)
		if (c->p->ops[i].f == LINZ_WRITE || c->p->ops[i].f == LINZ_CAS)
			return 0;
	for (size_t i = 0; i < c->cnt; i++)
		for (size_t j = 0; j < c->cnt; j++) {
			const struct linz_op *a = &c->w[i], *b = &c->w[j];
			bool shorter;

			if (a->f != LINZ_READ || b->f != LINZ_READ ||
			    a->value == b->value || a->key != b->key ||
			    begins(c->p->v, b->value, a->value))
				continue;
			shorter = begins(c->p->v, a->value, b->value);
			if (shorter && !before(a, b))
				continue;
			c->r->anomaly = shorter ? LINZ_STALE_READ :
			    LINZ_DIVERGED;
			if (say(c, a, shorter ? " ended before the next began" :
			    "") == -1 || say(c, b, shorter ?
			    " saw less of the text" : " cannot both have been "
			    "seen, in either order") == -1)
				return -1;
			return 1;
		}
	return 0;
}
