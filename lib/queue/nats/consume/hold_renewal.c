/*
 * hold_renewal: renew holds, and work out how long each is safe.
 *
 * A consumer handles renewals in order, so only the last one for each partition
 * requests an answer.  Its reply subject has the time of sending.
 *
 * A leader that is cut off from its cluster answers renewals for many seconds
 * more.  So a strict hold also needs a note that a majority has stored.
 */

#include "hold_renewal.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/queue/nats/wire/ticker_thread.h"

/* Each hold is renewed this many times within ack-wait. */
#define RENEWALS	6
/* The notes that test the majority use this index in place of a partition. */
#define MAJORITY	(JET_PARTS_MAX + 1)

/* A series of confirmed renewals, without a gap as long as ack-wait. */
struct renewals {
	_Atomic int64_t first_ns;	/* When its first answer came. */
	_Atomic int64_t last_ns;	/* When its last renewal was sent. */
};

struct holds {
	struct jet *q;
	int64_t ack_wait_ns;
	struct jet_ticker ticker;
	/* The lock protects the list, and each message's member renewing. */
	pthread_mutex_t lock;
	TAILQ_HEAD(all_held, jet_held) all;
	struct renewals confirmed[MAJORITY + 1];
	atomic_bool needs_majority;
};

void
held_list_init(struct held_list *list)
{
	STAILQ_INIT(&list->messages);
	list->cnt = 0;
}

void
held_list_push(struct held_list *list, struct jet_held *held)
{
	STAILQ_INSERT_TAIL(&list->messages, held, next);
	list->cnt++;
}

struct jet_held *
held_list_pop(struct held_list *list)
{
	struct jet_held *held = STAILQ_FIRST(&list->messages);

	if (held != NULL) {
		STAILQ_REMOVE_HEAD(&list->messages, next);
		list->cnt--;
	}
	return held;
}

void
held_list_move(struct held_list *to, struct held_list *from, size_t cnt)
{
	struct jet_held *held;

	if (cnt >= from->cnt) {
		STAILQ_CONCAT(&to->messages, &from->messages);
		to->cnt += from->cnt;
		from->cnt = 0;
	}
	for (; cnt > 0 && (held = held_list_pop(from)) != NULL; cnt--)
		held_list_push(to, held);
}

/* A fast reader holds many messages for a moment; they need no renewal. */
static bool
is_too_new_to_renew(const struct holds *holds, const struct jet_held *held,
    int64_t at_ns)
{
	return at_ns - held->added_at.ns < holds->ack_wait_ns / RENEWALS / 4;
}

/* Store a note, which needs a majority, and remove the previous one. */
static void
send_majority_probe(struct jet *q, int64_t now_ns)
{
	char subject[JET_SUBJECT_MAX], text[JET_SUBJECT_MAX + 16], reply[96];

	snprintf(subject, sizeof(subject), "dsqaside.%s.alive", q->name);
	snprintf(text, sizeof(text), "{\"filter\":\"%s\"}", subject);
	snprintf(reply, sizeof(reply), "%sh%u.%" PRId64, q->inbox, MAJORITY,
	    now_ns);
	(void)jet_send_api(q, "STREAM.PURGE", q->side_stream, text, NULL);
	(void)connection_send_text(q->connection, subject, reply, "");
}

void
holds_require_majority(struct holds *holds)
{
	holds->needs_majority = true;
}

/*
 * A new leader may have queued an old message for redelivery; see
 * hold_renewal.h.  A renewal leaves it in that queue, but a NAK with a delay
 * takes it out.
 */
static void
cancel_redelivery(const struct holds *holds, const struct jet_held *held)
{
	char verb[64];

	snprintf(verb, sizeof(verb), "-NAK {\"delay\": %" PRId64 "}",
	    holds->ack_wait_ns);
	(void)connection_send_text(holds->q->connection,
	    held->delivery.ack_subject, NULL, verb);
}

static void
renew_holds(void *arg)
{
	struct holds *holds = arg;
	const struct jet_held *last[JET_PARTS_MAX + 1] = { NULL }, *held;
	int64_t now_ns = mono_now().ns;
	char reply[96];

	(void)pthread_mutex_lock(&holds->lock);
	TAILQ_FOREACH(held, &holds->all, link)
		if (held->renewing && !is_too_new_to_renew(holds, held, now_ns))
			last[held->delivery.part] = held;
	TAILQ_FOREACH(held, &holds->all, link) {
		if (!held->renewing || is_too_new_to_renew(holds, held, now_ns))
			continue;
		if (held->guarded &&
		    now_ns - held->added_at.ns < holds->ack_wait_ns)
			cancel_redelivery(holds, held);
		snprintf(reply, sizeof(reply), "%sh%u.%" PRId64,
		    holds->q->inbox, held->delivery.part, now_ns);
		if (connection_send_text(holds->q->connection,
		    held->delivery.ack_subject,
		    held == last[held->delivery.part] ? reply : NULL,
		    "+WPI") == -1)
			break;
	}
	if (holds->needs_majority && !TAILQ_EMPTY(&holds->all))
		send_majority_probe(holds->q, now_ns);
	(void)pthread_mutex_unlock(&holds->lock);
}

