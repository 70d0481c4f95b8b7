/*
 * queue_delivery: check that every item that went into a queue came out again.
 *
 * The order of the items does not matter here.  An item is lost only if the
 * queue was drained, because otherwise it may still be waiting.
 */

#include "queue_delivery.h"

#include <stdlib.h>

struct item {
	/* The number of enqueues, including those of unknown outcome. */
	uint32_t offered;
	uint32_t delivered;
	/* The number of deliveries that are paired with an enqueue so far. */
	uint32_t matched;
	const struct linz_op *first_delivery;
};

/* The operations of one key. */
struct queue_ops {
	const struct linz_op *from, *to;
	bool redelivers;		/* The model is at-least-once. */
	struct item *items;		/* Indexed by the item's value id. */
};

/* The first operations that show each anomaly, or NULL. */
struct witnesses {
	const struct linz_op *lost, *drain;
	const struct linz_op *invented;
	const struct linz_op *delivered, *repeated;
};

static bool
is_completed_dequeue(const struct linz_op *op)
{
	return op->f == LINZ_DEQUEUE && !op->optional;
}

/*
 * Return the dequeue that ended the drain, or NULL.  It found the queue empty
 * after all enqueues, and no later dequeue found an item.
 */
static const struct linz_op *
find_final_empty_dequeue(const struct queue_ops *queue)
{
	const struct linz_op *drain = NULL;
	int64_t last_enqueue = INT64_MIN;

	for (const struct linz_op *op = queue->from; op < queue->to; op++) {
		int64_t end = op->optional ? op->call : op->ret;

		if (op->f == LINZ_ENQUEUE && end > last_enqueue)
			last_enqueue = end;
		if (!is_completed_dequeue(op))
			continue;
		if (op->item == OP_NIL)
			drain = op;
		else if (drain != NULL && op->call > drain->ret)
			drain = NULL;
	}
	if (drain == NULL || drain->call <= last_enqueue)
		return NULL;
	return drain;
}

static void
count_repeated_and_invented(const struct queue_ops *queue,
    struct finding_items *counts, struct witnesses *first)
{
	const struct linz_op *op;

	for (op = queue->from; op < queue->to; op++)
		if (op->f == LINZ_ENQUEUE)
			queue->items[op->item].offered++;
	for (op = queue->from; op < queue->to; op++) {
		struct item *item = &queue->items[op->item];

		if (!is_completed_dequeue(op) || op->item == OP_NIL)
			continue;
		item->delivered++;
		if (item->delivered == 1)
			item->first_delivery = op;
		if (item->offered == 0 && item->delivered == 1) {
			counts->invented++;
			if (first->invented == NULL)
				first->invented = op;
		} else if (item->offered > 0 &&
		    item->delivered == item->offered + 1) {
			counts->repeated++;
			if (first->repeated == NULL && !queue->redelivers) {
				first->delivered = item->first_delivery;
				first->repeated = op;
			}
		}
	}
}

/* Each indeterminate dequeue may have taken one item for good. */
static uint64_t
count_optional_dequeues(const struct queue_ops *queue)
{
	uint64_t excuses = 0;

	if (queue->redelivers)
		return 0;
	for (const struct linz_op *op = queue->from; op < queue->to; op++)
		if (op->f == LINZ_DEQUEUE && op->optional)
			excuses++;
	return excuses;
}

/* Mark the acknowledged enqueues without a delivery; return their number. */
static uint64_t
mark_undelivered(const struct queue_ops *queue, struct finding_items *counts)
{
	uint64_t undelivered = 0;

	for (const struct linz_op *op = queue->from; op < queue->to; op++) {
		struct item *item = &queue->items[op->item];

		if (op->f != LINZ_ENQUEUE || op->optional)
			continue;
		counts->acknowledged++;
		if (item->matched < item->delivered) {
			item->matched++;
			continue;
		}
		counts->is_lost[op->history_op] = true;
		undelivered++;
	}
	return undelivered;
}

static void
count_losses(const struct queue_ops *queue, struct finding *finding,
    struct witnesses *first)
{
	const struct linz_op *drain = find_final_empty_dequeue(queue);
	uint64_t undelivered = mark_undelivered(queue, &finding->items);
	uint64_t excuses = count_optional_dequeues(queue);
	bool any_lost = drain != NULL && undelivered > excuses;

	if (drain == NULL && undelivered > 0) {
		finding->items.incomplete = true;
		finding->reason =
		    "no final drain: after all enqueues have ended, "
		    "dequeue until the queue is empty";
	} else if (any_lost) {
		finding->items.lost += undelivered - excuses;
		finding->items.excused += excuses;
	} else {
		finding->items.excused += undelivered;
	}
	for (const struct linz_op *op = queue->from; op < queue->to; op++) {
		if (!any_lost)
			finding->items.is_lost[op->history_op] = false;
		if (finding->items.is_lost[op->history_op] &&
		    first->lost == NULL) {
			first->lost = op;
			first->drain = drain;
		}
	}
}

/* Of several anomalies, a loss matters most. */
static void
record_worst_anomaly(const struct witnesses *first, struct finding *finding)
{
	if (first->lost != NULL) {
		finding->anomaly = linz_anomaly_name(LINZ_LOST_ITEM);
		finding_add_described_op(finding, first->lost->history_op);
		finding_add_described_op(finding, first->drain->history_op);
		finding_printf(finding, &finding->words,
		    "%s found the queue empty at the "
		    "end, but nobody received %s's %s\n",
		    finding_op_label(finding, 1).text,
		    finding_op_label(finding, 0).text,
		    finding_format_value(finding, first->lost->item).text);
	} else if (first->invented != NULL) {
		finding->anomaly = linz_anomaly_name(LINZ_NOWHERE);
		finding_add_described_op(finding, first->invented->history_op);
		finding_printf(finding, &finding->words,
		    "%s received %s, which nobody "
		    "enqueued, or only in a failed enqueue\n",
		    finding_op_label(finding, 0).text,
		    finding_format_value(finding, first->invented->item).text);
	} else if (first->repeated != NULL) {
		finding->anomaly = linz_anomaly_name(LINZ_DUPLICATE);
		finding_add_described_op(finding, first->delivered->history_op);
		finding_add_described_op(finding, first->repeated->history_op);
		finding_printf(finding, &finding->words,
		    "%s was delivered more often than it "
		    "was enqueued; -m at-least-once allows that\n",
		    finding_format_value(finding, first->repeated->item).text);
	} else {
		return;
	}
	finding->verdict = FINDING_NO;
}

int
delivery_check(const struct linz_bound *bound, struct finding *finding)
{
	const struct linz_op *end = bound->ops + bound->cnt;
	struct witnesses first = { 0 };
	struct queue_ops queue = { .to = bound->ops,
	    .redelivers = bound->model == LINZ_AT_LEAST_ONCE };
	bool any_answer = false;

	queue.items = calloc(op_values_count(finding->history->values),
	    sizeof(*queue.items));
	if (queue.items == NULL)
		return -1;
	while (queue.to < end) {
		queue.from = queue.to;
		while (queue.to < end && queue.to->key == queue.from->key)
			queue.to++;
		count_repeated_and_invented(&queue, &finding->items, &first);
		count_losses(&queue, finding, &first);
		for (const struct linz_op *op = queue.from; op < queue.to;
		    op++) {
			queue.items[op->item] = (struct item){ 0 };
			any_answer |= !op->optional;
		}
	}
	if (!any_answer)
		finding->reason = "no completed operation: nothing to check";
	record_worst_anomaly(&first, finding);
	free(queue.items);
	return 0;
}
