/*
 * atomic: store all of standard input or none of it, for qpush -A.
 *
 * Input that fits into one batch is pushed as that batch.  Larger input is
 * first spooled to an unlinked temporary file, until it has ended without an
 * error.  Other producers are therefore locked out only while the spool is
 * copied into the queue.
 */

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "qpush.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"

/* This header precedes each batch in the temporary file. */
struct spool_head {
	size_t len;
	uint32_t count, flags;
	uint64_t payload_bytes;
};

struct spool {
	int fd;				/* The temporary file, or -1. */
	off_t end;
	uint64_t batches, count;
	struct queue_batch last;	/* This batch is not in the file yet. */
	bool needs_single_batch;
};

static int
spool_open(struct spool *spool, struct failure *failure)
{
	char path[4096];

	if (snprintf(path, sizeof(path), "%s/qpush.XXXXXX",
	    fsdur_get_temp_dir()) >= (int)sizeof(path))
		return fail_errno(failure,
		    "cannot create a temporary file in TMPDIR", ENAMETOOLONG);
	if ((spool->fd = mkostemp(path, O_CLOEXEC)) == -1)
		return fail(failure, exit_status_for_create(errno), "%s: %s",
		    path, strerror(errno));
	(void)unlink(path);
	return 0;
}

static int
spool_write(struct spool *spool, const void *data, size_t len,
    struct failure *failure)
{
	if (fsdur_pwrite_all(spool->fd, data, len, spool->end) == -1)
		return fail_errno(failure, "cannot use the temporary file",
		    errno);
	spool->end += (off_t)len;
	return 0;
}

/* Append the batch that is in memory to the temporary file, and empty it. */
static int
spool_flush(struct spool *spool, struct failure *failure)
{
	struct queue_batch *batch = &spool->last;
	struct spool_head head = { .len = batch->len, .count = batch->count,
	    .flags = batch->flags, .payload_bytes = batch->payload_bytes };

	if (spool->fd == -1 && spool_open(spool, failure) == -1)
		return -1;
	if (spool_write(spool, &head, sizeof(head), failure) == -1 ||
	    spool_write(spool, batch->data, batch->len, failure) == -1)
		return -1;
	spool->batches++;
	queue_batch_clear(batch);
	return 0;
}

/* Read the batch at offset *at of the file, and advance *at past it. */
static int
spool_read(const struct spool *spool, off_t *at, struct queue_batch *batch,
    struct failure *failure)
{
	struct spool_head head;

	if (fsdur_pread_all(spool->fd, &head, sizeof(head), *at) !=
	    (ssize_t)sizeof(head))
		return fail_errno(failure, "cannot use the temporary file",
		    EIO);
	queue_batch_clear(batch);
	if (queue_batch_reserve(batch, head.len) == -1)
		return fail_errno(failure, "cannot buffer the messages", errno);
	if (fsdur_pread_all(spool->fd, batch->data, head.len,
	    *at + (off_t)sizeof(head)) != (ssize_t)head.len)
		return fail_errno(failure, "cannot use the temporary file",
		    EIO);
	batch->len = head.len;
	batch->count = head.count;
	batch->flags = head.flags;
	batch->payload_bytes = head.payload_bytes;
	*at += (off_t)(sizeof(head) + head.len);
	return 0;
}

/* Read all of the input into the spool. */
static int
spool_input(struct spool *spool, const struct store *store,
    struct source *source, struct maker *maker, struct failure *failure)
{
	uint64_t max = store->limits.max_messages,
	    max_bytes = store->limits.max_bytes;
	struct frame_record record;
	int rc;

	do {
		if (source_fill_buffer(source, failure) == -1)
			return -1;
		maker->now_ns = wall_now_ns();
		while ((rc = source_next_record(source, maker, &record,
		    failure)) == 1) {
			if (max != 0 && maker->records == max)
				return fail(failure, EX_DATAERR,
				    "%s: the input has more than max-messages "
				    "(%" PRIu64 ")", store->options->path, max);
			if (spool->last.len >= BATCH_BYTES &&
			    !spool->needs_single_batch &&
			    spool_flush(spool, failure) == -1)
				return -1;
			maker->lacks_delimiter = record.used == record.len;
			if (maker_add_record(maker, &spool->last, record.data,
			    record.len, failure) == -1)
				return -1;
		}
		if (rc == -1)
			return -1;
		if (max_bytes != 0 && (uint64_t)spool->end + spool->last.len >
		    max_bytes)
			return fail(failure, EX_DATAERR, "%s: the input is "
			    "larger than the queue's max-bytes limit",
			    store->options->path);
		meter_show(0, source->bytes);
	} while (!source->eof);
	if (source->interrupted)
		return fail(failure, EX_TEMPFAIL, "interrupted");
	return 0;
}

/*
 * Push all batches as one atomic push.  Return 0 on success, 1 if the queue has
 * no room, and -1 on error.
 */
static int
push_spooled_batches(struct spool *spool, struct store *store,
    struct queue_batch *batch, struct queue_pushed *pushed,
    struct failure *failure)
{
	uint64_t first = 0;
	off_t at = 0;
	int rc;

	for (uint64_t i = 0; i < spool->batches; i++) {
		if (spool_read(spool, &at, batch, failure) == -1)
			return -1;
		rc = store_push(store, batch, QUEUE_PUSH_MORE, i == 0, pushed,
		    failure);
		if (rc != 0)
			return rc;
		if (i == 0)
			first = pushed->seq;
	}
	rc = store_push(store, &spool->last, 0, false, pushed, failure);
	pushed->seq = first;
	return rc;
}

static int
store_spool(struct spool *spool, struct store *store, struct failure *failure)
{
	struct queue_pushed pushed;
	struct queue_batch batch;
	int rc = 0;

	queue_batch_init(&batch);
	store->atomic_cnt = spool->count;
	do {
		rc = push_spooled_batches(spool, store, &batch, &pushed,
		    failure);
		if (rc != 0)
			queue_push_abandon(store->queue);
		if (rc == 1 && store_wait_for_room(store, failure) == -1)
			rc = -1;
	} while (rc == 1);
	if (rc == 0)
		rc = store_commit(store, &pushed, spool->count, failure);
	queue_batch_release(&batch);
	return rc;
}

int
atomic_push_input(struct store *store, int fd, struct failure *failure)
{
	const struct options *options = store->options;
	struct maker maker;
	struct spool spool = { .fd = -1 };
	struct source source;
	int rc;

	maker_init(&maker, options, store->limits.max_message);
	/*
	 * The queue can check ids and max-per-key only if an atomic push is a
	 * single batch.
	 */
	spool.needs_single_batch = may_have_ids(options) ||
	    store->limits.max_per_key != 0;
	queue_batch_init(&spool.last);
	if (source_init(&source, fd, &options->how, maker_record_max(&maker),
	    failure) == -1)
		return -1;
	rc = spool_input(&spool, store, &source, &maker, failure);
	spool.count = maker.records;
	source_release(&source);
	if (rc == 0 && spool.count > 0)
		rc = spool.batches > 0 ? store_spool(&spool, store, failure) :
		    store_batch_atomically(store, &spool.last, failure);
	queue_batch_release(&spool.last);
	maker_release(&maker);
	if (spool.fd != -1)
		(void)close(spool.fd);
	return rc;
}
