/*
 * log_and_set: judge logs of distinct items and sets that only grow, in O(n log
 * n) plus the length of all reads.
 *
 * The reads show the order.  Each read of a log must be a prefix of the
 * longest, and each read of a set must contain the next smaller one.  So the
 * contents have numbered versions, and each operation belongs in a slot: the
 * reads of one version, or the adds that lead to it.  Adds that no read shows
 * come last.
 *
 * An order exists exactly if no operation returned before one of an earlier
 * slot was called.  A repeated add of an element only has to come after the
 * reads that lack the element.
 */

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "fast.h"

#define NONE		UINT32_MAX

/* An element is a value that was added to the set or appended to the log. */
struct element {
	uint32_t value;
	uint32_t add;		/* The earliest operation that adds it. */
	/*
	 * The first version that contains the element, or 0 if no read has it.
	 */
	uint32_t version;
	/* The last read that contained the element, counted from 1. */
	uint32_t last_read;
};

struct placed_op {
	uint64_t slot;
	int64_t call;
	uint32_t op;
};

struct slots {
	const struct linz_problem *problem;
	struct linz_outcome *outcome;
	struct element *elements;
	size_t elements_cnt;
	/* A hash table from a value to the index of its element plus 1. */
	uint32_t *table;
	size_t mask;
	uint32_t *reads;		/* The reads, sorted by their length. */
	size_t reads_cnt;
	/* The version that each read saw.  Version 0 is the empty list. */
	uint32_t *read_versions;
	uint32_t last_version;
	struct placed_op *placed;
	size_t placed_cnt;
};

static size_t
count_items_read(const struct linz_problem *problem, uint32_t op)
{
	size_t cnt;

	(void)op_items(problem->values, problem->ops[op].list, &cnt);
	return cnt;
}

static bool
is_read(const struct linz_op *op)
{
	return op->f == LINZ_LOG_READ || op->f == LINZ_SET_READ;
}

static struct element *
find_element(const struct slots *slots, uint32_t value, size_t *at)
{
	*at = (value * UINT64_C(0x9e3779b97f4a7c15) >> 20) & slots->mask;
	for (; slots->table[*at] != 0; *at = (*at + 1) & slots->mask)
		if (slots->elements[slots->table[*at] - 1].value == value)
			return &slots->elements[slots->table[*at] - 1];
	return NULL;
}

static int
report_violation(struct slots *slots, uint32_t proof_op)
{
	struct linz_outcome *outcome = slots->outcome;

	outcome->verdict = LINZ_NO;
	if (proof_op == NONE)
		return 1;
	outcome->proof = calloc(1, sizeof(*outcome->proof));
	if (outcome->proof == NULL)
		return -1;
	outcome->proof[outcome->proof_cnt++] = proof_op;
	return 1;
}

/*
 * Index the reads and the added items.  Return 1, or 0 if this method does not
 * apply: there is a remove, a log offset, or an item appended twice.
 */
static int
collect_reads_and_adds(struct slots *slots)
{
	const struct linz_problem *problem = slots->problem;
	size_t at;

	for (uint32_t i = 0; i < problem->cnt; i++) {
		const struct linz_op *op = &problem->ops[i];
		struct element *element;

		if (op->f == LINZ_REMOVE ||
		    (problem->model == LINZ_LOG && op->operand2 != 0))
			return 0;
		if (is_read(op)) {
			slots->reads[slots->reads_cnt++] = i;
			continue;
		}
		element = find_element(slots, op->item, &at);
		if (element != NULL) {
			if (problem->model == LINZ_LOG)
				return 0;
			/* Keep the add that was called first. */
			continue;
		}
		slots->elements[slots->elements_cnt++] =
		    (struct element){ op->item, i, 0, 0 };
		slots->table[at] = (uint32_t)slots->elements_cnt;
	}
	return 1;
}

static int
compare_length_and_index(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	if (x[0] != y[0])
		return x[0] < y[0] ? -1 : 1;
	return x[1] < y[1] ? -1 : x[1] > y[1];
}

