/*
 * drop_unobserved: drop optional operations that nobody can have noticed.
 *
 * If there is an order with such an operation, there is also one without it:
 * in a register another write covered it, and nobody read it from the set, log
 * or queue.
 */

#include <stdlib.h>

#include "search.h"
#include "lib/base/array.h"

/*
 * ANY_VALUE marks a key whose results depend on operations that they do not
 * name.  A sum depends on every add, a log offset on every earlier append, a
 * dequeue on the other dequeues, and a read of a set on the removes.
 */
#define ANY_VALUE	UINT32_MAX

struct observations {
	/*
	 * Each entry has a key in its upper 32 bits, and a value in the lower.
	 */
	uint64_t *pairs;
	size_t cnt, cap;
};

static int
add_observation(struct observations *observed, uint32_t key, uint32_t value)
{
	if (array_room(&observed->pairs, observed->cnt, &observed->cap,
	    sizeof(*observed->pairs)) == -1)
		return -1;
	observed->pairs[observed->cnt++] = (uint64_t)key << 32 | value;
	return 0;
}

static int
compare_pairs(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return x < y ? -1 : x > y;
}

static bool
was_observed(const struct observations *observed, uint32_t key, uint32_t value)
{
	uint64_t want = (uint64_t)key << 32 | value;

	return observed->cnt > 0 && bsearch(&want, observed->pairs,
	    observed->cnt, sizeof(want), compare_pairs) != NULL;
}

/* Record the values that this operation observed. */
static int
collect_observations(const struct linz_problem *problem,
    const struct linz_op *op, struct observations *observed)
{
	const struct linz_part *part;
	const uint32_t *items;
	size_t cnt;

	switch (op->f) {
	case LINZ_READ:
	case LINZ_CAS:
		return add_observation(observed, op->key, op->expected);
	case LINZ_DEQUEUE:
		if (op->optional)
			return 0;
		return add_observation(observed, op->key, ANY_VALUE) == -1 ?
		    -1 : add_observation(observed, op->key, op->item);
	case LINZ_COUNT_READ:
		return add_observation(observed, op->key, ANY_VALUE);
	case LINZ_LOG_APPEND:
		return op->offset_plus_one > 0 ?
		    add_observation(observed, op->key, ANY_VALUE) : 0;
	case LINZ_SET_READ:
	case LINZ_LOG_READ:
		items = op_items(problem->values, op->list, &cnt);
		for (size_t i = 0; i < cnt; i++)
			if (add_observation(observed, op->key, items[i]) == -1)
				return -1;
		return op->f == LINZ_LOG_READ && op->start_offset == 0 ?
		    0 : add_observation(observed, op->key, ANY_VALUE);
	case LINZ_TXN:
		for (uint32_t i = 0; i < op->parts_cnt; i++) {
			part = linz_get_txn_part(problem, op, i);
			if (!part->write && add_observation(observed, part->key,
			    part->value) == -1)
				return -1;
		}
		return 0;
	default:
		return 0;
	}
}

/* Return true if an observation may depend on this optional operation. */
static bool
may_have_been_observed(const struct linz_problem *problem,
    const struct observations *observed, const struct linz_op *op)
{
	const struct linz_part *part;

	switch (op->f) {
	case LINZ_CAS:
		return was_observed(observed, op->key, op->new_value);
	case LINZ_DEQUEUE:
	case LINZ_REMOVE:
	case LINZ_COUNT:
		return was_observed(observed, op->key, ANY_VALUE);
	case LINZ_LOG_APPEND:
		return was_observed(observed, op->key, ANY_VALUE) ||
		    was_observed(observed, op->key, op->item);
	case LINZ_TXN:
		for (uint32_t i = 0; i < op->parts_cnt; i++) {
			part = linz_get_txn_part(problem, op, i);
			if (part->write &&
			    was_observed(observed, part->key, part->value))
				return true;
		}
		return false;
	default:
		return was_observed(observed, op->key, op->operand1);
	}
}

bool
linz_has_text_appends(const struct linz_problem *problem)
{
	for (size_t i = 0; i < problem->cnt; i++)
		if (problem->ops[i].f == LINZ_APPEND)
			return true;
	return false;
}

int
linz_drop_unobserved(const struct linz_problem *problem, struct linz_op *ops,
    size_t *cnt)
{
	struct observations observed = { 0 };
	bool *keep, changed = true;
	size_t left = 0;
	int rc = 0;

	/* An appended text may be part of any value that was read. */
	if (linz_has_text_appends(problem))
		return 0;
	keep = calloc(*cnt + 1, sizeof(*keep));
	if (keep == NULL)
		return -1;
	for (size_t i = 0; i < *cnt; i++)
		keep[i] = !ops[i].optional;
	/* An operation that is kept may have observed further optional ones. */
	while (rc == 0 && changed) {
		observed.cnt = 0;
		for (size_t i = 0; rc == 0 && i < *cnt; i++)
			if (keep[i])
				rc = collect_observations(problem, &ops[i],
				    &observed);
		if (observed.cnt > 0)
			qsort(observed.pairs, observed.cnt,
			    sizeof(*observed.pairs), compare_pairs);
		changed = false;
		for (size_t i = 0; rc == 0 && i < *cnt; i++)
			if (!keep[i] &&
			    may_have_been_observed(problem, &observed, &ops[i]))
				keep[i] = changed = true;
	}
	for (size_t i = 0; rc == 0 && i < *cnt; i++)
		if (keep[i])
			ops[left++] = ops[i];
	if (rc == 0)
		*cnt = left;
	free(keep);
	free(observed.pairs);
	return rc;
}
