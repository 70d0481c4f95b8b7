/* reorder_buffer: hold the jobs of -k, so that they print in order. */

#include "reorder_buffer.h"

#include <sys/param.h>

#include <err.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ordered_writer.h"
#include "stall_warning.h"
#include "cmd/qpop/io/epoll_events.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"
#include "lib/qcli/diagnostics.h"
#include "lib/qpipe/tempqueue.h"

/* These limit the backlog; qpop-output(7) states them. */
#define BACKLOG_ENTRIES_MAX	UINT64_C(1000)
#define BACKLOG_MEMORY_MAX	(UINT64_C(8) << 20)
/* A failed batch is split into single jobs, even if the buffer is full. */
#define SPLIT_ENTRIES_MAX	(2 * BACKLOG_ENTRIES_MAX)

enum entry_state { ENTRY_WAITING, ENTRY_RUNNING, ENTRY_DONE };

struct entry {
	TAILQ_ENTRY(entry) link;
	struct reorder_buffer *buffer;
	enum entry_state state;
	/* While the job runs, its slot has the messages. */
	struct deliveries messages;
	uint64_t least_seq;	/* No message here has a lower seq. */
	uint64_t memory;	/* The messages' share of backlog.memory. */
	struct spool output;
	bool succeeded;		/* The output is that of a successful try. */
	bool lost_output;
	bool notified;		/* A message was cancelled while the job ran. */
	bool slot_knows;	/* The slot has been told of that. */
};

TAILQ_HEAD(entries, entry);

/* The totals of all entries whose jobs are not running. */
struct backlog {
	uint64_t entries;
	uint64_t memory;	/* Bytes of their messages. */
	uint64_t output;	/* Bytes of their output. */
	uint64_t files;
};

struct reorder_buffer {
	struct source *source;
	struct queue *queue;
	struct queue_holder *holder;
	struct entries entries;
	struct backlog backlog;
	uint64_t files_max, output_max;
	struct stall stall;
	struct ordered_writer writer;
	/* The queue's rate allows no retry before this time. */
	struct mono paced_until;
	bool has_seen_keys;
	bool halted;
	bool interrupted;
	bool blocked;		/* The first entry waits for our reader. */
	bool has_gap;		/* A job is missing, so nothing may follow. */
	bool warned_left_behind;
	int error_status;
};

struct reorder_buffer *
reorder_open(struct source *source, struct mux *mux)
{
	const struct consumer *consumer = source->consumer;
	struct reorder_buffer *buffer = malloc(sizeof(*buffer));

	if (buffer == NULL)
		err(EX_OSERR, NULL);
	*buffer = (struct reorder_buffer){ .source = source,
	    .queue = consumer->queue, .writer = { .mux = mux,
	    .into = consumer->into },
	    .output_max = tempqueue_choose_size_limit(),
	    .files_max = (uint64_t)sysconf(_SC_OPEN_MAX) / 4 };
	TAILQ_INIT(&buffer->entries);
	if (queue_holder_open(buffer->queue, &buffer->holder) == -1)
		exit(queue_report_error(consumer->options->path, NULL));
	return buffer;
}

void
reorder_close(struct reorder_buffer *buffer)
{
	if (buffer != NULL)
		queue_holder_close(buffer->queue, buffer->holder);
	free(buffer);
}

struct queue_holder *
reorder_claim_holder(const struct reorder_buffer *buffer)
{
	return buffer->holder;
}

int
reorder_error(const struct reorder_buffer *buffer)
{
	return buffer->error_status;
}

/* --- entries -------------------------------------------------------------- */

static struct entry *
allocate_entry(struct reorder_buffer *buffer, enum entry_state state,
    uint64_t least_seq)
{
	struct entry *entry = malloc(sizeof(*entry));

	if (entry == NULL)
		err(EX_OSERR, NULL);
	*entry = (struct entry){ .buffer = buffer, .state = state,
	    .least_seq = least_seq, .output = SPOOL_EMPTY };
	TAILQ_INIT(&entry->messages);
	if (state != ENTRY_RUNNING)
		buffer->backlog.entries++;
	return entry;
}

static void
discard_output(struct entry *entry)
{
	struct backlog *backlog = &entry->buffer->backlog;

	if (entry->state == ENTRY_DONE) {
		backlog->output -= entry->output.len;
		backlog->files -= entry->output.file_fd != -1;
	}
	spool_release(&entry->output);
	entry->state = ENTRY_WAITING;
}

