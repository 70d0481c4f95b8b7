/* round_trips: see round_trips.h. */

#include "round_trips.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "due_notes.h"
#include "try_notes.h"

struct errand *
errand_open(enum errand_kind kind, struct held_list *list, size_t cnt)
{
	struct errand *errand = malloc(sizeof(*errand) + cnt * sizeof(void *));

	if (errand == NULL)
		return NULL;
	*errand = (struct errand){ .kind = kind, .cnt = cnt,
	    .step = kind == ERRAND_PREPARE ? STEP_CHECK_ORDER : STEP_BURY };
	for (size_t i = 0; i < cnt; i++)
		errand->held[i] = held_list_pop(list);
	return errand;
}

/* --- before a message is used -------------------------------------------- */

/* Ask for the first message of the partition, which should be this one. */
static int
send_order_check(struct jet_ask *ask, const char *reply)
{
	const struct errand *errand = ask->arg;
	const struct jet_held *h = errand->held[ask->i];

	if (!jet_may_overtake(ask->q, h->r.part))
		return JET_SKIP;
	return jet_send_first(ask->q, h->r.part, h->after + 1, reply);
}

static int
note_order(struct jet_ask *ask, struct line_msg *m)
{
	const struct errand *errand = ask->arg;
	struct jet_held *h = errand->held[ask->i];
	struct json_object *first = json_get(ask->q->answer, "message");

	(void)m;
	h->doubted = json_u64(first, "seq") < h->r.seq;
	return JET_DONE;
}

static struct jet_ask
check_order(struct errand *errand)
{
	if (errand->how->at_most_once || !jet_may_overtake(errand->q, 1))
		return (struct jet_ask){ .cnt = 0 };
	return (struct jet_ask){ .arg = errand, .cnt = errand->cnt, .api = true,
	    .send = send_order_check, .answer = note_order,
	    .harmless = ENOMSG };
}

static bool
has_doubts(const struct errand *errand)
{
	for (size_t i = 0; i < errand->cnt; i++)
		if (errand->held[i]->doubted)
			return true;
	return false;
}

/* A message stays doubted if it has really overtaken another. */
static int
judge_order(struct errand *errand)
{
	for (size_t i = 0; i < errand->cnt; i++) {
		struct jet_held *h = errand->held[i];
		int rc;

		if (!h->doubted)
			continue;
		rc = jet_overtook(errand->q, &h->r, h->after);
		if (rc == -1)
			return -1;
		h->doubted = rc == 1;
	}
	return 0;
}

static struct jet_ask
read_tries(struct errand *errand)
{
	if (errand->how->taker == QUEUE_STREAM)
		return (struct jet_ask){ .cnt = 0 };
	return notes_read_tries(errand->held, errand->cnt);
}

bool
errand_is_spent(const struct queue_take *how, const struct jet_held *h)
{
	return queue_runs_command(how) && how->tries != 0 &&
	    h->attempt > how->tries;
}

static void
forget_due_notes(const struct errand *errand)
{
	for (size_t i = 0; i < errand->cnt; i++)
		if (errand->held[i]->had_due_note)
			jet_forget_due_note(errand->q, errand->held[i]);
}

static struct jet_ask
count_tries(struct errand *errand)
{
	const struct queue_take *how = errand->how;

	if (!queue_runs_command(how) || how->at_most_once)
		return (struct jet_ask){ .cnt = 0 };
	for (size_t i = 0; i < errand->cnt; i++) {
		struct jet_held *h = errand->held[i];

		if (h->doubted || h->lost || errand_is_spent(how, h))
			continue;
		if (!how->in_order)
			h->try = TRY_COUNTED;
		else if (h->guarded || h->had_due_note)
			h->try = TRY_RESERVED;
	}
	return notes_write_tries(errand->held, errand->cnt);
}

/* --- after it was used --------------------------------------------------- */

/* A lease gets none, nor does a message that another worker may have. */
static bool
deserves_due_note(const struct errand *errand, const struct jet_held *h)
{
	return errand->kind == ERRAND_SETTLE && h->try != TRY_UNSTARTED &&
	    due_note_is_useful(errand->q, h) &&
	    holds_grip(errand->holds, h) == QUEUE_GRIP_FIRM;
}

