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
#define BACKLOG_PLACES_MAX	UINT64_C(1000)
#define BACKLOG_MEMORY_MAX	(UINT64_C(8) << 20)
/* A failed batch is split into single jobs, even if the buffer is full. */
#define SPLIT_PLACES_MAX	(2 * BACKLOG_PLACES_MAX)

enum place_state { PLACE_WAITING, PLACE_RUNNING, PLACE_DONE };

struct place {
	TAILQ_ENTRY(place) link;
	struct reorder_buffer *buffer;
	enum place_state state;
	/* While the job runs, its slot has the messages. */
	struct deliveries messages;
	uint64_t least_seq;	/* No message here has a lower seq. */
	uint64_t memory;	/* The messages' share of backlog.memory. */
	struct spool output;
	bool succeeded;		/* The output is that of a successful try. */
	bool lost_output;
	bool notified;		/* A message was cancelled while the job ran. */
	bool slot_knows;	/* place_was_notified() has reported that. */
};

TAILQ_HEAD(places, place);

/* The totals of all places whose jobs are not running. */
struct backlog {
	uint64_t places;
	uint64_t memory;	/* Bytes of their messages. */
	uint64_t output;	/* Bytes of their output. */
	uint64_t files;
};

struct reorder_buffer {
	struct source *source;
	struct queue *queue;
	struct queue_holder *holder;
	struct places places;
	struct backlog backlog;
	uint64_t files_max, output_max;
	struct stall stall;
	struct ordered_writer writer;
	/* The queue's rate allows no retry before this time. */
	struct mono paced_until;
	bool has_seen_keys;
	bool halted;
	bool interrupted;
	bool blocked;		/* The first place waits for our reader. */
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
	    .into = consumer->into }, .output_max = tempqueue_choose_bound(),
	    .files_max = (uint64_t)sysconf(_SC_OPEN_MAX) / 4 };
	TAILQ_INIT(&buffer->places);
	if (queue_holder_open(buffer->queue, &buffer->holder) == -1)
		exit(queue_warn(consumer->options->path, NULL));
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
reorder_holder(const struct reorder_buffer *buffer)
{
	return buffer->holder;
}

int
reorder_error(const struct reorder_buffer *buffer)
{
	return buffer->error_status;
}

/* --- places --------------------------------------------------------------- */

static struct place *
make_place(struct reorder_buffer *buffer, enum place_state state,
    uint64_t least_seq)
{
	struct place *place = malloc(sizeof(*place));

	if (place == NULL)
		err(EX_OSERR, NULL);
	*place = (struct place){ .buffer = buffer, .state = state,
	    .least_seq = least_seq, .output = SPOOL_EMPTY };
	TAILQ_INIT(&place->messages);
	if (state != PLACE_RUNNING)
		buffer->backlog.places++;
	return place;
}

static void
discard_output(struct place *place)
{
	struct backlog *backlog = &place->buffer->backlog;

	if (place->state == PLACE_DONE) {
		backlog->output -= place->output.len;
		backlog->files -= place->output.file_fd != -1;
	}
	spool_release(&place->output);
	place->state = PLACE_WAITING;
}

static void
remove_if_empty(struct place *place)
{
	if (!TAILQ_EMPTY(&place->messages))
		return;
	discard_output(place);
	place->buffer->backlog.places--;
	place->buffer->backlog.memory -= place->memory;
	TAILQ_REMOVE(&place->buffer->places, place, link);
	free(place);
}

/* Return the memory that a delivery needs, once its bundle is split. */
static uint64_t
measure_message(const struct delivery *delivery)
{
	const struct queue_message *message = &delivery->message;

	return delivery->messages_cnt * sizeof(*delivery) +
	    delivery_measure_payloads(delivery) + message->key_len +
	    message->id_len;
}

static void
keep_message(struct place *place, struct delivery *delivery,
    struct deliveries *from)
{
	place->memory += measure_message(delivery);
	place->buffer->backlog.memory += measure_message(delivery);
	delivery_move(delivery, from, &place->messages);
}

static void
uncount_message(struct place *place, const struct delivery *delivery)
{
	place->memory -= measure_message(delivery);
	place->buffer->backlog.memory -= measure_message(delivery);
}

/* Give the message back without a delay, or the next qpop would skip it. */
static void
return_message(struct place *place, struct delivery *delivery)
{
	delivery->facts.is_abandoned = true;
	source_decide_end(delivery);
	if (delivery->end.disposition == QUEUE_RETRY)
		delivery->due_ns = queue_due_after(place->buffer->queue, 0);
	uncount_message(place, delivery);
	source_collect(delivery, &place->messages);
}

