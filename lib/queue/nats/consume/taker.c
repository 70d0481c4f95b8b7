/* taker: see taker.h. */

#include "taker.h"

#include <sys/eventfd.h>
#include <sys/param.h>

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine.h"
#include "lib/queue/nats/wire/thread.h"

struct jet_taker {
	struct jet *q;
	struct desk desk;
	struct jet_engine engine;
	pthread_t thread;
	uint64_t wants;			/* see queue_want() */
	bool pending;			/* see queue_pending() */
	struct mono patience;		/* for the next take of the thread */
	queue_slow warn;		/* the caller's, while a thread runs */
	const void *warn_arg;
};

struct jet_taker *
taker_get(struct jet *q)
{
	struct jet_taker *t = q->taker;

	if (t != NULL || (t = calloc(1, sizeof(*t))) == NULL)
		return t;
	t->q = q;
	t->patience = MONO_NEVER;
	t->desk.patience = MONO_NEVER;
	t->desk.news_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (t->desk.news_fd == -1 ||
	    jet_engine_init(&t->engine, q, &t->desk) == -1) {
		if (t->desk.news_fd != -1)
			(void)close(t->desk.news_fd);
		free(t);
		return NULL;
	}
	(void)pthread_mutex_init(&t->desk.lock, NULL);
	held_list_init(&t->desk.settled);
	held_list_init(&t->desk.told);
	held_list_init(&t->desk.ready);
	q->taker = t;
	return t;
}

bool
taker_has_thread(const struct jet_taker *t)
{
	return t != NULL && t->engine.mode == ENGINE_BACKGROUND;
}

/* Pass on what the engine has left on the desk; returns its error. */
static int
report_news(struct jet_taker *t)
{
	struct desk *desk = &t->desk;
	struct buf deaths, warnings;
	struct desk_death death;
	int errnum;

	desk_lock(desk);
	deaths = desk->deaths;
	warnings = desk->warnings;
	desk->deaths = desk->warnings = (struct buf){ 0 };
	errnum = desk->errnum;
	if (!taker_has_thread(t))
		desk->errnum = 0;
	desk_unlock(desk);
	for (size_t at = 0; at < deaths.len; at += sizeof(death)) {
		memcpy(&death, deaths.data + at, sizeof(death));
		if (desk->how.died != NULL)
			desk->how.died(desk->how.arg, death.seq, death.tries);
	}
	for (size_t at = 0; at < warnings.len && t->warn != NULL;) {
		const char *text = (const char *)warnings.data + at;

		t->warn(t->warn_arg, text, QUEUE_WARNING);
		at += strlen(text) + 1;
	}
	buf_release(&deaths);
	buf_release(&warnings);
	return errnum == 0 ? 0 : queue_fail(errnum, "%s", desk->why);
}

/* --- running the engine -------------------------------------------------- */

static void
run_until(struct jet_taker *t, bool (*is_done)(struct jet_taker *t))
{
	jet_receive(t->q);
	for (;;) {
		struct mono next = jet_engine_step(&t->engine);

		if (is_done(t))
			return;
		jet_engine_wait(&t->engine, next);
	}
}

static bool
is_idle(struct jet_taker *t)
{
	return !jet_engine_is_busy(&t->engine);
}

static bool
has_answer(struct jet_taker *t)
{
	return t->desk.ready.cnt > 0 || t->desk.empty || t->desk.errnum != 0 ||
	    queue_interrupted();
}

static bool
must_quit(struct jet_taker *t)
{
	bool quit;

	desk_lock(&t->desk);
	quit = t->desk.quit;
	desk_unlock(&t->desk);
	return quit;
}

static void *
run_thread(void *t)
{
	run_until(t, must_quit);
	return NULL;
}

/* Give back what nobody has taken, and wait for all answers. */
static void
leave_engine(struct jet_taker *t)
{
	t->desk.wanted = 0;
	t->engine.mode = ENGINE_UNATTENDED;
	run_until(t, is_idle);
}

static void
keep_warning(const void *arg, const char *text, pid_t pid)
{
	struct desk *desk = &((const struct jet *)arg)->taker->desk;

	(void)pid;
	desk_lock(desk);
	(void)buf_put(&desk->warnings, text, strlen(text) + 1);
	desk_unlock(desk);
	(void)eventfd_write(desk->news_fd, 1);
}