/*
 * A failure needs a note if it is not counted yet, to end a guard, or to
 * announce a due note.
 */
static bool
must_note_failure(const struct errand *errand, const struct jet_held *h)
{
	return h->fate == QUEUE_RETRY &&
	    (errand->how->in_order || h->guarded || h->gets_due_note);
}

static struct jet_ask
withdraw_tries(struct errand *errand)
{
	size_t cnt = 0;

	for (size_t i = 0; i < errand->cnt; i++) {
		struct jet_held *h = errand->held[i];

		h->gets_due_note = deserves_due_note(errand, h);
		if (h->fate == QUEUE_BACK || h->fate == QUEUE_RETRY_UNCOUNTED) {
			notes_withdraw(errand->q, h);
			cnt = i + 1;
		} else if (must_note_failure(errand, h)) {
			h->try = TRY_FAILED;
			cnt = i + 1;
		}
	}
	return notes_write_tries(errand->held, cnt);
}

static bool
is_finished(const struct jet_held *h)
{
	return h->fate == QUEUE_ACK || h->fate == QUEUE_DIE;
}

int
errand_send_fate(struct jet *q, const struct jet_held *h, const char *reply)
{
	char verb[64];
	int64_t delay_ns;

	if (is_finished(h))
		return line_say(q->line, h->r.subject, reply, "+ACK");
	delay_ns = h->due_ns - wall_now_ns();
	if (delay_ns <= 0)
		return line_say(q->line, h->r.subject, reply, "-NAK");
	snprintf(verb, sizeof(verb), "-NAK {\"delay\": %" PRId64 "}", delay_ns);
	return line_say(q->line, h->r.subject, reply, verb);
}

/*
 * The server obeys us even if another worker has the message by now.  Our NAK
 * would then start it a second time, and our ACK the next one of its key.  If
 * we say nothing, the message comes again after ack-wait.
 */
static bool
may_tell(const struct errand *errand, const struct jet_held *h)
{
	if (h->state == HELD_ACKNOWLEDGED)
		return false;
	if (is_finished(h) && (!errand->how->strict_hold || h->r.part == 0))
		return true;
	if (!is_finished(h) && errand->ask.unanswered &&
	    h->due_ns <= wall_now_ns())
		return false;
	if (h->state == HELD_LEASED)
		return wall_now_ns() < h->leased_ns;
	if (errand->kind == ERRAND_TELL ||
	    holds_grip(errand->holds, h) == QUEUE_GRIP_FIRM)
		return true;
	if (is_finished(h))
		jet_warn(errand->q, JET_WARN_LATE, "message %" PRIu64 " could "
		    "not be acknowledged in time, and may run again", h->r.seq);
	return false;
}

/*
 * Version 2.10 delivers before it replicates.  A new leader may thus not know a
 * delivery, and ignores its ACK until somebody takes the message again.  So a
 * repeated ACK also asks how far the consumer is.  -m cannot use that answer,
 * because it needs the message to be gone.
 */
static void
ask_if_forgotten(struct jet_ask *ask, const struct jet_held *h,
    const char *reply)
{
	const struct errand *errand = ask->arg;
	char path[JET_SUBJECT_MAX];

	if (errand->kind != ERRAND_SETTLE || h->fate != QUEUE_ACK)
		return;
	(void)jet_consumer(ask->q, ask->q->group, h->r.part, path);
	/* If this fails, the ACK may still be answered. */
	(void)jet_send_api(ask->q, "CONSUMER.INFO", path, "", reply);
}

/* Will the consumer deliver one of these messages anew?  Its leader knows. */
static bool
has_forgotten(const struct errand *errand, unsigned int part,
    struct json_object *info)
{
	struct json_object *delivered = json_get(info, "delivered");
	const char *leader = json_text(json_get(info, "cluster"), "leader");
	uint64_t last = json_u64(delivered, "stream_seq");

	if (delivered == NULL || (errand->q->replicas > 1 && *leader == '\0'))
		return false;
	for (size_t i = 0; i < errand->cnt; i++) {
		const struct jet_held *h = errand->held[i];

		if (h->r.part == part && h->r.seq > last)
			return true;
	}
	return false;
}

