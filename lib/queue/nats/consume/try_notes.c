/*
 * try_notes: the tries of a message, in the stream aside.
 *
 * The server counts deliveries, but many of them reach no command.  So the number
 * of tries is stored before a command starts, and stored again, one lower, if the
 * try does not count.  The last note holds, so one may be sent twice.  Its subject
 * has the message's time, because a server reuses numbers after a crash.
 *
 * A failover (see hold.h) can let two workers receive one message.  With
 * --strict-hold their notes decide which of them runs it.  Such a note is a
 * guard: it ends in GUARD, and the server stores it only if no other note has
 * come since the worker read the last one.  A worker that reads a recent guard,
 * or cannot store its own, leaves the message alone.
 */

#include "try_notes.h"

#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/random.h"

#define GUARD	" held"
#define DUE_MARK	" due"	/* A due note follows; see due_notes.h. */
#define BUNCH	64U		/* notes of a partition that one purge removes */
#define TRIM_EVERY	16U	/* One in so many notes removes the older. */
#define BACK_MAX	128U	/* Later deliveries get no note "back". */

static const char *
tries_of(const struct jet *q, const struct jet_reply *r, char subject[JET_SUBJECT_MAX])
{
	snprintf(subject, JET_SUBJECT_MAX, "dsqaside.%s.try.%" PRIu32 ".%u.%" PRIu64
	    "-%" PRId64, q->name, q->group, r->part, r->seq, r->ts_ns);
	return subject;
}

static const char *
untried_of(const struct jet *q, uint64_t seq, char subject[JET_SUBJECT_MAX])
{
	snprintf(subject, JET_SUBJECT_MAX, "dsqaside.%s.back.%" PRIu32 ".%"
	    PRIu64, q->name, q->group, seq);
	return subject;
}

int
notes_get_last_try(struct jet *q, const struct jet_reply *r,
    struct jet_form *note)
{
	char subject[JET_SUBJECT_MAX];

	return jet_get_aside(q, tries_of(q, r, subject), note);
}

void
jet_forget_due_note(struct jet *q, const struct jet_held *h)
{
	char subject[JET_SUBJECT_MAX];

	snprintf(subject, sizeof(subject), JET_DUE_FORMAT, q->name, q->group,
	    h->r.seq, h->note_seq);
	jet_forget(q, subject);
}

static struct jet_held *
get_asked(const struct jet_ask *ask)
{
	struct jet_held **held = ask->arg;

	return held[ask->i];
}

static int
ask_for_tries(struct jet_ask *ask, const char *reply)
{
	struct jet *q = ask->q;
	struct jet_held *h = get_asked(ask);
	char subject[JET_SUBJECT_MAX], text[JET_SUBJECT_MAX + 24];

	h->attempt = 1;
	if (h->r.delivered == 1)
		return JET_SKIP;
	snprintf(text, sizeof(text), "{\"last_by_subj\":\"%s\"}",
	    tries_of(q, &h->r, subject));
	return jet_send_api(q, "STREAM.MSG.GET", q->aside, text, reply);
}

/* A guard lasts until its worker must have renewed or killed its command. */
static bool
is_recent(const struct jet *q, struct json_object *note)
{
	int64_t stored_ns = jet_parse_time(json_text(note, "time"));
	int64_t guard_ns = (int64_t)q->set.ack_wait_ns / 6 * 5;

	return llabs(wall_now_ns() - stored_ns) < guard_ns;
}

static int
take_tries(struct jet_ask *ask, struct line_msg *m)
{
	struct jet *q = ask->q;
	struct jet_held *h = get_asked(ask);
	struct json_object *note;
	unsigned char text[16] = "";
	char *rest;
	int verdict = jet_answer(q, m);

	if (verdict == JET_FAIL && errno == ENOMSG)
		return JET_DONE;
	if (verdict == JET_FAIL && errno == ENOENT)
		return queue_fail(EBADMSG, JET_MISSING_FORMAT, q->aside);
	if (verdict != JET_DONE)
		return verdict;
	note = json_get(q->answer, "message");
	(void)b64_pton(json_text(note, "data"), text, sizeof(text) - 1);
	h->attempt = 1 + (uint32_t)strtoul((char *)text, &rest, 10);
	h->note_seq = json_u64(note, "seq");
	if (h->guarded && strcmp(rest, GUARD) == 0 && is_recent(q, note))
		h->lost = true;
	h->had_due_note = strcmp(rest, DUE_MARK) == 0;
	h->noted = true;
	return JET_DONE;
}

