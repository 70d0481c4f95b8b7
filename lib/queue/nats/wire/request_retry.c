/*
 * request_retry: send requests, match their answers, and resend them until a
 * timeout.
 *
 * A call is a set of requests; see struct jet_call.  Each request has its own
 * reply subject: our inbox, "a", the number of the call, "-" and the number of
 * the request, in hexadecimal.  Many requests are in flight at once.  An
 * unanswered one is sent again: at once after a reconnection, and otherwise a
 * second after the server is known to have read it.
 *
 * Any number of calls can be open; jet_advance_calls() advances them all.
 */

#include "wire.h"

#include <sys/param.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"

/* A call has at most this many requests in flight. */
#define WINDOW_MAX	4096U
#define WINDOW_MIN	16		/* Refusals halve it down to this. */
/* After this time without an answer we ping, and after as long again resend. */
#define RESEND_NS	NUM_NS_PER_S
/* The first pause before a refused request is sent again.  It doubles. */
#define BACKOFF_NS	(50 * NUM_NS_PER_MS)
#define BACKOFF_MAX_NS	NUM_NS_PER_S
/* If nobody listens to the API for this long, JetStream is not enabled. */
#define NO_API_NS	(2 * NUM_NS_PER_S)
/* If nobody listens to another subject for this long, the queue may be gone. */
#define NO_STREAM_NS	(NUM_NS_PER_S / 5)
/* We wait this long for a silent server even with -W 0. */
#define PATIENCE_MIN_NS	(5 * NUM_NS_PER_S)
#define REPLY_MAX	80U

/*
 * These timeouts apply after a signal.  A call that changes data or reports
 * work gets the longer one, which outlasts an election.
 */
#define INTERRUPTED_NS	(2 * NUM_NS_PER_S)
#define INTERRUPTED_WORK_NS	(10 * NUM_NS_PER_S)

#define NO_DOMAIN	"the JetStream domain does not answer: either its " \
			"servers are unreachable, or NATS_JS_DOMAIN is wrong"

/* The states of a request.  A blocked one waits for its predecessor. */
enum { READY, BLOCKED, SENT, REFUSED, DONE };

/* The progress of an open call.  Each array has an element for each request. */
struct call_tracker {
	TAILQ_ENTRY(call_tracker) link;
	struct jet_call *call;
	uint32_t number;	/* The call's number in reply subjects. */
	unsigned char *state;
	unsigned char *copies;	/* Sent copies that were not refused. */
	unsigned char *step;	/* How often the request got JET_NEXT. */
	uint32_t *ready_ring;	/* The requests that are to be sent. */
	size_t head, ready_cnt;
	size_t in_flight;	/* Requests that are SENT or REFUSED. */
	/* A request was completed since the timers last ran. */
	bool progressed;
	struct mono began_at;
	struct mono progress_at;
	struct mono resend_at;	/* When to ping, or to resend. */
	bool is_flushed;	/* The server has read all our requests. */
	bool overdue;		/* The last check found it timed out. */
	struct mono retry_at;	/* When to resend the refused requests. */
	int64_t backoff_ns;	/* The pause after the next refusal. */
	unsigned int losses;	/* The last connection_count_disruptions(). */
	/* When to find out why nobody listens. */
	struct mono diagnose_at;
};

/* Keep the first error.  The call ends when no request is in flight. */
void
jet_call_record_error(struct jet_call *call)
{
	if (call->errnum != 0)
		return;
	call->errnum = errno;
	(void)strlcpy(call->why, queue_strerror(errno), sizeof(call->why));
}

static void
queue_request(struct call_tracker *tracker, size_t i)
{
	tracker->ready_ring[(tracker->head + tracker->ready_cnt++) %
	    tracker->call->cnt] = (uint32_t)i;
	tracker->state[i] = READY;
}

/* Queue every request that is in this state to be sent again. */
static void
queue_for_resending(struct call_tracker *tracker, int state)
{
	tracker->call->was_resent = true;
	for (size_t i = 0; i < tracker->call->cnt && tracker->in_flight > 0;
	    i++)
		if (tracker->state[i] == state) {
			queue_request(tracker, i);
			tracker->in_flight--;
		}
}

