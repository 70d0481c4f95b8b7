/*
 * due_notes: store and check the notes of long waits.  A note's body is a JSON
 * object with the members wait_ns and consumer_seq.
 */

#include "due_notes.h"

#include <inttypes.h>
#include <stdio.h>

#include "try_notes.h"
#include "lib/base/num.h"

#define LONG_WAIT_NS	(60 * NUM_NS_PER_S)

struct due_note {
	int64_t since_ns;	/* The server's time of the try note. */
	int64_t wait_ns;
	uint64_t consumer_seq;	/* The delivery that was put back. */
};

bool
due_note_is_useful(const struct jet *q, const struct jet_held *h)
{
	if (q->version == 9 || q->set.groups_cnt > 1)
		return false;
	if (h->fate != QUEUE_RETRY && h->fate != QUEUE_RETRY_UNCOUNTED)
		return false;
	return h->due_ns - wall_now_ns() > LONG_WAIT_NS;
}

static int
send_due_note(struct jet_ask *ask, const char *reply)
{
	struct jet_held **held = ask->arg;
	const struct jet_held *h = held[ask->i];
	char subject[JET_SUBJECT_MAX], text[96];

	if (!h->gets_due_note)
		return JET_SKIP;
	snprintf(subject, sizeof(subject), JET_DUE_FORMAT, ask->q->name,
	    ask->q->group, h->r.seq, h->note_seq);
	snprintf(text, sizeof(text),
	    "{\"wait_ns\":%" PRId64 ",\"consumer_seq\":%" PRIu64 "}",
	    h->due_ns - wall_now_ns(), h->r.consumer_seq);
	ask->q->has_due_notes = true;
	return line_say(ask->q->line, subject, reply, text);
}

struct jet_ask
due_notes_write(struct jet_held **held, size_t cnt)
{
	/* Usually no message gets one, and then no call is needed. */
	while (cnt > 0 && !held[cnt - 1]->gets_due_note)
		cnt--;
	return (struct jet_ask){ .arg = held, .cnt = cnt,
	    .send = send_due_note };
}

/*
 * Read the due note that belongs to the message's last try note.  Return 1, 0
 * if there is none, or -1 on error.  A malformed note gives a wait of 0.
 */
static int
read_due_note(struct jet *q, struct jet_held *h, struct due_note *note)
{
	char subject[JET_SUBJECT_MAX];
	struct json_object *body;
	struct jet_form stored;
	int found = notes_get_last_try(q, &h->r, &stored);

	if (found != 1)
		return found;
	h->note_seq = stored.seq;
	note->since_ns = stored.ts_ns;
	snprintf(subject, sizeof(subject), JET_DUE_FORMAT, q->name, q->group,
	    h->r.seq, h->note_seq);
	found = jet_get_aside(q, subject, &stored);
	if (found != 1)
		return found;
	body = json_tokener_parse(stored.data);
	note->wait_ns = (int64_t)json_u64(body, "wait_ns");
	note->consumer_seq = json_u64(body, "consumer_seq");
	json_object_put(body);
	return 1;
}

/* info is the server's description of the message's consumer. */
static bool
may_have_redelivered(const struct jet *q, struct json_object *info,
    const struct due_note *note, bool has_key)
{
	const char *leader = json_text(json_get(info, "cluster"), "leader");
	uint64_t last = json_u64(json_get(info, "delivered"), "consumer_seq");

	/* Only the leader knows the latest deliveries. */
	if (q->replicas > 1 && *leader == '\0')
		return true;
	if (jet_parse_time(json_text(info, "created")) > note->since_ns)
		return true;
	return has_key && last != note->consumer_seq;
}

int
due_note_proves_wait(struct jet *q, struct jet_held *h, struct mono *safe_until)
{
	char path[JET_SUBJECT_MAX];
	struct due_note note;
	struct mono began_at = mono_now();
	int64_t server_now_ns, left_ns;
	int found = read_due_note(q, h, &note);

	/* EBADMSG: the stream aside is missing, and with it all notes. */
	if (found == -1 && errno == EBADMSG)
		return 0;
	if (found != 1)
		return found;
	(void)jet_consumer(q, q->group, h->r.part, path);
	if (jet_api(q, "CONSUMER.INFO", path, "{}") == -1)
		return errno == ENOENT ? 0 : -1;
	server_now_ns = jet_parse_time(json_text(q->answer, "ts"));
	if (server_now_ns == 0 ||
	    may_have_redelivered(q, q->answer, &note, h->r.part > 0))
		return 0;
	left_ns = note.wait_ns - (mono_now().ns - began_at.ns);
	if (server_now_ns > note.since_ns)
		left_ns -= server_now_ns - note.since_ns;
	if (left_ns <= (int64_t)q->set.ack_wait_ns)
		return 0;
	*safe_until = mono_after(left_ns - (int64_t)q->set.ack_wait_ns);
	return 1;
}
