/* writer_index: find the first operation that wrote a value. */

#include <stdlib.h>

#include "problem.h"
#include "lib/base/array.h"

static int
compare_writers(const void *a, const void *b)
{
	const struct linz_writer *x = a, *y = b;

	if (x->key_and_value != y->key_and_value)
		return x->key_and_value < y->key_and_value ? -1 : 1;
	return x->call < y->call ? -1 : x->call > y->call;
}

int
linz_writers_add(struct linz_writers *writers, uint32_t key, uint32_t value,
    int64_t call, uint32_t op)
{
	if (array_room(&writers->list, writers->cnt, &writers->cap,
	    sizeof(*writers->list)) == -1)
		return -1;
	writers->list[writers->cnt++] =
	    (struct linz_writer){ (uint64_t)key << 32 | value, call, op };
	return 0;
}

void
linz_writers_sort(struct linz_writers *writers)
{
	if (writers->cnt > 0)
		qsort(writers->list, writers->cnt, sizeof(*writers->list),
		    compare_writers);
}

int
linz_writers_collect(struct linz_writers *writers,
    const struct linz_problem *problem)
{
	uint32_t value;

	for (uint32_t i = 0; i < problem->cnt; i++) {
		const struct linz_op *op = &problem->ops[i];

		if (linz_get_written_value(op, &value) &&
		    linz_writers_add(writers, op->key, value, op->call,
		    i) == -1)
			return -1;
		for (uint32_t j = 0; op->f == LINZ_TXN && j < op->parts_cnt;
		    j++) {
			const struct linz_part *part =
			    linz_get_txn_part(problem, op, j);

			if (part->write && linz_writers_add(writers, part->key,
			    part->value, op->call, i) == -1)
				return -1;
		}
	}
	linz_writers_sort(writers);
	return 0;
}

const struct linz_writer *
linz_find_first_writer(const struct linz_writers *writers, uint32_t key,
    uint32_t value)
{
	struct linz_writer want =
	    { .key_and_value = (uint64_t)key << 32 | value, .call = INT64_MIN };
	size_t lo = 0, hi = writers->cnt;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (compare_writers(&writers->list[mid], &want) < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo < writers->cnt &&
	    writers->list[lo].key_and_value == want.key_and_value ?
	    &writers->list[lo] : NULL;
}

void
linz_writers_release(struct linz_writers *writers)
{
	free(writers->list);
	*writers = (struct linz_writers){ 0 };
}
