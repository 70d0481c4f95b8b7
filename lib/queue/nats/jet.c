/*
 * jet: the back end for a queue on NATS JetStream, and its table for ops.h.
 *
 * Calls run from here through verbs/, consume/ and stream/ down to wire/.
 * dsqueue(5) says what is stored where, consume/engine.h draws the states of a
 * message, and wire/known_server_bugs.h lists the faults that this code avoids.
 *
 * A queue has two streams.  One holds the messages.  The other, the side
 * stream, holds dead letters and notes, which are small records about messages.
 * In this folder a consumer is an object on the server that delivers the
 * messages of one partition, and a worker is a process that takes them.
 */

#include "lib/queue/nats/verbs/verbs.h"

#include <sys/param.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"

#define POLL_FIRST_NS	(10 * NUM_NS_PER_MS)
#define POLL_MAX_NS	(NUM_NS_PER_S / 2)

/* --- opening ------------------------------------------------------------- */

static void
jet_close(struct queue *queue)
{
	struct jet *q = jet_from_queue(queue);

	if (q->taker != NULL)
		taker_close(q->taker);
	jet_producer_close(q);
	jet_free_dead_lists(q);
	free(q->browser);
	jet_disconnect(q);
}

static int
jet_open(struct queue **qp, const char *path, enum queue_mode mode,
    queue_warn_fn slow, const void *slow_arg)
{
	struct jet *q = jet_connect(path, slow, slow_arg);

	if (q == NULL)
		return -1;
	q->mode = mode;
	if ((jet_fetch_state(q) == -1 && (errno != ENOTDIR ||
	    mode != QUEUE_REPAIR || jet_repair_description(q) == -1)) ||
	    (mode != QUEUE_READ && jet_complete_creation(q) == -1)) {
		jet_disconnect(q);
		return -1;
	}
	if (q->settings.is_created == 0 && slow != NULL)
		slow(slow_arg, "its creation was interrupted; the next push "
		    "completes it", 0);
	*qp = (struct queue *)(void *)q;
	return 0;
}

static void
jet_set_deadline(struct queue *queue, struct mono deadline)
{
	struct jet *q = jet_from_queue(queue);

	if (taker_has_thread(q->taker))
		taker_set_deadline(q->taker, deadline);
	else
		q->patience = deadline;
}

static const char *
jet_get_id(const struct queue *queue)
{
	return ((const struct jet *)(const void *)queue)->settings.id;
}

static int
jet_find_group(struct queue *queue, const char *name, uint32_t *group)
{
	const struct jet *q = jet_from_queue(queue);

	for (size_t i = 0; i < q->settings.groups_cnt; i++)
		if (strcmp(q->settings.groups[i], name) == 0) {
			*group = (uint32_t)i + 1;
			return 0;
		}
	return fail_with_errno(ESRCH);
}

static void
jet_get_limits(struct queue *queue, struct queue_limits *limits)
{
	struct jet *q = jet_from_queue(queue);

	if (taker_has_thread(q->taker)) {
		taker_get_limits(q->taker, limits);
		return;
	}
	/* Do not wait a second time for a server that has just been silent. */
	if (!q->calls.gave_up)
		(void)jet_fetch_state_if_stale(q);
	jet_get_cached_limits(q, limits);
}

/* --- work in the background, and waiting --------------------------------- */

/* If the taker cannot be opened, the next take reports the error. */
static void
jet_set_demand(struct queue *queue, uint64_t cnt)
{
	struct jet_taker *taker = taker_get_or_open(jet_from_queue(queue));

	if (taker != NULL)
		taker_set_demand(taker, cnt);
}

static bool
jet_has_pending_take(const struct queue *queue)
{
	const struct jet *q = (const struct jet *)(const void *)queue;

	return q->taker != NULL && taker_has_pending_take(q->taker);
}

static int
jet_finish_background_work(struct queue *queue)
{
	struct jet_taker *taker = jet_from_queue(queue)->taker;

	return taker == NULL ? 0 : taker_stop_thread_and_drain(taker);
}

static int
jet_get_wait_fd(struct queue *queue)
{
	const struct jet_taker *taker = jet_from_queue(queue)->taker;

	return taker == NULL ? -1 : taker_get_wait_fd(taker);
}

static int
jet_wait_for_change(struct queue *queue, int64_t due_ns, int fd,
    struct mono deadline)
{
	struct jet *q = jet_from_queue(queue);
	int rc;

	(void)due_ns;
	if (q->taker != NULL)
		return taker_wait(q->taker, fd, deadline);
	/* The server does not announce free room or an empty queue, so poll. */
	q->poll_ns = MAX(POLL_FIRST_NS, MIN(2 * q->poll_ns, POLL_MAX_NS));
	jet_dispatch_arrived(q);
	rc = connection_wait(q->connection, 1, fd,
	    pick_earlier(deadline, mono_after(q->poll_ns)));
	if (rc == -1 && errno != ETIMEDOUT)
		return -1;
	return mono_passed(deadline) ? fail_with_errno(ETIMEDOUT) : 0;
}

static void
jet_set_awaiting_room(struct queue *queue, bool on)
{
	if (!on)
		jet_from_queue(queue)->poll_ns = 0;
}

const struct queue_ops queue_jet_ops = {
	.create = jet_create,
	.open = jet_open,
	.close = jet_close,
	.remove = jet_remove,
	.set_deadline = jet_set_deadline,
	.id = jet_get_id,
	.warn_if_lossy = jet_warn_if_lossy,
	.warn_about_new = jet_warn_if_lossy,
	.limits = jet_get_limits,
	.set_attribute = jet_set_attribute,
	.check_attribute = jet_check_attribute,
	.get_attribute = jet_get_attribute,
	.backend = ATTR_ON_NATS,
	.push = jet_push,
	/* No push_commit is needed: a push waits for the server's answers. */
	.room = jet_room,
	.set_awaiting_room = jet_set_awaiting_room,
	.announce_chained = jet_announce_chained,
	.find_group = jet_find_group,
	.set_demand = jet_set_demand,
	.has_pending_take = jet_has_pending_take,
	.hold_safety = jet_hold_safety,
	.begin_retry = jet_begin_retry,
	.finish = jet_finish_background_work,
	.take = jet_take,
	.claim_next = jet_claim_next,
	.settle = jet_settle,
	.settle_each = jet_settle_each,
	/* No sync is needed: the server confirms every acknowledgement. */
	.format_receipt = jet_format_receipt,
	.settle_receipts = jet_settle_receipts,
	.wait = jet_wait_for_change,
	.wait_fd = jet_get_wait_fd,
	.depth = jet_depth,
	.stats = jet_stats,
	.add_slow_stats = jet_add_slow_stats,
	.browse = jet_browse,
	.find = jet_find,
	/* get_hold_info is missing: the server does not name holders. */
	.dead_next = jet_dead_next,
	.requeue_or_rm_dead = jet_requeue_or_rm_dead,
	.find_new_seq = jet_find_new_seq,
	.cancel = jet_cancel,
	.purge = jet_purge,
	.repair = jet_repair,
};
