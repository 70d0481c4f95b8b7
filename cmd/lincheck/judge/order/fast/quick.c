/*
 * quick: refute a history in which somebody read a value that nobody had
 * written yet.
 *
 * This looks at each operation alone.  A search would find the same violation,
 * but only after trying all orders of the operations before it.
 */

#include <stdlib.h>

#include "fast.h"

struct quick {
	const struct linz_prob *p;
	enum linz_level level;
	struct linz_sources sources;
	uint32_t late;			/* op that wrote it too late */
};

/* Can o have seen this? */
static bool
possible(struct quick *q, const struct linz_op *o, uint32_t key,
    uint32_t value)
{
	const struct linz_source *s = linz_source(&q->sources, key, value);

	q->late = s == NULL ? UINT32_MAX : s->op;
	return s != NULL && (q->level == LINZ_SEQUENTIAL || s->call <= o->ret);
}

static bool
check(struct quick *q, const struct linz_op *o)
{
	const struct linz_part *part;
	const uint32_t *items;
	size_t cnt;

	switch (o->f) {
	case LINZ_READ:
	case LINZ_CAS:
		return o->expected == q->p->init ||
		    possible(q, o, o->key, o->expected);
	case LINZ_DEQUEUE:
		return o->item == OP_NIL || possible(q, o, o->key, o->item);
	case LINZ_SET_READ:
	case LINZ_LOG_READ:
		items = op_items(q->p->v, o->list, &cnt);
		for (size_t i = 0; i < cnt; i++)
			if (!possible(q, o, o->key, items[i]))
				return false;
		return true;
	case LINZ_TXN:
		for (uint32_t i = 0; i < o->parts_cnt; i++) {
			part = linz_part(q->p, o, i);
			if (!part->write && part->value != q->p->init &&
			    !possible(q, o, part->key, part->value))
				return false;
		}
		return true;
	default:
		return true;
	}
}

int
linz_quick(const struct linz_prob *p, enum linz_level level,
    struct linz_out *o)
{
	struct quick q = { .p = p, .level = level };
	int rc;

	for (size_t i = 0; i < p->cnt; i++)
		if (p->ops[i].f == LINZ_APPEND)
			return 0;	/* texts are made of many */
	rc = linz_sources_of(&q.sources, p);
	for (uint32_t i = 0; rc == 0 && i < p->cnt; i++) {
		if (p->ops[i].optional || check(&q, &p->ops[i]))
			continue;
		o->verdict = LINZ_NO;
		o->seed = calloc(2, sizeof(*o->seed));
		if (o->seed == NULL) {
			rc = -1;
			break;
		}
		o->seed[o->seed_cnt++] = i;
		if (q.late != UINT32_MAX)
			o->seed[o->seed_cnt++] = q.late;
		rc = 1;
	}
	linz_sources_release(&q.sources);
	return rc;
}
