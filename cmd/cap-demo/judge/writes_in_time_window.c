/*
 * writes_in_time_window: summarize the writes that fall into each of many
 * windows of time.
 *
 * Writes are added in the order of second_ns, and a window is evaluated as soon
 * as all writes below its upper bound are in.  A Fenwick tree, indexed by
 * descending first_ns, then sums up those above its lower bound.
 */

#include "writes_in_time_window.h"

#include <stdlib.h>

static int
compare_descending(const void *x, const void *y)
{
	int64_t a = *(const int64_t *)x, b = *(const int64_t *)y;

	return a > b ? -1 : a < b;
}

static int
compare_writes_by_second_ns(const void *x, const void *y)
{
	const struct window_write *a = x, *b = y;

	return a->second_ns < b->second_ns ? -1 : a->second_ns > b->second_ns;
}

static int
compare_upper_bounds(const void *x, const void *y)
{
	const struct window *a = x, *b = y;

	return a->below < b->below ? -1 : a->below > b->below;
}

/* Count the times that are greater than bound, in a descending array. */
static size_t
count_times_above(const int64_t *times, size_t cnt, int64_t bound)
{
	size_t lo = 0;

	while (lo < cnt) {
		size_t mid = lo + (cnt - lo) / 2;

		if (times[mid] > bound)
			lo = mid + 1;
		else
			cnt = mid;
	}
	return lo;
}

static void
merge_write_summaries(struct window *sum, const struct window *part)
{
	sum->cnt += part->cnt;
	if (part->earliest_ns < sum->earliest_ns)
		sum->earliest_ns = part->earliest_ns;
	if (stamp_cmp(&part->newest, &sum->newest) > 0)
		sum->newest = part->newest;
}

int
window_summarize_writes(struct window_write *writes, size_t writes_cnt,
    struct window *windows, size_t windows_cnt)
{
	int64_t *times = calloc(writes_cnt + 1, sizeof(*times));
	struct window *tree = calloc(writes_cnt + 1, sizeof(*tree));
	size_t added_cnt = 0;

	if (times == NULL || tree == NULL) {
		free(times);
		free(tree);
		return -1;
	}
	for (size_t i = 0; i < writes_cnt; i++) {
		times[i] = writes[i].first_ns;
		tree[i + 1].earliest_ns = INT64_MAX;
	}
	qsort(times, writes_cnt, sizeof(*times), compare_descending);
	qsort(writes, writes_cnt, sizeof(*writes), compare_writes_by_second_ns);
	qsort(windows, windows_cnt, sizeof(*windows), compare_upper_bounds);
	for (size_t i = 0; i < windows_cnt; i++) {
		struct window *window = &windows[i];

		for (; added_cnt < writes_cnt &&
		    writes[added_cnt].second_ns < window->below;
		    added_cnt++) {
			struct window one = { .cnt = 1,
			    .earliest_ns = writes[added_cnt].second_ns,
			    .newest = writes[added_cnt].stamp };

			for (size_t at = count_times_above(times, writes_cnt,
			    writes[added_cnt].first_ns) + 1;
			    at <= writes_cnt; at += at & -at)
				merge_write_summaries(&tree[at], &one);
		}
		window->cnt = 0;
		window->earliest_ns = INT64_MAX;
		window->newest = (struct stamp){ 0 };
		for (size_t at =
		    count_times_above(times, writes_cnt, window->above);
		    at > 0; at &= at - 1)
			merge_write_summaries(window, &tree[at]);
	}
	free(times);
	free(tree);
	return 0;
}