/* --- beginning and end --------------------------------------------------- */

void
jet_call_begin(struct jet *q, struct jet_call *call)
{
	struct call_tracker *tracker;

	call->q = q;
	call->errnum = 0;
	call->was_resent = false;
	if (call->cnt == 0)
		return;
	/* One block holds the tracker, the ring and the three byte arrays. */
	tracker = calloc(1,
	    sizeof(*tracker) + call->cnt * (sizeof(*tracker->ready_ring) + 3));
	if (tracker == NULL) {
		jet_call_record_error(call);
		return;
	}
	*tracker = (struct call_tracker){ .call = call,
	    .number = ++q->calls.last_number,
	    .losses = connection_count_disruptions(q->connection),
	    .began_at = mono_now(), .resend_at = mono_after(RESEND_NS),
	    .backoff_ns = BACKOFF_NS, .retry_at = MONO_NEVER,
	    .diagnose_at = MONO_NEVER };
	tracker->progress_at = tracker->began_at;
	tracker->ready_ring = (uint32_t *)(tracker + 1);
	tracker->state = (unsigned char *)(tracker->ready_ring + call->cnt);
	tracker->copies = tracker->state + call->cnt;
	tracker->step = tracker->copies + call->cnt;
	for (size_t i = 0; i < call->cnt; i++) {
		if (tracker->state[i] != BLOCKED)
			queue_request(tracker, i);
		if (call->successors != NULL && call->successors[i] != 0)
			tracker->state[call->successors[i]] = BLOCKED;
	}
	call->tracker = tracker;
	TAILQ_INSERT_TAIL(&q->calls.open, tracker, link);
}

static void
end_call(struct jet *q, struct call_tracker *tracker)
{
	TAILQ_REMOVE(&q->calls.open, tracker, link);
	if (TAILQ_EMPTY(&q->calls.open))
		q->calls.stalled_since_ns = 0;
	tracker->call->tracker = NULL;
	free(tracker);
}

/* End the call with errno, which replaces any earlier error. */
static void
fail_call(struct jet *q, struct call_tracker *tracker)
{
	tracker->call->errnum = 0;
	jet_call_record_error(tracker->call);
	end_call(q, tracker);
}

/* Does unknown_cause still apply?  It is renewed while the server answers. */
static bool
has_recent_unknown_cause(const struct jet_call *call)
{
	return call->unknown_cause != NULL &&
	    mono_now().ns - call->unknown_at.ns < 3 * BACKOFF_MAX_NS;
}

/* End a call that has timed out, with an error that names the likely cause. */
static void
give_up_call(struct jet *q, struct call_tracker *tracker)
{
	const struct jet_call *call = tracker->call;
	const char *limit = "";
	bool unsure = false, refused = false;

	/* A signal or the caller's deadline may have ended the wait earlier. */
	if (mono_now().ns - tracker->progress_at.ns >= q->timeout_ns)
		limit = "; gave up after DSQUEUE_TIMEOUT";
	for (size_t i = 0; i < call->cnt; i++) {
		unsure |= tracker->state[i] != DONE && tracker->copies[i] > 0;
		refused |= tracker->state[i] == REFUSED;
	}
	q->calls.gave_up = true;
	if (unsure && has_recent_unknown_cause(call))
		(void)queue_fail(EINPROGRESS, "%s%s", call->unknown_cause,
		    limit);
	else if ((unsure && call->changes_data) || call->errnum == EINPROGRESS)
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
	fail_call(q, tracker);
}

/* Only a call that needed no resending shows how fast the server is. */
static void
update_rtt_and_send_window(struct jet_calls *calls,
    const struct call_tracker *tracker)
{
	int64_t took_ns = mono_now().ns - tracker->began_at.ns;

	if (tracker->call->cnt == 1 && calls->trip_ns == 0)
		calls->trip_ns = took_ns;
	else if (tracker->call->cnt == 1)
		calls->trip_ns = (7 * calls->trip_ns + took_ns) / 8;
	if (calls->halvings > 0 &&
	    tracker->call->cnt > WINDOW_MAX >> calls->halvings)
		calls->halvings--;
}

