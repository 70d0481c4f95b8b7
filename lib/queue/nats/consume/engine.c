/* engine: see engine.h. */

#include "engine.h"

#include <sys/eventfd.h>
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "try_notes.h"
#include "lib/base/num.h"
#include "lib/queue/nats/stream/freed_ids.h"
#include "lib/queue/nats/wire/failover.h"

#define RECONNECT_NS	(50 * NUM_NS_PER_MS)	/* between tries to request */

/* --- errors -------------------------------------------------------------- */

static void
report_error(struct jet_engine *e)
{
	struct desk *desk = e->desk;
	int errnum = errno;

	desk_lock(desk);
	if (desk->errnum == 0) {
		desk->errnum = errnum;
		(void)strlcpy(desk->why, queue_why(errnum), sizeof(desk->why));
	}
	desk_unlock(desk);
	e->wanted = 0;
	e->has_news = true;
}

/* A silent server is no error for a caller that wants nothing any more. */
static void
report_failed_take(struct jet_engine *e)
{
	if (errno != ECONNRESET || (e->wanted > 0 && !queue_interrupted()))
		report_error(e);
}

/* --- errands ------------------------------------------------------------- */

/* Forget a message without a word to the server. */
static void
drop_message(struct jet_engine *e, struct jet_held *h)
{
	if (h->state != HELD_LEASED)
		h->fate = QUEUE_BACK;
	pull_settling(&e->pull, h);
	pull_settled(&e->pull, h);
	holds_remove(e->holds, h);
}

/* Give a message back without waiting, if it is surely still ours. */
static void
abandon_message(struct jet_engine *e, struct jet_held *h)
{
	if (h->state == HELD_RENEWED &&
	    holds_grip(e->holds, h) == QUEUE_GRIP_FIRM)
		notes_bounce(e->q, h);
	drop_message(e, h);
}

/* Without memory the messages stay held until the queue is closed. */
static void
begin_errand(struct jet_engine *e, enum errand_kind kind,
    struct held_list *list, size_t cnt)
{
	struct errand *errand;

	if (cnt == 0)
		return;
	errand = errand_open(kind, list, cnt);
	if (errand == NULL) {
		report_error(e);
		held_list_init(list);
		return;
	}
	errand->q = e->q;
	errand->holds = e->holds;
	errand->how = &e->how;
	TAILQ_INSERT_TAIL(&e->errands, errand, link);
	if (kind == ERRAND_PREPARE)
		e->preparing += cnt;
	if (kind == ERRAND_SETTLE || kind == ERRAND_RETURN)
		for (size_t i = 0; i < cnt; i++)
			pull_settling(&e->pull, errand->held[i]);
}

/* Messages that come again share an errand, so that they keep their order. */
static void
settle_messages(struct jet_engine *e, struct held_list *list)
{
	struct held_list done, returning;
	const struct jet_held *h;

	held_list_init(&done);
	held_list_init(&returning);
	while ((h = STAILQ_FIRST(&list->messages)) != NULL) {
		if (h->fate == QUEUE_DIE)
			begin_errand(e, ERRAND_SETTLE, list, 1);
		else if (h->fate == QUEUE_ACK)
			held_list_push(&done, held_list_pop(list));
		else
			held_list_push(&returning, held_list_pop(list));
	}
	begin_errand(e, ERRAND_SETTLE, &done, done.cnt);
	begin_errand(e, ERRAND_SETTLE, &returning, returning.cnt);
}

static void
return_messages(struct jet_engine *e, struct held_list *list)
{
	struct jet_held *h;

	STAILQ_FOREACH(h, &list->messages, next)
		h->fate = QUEUE_BACK;
	begin_errand(e, ERRAND_RETURN, list, list->cnt);
}

/* Move all but the first cnt messages of the list to surplus. */
static void
cut_surplus(struct held_list *list, size_t cnt, struct held_list *surplus)
{
	struct held_list kept;

	held_list_init(&kept);
	held_list_move(&kept, list, cnt);
	held_list_move(surplus, list, SIZE_MAX);
	held_list_move(list, &kept, SIZE_MAX);
}

