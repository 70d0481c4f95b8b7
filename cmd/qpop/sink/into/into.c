/* into: append output to the file of --into, and commit it. */

#include "into.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "result_count_memo.h"
#include "target_file.h"
#include "lib/base/crc.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"
#include "lib/qcli/diagnostics.h"
#include "lib/queue/admin.h"

/*
 * Dropping acknowledged messages from the record costs a sync of the queue, so
 * not every commit does it.
 */
#define FORGET_GAP_NS	NUM_NS_PER_S
#define RANGES_KEPT_MAX	64U
#define WRITEBACK_SIZE	(1U << 20)

struct into {
	struct into_origin origin;
	struct target target;
	struct commit_record record;	/* The next commit stores this. */
	struct memo memo;
	bool has_changes;	/* The record differs from the stored one. */
	uint64_t committed_length;
	uint64_t writeback_from;	/* See start_writeback(). */
	/*
	 * The file must not be cut back to committed_length: the later bytes
	 * may be in the stored record, or belong to another program.
	 */
	bool keeps_tail;
	struct mono forget_at;
	int status;
};

static void
free_into(struct into *into)
{
	target_release(&into->target);
	commit_record_release(&into->record);
	free(into);
}

/* Returns an exit status. */
static int
replace_commit_record(struct into *into)
{
	struct commit_record *record = &into->record;
	int status;

	status = target_verify_unchanged(&into->target, record->length,
	    &record->modified_ns);
	if (status != EX_OK) {
		into->keeps_tail = true;
		return status;
	}
	status = target_write_draft_record(&into->target, record);
	if (status != EX_OK)
		return status;
	memo_save(&into->memo, &into->target, record, &into->origin);
	status = target_publish_record(&into->target);
	if (status != EX_OK) {
		into->keeps_tail = true;
		return status;
	}
	into->committed_length = record->length;
	into->writeback_from = record->length;
	into->has_changes = false;
	return EX_OK;
}

int
into_open(struct into **intop, const char *path,
    const struct into_origin *origin)
{
	struct commit_record *record;
	struct into *into;
	int status;

	into = calloc(1, sizeof(*into));
	if (into == NULL)
		err(EX_OSERR, NULL);
	into->origin = *origin;
	into->forget_at = mono_after(FORGET_GAP_NS);
	record = &into->record;
	(void)strlcpy(record->queue_id, queue_id(origin->queue), QUEUE_ID_MAX);
	(void)strlcpy(record->group, origin->group_name, sizeof(record->group));
	status = target_open(&into->target, path, record);
	if (status == EX_OK) {
		memo_load_and_report(&into->memo, &into->target, record,
		    origin);
		record->closed = false;
		status = replace_commit_record(into);
	}
	if (status == EX_OK)
		*intop = into;
	else
		free_into(into);
	return status;
}

bool
into_has_message(const struct into *into, const struct queue_message *message)
{
	return commit_record_has_message(&into->record, message->epoch,
	    message->seq);
}

void
into_record_message(struct into *into, const struct queue_message *message)
{
	if (commit_record_add(&into->record, message->epoch,
	    message->seq) == -1)
		err(EX_OSERR, NULL);
	memo_count_result(&into->memo, &into->target, &into->origin);
	into->has_changes = true;
}

/*
 * Truncate at once, because on a full disk the queue needs the room to record
 * that the messages return.
 */
static void
remove_uncommitted(struct into *into)
{
	if (!into->keeps_tail)
		(void)fsdur_truncate(into->target.fd,
		    (off_t)into->committed_length);
}

/* Let the disk work while we write on, so that the commit waits less. */
static void
start_writeback(struct into *into)
{
	uint64_t end = into->record.length / WRITEBACK_SIZE * WRITEBACK_SIZE;

	if (end <= into->writeback_from)
		return;
	(void)sync_file_range(into->target.fd, (off_t)into->writeback_from,
	    (off_t)(end - into->writeback_from), SYNC_FILE_RANGE_WRITE);
	into->writeback_from = end;
}

int
into_write(struct into *into, const void *data, size_t len)
{
	struct commit_record *record = &into->record;

	if (into->status != EX_OK)
		return -1;
	into->has_changes = true;
	if (fsdur_pwrite_all(into->target.fd, data, len,
	    (off_t)record->length) == -1) {
		into->status = target_report_error(into->target.path);
		remove_uncommitted(into);
		return -1;
	}
	record->length += len;
	record->content_crc = crc32c_extend(record->content_crc, data, len);
	start_writeback(into);
	return 0;
}

/* Drop the messages that cannot come again.  Returns an exit status. */
static int
forget_acknowledged(struct into *into)
{
	const struct into_origin *origin = &into->origin;
	struct commit_record *record = &into->record;
	size_t kept = 0;

	for (size_t i = 0; i < record->ranges_cnt; i++) {
		struct committed_range range = record->ranges[i];
		enum queue_state state;
		int unfinished = queue_next_unacked(origin->queue,
		    origin->group, &range.first, range.last + 1, &state);

		if (unfinished == -1)
			return queue_report_error(into->origin.path, NULL);
		if (unfinished == 1)
			record->ranges[kept++] = range;
	}
	record->ranges_cnt = kept;
	into->forget_at = mono_after(FORGET_GAP_NS);
	if (queue_sync(origin->queue) == -1)
		return queue_report_error(into->origin.path, NULL);
	return EX_OK;
}

/* Returns an exit status. */
static int
commit_changes(struct into *into)
{
	int status = EX_OK;

	/*
	 * Messages of qpush -S are visible before they are durable.  If a power
	 * cut took one that is in the file, it would be pushed again as new.
	 */
	if (queue_commit_all(into->origin.queue) == -1)
		return queue_report_error(into->origin.path, NULL);
	if (mono_passed(into->forget_at) ||
	    into->record.ranges_cnt > RANGES_KEPT_MAX)
		status = forget_acknowledged(into);
	if (status == EX_OK)
		status = replace_commit_record(into);
	return status;
}

int
into_commit(struct into *into)
{
	if (into->status == EX_OK && into->has_changes) {
		into->status = commit_changes(into);
		if (into->status != EX_OK)
			remove_uncommitted(into);
	}
	return into->status == EX_OK ? 0 : -1;
}

int
into_error(const struct into *into)
{
	return into->status;
}

/* After a failure the record stays as it is, as after a crash. */
int
into_close(struct into *into, bool queue_failed)
{
	int status;

	if (into == NULL)
		return EX_OK;
	status = into->status;
	if (status == EX_OK && into->has_changes) {
		remove_uncommitted(into);
	} else if (status == EX_OK && !queue_failed) {
		into->record.closed = true;
		status = forget_acknowledged(into);
		if (status == EX_OK)
			status = replace_commit_record(into);
	}
	free_into(into);
	return status;
}
