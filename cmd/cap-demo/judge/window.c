/*
 * window: see window.h.
 *
 * Writes are added in the order of b, and a window is answered as soon as all
 * writes below its bound are in.  A Fenwick tree sums up the writes with the
 * greatest a.
 */

#include "window.h"

#include <stdlib.h>

static int
by_a(const void *x, const void *y)	/* the greatest first */
{
	int64_t a = *(const int64_t *)x, b = *(const int64_t *)y;

	return a > b ? -1 : a < b;
}

static int
by_b(const void *x, const void *y)
{
	const struct window_write *a = x, *b = y;

	return a->b < b->b ? -1 : a->b > b->b;
}

static int
by_below(const void *x, const void *y)
{
	const struct window *a = x, *b = y;

	return a->below < b->below ? -1 : a->below > b->below;
}

/* How many of these are above bound. */
static size_t
above(const int64_t *a, size_t cnt, int64_t bound)
{
	size_t lo = 0;

	while (lo < cnt) {
		size_t mid = lo + (cnt - lo) / 2;

		if (a[mid] > bound)
			lo = mid + 1;
		else
			cnt = mid;
	}
	return lo;
}

static void
join(struct window *sum, const struct window *part)
{
	sum->cnt += part->cnt;
	if (part->least < sum->least)
		sum->least = part->least;
	if (stamp_cmp(&part->newest, &sum->newest) > 0)
		sum->newest = part->newest;
}

int
window_answer(struct window_write *writes, size_t writes_cnt,
    struct window *windows, size_t windows_cnt)
{
	int64_t *a = calloc(writes_cnt + 1, sizeof(*a));
	struct window *tree = calloc(writes_cnt + 1, sizeof(*tree));
	size_t in = 0;

	if (a == NULL || tree == NULL) {
		free(a);
		free(tree);
		return -1;
	}
	for (size_t i = 0; i < writes_cnt; i++) {
		a[i] = writes[i].a;
		tree[i + 1].least = INT64_MAX;
	}
	qsort(a, writes_cnt, sizeof(*a), by_a);
	qsort(writes, writes_cnt, sizeof(*writes), by_b);
	qsort(windows, windows_cnt, sizeof(*windows), by_below);
	for (size_t i = 0; i < windows_cnt; i++) {
		struct window *w = &windows[i];

		for (; in < writes_cnt && writes[in].b < w->below; in++) {
			struct window one = { .cnt = 1, .least = writes[in].b,
			    .newest = writes[in].stamp };

			for (size_t at = above(a, writes_cnt, writes[in].a) + 1;
			    at <= writes_cnt; at += at & -at)
				join(&tree[at], &one);
		}
		w->cnt = 0;
		w->least = INT64_MAX;
		w->newest = (struct stamp){ 0 };
		for (size_t at = above(a, writes_cnt, w->above); at > 0;
		    at &= at - 1)
			join(w, &tree[at]);
	}
	free(a);
	free(tree);
	return 0;
}