static void
offer_prepared(struct jet_engine *e, const struct errand *errand)
{
	struct held_list ready, spent, late;

	held_list_init(&ready);
	held_list_init(&spent);
	held_list_init(&late);
	for (size_t i = 0; i < errand->cnt; i++) {
		struct jet_held *h = errand->held[i];

		if (h->doubted) {
			drop_message(e, h);
			search_restart(&e->search);
		} else if (e->how.strict_hold &&
		    holds_grip(e->holds, h) != QUEUE_GRIP_FIRM) {
			held_list_push(&late, h);
		} else if (errand_is_spent(&e->how, h)) {
			h->fate = QUEUE_DIE;
			h->attempt--;
			held_list_push(&spent, h);
		} else {
			held_list_push(&ready, h);
		}
	}
	settle_messages(e, &spent);
	return_messages(e, &late);
	e->ready += ready.cnt;
	e->has_news = true;
	desk_lock(e->desk);
	held_list_move(&e->desk->ready, &ready, SIZE_MAX);
	desk_unlock(e->desk);
}

static void
end_preparing(struct jet_engine *e, const struct errand *errand)
{
	e->preparing -= errand->cnt;
	if (jet_ask_result(&errand->ask) == 0) {
		offer_prepared(e, errand);
		return;
	}
	report_failed_take(e);
	for (size_t i = 0; i < errand->cnt; i++)
		abandon_message(e, errand->held[i]);
}

static void
end_telling(struct jet_engine *e, const struct errand *errand)
{
	if (jet_ask_result(&errand->ask) == -1)
		report_error(e);
	desk_lock(e->desk);
	e->desk->told_all = true;
	desk_unlock(e->desk);
	e->has_news = true;
}

static void
report_death(struct jet_engine *e, const struct jet_held *h)
{
	struct desk_death death = { h->r.seq, h->attempt };
	int rc;

	desk_lock(e->desk);
	rc = buf_put(&e->desk->deaths, &death, sizeof(death));
	desk_unlock(e->desk);
	if (rc == -1)
		report_error(e);
	e->has_news = true;
}

static void
end_settling(struct jet_engine *e, const struct errand *errand)
{
	int rc = jet_ask_result(&errand->ask);

	/* ESTALE: the message was purged before it could die. */
	if (rc == -1 && errand->kind == ERRAND_RETURN)
		report_failed_take(e);
	else if (rc == -1 && errno != ESTALE)
		report_error(e);
	for (size_t i = 0; i < errand->cnt; i++) {
		struct jet_held *h = errand->held[i];
		bool spent = h->fate == QUEUE_DIE && h->death == NULL;

		if (rc == 0 && spent)
			report_death(e, h);
		if (rc == 0 && (h->fate == QUEUE_ACK || h->fate == QUEUE_DIE))
			jet_forget_tries(e->q, h);
		/* It found no room among the dead letters. */
		if (rc == -1 && spent &&
		    holds_grip(e->holds, h) == QUEUE_GRIP_FIRM)
			notes_bounce(e->q, h);
		pull_settled(&e->pull, h);
		holds_remove(e->holds, h);
	}
}

/* Returns true if one has ended. */
static bool
advance_errands(struct jet_engine *e)
{
	struct errand *errand, *next;
	bool ended = false;

	TAILQ_FOREACH_SAFE(errand, &e->errands, link, next) {
		if (errand_advance(errand) != ERRAND_ENDED)
			continue;
		if (errand->kind == ERRAND_PREPARE)
			end_preparing(e, errand);
		else if (errand->kind == ERRAND_TELL)
			end_telling(e, errand);
		else
			end_settling(e, errand);
		TAILQ_REMOVE(&e->errands, errand, link);
		free(errand);
		ended = true;
	}
	return ended;
}

/* --- supply and demand --------------------------------------------------- */

static uint64_t
subtract(uint64_t from, uint64_t cnt)
{
	return from > cnt ? from - cnt : 0;
}

static uint64_t
count_usable(const struct jet_engine *e)
{
	return e->q->set.paused ? 0 : e->wanted;
}

/* How many more to request.  A batch that is not full still fills its slot. */
static uint64_t
count_lacking(const struct jet_engine *e)
{
	uint64_t batch = MAX(1, e->how.max_messages);
	uint64_t batches = howmany(e->ready + e->preparing, batch);

	return subtract(count_usable(e), batches * batch + e->pull.arrived.cnt +
	    pull_expected(&e->pull));
}

