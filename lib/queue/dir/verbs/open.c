/* open: open and close a queue, one layer after the other. */

#include <errno.h>
#include <signal.h>
#include <stdlib.h>

#include "verbs.h"
#include "lib/queue/dir/disk/holder_liveness.h"

static int
open_disk_and_engine(struct queue *q, const char *path,
    const char *settings_name)
{
	uint64_t segment_max;

	if (disk_open(&q->disk, path, settings_name) == -1)
		return -1;
	/* Exceeding the limit on file sizes must be an error, not a signal. */
	signal(SIGXFSZ, SIG_IGN);
	if (engine_open(&q->engine, &q->disk) == -1)
		return -1;
	/* With max-bytes, small segments let space be freed in small steps. */
	segment_max = attr_cached(&q->disk, ATTR_MAX_BYTES) / 8;
	if (segment_max != 0 && segment_max < q->disk.log.limit)
		q->disk.log.limit = segment_max < QUEUE_SEGMENT_MIN ?
		    QUEUE_SEGMENT_MIN : segment_max;
	return 0;
}

int
dir_open(struct queue **qp, const char *path, enum queue_mode mode,
    queue_warn_fn slow, const void *slow_arg)
{
	return dir_open_as(qp, path, "queue", mode, slow, slow_arg);
}

int
dir_open_as(struct queue **qp, const char *path, const char *settings_name,
    enum queue_mode mode, queue_warn_fn slow, const void *slow_arg)
{
	struct queue *q;

	if ((q = calloc(1, sizeof(*q))) == NULL)
		return -1;
	q->producer.waiting_fd = -1;
	q->taker.tuning = default_tuning;
	q->disk.files.mode = mode;
	q->browser.end_seq = UINT64_MAX;
	q->disk.files.slow = slow;
	q->disk.files.slow_arg = slow_arg;
	if (open_disk_and_engine(q, path, settings_name) == -1) {
		int saved_errno = errno;

		dir_close(q);
		errno = saved_errno;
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
	dir_set_awaiting_room(q, false);
	producer_index_ids(q);
	engine_close(q->engine);
	ahead_release(&q->taker.ahead);
	buf_release(&q->taker.copies.bytes);
	free(q->taker.rows);
	/* With unsettled claims the FIFO stays, so others find us dead. */
	if (q->taker.open_claims == 0)
		holder_remove(&q->disk, q->disk.holder, -1);
	disk_close(&q->disk);
	free(q);
}
