/*
 * hold: a consumer hears renewals in order, so only the last one for each
 * partition wants an answer.  Its reply subject has the time of sending.
 *
 * A leader that is cut off from its cluster answers renewals for many seconds
 * more.  So a strict hold also needs a note that a majority has stored.
 */

#include "hold.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/queue/nats/wire/thread.h"

#define RENEWALS	6		/* within ack-wait */
#define MAJORITY	(JET_PARTS_MAX + 1)	/* that note's "partition" */

struct renewals {			/* a series without a gap of ack-wait */
	_Atomic int64_t first_ns;	/* when its first answer came */
	_Atomic int64_t last_ns;	/* when its last renewal was sent */
};

struct holds {
	struct jet *q;
	int64_t ack_wait_ns;
	struct jet_ticker ticker;
	pthread_mutex_t lock;		/* guards the list, and renewing */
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
held_list_push(struct held_list *list, struct jet_held *h)
{
	STAILQ_INSERT_TAIL(&list->messages, h, next);
	list->cnt++;
}

struct jet_held *
held_list_pop(struct held_list *list)
{
	struct jet_held *h = STAILQ_FIRST(&list->messages);

	if (h != NULL) {
		STAILQ_REMOVE_HEAD(&list->messages, next);
		list->cnt--;
	}
	return h;
}

void
held_list_move(struct held_list *to, struct held_list *from, size_t cnt)
{
	struct jet_held *h;

	if (cnt >= from->cnt) {
		STAILQ_CONCAT(&to->messages, &from->messages);
		to->cnt += from->cnt;
		from->cnt = 0;
	}
	for (; cnt > 0 && (h = held_list_pop(from)) != NULL; cnt--)
		held_list_push(to, h);
}

/* A fast stream holds many messages for a moment; they need no renewal. */
static bool
is_young(const struct holds *holds, const struct jet_held *h, int64_t at_ns)
{
	return at_ns - h->listed_at.ns < holds->ack_wait_ns / RENEWALS / 4;
}

/* Each note replaces the one before. */
static void
ask_majority(struct jet *q, int64_t now_ns)
{
	char subject[JET_SUBJECT_MAX], text[JET_SUBJECT_MAX + 16], reply[96];

	snprintf(subject, sizeof(subject), "dsqaside.%s.alive", q->name);
	snprintf(text, sizeof(text), "{\"filter\":\"%s\"}", subject);
	snprintf(reply, sizeof(reply), "%sh%u.%" PRId64, q->inbox, MAJORITY,
	    now_ns);
	(void)jet_send_api(q, "STREAM.PURGE", q->aside, text, NULL);
	(void)line_say(q->line, subject, reply, "");
}

void
holds_need_majority(struct holds *holds)
{
	holds->needs_majority = true;
}

/*
 * A new leader may have queued a backdated message for redelivery.  A renewal
 * leaves it in that queue, but a NAK with a delay takes it out.
 */
static void
cancel_redelivery(const struct holds *holds, const struct jet_held *h)
{
	char verb[64];

	snprintf(verb, sizeof(verb), "-NAK {\"delay\": %" PRId64 "}",
	    holds->ack_wait_ns);
	(void)line_say(holds->q->line, h->r.subject, NULL, verb);
}

static void
renew_holds(void *arg)
{
	struct holds *holds = arg;
	const struct jet_held *last[JET_PARTS_MAX + 1] = { NULL }, *h;
	int64_t now_ns = mono_now().ns;
	char reply[96];

	(void)pthread_mutex_lock(&holds->lock);
	TAILQ_FOREACH(h, &holds->all, link)
		if (h->renewing && !is_young(holds, h, now_ns))
			last[h->r.part] = h;
	TAILQ_FOREACH(h, &holds->all, link) {
		if (!h->renewing || is_young(holds, h, now_ns))
			continue;
		if (h->guarded && now_ns - h->listed_at.ns < holds->ack_wait_ns)
			cancel_redelivery(holds, h);
		snprintf(reply, sizeof(reply), "%sh%u.%" PRId64,
		    holds->q->inbox, h->r.part, now_ns);
		if (line_say(holds->q->line, h->r.subject,
		    h == last[h->r.part] ? reply : NULL, "+WPI") == -1)
			break;
	}
	if (holds->needs_majority && !TAILQ_EMPTY(&holds->all))
		ask_majority(holds->q, now_ns);
	(void)pthread_mutex_unlock(&holds->lock);
}

void
holds_send_first_renewal(struct holds *holds, struct jet_held *h, bool strict)
{
	/* A time in the future shows that the clocks disagree. */
	int64_t age_ns = llabs(wall_now_ns() - h->r.ts_ns);

	(void)pthread_mutex_lock(&holds->lock);
	h->guarded = strict;
	(void)pthread_mutex_unlock(&holds->lock);
	/* holds_grip() leaves twice this margin. */
	if (age_ns >= holds->ack_wait_ns / RENEWALS / 2)
		(void)line_say(holds->q->line, h->r.subject, NULL, "+WPI");
}

void
holds_confirm(struct holds *holds, const char *word)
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

/* The time from which the server's wait for this message surely counts. */
static int64_t
find_last_renewal(const struct holds *holds, const struct jet_held *h,
    unsigned int part)
{
	const struct renewals *series = &holds->confirmed[part];
	int64_t last_ns = series->last_ns;

	/* The server also confirms a renewal that comes too late. */
	if (is_young(holds, h, last_ns) ||
	    series->first_ns - h->sent_at.ns >= holds->ack_wait_ns)
		return h->sent_at.ns;
	return last_ns;
}

enum queue_grip
holds_grip(const struct holds *holds, const struct jet_held *h)
{
	int64_t since_ns = find_last_renewal(holds, h, h->r.part), left_ns;
	int64_t majority_ns = find_last_renewal(holds, h, MAJORITY);

	if (h->state == HELD_ACKNOWLEDGED)
		return QUEUE_GRIP_FIRM;
	if (h->lost)
		return QUEUE_GRIP_LOST;
	if (holds->needs_majority)
		since_ns = MIN(since_ns, majority_ns);
	left_ns = holds->ack_wait_ns - (mono_now().ns - since_ns);
	if (left_ns < holds->ack_wait_ns / 6)
		return QUEUE_GRIP_LOST;
	if (left_ns < holds->ack_wait_ns / 3)
		return QUEUE_GRIP_SLIPPING;
	return QUEUE_GRIP_FIRM;
}

struct holds *
holds_open(struct jet *q)
{
	struct holds *holds = calloc(1, sizeof(*holds));

	if (holds == NULL)
		return NULL;
	holds->q = q;
	holds->ack_wait_ns = (int64_t)q->set.ack_wait_ns;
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
holds_stop(struct holds *holds)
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
holds_add(struct holds *holds, struct line_msg *m, const struct jet_reply *r,
    struct mono sent_at)
{
	struct jet_held *h = malloc(sizeof(*h));

	if (h == NULL)
		return NULL;
	*h = (struct jet_held){ .m = m, .r = *r, .sent_at = sent_at,
	    .attempt = (uint32_t)r->delivered, .renewing = true };
	(void)pthread_mutex_lock(&holds->lock);
	h->listed_at = mono_now();
	if (h->sent_at.ns > h->listed_at.ns)
		h->sent_at = h->listed_at;
	TAILQ_INSERT_TAIL(&holds->all, h, link);
	(void)pthread_mutex_unlock(&holds->lock);
	return h;
}

void
holds_stop_renewing(struct holds *holds, struct jet_held *h)
{
	(void)pthread_mutex_lock(&holds->lock);
	h->renewing = false;
	(void)pthread_mutex_unlock(&holds->lock);
}

void
holds_remove(struct holds *holds, struct jet_held *h)
{
	(void)pthread_mutex_lock(&holds->lock);
	TAILQ_REMOVE(&holds->all, h, link);
	(void)pthread_mutex_unlock(&holds->lock);
	line_free(h->m);
	free(h->death);
	free(h);
}

struct jet_held *
holds_next(struct holds *holds, struct jet_held *h)
{
	return h == NULL ? TAILQ_FIRST(&holds->all) : TAILQ_NEXT(h, link);
}