/* -W is for taking.  With a message in hand we wait as long as we may. */
static struct mono
choose_patience(const struct jet_engine *e)
{
	if (holds_next(e->holds, NULL) != NULL)
		return MONO_NEVER;
	return e->desk->patience;
}

static void
read_desk(struct jet_engine *e)
{
	struct desk *desk = e->desk;
	struct held_list settled, told, surplus;
	bool was_strict = e->how.strict_hold;

	held_list_init(&settled);
	held_list_init(&told);
	held_list_init(&surplus);
	desk_lock(desk);
	e->how = desk->how;
	e->search.group = desk->group;
	if (e->mode == ENGINE_BACKGROUND)
		e->q->patience = choose_patience(e);
	e->wanted = desk->group == 0 || desk->errnum != 0 ? 0 : desk->wanted;
	held_list_move(&settled, &desk->settled, SIZE_MAX);
	held_list_move(&told, &desk->told, SIZE_MAX);
	cut_surplus(&desk->ready, count_usable(e), &surplus);
	e->ready = desk->ready.cnt;
	desk_unlock(desk);
	/* No fate is sent in a hold's last third, or arrives after it. */
	if (e->how.strict_hold && !was_strict)
		line_limit_delay(e->q->line,
		    (int64_t)e->q->set.ack_wait_ns / 3);
	if (e->how.strict_hold && e->q->replicas > 1)
		holds_need_majority(e->holds);
	settle_messages(e, &settled);
	begin_errand(e, ERRAND_TELL, &told, told.cnt);
	return_messages(e, &surplus);
}

/* Returns false if there is no connection now. */
static bool
request_messages(struct jet_engine *e)
{
	uint64_t cnt = count_lacking(e);
	int rc = 0;

	if (e->mode == ENGINE_BACKGROUND && search_is_exhausted(&e->search))
		rc = search_listen(&e->search);
	else if (cnt > 0 && search_is_current(&e->search))
		rc = pull_request(&e->pull, cnt);
	if (rc == -1 && errno == ENOTCONN)
		return false;
	if (rc == -1)
		report_error(e);
	return true;
}

static void
accept_arrivals(struct jet_engine *e)
{
	struct held_list *arrived = &e->pull.arrived, surplus;
	uint64_t room = subtract(count_usable(e), e->ready + e->preparing);
	size_t cnt;

	/* Only the engine's own thread can be relied on to end a turn later. */
	if (room == 0 && e->mode != ENGINE_BACKGROUND)
		turns_end(&e->pull.turns, arrived);
	turns_end_if_due(&e->pull.turns, room > 0, arrived);
	if (e->mode == ENGINE_BETWEEN_TAKES && e->wanted == 0)
		return;
	held_list_init(&surplus);
	cut_surplus(arrived, room, &surplus);
	return_messages(e, &surplus);
	cnt = arrived->cnt;
	if (cnt == 0 || !search_is_current(&e->search))
		return;
	/* Wait for the rest of a batch. */
	if (cnt < room && pull_expected(&e->pull) > 0)
		cnt -= cnt % e->how.max_messages;
	begin_errand(e, ERRAND_PREPARE, arrived, cnt);
}

static void
write_desk(struct jet_engine *e)
{
	struct desk *desk = e->desk;
	struct jet *q = e->q;
	bool empty = search_is_exhausted(&e->search);
	bool reread = e->limits_at.ns != q->read_at.ns;
	struct queue_limits limits = { 0 };

	if (reread)
		jet_known_limits(q, &limits);
	e->limits_at = q->read_at;
	desk_lock(desk);
	/* A command that has just ended may have pushed more. */
	if (desk->settled.cnt > 0)
		empty = false;
	if (empty && !desk->empty)
		e->has_news = true;
	desk->empty = empty;
	desk->depth = q->messages;
	if (q->parts != NULL && (empty || q->set.groups_cnt > 1))
		desk->depth = jet_known(q);
	if (reread)
		desk->limits = limits;
	desk_unlock(desk);
	if (e->has_news && e->mode == ENGINE_BACKGROUND)
		(void)eventfd_write(desk->news_fd, 1);
	e->has_news = false;
}

