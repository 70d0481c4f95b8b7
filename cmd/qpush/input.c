/*
 * input: read standard input and split it into records, in a thread that runs
 * while the previous batch is being stored.
 *
 * The reading thread owns the current batch while it adds records (INPUT_BUSY).
 * It gives the batch up while it waits for input or for a free batch
 * (INPUT_PARKED), so a single message is stored at once.  All records that
 * arrive while the disk is busy share the next sync.
 */

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "qpush.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/chain/confirm_stored_input.h"
#include "lib/chain/save_unstored_input.h"
#include "lib/os/thread.h"

#define PIPE_BYTES	(1 << 20)

/* --- splitting a stream into records ------------------------------------- */

int
source_init(struct source *source, int fd, const struct frame *how,
    size_t record_max, struct failure *failure)
{
	memset(source, 0, sizeof(*source));
	source->fd = fd;
	source->cap = BATCH_BYTES;
	if ((source->data = malloc(source->cap)) == NULL)
		return fail_errno(failure, "cannot read the input", errno);
	frame_reader_init(&source->frames, how, record_max);
	/*
	 * A failure is harmless: the input is no pipe, or the user has reached
	 * the limit for pipe buffers.
	 */
	(void)fcntl(fd, F_SETPIPE_SZ, PIPE_BYTES);
	return 0;
}

void
source_release(struct source *source)
{
	free(source->data);
	source->data = NULL;
	buf_release(&source->titles);
}

/* Drop the consumed bytes, and double the buffer if it is still full. */
static int
make_buffer_room(struct source *source, struct failure *failure)
{
	size_t cap = source->cap;
	unsigned char *larger;

	if (source->from > 0) {
		memmove(source->data, source->data + source->from,
		    source->to - source->from);
		source->to -= source->from;
		source->from = 0;
	}
	if (source->to < source->cap)
		return 0;
	if (__builtin_mul_overflow(cap, 2, &cap) ||
	    (larger = realloc(source->data, cap)) == NULL)
		return fail_errno(failure, "cannot read the input", ENOMEM);
	source->data = larger;
	source->cap = cap;
	return 0;
}

/* Return the offset in the input at which the next record begins. */
static uint64_t
next_record_offset(const struct source *source)
{
	return source->bytes - (source->to - source->from);
}

/*
 * Did the input end early?  ^C ends the producer too, perhaps within a record.
 */
static bool
is_input_cut_short(struct source *source)
{
	if (qpush_was_signalled())
		return true;
	if (source->from == source->to ||
	    !confirm_is_last_record_torn(next_record_offset(source)))
		return false;
	warnx("qpop ended in the middle of a record, which is not stored");
	source->from = source->to;
	return true;
}

int
source_fill_buffer(struct source *source, struct failure *failure)
{
	struct pollfd fds[3] = {
		{ .fd = source->fd, .events = POLLIN },
		{ .fd = qpush_wake_fd(), .events = POLLIN },
		{ .fd = nameless_qpop_fd(), .events = POLLIN },
	};
	ssize_t n;

	if (make_buffer_room(source, failure) == -1)
		return -1;
	if (poll(fds, 3, -1) == -1) {
		if (errno == EINTR)
			return 0;
		return fail_errno(failure, "cannot wait for events", errno);
	}
	/*
	 * Stop after a signal, or if qpop has ended.  If the input has ended as
	 * well as qpop, it is complete, and does not count as interrupted.
	 */
	if (fds[1].revents != 0 ||
	    (fds[2].revents != 0 && fds[0].revents != POLLHUP)) {
		source->eof = source->interrupted = true;
		return 0;
	}
	n = confirm_read_and_count_input(source->fd, source->data + source->to,
	    source->cap - source->to);
	if (n == -1) {
		if (errno == EINTR || errno == EAGAIN)
			return 0;
		return fail(failure, EX_IOERR, "stdin: %s",
		    strerror(errno));
	}
	if (n == 0) {
		source->eof = true;
		source->interrupted = is_input_cut_short(source);
		if (!source->interrupted)
			nameless_note_end_of_input();
	}
	source->to += (size_t)n;
	source->bytes += (uint64_t)n;
	return 0;
}

static void
report_skipped_rows(struct maker *maker, enum table_result result)
{
	const struct table *table = &maker->table;

	if (maker->options->quiet)
		return;
	if (result == TABLE_HEADER && table->titles > 0)
		warnx("line %" PRIu64 " is the header; skipped %u row%s above "
		    "it", table->line, table->titles,
		    table->titles == 1 ? "" : "s");
	if (result == TABLE_HEADER_AGAIN && !maker->warned_of_second_header) {
		warnx("line %" PRIu64 " repeats the header; such rows are "
		    "skipped", table->line);
		maker->warned_of_second_header = true;
	}
}