static void
restore_caller(struct jet_taker *t)
{
	t->engine.mode = ENGINE_UNATTENDED;
	t->q->patience = t->patience;
	t->q->warn = t->warn;
	t->q->warn_arg = t->warn_arg;
}

static void
start_thread(struct jet_taker *t)
{
	(void)jet_engine_step(&t->engine);	/* fills the desk */
	t->warn = t->q->warn;
	t->warn_arg = t->q->warn_arg;
	t->q->warn = keep_warning;
	t->q->warn_arg = t->q;
	t->desk.quit = false;
	t->engine.mode = ENGINE_BACKGROUND;
	if (jet_thread_start(&t->thread, run_thread, t) == 0)
		return;
	t->desk.errnum = errno;
	(void)strlcpy(t->desk.why, strerror(errno), sizeof(t->desk.why));
	restore_caller(t);
}

static void
stop_thread(struct jet_taker *t)
{
	desk_lock(&t->desk);
	t->desk.wanted = 0;
	t->desk.quit = true;
	desk_unlock(&t->desk);
	line_wake(t->q->line);
	(void)pthread_join(t->thread, NULL);
	restore_caller(t);
}

int
taker_finish(struct jet_taker *t)
{
	if (!taker_has_thread(t))
		return 0;
	stop_thread(t);
	leave_engine(t);
	return report_news(t);
}

void
taker_close(struct jet_taker *t)
{
	if (taker_has_thread(t))
		stop_thread(t);
	leave_engine(t);
	jet_engine_release(&t->engine);
	buf_release(&t->desk.deaths);
	buf_release(&t->desk.warnings);
	(void)close(t->desk.news_fd);
	(void)pthread_mutex_destroy(&t->desk.lock);
	free(t);
}

/* --- taking -------------------------------------------------------------- */

/* A higher demand waits for the take, so that fates reach the server first. */
void
taker_want(struct jet_taker *t, uint64_t cnt)
{
	bool changed;

	if (!taker_has_thread(t))
		start_thread(t);
	desk_lock(&t->desk);
	t->wants = cnt;
	changed = cnt < t->desk.wanted;
	if (changed)
		t->desk.wanted = cnt;
	desk_unlock(&t->desk);
	if (changed)
		line_wake(t->q->line);
}

void
taker_patience(struct jet_taker *t, struct mono deadline)
{
	t->patience = deadline;
}

/* The limit on bytes is a promise only to a command and with -m. */
static size_t
count_takeable(const struct held_list *ready, const struct queue_take *how)
{
	const struct jet_held *h;
	size_t cnt = 0, bytes = 0, len;

	if (!queue_runs_command(how) && !how->at_most_once)
		return how->max_messages;
	STAILQ_FOREACH(h, &ready->messages, next) {
		(void)line_data(h->m, &len);
		bytes += len;
		if (cnt == how->max_messages ||
		    (cnt > 0 && bytes > how->max_bytes))
			break;
		cnt++;
	}
	return cnt;
}

static void
take_ready(struct jet_taker *t, uint32_t group, const struct queue_take *how,
    struct held_list *taken)
{
	struct desk *desk = &t->desk;
	bool changed;

	desk_lock(desk);
	changed = desk->wanted != t->wants;
	desk->group = group;
	desk->how = *how;
	desk->patience = t->patience;
	held_list_move(taken, &desk->ready, count_takeable(&desk->ready, how));
	if (taken->cnt > 0)
		t->wants -= MIN(t->wants, how->max_messages);
	desk->wanted = t->wants;
	t->pending = taken->cnt == 0 && !desk->empty && taker_has_thread(t);
	desk_unlock(desk);
	if (changed || taken->cnt > 0)
		line_wake(t->q->line);
}

static void
take_now(struct jet_taker *t, uint32_t group, const struct queue_take *how,
    struct held_list *taken)
{
	struct desk *desk = &t->desk;

	desk->group = group;
	desk->how = *how;
	desk->wanted = how->max_messages;
	t->engine.mode = ENGINE_BETWEEN_TAKES;
	jet_engine_drop_leased(&t->engine);
	search_restart(&t->engine.search);
	run_until(t, has_answer);
	held_list_move(taken, &desk->ready, count_takeable(&desk->ready, how));
	desk->wanted = 0;
	if (!desk->empty)
		leave_engine(t);
}

