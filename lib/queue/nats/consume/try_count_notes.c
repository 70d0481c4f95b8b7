/*
 * try_count_notes: store, read and remove the notes that count a message's
 * tries.
 *
 * The server counts deliveries, but many of them reach no command.  So the
 * number of tries is stored before a command starts, and stored again, one
 * lower, if the try does not count.  Only the last note matters, so a note may
 * be sent twice.  Its subject has the message's time, because a server reuses
 * numbers after a crash.
 *
 * A restart or an election (see hold_renewal.h) can let two workers receive one
 * message.  With --strict-hold their notes decide which of them runs it.  Such
 * a note is a guard: it ends in GUARD_MARK, and the server stores it only if no
 * other note has come since the worker read the last one.  A worker that reads
 * a recent guard, or cannot store its own, leaves the message alone.
 */

#include "try_count_notes.h"

#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/random.h"

#define GUARD_MARK	" held"
/* A due note follows; see retry_due_notes.h. */
#define DUE_MARK	" due"
/* One in so many finished messages purges the try notes of its partition. */
#define PURGE_EVERY	64U
/* One in so many notes of a much-retried message purges its older notes. */
#define TRIM_EVERY	16U
/* Only this many deliveries of a message can get a note of the kind "back". */
#define BACK_MAX	128U

static const char *
format_try_subject(const struct jet *q, const struct jet_delivery *delivery,
    char subject[JET_SUBJECT_MAX])
{
	snprintf(subject, JET_SUBJECT_MAX,
	    "dsqaside.%s.try.%" PRIu32 ".%u.%" PRIu64 "-%" PRId64, q->name,
	    q->group, delivery->part, delivery->seq, delivery->ts_ns);
	return subject;
}

static const char *
format_put_back_subject(const struct jet *q, uint64_t seq,
    char subject[JET_SUBJECT_MAX])
{
	snprintf(subject, JET_SUBJECT_MAX, "dsqaside.%s.back.%" PRIu32 ".%"
	    PRIu64, q->name, q->group, seq);
	return subject;
}

int
notes_fetch_last_try(struct jet *q, const struct jet_delivery *delivery,
    struct jet_raw_message *note)
{
	char subject[JET_SUBJECT_MAX];

	return jet_fetch_from_side_stream(q,
	    format_try_subject(q, delivery, subject), note);
}

void
notes_remove_due_time_note(struct jet *q, const struct jet_held *held)
{
	char subject[JET_SUBJECT_MAX];

	snprintf(subject, sizeof(subject), JET_DUE_FORMAT, q->name, q->group,
	    held->delivery.seq, held->note_seq);
	notes_remove_subject(q, subject);
}

static struct jet_held *
get_message_of_request(const struct jet_call *call)
{
	struct jet_held **messages = call->arg;

	return messages[call->index];
}

static int
request_try_note(struct jet_call *call, const char *reply)
{
	struct jet *q = call->q;
	struct jet_held *held = get_message_of_request(call);
	char subject[JET_SUBJECT_MAX], text[JET_SUBJECT_MAX + 24];

	held->attempt = 1;
	if (held->delivery.deliveries == 1 && !q->doubts_first_deliveries)
		return JET_SKIP;
	snprintf(text, sizeof(text), "{\"last_by_subj\":\"%s\"}",
	    format_try_subject(q, &held->delivery, subject));
	return jet_send_api(q, "STREAM.MSG.GET", q->side_stream, text, reply);
}

/*
 * A guard lasts until its worker must have renewed its hold or killed its job.
 */
static bool
is_exclusive_note_recent(const struct jet *q, struct json_object *note)
{
	int64_t stored_ns = jet_parse_time(json_get_text(note, "time"));
	int64_t guard_ns = (int64_t)q->settings.ack_wait_ns / 6 * 5;

	return llabs(wall_now_ns() - stored_ns) < guard_ns;
}

static int
parse_fetched_try_note(struct jet_call *call, struct received *received)
{
	struct jet *q = call->q;
	struct jet_held *held = get_message_of_request(call);
	struct json_object *note;
	unsigned char text[16] = "";
	char *rest;
	int result = jet_parse_answer(q, received);

	if (result == JET_FAIL && errno == ENOMSG)
		return JET_DONE;
	if (result == JET_FAIL && errno == ENOENT)
		return queue_fail(EBADMSG, JET_MISSING_FORMAT, q->side_stream);
	if (result != JET_DONE)
		return result;
	note = json_get_member(q->answer, "message");
	(void)b64_pton(json_get_text(note, "data"), text, sizeof(text) - 1);
	held->attempt = 1 + (uint32_t)strtoul((char *)text, &rest, 10);
	held->note_seq = json_get_u64(note, "seq");
	if (held->guarded && strcmp(rest, GUARD_MARK) == 0 &&
	    is_exclusive_note_recent(q, note))
		held->lost = true;
	held->had_due_note = strcmp(rest, DUE_MARK) == 0;
	held->has_try_note = true;
	return JET_DONE;
}

