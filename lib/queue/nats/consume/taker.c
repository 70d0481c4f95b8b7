/* taker: run the engine in the caller's thread, or in a background thread. */

#include "taker.h"

#include <sys/eventfd.h>
#include <sys/param.h>

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine.h"
#include "lib/queue/nats/wire/ticker_thread.h"

struct jet_taker {
	struct jet *q;
	struct mailbox mailbox;
	struct jet_engine engine;
	pthread_t thread;
	uint64_t wants;		/* The count given to queue_set_demand(). */
	bool pending;		/* The result of queue_has_pending_take(). */
	struct mono patience;		/* The deadline for the next take. */
	/* The caller's warning function, saved while the thread runs. */
	queue_warn_fn warn;
	const void *warn_arg;
};

struct jet_taker *
taker_get_or_open(struct jet *q)
{
	struct jet_taker *taker = q->taker;

	if (taker != NULL || (taker = calloc(1, sizeof(*taker))) == NULL)
		return taker;
	taker->q = q;
	taker->patience = MONO_NEVER;
	taker->mailbox.patience = MONO_NEVER;
	taker->mailbox.news_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (taker->mailbox.news_fd == -1 ||
	    jet_engine_init(&taker->engine, q, &taker->mailbox) == -1) {
		if (taker->mailbox.news_fd != -1)
			(void)close(taker->mailbox.news_fd);
		free(taker);
		return NULL;
	}
	(void)pthread_mutex_init(&taker->mailbox.lock, NULL);
	held_list_init(&taker->mailbox.settled);
	held_list_init(&taker->mailbox.early);
	held_list_init(&taker->mailbox.ready);
	q->taker = taker;
	return taker;
}

bool
taker_has_thread(const struct jet_taker *taker)
{
	return taker != NULL && taker->engine.mode == ENGINE_BACKGROUND;
}

/*
 * Pass the engine's dead letters and warnings to the caller's callbacks.
 * Return -1 if the engine has had an error.
 */
static int
report_engine_events(struct jet_taker *taker)
{
	struct mailbox *mailbox = &taker->mailbox;
	struct buf deaths, warnings;
	struct mailbox_death death;
	int errnum;

	mailbox_lock(mailbox);
	deaths = mailbox->deaths;
	warnings = mailbox->warnings;
	mailbox->deaths = mailbox->warnings = (struct buf){ 0 };
	errnum = mailbox->errnum;
	if (!taker_has_thread(taker))
		mailbox->errnum = 0;
	mailbox_unlock(mailbox);
	for (size_t at = 0; at < deaths.len; at += sizeof(death)) {
		memcpy(&death, deaths.data + at, sizeof(death));
		if (mailbox->how.died != NULL)
			mailbox->how.died(mailbox->how.arg, death.seq,
			    death.tries);
	}
	for (size_t at = 0; at < warnings.len && taker->warn != NULL;) {
		const char *text = (const char *)warnings.data + at;

		taker->warn(taker->warn_arg, text, QUEUE_WARNING);
		at += strlen(text) + 1;
	}
	buf_release(&deaths);
	buf_release(&warnings);
	return errnum == 0 ? 0 : queue_fail(errnum, "%s", mailbox->why);
}

/* --- running the engine -------------------------------------------------- */

static void
run_engine_until(struct jet_taker *taker,
    bool (*is_done)(struct jet_taker *taker))
{
	jet_dispatch_arrived(taker->q);
	for (;;) {
		struct mono next = jet_engine_step(&taker->engine);

		if (is_done(taker))
			return;
		jet_engine_wait(&taker->engine, next);
	}
}

static bool
is_engine_idle(struct jet_taker *taker)
{
	return !jet_engine_is_busy(&taker->engine);
}

static bool
has_take_result(struct jet_taker *taker)
{
	return taker->mailbox.ready.cnt > 0 || taker->mailbox.empty ||
	    taker->mailbox.errnum != 0 || queue_interrupted();
}

static bool
must_quit(struct jet_taker *taker)
{
	bool quit;

	mailbox_lock(&taker->mailbox);
	quit = taker->mailbox.quit;
	mailbox_unlock(&taker->mailbox);
	return quit;
}

static void *
run_thread(void *t)
{
	run_engine_until(t, must_quit);
	return NULL;
}

/* Put back the messages that nobody has taken, and wait for all answers. */
static void
wind_down_engine(struct jet_taker *taker)
{
	taker->mailbox.wanted = 0;
	taker->engine.mode = ENGINE_UNATTENDED;
	run_engine_until(taker, is_engine_idle);
}

/* The background thread leaves its warnings in the mailbox for the caller. */
static void
post_warning(const void *arg, const char *text, pid_t pid)
{
	struct mailbox *mailbox = &((const struct jet *)arg)->taker->mailbox;

	(void)pid;
	mailbox_lock(mailbox);
	(void)buf_put(&mailbox->warnings, text, strlen(text) + 1);
	mailbox_unlock(mailbox);
	(void)eventfd_write(mailbox->news_fd, 1);
}

