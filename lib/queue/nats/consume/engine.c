/* engine: the loop that requests, prepares and settles a worker's messages. */

#include "engine.h"

#include <sys/eventfd.h>
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "try_count_notes.h"
#include "lib/base/num.h"
#include "lib/queue/nats/stream/freed_ids.h"
#include "lib/queue/nats/wire/failover.h"

/* Without a connection, we try to pull again at this interval. */
#define RECONNECT_NS	(50 * NUM_NS_PER_MS)

/* --- errors -------------------------------------------------------------- */

static void
post_error_to_mailbox(struct jet_engine *engine)
{
	struct mailbox *mailbox = engine->mailbox;
	int errnum = errno;

	mailbox_lock(mailbox);
	if (mailbox->errnum == 0) {
		mailbox->errnum = errnum;
		(void)strlcpy(mailbox->why, queue_strerror(errnum),
		    sizeof(mailbox->why));
	}
	mailbox_unlock(mailbox);
	engine->wanted = 0;
	engine->has_news = true;
}

/* A silent server is no error for a caller that wants nothing any more. */
static void
report_failed_take(struct jet_engine *engine)
{
	if (errno != ECONNRESET || (engine->wanted > 0 && !queue_interrupted()))
		post_error_to_mailbox(engine);
}

/* --- round trips ---------------------------------------------------------- */

/* Forget a message without notifying the server. */
static void
forget_held_message(struct jet_engine *engine, struct jet_held *held)
{
	if (held->state != HELD_LEASED)
		held->disposition = QUEUE_BACK;
	pull_on_settle_begun(&engine->pull, held);
	pull_on_settle_ended(&engine->pull, held);
	holds_remove(engine->holds, held);
}

/* Forget a message, and put it back without waiting if our hold is safe. */
static void
put_back_if_safe_and_forget(struct jet_engine *engine, struct jet_held *held)
{
	if (held->state == HELD_RENEWED &&
	    holds_get_safety(engine->holds, held) == QUEUE_HOLD_SAFE)
		notes_put_back_uncounted(engine->q, held);
	forget_held_message(engine, held);
}

/* Without memory the messages stay held until the queue is closed. */
static void
begin_round_trips(struct jet_engine *engine, enum trips_kind kind,
    struct held_list *list, size_t cnt)
{
	struct round_trips *trips;

	if (cnt == 0)
		return;
	trips = round_trips_open(kind, list, cnt);
	if (trips == NULL) {
		post_error_to_mailbox(engine);
		held_list_init(list);
		return;
	}
	trips->q = engine->q;
	trips->holds = engine->holds;
	trips->how = &engine->how;
	TAILQ_INSERT_TAIL(&engine->open_trips, trips, link);
	if (kind == TRIPS_PREPARE)
		engine->preparing += cnt;
	if (kind == TRIPS_SETTLE || kind == TRIPS_PUT_BACK)
		for (size_t i = 0; i < cnt; i++)
			pull_on_settle_begun(&engine->pull, trips->held[i]);
}

/* Messages that go back share their round trips, to keep their order. */
static void
settle_messages(struct jet_engine *engine, struct held_list *list)
{
	struct held_list done, returning;
	const struct jet_held *held;

	held_list_init(&done);
	held_list_init(&returning);
	while ((held = STAILQ_FIRST(&list->messages)) != NULL) {
		if (held->disposition == QUEUE_DIE)
			begin_round_trips(engine, TRIPS_SETTLE, list, 1);
		else if (held->disposition == QUEUE_ACK)
			held_list_push(&done, held_list_pop(list));
		else
			held_list_push(&returning, held_list_pop(list));
	}
	begin_round_trips(engine, TRIPS_SETTLE, &done, done.cnt);
	begin_round_trips(engine, TRIPS_SETTLE, &returning, returning.cnt);
}

static void
put_back_messages(struct jet_engine *engine, struct held_list *list)
{
	struct jet_held *held;

	STAILQ_FOREACH(held, &list->messages, next)
		held->disposition = QUEUE_BACK;
	begin_round_trips(engine, TRIPS_PUT_BACK, list, list->cnt);
}

