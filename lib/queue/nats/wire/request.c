/*
 * request: questions to the server, and their answers.
 *
 * Each question has a reply subject of its own below our inbox: 'a', the number
 * of the call, '-', the number of the question, in hexadecimal.  All may be on
 * their way at once, but for those that must follow another.  An answer that
 * does not come is asked for again: at once when the connection had to be made
 * anew, else a while after the question has reached the server.  The caller sees
 * to it that this does nothing twice.
 *
 * Any number of calls can be open at once; jet_pump() advances all of them.
 */

#include "wire.h"

#include <sys/param.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"

#define WINDOW_MAX	4096U		/* questions on their way */
#define AGAIN_NS	NUM_NS_PER_S	/* without an answer: ping, then resend */
#define LATER_NS	(50 * NUM_NS_PER_MS)	/* nobody was there; doubles */
#define LATER_MAX_NS	NUM_NS_PER_S
#define NOBODY_NS	(2 * NUM_NS_PER_S)	/* at the API: it is off */
#define GONE_NS		(NUM_NS_PER_S / 5)	/* elsewhere: is the queue gone? */
#define PATIENCE_NS	(5 * NUM_NS_PER_S)	/* even with -W 0 */
#define REPLY_MAX	80U

/* The longest silence after a signal.  Work in hand outlasts an election. */
#define INTERRUPTED_NS		(2 * NUM_NS_PER_S)
#define INTERRUPTED_WORK_NS	(10 * NUM_NS_PER_S)

#define NO_DOMAIN	"the JetStream domain does not answer: either its " \
			"servers are unreachable, or NATS_JS_DOMAIN is wrong"

enum { READY, BLOCKED, SENT, REFUSED, DONE };

struct asking {
	TAILQ_ENTRY(asking) link;
	struct jet_ask *ask;
	uint32_t call;			/* its number in reply subjects */
	unsigned char *state;		/* of each question */
	unsigned char *sent;		/* its copies that were not refused */
	unsigned char *step;		/* how often each got JET_NEXT */
	uint32_t *queue;		/* ready ones, a ring of ask->cnt */
	size_t head, ready;
	size_t out;			/* questions sent or refused */
	bool progressed;		/* since the timers were last run */
	struct mono began_at;
	struct mono heard_at;		/* the last progress */
	struct mono again_at;		/* then ping, or send unanswered ones */
	bool crossed;			/* the server has read all that was sent */
	bool overdue;			/* its time was up at the last look */
	struct mono retry_at;		/* then send the refused ones */
	int64_t later_ns;		/* the next pause after a refusal */
	unsigned int losses;		/* of the line, when all was asked */
	struct mono nobody_end;		/* then ask why nobody listens */
};

/* Keep the first error.  The call ends once no question is out. */
void
jet_ask_fail(struct jet_ask *ask)
{
	if (ask->errnum != 0)
		return;
	ask->errnum = errno;
	(void)strlcpy(ask->why, queue_why(errno), sizeof(ask->why));
}

static void
make_ready(struct asking *w, size_t i)
{
	w->queue[(w->head + w->ready++) % w->ask->cnt] = (uint32_t)i;
	w->state[i] = READY;
}

/* Make the questions in this state ready again. */
static void
ask_again(struct asking *w, int state)
{
	w->ask->repeated = true;
	for (size_t i = 0; i < w->ask->cnt && w->out > 0; i++)
		if (w->state[i] == state) {
			make_ready(w, i);
			w->out--;
		}
}

/* --- beginning and end --------------------------------------------------- */

void
jet_ask_begin(struct jet *q, struct jet_ask *ask)
{
	struct asking *w;

	ask->q = q;
	ask->errnum = 0;
	ask->repeated = false;
	if (ask->cnt == 0)
		return;
	w = calloc(1, sizeof(*w) + ask->cnt * (sizeof(*w->queue) + 3));
	if (w == NULL) {
		jet_ask_fail(ask);
		return;
	}
	*w = (struct asking){ .ask = ask, .call = ++q->calls.last,
	    .losses = line_losses(q->line), .began_at = mono_now(),
	    .again_at = mono_after(AGAIN_NS), .later_ns = LATER_NS,
	    .retry_at = MONO_NEVER, .nobody_end = MONO_NEVER };
	w->heard_at = w->began_at;
	w->queue = (uint32_t *)(w + 1);
	w->state = (unsigned char *)(w->queue + ask->cnt);
	w->sent = w->state + ask->cnt;
	w->step = w->sent + ask->cnt;
	for (size_t i = 0; i < ask->cnt; i++) {
		if (w->state[i] != BLOCKED)
			make_ready(w, i);
		if (ask->follows != NULL && ask->follows[i] != 0)
			w->state[ask->follows[i]] = BLOCKED;
	}
	ask->open = w;
	TAILQ_INSERT_TAIL(&q->calls.open, w, link);
}