static bool
end_call_if_complete(struct jet *q, struct call_tracker *tracker)
{
	if (tracker->in_flight > 0 || tracker->ready_cnt > 0)
		return false;
	if (!tracker->call->was_resent && tracker->copies[0] > 0)
		update_rtt_and_send_window(&q->calls, tracker);
	if (tracker->call->errnum == EINPROGRESS)
		give_up_call(q, tracker);
	else
		end_call(q, tracker);
	return true;
}

int
jet_call_get_result(const struct jet_call *call)
{
	return call->errnum == 0 ? 0 :
	    queue_fail(call->errnum, "%s", call->why);
}

/* --- sending and receiving ----------------------------------------------- */

static int
send_request(struct jet_call *call, const char *reply)
{
	const struct jet_publication *publication = call->request;

	if (publication == NULL)
		return call->send(call, reply);
	return connection_send(call->q->connection, publication->subject, reply,
	    publication->headers, publication->data, publication->len);
}

/* Fill the send window.  Return false if there is no connection now. */
static bool
send_ready_requests(struct jet *q, struct call_tracker *tracker)
{
	struct jet_call *call = tracker->call;
	size_t window = WINDOW_MAX >> q->calls.halvings;
	char reply[REPLY_MAX], *end = stpcpy(stpcpy(reply, q->inbox), "a");
	int rc;

	end = stpcpy(jet_format_hex(end, tracker->number), "-");
	for (; tracker->ready_cnt > 0 && tracker->in_flight < window;
	    tracker->ready_cnt--, tracker->head++) {
		size_t i = tracker->ready_ring[tracker->head % call->cnt];

		call->index = i;
		call->may_have_arrived = tracker->copies[i] > 0;
		/* After an error, resend only a change that may be done. */
		if (call->errnum != 0 &&
		    !(call->may_have_arrived && call->changes_data))
			continue;
		(void)jet_format_hex(end, tracker->step[i] * call->cnt + i);
		rc = send_request(call, reply);
		if (rc == JET_SKIP) {
			tracker->state[i] = DONE;
		} else if (rc == 0) {
			tracker->state[i] = SENT;
			tracker->is_flushed = false;
			if (tracker->copies[i] < UINT8_MAX)
				tracker->copies[i]++;
			tracker->in_flight++;
		} else if (errno == ENOTCONN) {
			call->was_resent = true;
			return false;
		} else {
			jet_call_record_error(call);
		}
	}
	return true;
}

/* The server sends status 503 if nobody subscribes to a request's subject. */
static bool
is_no_responders_status(struct received *received)
{
	const char *status;
	size_t len;

	(void)received_get_data(received, &len);
	if (len > 0)
		return false;
	status = received_get_header(received, "Status");
	return status != NULL && strcmp(status, "503") == 0;
}

/* Resend a refused request after a pause, and shrink the send window. */
static void
postpone_request(struct jet *q, struct call_tracker *tracker, size_t i,
    bool had_no_effect)
{
	if (tracker->retry_at.ns == INT64_MAX) {
		tracker->retry_at = mono_after(tracker->backoff_ns);
		tracker->backoff_ns =
		    MIN(2 * tracker->backoff_ns, BACKOFF_MAX_NS);
		if (tracker->in_flight > 1 &&
		    WINDOW_MAX >> q->calls.halvings > WINDOW_MIN)
			q->calls.halvings++;
	}
	tracker->state[i] = REFUSED;
	if (had_no_effect && tracker->copies[i] > 0 &&
	    tracker->copies[i] < UINT8_MAX)
		tracker->copies[i]--;
}

static int
classify_answer(struct jet *q, struct call_tracker *tracker,
    struct received *received)
{
	struct jet_call *call = tracker->call;
	int result = JET_DONE;

