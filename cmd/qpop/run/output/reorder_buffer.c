/* reorder_buffer: see reorder_buffer.h. */

#include "reorder_buffer.h"

#include <sys/param.h>

#include <err.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ordered_writer.h"
#include "stall_warning.h"
#include "cmd/qpop/io/events.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"
#include "lib/qcli/diagnostics.h"
#include "lib/qpipe/tempqueue.h"

/* These limit the backlog; qpop-output(7) states them. */
#define BACKLOG_PLACES_MAX	UINT64_C(1000)
#define BACKLOG_MEMORY_MAX	(UINT64_C(8) << 20)
/* A failed batch falls into single jobs, even in a full line. */
#define SPLIT_PLACES_MAX	(2 * BACKLOG_PLACES_MAX)

enum place_state { PLACE_WAITING, PLACE_RUNNING, PLACE_DONE };

struct place {
	TAILQ_ENTRY(place) link;
	struct order *order;
	enum place_state state;
	/* While the job runs, its slot has them. */
	struct deliveries messages;
	uint64_t least_seq;	/* None of them has a lower number. */
	uint64_t memory;	/* Their share of the backlog. */
	struct spool output;
	bool succeeded;		/* The output is that of a successful try. */
	bool lost_output;
	bool notified;		/* A message was cancelled while the job ran. */
	bool slot_knows;	/* place_was_notified() has said so. */
};

TAILQ_HEAD(places, place);

/* What the places that do not run hold together. */
struct backlog {
	uint64_t places;
	uint64_t memory;	/* Bytes of their messages. */
	uint64_t output;	/* Bytes of their output. */
	uint64_t files;
};

struct order {
	struct source *source;
	struct queue *queue;
	struct queue_holder *holder;
	struct places line;
	struct backlog backlog;
	uint64_t files_max, output_max;
	struct stall stall;
	struct outlet outlet;
	struct mono paced_until;	/* The queue allows no retry before. */
	bool has_seen_keys;
	bool halted;
	bool interrupted;
	bool blocked;		/* The first place waits for our reader. */
	bool has_gap;		/* A job is missing, so nothing may follow. */
	bool told_left_behind;
	int error_status;
};

struct order *
order_open(struct source *source, struct relay *relay)
{
	const struct consumer *consumer = source->consumer;
	struct order *order = malloc(sizeof(*order));

	if (order == NULL)
		err(EX_OSERR, NULL);
	*order = (struct order){ .source = source, .queue = consumer->q,
	    .outlet = { .relay = relay, .into = consumer->into },
	    .output_max = tempqueue_choose_bound(),
	    .files_max = (uint64_t)sysconf(_SC_OPEN_MAX) / 4 };
	TAILQ_INIT(&order->line);
	if (queue_holder_open(order->queue, &order->holder) == -1)
		exit(queue_warn(consumer->o->path, NULL));
	return order;
}

void
order_close(struct order *order)
{
	if (order != NULL)
		queue_holder_close(order->queue, order->holder);
	free(order);
}

struct queue_holder *
order_holder(const struct order *order)
{
	return order->holder;
}

int
order_error(const struct order *order)
{
	return order->error_status;
}

/* --- places --------------------------------------------------------------- */

static struct place *
make_place(struct order *order, enum place_state state, uint64_t least_seq)
{
	struct place *place = malloc(sizeof(*place));

	if (place == NULL)
		err(EX_OSERR, NULL);
	*place = (struct place){ .order = order, .state = state,
	    .least_seq = least_seq, .output = SPOOL_EMPTY };
	TAILQ_INIT(&place->messages);
	if (state != PLACE_RUNNING)
		order->backlog.places++;
	return place;
}

static void
discard_output(struct place *place)
{
	struct backlog *backlog = &place->order->backlog;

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
	place->order->backlog.places--;
	place->order->backlog.memory -= place->memory;
	TAILQ_REMOVE(&place->order->line, place, link);
	free(place);
}

/* A bundle counts for as much as it needs after a split. */
static uint64_t
measure_message(const struct delivery *delivery)
{
	const struct queue_message *m = &delivery->message;

	return delivery->messages_cnt * sizeof(*delivery) +
	    delivery_measure_payloads(delivery) + m->key_len + m->id_len;
}

static void
keep_message(struct place *place, struct delivery *delivery,
    struct deliveries *from)
{
	place->memory += measure_message(delivery);
	place->order->backlog.memory += measure_message(delivery);
	delivery_move(delivery, from, &place->messages);
}

static void
uncount_message(struct place *place, const struct delivery *delivery)
{
	place->memory -= measure_message(delivery);
	place->order->backlog.memory -= measure_message(delivery);
}

/* The message is ready at once, or the next qpop would pass it as delayed. */
static void
return_message(struct place *place, struct delivery *delivery)
{
	delivery->facts.is_abandoned = true;
	source_decide_end(delivery);
	if (delivery->end.disposition == QUEUE_RETRY)
		delivery->due_ns = queue_due(place->order->queue, 0);
	uncount_message(place, delivery);
	source_collect(delivery, &place->messages);
}

