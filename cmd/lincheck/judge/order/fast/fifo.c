/*
 * fifo: judge a queue whose items are each enqueued once, in O(n log n).
 *
 * Source:  the four violations of Henzinger, Sezgin and Vafeiadis, CONCUR
 *          2013, tested by building an order.
 *
 * A dequeue that found nothing needs an empty point: a time at which every item
 * whose enqueue has returned may be gone.  These points cut the history into
 * segments.  Each item enters and leaves within one segment, and its intervals
 * shrink to fit.  The items are then put into an order that respects the times
 * of both the enqueues and the dequeues.  These are two interval orders, whose
 * union has a cycle only if it has a cycle of two items, so the earliest
 * returns show which item can be next.
 *
 * An item is undelivered if no completed dequeue returned it.  An optional
 * dequeue may have taken it, if that began by the item's deadline: before a
 * later item was delivered, and before the next empty point.  Optional dequeues
 * go to the items with the earliest deadlines.  An empty point is valid if one
 * has begun for each undelivered item before it, so each point can be chosen
 * independently.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "fast.h"

#define NONE		UINT32_MAX

/* At most this many items are tried as the first of a reordered pair. */
#define PROOF_ITEMS_MAX	2000

/* The enqueue and the dequeue of an item give it four times. */
enum { ENQ_CALL, ENQ_RET, DEQ_CALL, DEQ_RET, ITEM_TIMES };

struct item {
	/* The item's two operations.  deq is NONE if nobody took the item. */
	uint32_t enq, deq;
	int64_t enq_call, enq_ret, deq_call, deq_ret;
	uint32_t segment;
	/* The item can be next when both its enqueue and its dequeue can. */
	uint8_t conditions_met;
	bool is_ordered;
};

/* No completed dequeue returned this item. */
struct undelivered {
	/* The item must be gone by this time, which may be OP_NEVER. */
	int64_t deadline;
	int64_t enq_ret;
	uint32_t item;
};

struct fifo {
	const struct linz_problem *problem;
	struct linz_outcome *outcome;
	struct item *items;
	size_t cnt;
	/* The dequeues with an unknown outcome, in call order. */
	uint32_t *optional_deqs;
	size_t optional_cnt;
	struct undelivered *undelivered;
	size_t undelivered_cnt;
	/*
	 * The times at which the undelivered items' enqueues returned, sorted.
	 */
	int64_t *undelivered_rets;
	/* The times chosen for the dequeues that found nothing, sorted. */
	struct { int64_t at; uint32_t op; } *empty;
	size_t empty_cnt;
	/* The indexes of the items, sorted by each of their four times. */
	uint32_t *by_time[ITEM_TIMES];
	/* The items in the order in which they pass through the queue. */
	uint32_t *sequence;
	size_t ordered_cnt;
};

/*
 * Set the verdict to no, with up to four operations as proof.  Return 1, or -1
 * on error.
 */
static int
report_violation(struct fifo *fifo, uint32_t op1, uint32_t op2, uint32_t op3,
    uint32_t op4)
{
	const uint32_t ops[] = { op1, op2, op3, op4 };
	struct linz_outcome *outcome = fifo->outcome;

	outcome->verdict = LINZ_NO;
	outcome->proof = calloc(4, sizeof(*outcome->proof));
	if (outcome->proof == NULL)
		return -1;
	for (int i = 0; i < 4; i++)
		if (ops[i] != NONE)
			outcome->proof[outcome->proof_cnt++] = ops[i];
	return 1;
}

static size_t
find_hash_slot(const struct fifo *fifo, const uint32_t *table, size_t mask,
    uint32_t value)
{
	size_t at = (value * UINT64_C(0x9e3779b97f4a7c15) >> 20) & mask;

	while (table[at] != 0 &&
	    fifo->problem->ops[fifo->items[table[at] - 1].enq].item != value)
		at = (at + 1) & mask;
	return at;
}

/*
 * Build the list of items; this may already find a violation.  Return 1, or 0
 * if an item is enqueued twice, or -1 on error.
 */
