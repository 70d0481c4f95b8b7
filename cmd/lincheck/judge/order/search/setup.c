/*
 * setup: build the tables of a search: operations by call and by return, the
 * order within each process, and groups of optional operations with the same
 * effect.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

#define PREFIX_MAX	(1U << 20)	/* bytes of a text */

static int
by_class(const void *a, const void *b)
{
	const struct search_class *x = a, *y = b;

	if (x->key != y->key)
		return x->key < y->key ? -1 : 1;
	if (x->f != y->f)
		return x->f < y->f ? -1 : 1;
	if (x->post != y->post)
		return x->post < y->post ? -1 : 1;
	if (x->pre != y->pre)
		return x->pre < y->pre ? -1 : 1;
	return x->at < y->at ? -1 : x->at > y->at;
}

/* What it does, without which operation it is; at holds that one. */
static struct search_class
class_of_op(const struct search *s, uint32_t op)
{
	const struct linz_op *o = &s->p->ops[op];
	struct search_class c = { .key = o->key - s->p->key0, .f = o->f,
	    .post = o->operand1, .at = op };

	switch (o->f) {
	case LINZ_WRITE:
	case LINZ_CAS:
		if (s->m.kind == KIND_REG)
			c.f = 0;
		c.post = o->f == LINZ_CAS ? o->new_value : o->value;
		c.pre = o->f == LINZ_CAS ? o->expected : NONE;
		break;
	case LINZ_DEQUEUE:
		c.post = 0;
		break;
	case LINZ_TXN:
		c.post = op;		/* each is its own class */
		break;
	case LINZ_COUNT:
		c.pre = o->number_high;
		break;
	default:
		break;
	}
	return c;
}

/* ops are by call, so members of a class are too. */
static int
init_classes(struct search *s)
{
	uint32_t cnt = 0, out = 0;
	const struct linz_prob *p = s->p;

	s->classes = calloc(p->cnt - s->n + 1, sizeof(*s->classes));
	s->members = calloc(p->cnt - s->n + 1, sizeof(*s->members));
	s->class_of = calloc(p->cnt + 1, sizeof(*s->class_of));
	if (s->classes == NULL || s->members == NULL || s->class_of == NULL)
		return -1;
	for (uint32_t i = 0; i < p->cnt; i++)
		if (p->ops[i].optional)
			s->classes[cnt++] = class_of_op(s, i);
	qsort(s->classes, cnt, sizeof(*s->classes), by_class);
	for (uint32_t i = 0; i < cnt; i++) {
		struct search_class c = s->classes[i];
		struct search_class *last = &s->classes[out == 0 ? 0 : out - 1];

		s->members[i] = c.at;
		if (out > 0 && last->key == c.key && last->f == c.f &&
		    last->post == c.post && last->pre == c.pre) {
			last->cnt++;
		} else {
			s->classes[out] = c;
			s->classes[out].at = i;
			s->classes[out].cnt = 1;
			out++;
		}
		s->class_of[s->members[i]] = out - 1;
	}
	s->classes_cnt = out;
	return 0;
}

/* A time and an index; what was there before the history has a time below 0. */
static int
by_ret(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	if (x[0] != y[0])
		return x[0] < y[0] ? -1 : 1;
	return x[1] < y[1] ? -1 : x[1] > y[1];
}

static int
init_order(struct search *s)
{
	const struct linz_prob *p = s->p;
	int64_t (*sort)[2] = calloc(s->n + 1, sizeof(*sort));
	uint32_t cnt = 0;

	s->byret = calloc(s->n + 1, sizeof(*s->byret));
	s->rank = calloc(p->cnt + 1, sizeof(*s->rank));
	if (sort == NULL || s->byret == NULL || s->rank == NULL) {
		free(sort);
		return -1;
	}
	for (uint32_t i = 0; i < p->cnt; i++) {
		if (p->ops[i].optional)
			continue;
		sort[cnt][0] = p->ops[i].ret;
		sort[cnt++][1] = i;
	}
	qsort(sort, cnt, sizeof(*sort), by_ret);
	for (uint32_t i = 0; i < cnt; i++) {
		s->byret[i] = (uint32_t)sort[i][1];
		s->rank[s->byret[i]] = i;
	}
	free(sort);
	return 0;
}

static void
begin_list(struct search *s)
{
	s->next[s->lists_end] = s->prev[s->lists_end] = s->lists_end;
	s->lists_end++;
}

/* The ops of one key are by call, those of a process by their place in the
 * history. */