static void
leave_background_mode(struct jet_taker *taker)
{
	taker->engine.mode = ENGINE_UNATTENDED;
	taker->q->patience = taker->patience;
	taker->q->warn = taker->warn;
	taker->q->warn_arg = taker->warn_arg;
}

static void
start_thread(struct jet_taker *taker)
{
	/* One step puts the limits and the depth into the mailbox. */
	(void)jet_engine_step(&taker->engine);
	taker->warn = taker->q->warn;
	taker->warn_arg = taker->q->warn_arg;
	taker->q->warn = post_warning;
	taker->q->warn_arg = taker->q;
	taker->mailbox.quit = false;
	taker->engine.mode = ENGINE_BACKGROUND;
	if (jet_thread_start(&taker->thread, run_thread, taker) == 0)
		return;
	taker->mailbox.errnum = errno;
	(void)strlcpy(taker->mailbox.why, strerror(errno),
	    sizeof(taker->mailbox.why));
	leave_background_mode(taker);
}

static void
stop_thread(struct jet_taker *taker)
{
	mailbox_lock(&taker->mailbox);
	taker->mailbox.wanted = 0;
	taker->mailbox.quit = true;
	mailbox_unlock(&taker->mailbox);
	connection_wake_reader(taker->q->connection);
	(void)pthread_join(taker->thread, NULL);
	leave_background_mode(taker);
}

int
taker_stop_thread_and_drain(struct jet_taker *taker)
{
	if (!taker_has_thread(taker))
		return 0;
	stop_thread(taker);
	wind_down_engine(taker);
	return report_engine_events(taker);
}

void
taker_close(struct jet_taker *taker)
{
	if (taker_has_thread(taker))
		stop_thread(taker);
	wind_down_engine(taker);
	jet_engine_release(&taker->engine);
	buf_release(&taker->mailbox.deaths);
	buf_release(&taker->mailbox.warnings);
	(void)close(taker->mailbox.news_fd);
	(void)pthread_mutex_destroy(&taker->mailbox.lock);
	free(taker);
}

/* --- taking -------------------------------------------------------------- */

/*
 * A lower demand applies at once.  A higher one waits for the next take, so
 * that the dispositions of finished jobs reach the server first.
 */
void
taker_set_demand(struct jet_taker *taker, uint64_t cnt)
{
	bool changed;

	if (!taker_has_thread(taker))
		start_thread(taker);
	mailbox_lock(&taker->mailbox);
	taker->wants = cnt;
	changed = cnt < taker->mailbox.wanted;
	if (changed)
		taker->mailbox.wanted = cnt;
	mailbox_unlock(&taker->mailbox);
	if (changed)
		connection_wake_reader(taker->q->connection);
}

void
taker_set_deadline(struct jet_taker *taker, struct mono deadline)
{
	taker->patience = deadline;
}

/* how->max_bytes is binding only for a command, and with qpop -m. */
static size_t
count_takeable_messages(const struct held_list *ready,
    const struct queue_take *how)
{
	const struct jet_held *held;
	size_t cnt = 0, bytes = 0, len;

	if (!queue_runs_command(how) && !how->at_most_once)
		return how->max_messages;
	STAILQ_FOREACH(held, &ready->messages, next) {
		(void)received_get_data(held->received, &len);
		bytes += len;
		if (cnt == how->max_messages ||
		    (cnt > 0 && bytes > how->max_bytes))
			break;
		cnt++;
	}
	return cnt;
}

static void
take_from_mailbox(struct jet_taker *taker, uint32_t group,
    const struct queue_take *how, struct held_list *taken)
{
	struct mailbox *mailbox = &taker->mailbox;
	bool changed;

	mailbox_lock(mailbox);
	changed = mailbox->wanted != taker->wants;
	mailbox->group = group;
	mailbox->how = *how;
	mailbox->patience = taker->patience;
	held_list_move(taken, &mailbox->ready,
	    count_takeable_messages(&mailbox->ready, how));
	if (taken->cnt > 0)
		taker->wants -= MIN(taker->wants, how->max_messages);
	mailbox->wanted = taker->wants;
	taker->pending = taken->cnt == 0 && !mailbox->empty &&
	    taker_has_thread(taker);
	mailbox_unlock(mailbox);
	if (changed || taken->cnt > 0)
		connection_wake_reader(taker->q->connection);
}

static void
take_from_server(struct jet_taker *taker, uint32_t group,
    const struct queue_take *how, struct held_list *taken)
{
	struct mailbox *mailbox = &taker->mailbox;

	mailbox->group = group;
	mailbox->how = *how;
	mailbox->wanted = how->max_messages;
	taker->engine.mode = ENGINE_BETWEEN_TAKES;
	jet_engine_drop_leased(&taker->engine);
	search_restart(&taker->engine.search);
	run_engine_until(taker, has_take_result);
	held_list_move(taken, &mailbox->ready,
	    count_takeable_messages(&mailbox->ready, how));
	mailbox->wanted = 0;
	if (!mailbox->empty)
		wind_down_engine(taker);
}