static int
sort_reads_by_length(struct slots *slots)
{
	uint64_t (*pairs)[2] = calloc(slots->reads_cnt + 1, sizeof(*pairs));

	if (pairs == NULL)
		return -1;
	for (size_t i = 0; i < slots->reads_cnt; i++) {
		pairs[i][0] = count_items_read(slots->problem, slots->reads[i]);
		pairs[i][1] = slots->reads[i];
	}
	qsort(pairs, slots->reads_cnt, sizeof(*pairs),
	    compare_length_and_index);
	for (size_t i = 0; i < slots->reads_cnt; i++)
		slots->reads[i] = (uint32_t)pairs[i][1];
	free(pairs);
	return 0;
}

/*
 * Check that read i extends the next shorter read, and give it and its new
 * elements their versions.  Otherwise set the verdict to no.  Return 1, or -1
 * on error.
 */
static int
assign_read_version(struct slots *slots, size_t i, size_t *previous_len)
{
	const struct linz_problem *problem = slots->problem;
	size_t cnt, at, known_cnt = 0;
	const uint32_t *list =
	    op_items(problem->values, problem->ops[slots->reads[i]].list, &cnt);
	const uint32_t *previous = NULL;

	if (i > 0 && problem->model == LINZ_LOG)
		previous = op_items(problem->values,
		    problem->ops[slots->reads[i - 1]].list, &at);
	for (size_t j = 0; j < cnt; j++) {
		struct element *element = find_element(slots, list[j], &at);

		/* Nobody added the item, or the read has it twice. */
		if (element == NULL || element->last_read == i + 1)
			return report_violation(slots,
			    element == NULL ? slots->reads[i] : NONE);
		element->last_read = (uint32_t)i + 1;
		if (element->version != 0)
			known_cnt++;
		if (previous != NULL && j < *previous_len &&
		    previous[j] != list[j])
			return report_violation(slots, NONE);
	}
	if (known_cnt != *previous_len)
		return report_violation(slots, NONE);
	if (cnt > *previous_len)
		slots->last_version++;
	for (size_t j = 0; j < cnt && cnt > *previous_len; j++) {
		struct element *element = find_element(slots, list[j], &at);

		/* The loop above has found it. */
		assert(element != NULL);
		if (element->version == 0)
			/* In a log, each item makes a new version. */
			element->version = problem->model == LINZ_LOG ?
			    (uint32_t)j + 1 : slots->last_version;
	}
	*previous_len = cnt;
	slots->read_versions[i] = problem->model == LINZ_LOG ?
	    (uint32_t)cnt : slots->last_version;
	return 1;
}

static void
place_in_slot(struct slots *slots, uint64_t slot, uint32_t op)
{
	slots->placed[slots->placed_cnt++] =
	    (struct placed_op){ slot, slots->problem->ops[op].call, op };
}

static int
compare_by_slot(const void *a, const void *b)
{
	const struct placed_op *x = a, *y = b;

	if (x->slot != y->slot)
		return x->slot < y->slot ? -1 : 1;
	if (x->call != y->call)
		return x->call < y->call ? -1 : 1;
	return x->op < y->op ? -1 : x->op > y->op;
}

/* The reads of version v get slot 4v, and the adds that lead to it 4v - 2. */
static void
place_reads_and_first_adds(struct slots *slots)
{
	const struct linz_problem *problem = slots->problem;
	uint64_t end =
	    4 * ((uint64_t)slots->read_versions[slots->reads_cnt] + 1) - 2;

	for (size_t i = 0; i < slots->reads_cnt; i++)
		place_in_slot(slots, 4 * (uint64_t)slots->read_versions[i],
		    slots->reads[i]);
	for (size_t i = 0; i < slots->elements_cnt; i++) {
		const struct element *element = &slots->elements[i];

		if (element->version != 0)
			place_in_slot(slots, 4 * (uint64_t)element->version - 2,
			    element->add);
		else if (!problem->ops[element->add].optional)
			place_in_slot(slots, end, element->add);
	}
	qsort(slots->placed, slots->placed_cnt, sizeof(*slots->placed),
	    compare_by_slot);
}

/* No operation may return before one of an earlier slot was called. */
static int
check_real_time_order(struct slots *slots, int64_t *latest_calls)
{
	int64_t max = INT64_MIN, before = INT64_MIN;

	for (size_t i = 0; i < slots->placed_cnt; i++) {
		if (i > 0 && slots->placed[i].slot != slots->placed[i - 1].slot)
			before = max;
		if (slots->problem->ops[slots->placed[i].op].ret < before)
			return report_violation(slots, NONE);
		if (slots->placed[i].call > max)
			max = slots->placed[i].call;
		latest_calls[i] = max;
	}
	return 1;
}