static void
end_call(struct jet *q, struct asking *w)
{
	TAILQ_REMOVE(&q->calls.open, w, link);
	if (TAILQ_EMPTY(&q->calls.open))
		q->calls.stalled_since_ns = 0;
	w->ask->open = NULL;
	free(w);
}

/* End the call with errno, whatever has failed before. */
static void
fail_call(struct jet *q, struct asking *w)
{
	w->ask->errnum = 0;
	jet_ask_fail(w->ask);
	end_call(q, w);
}

/* A server that still answers repeats the cause after every pause. */
static bool
has_recent_cause(const struct jet_ask *ask)
{
	return ask->unknown_cause != NULL &&
	    mono_now().ns - ask->unknown_at.ns < 3 * LATER_MAX_NS;
}

/* The server was given all the time there is. */
static void
give_up(struct jet *q, struct asking *w)
{
	const struct jet_ask *ask = w->ask;
	const char *limit = "";
	bool unsure = false, refused = false;

	/* A signal or the caller's deadline may have ended the wait earlier. */
	if (mono_now().ns - w->heard_at.ns >= q->silence_ns)
		limit = "; gave up after DSQUEUE_TIMEOUT";
	for (size_t i = 0; i < ask->cnt; i++) {
		unsure |= w->state[i] != DONE && w->sent[i] > 0;
		refused |= w->state[i] == REFUSED;
	}
	q->calls.gave_up = true;
	if (unsure && has_recent_cause(ask))
		(void)queue_fail(EINPROGRESS, "%s%s", ask->unknown_cause,
		    limit);
	else if ((unsure && ask->change) || ask->errnum == EINPROGRESS)
		(void)queue_fail(EINPROGRESS, "no answer from the server: "
		    "it may or may not have been done%s", limit);
	else if (q->has_domain && q->answer == NULL)
		(void)queue_fail(ECONNRESET, NO_DOMAIN "%s", limit);
	else if (refused)
		(void)queue_fail(ECONNRESET, "a server that %s needs is down "
		    "or busy, or there is no leader%s", q->stream, limit);
	else
		(void)queue_fail(ECONNRESET, "the server does not answer%s",
		    limit);
	fail_call(q, w);
}

/* A call that needed no second try shows how fast the server is. */
static void
learn_speed(struct jet_calls *calls, const struct asking *w)
{
	int64_t took_ns = mono_now().ns - w->began_at.ns;

	if (w->ask->cnt == 1 && calls->trip_ns == 0)
		calls->trip_ns = took_ns;
	else if (w->ask->cnt == 1)
		calls->trip_ns = (7 * calls->trip_ns + took_ns) / 8;
	if (calls->slowed > 0 && w->ask->cnt > WINDOW_MAX >> calls->slowed)
		calls->slowed--;
}

static bool
end_if_complete(struct jet *q, struct asking *w)
{
	if (w->out > 0 || w->ready > 0)
		return false;
	if (!w->ask->repeated && w->sent[0] > 0)
		learn_speed(&q->calls, w);
	if (w->ask->errnum == EINPROGRESS)
		give_up(q, w);
	else
		end_call(q, w);
	return true;
}

int
jet_ask_result(const struct jet_ask *ask)
{
	return ask->errnum == 0 ? 0 : queue_fail(ask->errnum, "%s", ask->why);
}

/* --- sending and receiving ----------------------------------------------- */

static int
send_question(struct jet_ask *ask, const char *reply)
{
	const struct jet_letter *l = ask->letter;

	if (l == NULL)
		return ask->send(ask, reply);
	return line_send(ask->q->line, l->subject, reply, l->headers, l->data,
	    l->len);
}