/* Move all but the first cnt messages of the list to surplus. */
static void
move_list_tail(struct held_list *list, size_t cnt, struct held_list *surplus)
{
	struct held_list kept;

	held_list_init(&kept);
	held_list_move(&kept, list, cnt);
	held_list_move(surplus, list, SIZE_MAX);
	held_list_move(list, &kept, SIZE_MAX);
}

/*
 * Pass prepared messages to the caller, except those that are out of order,
 * whose strict hold is unsafe, or that have no try left.
 */
static void
offer_prepared_messages(struct jet_engine *engine,
    const struct round_trips *trips)
{
	struct held_list ready, spent, late;

	held_list_init(&ready);
	held_list_init(&spent);
	held_list_init(&late);
	for (size_t i = 0; i < trips->cnt; i++) {
		struct jet_held *held = trips->held[i];

		if (held->may_be_out_of_order) {
			forget_held_message(engine, held);
			search_restart(&engine->search);
		} else if (engine->how.strict_hold &&
		    holds_get_safety(engine->holds, held) != QUEUE_HOLD_SAFE) {
			held_list_push(&late, held);
		} else if (held_has_no_tries_left(&engine->how, held)) {
			held->disposition = QUEUE_DIE;
			held->attempt--;
			held_list_push(&spent, held);
		} else {
			held_list_push(&ready, held);
		}
	}
	settle_messages(engine, &spent);
	put_back_messages(engine, &late);
	engine->ready += ready.cnt;
	engine->has_news = true;
	mailbox_lock(engine->mailbox);
	held_list_move(&engine->mailbox->ready, &ready, SIZE_MAX);
	mailbox_unlock(engine->mailbox);
}

static void
offer_or_abandon_prepared(struct jet_engine *engine,
    const struct round_trips *trips)
{
	engine->preparing -= trips->cnt;
	if (jet_call_get_result(&trips->call) == 0) {
		offer_prepared_messages(engine, trips);
		return;
	}
	report_failed_take(engine);
	for (size_t i = 0; i < trips->cnt; i++)
		put_back_if_safe_and_forget(engine, trips->held[i]);
}

static void
report_early_settle_done(struct jet_engine *engine,
    const struct round_trips *trips)
{
	if (jet_call_get_result(&trips->call) == -1)
		post_error_to_mailbox(engine);
	mailbox_lock(engine->mailbox);
	engine->mailbox->is_early_done = true;
	mailbox_unlock(engine->mailbox);
	engine->has_news = true;
}

static void
report_dead_letter(struct jet_engine *engine, const struct jet_held *held)
{
	struct mailbox_death death = { held->delivery.seq, held->attempt };
	int rc;

	mailbox_lock(engine->mailbox);
	rc = buf_put(&engine->mailbox->deaths, &death, sizeof(death));
	mailbox_unlock(engine->mailbox);
	if (rc == -1)
		post_error_to_mailbox(engine);
	engine->has_news = true;
}

static void
clean_up_settled_messages(struct jet_engine *engine,
    const struct round_trips *trips)
{
	int rc = jet_call_get_result(&trips->call);

	/*
	 * ESTALE is harmless: the message was purged before its dead letter
	 * could be stored.
	 */
	if (rc == -1 && trips->kind == TRIPS_PUT_BACK)
		report_failed_take(engine);
	else if (rc == -1 && errno != ESTALE)
		post_error_to_mailbox(engine);
	for (size_t i = 0; i < trips->cnt; i++) {
		struct jet_held *held = trips->held[i];
		bool spent = held->disposition == QUEUE_DIE &&
		    held->death == NULL;

		if (rc == 0 && spent)
			report_dead_letter(engine, held);
		if (rc == 0 && (held->disposition == QUEUE_ACK ||
		    held->disposition == QUEUE_DIE))
			notes_remove_tries(engine->q, held);
		/*
		 * The dead letter could not be stored, so put the message back.
		 */
		if (rc == -1 && spent &&
		    holds_get_safety(engine->holds, held) == QUEUE_HOLD_SAFE)
			notes_put_back_uncounted(engine->q, held);
		pull_on_settle_ended(&engine->pull, held);
		holds_remove(engine->holds, held);
	}
}