/*
 * Put each repeated add into the first slot that has an operation called after
 * the add returned, or at the very end.
 */
static int
place_repeated_adds(struct slots *slots, const int64_t *latest_calls)
{
	const struct linz_problem *problem = slots->problem;
	size_t fixed = slots->placed_cnt, lo, hi, at;

	for (uint32_t i = 0; i < problem->cnt; i++) {
		const struct linz_op *op = &problem->ops[i];
		struct element *element;
		uint64_t least, slot;

		if (is_read(op) || op->optional)
			continue;
		element = find_element(slots, op->item, &at);
		assert(element != NULL);	/* Every add has an element. */
		if (element->add == i)
			continue;
		for (lo = 0, hi = fixed; lo < hi;) {
			size_t mid = lo + (hi - lo) / 2;

			if (latest_calls[mid] <= op->ret)
				lo = mid + 1;
			else
				hi = mid;
		}
		/* Sorting by call time then orders the add within its slot. */
		slot = lo == fixed ? UINT64_MAX : slots->placed[lo].slot;
		least = element->version != 0 ?
		    4 * (uint64_t)element->version - 2 : 4 *
		    ((uint64_t)slots->read_versions[slots->reads_cnt] + 1) - 2;
		if (slot < least)
			return report_violation(slots, NONE);
		place_in_slot(slots, slot, i);
	}
	qsort(slots->placed, slots->placed_cnt, sizeof(*slots->placed),
	    compare_by_slot);
	return 1;
}

static int
judge_by_version_order(struct slots *slots)
{
	size_t before = 0;
	int64_t *latest_calls;
	int rc = collect_reads_and_adds(slots);

	if (rc != 1)
		return rc;
	if (sort_reads_by_length(slots) == -1)
		return -1;
	for (size_t i = 0; i < slots->reads_cnt; i++) {
		rc = assign_read_version(slots, i, &before);
		if (rc == -1 || slots->outcome->verdict == LINZ_NO)
			return rc;
	}
	slots->read_versions[slots->reads_cnt] = slots->reads_cnt == 0 ?
	    0 : slots->read_versions[slots->reads_cnt - 1];
	place_reads_and_first_adds(slots);
	latest_calls = calloc(slots->placed_cnt + 1, sizeof(*latest_calls));
	if (latest_calls == NULL)
		return -1;
	rc = check_real_time_order(slots, latest_calls);
	if (rc == 1 && slots->outcome->verdict != LINZ_NO)
		rc = place_repeated_adds(slots, latest_calls);
	free(latest_calls);
	return rc;
}

int
linz_check_log_or_set(const struct linz_problem *problem,
    struct linz_outcome *outcome)
{
	struct slots slots = { .problem = problem, .outcome = outcome };
	int rc = -1;

	if ((problem->model != LINZ_LOG && problem->model != LINZ_SET) ||
	    problem->keys != 1)
		return 0;
	slots.mask = 4;
	while (slots.mask < problem->cnt * 2)
		slots.mask *= 2;
	slots.table = calloc(slots.mask, sizeof(*slots.table));
	slots.mask--;
	slots.elements = calloc(problem->cnt + 1, sizeof(*slots.elements));
	slots.reads = calloc(problem->cnt + 1, sizeof(*slots.reads));
	slots.read_versions =
	    calloc(problem->cnt + 1, sizeof(*slots.read_versions));
	slots.placed = calloc(problem->cnt + 1, sizeof(*slots.placed));
	if (slots.table != NULL && slots.elements != NULL &&
	    slots.reads != NULL && slots.read_versions != NULL &&
	    slots.placed != NULL)
		rc = judge_by_version_order(&slots);
	if (rc == 1 && outcome->verdict != LINZ_NO)
		outcome->verdict = LINZ_YES;
	if (rc == 1 && outcome->verdict == LINZ_YES && outcome->want_order) {
		outcome->order =
		    calloc(slots.placed_cnt + 1, sizeof(*outcome->order));
		if (outcome->order == NULL)
			rc = -1;
		else
			for (size_t i = 0; i < slots.placed_cnt; i++)
				outcome->order[outcome->order_cnt++] =
				    slots.placed[i].op;
	}
	free(slots.table);
	free(slots.elements);
	free(slots.reads);
	free(slots.read_versions);
	free(slots.placed);
	return rc;
}