/* Send what may be sent; false if there is no connection now. */
static bool
send_ready(struct jet *q, struct asking *w)
{
	struct jet_ask *ask = w->ask;
	size_t window = WINDOW_MAX >> q->calls.slowed;
	char reply[REPLY_MAX], *end = stpcpy(stpcpy(reply, q->inbox), "a");
	int rc;

	end = stpcpy(jet_hex(end, w->call), "-");
	for (; w->ready > 0 && w->out < window; w->ready--, w->head++) {
		size_t i = w->queue[w->head % ask->cnt];

		ask->i = i;
		ask->unanswered = w->sent[i] > 0;
		/* After an error, ask again only what may have been done. */
		if (ask->errnum != 0 && !(ask->unanswered && ask->change))
			continue;
		(void)jet_hex(end, w->step[i] * ask->cnt + i);
		rc = send_question(ask, reply);
		if (rc == JET_SKIP) {
			w->state[i] = DONE;
		} else if (rc == 0) {
			w->state[i] = SENT;
			w->crossed = false;
			if (w->sent[i] < UINT8_MAX)
				w->sent[i]++;
			w->out++;
		} else if (errno == ENOTCONN) {
			ask->repeated = true;
			return false;
		} else {
			jet_ask_fail(ask);
		}
	}
	return true;
}

static bool
nobody_there(struct line_msg *m)
{
	const char *status;
	size_t len;

	(void)line_data(m, &len);
	return len == 0 && (status = line_header(m, "Status")) != NULL &&
	    strcmp(status, "503") == 0;
}

static void
postpone_question(struct jet *q, struct asking *w, size_t i, bool undone)
{
	if (w->retry_at.ns == INT64_MAX) {
		w->retry_at = mono_after(w->later_ns);
		w->later_ns = MIN(2 * w->later_ns, LATER_MAX_NS);
		if (w->out > 1 && WINDOW_MAX >> q->calls.slowed > 16)
			q->calls.slowed++;
	}
	w->state[i] = REFUSED;
	if (undone && w->sent[i] > 0 && w->sent[i] < UINT8_MAX)
		w->sent[i]--;
}

static int
judge_answer(struct jet *q, struct asking *w, struct line_msg *m)
{
	struct jet_ask *ask = w->ask;
	int verdict = JET_DONE;

	if (nobody_there(m)) {
		w->nobody_end = sooner(w->nobody_end,
		    mono_after(ask->api ? NOBODY_NS : GONE_NS));
		return JET_WAIT;
	}
	if (ask->api)
		verdict = jet_answer(q, m);
	if (verdict == JET_DONE && ask->answer != NULL)
		return ask->answer(ask, m);
	if (verdict == JET_FAIL && errno == ask->harmless)
		return JET_DONE;
	return verdict;
}

static void
take_answer(struct jet *q, struct asking *w, size_t i, struct line_msg *m)
{
	struct jet_ask *ask = w->ask;
	int verdict;

	ask->i = i;
	verdict = judge_answer(q, w, m);
	if (verdict == JET_WAIT || verdict == JET_UNKNOWN) {
		postpone_question(q, w, i, verdict == JET_WAIT);
		return;
	}
	w->out--;
	w->state[i] = DONE;
	w->progressed = true;
	q->calls.gave_up = false;
	w->later_ns = LATER_NS;
	if (verdict == JET_NEXT) {
		w->sent[i] = 0;
		w->step[i]++;
		make_ready(w, i);
	} else if (verdict == JET_FAIL) {
		/* A cluster checks these before it looks for an older copy. */
		if (ask->change && w->sent[i] > 1 &&
		    (errno == ENOSPC || errno == EMSGSIZE))
			ask->errnum = EINPROGRESS;
		jet_ask_fail(ask);
	} else if (ask->follows != NULL && ask->follows[i] != 0) {
		make_ready(w, ask->follows[i]);
	}
}

/* Find the question that "CALL-NUMBER" names; a late answer has none. */
static void
route_answer(struct jet *q, const char *word, struct line_msg *m)
{
	char *end;
	unsigned long call = strtoul(word, &end, 16), no, i;
	struct asking *w;

	TAILQ_FOREACH(w, &q->calls.open, link)
		if (w->call == call)
			break;
	if (w == NULL || *end != '-')
		return;
	no = strtoul(end + 1, NULL, 16);
	i = no % w->ask->cnt;
	if (no / w->ask->cnt != w->step[i] ||
	    (w->state[i] != SENT && w->state[i] != REFUSED))
		return;
	take_answer(q, w, i, m);
	(void)end_if_complete(q, w);
}