void
holds_guard_and_renew_if_old(struct holds *holds, struct jet_held *held,
    bool strict)
{
	/* A time in the future shows that the clocks disagree. */
	int64_t age_ns = llabs(wall_now_ns() - held->delivery.ts_ns);

	(void)pthread_mutex_lock(&holds->lock);
	held->guarded = strict;
	(void)pthread_mutex_unlock(&holds->lock);
	/*
	 * A younger message needs no renewal yet, because the margin of
	 * holds_get_safety() is twice this threshold.
	 */
	if (age_ns >= holds->ack_wait_ns / RENEWALS / 2)
		(void)connection_send_text(holds->q->connection,
		    held->delivery.ack_subject, NULL, "+WPI");
}

void
holds_confirm_renewal(struct holds *holds, const char *word)
{
	char *end;
	unsigned long part = strtoul(word, &end, 10);
	int64_t now_ns = mono_now().ns;
	struct renewals *series;

	if (part > MAJORITY || *end != '.')
		return;
	series = &holds->confirmed[part];
	if (now_ns - series->last_ns >= holds->ack_wait_ns)
		series->first_ns = now_ns;
	series->last_ns = strtoll(end + 1, NULL, 10);
}

/* Return the latest time at which the message's ack-wait surely restarted. */
static int64_t
find_last_renewal(const struct holds *holds, const struct jet_held *held,
    unsigned int part)
{
	const struct renewals *series = &holds->confirmed[part];
	int64_t last_ns = series->last_ns;

	/*
	 * The server confirms even a renewal that came after ack-wait, so the
	 * series must have begun in time.
	 */
	if (is_too_new_to_renew(holds, held, last_ns) ||
	    series->first_ns - held->sent_at.ns >= holds->ack_wait_ns)
		return held->sent_at.ns;
	return last_ns;
}

enum queue_hold_safety
holds_get_safety(const struct holds *holds, const struct jet_held *held)
{
	int64_t since_ns = find_last_renewal(holds, held, held->delivery.part),
	    left_ns;
	int64_t majority_ns = find_last_renewal(holds, held, MAJORITY);

	if (held->state == HELD_ACKNOWLEDGED)
		return QUEUE_HOLD_SAFE;
	if (held->lost)
		return QUEUE_HOLD_LOST;
	if (holds->needs_majority)
		since_ns = MIN(since_ns, majority_ns);
	left_ns = holds->ack_wait_ns - (mono_now().ns - since_ns);
	if (left_ns < holds->ack_wait_ns / 6)
		return QUEUE_HOLD_LOST;
	if (left_ns < holds->ack_wait_ns / 3)
		return QUEUE_HOLD_AT_RISK;
	return QUEUE_HOLD_SAFE;
}

struct holds *
holds_open(struct jet *q)
{
	struct holds *holds = calloc(1, sizeof(*holds));

	if (holds == NULL)
		return NULL;
	holds->q = q;
	holds->ack_wait_ns = (int64_t)q->settings.ack_wait_ns;
	(void)pthread_mutex_init(&holds->lock, NULL);
	TAILQ_INIT(&holds->all);
	holds->ticker = (struct jet_ticker){ .tick = renew_holds, .arg = holds,
	    .every_ns = holds->ack_wait_ns / RENEWALS + 1 };
	if (jet_ticker_start(&holds->ticker) == 0)
		return holds;
	holds_close(holds);
	return NULL;
}

void
holds_stop_renewal_thread(struct holds *holds)
{
	jet_ticker_stop(&holds->ticker);
}

void
holds_close(struct holds *holds)
{
	(void)pthread_mutex_destroy(&holds->lock);
	free(holds);
}

struct jet_held *
holds_add(struct holds *holds, struct received *received,
    const struct jet_delivery *delivery, struct mono sent_at)
{
	struct jet_held *held = malloc(sizeof(*held));

	if (held == NULL)
		return NULL;
	*held = (struct jet_held){ .received = received, .delivery = *delivery,
	    .sent_at = sent_at, .attempt = (uint32_t)delivery->deliveries,
	    .renewing = true };
	(void)pthread_mutex_lock(&holds->lock);
	held->added_at = mono_now();
	if (held->sent_at.ns > held->added_at.ns)
		held->sent_at = held->added_at;
	TAILQ_INSERT_TAIL(&holds->all, held, link);
	(void)pthread_mutex_unlock(&holds->lock);
	return held;
}

void
holds_stop_renewing(struct holds *holds, struct jet_held *held)
{
	(void)pthread_mutex_lock(&holds->lock);
	held->renewing = false;
	(void)pthread_mutex_unlock(&holds->lock);
}

void
holds_remove(struct holds *holds, struct jet_held *held)
{
	(void)pthread_mutex_lock(&holds->lock);
	TAILQ_REMOVE(&holds->all, held, link);
	(void)pthread_mutex_unlock(&holds->lock);
	received_free(held->received);
	free(held->death);
	free(held);
}

struct jet_held *
holds_get_next(struct holds *holds, struct jet_held *held)
{
	return held == NULL ? TAILQ_FIRST(&holds->all) : TAILQ_NEXT(held, link);
}
