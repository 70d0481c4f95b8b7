/*
 * jet: a queue that is a stream of a NATS server, as the second kind of
 * ops.h; dsqueue(5) says what is stored where.
 *
 * Calls run from here through verbs/, consume/ and stream/ down to wire/.
 */

#include "lib/queue/nats/verbs/verbs.h"

#include <sys/param.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"

#define PAUSE_FIRST_NS	(10 * NUM_NS_PER_MS)
#define PAUSE_MAX_NS	(NUM_NS_PER_S / 2)

/* --- opening ------------------------------------------------------------- */

static void
jet_close(struct queue *queue)
{
	struct jet *q = jet_of(queue);

	if (q->taker != NULL)
		taker_close(q->taker);
	jet_producer_close(q);
	jet_letters_close(q);
	free(q->browser);
	jet_disconnect(q);
}

static int
jet_open(struct queue **qp, const char *path, enum queue_mode mode,
    queue_slow slow, const void *slow_arg)
{
	struct jet *q = jet_connect(path, slow, slow_arg);

	if (q == NULL)
		return -1;
	q->mode = mode;
	if ((jet_read(q) == -1 && (errno != ENOTDIR || mode != QUEUE_MEND ||
	    jet_mend_description(q) == -1)) ||
	    (mode != QUEUE_READ && jet_finish(q) == -1)) {
		jet_disconnect(q);
		return -1;
	}
	if (q->set.made == 0 && slow != NULL)
		slow(slow_arg, "its creation was interrupted; the next push "
		    "completes it", 0);
	*qp = (struct queue *)(void *)q;
	return 0;
}

static void
jet_patience(struct queue *queue, struct mono deadline)
{
	struct jet *q = jet_of(queue);

	if (taker_has_thread(q->taker))
		taker_patience(q->taker, deadline);
	else
		q->patience = deadline;
}

static const char *
jet_id(const struct queue *queue)
{
	return ((const struct jet *)(const void *)queue)->set.id;
}

static int
jet_group(struct queue *queue, const char *name, uint32_t *group)
{
	const struct jet *q = jet_of(queue);

	for (size_t i = 0; i < q->set.groups_cnt; i++)
		if (strcmp(q->set.groups[i], name) == 0) {
			*group = (uint32_t)i + 1;
			return 0;
		}
	return fail_with(ESRCH);
}

static void
jet_limits(struct queue *queue, struct queue_limits *limits)
{
	struct jet *q = jet_of(queue);

	if (taker_has_thread(q->taker)) {
		taker_limits(q->taker, limits);
		return;
	}
	/* Do not wait a second time for a server that has just been silent. */
	if (!q->calls.gave_up)
		(void)jet_refresh(q);
	jet_known_limits(q, limits);
}

/* --- work in the background, and waiting --------------------------------- */

/* If there can be no taker, the next take reports why. */
static void
jet_want(struct queue *queue, uint64_t cnt)
{
	struct jet_taker *taker = taker_get(jet_of(queue));

	if (taker != NULL)
		taker_want(taker, cnt);
}

static bool
jet_pending(const struct queue *queue)
{
	const struct jet *q = (const struct jet *)(const void *)queue;

	return q->taker != NULL && taker_pending(q->taker);
}

static int
jet_finish_work(struct queue *queue)
{
	struct jet_taker *taker = jet_of(queue)->taker;

	return taker == NULL ? 0 : taker_finish(taker);
}

static int
jet_wait_fd(struct queue *queue)
{
	const struct jet_taker *taker = jet_of(queue)->taker;

	return taker == NULL ? -1 : taker_wait_fd(taker);
}

static int
jet_wait(struct queue *queue, int64_t due_ns, int fd, struct mono deadline)
{
	struct jet *q = jet_of(queue);
	int rc;

	(void)due_ns;
	if (q->taker != NULL)
		return taker_wait(q->taker, fd, deadline);
	/* Nobody announces room, or that the last message is gone. */
	q->pause_ns = MAX(PAUSE_FIRST_NS, MIN(2 * q->pause_ns, PAUSE_MAX_NS));
	jet_receive(q);
	rc = line_wait(q->line, 1, fd, sooner(deadline,
	    mono_after(q->pause_ns)));
	if (rc == -1 && errno != ETIMEDOUT)
		return -1;
	return mono_passed(deadline) ? fail_with(ETIMEDOUT) : 0;
}

static void
jet_waiting(struct queue *queue, bool on)
{
	if (!on)
		jet_of(queue)->pause_ns = 0;
}

const struct queue_ops queue_jet_ops = {
	.create = jet_create,
	.open = jet_open,
	.close = jet_close,
	.remove = jet_remove,
	.patience = jet_patience,
	.id = jet_id,
	.warn_if_lossy = jet_warn_if_lossy,
	.warn_about_new = jet_warn_if_lossy,
	.limits = jet_limits,
	.set = jet_set,
	.check = jet_check,
	.get = jet_get_attribute,
	.backend = ATTR_ON_NATS,
	.push = jet_push,
	/* .push_commit: the server has answered each of them */
	.room = jet_room,
	.waiting = jet_waiting,
	.announce_relay = jet_announce_relay,
	.group = jet_group,
	.want = jet_want,
	.pending = jet_pending,
	.grip = jet_grip,
	.try_again = jet_try_again,
	.finish = jet_finish_work,
	.take = jet_take,
	.claim_next = jet_claim_next,
	.settle = jet_settle,
	.settle_each = jet_settle_each,
	/* .sync: what is acknowledged was heard */
	.receipt = jet_receipt,
	.receipts = jet_receipts,
	.wait = jet_wait,
	.wait_fd = jet_wait_fd,
	.depth = jet_depth,
	.stats = jet_stats,
	.complete_stats = jet_complete_stats,
	.browse = jet_browse,
	.find = jet_find,
	/* .hold: the server does not tell */
	.dead_next = jet_dead_next,
	.dead_many = jet_dead_many,
	.renumbered = jet_renumbered,
	.cancel = jet_cancel,
	.purge = jet_purge,
	.repair = jet_repair,
};