static int
pair_enqueues_with_dequeues(struct fifo *fifo, uint32_t *table, size_t mask)
{
	const struct linz_problem *problem = fifo->problem;
	size_t at, cnt = 0;

	for (uint32_t i = 0; i < problem->cnt; i++) {
		const struct linz_op *op = &problem->ops[i];

		if (op->f != LINZ_ENQUEUE) {
			if (op->optional)
				fifo->optional_deqs[fifo->optional_cnt++] = i;
			continue;
		}
		at = find_hash_slot(fifo, table, mask, op->item);
		if (table[at] != 0)
			return 0;
		fifo->items[fifo->cnt++] = (struct item){ i, NONE, op->call,
		    op->ret, OP_NEVER, OP_NEVER, 0, 0, false };
		table[at] = (uint32_t)fifo->cnt;
	}
	for (uint32_t i = 0; i < problem->cnt; i++) {
		const struct linz_op *op = &problem->ops[i];
		struct item *item;

		if (op->f != LINZ_DEQUEUE || op->optional || op->item == OP_NIL)
			continue;
		at = find_hash_slot(fifo, table, mask, op->item);
		if (table[at] == 0)
			return report_violation(fifo, i, NONE, NONE, NONE);
		item = &fifo->items[table[at] - 1];
		if (item->deq != NONE)
			return report_violation(fifo, item->enq, item->deq, i,
			    NONE);
		if (op->ret < item->enq_call)
			return report_violation(fifo, item->enq, i, NONE, NONE);
		item->deq = i;
		item->deq_call = op->call > item->enq_call ?
		    op->call : item->enq_call;
		item->deq_ret = op->ret;
		if (item->enq_ret > op->ret)
			item->enq_ret = op->ret;
	}
	for (size_t i = 0; i < fifo->cnt; i++) {
		if (fifo->items[i].deq == NONE &&
		    problem->ops[fifo->items[i].enq].optional)
			/* Assume that this enqueue never happened. */
			continue;
		fifo->items[cnt++] = fifo->items[i];
	}
	fifo->cnt = cnt;
	return 1;
}

/* --- items that an optional dequeue may have taken ----------------------- */