/*
 * Give up the cancelled messages.  The rest of their batch runs again, because
 * the output was that of the whole batch.
 */
static void
drop_cancelled(struct place *place)
{
	struct delivery *delivery, *next = NULL;

	deliveries_split(&place->messages);
	TAILQ_FOREACH_SAFE(delivery, &place->messages, link, next) {
		if (!source_is_revoked(delivery))
			continue;
		discard_output(place);
		return_message(place, delivery);
	}
}

static bool
has_any_appended(const struct into *into, const struct deliveries *messages)
{
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, messages, link) {
		struct queue_message message = delivery->message;

		for (size_t i = 0; i < delivery->messages_cnt; i++) {
			if (into_has(into, &message))
				return true;
			message.seq++;
		}
	}
	return false;
}

/* Acknowledge the messages that are in the file of --into; returns how many. */
static size_t
acknowledge_appended(struct place *place)
{
	const struct into *into = place->buffer->writer.into;
	struct delivery *delivery, *next = NULL;
	size_t cnt = 0;

	if (into == NULL || !has_any_appended(into, &place->messages))
		return 0;
	deliveries_split(&place->messages);
	TAILQ_FOREACH_SAFE(delivery, &place->messages, link, next) {
		if (!into_has(into, &delivery->message))
			continue;
		uncount_message(place, delivery);
		delivery->facts.is_appended = true;
		source_decide_end(delivery);
		source_collect(delivery, &place->messages);
		cnt++;
	}
	return cnt;
}

static void
keep_unseen_messages(struct place *place, struct deliveries *unseen)
{
	while (!TAILQ_EMPTY(unseen)) {
		struct delivery *delivery = TAILQ_FIRST(unseen);

		source_reset_try(delivery);
		keep_message(place, delivery, unseen);
	}
}

/* Under -u, only the next output of a key can prove that the last was read. */
uint64_t
reorder_find_done_below(const struct reorder_buffer *buffer)
{
	uint64_t least_seq = UINT64_MAX;
	const struct place *place;

	if (!sink_limits()->needs_next_output || !buffer->has_seen_keys)
		return 0;
	TAILQ_FOREACH(place, &buffer->places, link)
		least_seq = MIN(least_seq, place->least_seq);
	return least_seq;
}

void
reorder_add(struct reorder_buffer *buffer, struct deliveries *taken)
{
	struct place *place = make_place(buffer, PLACE_WAITING, UINT64_MAX);
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, taken, link) {
		place->least_seq = MIN(place->least_seq, delivery->message.seq);
		buffer->has_seen_keys |= delivery->message.key != NULL;
	}
	TAILQ_INSERT_TAIL(&buffer->places, place, link);
	keep_unseen_messages(place, taken);
	stall_end(&buffer->stall);
	/* The work of an earlier qpop does not count for -n. */
	buffer->source->consumer->taken -= acknowledge_appended(place);
	remove_if_empty(place);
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
	if (backlog->places < buffer->source->consumer->options->jobs)
		return true;
	return backlog->places < BACKLOG_PLACES_MAX &&
	    backlog->memory < BACKLOG_MEMORY_MAX;
}

/* No limit applies to the first place, because all others wait for it. */
static bool
limits_allow_start(const struct place *place)
{
	const struct reorder_buffer *buffer = place->buffer;
	const struct delivery *first = TAILQ_FIRST(&place->messages);

	if (place == TAILQ_FIRST(&buffer->places))
		return true;
	if (!has_room_for_output(buffer))
		return false;
	if (TAILQ_NEXT(first, link) == NULL && first->messages_cnt == 1)
		return true;
	return buffer->backlog.places < SPLIT_PLACES_MAX;
}

