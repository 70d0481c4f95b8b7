/* open: open and close a queue, one layer after the other. */

#include <errno.h>
#include <signal.h>
#include <stdlib.h>

#include "lib/queue/dir/disk/holder.h"
#include "verbs.h"

static int
open_all(struct queue *q, const char *path, const char *text)
{
	uint64_t most;

	if (disk_open(&q->disk, path, text) == -1)
		return -1;
	signal(SIGXFSZ, SIG_IGN);	/* a limit is an error, not a death */
	if (engine_open(&q->engine, &q->disk) == -1)
		return -1;
	/* A bounded queue gives space back in small pieces. */
	most = attr_cached(&q->disk, ATTR_MAX_BYTES) / 8;
	if (most != 0 && most < q->disk.log.limit)
		q->disk.log.limit = most < QUEUE_SEGMENT_MIN ?
		    QUEUE_SEGMENT_MIN : most;
	return 0;
}

int
dir_open(struct queue **qp, const char *path, enum queue_mode mode,
    queue_slow slow, const void *slow_arg)
{
	return dir_open_as(qp, path, "queue", mode, slow, slow_arg);
}

int
dir_open_as(struct queue **qp, const char *path, const char *text,
    enum queue_mode mode, queue_slow slow, const void *slow_arg)
{
	struct queue *q;

	if ((q = calloc(1, sizeof(*q))) == NULL)
		return -1;
	q->producer.waiting_fd = -1;
	q->taker.tuning = default_tuning;
	q->disk.files.mode = mode;
	q->browser.seen = UINT64_MAX;
	q->disk.files.slow = slow;
	q->disk.files.slow_arg = slow_arg;
	if (open_all(q, path, text) == -1) {
		int saved = errno;

		dir_close(q);
		errno = saved;
		return -1;
	}
	*qp = q;
	return 0;
}

void
dir_close(struct queue *q)
{
	if (q == NULL)
		return;
	dir_push_abandon(q);
	dir_waiting(q, false);
	producer_leave(q);
	engine_close(q->engine);
	ahead_release(&q->taker.ahead);
	buf_release(&q->taker.copies.bytes);
	free(q->taker.rows);
	/* What is still taken waits again once the FIFO has no reader. */
	if (q->taker.open_claims == 0)
		holder_remove(&q->disk, q->disk.holder, -1);
	disk_close(&q->disk);
	free(q);
}
