/*
 * retry_due_notes: store and check the notes of long waits.  A note's body is a
 * JSON object with the members wait_ns and consumer_seq.
 */

#include "retry_due_notes.h"

#include <inttypes.h>
#include <stdio.h>

#include "try_count_notes.h"
#include "lib/base/num.h"

#define LONG_WAIT_NS	(60 * NUM_NS_PER_S)
/* A server takes longer than this to crash, return and deliver to us again. */
#define DETECT_GAP_NS	(100 * NUM_NS_PER_MS)

struct due_note {
	int64_t since_ns;		/* The server's time of the try note. */
	int64_t wait_ns;
	uint64_t consumer_seq;		/* The delivery that was put back. */
};

static bool
queue_supports_cancel(const struct jet *q)
{
	return q->version != SERVER_2_9 && q->settings.groups_cnt <= 1;
}

bool
is_long_cancellable_retry(const struct jet *q, const struct jet_held *held)
{
	if (!queue_supports_cancel(q))
		return false;
	if (held->disposition != QUEUE_RETRY &&
	    held->disposition != QUEUE_RETRY_UNCOUNTED)
		return false;
	return held->due_ns - wall_now_ns() > LONG_WAIT_NS;
}

static int
send_due_note(struct jet_call *call, const char *reply)
{
	struct jet_held **messages = call->arg;
	const struct jet_held *held = messages[call->index];
	char subject[JET_SUBJECT_MAX], text[96];

	if (!held->gets_due_note)
		return JET_SKIP;
	snprintf(subject, sizeof(subject), JET_DUE_FORMAT, call->q->name,
	    call->q->group, held->delivery.seq, held->note_seq);
	snprintf(text, sizeof(text),
	    "{\"wait_ns\":%" PRId64 ",\"consumer_seq\":%" PRIu64 "}",
	    held->due_ns - wall_now_ns(), held->delivery.consumer_seq);
	call->q->has_due_notes = true;
	return connection_send_text(call->q->connection, subject, reply, text);
}

struct jet_call
due_notes_build_write_call(struct jet_held **messages, size_t cnt)
{
	/* Usually no message gets one, and then no call is needed. */
	while (cnt > 0 && !messages[cnt - 1]->gets_due_note)
		cnt--;
	return (struct jet_call){ .arg = messages, .cnt = cnt,
	    .send = send_due_note };
}

static int
request_any_due_note(struct jet_call *call, const char *reply)
{
	struct jet *q = call->q;
	char text[JET_SUBJECT_MAX];

	snprintf(text, sizeof(text), "{\"last_by_subj\":\"dsqaside.%s.due.>\"}",
	    q->name);
	return jet_send_api(q, "STREAM.MSG.GET", q->side_stream, text, reply);
}

static int
record_if_due_notes_exist(struct jet_call *call, struct received *received)
{
	struct jet *q = call->q;
	int result = jet_parse_answer(q, received);
	/* ENOENT means that the whole side stream is missing. */
	bool has_none = result == JET_FAIL &&
	    (errno == ENOMSG || errno == ENOENT);

	if (result != JET_DONE && !has_none)
		return result;
	q->doubts_first_deliveries = !has_none;
	q->detect_due_notes_at = mono_after(DETECT_GAP_NS);
	return JET_DONE;
}

struct jet_call
due_notes_build_exists_call(const struct jet *q)
{
	if (!queue_supports_cancel(q) || !mono_passed(q->detect_due_notes_at))
		return (struct jet_call){ .cnt = 0 };
	return (struct jet_call){ .cnt = 1, .send = request_any_due_note,
	    .on_answer = record_if_due_notes_exist };
}

/*
 * Read the due note that belongs to the message's last try note.  Return 1, 0
 * if there is none, or -1 on error.  A malformed note gives a wait of 0.
 */
static int
read_due_note(struct jet *q, struct jet_held *held, struct due_note *note)
{
	char subject[JET_SUBJECT_MAX];
	struct json_object *body;
	struct jet_raw_message stored;
	int found = notes_fetch_last_try(q, &held->delivery, &stored);

	if (found != 1)
		return found;
	held->note_seq = stored.seq;
	note->since_ns = stored.ts_ns;
	snprintf(subject, sizeof(subject), JET_DUE_FORMAT, q->name, q->group,
	    held->delivery.seq, held->note_seq);
	found = jet_fetch_from_side_stream(q, subject, &stored);
	if (found != 1)
		return found;
	body = json_tokener_parse(stored.data);
	note->wait_ns = (int64_t)json_get_u64(body, "wait_ns");
	note->consumer_seq = json_get_u64(body, "consumer_seq");
	json_object_put(body);
	return 1;
}

static int
request_consumer_state(struct jet_call *call, const char *reply)
{
	const struct jet_held *held = call->arg;
	struct jet *q = call->q;
	char path[JET_SUBJECT_MAX];

	(void)jet_format_consumer_name(q, q->group, held->delivery.part, path);
	return jet_send_api(q, "CONSUMER.INFO", path, "", reply);
}

/*
 * Only the leader knows the latest deliveries.  But a server that knows no
 * leader may answer too, for example just after its restart.
 */
static int
retry_unless_leader_answered(struct jet_call *call, struct received *received)
{
	const struct jet *q = call->q;
	const char *leader =
	    json_get_text(json_get_member(q->answer, "cluster"), "leader");

	(void)received;
	return q->replicas > 1 && *leader == '\0' ? JET_RETRY : JET_DONE;
}

/* info is the server's description of the message's consumer. */
static bool
may_have_redelivered(struct json_object *info, const struct due_note *note,
    bool has_key)
{
	uint64_t last =
	    json_get_u64(json_get_member(info, "delivered"), "consumer_seq");

	if (jet_parse_time(json_get_text(info, "created")) > note->since_ns)
		return true;
	return has_key && last != note->consumer_seq;
}

int
check_retry_still_waiting(struct jet *q, struct jet_held *held,
    struct mono *safe_until)
{
	struct jet_call consumer_state = { .arg = held, .cnt = 1,
	    .send = request_consumer_state,
	    .on_answer = retry_unless_leader_answered, .is_api = true };
	struct due_note note;
	struct mono began_at = mono_now();
	int64_t server_now_ns, left_ns;
	int found = read_due_note(q, held, &note);

	/* The side stream is missing, so there is no note. */
	if (found == -1 && errno == EBADMSG)
		return 0;
	if (found != 1)
		return found;
	if (jet_call_run(q, &consumer_state) == -1)
		return errno == ENOENT ? 0 : -1;
	server_now_ns = jet_parse_time(json_get_text(q->answer, "ts"));
	if (server_now_ns == 0 ||
	    may_have_redelivered(q->answer, &note, held->delivery.part > 0))
		return 0;
	left_ns = note.wait_ns - (mono_now().ns - began_at.ns);
	if (server_now_ns > note.since_ns)
		left_ns -= server_now_ns - note.since_ns;
	if (left_ns <= (int64_t)q->settings.ack_wait_ns)
		return 0;
	*safe_until = mono_after(left_ns - (int64_t)q->settings.ack_wait_ns);
	return 1;
}