const char *
jet_inbox_word(const struct jet *q, struct line_msg *m)
{
	const char *subject = line_subject(m);
	size_t len = strlen(q->inbox);

	return strncmp(subject, q->inbox, len) == 0 ? subject + len : "";
}

/* Stop at the end of the awaited call, so that q->answer stays its answer. */
static bool
receive_all(struct jet *q, const struct jet_ask *awaited)
{
	const struct jet_listener *listener = q->listener;
	struct line_msg *m;
	bool any = false;

	while ((awaited == NULL || awaited->open != NULL) &&
	    (m = line_next(q->line)) != NULL) {
		const char *word = jet_inbox_word(q, m);

		any = true;
		if (*word != 'a' && listener != NULL) {
			listener->receive(listener->arg, m);
			continue;
		}
		if (*word == 'a')
			route_answer(q, word + 1, m);
		line_free(m);
	}
	if (any)
		q->calls.alive_at = mono_now();
	return any;
}

/* --- time ---------------------------------------------------------------- */

/*
 * The caller's deadline ends only the wait for a server that does not even
 * answer pings.  A server that answers them may be electing a leader.
 */
static int64_t
patience_left_ns(const struct jet *q, const struct asking *w)
{
	int64_t alive_ns = MAX(w->heard_at.ns, q->calls.alive_at.ns);
	int64_t end_ns = MAX(q->patience.ns, alive_ns + PATIENCE_NS);

	return end_ns - mono_now().ns;
}

static int64_t
silence_left_ns(const struct jet *q, const struct asking *w)
{
	int64_t limit_ns = q->silence_ns, left_ns;
	int64_t patience_ns = patience_left_ns(q, w);

	if (queue_interrupted() && (w->ask->change || w->ask->outcome))
		limit_ns = MIN(limit_ns, INTERRUPTED_WORK_NS);
	else if (queue_interrupted())
		limit_ns = MIN(limit_ns, INTERRUPTED_NS);
	left_ns = limit_ns - (mono_now().ns - w->heard_at.ns);
	return MAX(0, MIN(left_ns, patience_ns));
}

static struct mono
next_timer(const struct jet *q, const struct asking *w)
{
	return sooner(sooner(w->again_at, w->retry_at),
	    mono_after(silence_left_ns(q, w)));
}

/* A slow line is no reason to send again, so learn when the server has all. */
static void
ping_server(struct jet *q)
{
	bool crossed = line_ping(q->line);
	struct asking *w;

	if (crossed)
		q->calls.alive_at = mono_now();
	TAILQ_FOREACH(w, &q->calls.open, link) {
		if (w->crossed)
			continue;
		w->crossed = crossed;
		w->again_at = mono_after(AGAIN_NS);
	}
}

/*
 * If we were stopped, a ping lets the answers come first.  One is enough: while
 * libnats reconnects, each send may block until the next ping is due.
 */
static bool
must_give_up(const struct jet *q, struct asking *w)
{
	bool was_overdue = w->overdue;

	w->overdue = silence_left_ns(q, w) == 0;
	return w->overdue && (was_overdue || !mono_passed(w->again_at));
}

static void
publish_stall(struct jet_calls *calls)
{
	const struct asking *w;
	int64_t since_ns = 0;

	TAILQ_FOREACH(w, &calls->open, link)
		if (since_ns == 0 || w->heard_at.ns < since_ns)
			since_ns = w->heard_at.ns;
	calls->stalled_since_ns = since_ns;
}

static void
run_timers(struct jet *q)
{
	struct asking *w, *next;
	bool ping = false;

	TAILQ_FOREACH_SAFE(w, &q->calls.open, link, next) {
		if (w->progressed) {
			w->progressed = false;
			w->heard_at = mono_now();
			w->again_at = mono_after(AGAIN_NS);
		}
		if (mono_passed(w->retry_at)) {
			w->retry_at = MONO_NEVER;
			ask_again(w, REFUSED);
		}
		if (line_losses(q->line) != w->losses ||
		    (w->crossed && mono_passed(w->again_at))) {
			w->losses = line_losses(q->line);
			w->again_at = mono_after(AGAIN_NS);
			ask_again(w, SENT);
		}
		if (must_give_up(q, w))
			give_up(q, w);
		else if (mono_passed(w->again_at))
			ping = true;
	}
	publish_stall(&q->calls);
	if (ping)
		ping_server(q);
}