static int
init_lists(struct search *s)
{
	const struct linz_prob *p = s->p;
	int64_t (*sort)[2] = calloc(p->cnt + 1, sizeof(*sort));

	s->next = calloc(2 * p->cnt + 1, sizeof(*s->next));
	s->prev = calloc(2 * p->cnt + 1, sizeof(*s->prev));
	s->list_of = calloc(p->cnt + 1, sizeof(*s->list_of));
	if (sort == NULL || s->next == NULL || s->prev == NULL ||
	    s->list_of == NULL) {
		free(sort);
		return -1;
	}
	for (uint32_t i = 0; i < p->cnt; i++) {
		sort[i][0] = (int64_t)((uint64_t)p->ops[i].proc << 32 |
		    p->ops[i].src);
		sort[i][1] = i;
	}
	if (s->level == LINZ_SEQUENTIAL)
		qsort(sort, p->cnt, sizeof(*sort), by_ret);
	s->lists_end = (uint32_t)p->cnt;
	begin_list(s);
	for (size_t j = 0; j < p->cnt; j++) {
		uint32_t i = (uint32_t)sort[j][1], list;

		if (s->level == LINZ_SEQUENTIAL && j > 0 && p->ops[i].proc !=
		    p->ops[sort[j - 1][1]].proc)
			begin_list(s);
		list = s->list_of[i] = s->lists_end - 1;
		if (p->ops[i].optional)
			continue;
		s->next[i] = list;
		s->prev[i] = s->prev[list];
		s->next[s->prev[i]] = s->prev[list] = i;
	}
	free(sort);
	return 0;
}

static int
prefixes(struct search *s, struct search_longest *l)
{
	struct digest d = { { 0, 0 }, 0 }, one;
	size_t len;
	const char *p = op_text(s->p->v, s->p->ops[l->op].value, &len);

	if (len > PREFIX_MAX)
		return 0;
	l->prefix = calloc(len + 1, sizeof(*l->prefix));
	if (l->prefix == NULL)
		return -1;
	s->size += (len + 1) * sizeof(*l->prefix);
	for (size_t i = 0; i <= len; i++) {
		l->prefix[i] = d;
		if (i == len)
			break;
		one = digest_text(p + i, 1);
		d = digest_concat(d, one);
	}
	return 0;
}

static int
init_longest(struct search *s)
{
	const struct linz_prob *p = s->p;

	s->longest = calloc(p->keys + 1, sizeof(*s->longest));
	if (s->longest == NULL)
		return -1;
	for (uint32_t k = 0; k < p->keys; k++)
		s->longest[k].op = NONE;
	for (uint32_t i = 0; i < p->cnt; i++) {
		const struct linz_op *o = &p->ops[i];
		struct search_longest *l = &s->longest[o->key - p->key0];

		if (search_is_reset(o))
			l->resets++;
		if ((o->f != LINZ_READ && o->f != LINZ_LOG_READ) ||
		    (o->f == LINZ_LOG_READ && o->start_offset > 0))
			continue;
		if (l->op == NONE || s->m.digests[2 * (size_t)i].len >
		    s->m.digests[2 * (size_t)l->op].len)
			l->op = i;
	}
	for (uint32_t k = 0; k < p->keys && s->m.kind == KIND_STR; k++)
		if (s->longest[k].op != NONE &&
		    prefixes(s, &s->longest[k]) == -1)
			return -1;
	return 0;
}

int
search_init(struct search *s)
{
	const struct linz_prob *p = s->p;

	if (linz_machine_init(&s->m, p) == -1)
		return -1;
	for (uint32_t i = 0; i < p->cnt; i++) {
		s->n += !p->ops[i].optional;
		s->drains |= !p->ops[i].optional && linz_before(p, i) != NONE;
	}
	s->left = s->n;
	s->size = p->cnt * 40;
	s->done = calloc(p->cnt + 1, 1);
	s->cand = calloc(s->n + 1, sizeof(*s->cand));
	s->chain_ops = calloc(SEARCH_CHAIN_MAX, sizeof(*s->chain_ops));
	if (s->done == NULL || s->cand == NULL || s->chain_ops == NULL ||
	    init_order(s) == -1 || init_lists(s) == -1 ||
	    init_classes(s) == -1)
		return -1;
	if ((s->m.kind == KIND_STR || s->m.kind == KIND_LOG) &&
	    init_longest(s) == -1)
		return -1;
	return 0;
}

void
search_release(struct search *s)
{
	if (s->longest != NULL)
		for (uint32_t k = 0; k < s->p->keys; k++)
			free(s->longest[k].prefix);
	free(s->longest);
	linz_machine_release(&s->m);
	free(s->done);
	free(s->next);
	free(s->prev);
	free(s->byret);
	free(s->rank);
	free(s->list_of);
	free(s->classes);
	free(s->members);
	free(s->class_of);
	free(s->trail);
	free(s->frames);
	free(s->arena);
	free(s->cand);
	free(s->chain_ops);
	free(s->used);
	free(s->pool);
	free(s->seen);
}