/* A confirmation is empty; anything else answers ask_if_forgotten(). */
static int
judge_confirmation(struct jet_ask *ask, struct line_msg *m)
{
	const struct errand *errand = ask->arg;
	size_t len;
	const char *text = line_data(m, &len);
	struct json_object *info;
	bool is_forgotten;

	if (len == 0)
		return JET_DONE;
	info = json_tokener_parse(text);
	is_forgotten = has_forgotten(errand, errand->parts[ask->i], info);
	json_object_put(info);
	return is_forgotten ? JET_DONE : JET_UNKNOWN;
}

/*
 * Each partition is one question.  Its consumer hears fates in order, so only
 * the last wants an answer; without that answer all are sent again.
 */
static int
send_fates(struct jet_ask *ask, const char *reply)
{
	const struct errand *errand = ask->arg;
	const struct jet_held *last = NULL;

	for (size_t i = 0; i < errand->cnt; i++) {
		struct jet_held *h = errand->held[i];

		if (h->r.part != errand->parts[ask->i])
			continue;
		if (!may_tell(errand, h)) {
			h->gets_due_note = false;
			continue;
		}
		if (last != NULL && errand_send_fate(ask->q, last, NULL) == -1)
			return -1;
		last = h;
	}
	if (last == NULL)
		return JET_SKIP;
	if (errand_send_fate(ask->q, last, reply) == -1)
		return -1;
	if (ask->unanswered)
		ask_if_forgotten(ask, last, reply);
	return 0;
}

static struct jet_ask
tell_fates(struct errand *errand)
{
	struct jet_ask ask = { .arg = errand, .send = send_fates,
	    .answer = judge_confirmation };
	bool seen[JET_PARTS_MAX + 1] = { false };

	for (size_t i = 0; i < errand->cnt; i++) {
		struct jet_held *h = errand->held[i];

		if (!is_finished(h) || errand->kind == ERRAND_TELL)
			holds_stop_renewing(errand->holds, h);
		if (!seen[h->r.part])
			errand->parts[ask.cnt++] = (uint16_t)h->r.part;
		seen[h->r.part] = true;
	}
	return ask;
}

/* --- the steps in order -------------------------------------------------- */

static bool
must_block(const struct errand *errand)
{
	if (errand->step == STEP_JUDGE_ORDER)
		return has_doubts(errand);
	return errand->step == STEP_BURY && errand->held[0]->fate == QUEUE_DIE;
}

static struct jet_ask
prepare_step(struct errand *errand)
{
	switch (errand->step++) {
	case STEP_CHECK_ORDER:
		return check_order(errand);
	case STEP_READ_TRIES:
		return read_tries(errand);
	case STEP_COUNT_TRIES:
		errand->step = STEP_END;
		forget_due_notes(errand);
		return count_tries(errand);
	case STEP_WITHDRAW_TRIES:
		return withdraw_tries(errand);
	case STEP_TELL:
		return tell_fates(errand);
	case STEP_NOTE_DUE:
		return due_notes_write(errand->held, errand->cnt);
	default:
		return (struct jet_ask){ .cnt = 0 };
	}
}

enum errand_progress
errand_advance(struct errand *errand)
{
	while (errand->ask.open == NULL) {
		if (errand->step == STEP_IGNORE_ERROR)
			errand->ask.errnum = 0;
		if (errand->ask.errnum != 0 || errand->step == STEP_END)
			return ERRAND_ENDED;
		if (must_block(errand))
			return ERRAND_BLOCKS;
		errand->ask = prepare_step(errand);
		errand->ask.outcome = errand->kind == ERRAND_SETTLE;
		jet_ask_begin(errand->q, &errand->ask);
	}
	return ERRAND_WAITS;
}

void
errand_block(struct errand *errand)
{
	/* Nobody saw how the last try ended, so its status stays 0. */
	static const struct queue_fate spent = { .reason = "tries" };
	const struct jet_held *h = errand->held[0];
	int rc;

	if (errand->step == STEP_JUDGE_ORDER)
		rc = judge_order(errand);
	else
		rc = jet_bury(errand->q, &h->r, h->attempt,
		    h->death != NULL ? h->death : &spent);
	errand->step++;
	if (rc == -1)
		jet_ask_fail(&errand->ask);
}