struct jet_call
notes_build_read_tries_call(struct jet_held **messages, size_t cnt)
{
	return (struct jet_call){ .arg = messages, .cnt = cnt,
	    .send = request_try_note, .on_answer = parse_fetched_try_note };
}

/* Remove older notes now and then, since a job may be retried for ever. */
static void
trim_old_notes(struct jet *q, const struct jet_held *held)
{
	char subject[JET_SUBJECT_MAX], text[JET_SUBJECT_MAX + 32];

	if (held->delivery.deliveries < TRIM_EVERY ||
	    random64() % TRIM_EVERY != 0)
		return;
	snprintf(text, sizeof(text), "{\"filter\":\"%s\",\"keep\":1}",
	    format_try_subject(q, &held->delivery, subject));
	(void)jet_send_api(q, "STREAM.PURGE", q->side_stream, text, NULL);
}

static uint32_t
get_counted_tries(const struct jet_held *held)
{
	if (held->try == TRY_RESERVED || held->try == TRY_WITHDRAWN)
		return held->attempt - 1;
	return held->attempt;
}

static bool
needs_exclusive_try_note(const struct jet_held *held)
{
	return held->guarded &&
	    (held->try == TRY_RESERVED || held->try == TRY_COUNTED);
}

static int
send_exclusive_try_note(struct jet *q, const struct jet_held *held,
    const char *reply)
{
	char subject[JET_SUBJECT_MAX], text[16], expected[24];
	const char *headers[] = { "Nats-Expected-Last-Subject-Sequence",
	    expected, NULL };

	snprintf(expected, sizeof(expected), "%" PRIu64, held->note_seq);
	snprintf(text, sizeof(text), "%" PRIu32 GUARD_MARK,
	    get_counted_tries(held));
	return connection_send(q->connection,
	    format_try_subject(q, &held->delivery, subject), reply, headers,
	    text, strlen(text));
}

static int
send_try_note(struct jet *q, struct jet_held *held, const char *reply)
{
	char subject[JET_SUBJECT_MAX], text[16];

	if (held->try == TRY_UNSTARTED)
		return JET_SKIP;
	trim_old_notes(q, held);
	held->has_try_note = true;
	if (needs_exclusive_try_note(held))
		return send_exclusive_try_note(q, held, reply);
	snprintf(text, sizeof(text), "%" PRIu32 "%s", get_counted_tries(held),
	    held->gets_due_note ? DUE_MARK : "");
	return connection_send_text(q->connection,
	    format_try_subject(q, &held->delivery, subject), reply, text);
}

static int
send_note_of_request(struct jet_call *call, const char *reply)
{
	return send_try_note(call->q, get_message_of_request(call), reply);
}

/*
 * qpop 0.1 takes each delivery for a try, unless it finds a note "back" for it.
 * It counts these notes, so they cannot be merged, only limited.
 */
void
notes_uncount_try(struct jet *q, struct jet_held *held)
{
	char subject[JET_SUBJECT_MAX], id[64];
	const char *headers[] = { "Nats-Msg-Id", id, NULL };

	if (held->try != TRY_UNSTARTED)
		held->try = TRY_WITHDRAWN;
	if (held->delivery.deliveries > BACK_MAX)
		return;
	snprintf(id, sizeof(id), "%" PRIu32 "-%" PRIu64 "-%" PRIu64, q->group,
	    held->delivery.seq, held->delivery.deliveries);
	(void)connection_send(q->connection,
	    format_put_back_subject(q, held->delivery.seq, subject), NULL,
	    headers, "", 0);
}

void
notes_put_back_uncounted(struct jet *q, struct jet_held *held)
{
	notes_uncount_try(q, held);
	(void)send_try_note(q, held, NULL);
	(void)connection_send_text(q->connection, held->delivery.ack_subject,
	    NULL, "-NAK");
}

static bool
is_wrong_sequence_error(struct received *answer)
{
	size_t len;

	return strstr(received_get_data(answer, &len),
	    "wrong last sequence") != NULL;
}