/* After an error, messages that were taken go back when the queue is closed. */
int
taker_take(struct jet_taker *t, uint32_t group, const struct queue_take *how,
    struct held_list *taken)
{
	if (taker_has_thread(t))
		take_ready(t, group, how, taken);
	else
		take_now(t, group, how, taken);
	if (report_news(t) == 0)
		return 0;
	t->pending = false;
	return -1;
}

bool
taker_pending(const struct jet_taker *t)
{
	return t->pending;
}

/* --- waiting ------------------------------------------------------------- */

static int
wait_for_news(struct jet_taker *t, int fd, struct mono deadline)
{
	struct pollfd fds[2] = { { .fd = t->desk.news_fd, .events = POLLIN },
	    { .fd = fd, .events = POLLIN } };
	eventfd_t count;
	int n = poll(fds, 2, mono_left_ms(deadline));

	if (n == -1)
		return -1;
	if (fds[0].revents != 0)
		return eventfd_read(fds[0].fd, &count);
	return fail_with(n == 0 ? ETIMEDOUT : EPIPE);
}

static int
wait_for_server(struct jet_taker *t, int fd, struct mono deadline)
{
	struct search *search = &t->engine.search;
	struct mono until;

	while (search_is_exhausted(search) && !queue_interrupted()) {
		if (mono_passed(deadline))
			return fail_with(ETIMEDOUT);
		if (search_listen(search) == -1 && errno != ENOTCONN)
			return -1;
		until = sooner(search_next_timer(search),
		    pull_next_timer(search->pull));
		if (line_wait(t->q->line, 1, fd, sooner(until, deadline)) ==
		    -1 && errno != ETIMEDOUT)
			return -1;
		jet_receive(t->q);
		pull_run_timers(search->pull);
	}
	return 0;
}

int
taker_wait(struct jet_taker *t, int fd, struct mono deadline)
{
	if (taker_has_thread(t))
		return wait_for_news(t, fd, deadline);
	return wait_for_server(t, fd, deadline);
}

int
taker_wait_fd(const struct jet_taker *t)
{
	return t->desk.news_fd;
}

/* --- fates --------------------------------------------------------------- */

static bool
has_told(struct jet_taker *t)
{
	bool told;

	desk_lock(&t->desk);
	told = t->desk.told_all || t->desk.errnum != 0;
	desk_unlock(&t->desk);
	return told;
}

int
taker_tell(struct jet_taker *t, struct held_list *messages)
{
	desk_lock(&t->desk);
	t->desk.told_all = false;
	held_list_move(&t->desk.told, messages, SIZE_MAX);
	desk_unlock(&t->desk);
	if (taker_has_thread(t)) {
		line_wake(t->q->line);
		while (!has_told(t))
			(void)wait_for_news(t, -1, MONO_NEVER);
	} else {
		run_until(t, is_idle);
	}
	return report_news(t);
}

int
taker_settle(struct jet_taker *t, struct held_list *messages)
{
	desk_lock(&t->desk);
	held_list_move(&t->desk.settled, messages, SIZE_MAX);
	t->desk.empty = false;
	desk_unlock(&t->desk);
	if (taker_has_thread(t)) {
		line_wake(t->q->line);
		return 0;
	}
	t->engine.mode = ENGINE_BETWEEN_TAKES;
	run_until(t, is_idle);
	return report_news(t);
}

bool
taker_announce_relay(struct jet_taker *t)
{
	bool is_news, is_told;

	desk_lock(&t->desk);
	is_news = !t->desk.is_relay;
	t->desk.is_relay = true;
	is_told = t->desk.told_relay;
	desk_unlock(&t->desk);
	if (is_news)
		line_wake(t->q->line);
	return is_told;
}

enum queue_grip
taker_grip(struct jet_taker *t, const struct jet_held *h)
{
	return holds_grip(t->engine.holds, h);
}

/* --- figures ------------------------------------------------------------- */

void
taker_limits(struct jet_taker *t, struct queue_limits *limits)
{
	desk_lock(&t->desk);
	*limits = t->desk.limits;
	desk_unlock(&t->desk);
}

/* A closed queue with depth 0 ends the consumer, so a 0 is never old. */
uint64_t
taker_depth(struct jet_taker *t)
{
	uint64_t depth;

	desk_lock(&t->desk);
	depth = t->desk.depth;
	if (depth == 0 && t->desk.limits.closed && !t->desk.empty)
		depth = 1;
	desk_unlock(&t->desk);
	return depth;
}