/*
 * Keep a copy of a skipped row above the header.  If the input comes from qpop,
 * that row may be the rest of an earlier table, and must not be lost.
 */
static int
save_row_above_header(struct source *source, const struct table *table,
    size_t len)
{
	if (table->titles == source->titles_cnt || !confirm_is_wanted())
		return 0;
	source->titles_cnt = table->titles;
	return buf_put(&source->titles, source->data + source->from, len);
}

/* A row of a table can span lines, so the table finds its own records. */
static int
read_table_row(struct source *source, struct maker *maker,
    struct frame_record *record, struct failure *failure)
{
	enum table_result result;

	maker->table.row_max = source->frames.max;
	do {
		result = table_next_row(&maker->table,
		    source->data + source->from, source->to - source->from,
		    source->eof && !source->interrupted, record);
		if (result == TABLE_MORE)
			return 0;
		if (result == TABLE_BAD)
			return fail(failure, EX_DATAERR, "%s",
			    maker->table.why);
		if (result == TABLE_NO_MEMORY ||
		    save_row_above_header(source, &maker->table,
		    record->used) == -1)
			return fail_errno(failure, "cannot read the table",
			    ENOMEM);
		report_skipped_rows(maker, result);
		source->from += record->used;
	} while (result != TABLE_ROW);
	maker->line = maker->table.line;
	return 1;
}

int
source_next_record(struct source *source, struct maker *maker,
    struct frame_record *record, struct failure *failure)
{
	char size[24];
	int rc;

	if (has_selector_kind(maker->options, FIELD_COLUMN))
		return read_table_row(source, maker, record, failure);
	rc = frame_next(&source->frames, source->data + source->from,
	    source->to - source->from, source->eof &&
	    !source->interrupted, record);
	if (rc == 0)
		return 0;
	maker->line++;
	if (rc == 1) {
		source->from += record->used;
		return 1;
	}
	if (errno == EMSGSIZE)
		return fail_bad_record(failure, maker,
		    "longer than max-message (%s)",
		    num_format_size(maker->max_message, size, sizeof(size)));
	return fail_bad_record(failure, maker,
	    "the input ends in the middle of this record");
}

/* --- the reading thread -------------------------------------------------- */

/*
 * Let the storing thread take the current batch.  If that batch is full, move
 * on to the next, and wait until it is free.  Return false if the reading
 * thread has to stop.
 */
static bool
offer_batch_to_storing_thread(struct input *input, bool full)
{
	bool stop;

	confirm_submit_milestones();
	pthread_mutex_lock(&input->lock);
	if (full) {
		input->full++;
		input->filling = (input->filling + 1) % BATCHES_MAX;
	}
	input->state = INPUT_PARKED;
	pthread_cond_broadcast(&input->changed);
	while (input->full == BATCHES_MAX && !input->stop)
		pthread_cond_wait(&input->changed, &input->lock);
	stop = input->stop;
	pthread_mutex_unlock(&input->lock);
	return !stop;
}

/* Take the current batch back, and refresh the size limit and the time. */
static void
resume_filling(struct input *input)
{
	pthread_mutex_lock(&input->lock);
	input->state = INPUT_BUSY;
	pthread_mutex_unlock(&input->lock);
	input->maker.max_message = input->max_message;
	input->maker.now_ns = wall_now_ns();
	input->source.frames.max = maker_record_max(&input->maker);
}

static int
add_confirmation_point(struct input *input, uint64_t position)
{
	if (confirm_add_milestone(input->maker.records, position) == -1)
		return fail_errno(&input->failure, "cannot read the input",
		    errno);
	return 0;
}

/*
 * This is the fast path for lines that only have to be copied into the batch.
 * It stops at a full batch, and leaves any unusual record to
 * source_next_record() and maker_add_record().
 */
static int
add_plain_records(struct input *input, bool confirms_each)
{
	struct queue_batch *batch = &input->batches[input->filling];
	struct source *source = &input->source;
	struct maker *maker = &input->maker;

	while (batch->len < BATCH_BYTES) {
		const unsigned char *line = source->data + source->from;
		const unsigned char *end = memchr(line,
		    source->frames.how.delim, source->to - source->from);
		size_t len;

		if (end == NULL)
			break;
		len = (size_t)(end - line);
		if (len > maker->max_message || queue_batch_add_plain(batch,
		    line, len, maker->now_ns) == -1)
			break;
		source->from += len + 1;
		maker->line++;
		maker->records++;
		if (confirms_each &&
		    add_confirmation_point(input,
		    next_record_offset(source)) == -1)
			return -1;
	}
	return 0;
}

