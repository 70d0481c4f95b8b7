/*
 * queue: enqueue and dequeue items, and at the end drain the queue.
 *
 * Memory:  two bits for each item.
 */

#include <stdlib.h>

#include "inside.h"
#include "item_bitset.h"

#define ENQUEUE_SHARE	0.6	/* A backlog gives faults something to lose. */

struct queue_items {
	struct buf enqueued, dequeued;
};

static void
release_items(struct workload *workload)
{
	struct queue_items *items = workload->state;

	buf_release(&items->enqueued);
	buf_release(&items->dequeued);
}

static void
build_dequeue(struct workload *workload, const struct client_state *client,
    struct request *request)
{
	(void)client;
	build_read(workload, "dequeue", 0, request);
	request->consumes = true;
}

static bool
choose_operation(struct workload *workload, struct client_state *client,
    struct request *request)
{
	if (erand48(client->random) < ENQUEUE_SHARE) {
		workload->last_item++;
		build_write(workload, "enqueue", 0, workload->last_item,
		    request);
	} else {
		build_dequeue(workload, client, request);
	}
	return true;
}

/* Note the enqueued or dequeued items.  Unknown words are left to the judge. */
static void
record_queued_or_taken_items(struct workload *workload,
    struct client_state *client,
    const struct request *request, const char *result)
{
	struct queue_items *items = workload->state;

	(void)client;
	if (request->is_write) {
		(void)bits_set(&items->enqueued, request->item);
		return;
	}
	while (*result != '\0') {
		uint64_t item = parse_next_item_number(&result);

		if (item >= 1 && item <= workload->last_item &&
		    bits_set(&items->dequeued, item))
			workload->progress++;
	}
}

/* A node is drained when a dequeue finds nothing. */
static bool
record_final_dequeue(struct workload *workload, struct client_state *client,
    const struct request *request, const char *result)
{
	record_queued_or_taken_items(workload, client, request, result);
	return *result == '\0';
}

static bool
has_delivered_all(const struct workload *workload)
{
	const struct queue_items *items = workload->state;

	return bits_are_subset(&items->enqueued, &items->dequeued);
}

const struct workload_type queue_workload = {
	.name = "queue",
	.requests = "enqueue key N; dequeue key -",
	.model = "at-least-once",
	.level = "eventual",
	.no_write_reason = "no enqueue succeeded",
	.choose = choose_operation,
	.choose_final = build_dequeue,
	.state_size = sizeof(struct queue_items),
	.release_state = release_items,
	.observe = record_queued_or_taken_items,
	.observe_final = record_final_dequeue,
	.has_settled = has_delivered_all,
};