static void
pump_calls(struct jet *q, const struct jet_ask *awaited, size_t expected,
    struct mono until)
{
	struct asking *w, *next;
	bool connected = true, ended = false;

	TAILQ_FOREACH_SAFE(w, &q->calls.open, link, next) {
		if (connected && w->ready > 0)
			connected = send_ready(q, w);
		until = sooner(until, next_timer(q, w));
		if (awaited != NULL && w == awaited->open)
			expected = w->out / 2;
		ended |= end_if_complete(q, w);
	}
	if (!connected)
		until = sooner(until, mono_after(LATER_NS));
	if (!receive_all(q, awaited) && !ended) {
		(void)line_wait(q->line, expected, -1, until);
		(void)receive_all(q, awaited);
	}
	run_timers(q);
}

void
jet_pump(struct jet *q, size_t expected, struct mono until)
{
	pump_calls(q, NULL, expected, until);
}

void
jet_receive(struct jet *q)
{
	(void)receive_all(q, NULL);
}

/* --- waiting for one call ------------------------------------------------ */

static void
pump_awaited(struct jet *q, const struct jet_ask *ask, struct mono until)
{
	const struct jet_listener *listener = q->listener;

	if (listener != NULL)
		until = sooner(until, listener->step(listener->arg));
	pump_calls(q, ask, 1, until);
}

void
jet_sleep(struct jet *q, int64_t ns)
{
	struct mono end = mono_after(ns);

	while (!mono_passed(end))
		pump_awaited(q, NULL, end);
}

/* The time for this question counts from heard_at, the last progress. */
static bool
stream_is_missing(struct jet *q, const char *stream, struct mono heard_at)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_letter letter = { .subject = subject, .data = "" };
	struct jet_ask ask = { .cnt = 1, .letter = &letter, .api = true };

	snprintf(subject, sizeof(subject), "%s.STREAM.INFO.%s", q->api, stream);
	jet_ask_begin(q, &ask);
	if (ask.open != NULL)
		ask.open->heard_at = heard_at;
	while (ask.open != NULL)
		pump_awaited(q, &ask, MONO_NEVER);
	return ask.errnum == ENOENT;
}

/* Set errno if a stream is gone.  Otherwise a leader is being elected. */
static bool
streams_are_missing(struct jet *q, struct mono heard_at)
{
	if (stream_is_missing(q, q->stream, heard_at))
		(void)queue_fail(ENOENT, "no such queue");
	else if (stream_is_missing(q, q->aside, heard_at))
		(void)queue_fail(EBADMSG, JET_MISSING_FORMAT, q->aside);
	else
		return false;
	return true;
}

/* Does this call wait for a stream or a consumer that does not listen? */
static bool
is_unheard(const struct asking *w)
{
	return !w->ask->api && mono_passed(w->nobody_end);
}

bool
jet_explain_refusals(struct jet *q)
{
	struct asking *w, *next;
	bool missing;

	TAILQ_FOREACH(w, &q->calls.open, link)
		if (is_unheard(w))
			break;
	if (w == NULL)
		return false;
	missing = streams_are_missing(q, w->heard_at);
	TAILQ_FOREACH_SAFE(w, &q->calls.open, link, next) {
		if (!is_unheard(w))
			continue;
		if (!missing)
			w->nobody_end = MONO_NEVER;
		else if (errno == EBADMSG && w->ask->change)
			give_up(q, w);
		else
			fail_call(q, w);
	}
	return true;
}

/* A leaf node whose hub is away says the same as of an unknown domain. */
static void
fail_without_api(struct jet *q, struct asking *w)
{
	if (q->has_domain)
		(void)queue_fail(ECONNRESET, NO_DOMAIN);
	else
		(void)queue_fail(ENOTSUP, "JetStream is not enabled there");
	fail_call(q, w);
}

int
jet_ask(struct jet *q, struct jet_ask *ask)
{
	jet_ask_begin(q, ask);
	while (ask->open != NULL) {
		struct asking *w = ask->open;

		/* An API that has answered before is only restarting. */
		if (is_unheard(w)) {
			(void)jet_explain_refusals(q);
		} else if (q->answer == NULL && mono_passed(w->nobody_end)) {
			fail_without_api(q, w);
			break;
		} else {
			pump_awaited(q, ask, MONO_NEVER);
		}
	}
	q->repeated = ask->repeated;
	return jet_ask_result(ask);
}