static int
compare_leading_times(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

/*
 * List the undelivered items with their deadlines.  An item must be gone before
 * any item that was enqueued after it is delivered.
 */
static int
list_undelivered_items(struct fifo *fifo)
{
	int64_t (*times)[2] = calloc(fifo->cnt + 1, sizeof(*times));
	size_t lo, hi;

	if (times == NULL)
		return -1;
	for (size_t i = 0; i < fifo->cnt; i++) {
		times[i][0] = fifo->items[i].enq_call;
		times[i][1] = fifo->items[i].deq_ret;
	}
	qsort(times, fifo->cnt, sizeof(*times), compare_leading_times);
	/* Give each entry the earliest delivery from that entry onwards. */
	for (size_t i = fifo->cnt; i > 1; i--)
		if (times[i - 1][1] < times[i - 2][1])
			times[i - 2][1] = times[i - 1][1];
	for (uint32_t i = 0; i < fifo->cnt; i++) {
		const struct item *item = &fifo->items[i];

		if (item->deq != NONE)
			continue;
		for (lo = 0, hi = fifo->cnt; lo < hi;) {
			size_t mid = lo + (hi - lo) / 2;

			if (times[mid][0] <= item->enq_ret)
				lo = mid + 1;
			else
				hi = mid;
		}
		fifo->undelivered[fifo->undelivered_cnt] = (struct undelivered){
		    lo < fifo->cnt ? times[lo][1] : OP_NEVER, item->enq_ret,
		    i };
		fifo->undelivered_rets[fifo->undelivered_cnt++] = item->enq_ret;
	}
	free(times);
	qsort(fifo->undelivered, fifo->undelivered_cnt,
	    sizeof(*fifo->undelivered), compare_leading_times);
	qsort(fifo->undelivered_rets, fifo->undelivered_cnt,
	    sizeof(*fifo->undelivered_rets), compare_leading_times);
	return 0;
}

/*
 * Assign the optional dequeues to the undelivered items, earliest deadline
 * first.  Set the verdict to no if a deadline is missed.  Always return 1.
 */
static int
assign_optional_dequeues(struct fifo *fifo)
{
	size_t next = 0;

	for (size_t i = 0; i < fifo->undelivered_cnt; i++) {
		struct undelivered *entry = &fifo->undelivered[i];

		for (size_t lo = 0, hi = fifo->empty_cnt; lo < hi;) {
			size_t mid = lo + (hi - lo) / 2;

			if (fifo->empty[mid].at <= entry->enq_ret) {
				lo = mid + 1;
				continue;
			}
			hi = mid;
			if (fifo->empty[mid].at < entry->deadline)
				entry->deadline = fifo->empty[mid].at;
		}
	}
	qsort(fifo->undelivered, fifo->undelivered_cnt,
	    sizeof(*fifo->undelivered), compare_leading_times);
	for (size_t i = 0; i < fifo->undelivered_cnt; i++) {
		struct item *item = &fifo->items[fifo->undelivered[i].item];
		const struct linz_op *dequeue;

		if (fifo->undelivered[i].deadline == OP_NEVER)
			break;
		dequeue = next < fifo->optional_cnt ?
		    &fifo->problem->ops[fifo->optional_deqs[next]] : NULL;
		if (dequeue == NULL ||
		    dequeue->call > fifo->undelivered[i].deadline) {
			fifo->outcome->verdict = LINZ_NO;
			return 1;
		}
		item->deq = fifo->optional_deqs[next++];
		item->deq_call = dequeue->call > item->enq_call ?
		    dequeue->call : item->enq_call;
	}
	return 1;
}

/* --- dequeues that found nothing ----------------------------------------- */

struct span {
	/* The queue holds an item at all times strictly between these. */
	int64_t from, to;
};

static int
compare_span_starts(const void *a, const void *b)
{
	const struct span *x = a, *y = b;

	return x->from < y->from ? -1 : x->from > y->from;
}

/*
 * Store the merged spans in which the queue cannot be empty; return how many.
 */
static size_t
find_nonempty_spans(const struct fifo *fifo, struct span *spans)
{
	size_t cnt = 0, out = 0;

	for (size_t i = 0; i < fifo->cnt; i++)
		if (fifo->items[i].enq_ret < fifo->items[i].deq_call &&
		    (fifo->items[i].deq != NONE || fifo->optional_cnt == 0))
			spans[cnt++] = (struct span){ fifo->items[i].enq_ret,
			    fifo->items[i].deq_call };
	qsort(spans, cnt, sizeof(*spans), compare_span_starts);
	for (size_t i = 0; i < cnt; i++) {
		/*
		 * The queue may be empty at the instant where two spans touch.
		 */
		if (out > 0 && spans[i].from < spans[out - 1].to) {
			if (spans[i].to > spans[out - 1].to)
				spans[out - 1].to = spans[i].to;
		} else {
			spans[out++] = spans[i];
		}
	}
	return out;
}

/* Return the number of optional dequeues that were called by this time. */
static size_t
count_optional_dequeues_by(const struct fifo *fifo, int64_t when)
{
	size_t lo = 0, hi = fifo->optional_cnt;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (fifo->problem->ops[fifo->optional_deqs[mid]].call <= when)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

/*
 * Return true if, by this time, an optional dequeue has begun for each
 * undelivered item in the queue.  Later deadlines need no check, because the
 * deadline of an item also applies to all items enqueued before it.
 */
static bool
has_enough_optional_dequeues(const struct fifo *fifo, int64_t at)
{
	size_t lo = 0, hi = fifo->undelivered_cnt;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (fifo->undelivered_rets[mid] < at)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo <= count_optional_dequeues_by(fifo, at);
}

/*
 * Return the earliest time in the interval [at, ret] at which the queue can be
 * empty, or OP_NEVER.
 */
static int64_t
find_earliest_empty_time(const struct fifo *fifo, const struct span *spans,
    size_t cnt, int64_t at, int64_t ret)
{
	while (at <= ret) {
		size_t lo = 0, hi = cnt, i;

		/* Find the last span that begins before this time. */
		while (lo < hi) {
			size_t mid = lo + (hi - lo) / 2;

			if (spans[mid].from < at)
				lo = mid + 1;
			else
				hi = mid;
		}
		if (lo > 0 && at < spans[lo - 1].to) {
			at = spans[lo - 1].to;
			continue;
		}
		if (fifo->optional_cnt == 0 ||
		    has_enough_optional_dequeues(fifo, at))
			return at;
		/* A later time helps only once another dequeue has begun. */
		i = count_optional_dequeues_by(fifo, at);
		if (i == fifo->optional_cnt)
			break;
		at = fifo->problem->ops[fifo->optional_deqs[i]].call;
	}
	return OP_NEVER;
}

/*
 * Choose a time for each dequeue that found the queue empty, or set the verdict
 * to no.  Return 1, or -1 on error.
 */
static int
place_empty_dequeues(struct fifo *fifo)
{
	const struct linz_problem *problem = fifo->problem;
	struct span *spans = calloc(fifo->cnt + 1, sizeof(*spans));
	size_t cnt;
	int rc = 1;

	if (spans == NULL)
		return -1;
	cnt = find_nonempty_spans(fifo, spans);
	for (uint32_t i = 0; rc == 1 && i < problem->cnt; i++) {
		int64_t at = problem->ops[i].call;

		if (problem->ops[i].f != LINZ_DEQUEUE ||
		    problem->ops[i].optional || problem->ops[i].item != OP_NIL)
			continue;
		at =
		    find_earliest_empty_time(fifo, spans, cnt, at,
		    problem->ops[i].ret);
		if (at == OP_NEVER) {
			rc = report_violation(fifo, i, NONE, NONE, NONE);
			/* The dequeue proves nothing without the enqueues. */
			fifo->outcome->proof_cnt = 0;
			break;
		}
		fifo->empty[fifo->empty_cnt].at = at;
		fifo->empty[fifo->empty_cnt++].op = i;
	}
	qsort(fifo->empty, fifo->empty_cnt, sizeof(*fifo->empty),
	    compare_leading_times);
	free(spans);
	return rc;
}

/*
 * Put the item into the latest possible segment between two times at which the
 * queue is empty, and clip the intervals of its operations to that segment.
 */
static void
clip_item_between_empty_times(struct fifo *fifo, struct item *item)
{
	int64_t first_ret = item->enq_ret;
	size_t lo = 0, hi = fifo->empty_cnt;

	if (fifo->empty_cnt == 0)
		return;
	if (item->deq != NONE && item->deq_ret < first_ret)
		first_ret = item->deq_ret;
	/* Find the last segment that begins no later than either return. */
	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (fifo->empty[mid].at <= first_ret)
			lo = mid + 1;
		else
			hi = mid;
	}
	item->segment = (uint32_t)lo;
	if (lo > 0) {
		int64_t from = fifo->empty[lo - 1].at;

		item->enq_call = item->enq_call > from ? item->enq_call : from;
		if (item->deq != NONE && item->deq_call < from)
			item->deq_call = from;
	}
	if (lo < fifo->empty_cnt) {
		int64_t to = fifo->empty[lo].at;

		item->enq_ret = item->enq_ret < to ? item->enq_ret : to;
		item->deq_ret = item->deq_ret < to ? item->deq_ret : to;
	}
}

/* --- an order of the items ----------------------------------------------- */

static int
compare_time_and_index(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	if (x[0] != y[0])
		return x[0] < y[0] ? -1 : 1;
	return x[1] < y[1] ? -1 : x[1] > y[1];
}

static int64_t
get_item_time(const struct item *item, int which)
{
	switch (which) {
	case ENQ_CALL:
		return item->enq_call;
	case ENQ_RET:
		return item->enq_ret;
	case DEQ_CALL:
		return item->deq_call;
	default:
		return item->deq_ret;
	}
}

static int
sort_items(struct fifo *fifo)
{
	int64_t (*times)[2] = calloc(fifo->cnt + 1, sizeof(*times));

	if (times == NULL)
		return -1;
	for (int which = 0; which < ITEM_TIMES; which++) {
		fifo->by_time[which] =
		    calloc(fifo->cnt + 1, sizeof(*fifo->by_time[which]));
		if (fifo->by_time[which] == NULL) {
			free(times);
			return -1;
		}
		for (size_t i = 0; i < fifo->cnt; i++) {
			times[i][0] = get_item_time(&fifo->items[i], which);
			times[i][1] = (int64_t)i;
		}
		qsort(times, fifo->cnt, sizeof(*times), compare_time_and_index);
		for (size_t i = 0; i < fifo->cnt; i++)
			fifo->by_time[which][i] = (uint32_t)times[i][1];
	}
	free(times);
	return 0;
}

/* Set the verdict to no, and look for two items that left in reverse order. */
static int
report_reordered_items(struct fifo *fifo)
{
	size_t tried = 0;
	const struct item *earlier, *later;

	/* Usually few items are left, so comparing all pairs is affordable. */
	for (size_t i = 0; i < fifo->cnt && tried < PROOF_ITEMS_MAX; i++) {
		earlier = &fifo->items[i];
		if (earlier->is_ordered)
			continue;
		tried++;
		for (size_t j = 0; j < fifo->cnt; j++) {
			later = &fifo->items[j];
			if (!later->is_ordered &&
			    earlier->enq_ret < later->enq_call &&
			    later->deq_ret < earlier->deq_call)
				return report_violation(fifo, earlier->enq,
				    later->enq, later->deq, earlier->deq);
		}
	}
	fifo->outcome->verdict = LINZ_NO;
	return 1;
}

/*
 * Find the enqueues, or the dequeues, that can come next: no remaining one
 * returned before their call.  Append an item to the sequence once both its
 * operations can come next.  "at" has a cursor for each list in by_time.
 */
static void
find_ready_items(struct fifo *fifo, int call, int ret, size_t at[ITEM_TIMES],
    size_t *ready_cnt)
{
	const uint32_t *by_call = fifo->by_time[call];
	const uint32_t *by_return = fifo->by_time[ret];
	int64_t first_return;

	while (fifo->items[by_return[at[ret]]].is_ordered)
		at[ret]++;
	first_return = get_item_time(&fifo->items[by_return[at[ret]]], ret);
	for (; at[call] < fifo->cnt; at[call]++) {
		struct item *item = &fifo->items[by_call[at[call]]];

		if (get_item_time(item, call) > first_return)
			break;
		item->conditions_met++;
		if (item->conditions_met == 2)
			fifo->sequence[(*ready_cnt)++] = by_call[at[call]];
	}
}

/*
 * Order the items by repeatedly taking one that no remaining item must precede,
 * and set the verdict.  Return 1, or -1 on error.
 */
static int
order_items(struct fifo *fifo)
{
	size_t at[ITEM_TIMES] = { 0, 0, 0, 0 }, ready = 0;

	if (sort_items(fifo) == -1)
		return -1;
	fifo->sequence = calloc(fifo->cnt + 1, sizeof(*fifo->sequence));
	if (fifo->sequence == NULL)
		return -1;
	/* The end of the sequence doubles as the queue of ready items. */
	while (fifo->ordered_cnt < fifo->cnt) {
		find_ready_items(fifo, ENQ_CALL, ENQ_RET, at, &ready);
		find_ready_items(fifo, DEQ_CALL, DEQ_RET, at, &ready);
		if (ready == fifo->ordered_cnt)
			return report_reordered_items(fifo);
		fifo->items[fifo->sequence[fifo->ordered_cnt++]].is_ordered =
		    true;
	}
	fifo->outcome->verdict = LINZ_YES;
	return 1;
}

/* --- the order of the operations ----------------------------------------- */

enum { PLACED_ENQUEUE, PLACED_DEQUEUE, PLACED_EMPTY };

struct placed {
	int64_t at;
	uint32_t segment, op;
	/* The position among the operations of the same kind. */
	uint32_t rank;
	uint8_t kind;			/* One of the PLACED_ constants. */
};

static int
compare_placed_ops(const void *a, const void *b)
{
	const struct placed *x = a, *y = b;

	if (x->segment != y->segment)
		return x->segment < y->segment ? -1 : 1;
	if ((x->kind == PLACED_EMPTY) != (y->kind == PLACED_EMPTY))
		return x->kind == PLACED_EMPTY ? 1 : -1;
	if (x->at != y->at)
		return x->at < y->at ? -1 : 1;
	if (x->kind != y->kind)
		return x->kind < y->kind ? -1 : 1;
	return x->rank < y->rank ? -1 : x->rank > y->rank;
}

static int
build_op_order(struct fifo *fifo)
{
	struct placed *placed =
	    calloc(2 * fifo->cnt + fifo->empty_cnt + 1, sizeof(*placed));
	int64_t enq = INT64_MIN, deq = INT64_MIN;
	size_t cnt = 0;

	fifo->outcome->order =
	    calloc(fifo->problem->cnt + 1, sizeof(*fifo->outcome->order));
	if (placed == NULL || fifo->outcome->order == NULL) {
		free(placed);
		return -1;
	}
	for (size_t i = 0; i < fifo->cnt; i++) {
		const struct item *item = &fifo->items[fifo->sequence[i]];

		enq = enq > item->enq_call ? enq : item->enq_call;
		placed[cnt++] = (struct placed){ enq, item->segment, item->enq,
		    (uint32_t)i, PLACED_ENQUEUE };
		if (item->deq == NONE)
			continue;
		deq = deq > item->deq_call ? deq : item->deq_call;
		deq = deq > enq ? deq : enq;
		placed[cnt++] = (struct placed){ deq, item->segment, item->deq,
		    (uint32_t)i, PLACED_DEQUEUE };
	}
	for (size_t i = 0; i < fifo->empty_cnt; i++)
		placed[cnt++] = (struct placed){ fifo->empty[i].at, (uint32_t)i,
		    fifo->empty[i].op, (uint32_t)i, PLACED_EMPTY };
	qsort(placed, cnt, sizeof(*placed), compare_placed_ops);
	for (size_t i = 0; i < cnt; i++)
		fifo->outcome->order[fifo->outcome->order_cnt++] = placed[i].op;
	free(placed);
	return 1;
}

int
linz_check_fifo(const struct linz_problem *problem,
    struct linz_outcome *outcome)
{
	struct fifo fifo = { .problem = problem, .outcome = outcome };
	uint32_t *table;
	size_t mask = 4;
	int rc = -1;

	if (problem->model != LINZ_FIFO || problem->keys != 1)
		return 0;
	for (uint32_t i = 0; i < problem->cnt; i++)
		if (!problem->ops[i].optional &&
		    linz_find_drain_predecessor(problem, i) != NONE)
			/* Only the search keeps a concurrent drain in order. */
			return 0;
	while (mask < problem->cnt * 2)
		mask *= 2;
	table = calloc(mask, sizeof(*table));
	fifo.items = calloc(problem->cnt + 1, sizeof(*fifo.items));
	fifo.empty = calloc(problem->cnt + 1, sizeof(*fifo.empty));
	fifo.optional_deqs =
	    calloc(problem->cnt + 1, sizeof(*fifo.optional_deqs));
	fifo.undelivered = calloc(problem->cnt + 1, sizeof(*fifo.undelivered));
	fifo.undelivered_rets =
	    calloc(problem->cnt + 1, sizeof(*fifo.undelivered_rets));
	if (table != NULL && fifo.items != NULL && fifo.empty != NULL &&
	    fifo.optional_deqs != NULL && fifo.undelivered != NULL &&
	    fifo.undelivered_rets != NULL)
		rc = pair_enqueues_with_dequeues(&fifo, table, mask - 1);
	free(table);
	if (rc == 1 && outcome->verdict != LINZ_NO && fifo.optional_cnt > 0)
		rc = list_undelivered_items(&fifo) == -1 ? -1 : 1;
	if (rc == 1 && outcome->verdict != LINZ_NO)
		rc = place_empty_dequeues(&fifo);
	if (rc == 1 && outcome->verdict != LINZ_NO && fifo.optional_cnt > 0)
		rc = assign_optional_dequeues(&fifo);
	if (rc == 1 && outcome->verdict != LINZ_NO) {
		for (size_t i = 0; i < fifo.cnt; i++)
			clip_item_between_empty_times(&fifo, &fifo.items[i]);
		rc = order_items(&fifo);
	}
	if (rc == 1 && outcome->verdict == LINZ_YES && outcome->want_order)
		rc = build_op_order(&fifo);
	free(fifo.items);
	free(fifo.empty);
	free(fifo.sequence);
	free(fifo.optional_deqs);
	free(fifo.undelivered);
	free(fifo.undelivered_rets);
	for (int i = 0; i < ITEM_TIMES; i++)
		free(fifo.by_time[i]);
	return rc;
}