/*
 * Add all complete records of the buffer to batches.  Return 0 on success, 1 if
 * the thread has to stop, and -1 on error.
 */
static int
add_records(struct input *input)
{
	struct source *source = &input->source;
	bool confirms_each = confirm_is_wanted();
	bool is_plain = maker_is_payload_only(&input->maker);
	struct frame_record record;
	int rc;

	while ((rc = source_next_record(source, &input->maker, &record,
	    &input->failure)) == 1) {
		input->maker.lacks_delimiter = record.used == record.len;
		if (maker_add_record(&input->maker,
		    &input->batches[input->filling], record.data, record.len,
		    &input->failure) == -1)
			return -1;
		if (confirms_each &&
		    add_confirmation_point(input,
		    next_record_offset(source)) == -1)
			return -1;
		if (is_plain && add_plain_records(input, confirms_each) == -1)
			return -1;
		if (input->batches[input->filling].len < BATCH_BYTES)
			continue;
		if (!offer_batch_to_storing_thread(input, true))
			return 1;
		resume_filling(input);
	}
	if (rc == -1)
		return -1;
	/*
	 * Confirm an incomplete last record too, or the qpop that wrote it
	 * would keep waiting.
	 */
	if (confirm_add_partial_record(input->maker.records, source->bytes,
	    source->data + source->from, source->to - source->from) == -1)
		return fail_errno(&input->failure, "cannot read the input",
		    errno);
	return 0;
}

static void *
run_reader_thread(void *arg)
{
	struct input *input = arg;
	int rc;

	do {
		if (!offer_batch_to_storing_thread(input, false))
			break;
		rc = source_fill_buffer(&input->source, &input->failure);
		resume_filling(input);
		if (rc == 0)
			rc = add_records(input);
	} while (rc == 0 && !input->source.eof);

	confirm_submit_milestones();
	pthread_mutex_lock(&input->lock);
	input->state = INPUT_ENDED;
	pthread_cond_broadcast(&input->changed);
	pthread_mutex_unlock(&input->lock);
	return NULL;
}

int
input_start(struct input *input, const struct options *options, int fd,
    uint64_t max_message, struct failure *failure)
{
	int error;

	memset(input, 0, sizeof(*input));
	maker_init(&input->maker, options, max_message);
	input->max_message = max_message;
	if (source_init(&input->source, fd, &options->how,
	    maker_record_max(&input->maker), failure) == -1)
		return -1;
	for (size_t i = 0; i < BATCHES_MAX; i++)
		queue_batch_init(&input->batches[i]);
	pthread_mutex_init(&input->lock, NULL);
	pthread_cond_init(&input->changed, NULL);
	input->state = INPUT_BUSY;
	if (thread_start(&input->thread, run_reader_thread, input,
	    NULL) == -1) {
		error = errno;
		source_release(&input->source);
		return fail_errno(failure, "cannot start a thread", error);
	}
	return 0;
}

int
input_take_batch(struct input *input, struct queue_batch *batch, bool *more)
{
	struct queue_batch empty = *batch,
	    *first = &input->batches[input->first];
	int got = 0;

	pthread_mutex_lock(&input->lock);
	/*
	 * Wait for a full batch, or for a partial one that the reading thread
	 * has offered.
	 */
	while (input->full == 0 && (input->state == INPUT_BUSY ||
	    (input->state == INPUT_PARKED && first->count == 0)))
		pthread_cond_wait(&input->changed, &input->lock);
	if (first->count > 0) {
		*batch = *first;
		*first = empty;
		got = 1;
	}
	if (input->full > 0) {
		input->first = (input->first + 1) % BATCHES_MAX;
		input->full--;
		pthread_cond_broadcast(&input->changed);
	}
	*more = input->full > 0;
	pthread_mutex_unlock(&input->lock);
	return got;
}

void
input_stop(struct input *input)
{
	pthread_mutex_lock(&input->lock);
	input->stop = true;
	pthread_cond_broadcast(&input->changed);
	pthread_mutex_unlock(&input->lock);
	qpush_wake_reader();
	pthread_join(input->thread, NULL);
	save_unstored_input("qpush", &input->source.titles);
	source_release(&input->source);
	for (size_t i = 0; i < BATCHES_MAX; i++)
		queue_batch_release(&input->batches[i]);
	maker_release(&input->maker);
	pthread_mutex_destroy(&input->lock);
	pthread_cond_destroy(&input->changed);
}