/* The other messages of a batch run again, for an output of their own. */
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
skip_appended(struct place *place)
{
	const struct into *into = place->order->outlet.into;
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
keep_unseen(struct place *place, struct deliveries *unseen)
{
	while (!TAILQ_EMPTY(unseen)) {
		struct delivery *delivery = TAILQ_FIRST(unseen);

		source_reset_try(delivery);
		keep_message(place, delivery, unseen);
	}
}

/* Under -u, only the next output of a key can prove that the last was read. */
uint64_t
order_find_done_below(const struct order *order)
{
	uint64_t least_seq = UINT64_MAX;
	const struct place *place;

	if (!sink_limits()->needs_next_output || !order->has_seen_keys)
		return 0;
	TAILQ_FOREACH(place, &order->line, link)
		least_seq = MIN(least_seq, place->least_seq);
	return least_seq;
}

void
order_add(struct order *order, struct deliveries *taken)
{
	struct place *place = make_place(order, PLACE_WAITING, UINT64_MAX);
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, taken, link) {
		place->least_seq = MIN(place->least_seq, delivery->message.seq);
		order->has_seen_keys |= delivery->message.key != NULL;
	}
	TAILQ_INSERT_TAIL(&order->line, place, link);
	keep_unseen(place, taken);
	stall_end(&order->stall);
	/* The work of an earlier qpop does not count for -n. */
	order->source->consumer->taken -= skip_appended(place);
	remove_if_empty(place);
}

/* --- starting a job ------------------------------------------------------- */

static bool
has_room_for_output(const struct order *order)
{
	return order->backlog.output < order->output_max &&
	    order->backlog.files < order->files_max;
}

bool
order_has_room(const struct order *order)
{
	const struct backlog *backlog = &order->backlog;

	if (!has_room_for_output(order))
		return false;
	/* However large the batches are, each slot may be one job ahead. */
	if (backlog->places < order->source->consumer->o->jobs)
		return true;
	return backlog->places < BACKLOG_PLACES_MAX &&
	    backlog->memory < BACKLOG_MEMORY_MAX;
}

/* No limit applies to the first place, because all others wait for it. */
static bool
limits_allow_start(const struct place *place)
{
	const struct order *order = place->order;
	const struct delivery *first = TAILQ_FIRST(&place->messages);

	if (place == TAILQ_FIRST(&order->line))
		return true;
	if (!has_room_for_output(order))
		return false;
	if (TAILQ_NEXT(first, link) == NULL && first->messages_cnt == 1)
		return true;
	return order->backlog.places < SPLIT_PLACES_MAX;
}

/* When may the place's next job start?  The answer may be MONO_NEVER. */
static struct mono
find_start_time(const struct place *place)
{
	const struct delivery *first = TAILQ_FIRST(&place->messages);
	const struct order *order = place->order;
	int64_t left_ns = 0;

	if (place->state != PLACE_WAITING || !limits_allow_start(place))
		return MONO_NEVER;
	if (first->end.reason == END_UNSEEN)
		return mono_now();
	if (first->due_ns != 0)
		left_ns = queue_due_left(order->queue, first->due_ns);
	if (left_ns > 0)
		return mono_after(left_ns);
	return order->paced_until;
}

static uint32_t
count_tries(const struct delivery *delivery)
{
	if (delivery->end.disposition == QUEUE_RETRY)
		return delivery->message.attempt;
	return delivery->message.attempt - 1;
}