static void
remove_if_empty(struct entry *entry)
{
	if (!TAILQ_EMPTY(&entry->messages))
		return;
	discard_output(entry);
	entry->buffer->backlog.entries--;
	entry->buffer->backlog.memory -= entry->memory;
	TAILQ_REMOVE(&entry->buffer->entries, entry, link);
	free(entry);
}

/* Return the memory that a delivery needs, once its bundle is split. */
static uint64_t
measure_message_memory(const struct delivery *delivery)
{
	const struct queue_message *message = &delivery->message;

	return delivery->messages_cnt * sizeof(*delivery) +
	    delivery_measure_payloads(delivery) + message->key_len +
	    message->id_len;
}

static void
move_message_to_entry(struct entry *entry, struct delivery *delivery,
    struct deliveries *from)
{
	entry->memory += measure_message_memory(delivery);
	entry->buffer->backlog.memory += measure_message_memory(delivery);
	delivery_move_to_list(delivery, from, &entry->messages);
}

static void
subtract_message_memory(struct entry *entry, const struct delivery *delivery)
{
	entry->memory -= measure_message_memory(delivery);
	entry->buffer->backlog.memory -= measure_message_memory(delivery);
}

/* Give the message back without a delay, or the next qpop would skip it. */
static void
return_message_to_queue(struct entry *entry, struct delivery *delivery)
{
	delivery->facts.is_abandoned = true;
	source_decide_disposition(delivery);
	if (delivery->end.disposition == QUEUE_RETRY)
		delivery->due_ns = queue_due_after(entry->buffer->queue, 0);
	subtract_message_memory(entry, delivery);
	source_submit_disposition(delivery, &entry->messages);
}

/*
 * Give up the cancelled messages.  The rest of their batch runs again, because
 * the output was that of the whole batch.
 */
static void
drop_cancelled(struct entry *entry)
{
	struct delivery *delivery, *next = NULL;

	deliveries_unbundle(&entry->messages);
	TAILQ_FOREACH_SAFE(delivery, &entry->messages, link, next) {
		if (!source_is_revoked(delivery))
			continue;
		discard_output(entry);
		return_message_to_queue(entry, delivery);
	}
}

static bool
is_any_already_in_file(const struct into *into,
    const struct deliveries *messages)
{
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, messages, link) {
		struct queue_message message = delivery->message;

		for (size_t i = 0; i < delivery->messages_cnt; i++) {
			if (into_has_message(into, &message))
				return true;
			message.seq++;
		}
	}
	return false;
}

/* Acknowledge the messages that are in the file of --into; returns how many. */
static size_t
ack_those_already_in_file(struct entry *entry)
{
	const struct into *into = entry->buffer->writer.into;
	struct delivery *delivery, *next = NULL;
	size_t cnt = 0;

	if (into == NULL || !is_any_already_in_file(into, &entry->messages))
		return 0;
	deliveries_unbundle(&entry->messages);
	TAILQ_FOREACH_SAFE(delivery, &entry->messages, link, next) {
		if (!into_has_message(into, &delivery->message))
			continue;
		subtract_message_memory(entry, delivery);
		delivery->facts.is_appended = true;
		source_decide_disposition(delivery);
		source_submit_disposition(delivery, &entry->messages);
		cnt++;
	}
	return cnt;
}

static void
keep_unstarted_messages(struct entry *entry, struct deliveries *unseen)
{
	while (!TAILQ_EMPTY(unseen)) {
		struct delivery *delivery = TAILQ_FIRST(unseen);

		source_reset_try(delivery);
		move_message_to_entry(entry, delivery, unseen);
	}
}

/* Under -u, only the next output of a key can prove that the last was read. */
uint64_t
reorder_lowest_buffered_seq(const struct reorder_buffer *buffer)
{
	uint64_t least_seq = UINT64_MAX;
	const struct entry *entry;

	if (!sink_limits()->needs_next_output || !buffer->has_seen_keys)
		return 0;
	TAILQ_FOREACH(entry, &buffer->entries, link)
		least_seq = MIN(least_seq, entry->least_seq);
	return least_seq;
}