/* Return true if any of the round trips have ended. */
static bool
advance_round_trips(struct jet_engine *engine)
{
	struct round_trips *trips, *next;
	bool ended = false, is_earlier_preparing = false;

	TAILQ_FOREACH_SAFE(trips, &engine->open_trips, link, next) {
		if (round_trips_advance(trips) != TRIPS_ENDED) {
			if (trips->kind == TRIPS_PREPARE)
				is_earlier_preparing = true;
			continue;
		}
		/* qpop -k gets its messages in the order of their arrival. */
		if (engine->how.in_order && trips->kind == TRIPS_PREPARE &&
		    is_earlier_preparing)
			continue;
		if (trips->kind == TRIPS_PREPARE)
			offer_or_abandon_prepared(engine, trips);
		else if (trips->kind == TRIPS_SETTLE_EARLY)
			report_early_settle_done(engine, trips);
		else
			clean_up_settled_messages(engine, trips);
		TAILQ_REMOVE(&engine->open_trips, trips, link);
		free(trips);
		ended = true;
	}
	return ended;
}

/* --- supply and demand --------------------------------------------------- */

static uint64_t
subtract_or_zero(uint64_t from, uint64_t cnt)
{
	return from > cnt ? from - cnt : 0;
}

static uint64_t
count_wanted_messages(const struct jet_engine *engine)
{
	return engine->q->settings.paused ? 0 : engine->wanted;
}

/* A partial batch counts as a whole one, because it occupies a whole job. */
static uint64_t
count_messages_to_request(const struct jet_engine *engine)
{
	uint64_t batch = MAX(1, engine->how.max_messages);
	uint64_t batches = howmany(engine->ready + engine->preparing, batch);

	return subtract_or_zero(count_wanted_messages(engine), batches * batch +
	    engine->pull.arrived.cnt + pull_count_expected(&engine->pull));
}

/* qpop -W limits only taking, so it does not apply while we hold a message. */
static struct mono
choose_give_up_deadline(const struct jet_engine *engine)
{
	if (holds_get_next(engine->holds, NULL) != NULL)
		return MONO_NEVER;
	return engine->mailbox->patience;
}

static void
apply_mailbox_requests(struct jet_engine *engine)
{
	struct mailbox *mailbox = engine->mailbox;
	struct held_list settled, early, surplus;
	bool was_strict = engine->how.strict_hold;

	held_list_init(&settled);
	held_list_init(&early);
	held_list_init(&surplus);
	mailbox_lock(mailbox);
	engine->how = mailbox->how;
	engine->search.group = mailbox->group;
	if (engine->mode == ENGINE_BACKGROUND)
		engine->q->patience = choose_give_up_deadline(engine);
	engine->wanted = mailbox->wanted;
	if (mailbox->group == 0 || mailbox->errnum != 0)
		engine->wanted = 0;
	held_list_move(&settled, &mailbox->settled, SIZE_MAX);
	held_list_move(&early, &mailbox->early, SIZE_MAX);
	move_list_tail(&mailbox->ready, count_wanted_messages(engine),
	    &surplus);
	engine->ready = mailbox->ready.cnt;
	mailbox_unlock(mailbox);
	/*
	 * We send no ACK or NAK in the last third of a strict hold.  This limit
	 * keeps an earlier one from arriving after the hold has expired.
	 */
	if (engine->how.strict_hold && !was_strict)
		connection_set_tcp_timeout(engine->q->connection,
		    (int64_t)engine->q->settings.ack_wait_ns / 3);
	if (engine->how.strict_hold && engine->q->replicas > 1)
		holds_require_majority(engine->holds);
	settle_messages(engine, &settled);
	begin_round_trips(engine, TRIPS_SETTLE_EARLY, &early, early.cnt);
	put_back_messages(engine, &surplus);
}