	if (is_no_responders_status(received)) {
		tracker->diagnose_at = pick_earlier(tracker->diagnose_at,
		    mono_after(call->is_api ? NO_API_NS : NO_STREAM_NS));
		return JET_RETRY;
	}
	if (call->is_api)
		result = jet_parse_answer(q, received);
	if (result == JET_DONE && call->on_answer != NULL)
		return call->on_answer(call, received);
	if (result == JET_FAIL && errno == call->harmless_errno)
		return JET_DONE;
	return result;
}

static void
complete_or_retry_request(struct jet *q, struct call_tracker *tracker, size_t i,
    struct received *received)
{
	struct jet_call *call = tracker->call;
	int result;

	call->index = i;
	result = classify_answer(q, tracker, received);
	if (result == JET_RETRY || result == JET_UNKNOWN) {
		postpone_request(q, tracker, i, result == JET_RETRY);
		return;
	}
	tracker->in_flight--;
	tracker->state[i] = DONE;
	tracker->progressed = true;
	q->calls.gave_up = false;
	tracker->backoff_ns = BACKOFF_NS;
	if (result == JET_NEXT) {
		tracker->copies[i] = 0;
		tracker->step[i]++;
		queue_request(tracker, i);
	} else if (result == JET_FAIL) {
		/*
		 * A cluster checks space and size before duplicates, so an
		 * earlier copy may have been stored despite this error.
		 */
		if (call->changes_data && tracker->copies[i] > 1 &&
		    (errno == ENOSPC || errno == EMSGSIZE))
			call->errnum = EINPROGRESS;
		jet_call_record_error(call);
	} else if (call->successors != NULL && call->successors[i] != 0) {
		queue_request(tracker, call->successors[i]);
	}
}

/*
 * Pass an answer to the request that "CALL-NUMBER" names.  Ignore a late one.
 */
static void
route_answer(struct jet *q, const char *word, struct received *received)
{
	char *end;
	unsigned long call = strtoul(word, &end, 16), number, i;
	struct call_tracker *tracker;

	TAILQ_FOREACH(tracker, &q->calls.open, link)
		if (tracker->number == call)
			break;
	if (tracker == NULL || *end != '-')
		return;
	number = strtoul(end + 1, NULL, 16);
	i = number % tracker->call->cnt;
	if (number / tracker->call->cnt != tracker->step[i] ||
	    (tracker->state[i] != SENT && tracker->state[i] != REFUSED))
		return;
	complete_or_retry_request(q, tracker, i, received);
	(void)end_call_if_complete(q, tracker);
}

const char *
jet_get_inbox_suffix(const struct jet *q, struct received *received)
{
	const char *subject = received_get_subject(received);
	size_t len = strlen(q->inbox);

	return strncmp(subject, q->inbox, len) == 0 ? subject + len : "";
}

/*
 * Pass each received message to its call or to the listener, and return true if
 * there was any.  Stop when the awaited call ends, so that q->answer stays its
 * answer.
 */