struct mono
jet_engine_step(struct jet_engine *e)
{
	struct mono next;
	bool connected;

	pull_run_timers(&e->pull);
	do {
		read_desk(e);
		connected = request_messages(e);
		accept_arrivals(e);
	} while (advance_errands(e));
	write_desk(e);
	next = pull_next_timer(&e->pull);
	return connected ? next : sooner(next, mono_after(RECONNECT_NS));
}

/* --- waiting ------------------------------------------------------------- */

bool
jet_engine_is_busy(const struct jet_engine *e)
{
	return !TAILQ_EMPTY(&e->errands) || pull_expected(&e->pull) > 0;
}

static bool
is_stalled(const struct jet_engine *e)
{
	if (jet_engine_is_busy(e) || e->ready + e->pull.arrived.cnt > 0)
		return false;
	return e->q->set.paused || !pull_has_offers(&e->pull);
}

static bool
run_blocking_step(struct jet_engine *e)
{
	struct errand *errand;

	TAILQ_FOREACH(errand, &e->errands, link) {
		if (errand_advance(errand) == ERRAND_BLOCKS) {
			errand_block(errand);
			return true;
		}
	}
	return false;
}

/* Returns true if that was due. */
static bool
tell_relay(struct jet_engine *e)
{
	struct desk *desk = e->desk;
	bool is_due;

	desk_lock(desk);
	is_due = desk->is_relay && !desk->told_relay;
	desk_unlock(desk);
	if (!is_due)
		return false;
	jet_note_relay(e->q);
	desk_lock(desk);
	desk->told_relay = true;
	desk_unlock(desk);
	e->has_news = true;
	return true;
}

void
jet_engine_wait(struct jet_engine *e, struct mono until)
{
	uint64_t expected = MIN(pull_expected(&e->pull), e->how.max_messages);
	int rc = 0;

	if (run_blocking_step(e) || tell_relay(e) || jet_explain_refusals(e->q))
		return;
	if (e->wanted > 0)
		rc = search_advance(&e->search, is_stalled(e));
	if (rc == -1)
		report_failed_take(e);
	if (rc != 0)
		return;
	if (e->wanted > 0 || search_is_exhausted(&e->search))
		until = sooner(until, search_next_timer(&e->search));
	jet_pump(e->q, expected, until);
}

void
jet_engine_drop_leased(struct jet_engine *e)
{
	struct jet_held *h, *next;

	for (h = holds_next(e->holds, NULL); h != NULL; h = next) {
		next = holds_next(e->holds, h);
		if (h->state == HELD_LEASED)
			drop_message(e, h);
	}
}

/* --- the listener -------------------------------------------------------- */

/* This runs in the thread that receives. */
static bool
on_arrival(void *arg, struct line_msg *m)
{
	struct jet_engine *e = arg;
	const char *word = jet_inbox_word(e->q, m);

	if (*word != 'h')
		return e->mode != ENGINE_UNATTENDED ||
		    !pull_bounce(&e->pull, m);
	if (line_header(m, "Status") == NULL)
		holds_confirm(e->holds, word + 1);
	return false;
}

static void
on_message(void *arg, struct line_msg *m)
{
	struct jet_engine *e = arg;

	pull_receive(&e->pull, m);
}

/* In the background, no dialogue holds up the other messages. */
static struct mono
on_dialogue(void *arg)
{
	struct jet_engine *e = arg;

	return e->mode == ENGINE_BACKGROUND ? jet_engine_step(e) : MONO_NEVER;
}

int
jet_engine_init(struct jet_engine *e, struct jet *q, struct desk *desk)
{
	*e = (struct jet_engine){ .q = q, .desk = desk, .holds = holds_open(q),
	    .listener = { e, on_arrival, on_message, on_dialogue },
	    .search.pull = &e->pull };
	if (e->holds == NULL)
		return -1;
	TAILQ_INIT(&e->errands);
	pull_init(&e->pull, q, e->holds, &e->how);
	q->listener = &e->listener;
	return 0;
}

void
jet_engine_release(struct jet_engine *e)
{
	struct jet_held *h;

	holds_stop(e->holds);
	while ((h = holds_next(e->holds, NULL)) != NULL)
		abandon_message(e, h);
	scout_stop(e->q);
	pull_cancel(&e->pull);
	line_close(e->q->line);
	e->q->line = NULL;
	e->q->listener = NULL;
	holds_close(e->holds);
}