/* Pull the messages that are lacking.  Return false without a connection. */
static bool
request_messages(struct jet_engine *engine)
{
	uint64_t cnt = count_messages_to_request(engine);
	int rc = 0;

	if (engine->mode == ENGINE_BACKGROUND &&
	    search_is_exhausted(&engine->search))
		rc = search_watch_for_changes(&engine->search);
	else if (cnt > 0 && search_has_fresh_state(&engine->search))
		rc = pull_request_messages(&engine->pull, cnt);
	if (rc == -1 && errno == ENOTCONN)
		return false;
	if (rc == -1)
		post_error_to_mailbox(engine);
	return true;
}

/* Begin to prepare the arrived messages that are wanted; put back the rest. */
static void
prepare_or_put_back_arrivals(struct jet_engine *engine)
{
	struct held_list *arrived = &engine->pull.arrived, surplus;
	uint64_t room = subtract_or_zero(count_wanted_messages(engine),
	    engine->ready + engine->preparing);
	size_t cnt;

	/*
	 * Without a background thread, nobody would release the deferred
	 * retries in time.
	 */
	if (room == 0 && engine->mode != ENGINE_BACKGROUND)
		fairness_end_untried_turn(&engine->pull.fairness, arrived);
	fairness_end_untried_if_due(&engine->pull.fairness, room > 0, arrived);
	if (engine->mode == ENGINE_BETWEEN_TAKES && engine->wanted == 0)
		return;
	held_list_init(&surplus);
	move_list_tail(arrived, room, &surplus);
	put_back_messages(engine, &surplus);
	cnt = arrived->cnt;
	if (cnt == 0 || !search_has_fresh_state(&engine->search))
		return;
	/* Wait for the rest of a batch. */
	if (cnt < room && pull_count_expected(&engine->pull) > 0)
		cnt -= cnt % engine->how.max_messages;
	begin_round_trips(engine, TRIPS_PREPARE, arrived, cnt);
}

static void
post_status_to_mailbox(struct jet_engine *engine)
{
	struct mailbox *mailbox = engine->mailbox;
	struct jet *q = engine->q;
	bool empty = search_is_exhausted(&engine->search);
	bool reread = engine->limits_at.ns != q->read_at.ns;
	struct queue_limits limits = { 0 };

	if (reread)
		jet_get_cached_limits(q, &limits);
	engine->limits_at = q->read_at;
	mailbox_lock(mailbox);
	/* A command that has just ended may have pushed more. */
	if (mailbox->settled.cnt > 0)
		empty = false;
	if (empty && !mailbox->empty)
		engine->has_news = true;
	mailbox->empty = empty;
	mailbox->depth = q->messages;
	if (q->backlogs != NULL && (empty || q->settings.groups_cnt > 1))
		mailbox->depth = jet_sum_backlogs(q);
	if (reread)
		mailbox->limits = limits;
	mailbox_unlock(mailbox);
	if (engine->has_news && engine->mode == ENGINE_BACKGROUND)
		(void)eventfd_write(mailbox->news_fd, 1);
	engine->has_news = false;
}

struct mono
jet_engine_step(struct jet_engine *engine)
{
	struct mono next;
	bool connected;

	pull_run_timers(&engine->pull);
	do {
		apply_mailbox_requests(engine);
		connected = request_messages(engine);
		prepare_or_put_back_arrivals(engine);
	} while (advance_round_trips(engine));
	post_status_to_mailbox(engine);
	next = pull_find_next_timer(&engine->pull);
	return connected ? next : pick_earlier(next, mono_after(RECONNECT_NS));
}

/* --- waiting ------------------------------------------------------------- */

bool
jet_engine_is_busy(const struct jet_engine *engine)
{
	return !TAILQ_EMPTY(&engine->open_trips) ||
	    pull_count_expected(&engine->pull) > 0;
}

/* Is there nothing in progress or available that could bring a message? */
static bool
is_out_of_messages(const struct jet_engine *engine)
{
	if (jet_engine_is_busy(engine) ||
	    engine->ready + engine->pull.arrived.cnt > 0)
		return false;
	return engine->q->settings.paused || !pull_has_available(&engine->pull);
}

