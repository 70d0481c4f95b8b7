/* classify_collections: name the anomalies of queues, stacks, sets and logs. */

#include <stdlib.h>

#include "classify_anomaly.h"
#include "cmd/lincheck/judge/order/model/locate_item_in_read.h"

#define LOST_MAX	20	/* At most this many lost items are named. */
/*
 * Lost items are listed only if the number of operations, multiplied by the
 * length of the read, is at most this.
 */
#define LOST_WORK	50000000U

static bool
is_empty_dequeue(const struct linz_op *op)
{
	return op->f == LINZ_DEQUEUE && !op->optional && op->item == OP_NIL;
}

/* Look for an item that was enqueued before a drain, but never delivered. */
static int
find_undelivered_item(struct classify *classifier, const struct linz_op *empty)
{
	const struct linz_problem *problem = classifier->problem;

	if (op_fn(classifier->history->values,
	    classifier->history->ops[empty->history_op].f) != OP_DRAIN)
		return 0;
	for (size_t i = 0; i < classifier->cnt; i++) {
		const struct linz_op *add = &classifier->window[i];
		bool taken = add->f != LINZ_ENQUEUE || add->optional ||
		    !ended_before(add, empty);

		for (size_t j = 0; j < problem->cnt && !taken; j++)
			taken = problem->ops[j].f == LINZ_DEQUEUE &&
			    (problem->ops[j].optional ||
			    problem->ops[j].item == add->item);
		if (taken)
			continue;
		classifier->result->anomaly = LINZ_LOST_ITEM;
		if (explain_op(classifier, add,
		    " ended before the next began") == -1 ||
		    explain_op(classifier, empty,
		    " took all there was, but nobody ever got this item") == -1)
			return -1;
		return 1;
	}
	return 0;
}

int
classify_queue(struct classify *classifier)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < classifier->cnt; i++)
		if (observes_one_value(&classifier->window[i]))
			rc = classify_unwritten_value(classifier,
			    &classifier->window[i], classifier->window[i].item);
	for (size_t i = 0; rc == 0 && i < classifier->cnt; i++)
		for (size_t j = 0; rc == 0 && j < i; j++) {
			size_t writers = 0;

			if (!observes_one_value(&classifier->window[i]) ||
			    !observes_one_value(&classifier->window[j]) ||
			    classifier->window[i].item !=
			    classifier->window[j].item ||
			    classifier->problem->model == LINZ_AT_LEAST_ONCE)
				continue;
			for (size_t k = 0; k < classifier->problem->cnt; k++)
				writers +=
				    writes_value(&classifier->problem->ops[k],
				    classifier->window[i].key,
				    classifier->window[i].item);
			if (writers != 1)
				continue;
			classifier->result->anomaly = LINZ_DUPLICATE;
			rc = explain_op(classifier, &classifier->window[j],
			    " took an item enqueued only once") == -1 ||
			    explain_op(classifier, &classifier->window[i],
			    " took it, too") == -1 ? -1 : 1;
		}
	for (size_t i = 0; rc == 0 && i < classifier->cnt; i++)
		if (is_empty_dequeue(&classifier->window[i]))
			rc = find_undelivered_item(classifier,
			    &classifier->window[i]);
	for (size_t i = 0; rc == 0 && i < classifier->cnt; i++)
		if (is_empty_dequeue(&classifier->window[i])) {
			classifier->result->anomaly = LINZ_WRONG_EMPTY;
			rc = explain_op(classifier, &classifier->window[i],
			    " found nothing, but at no time while it ran can "
			    "the queue have been empty") == -1 ? -1 : 1;
		}
	if (rc != 0 || (classifier->problem->model != LINZ_FIFO &&
	    classifier->problem->model != LINZ_STACK))
		return rc;
	classifier->result->anomaly = LINZ_ORDER;
	for (size_t i = 0; i < classifier->cnt; i++)
		if (explain_op(classifier, &classifier->window[i], "") == -1)
			return -1;
	if (buf_put_str(&classifier->result->words,
	    classifier->problem->model == LINZ_FIFO ?
	    "Items must leave in the order in which they came.\n" :
	    "The item that came last must leave first.\n") == -1)
		return -1;
	return 1;
}