void
reorder_add(struct reorder_buffer *buffer, struct deliveries *taken)
{
	struct entry *entry = allocate_entry(buffer, ENTRY_WAITING, UINT64_MAX);
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, taken, link) {
		entry->least_seq = MIN(entry->least_seq, delivery->message.seq);
		buffer->has_seen_keys |= delivery->message.key != NULL;
	}
	TAILQ_INSERT_TAIL(&buffer->entries, entry, link);
	keep_unstarted_messages(entry, taken);
	stall_reset_timer(&buffer->stall);
	/* The work of an earlier qpop does not count for -n. */
	buffer->source->consumer->taken -= ack_those_already_in_file(entry);
	remove_if_empty(entry);
}

/* --- starting a job ------------------------------------------------------- */

static bool
has_room_for_output(const struct reorder_buffer *buffer)
{
	return buffer->backlog.output < buffer->output_max &&
	    buffer->backlog.files < buffer->files_max;
}

bool
reorder_has_room(const struct reorder_buffer *buffer)
{
	const struct backlog *backlog = &buffer->backlog;

	if (!has_room_for_output(buffer))
		return false;
	/* However large the batches are, each slot may be one job ahead. */
	if (backlog->entries < buffer->source->consumer->options->jobs)
		return true;
	return backlog->entries < BACKLOG_ENTRIES_MAX &&
	    backlog->memory < BACKLOG_MEMORY_MAX;
}

/* No limit applies to the first entry, because all others wait for it. */
static bool
limits_allow_start(const struct entry *entry)
{
	const struct reorder_buffer *buffer = entry->buffer;
	const struct delivery *first = TAILQ_FIRST(&entry->messages);

	if (entry == TAILQ_FIRST(&buffer->entries))
		return true;
	if (!has_room_for_output(buffer))
		return false;
	if (TAILQ_NEXT(first, link) == NULL && first->messages_cnt == 1)
		return true;
	return buffer->backlog.entries < SPLIT_ENTRIES_MAX;
}

/* When may the entry's next job start?  The answer may be MONO_NEVER. */
static struct mono
find_start_time(const struct entry *entry)
{
	const struct delivery *first = TAILQ_FIRST(&entry->messages);
	const struct reorder_buffer *buffer = entry->buffer;
	int64_t left_ns = 0;

	if (entry->state != ENTRY_WAITING || !limits_allow_start(entry))
		return MONO_NEVER;
	if (first->end.reason == END_UNSEEN)
		return mono_now();
	if (first->due_ns != 0)
		left_ns = queue_due_left(buffer->queue, first->due_ns);
	if (left_ns > 0)
		return mono_after(left_ns);
	return buffer->paced_until;
}

static uint32_t
count_tries(const struct delivery *delivery)
{
	if (delivery->end.disposition == QUEUE_RETRY)
		return delivery->message.attempt;
	return delivery->message.attempt - 1;
}

/*
 * Ask the queue whether the entry's first message may run now.  After a result
 * of false, the entry may have been freed.
 */
static bool
request_next_try(struct entry *entry)
{
	struct delivery *first = TAILQ_FIRST(&entry->messages);
	struct reorder_buffer *buffer = entry->buffer;
	int64_t wait_ns;

	if (first->end.reason == END_UNSEEN)
		return true;
	if (queue_begin_retry(buffer->queue, source_claim_of(first),
	    first->message.seq, count_tries(first), &wait_ns) == 0) {
		buffer->paced_until = mono_after(wait_ns);
		return wait_ns == 0;
	}
	if (errno == ESTALE) {
		return_message_to_queue(entry, first);
		remove_if_empty(entry);
	} else {
		take_report_failure(buffer->source->consumer, NULL);
	}
	return false;
}

/* A message that has failed runs alone, or it would use up others' tries. */
static bool
can_batch_with_next(const struct delivery *delivery)
{
	const struct delivery *next = TAILQ_NEXT(delivery, link);

	return next != NULL &&
	    next->end.disposition == delivery->end.disposition &&
	    count_tries(delivery) == 0 && count_tries(next) == 0;
}

/* The job gets a new entry, before the messages that go on waiting. */
static struct entry *
split_off_job(struct entry *waiting, struct deliveries *messages)
{
	struct entry *job = allocate_entry(waiting->buffer, ENTRY_RUNNING,
	    waiting->least_seq);
	bool more = true;

	TAILQ_INSERT_BEFORE(waiting, job, link);
	while (more) {
		struct delivery *delivery = TAILQ_FIRST(&waiting->messages);

		more = can_batch_with_next(delivery);
		delivery->message.attempt = count_tries(delivery) + 1;
		source_reset_try(delivery);
		subtract_message_memory(waiting, delivery);
		delivery_move_to_list(delivery, &waiting->messages, messages);
	}
	remove_if_empty(waiting);
	return job;
}

