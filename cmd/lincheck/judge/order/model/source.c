/* source: find the first operation that wrote a value. */

#include <stdlib.h>

#include "problem.h"
#include "lib/base/array.h"

static int
by_what(const void *a, const void *b)
{
	const struct linz_source *x = a, *y = b;

	if (x->what != y->what)
		return x->what < y->what ? -1 : 1;
	return x->call < y->call ? -1 : x->call > y->call;
}

int
linz_source_add(struct linz_sources *t, uint32_t key, uint32_t value,
    int64_t call, uint32_t op)
{
	if (array_room(&t->s, t->cnt, &t->cap, sizeof(*t->s)) == -1)
		return -1;
	t->s[t->cnt++] = (struct linz_source){ (uint64_t)key << 32 | value,
	    call, op };
	return 0;
}

void
linz_sources_sort(struct linz_sources *t)
{
	if (t->cnt > 0)
		qsort(t->s, t->cnt, sizeof(*t->s), by_what);
}

int
linz_sources_of(struct linz_sources *t, const struct linz_prob *p)
{
	uint32_t value;

	for (uint32_t i = 0; i < p->cnt; i++) {
		const struct linz_op *o = &p->ops[i];

		if (linz_leaves(o, &value) &&
		    linz_source_add(t, o->key, value, o->call, i) == -1)
			return -1;
		for (uint32_t j = 0; o->f == LINZ_TXN && j < o->parts_cnt;
		    j++) {
			const struct linz_part *part = linz_part(p, o, j);

			if (part->write && linz_source_add(t, part->key,
			    part->value, o->call, i) == -1)
				return -1;
		}
	}
	linz_sources_sort(t);
	return 0;
}

const struct linz_source *
linz_source(const struct linz_sources *t, uint32_t key, uint32_t value)
{
	struct linz_source want = { .what = (uint64_t)key << 32 | value,
	    .call = INT64_MIN };
	size_t lo = 0, hi = t->cnt;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (by_what(&t->s[mid], &want) < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo < t->cnt && t->s[lo].what == want.what ? &t->s[lo] : NULL;
}

void
linz_sources_release(struct linz_sources *t)
{
	free(t->s);
	*t = (struct linz_sources){ 0 };
}