static int
on_note_stored(struct jet_call *call, struct received *received)
{
	struct jet_held *held = get_message_of_request(call);
	struct jet_publish_ack ack = { 0 };
	int rc;

	/*
	 * A guard that was sent again proves nothing.  It may conflict with its
	 * own copy, or come after another worker has finished the whole job.
	 */
	if (needs_exclusive_try_note(held) && call->was_resent) {
		held->lost = true;
		return JET_DONE;
	}
	if (needs_exclusive_try_note(held) &&
	    is_wrong_sequence_error(received)) {
		held->lost = true;
		held->try = TRY_UNSTARTED;
		return JET_DONE;
	}
	rc = jet_parse_publish_ack(call->q, call->q->side_stream, received,
	    &ack);
	if (rc == JET_DONE && held->gets_due_note)
		held->note_seq = ack.seq;
	if (rc == JET_FAIL)
		held->gets_due_note = false;
	/* Only workers can make room in a full account, so they must go on. */
	if (rc != JET_FAIL || (errno != EAGAIN && errno != ENOSPC))
		return rc;
	jet_warn_once(call->q, JET_WARN_TRIES, "tries are not counted: %s",
	    queue_strerror(errno));
	return JET_DONE;
}

struct jet_call
notes_build_write_tries_call(struct jet_held **messages, size_t cnt)
{
	return (struct jet_call){ .arg = messages, .cnt = cnt,
	    .send = send_note_of_request, .on_answer = on_note_stored };
}

/*
 * NATS 2.9 loads a whole file of the stream for each purge, unless a read has
 * just cached it.  So there we read the note first.
 */
void
notes_remove_subject(struct jet *q, const char *subject)
{
	char text[JET_SUBJECT_MAX + 24];

	snprintf(text, sizeof(text), "{\"last_by_subj\":\"%s\"}", subject);
	if (q->version == SERVER_2_9)
		(void)jet_send_api(q, "STREAM.MSG.GET", q->side_stream, text,
		    NULL);
	snprintf(text, sizeof(text), "{\"filter\":\"%s\"}", subject);
	(void)jet_send_api(q, "STREAM.PURGE", q->side_stream, text, NULL);
}

void
notes_remove_tries(struct jet *q, const struct jet_held *held)
{
	char subject[JET_SUBJECT_MAX];

	/*
	 * A purge costs the server more than a message.  In a partition of keys
	 * all earlier messages are finished too.  So if space is not limited,
	 * we purge their notes only now and then.  We keep the last note, which
	 * may belong to the next message.
	 */
	if (held->has_try_note && held->delivery.part > 0 &&
	    json_get_u64(q->config, "max_bytes") == 0) {
		snprintf(subject, sizeof(subject),
		    "{\"filter\":\"dsqaside.%s.try.%" PRIu32
		    ".%u.*\",\"keep\":1}", q->name, q->group,
		    held->delivery.part);
		if (random64() % PURGE_EVERY == 0)
			(void)jet_send_api(q, "STREAM.PURGE", q->side_stream,
			    subject, NULL);
	} else if (held->has_try_note) {
		notes_remove_subject(q,
		    format_try_subject(q, &held->delivery, subject));
	}
	if (held->delivery.deliveries > held->attempt)
		notes_remove_subject(q,
		    format_put_back_subject(q, held->delivery.seq, subject));
}

void
notes_remove_for_cancelled(struct jet *q, const struct jet_held *held)
{
	char subject[JET_SUBJECT_MAX];

	notes_remove_due_time_note(q, held);
	notes_remove_subject(q,
	    format_try_subject(q, &held->delivery, subject));
	notes_remove_subject(q,
	    format_put_back_subject(q, held->delivery.seq, subject));
}

/* A note from before the queue was seen empty belongs to a finished message. */
int
notes_purge_if_queue_empty(struct jet *q)
{
	static const char *const kinds[] = { "try", "back", "lease", "due" };
	char filter[JET_SUBJECT_MAX];
	uint64_t last, cnt;

	if (jet_fetch_last_side_seq(q, &last) == -1 || jet_fetch_state(q) == -1)
		return -1;
	if (last == 0 || q->messages > 0)
		return 0;
	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
		snprintf(filter, sizeof(filter), "dsqaside.%s.%s.>", q->name,
		    kinds[i]);
		if (jet_purge_matching(q, q->side_stream, filter, last + 1,
		    &cnt) == -1)
			return -1;
	}
	return 0;
}
