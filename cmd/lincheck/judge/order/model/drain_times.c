/* drain_times: give each dequeue of a drain a time of its own. */

#include <stdlib.h>

#include "bind_ops_to_model.h"

static int
compare_times(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return x < y ? -1 : x > y;
}

/* Store the distinct call and return times, sorted, and return their number. */
static size_t
collect_distinct_times(const struct linz_bound *bound, int64_t *times)
{
	size_t cnt = 0, out = 0;

	for (size_t i = 0; i < bound->cnt; i++) {
		times[cnt++] = bound->ops[i].call;
		times[cnt++] = bound->ops[i].ret;
	}
	qsort(times, cnt, sizeof(*times), compare_times);
	for (size_t i = 0; i < cnt; i++)
		if (out == 0 || times[i] != times[out - 1])
			times[out++] = times[i];
	return out;
}

static size_t
find_time_index(const int64_t *times, size_t cnt, int64_t when)
{
	const int64_t *found =
	    bsearch(&when, times, cnt, sizeof(*times), compare_times);

	return (size_t)(found - times);
}

/*
 * The dequeues of a drain happen one after the other.  If nothing else begins
 * or ends during the drain, each dequeue gets its own interval; otherwise the
 * search must keep them in order.  All times are renumbered to make room.
 */
int
linz_assign_drain_times(struct linz_bound *bound)
{
	int64_t *times = calloc(2 * bound->cnt + 1, sizeof(*times));
	uint32_t *uses = calloc(2 * bound->cnt + 1, sizeof(*uses));
	size_t spacing = 2 * bound->longest_drain + 4, cnt, from, to, next;

	if (times == NULL || uses == NULL) {
		free(times);
		free(uses);
		return -1;
	}
	cnt = collect_distinct_times(bound, times);
	for (size_t i = 0; i < bound->cnt; i++)
		if (i == 0 ||
		    bound->ops[i].history_op != bound->ops[i - 1].history_op) {
			uses[find_time_index(times, cnt, bound->ops[i].call)]++;
			uses[find_time_index(times, cnt, bound->ops[i].ret)]++;
		}
	for (size_t i = 0; i < bound->cnt; i = next) {
		bool alone;

		from = find_time_index(times, cnt, bound->ops[i].call);
		to = find_time_index(times, cnt, bound->ops[i].ret);
		alone = to - from <= 1 &&
		    uses[from] + uses[to] == (from == to ? 4 : 2);
		for (next = i; next < bound->cnt &&
		    bound->ops[next].history_op == bound->ops[i].history_op;
		    next++) {
			struct linz_op *op = &bound->ops[next];
			size_t shift = alone ? 2 * (next - i) : 0;

			op->call = (int64_t)(from * spacing + shift);
			if (op->ret != OP_NEVER)
				op->ret = (int64_t)(alone ?
				    from * spacing + shift + 1 : to * spacing);
		}
	}
	free(times);
	free(uses);
	return 0;
}