struct jet_ask
notes_read_tries(struct jet_held **held, size_t cnt)
{
	return (struct jet_ask){ .arg = held, .cnt = cnt,
	    .send = ask_for_tries, .answer = take_tries };
}

/* Only the last note counts, and a job may be retried for ever. */
static void
trim_tries(struct jet *q, const struct jet_held *h)
{
	char subject[JET_SUBJECT_MAX], text[JET_SUBJECT_MAX + 32];

	if (h->r.delivered < TRIM_EVERY || random64() % TRIM_EVERY != 0)
		return;
	snprintf(text, sizeof(text), "{\"filter\":\"%s\",\"keep\":1}",
	    tries_of(q, &h->r, subject));
	(void)jet_send_api(q, "STREAM.PURGE", q->aside, text, NULL);
}

static uint32_t
get_counted_tries(const struct jet_held *h)
{
	if (h->try == TRY_RESERVED || h->try == TRY_WITHDRAWN)
		return h->attempt - 1;
	return h->attempt;
}

static bool
needs_guard(const struct jet_held *h)
{
	return h->guarded && (h->try == TRY_RESERVED || h->try == TRY_COUNTED);
}

static int
send_guard(struct jet *q, const struct jet_held *h, const char *reply)
{
	char subject[JET_SUBJECT_MAX], text[16], expected[24];
	const char *headers[] = { "Nats-Expected-Last-Subject-Sequence",
	    expected, NULL };

	snprintf(expected, sizeof(expected), "%" PRIu64, h->note_seq);
	snprintf(text, sizeof(text), "%" PRIu32 GUARD, get_counted_tries(h));
	return line_send(q->line, tries_of(q, &h->r, subject), reply, headers,
	    text, strlen(text));
}

static int
send_tries(struct jet *q, struct jet_held *h, const char *reply)
{
	char subject[JET_SUBJECT_MAX], text[16];

	if (h->try == TRY_UNSTARTED)
		return JET_SKIP;
	trim_tries(q, h);
	h->noted = true;
	if (needs_guard(h))
		return send_guard(q, h, reply);
	snprintf(text, sizeof(text), "%" PRIu32 "%s", get_counted_tries(h),
	    h->gets_due_note ? DUE_MARK : "");
	return line_say(q->line, tries_of(q, &h->r, subject), reply, text);
}

static int
send_note(struct jet_ask *ask, const char *reply)
{
	return send_tries(ask->q, get_asked(ask), reply);
}

/*
 * Version 0.1 takes each delivery for a try, unless it finds a note "back" for
 * it.  It counts these notes, so they cannot be merged, only limited.
 */
void
notes_withdraw(struct jet *q, struct jet_held *h)
{
	char subject[JET_SUBJECT_MAX], id[64];
	const char *headers[] = { "Nats-Msg-Id", id, NULL };

	if (h->try != TRY_UNSTARTED)
		h->try = TRY_WITHDRAWN;
	if (h->r.delivered > BACK_MAX)
		return;
	snprintf(id, sizeof(id), "%" PRIu32 "-%" PRIu64 "-%" PRIu64, q->group,
	    h->r.seq, h->r.delivered);
	(void)line_send(q->line, untried_of(q, h->r.seq, subject), NULL,
	    headers, "", 0);
}

void
notes_bounce(struct jet *q, struct jet_held *h)
{
	notes_withdraw(q, h);
	(void)send_tries(q, h, NULL);
	(void)line_say(q->line, h->r.subject, NULL, "-NAK");
}

