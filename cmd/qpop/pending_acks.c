/* pending_acks: hold acknowledgements back until their output is safe. */

#include "pending_acks.h"

void
pending_init(struct pending *pending, pending_settler settle, void *arg)
{
	*pending = (struct pending){ .settle = settle, .arg = arg,
	    .link.waiting_fd = -1 };
	TAILQ_INIT(&pending->items);
}

void
pending_set_queue(struct pending *pending, struct queue *queue,
    const char *path)
{
	pending->queue = queue;
	pending->has_announced = chain_is_reader_qpush();
	if (pending->has_announced)
		queue_announce_chained(queue);
	chain_link_init(&pending->link, queue, path);
}

/* By now a thread may talk to the server, which needs a second connection. */
static void
mark_queue_as_feeding_qpush(struct pending *pending)
{
	const char *path = pending->link.path;
	struct queue *other;

	pending->has_announced = true;
	if (queue_is_directory(path)) {
		queue_announce_chained(pending->queue);
	} else if (queue_open(&other, path, QUEUE_USE, NULL, NULL) == 0) {
		queue_announce_chained(other);
		queue_close(other);
	}
}

void
pending_release(struct pending *pending)
{
	chain_link_release(&pending->link);
}

void
pending_add(struct pending *pending, struct pending_item *item, void *work,
    uint64_t mark)
{
	item->mark = mark;
	item->work = work;
	TAILQ_INSERT_TAIL(&pending->items, item, link);
	pending->cnt++;
}

void *
pending_find_newest(const struct pending *pending)
{
	if (pending->cnt == 0)
		return NULL;
	return TAILQ_LAST(&pending->items, pending_items)->work;
}

/* Parallel jobs do not arrive in the order of their output. */
uint64_t
pending_settle_up_to(struct pending *pending,
    const struct sink_progress *progress)
{
	uint64_t first_returned = PENDING_NO_RETURN, its_mark = 0;
	struct pending_item *item, *next = NULL;

	TAILQ_FOREACH_SAFE(item, &pending->items, link, next) {
		uint64_t mark = item->mark, unsafe_len = 0, returned;

		if (mark > progress->safe)
			unsafe_len = mark - progress->safe;
		if (unsafe_len > 0 && !progress->is_final)
			break;
		TAILQ_REMOVE(&pending->items, item, link);
		pending->cnt--;
		returned = pending->settle(pending->arg, item->work,
		    unsafe_len);
		if (returned == PENDING_NO_RETURN)
			continue;
		if (first_returned == PENDING_NO_RETURN || mark < its_mark) {
			first_returned = returned;
			its_mark = mark;
		}
	}
	return first_returned;
}

void
pending_poll_and_settle(struct pending *pending)
{
	struct sink_progress progress;
	uint64_t returned;

	if (chain_is_reader_qpush() && !pending->has_announced)
		mark_queue_as_feeding_qpush(pending);
	if (pending->cnt == 0)
		return;
	sink_poll_safe_mark(&pending->link, &progress);
	returned = pending_settle_up_to(pending, &progress);
	if (returned != PENDING_NO_RETURN && progress.is_final)
		sink_report_unconfirmed(&pending->link, returned);
}