static bool
list_contains(const struct op_values *values, uint32_t list, uint32_t value)
{
	size_t cnt;
	const uint32_t *items = op_items(values, list, &cnt);

	for (size_t i = 0; i < cnt; i++)
		if (items[i] == value)
			return true;
	return false;
}

/*
 * Return true if neither list is a subset (set) or prefix (log) of the other.
 */
static bool
lists_diverge(const struct classify *classifier, uint32_t shorter,
    uint32_t longer)
{
	const struct op_values *values = classifier->problem->values;
	size_t short_cnt, long_cnt;
	const uint32_t *short_items = op_items(values, shorter, &short_cnt),
	    *long_items = op_items(values, longer, &long_cnt);

	if (short_cnt > long_cnt)
		return lists_diverge(classifier, longer, shorter);
	for (size_t i = 0; i < short_cnt; i++)
		if (classifier->problem->model == LINZ_LOG ?
		    short_items[i] != long_items[i] :
		    !list_contains(values, longer, short_items[i]))
			return true;
	return false;
}

/* Return true if a remove of the item can lie between its add and the read. */
static bool
may_have_been_removed(const struct classify *classifier,
    const struct linz_op *add, const struct linz_op *read)
{
	for (size_t i = 0; i < classifier->problem->cnt; i++) {
		const struct linz_op *op = &classifier->problem->ops[i];

		if (op->f == LINZ_REMOVE && op->key == add->key &&
		    op->item == add->item && !ended_before(op, add) &&
		    !ended_before(read, op))
			return true;
	}
	return false;
}

/* These flags say whether any operation reads or removes an item. */
struct item_use {
	bool is_read, is_removed;
};

/* Return a malloc'd array of flags, indexed by value id; or NULL on error. */
static struct item_use *
flag_read_and_removed_items(const struct linz_problem *problem,
    const struct linz_op *read)
{
	struct item_use *uses =
	    calloc(op_values_count(problem->values), sizeof(*uses));

	if (uses == NULL)
		return NULL;
	for (size_t i = 0; i < problem->cnt; i++) {
		const struct linz_op *op = &problem->ops[i];
		const uint32_t *items;
		size_t cnt;

		if (op->f == LINZ_REMOVE)
			uses[op->item].is_removed = true;
		if (op->f != read->f)
			continue;
		items = op_items(problem->values, op->list, &cnt);
		for (size_t j = 0; j < cnt; j++)
			uses[items[j]].is_read = true;
	}
	return uses;
}

/* If several acknowledged items appear in no read at all, list them. */
static int
describe_lost_items(struct classify *classifier, const struct linz_op *read)
{
	const struct linz_problem *problem = classifier->problem;
	struct buf *out = &classifier->result->words, names = { 0 };
	struct item_use *uses;
	size_t lost = 0, len;
	int rc = 0;

	(void)op_items(problem->values, read->list, &len);
	if (problem->cnt * (len + 1) > LOST_WORK)
		return 0;
	uses = flag_read_and_removed_items(problem, read);
	if (uses == NULL)
		return -1;
	for (size_t i = 0; i < problem->cnt && rc == 0; i++) {
		const struct linz_op *add = &problem->ops[i];

		if (add->f == read->f || add->f == LINZ_REMOVE ||
		    add->optional || !ended_before(add, read) ||
		    uses[add->item].is_read)
			continue;
		if (uses[add->item].is_removed &&
		    may_have_been_removed(classifier, add, read))
			continue;
		lost++;
		if (lost > LOST_MAX)
			continue;
		if (lost > 1)
			rc = buf_put_str(&names, ", ");
		if (rc == 0)
			rc = op_print(problem->values, add->item,
			    EXPLAIN_ITEM_MAX, &names);
	}
	if (rc == 0 && lost > 1)
		rc = buf_printf(out,
		    "%zu acknowledged items are lost: %.*s%s\n", lost,
		    (int)names.len, names.data, lost > LOST_MAX ? ", ..." : "");
	buf_release(&names);
	free(uses);
	return rc;
}

