/* round_trips: the steps that prepare and settle messages, and their order. */

#include "round_trips.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "retry_due_notes.h"
#include "try_count_notes.h"

struct round_trips *
round_trips_open(enum trips_kind kind, struct held_list *list, size_t cnt)
{
	struct round_trips *trips =
	    malloc(sizeof(*trips) + cnt * sizeof(void *));

	if (trips == NULL)
		return NULL;
	*trips = (struct round_trips){ .kind = kind, .cnt = cnt,
	    .step = kind == TRIPS_PREPARE ? STEP_CHECK_ORDER :
	    STEP_STORE_DEAD };
	for (size_t i = 0; i < cnt; i++)
		trips->held[i] = held_list_pop(list);
	return trips;
}

/* --- before a message is used -------------------------------------------- */

/* Ask for the first message of the partition, which should be this one. */
static int
request_first_in_partition(struct jet_call *call, const char *reply)
{
	const struct round_trips *trips = call->arg;
	const struct jet_held *held = trips->held[call->index];

	if (!jet_server_may_skip_messages(call->q, held->delivery.part))
		return JET_SKIP;
	return jet_request_first_message(call->q, held->delivery.part,
	    held->previous_seq + 1, reply);
}

static int
flag_if_earlier_message_exists(struct jet_call *call, struct received *received)
{
	const struct round_trips *trips = call->arg;
	struct jet_held *held = trips->held[call->index];
	struct json_object *first = json_get_member(call->q->answer, "message");

	(void)received;
	held->may_be_out_of_order =
	    json_get_u64(first, "seq") < held->delivery.seq;
	return JET_DONE;
}

static struct jet_call
build_order_check_call(struct round_trips *trips)
{
	if (trips->how->at_most_once ||
	    !jet_server_may_skip_messages(trips->q, 1))
		return (struct jet_call){ .cnt = 0 };
	return (struct jet_call){ .arg = trips, .cnt = trips->cnt,
	    .is_api = true, .send = request_first_in_partition,
	    .on_answer = flag_if_earlier_message_exists,
	    .harmless_errno = ENOMSG };
}

static bool
may_any_be_out_of_order(const struct round_trips *trips)
{
	for (size_t i = 0; i < trips->cnt; i++)
		if (trips->held[i]->may_be_out_of_order)
			return true;
	return false;
}

/*
 * Clear may_be_out_of_order, unless the message has really overtaken another.
 */
static int
verify_order(struct round_trips *trips)
{
	for (size_t i = 0; i < trips->cnt; i++) {
		struct jet_held *held = trips->held[i];
		int rc;

		if (!held->may_be_out_of_order)
			continue;
		rc = jet_check_for_skipped_message(trips->q, &held->delivery,
		    held->previous_seq);
		if (rc == -1)
			return -1;
		held->may_be_out_of_order = rc == 1;
	}
	return 0;
}

/*
 * qpop -k and leases store no try note for a first delivery, so they must find
 * a due note in order to make it stale.
 */
static struct jet_call
build_due_notes_exist_call(struct round_trips *trips)
{
	const struct queue_take *how = trips->how;

	if (how->taker == QUEUE_LEASE ||
	    (how->in_order && queue_runs_command(how)))
		return due_notes_build_exists_call(trips->q);
	return (struct jet_call){ .cnt = 0 };
}

static struct jet_call
build_read_tries_call(struct round_trips *trips)
{
	if (trips->how->taker == QUEUE_STREAM)
		return (struct jet_call){ .cnt = 0 };
	return notes_build_read_tries_call(trips->held, trips->cnt);
}

bool
held_has_no_tries_left(const struct queue_take *how,
    const struct jet_held *held)
{
	return queue_runs_command(how) && how->tries != 0 &&
	    held->attempt > how->tries;
}

static void
remove_due_notes(const struct round_trips *trips)
{
	for (size_t i = 0; i < trips->cnt; i++)
		if (trips->held[i]->had_due_note)
			notes_remove_due_time_note(trips->q, trips->held[i]);
}

static struct jet_call
build_increment_tries_call(struct round_trips *trips)
{
	const struct queue_take *how = trips->how;

	if (!queue_runs_command(how) || how->at_most_once)
		return (struct jet_call){ .cnt = 0 };
	for (size_t i = 0; i < trips->cnt; i++) {
		struct jet_held *held = trips->held[i];

		if (held->may_be_out_of_order || held->lost ||
		    held_has_no_tries_left(how, held))
			continue;
		/*
		 * With qpop -k, a try counts only when it fails.  It still
		 * needs a note to guard its hold, or to make a due note stale.
		 */
		if (!how->in_order)
			held->try = TRY_COUNTED;
		else if (held->guarded || held->had_due_note)
			held->try = TRY_RESERVED;
	}
	return notes_build_write_tries_call(trips->held, trips->cnt);
}

/* --- after it was used --------------------------------------------------- */