struct entry *
reorder_start_job(struct reorder_buffer *buffer, struct deliveries *messages)
{
	struct entry *entry = TAILQ_FIRST(&buffer->entries), *next = NULL;

	if (entry != NULL && entry->state == ENTRY_WAITING)
		stall_warn_if_overdue(&buffer->stall,
		    TAILQ_FIRST(&entry->messages));
	TAILQ_FOREACH_SAFE(entry, &buffer->entries, link, next)
		if (entry->state == ENTRY_WAITING &&
		    mono_passed(find_start_time(entry)) &&
		    request_next_try(entry))
			return split_off_job(entry, messages);
	return NULL;
}

/* --- a running job -------------------------------------------------------- */

int
entry_open_job_pipe(struct entry *entry)
{
	return spool_open_job_pipe(&entry->output);
}

bool
entry_pipe_has_writer(const struct entry *entry)
{
	return pipe_has_writer(entry->output.pipe_fd);
}

bool
entry_take_cancel_notice(struct entry *entry)
{
	bool is_new = entry->notified && !entry->slot_knows;

	entry->slot_knows = true;
	return is_new;
}

static void
report_lost_output(struct entry *entry)
{
	struct reorder_buffer *buffer = entry->buffer;

	entry->lost_output = true;
	if (buffer->error_status != 0)
		return;
	buffer->error_status = exit_status_for_create(errno);
	warnx("%s: cannot keep the output of a job: %s; set TMPDIR to another "
	    "directory", fsdur_get_temp_dir(), strerror(errno));
}

int
entry_finish_spooling(struct entry *entry, bool succeeded)
{
	struct reorder_buffer *buffer = entry->buffer;
	int has_writer = spool_finish(&entry->output);

	if (has_writer == -1)
		report_lost_output(entry);
	if (entry->lost_output)
		return -1;
	entry->succeeded = succeeded;
	if (succeeded && has_writer == 1 && !buffer->warned_left_behind &&
	    !buffer->source->consumer->options->quiet) {
		warnx(MUX_LEFT_BEHIND);
		buffer->warned_left_behind = true;
	}
	return 0;
}

void
entry_keep_or_submit_message(struct entry *entry, struct delivery *delivery,
    struct deliveries *list)
{
	if (delivery->end.disposition == QUEUE_DIE ||
	    delivery->end.reason == END_HOLD_LOST)
		source_submit_disposition(delivery, list);
	else
		move_message_to_entry(entry, delivery, list);
}

void
entry_postpone_unstarted(struct entry *entry, struct deliveries *unseen)
{
	struct entry *next = allocate_entry(entry->buffer, ENTRY_WAITING,
	    entry->least_seq);

	TAILQ_INSERT_AFTER(&entry->buffer->entries, entry, next, link);
	keep_unstarted_messages(next, unseen);
	remove_if_empty(next);
}

void
entry_end_job(struct entry *entry)
{
	struct backlog *backlog = &entry->buffer->backlog;

	backlog->entries++;
	if (entry->succeeded) {
		entry->state = ENTRY_DONE;
		backlog->output += entry->output.len;
		backlog->files += entry->output.file_fd != -1;
	} else {
		discard_output(entry);
	}
	if (entry->notified)
		drop_cancelled(entry);
	remove_if_empty(entry);
}

/* --- writing -------------------------------------------------------------- */

/* Could further output be written right after that of this entry? */
static enum sink_forecast
predict_output_after(const struct entry *entry)
{
	const struct entry *next = TAILQ_NEXT(entry, link);

	while (next != NULL && next->state == ENTRY_DONE) {
		if (next->output.len > 0)
			return SINK_MORE_READY;
		next = TAILQ_NEXT(next, link);
	}
	return SINK_MORE_LATER;
}

static void
record_output_facts(struct entry *entry)
{
	struct delivery *delivery;

	TAILQ_FOREACH(delivery, &entry->messages, link) {
		delivery->printed.is_empty = entry->output.len == 0;
		delivery->printed.has_keys = entry->buffer->has_seen_keys;
	}
}