/* Does the queue let the first message run now?  If not, the place may go. */
static bool
ask_for_try(struct place *place)
{
	struct delivery *first = TAILQ_FIRST(&place->messages);
	struct order *order = place->order;
	int64_t wait_ns;

	if (first->end.reason == END_UNSEEN)
		return true;
	if (queue_try_again(order->queue, source_claim_of(first),
	    first->message.seq, count_tries(first), &wait_ns) == 0) {
		order->paced_until = mono_after(wait_ns);
		return wait_ns == 0;
	}
	if (errno == ESTALE) {
		return_message(place, first);
		remove_if_empty(place);
	} else {
		take_failed(order->source->consumer, NULL);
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
	struct place *job = make_place(waiting->order, PLACE_RUNNING,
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
order_start_job(struct order *order, struct deliveries *messages)
{
	struct place *place = TAILQ_FIRST(&order->line), *next = NULL;

	if (place != NULL && place->state == PLACE_WAITING)
		stall_watch(&order->stall, TAILQ_FIRST(&place->messages));
	TAILQ_FOREACH_SAFE(place, &order->line, link, next)
		if (place->state == PLACE_WAITING &&
		    mono_passed(find_start_time(place)) && ask_for_try(place))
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
	struct order *order = place->order;

	place->lost_output = true;
	if (order->error_status != 0)
		return;
	order->error_status = exit_status_made(errno);
	warnx("%s: cannot keep the output of a job: %s; set TMPDIR to another "
	    "directory", fsdur_temp_dir(), strerror(errno));
}

int
place_end_output(struct place *place, bool succeeded)
{
	struct order *order = place->order;
	int has_writer = spool_finish(&place->output);

	if (has_writer == -1)
		report_lost_output(place);
	if (place->lost_output)
		return -1;
	place->succeeded = succeeded;
	if (succeeded && has_writer == 1 && !order->told_left_behind &&
	    !order->source->consumer->o->quiet) {
		warnx(RELAY_LEFT_BEHIND);
		order->told_left_behind = true;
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
place_put_off(struct place *place, struct deliveries *unseen)
{
	struct place *next = make_place(place->order, PLACE_WAITING,
	    place->least_seq);

	TAILQ_INSERT_AFTER(&place->order->line, place, next, link);
	keep_unseen(next, unseen);
	remove_if_empty(next);
}

void
place_leave(struct place *place)
{
	struct backlog *backlog = &place->order->backlog;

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
static enum sink_outlook
look_beyond(const struct place *place)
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
		delivery->printed.has_keys = place->order->has_seen_keys;
	}
}

static enum outlet_progress
write_place(struct place *place)
{
	struct outlet *outlet = &place->order->outlet;
	enum outlet_progress progress = OUTLET_WRITTEN;

	describe_output(place);
	/* After qctl nack --force, a message can be in the line twice. */
	if (outlet->written == 0 && skip_appended(place) > 0)
		discard_output(place);
	else
		progress = outlet_write(outlet, &place->output,
		    &place->messages, look_beyond(place));
	if (progress == OUTLET_UNREADABLE)
		report_lost_output(place);
	remove_if_empty(place);
	return progress;
}

/* Returns true if more can be written without waiting. */
static bool
write_done_places(struct order *order)
{
	struct place *place, *next = NULL;

	TAILQ_FOREACH_SAFE(place, &order->line, link, next) {
		enum outlet_progress progress;

		if (order->has_gap || place->state != PLACE_DONE ||
		    place != TAILQ_FIRST(&order->line))
			break;
		progress = write_place(place);
		order->blocked = progress == OUTLET_BLOCKED;
		if (progress == OUTLET_UNFINISHED)
			return true;
		if (order->blocked && !order->interrupted)
			break;
		if (progress != OUTLET_WRITTEN)
			order->has_gap = true;
	}
	return false;
}

bool
order_step(struct order *order)
{
	struct place *place;
	bool more = false;

	TAILQ_FOREACH(place, &order->line, link) {
		if (place->output.readable && spool_fill(&place->output) == -1)
			report_lost_output(place);
		if (place->output.readable)
			more = true;
	}
	if (write_done_places(order))
		more = true;
	return more;
}

struct mono
order_deadline(const struct order *order, bool starved)
{
	const struct place *first = TAILQ_FIRST(&order->line);
	struct mono at = MONO_NEVER;
	const struct place *place;

	/* The place before it has left the line since the last step. */
	if (first != NULL && first->state == PLACE_DONE && !order->blocked)
		return mono_now();
	if (starved && !order->halted)
		TAILQ_FOREACH(place, &order->line, link)
			at = mono_earlier(at, find_start_time(place));
	return at;
}

bool
order_is_empty(const struct order *order)
{
	return TAILQ_EMPTY(&order->line);
}

bool
order_has_output(const struct order *order)
{
	const struct place *first = TAILQ_FIRST(&order->line);

	return first != NULL && first->state == PLACE_DONE && !order->has_gap;
}

void
order_count(const struct order *order, struct meter_counts *counts)
{
	const struct place *place;

	TAILQ_FOREACH(place, &order->line, link) {
		size_t cnt = deliveries_count(&place->messages);

		counts->running -= cnt;
		counts->left += cnt;
	}
}

/* --- giving messages up --------------------------------------------------- */

void
order_interrupt(struct order *order)
{
	order->interrupted = true;
}

void
order_halt(struct order *order)
{
	struct place *place = TAILQ_FIRST(&order->line), *next = NULL;

	order->halted = true;
	if (place != NULL && place->state == PLACE_WAITING)
		order->has_gap = true;
	if (!order->has_gap)
		return;
	TAILQ_FOREACH_SAFE(place, &order->line, link, next) {
		if (place->state == PLACE_RUNNING)
			continue;
		while (!TAILQ_EMPTY(&place->messages))
			return_message(place, TAILQ_FIRST(&place->messages));
		remove_if_empty(place);
	}
}

void
order_inspect(struct order *order)
{
	bool notified = queue_holder_notified(order->holder);
	struct place *place, *next = NULL;

	TAILQ_FOREACH_SAFE(place, &order->line, link, next) {
		bool half_written = place == TAILQ_FIRST(&order->line) &&
		    order->outlet.written > 0;

		(void)source_check_grip(&place->messages);
		if (notified && place->state == PLACE_RUNNING) {
			place->notified = true;
			place->slot_knows = false;
		} else if (notified && !half_written) {
			drop_cancelled(place);
			remove_if_empty(place);
		}
	}
}