/* A lease gets no due note, nor does a message that another worker may have. */
static bool
should_store_due_time(const struct round_trips *trips,
    const struct jet_held *held)
{
	return trips->kind == TRIPS_SETTLE && held->try != TRY_UNSTARTED &&
	    is_long_cancellable_retry(trips->q, held) &&
	    holds_get_safety(trips->holds, held) == QUEUE_HOLD_SAFE;
}

/*
 * A failure needs a note if it is not counted yet, to end a guard, or to
 * announce a due note.
 */
static bool
must_store_failed_try(const struct round_trips *trips,
    const struct jet_held *held)
{
	return held->disposition == QUEUE_RETRY &&
	    (trips->how->in_order || held->guarded || held->gets_due_note);
}

static struct jet_call
build_correct_tries_call(struct round_trips *trips)
{
	size_t cnt = 0;

	for (size_t i = 0; i < trips->cnt; i++) {
		struct jet_held *held = trips->held[i];

		held->gets_due_note = should_store_due_time(trips, held);
		if (held->disposition == QUEUE_BACK ||
		    held->disposition == QUEUE_RETRY_UNCOUNTED) {
			notes_uncount_try(trips->q, held);
			cnt = i + 1;
		} else if (must_store_failed_try(trips, held)) {
			held->try = TRY_FAILED;
			cnt = i + 1;
		}
	}
	return notes_build_write_tries_call(trips->held, cnt);
}

static bool
is_acked_or_dead(const struct jet_held *held)
{
	return held->disposition == QUEUE_ACK || held->disposition == QUEUE_DIE;
}

int
held_send_ack_or_nak(struct jet *q, const struct jet_held *held,
    const char *reply)
{
	char verb[64];
	int64_t delay_ns;

	if (is_acked_or_dead(held))
		return connection_send_text(q->connection,
		    held->delivery.ack_subject, reply, "+ACK");
	delay_ns = held->due_ns - wall_now_ns();
	if (delay_ns <= 0)
		return connection_send_text(q->connection,
		    held->delivery.ack_subject, reply, "-NAK");
	snprintf(verb, sizeof(verb), "-NAK {\"delay\": %" PRId64 "}", delay_ns);
	return connection_send_text(q->connection, held->delivery.ack_subject,
	    reply, verb);
}

/*
 * Is it safe to send the ACK or NAK?  The server obeys it even if another
 * worker has the message by now.  Our NAK would then start the job a second
 * time, and our ACK the next job of its key.  If we send nothing, the message
 * is redelivered after ack-wait.
 */
static bool
is_ack_or_nak_safe(const struct round_trips *trips,
    const struct jet_held *held)
{
	if (held->state == HELD_ACKNOWLEDGED)
		return false;
	if (is_acked_or_dead(held) &&
	    (!trips->how->strict_hold || held->delivery.part == 0))
		return true;
	if (!is_acked_or_dead(held) && trips->call.may_have_arrived &&
	    held->due_ns <= wall_now_ns())
		return false;
	if (held->state == HELD_LEASED)
		return wall_now_ns() < held->leased_ns;
	if (trips->kind == TRIPS_SETTLE_EARLY ||
	    holds_get_safety(trips->holds, held) == QUEUE_HOLD_SAFE)
		return true;
	if (is_acked_or_dead(held))
		jet_warn_once(trips->q, JET_WARN_LATE,
		    "message %" PRIu64 " could "
		    "not be acknowledged in time, and may run again",
		    held->delivery.seq);
	return false;
}

/*
 * NATS 2.10 delivers before it replicates.  A new leader may thus not know of a
 * delivery, and ignores its ACK until somebody takes the message again.  So
 * with a repeated ACK we also request the consumer's position.  qpop -m cannot
 * use that answer, because it needs the message to be gone.
 */
static void
request_consumer_position(struct jet_call *call, const struct jet_held *held,
    const char *reply)
{
	const struct round_trips *trips = call->arg;
	char path[JET_SUBJECT_MAX];

	if (trips->kind != TRIPS_SETTLE || held->disposition != QUEUE_ACK)
		return;
	(void)jet_format_consumer_name(call->q, call->q->group,
	    held->delivery.part, path);
	/* If this fails, the ACK may still be answered. */
	(void)jet_send_api(call->q, "CONSUMER.INFO", path, "", reply);
}

/*
 * Will the consumer deliver one of these messages again, as if it were new?
 * Only an answer from its leader counts.
 */
static bool
has_server_forgotten_delivery(const struct round_trips *trips,
    unsigned int part, struct json_object *info)
{
	struct json_object *delivered = json_get_member(info, "delivered");
	const char *leader =
	    json_get_text(json_get_member(info, "cluster"), "leader");
	uint64_t last = json_get_u64(delivered, "stream_seq");

	if (delivered == NULL || (trips->q->replicas > 1 && *leader == '\0'))
		return false;
	for (size_t i = 0; i < trips->cnt; i++) {
		const struct jet_held *held = trips->held[i];

		if (held->delivery.part == part && held->delivery.seq > last)
			return true;
	}
	return false;
}

/*
 * A confirmation is empty; anything else answers request_consumer_position().
 */