/* When may the place's next job start?  The answer may be MONO_NEVER. */
static struct mono
find_start_time(const struct place *place)
{
	const struct delivery *first = TAILQ_FIRST(&place->messages);
	const struct reorder_buffer *buffer = place->buffer;
	int64_t left_ns = 0;

	if (place->state != PLACE_WAITING || !limits_allow_start(place))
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
 * Ask the queue whether the place's first message may run now.  After a result
 * of false, the place may have been freed.
 */
static bool
request_next_try(struct place *place)
{
	struct delivery *first = TAILQ_FIRST(&place->messages);
	struct reorder_buffer *buffer = place->buffer;
	int64_t wait_ns;

	if (first->end.reason == END_UNSEEN)
		return true;
	if (queue_begin_retry(buffer->queue, source_claim_of(first),
	    first->message.seq, count_tries(first), &wait_ns) == 0) {
		buffer->paced_until = mono_after(wait_ns);
		return wait_ns == 0;
	}
	if (errno == ESTALE) {
		return_message(place, first);
		remove_if_empty(place);
	} else {
		take_report_failure(buffer->source->consumer, NULL);
	}
	return false;
}

/* A message that has failed runs alone, or it would use up others' tries. */
static bool
shares_job_with_next(const struct delivery *delivery)
{
	const struct delivery *next = TAILQ_NEXT(delivery, link);

	return next != NULL &&
	    next->end.disposition == delivery->end.disposition &&
	    count_tries(delivery) == 0 && count_tries(next) == 0;
}

/* The job gets a new place, before the messages that go on waiting. */
static struct place *
split_off_job(struct place *waiting, struct deliveries *messages)
{
	struct place *job = make_place(waiting->buffer, PLACE_RUNNING,
	    waiting->least_seq);
	bool more = true;

	TAILQ_INSERT_BEFORE(waiting, job, link);
	while (more) {
		struct delivery *delivery = TAILQ_FIRST(&waiting->messages);

		more = shares_job_with_next(delivery);
		delivery->message.attempt = count_tries(delivery) + 1;
		source_reset_try(delivery);
		uncount_message(waiting, delivery);
		delivery_move(delivery, &waiting->messages, messages);
	}
	remove_if_empty(waiting);
	return job;
}

struct place *
reorder_start_job(struct reorder_buffer *buffer, struct deliveries *messages)
{
	struct place *place = TAILQ_FIRST(&buffer->places), *next = NULL;

	if (place != NULL && place->state == PLACE_WAITING)
		stall_watch(&buffer->stall, TAILQ_FIRST(&place->messages));
	TAILQ_FOREACH_SAFE(place, &buffer->places, link, next)
		if (place->state == PLACE_WAITING &&
		    mono_passed(find_start_time(place)) &&
		    request_next_try(place))
			return split_off_job(place, messages);
	return NULL;
}

/* --- a running job -------------------------------------------------------- */

int
place_connect(struct place *place)
{
	return spool_connect(&place->output);
}

bool
place_has_writer(const struct place *place)
{
	return pipe_has_writer(place->output.pipe_fd);
}

bool
place_was_notified(struct place *place)
{
	bool is_new = place->notified && !place->slot_knows;

	place->slot_knows = true;
	return is_new;
}

static void
report_lost_output(struct place *place)
{
	struct reorder_buffer *buffer = place->buffer;

	place->lost_output = true;
	if (buffer->error_status != 0)
		return;
	buffer->error_status = exit_status_made(errno);
	warnx("%s: cannot keep the output of a job: %s; set TMPDIR to another "
	    "directory", fsdur_temp_dir(), strerror(errno));
}

int
place_end_output(struct place *place, bool succeeded)
{
	struct reorder_buffer *buffer = place->buffer;
	int has_writer = spool_finish(&place->output);

	if (has_writer == -1)
		report_lost_output(place);
	if (place->lost_output)
		return -1;
	place->succeeded = succeeded;
	if (succeeded && has_writer == 1 && !buffer->warned_left_behind &&
	    !buffer->source->consumer->options->quiet) {
		warnx(MUX_LEFT_BEHIND);
		buffer->warned_left_behind = true;
	}
	return 0;
}

void
place_collect(struct place *place, struct delivery *delivery,
    struct deliveries *list)
{
	if (delivery->end.disposition == QUEUE_DIE ||
	    delivery->end.reason == END_HOLD_LOST)
		source_collect(delivery, list);
	else
		keep_message(place, delivery, list);
}

void
place_postpone(struct place *place, struct deliveries *unseen)
{
	struct place *next = make_place(place->buffer, PLACE_WAITING,
	    place->least_seq);

	TAILQ_INSERT_AFTER(&place->buffer->places, place, next, link);
	keep_unseen_messages(next, unseen);
	remove_if_empty(next);
}

void
place_leave(struct place *place)
{
	struct backlog *backlog = &place->buffer->backlog;

	backlog->places++;
	if (place->succeeded) {
		place->state = PLACE_DONE;
		backlog->output += place->output.len;
		backlog->files += place->output.file_fd != -1;
	} else {
		discard_output(place);
	}
	if (place->notified)
		drop_cancelled(place);
	remove_if_empty(place);
}

/* --- writing -------------------------------------------------------------- */

/* Could further output be written right after that of this place? */
static enum sink_forecast
predict_output_after(const struct place *place)
{
	const struct place *next = TAILQ_NEXT(place, link);

	while (next != NULL && next->state == PLACE_DONE) {
		if (next->output.len > 0)
			return SINK_MORE_READY;
		next = TAILQ_NEXT(next, link);
	}
	return SINK_MORE_LATER;
}

static void
describe_output(struct place *place)
{
	struct delivery *delivery;

	TAILQ_FOREACH(delivery, &place->messages, link) {
		delivery->printed.is_empty = place->output.len == 0;
		delivery->printed.has_keys = place->buffer->has_seen_keys;
	}
}

static enum ordered_progress
write_place(struct place *place)
{
	struct ordered_writer *writer = &place->buffer->writer;
	enum ordered_progress progress = ORDERED_WRITTEN;

	describe_output(place);
	/* After qctl nack --force, a message can be in the buffer twice. */
	if (writer->written == 0 && acknowledge_appended(place) > 0)
		discard_output(place);
	else
		progress = ordered_writer_write(writer, &place->output,
		    &place->messages, predict_output_after(place));
	if (progress == ORDERED_UNREADABLE)
		report_lost_output(place);
	remove_if_empty(place);
	return progress;
}

/* Returns true if more can be written without waiting. */
static bool
write_done_places(struct reorder_buffer *buffer)
{
	struct place *place, *next = NULL;

	TAILQ_FOREACH_SAFE(place, &buffer->places, link, next) {
		enum ordered_progress progress;

		if (buffer->has_gap || place->state != PLACE_DONE ||
		    place != TAILQ_FIRST(&buffer->places))
			break;
		progress = write_place(place);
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
reorder_step(struct reorder_buffer *buffer)
{
	struct place *place;
	bool more = false;

	TAILQ_FOREACH(place, &buffer->places, link) {
		if (place->output.readable && spool_fill(&place->output) == -1)
			report_lost_output(place);
		if (place->output.readable)
			more = true;
	}
	if (write_done_places(buffer))
		more = true;
	return more;
}

struct mono
reorder_deadline(const struct reorder_buffer *buffer, bool starved)
{
	const struct place *first = TAILQ_FIRST(&buffer->places);
	struct mono at = MONO_NEVER;
	const struct place *place;

	/* A finished job has become the first since the last step. */
	if (first != NULL && first->state == PLACE_DONE && !buffer->blocked)
		return mono_now();
	if (starved && !buffer->halted)
		TAILQ_FOREACH(place, &buffer->places, link)
			at = mono_earlier(at, find_start_time(place));
	return at;
}

bool
reorder_is_empty(const struct reorder_buffer *buffer)
{
	return TAILQ_EMPTY(&buffer->places);
}

bool
reorder_has_output(const struct reorder_buffer *buffer)
{
	const struct place *first = TAILQ_FIRST(&buffer->places);

	return first != NULL && first->state == PLACE_DONE && !buffer->has_gap;
}

void
reorder_count(const struct reorder_buffer *buffer, struct meter_counts *counts)
{
	const struct place *place;

	TAILQ_FOREACH(place, &buffer->places, link) {
		size_t cnt = deliveries_count(&place->messages);

		counts->running -= cnt;
		counts->left += cnt;
	}
}

/* --- giving messages up --------------------------------------------------- */

void
reorder_interrupt(struct reorder_buffer *buffer)
{
	buffer->interrupted = true;
}

void
reorder_halt(struct reorder_buffer *buffer)
{
	struct place *place = TAILQ_FIRST(&buffer->places), *next = NULL;

	buffer->halted = true;
	if (place != NULL && place->state == PLACE_WAITING)
		buffer->has_gap = true;
	if (!buffer->has_gap)
		return;
	TAILQ_FOREACH_SAFE(place, &buffer->places, link, next) {
		if (place->state == PLACE_RUNNING)
			continue;
		while (!TAILQ_EMPTY(&place->messages))
			return_message(place, TAILQ_FIRST(&place->messages));
		remove_if_empty(place);
	}
}

void
reorder_inspect(struct reorder_buffer *buffer)
{
	bool notified = queue_holder_poll_cancel(buffer->holder);
	struct place *place, *next = NULL;

	TAILQ_FOREACH_SAFE(place, &buffer->places, link, next) {
		bool half_written = place == TAILQ_FIRST(&buffer->places) &&
		    buffer->writer.written > 0;

		(void)source_check_holds(&place->messages);
		if (notified && place->state == PLACE_RUNNING) {
			place->notified = true;
			place->slot_knows = false;
		} else if (notified && !half_written) {
			drop_cancelled(place);
			remove_if_empty(place);
		}
	}
}