/* After an error, messages that were taken go back when the queue is closed. */
int
taker_take_messages(struct jet_taker *taker, uint32_t group,
    const struct queue_take *how, struct held_list *taken)
{
	if (taker_has_thread(taker))
		take_from_mailbox(taker, group, how, taken);
	else
		take_from_server(taker, group, how, taken);
	if (report_engine_events(taker) == 0)
		return 0;
	taker->pending = false;
	return -1;
}

bool
taker_has_pending_take(const struct jet_taker *taker)
{
	return taker->pending;
}

/* --- waiting ------------------------------------------------------------- */

static int
wait_for_engine(struct jet_taker *taker, int fd, struct mono deadline)
{
	struct pollfd fds[2] = { { .fd = taker->mailbox.news_fd,
	    .events = POLLIN }, { .fd = fd, .events = POLLIN } };
	eventfd_t count;
	int ready_cnt = poll(fds, 2, mono_left_ms(deadline));

	if (ready_cnt == -1)
		return -1;
	if (fds[0].revents != 0)
		return eventfd_read(fds[0].fd, &count);
	return fail_with_errno(ready_cnt == 0 ? ETIMEDOUT : EPIPE);
}

static int
wait_for_server(struct jet_taker *taker, int fd, struct mono deadline)
{
	struct search *search = &taker->engine.search;
	struct mono until;

	while (search_is_exhausted(search) && !queue_interrupted()) {
		if (mono_passed(deadline))
			return fail_with_errno(ETIMEDOUT);
		if (search_watch_for_changes(search) == -1 && errno != ENOTCONN)
			return -1;
		until = pick_earlier(search_find_next_timer(search),
		    pull_find_next_timer(search->pull));
		if (connection_wait(taker->q->connection, 1, fd,
		    pick_earlier(until, deadline)) == -1 && errno != ETIMEDOUT)
			return -1;
		jet_dispatch_arrived(taker->q);
		pull_run_timers(search->pull);
	}
	return 0;
}

int
taker_wait(struct jet_taker *taker, int fd, struct mono deadline)
{
	if (taker_has_thread(taker))
		return wait_for_engine(taker, fd, deadline);
	return wait_for_server(taker, fd, deadline);
}

int
taker_get_wait_fd(const struct jet_taker *taker)
{
	return taker->mailbox.news_fd;
}

/* --- settling ------------------------------------------------------------- */

static bool
is_settle_before_use_done(struct jet_taker *taker)
{
	bool is_done;

	mailbox_lock(&taker->mailbox);
	is_done = taker->mailbox.is_early_done || taker->mailbox.errnum != 0;
	mailbox_unlock(&taker->mailbox);
	return is_done;
}

int
taker_settle_before_use(struct jet_taker *taker, struct held_list *messages)
{
	mailbox_lock(&taker->mailbox);
	taker->mailbox.is_early_done = false;
	held_list_move(&taker->mailbox.early, messages, SIZE_MAX);
	mailbox_unlock(&taker->mailbox);
	if (taker_has_thread(taker)) {
		connection_wake_reader(taker->q->connection);
		while (!is_settle_before_use_done(taker))
			(void)wait_for_engine(taker, -1, MONO_NEVER);
	} else {
		run_engine_until(taker, is_engine_idle);
	}
	return report_engine_events(taker);
}

int
taker_settle_messages(struct jet_taker *taker, struct held_list *messages)
{
	mailbox_lock(&taker->mailbox);
	held_list_move(&taker->mailbox.settled, messages, SIZE_MAX);
	taker->mailbox.empty = false;
	mailbox_unlock(&taker->mailbox);
	if (taker_has_thread(taker)) {
		connection_wake_reader(taker->q->connection);
		return 0;
	}
	taker->engine.mode = ENGINE_BETWEEN_TAKES;
	run_engine_until(taker, is_engine_idle);
	return report_engine_events(taker);
}

bool
taker_mark_chained_consumer(struct jet_taker *taker)
{
	bool is_news, is_recorded;

	mailbox_lock(&taker->mailbox);
	is_news = !taker->mailbox.is_chained;
	taker->mailbox.is_chained = true;
	is_recorded = taker->mailbox.is_chain_recorded;
	mailbox_unlock(&taker->mailbox);
	if (is_news)
		connection_wake_reader(taker->q->connection);
	return is_recorded;
}

enum queue_hold_safety
taker_get_hold_safety(struct jet_taker *taker, const struct jet_held *held)
{
	return holds_get_safety(taker->engine.holds, held);
}

/* --- limits and depth ----------------------------------------------------- */

void
taker_get_limits(struct jet_taker *taker, struct queue_limits *limits)
{
	mailbox_lock(&taker->mailbox);
	*limits = taker->mailbox.limits;
	mailbox_unlock(&taker->mailbox);
}

/*
 * qpop exits when a closed queue has depth 0, so report 0 only when the search
 * has confirmed it.
 */
uint64_t
taker_get_depth(struct jet_taker *taker)
{
	uint64_t depth;

	mailbox_lock(&taker->mailbox);
	depth = taker->mailbox.depth;
	if (depth == 0 && taker->mailbox.limits.closed && !taker->mailbox.empty)
		depth = 1;
	mailbox_unlock(&taker->mailbox);
	return depth;
}