static int
on_ack_or_nak_answer(struct jet_call *call, struct received *received)
{
	const struct round_trips *trips = call->arg;
	size_t len;
	const char *text = received_get_data(received, &len);
	struct json_object *info;
	bool is_forgotten;

	if (len == 0)
		return JET_DONE;
	info = json_tokener_parse(text);
	is_forgotten =
	    has_server_forgotten_delivery(trips, trips->parts[call->index],
	    info);
	json_object_put(info);
	return is_forgotten ? JET_DONE : JET_UNKNOWN;
}

/*
 * Send the ACKs or NAKs of one partition.  Its consumer handles them in order,
 * so only the last requests an answer.  Without that answer, all are sent
 * again.
 */
static int
send_partition_acks_or_naks(struct jet_call *call, const char *reply)
{
	const struct round_trips *trips = call->arg;
	const struct jet_held *last = NULL;

	for (size_t i = 0; i < trips->cnt; i++) {
		struct jet_held *held = trips->held[i];

		if (held->delivery.part != trips->parts[call->index])
			continue;
		if (!is_ack_or_nak_safe(trips, held)) {
			held->gets_due_note = false;
			continue;
		}
		if (last != NULL &&
		    held_send_ack_or_nak(call->q, last, NULL) == -1)
			return -1;
		last = held;
	}
	if (last == NULL)
		return JET_SKIP;
	if (held_send_ack_or_nak(call->q, last, reply) == -1)
		return -1;
	if (call->may_have_arrived)
		request_consumer_position(call, last, reply);
	return 0;
}

static struct jet_call
build_ack_or_nak_call(struct round_trips *trips)
{
	struct jet_call call = { .arg = trips,
	    .send = send_partition_acks_or_naks,
	    .on_answer = on_ack_or_nak_answer };
	bool seen[JET_PARTS_MAX + 1] = { false };

	for (size_t i = 0; i < trips->cnt; i++) {
		struct jet_held *held = trips->held[i];

		if (!is_acked_or_dead(held) ||
		    trips->kind == TRIPS_SETTLE_EARLY)
			holds_stop_renewing(trips->holds, held);
		if (!seen[held->delivery.part])
			trips->parts[call.cnt++] =
			    (uint16_t)held->delivery.part;
		seen[held->delivery.part] = true;
	}
	return call;
}

/* --- the steps in order -------------------------------------------------- */

static bool
must_step_block(const struct round_trips *trips)
{
	if (trips->step == STEP_VERIFY_ORDER)
		return may_any_be_out_of_order(trips);
	return trips->step == STEP_STORE_DEAD &&
	    trips->held[0]->disposition == QUEUE_DIE;
}

static struct jet_call
build_next_step_call(struct round_trips *trips)
{
	switch (trips->step++) {
	case STEP_CHECK_ORDER:
		return build_order_check_call(trips);
	case STEP_DETECT_DUE:
		return build_due_notes_exist_call(trips);
	case STEP_READ_TRIES:
		return build_read_tries_call(trips);
	case STEP_COUNT_TRIES:
		trips->step = STEP_END;
		remove_due_notes(trips);
		return build_increment_tries_call(trips);
	case STEP_CORRECT_TRIES:
		return build_correct_tries_call(trips);
	case STEP_ACK_OR_NAK:
		return build_ack_or_nak_call(trips);
	case STEP_NOTE_DUE:
		return due_notes_build_write_call(trips->held, trips->cnt);
	default:
		return (struct jet_call){ .cnt = 0 };
	}
}

/* trips->step is the step after the one whose call has just ended. */
static bool
can_ignore_error(const struct round_trips *trips)
{
	/* A user who may not read notes can still take first deliveries. */
	if (trips->step == STEP_DETECT_DUE + 1)
		return trips->call.errnum == EACCES;
	return trips->step == STEP_IGNORE_ERROR;
}

enum trips_progress
round_trips_advance(struct round_trips *trips)
{
	while (trips->call.tracker == NULL) {
		if (can_ignore_error(trips))
			trips->call.errnum = 0;
		if (trips->call.errnum != 0 || trips->step == STEP_END)
			return TRIPS_ENDED;
		if (must_step_block(trips))
			return TRIPS_MUST_BLOCK;
		trips->call = build_next_step_call(trips);
		trips->call.reports_work = trips->kind == TRIPS_SETTLE;
		jet_call_begin(trips->q, &trips->call);
	}
	return TRIPS_WAITING;
}

void
round_trips_run_blocking_step(struct round_trips *trips)
{
	/* Nobody saw how the last try ended, so its status stays 0. */
	static const struct queue_disposition spent = { .reason = "tries" };
	const struct jet_held *held = trips->held[0];
	int rc;

	if (trips->step == STEP_VERIFY_ORDER)
		rc = verify_order(trips);
	else
		rc = jet_store_dead_letter(trips->q, &held->delivery,
		    held->attempt, held->death != NULL ? held->death : &spent);
	trips->step++;
	if (rc == -1)
		jet_call_record_error(&trips->call);
}