static bool
run_blocking_step(struct jet_engine *engine)
{
	struct round_trips *trips;

	TAILQ_FOREACH(trips, &engine->open_trips, link) {
		if (round_trips_advance(trips) == TRIPS_MUST_BLOCK) {
			round_trips_run_blocking_step(trips);
			return true;
		}
	}
	return false;
}

/* Record once that the caller feeds another queue.  Return true if we did. */
static bool
record_chained_consumer_once(struct jet_engine *engine)
{
	struct mailbox *mailbox = engine->mailbox;
	bool is_due;

	mailbox_lock(mailbox);
	is_due = mailbox->is_chained && !mailbox->is_chain_recorded;
	mailbox_unlock(mailbox);
	if (!is_due)
		return false;
	jet_record_chained_consumer(engine->q);
	mailbox_lock(mailbox);
	mailbox->is_chain_recorded = true;
	mailbox_unlock(mailbox);
	engine->has_news = true;
	return true;
}

void
jet_engine_wait(struct jet_engine *engine, struct mono until)
{
	uint64_t expected =
	    MIN(pull_count_expected(&engine->pull), engine->how.max_messages);
	int rc = 0;

	if (run_blocking_step(engine) || record_chained_consumer_once(engine) ||
	    jet_diagnose_no_responders(engine->q))
		return;
	if (engine->wanted > 0)
		rc = search_advance(&engine->search,
		    is_out_of_messages(engine));
	if (rc == -1)
		report_failed_take(engine);
	if (rc != 0)
		return;
	if (engine->wanted > 0 || search_is_exhausted(&engine->search))
		until = pick_earlier(until,
		    search_find_next_timer(&engine->search));
	jet_advance_calls(engine->q, expected, until);
}

void
jet_engine_drop_leased(struct jet_engine *engine)
{
	struct jet_held *held, *next;

	for (held = holds_get_next(engine->holds, NULL); held != NULL;
	    held = next) {
		next = holds_get_next(engine->holds, held);
		if (held->state == HELD_LEASED)
			forget_held_message(engine, held);
	}
}

/* --- the listener -------------------------------------------------------- */

/*
 * The thread of libnats calls this.  It handles the answers to renewals, and
 * puts deliveries back while nobody runs the engine.
 */
static bool
intercept_renewal_or_delivery(void *arg, struct received *received)
{
	struct jet_engine *engine = arg;
	const char *word = jet_get_inbox_suffix(engine->q, received);

	if (*word != INBOX_RENEWAL)
		return engine->mode != ENGINE_UNATTENDED ||
		    !pull_put_back_delivery(&engine->pull, received);
	if (received_get_header(received, "Status") == NULL)
		holds_confirm_renewal(engine->holds, word + 1);
	return false;
}

static void
on_message(void *arg, struct received *received)
{
	struct jet_engine *engine = arg;

	pull_receive_message(&engine->pull, received);
}

/* In the background, other messages move on while a call blocks. */
static struct mono
step_during_blocking_call(void *arg)
{
	struct jet_engine *engine = arg;

	return engine->mode == ENGINE_BACKGROUND ? jet_engine_step(engine) :
	    MONO_NEVER;
}

int
jet_engine_init(struct jet_engine *engine, struct jet *q,
    struct mailbox *mailbox)
{
	*engine = (struct jet_engine){ .q = q, .mailbox = mailbox,
	    .holds = holds_open(q),
	    .listener = { engine, intercept_renewal_or_delivery,
	    on_message, step_during_blocking_call },
	    .search.pull = &engine->pull };
	if (engine->holds == NULL)
		return -1;
	TAILQ_INIT(&engine->open_trips);
	pull_init(&engine->pull, q, engine->holds, &engine->how);
	q->listener = &engine->listener;
	return 0;
}

void
jet_engine_release(struct jet_engine *engine)
{
	struct jet_held *held;

	holds_stop_renewal_thread(engine->holds);
	while ((held = holds_get_next(engine->holds, NULL)) != NULL)
		put_back_if_safe_and_forget(engine, held);
	failover_stop(engine->q);
	pull_cancel_requests(&engine->pull);
	connection_close(engine->q->connection);
	engine->q->connection = NULL;
	engine->q->listener = NULL;
	holds_close(engine->holds);
}