static enum ordered_progress
write_entry_output(struct entry *entry)
{
	struct ordered_writer *writer = &entry->buffer->writer;
	enum ordered_progress progress = ORDERED_WRITTEN;

	record_output_facts(entry);
	/* After qctl nack --force, a message can be in the buffer twice. */
	if (writer->written == 0 && ack_those_already_in_file(entry) > 0)
		discard_output(entry);
	else
		progress = ordered_writer_write(writer, &entry->output,
		    &entry->messages, predict_output_after(entry));
	if (progress == ORDERED_UNREADABLE)
		report_lost_output(entry);
	remove_if_empty(entry);
	return progress;
}

/* Returns true if more can be written without waiting. */
static bool
write_finished_entries(struct reorder_buffer *buffer)
{
	struct entry *entry, *next = NULL;

	TAILQ_FOREACH_SAFE(entry, &buffer->entries, link, next) {
		enum ordered_progress progress;

		if (buffer->has_gap || entry->state != ENTRY_DONE ||
		    entry != TAILQ_FIRST(&buffer->entries))
			break;
		progress = write_entry_output(entry);
		buffer->blocked = progress == ORDERED_BLOCKED;
		if (progress == ORDERED_UNFINISHED)
			return true;
		if (buffer->blocked && !buffer->interrupted)
			break;
		if (progress != ORDERED_WRITTEN)
			buffer->has_gap = true;
	}
	return false;
}

bool
reorder_spool_and_write(struct reorder_buffer *buffer)
{
	struct entry *entry;
	bool more = false;

	TAILQ_FOREACH(entry, &buffer->entries, link) {
		if (entry->output.readable &&
		    spool_read_from_pipe(&entry->output) == -1)
			report_lost_output(entry);
		if (entry->output.readable)
			more = true;
	}
	if (write_finished_entries(buffer))
		more = true;
	return more;
}

struct mono
reorder_deadline(const struct reorder_buffer *buffer, bool starved)
{
	const struct entry *first = TAILQ_FIRST(&buffer->entries);
	struct mono at = MONO_NEVER;
	const struct entry *entry;

	/* A finished job has become the first since the last step. */
	if (first != NULL && first->state == ENTRY_DONE && !buffer->blocked)
		return mono_now();
	if (starved && !buffer->halted)
		TAILQ_FOREACH(entry, &buffer->entries, link)
			at = mono_earlier(at, find_start_time(entry));
	return at;
}

bool
reorder_is_empty(const struct reorder_buffer *buffer)
{
	return TAILQ_EMPTY(&buffer->entries);
}

bool
reorder_has_output(const struct reorder_buffer *buffer)
{
	const struct entry *first = TAILQ_FIRST(&buffer->entries);

	return first != NULL && first->state == ENTRY_DONE && !buffer->has_gap;
}

void
reorder_adjust_progress_counts(const struct reorder_buffer *buffer,
    struct meter_counts *counts)
{
	const struct entry *entry;

	TAILQ_FOREACH(entry, &buffer->entries, link) {
		size_t cnt = deliveries_count_messages(&entry->messages);

		counts->running -= cnt;
		counts->left += cnt;
	}
}

/* --- giving messages up --------------------------------------------------- */

void
reorder_stop_awaiting_reader(struct reorder_buffer *buffer)
{
	buffer->interrupted = true;
}

void
reorder_halt(struct reorder_buffer *buffer)
{
	struct entry *entry = TAILQ_FIRST(&buffer->entries), *next = NULL;

	buffer->halted = true;
	if (entry != NULL && entry->state == ENTRY_WAITING)
		buffer->has_gap = true;
	if (!buffer->has_gap)
		return;
	TAILQ_FOREACH_SAFE(entry, &buffer->entries, link, next) {
		if (entry->state == ENTRY_RUNNING)
			continue;
		while (!TAILQ_EMPTY(&entry->messages))
			return_message_to_queue(entry,
			    TAILQ_FIRST(&entry->messages));
		remove_if_empty(entry);
	}
}

void
reorder_check_cancellations(struct reorder_buffer *buffer)
{
	bool notified = queue_holder_poll_cancel(buffer->holder);
	struct entry *entry, *next = NULL;

	TAILQ_FOREACH_SAFE(entry, &buffer->entries, link, next) {
		bool half_written = entry == TAILQ_FIRST(&buffer->entries) &&
		    buffer->writer.written > 0;

		(void)source_find_weakest_hold(&entry->messages);
		if (notified && entry->state == ENTRY_RUNNING) {
			entry->notified = true;
			entry->slot_knows = false;
		} else if (notified && !half_written) {
			drop_cancelled(entry);
			remove_if_empty(entry);
		}
	}
}