static bool
is_conflict(struct line_msg *answer)
{
	size_t len;

	return strstr(line_data(answer, &len), "wrong last sequence") != NULL;
}

static int
noted(struct jet_ask *ask, struct line_msg *m)
{
	struct jet_held *h = get_asked(ask);
	struct jet_place place = { 0 };
	int rc;

	/*
	 * A guard that was sent again proves nothing.  It may conflict with its
	 * own copy, or come after another worker has finished the whole job.
	 */
	if (needs_guard(h) && ask->repeated) {
		h->lost = true;
		return JET_DONE;
	}
	if (needs_guard(h) && is_conflict(m)) {
		h->lost = true;
		h->try = TRY_UNSTARTED;
		return JET_DONE;
	}
	rc = jet_stored(ask->q, ask->q->aside, m, &place);
	if (rc == JET_DONE && h->gets_due_note)
		h->note_seq = place.seq;
	if (rc == JET_FAIL)
		h->gets_due_note = false;
	/* A full account gets room only from its consumers, so they go on. */
	if (rc != JET_FAIL || (errno != EAGAIN && errno != ENOSPC))
		return rc;
	jet_warn(ask->q, JET_WARN_TRIES, "tries are not counted: %s", queue_why(errno));
	return JET_DONE;
}

struct jet_ask
notes_write_tries(struct jet_held **held, size_t cnt)
{
	return (struct jet_ask){ .arg = held, .cnt = cnt, .send = send_note,
	    .answer = noted };
}

/*
 * Version 2.9 loads a whole file of the stream for each purge, unless a read has
 * just left it in memory.
 */
void
jet_forget(struct jet *q, const char *subject)
{
	char text[JET_SUBJECT_MAX + 24];

	snprintf(text, sizeof(text), "{\"last_by_subj\":\"%s\"}", subject);
	if (q->version == 9)
		(void)jet_send_api(q, "STREAM.MSG.GET", q->aside, text, NULL);
	snprintf(text, sizeof(text), "{\"filter\":\"%s\"}", subject);
	(void)jet_send_api(q, "STREAM.PURGE", q->aside, text, NULL);
}

void
jet_forget_tries(struct jet *q, const struct jet_held *h)
{
	char subject[JET_SUBJECT_MAX];

	/*
	 * A purge costs the server more than a message.  Within a partition the
	 * earlier messages are finished, too, so where room is no concern, purge
	 * now and then all but the last note, which may be the next message's.
	 */
	if (h->noted && h->r.part > 0 && json_u64(q->config, "max_bytes") == 0) {
		snprintf(subject, sizeof(subject), "{\"filter\":\"dsqaside.%s.try.%"
		    PRIu32 ".%u.*\",\"keep\":1}", q->name, q->group, h->r.part);
		if (random64() % BUNCH == 0)
			(void)jet_send_api(q, "STREAM.PURGE", q->aside, subject, NULL);
	} else if (h->noted) {
		jet_forget(q, tries_of(q, &h->r, subject));
	}
	if (h->r.delivered > h->attempt)
		jet_forget(q, untried_of(q, h->r.seq, subject));
}

void
jet_forget_cancelled(struct jet *q, const struct jet_held *h)
{
	char subject[JET_SUBJECT_MAX];

	jet_forget_due_note(q, h);
	jet_forget(q, tries_of(q, &h->r, subject));
	jet_forget(q, untried_of(q, h->r.seq, subject));
}

/* A note that was stored before the queue was empty is of a finished message. */
int
jet_sweep_notes(struct jet *q)
{
	static const char *const kinds[] = { "try", "back", "lease", "due" };
	char filter[JET_SUBJECT_MAX];
	uint64_t last, cnt;

	if (jet_last_aside(q, &last) == -1 || jet_read(q) == -1)
		return -1;
	if (last == 0 || q->messages > 0)
		return 0;
	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
		snprintf(filter, sizeof(filter), "dsqaside.%s.%s.>", q->name, kinds[i]);
		if (jet_discard(q, q->aside, filter, last + 1, &cnt) == -1)
			return -1;
	}
	return 0;
}
