/* drain: give each dequeue of a drain a time of its own. */

#include <stdlib.h>

#include "bind.h"

static int
by_time(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return x < y ? -1 : x > y;
}

/* The times at which operations begin and end, sorted, each once. */
static size_t
moments(const struct linz_bound *b, int64_t *t)
{
	size_t cnt = 0, out = 0;

	for (size_t i = 0; i < b->cnt; i++) {
		t[cnt++] = b->ops[i].call;
		t[cnt++] = b->ops[i].ret;
	}
	qsort(t, cnt, sizeof(*t), by_time);
	for (size_t i = 0; i < cnt; i++)
		if (out == 0 || t[i] != t[out - 1])
			t[out++] = t[i];
	return out;
}

static size_t
rank(const int64_t *t, size_t cnt, int64_t when)
{
	const int64_t *p = bsearch(&when, t, cnt, sizeof(*t), by_time);

	return (size_t)(p - t);
}

/*
 * The dequeues of a drain come one after the other.  Where nothing else begins
 * or ends while it runs, each gets a time of its own; elsewhere only the search
 * keeps them in order.  All times become numbers far enough apart for that.
 */
int
linz_spread_drains(struct linz_bound *b)
{
	int64_t *t = calloc(2 * b->cnt + 1, sizeof(*t));
	uint32_t *uses = calloc(2 * b->cnt + 1, sizeof(*uses));
	size_t wide = 2 * b->drain_most + 4, cnt, from, to, next;

	if (t == NULL || uses == NULL) {
		free(t);
		free(uses);
		return -1;
	}
	cnt = moments(b, t);
	for (size_t i = 0; i < b->cnt; i++)
		if (i == 0 || b->ops[i].src != b->ops[i - 1].src) {
			uses[rank(t, cnt, b->ops[i].call)]++;
			uses[rank(t, cnt, b->ops[i].ret)]++;
		}
	for (size_t i = 0; i < b->cnt; i = next) {
		bool alone;

		from = rank(t, cnt, b->ops[i].call);
		to = rank(t, cnt, b->ops[i].ret);
		alone = to - from <= 1 && uses[from] + uses[to] ==
		    (from == to ? 4 : 2);
		for (next = i; next < b->cnt && b->ops[next].src ==
		    b->ops[i].src; next++) {
			struct linz_op *o = &b->ops[next];
			size_t nth = alone ? 2 * (next - i) : 0;

			o->call = (int64_t)(from * wide + nth);
			if (o->ret != OP_NEVER)
				o->ret = (int64_t)(alone ? from * wide + nth +
				    1 : to * wide);
		}
	}
	free(t);
	free(uses);
	return 0;
}