static bool
dispatch_messages(struct jet *q, const struct jet_call *awaited)
{
	const struct jet_listener *listener = q->listener;
	struct received *received;
	bool any = false;

	while ((awaited == NULL || awaited->tracker != NULL) &&
	    (received = connection_next_message(q->connection)) != NULL) {
		const char *word = jet_get_inbox_suffix(q, received);

		any = true;
		if (*word != INBOX_ANSWER && listener != NULL) {
			listener->receive(listener->arg, received);
			continue;
		}
		if (*word == INBOX_ANSWER)
			route_answer(q, word + 1, received);
		received_free(received);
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
get_caller_deadline_left_ns(const struct jet *q,
    const struct call_tracker *tracker)
{
	int64_t alive_ns = MAX(tracker->progress_at.ns, q->calls.alive_at.ns);
	int64_t end_ns = MAX(q->patience.ns, alive_ns + PATIENCE_MIN_NS);

	return end_ns - mono_now().ns;
}

/* Return the time until the call times out, unless it makes progress. */
static int64_t
get_time_left_ns(const struct jet *q, const struct call_tracker *tracker)
{
	int64_t limit_ns = q->timeout_ns, left_ns;
	int64_t patience_ns = get_caller_deadline_left_ns(q, tracker);

	if (queue_interrupted() &&
	    (tracker->call->changes_data || tracker->call->reports_work))
		limit_ns = MIN(limit_ns, INTERRUPTED_WORK_NS);
	else if (queue_interrupted())
		limit_ns = MIN(limit_ns, INTERRUPTED_NS);
	left_ns = limit_ns - (mono_now().ns - tracker->progress_at.ns);
	return MAX(0, MIN(left_ns, patience_ns));
}

static struct mono
find_next_timer(const struct jet *q, const struct call_tracker *tracker)
{
	return pick_earlier(pick_earlier(tracker->resend_at, tracker->retry_at),
	    mono_after(get_time_left_ns(q, tracker)));
}

/*
 * Find out whether the server has read all our requests.  Until then we do not
 * resend them, because the link may only be slow.
 */
static void
ping_server(struct jet *q)
{
	bool got_pong = connection_ping(q->connection);
	struct call_tracker *tracker;

	if (got_pong)
		q->calls.alive_at = mono_now();
	TAILQ_FOREACH(tracker, &q->calls.open, link) {
		if (tracker->is_flushed)
			continue;
		tracker->is_flushed = got_pong;
		tracker->resend_at = mono_after(RESEND_NS);
	}
}

/*
 * Has the call timed out?  This process may have been suspended, so allow one
 * ping, which lets waiting answers arrive.  Allow no second one: while libnats
 * reconnects, each send may block until the next ping is due.
 */
static bool
must_give_up(const struct jet *q, struct call_tracker *tracker)
{
	bool was_overdue = tracker->overdue;

	tracker->overdue = get_time_left_ns(q, tracker) == 0;
	return tracker->overdue &&
	    (was_overdue || !mono_passed(tracker->resend_at));
}

static void
update_stalled_since(struct jet_calls *calls)
{
	const struct call_tracker *tracker;
	int64_t since_ns = 0;

	TAILQ_FOREACH(tracker, &calls->open, link)
		if (since_ns == 0 || tracker->progress_at.ns < since_ns)
			since_ns = tracker->progress_at.ns;
	calls->stalled_since_ns = since_ns;
}

static void
run_timers(struct jet *q)
{
	struct call_tracker *tracker, *next;
	bool ping = false;

	TAILQ_FOREACH_SAFE(tracker, &q->calls.open, link, next) {
		if (tracker->progressed) {
			tracker->progressed = false;
			tracker->progress_at = mono_now();
			tracker->resend_at = mono_after(RESEND_NS);
		}
		if (mono_passed(tracker->retry_at)) {
			tracker->retry_at = MONO_NEVER;
			queue_for_resending(tracker, REFUSED);
		}
		if (connection_count_disruptions(q->connection) !=
		    tracker->losses ||
		    (tracker->is_flushed && mono_passed(tracker->resend_at))) {
			tracker->losses =
			    connection_count_disruptions(q->connection);
			tracker->resend_at = mono_after(RESEND_NS);
			queue_for_resending(tracker, SENT);
		}
		if (must_give_up(q, tracker))
			give_up_call(q, tracker);
		else if (mono_passed(tracker->resend_at))
			ping = true;
	}
	update_stalled_since(&q->calls);
	if (ping)
		ping_server(q);
}

static void
advance_calls(struct jet *q, const struct jet_call *awaited, size_t expected,
    struct mono until)
{
	struct call_tracker *tracker, *next;
	bool connected = true, ended = false;

	TAILQ_FOREACH_SAFE(tracker, &q->calls.open, link, next) {
		if (connected && tracker->ready_cnt > 0)
			connected = send_ready_requests(q, tracker);
		until = pick_earlier(until, find_next_timer(q, tracker));
		if (awaited != NULL && tracker == awaited->tracker)
			expected = tracker->in_flight / 2;
		ended |= end_call_if_complete(q, tracker);
	}
	if (!connected)
		until = pick_earlier(until, mono_after(BACKOFF_NS));
	if (!dispatch_messages(q, awaited) && !ended) {
		(void)connection_wait(q->connection, expected, -1, until);
		(void)dispatch_messages(q, awaited);
	}
	run_timers(q);
}

void
jet_advance_calls(struct jet *q, size_t expected, struct mono until)
{
	advance_calls(q, NULL, expected, until);
}

void
jet_dispatch_arrived(struct jet *q)
{
	(void)dispatch_messages(q, NULL);
}

/* --- waiting for one call ------------------------------------------------ */

static void
advance_calls_and_listener(struct jet *q, const struct jet_call *call,
    struct mono until)
{
	const struct jet_listener *listener = q->listener;

	if (listener != NULL)
		until = pick_earlier(until, listener->step(listener->arg));
	advance_calls(q, call, 1, until);
}

void
jet_sleep(struct jet *q, int64_t ns)
{
	struct mono end = mono_after(ns);

	while (!mono_passed(end))
		advance_calls_and_listener(q, NULL, end);
}

/* This check shares the timeout of the stalled call, from progress_at on. */
static bool
is_stream_missing(struct jet *q, const char *stream, struct mono progress_at)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_publication publication = { .subject = subject, .data = "" };
	struct jet_call call = { .cnt = 1, .request = &publication,
	    .is_api = true };

	snprintf(subject, sizeof(subject), "%s.STREAM.INFO.%s", q->api_prefix,
	    stream);
	jet_call_begin(q, &call);
	if (call.tracker != NULL)
		call.tracker->progress_at = progress_at;
	while (call.tracker != NULL)
		advance_calls_and_listener(q, &call, MONO_NEVER);
	return call.errnum == ENOENT;
}

/*
 * Return true, and set errno, if one of the queue's streams is gone.  If both
 * exist but nobody listens, a leader is being elected.
 */
static bool
is_either_stream_missing(struct jet *q, struct mono progress_at)
{
	if (is_stream_missing(q, q->stream, progress_at))
		(void)queue_fail(ENOENT, "no such queue");
	else if (is_stream_missing(q, q->side_stream, progress_at))
		(void)queue_fail(EBADMSG, JET_MISSING_FORMAT, q->side_stream);
	else
		return false;
	return true;
}

/* Does this call wait for a stream or a consumer that does not listen? */
static bool
has_no_responders(const struct call_tracker *tracker)
{
	return !tracker->call->is_api && mono_passed(tracker->diagnose_at);
}

bool
jet_diagnose_no_responders(struct jet *q)
{
	struct call_tracker *tracker, *next;
	bool missing;

	TAILQ_FOREACH(tracker, &q->calls.open, link)
		if (has_no_responders(tracker))
			break;
	if (tracker == NULL)
		return false;
	missing = is_either_stream_missing(q, tracker->progress_at);
	TAILQ_FOREACH_SAFE(tracker, &q->calls.open, link, next) {
		if (!has_no_responders(tracker))
			continue;
		if (!missing)
			tracker->diagnose_at = MONO_NEVER;
		else if (errno == EBADMSG && tracker->call->changes_data)
			give_up_call(q, tracker);
		else
			fail_call(q, tracker);
	}
	return true;
}

/*
 * An unknown domain looks like a leaf node that has lost its hub, so with a
 * domain we report an outage.
 */
static void
fail_jetstream_unavailable(struct jet *q, struct call_tracker *tracker)
{
	if (q->has_domain)
		(void)queue_fail(ECONNRESET, NO_DOMAIN);
	else
		(void)queue_fail(ENOTSUP, "JetStream is not enabled there");
	fail_call(q, tracker);
}

int
jet_call_run(struct jet *q, struct jet_call *call)
{
	jet_call_begin(q, call);
	while (call->tracker != NULL) {
		struct call_tracker *tracker = call->tracker;

		/* An API that has answered before is only restarting. */
		if (has_no_responders(tracker)) {
			(void)jet_diagnose_no_responders(q);
		} else if (q->answer == NULL &&
		    mono_passed(tracker->diagnose_at)) {
			fail_jetstream_unavailable(q, tracker);
			break;
		} else {
			advance_calls_and_listener(q, call, MONO_NEVER);
		}
	}
	q->was_resent = call->was_resent;
	return jet_call_get_result(call);
}