/* Look for an item that a full read lacks, although it was added earlier. */
static int
find_missing_item(struct classify *classifier, const struct linz_op *read)
{
	for (size_t i = 0; i < classifier->cnt &&
	    (read->f != LINZ_LOG_READ || read->start_offset == 0); i++) {
		const struct linz_op *add = &classifier->window[i];
		bool is_ever_read = false;

		if ((add->f != LINZ_ADD && add->f != LINZ_LOG_APPEND) ||
		    add->optional || add->key != read->key ||
		    !ended_before(add, read) ||
		    list_contains(classifier->problem->values, read->list,
		    add->item) || may_have_been_removed(classifier, add, read))
			continue;
		for (size_t k = 0;
		    k < classifier->problem->cnt && !is_ever_read; k++) {
			const struct linz_op *op = &classifier->problem->ops[k];

			is_ever_read = op->f == read->f &&
			    list_contains(classifier->problem->values, op->list,
			    add->item);
		}
		if (linz_locate_item_in_read(classifier->problem, read,
		    add->item, &classifier->result->focus) == -1)
			return -1;
		classifier->result->anomaly = is_ever_read ?
		    LINZ_STALE_READ : LINZ_LOST_ITEM;
		if (explain_op(classifier, add,
		    " ended before the next began") == -1 ||
		    explain_op(classifier, read,
		    is_ever_read ? " does not show it" :
		    " does not show it, and no other read does") == -1 ||
		    (!is_ever_read &&
		    describe_lost_items(classifier, read) == -1))
			return -1;
		return 1;
	}
	return 0;
}

/* Look for an item in this read that nobody had added. */
static int
find_invented_item(struct classify *classifier, const struct linz_op *read)
{
	size_t cnt;
	const uint32_t *items =
	    op_items(classifier->problem->values, read->list, &cnt);

	for (size_t i = 0; i < cnt; i++) {
		int rc;

		classifier->result->focus =
		    (struct op_focus){ read->history_op, read->list, i };
		rc = classify_unwritten_value(classifier, read, items[i]);
		if (rc != 0)
			return rc;
	}
	classifier->result->focus = (struct op_focus){ 0 };
	return 0;
}

int
classify_set_or_log(struct classify *classifier)
{
	const struct linz_op *reads[2] = { NULL, NULL };
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < classifier->cnt; i++) {
		const struct linz_op *op = &classifier->window[i];

		if ((op->f != LINZ_SET_READ && op->f != LINZ_LOG_READ) ||
		    op->start_offset > 0)
			continue;
		rc = find_invented_item(classifier, op);
		if (reads[0] == NULL)
			reads[0] = op;
		else if (reads[1] == NULL &&
		    lists_diverge(classifier, reads[0]->list, op->list))
			reads[1] = op;
	}
	for (size_t i = 0; rc == 0 && i < classifier->cnt; i++)
		if (classifier->window[i].f == LINZ_SET_READ ||
		    classifier->window[i].f == LINZ_LOG_READ)
			rc = find_missing_item(classifier,
			    &classifier->window[i]);
	if (rc == 0 && reads[1] != NULL) {
		classifier->result->anomaly = LINZ_DIVERGED;
		if (explain_op(classifier, reads[0], "") == -1 ||
		    explain_op(classifier, reads[1],
		    " cannot both have been seen, in either order") == -1)
			return -1;
		return 1;
	}
	return rc;
}
