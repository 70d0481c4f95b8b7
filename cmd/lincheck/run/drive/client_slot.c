/*
 * client_slot: see client_slot.h.
 *
 * A correct store must never be blamed for what happened to a client.  So an
 * operation begins before the request is sent and ends after the answer has
 * arrived, and only the client itself can say that an operation failed.
 */

#include "client_slot.h"

#include <sys/param.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"

#define START_NS	(10 * NUM_NS_PER_S)	/* to read the first request */
#define SLOW_START_NS	(2 * NUM_NS_PER_S)
#define RESTART_MIN_NS	(50 * NUM_NS_PER_MS)
#define RESTART_MAX_NS	NUM_NS_PER_S

/* A new client is a new process, which need not see what the old one wrote. */
static int
start_client(struct seat *seat)
{
	if (!seat->client_state.keeps_name)
		seat->starts_cnt++;
	(void)snprintf(seat->name, sizeof(seat->name), "%s.%u.%u", seat->node,
	    seat->number, seat->starts_cnt);
	seat->starting = true;
	if (!seat->start_has_failed)
		seat->starting_since = mono_now();
	seat->start_has_failed = false;
	seat->start_deadline = mono_after(MAX(START_NS, seat->timeout_ns));
	return client_start(&seat->client, fileno(seat->recorder->log));
}

static void
restart_timeout(struct seat *seat)
{
	if (seat->request.is_probe)
		seat->deadline = mono_after(seat->probe_timeout_ns);
	else
		seat->deadline = mono_after(seat->timeout_ns);
}

int
seat_send(struct seat *seat, const struct request *request)
{
	if (seat->client.job == NULL) {
		int status = start_client(seat);

		if (status != EX_OK)
			return status;
	}
	seat->state = SEAT_WAITING;
	seat->request = *request;
	seat->unrecorded = true;
	seat->sent = mono_now();
	restart_timeout(seat);
	client_send(&seat->client, request);
	return EX_OK;
}

static void
record_outcome(struct seat *seat, const struct answer *answer)
{
	size_t node = seat->client_state.node;

	if (seat->request.is_probe) {
		tally_add_probe(seat->tally, node, seat->sent, answer->outcome);
	} else {
		recorder_add(seat->recorder, seat->name, seat->sent,
		    &seat->request, answer);
		tally_add(seat->tally, node, seat->sent, answer->outcome,
		    seat->request.is_write);
	}
	if (answer->outcome == OP_OK)
		workload_observe(seat->workload, &seat->client_state,
		    &seat->request, answer->result);
	else if (answer->outcome == OP_FAIL)
		workload_observe_failure(seat->workload, &seat->client_state,
		    &seat->request);
	seat->unrecorded = false;
	seat->last_outcome = answer->outcome;
}

static const char *
parse_received(struct seat *seat, struct answer *answer)
{
	struct buf *received = &seat->client.received;

	if (received->len > ANSWER_MAX)
		return "the answer is longer than 30M";
	return answer_parse((char *)received->data, received->len,
	    &seat->request, answer);
}

/* --- replacing a client -------------------------------------------------- */

static void
stop_client(struct seat *seat)
{
	client_stop(&seat->client);
	seat->state = SEAT_STOPPING;
}

/* The delay grows, so that clients of a dead node do not use up the machine. */
static void
replace_client(struct seat *seat, const char *reason)
{
	recorder_log_restart(seat->recorder, seat->name, reason,
	    &seat->client.received);
	seat->restart_delay_ns = MAX(2 * seat->restart_delay_ns,
	    RESTART_MIN_NS);
	seat->restart_delay_ns = MIN(seat->restart_delay_ns, RESTART_MAX_NS);
	seat->restart_at = mono_after(seat->restart_delay_ns);
	stop_client(seat);
}

/*
 * A client may answer a dequeue and acknowledge the item while it is being
 * stopped.  That item never comes again, so the late answer has to count.
 */
static bool
take_late_delivery(struct seat *seat, struct answer *answer)
{
	if (!seat->request.consumes ||
	    client_receive(&seat->client) != CLIENT_WROTE ||
	    parse_received(seat, answer) != NULL)
		return false;
	return answer->result[0] != '\0';
}

static void
finish_stopping(struct seat *seat)
{
	struct answer answer;

	/* Its end may have done what it owed, such as releasing a lock. */
	if (seat->client_state.owed != NULL && !seat->unrecorded) {
		(void)workload_choose(seat->workload, &seat->client_state,
		    &seat->request);
		seat->unrecorded = true;
		seat->sent = seat->last_answer;
	}
	if (seat->unrecorded) {
		if (!take_late_delivery(seat, &answer))
			answer = (struct answer){ OP_INFO, "" };
		record_outcome(seat, &answer);
	}
	seat->client_state.owed = NULL;
	client_close(&seat->client);
	seat->state = SEAT_IDLE;
}

/* --- what a running client does ------------------------------------------ */

static void
take_answer(struct seat *seat)
{
	struct answer answer;
	const char *fault;

	if (seat->state != SEAT_WAITING ||
	    !client_has_read_request(&seat->client)) {
		replace_client(seat, "it answered before reading a request");
		return;
	}
	fault = parse_received(seat, &answer);
	if (fault == NULL && answer.outcome == OP_INFO)
		fault = "it does not know the outcome";
	if (fault != NULL) {
		replace_client(seat, fault);
		return;
	}
	record_outcome(seat, &answer);
	client_forget_received(&seat->client);
	seat->last_answer = mono_now();
	seat->starting = false;
	seat->restart_delay_ns = 0;
	seat->state = SEAT_IDLE;
}

/*
 * An interpreter needs time to start.  The operation cannot have begun while
 * its request is unread, so that time counts neither as latency nor for -T.
 */
static void
check_start(struct seat *seat, struct mono now)
{
	restart_timeout(seat);
	if (client_has_read_request(&seat->client)) {
		seat->starting = false;
	} else if (now.ns >= seat->start_deadline.ns) {
		seat->start_has_failed = true;
		replace_client(seat, "it did not read its request");
	} else {
		seat->sent = now;
	}
}

static void
check_timeout(struct seat *seat, struct mono now)
{
	if (seat->starting) {
		check_start(seat, now);
	} else if (now.ns >= seat->deadline.ns) {
		/* Reading a large set may simply take longer. */
		if (seat->request.is_final)
			seat->timeout_ns *= 2;
		else if (seat->request.is_probe)
			seat->probe_timeout_ns *= 2;
		replace_client(seat, "no answer on descriptor 3 within -T");
	}
}

static void
watch_client(struct seat *seat, bool readable, struct mono now)
{
	enum client_news news = CLIENT_SILENT;
	bool exited = client_has_ended(&seat->client);

	if (readable || exited)
		news = client_receive(&seat->client);
	if (news == CLIENT_WROTE) {
		take_answer(seat);
	} else if (news == CLIENT_GONE || exited) {
		/* It may have ended before we asked for what it owed. */
		if (seat->client_state.owed != NULL)
			seat->sent = seat->last_answer;
		replace_client(seat, "it has ended, or closed descriptor 3");
	} else if (seat->state == SEAT_WAITING) {
		check_timeout(seat, now);
	}
}

void
seat_step(struct seat *seat, bool readable, struct mono now)
{
	if (seat->client.job == NULL)
		return;
	if (seat->state == SEAT_IDLE || seat->state == SEAT_WAITING)
		watch_client(seat, readable, now);
	if (seat->state == SEAT_LEAVING &&
	    (client_has_ended(&seat->client) || now.ns >= seat->deadline.ns))
		stop_client(seat);
	if (seat->state == SEAT_STOPPING && client_has_ended(&seat->client))
		finish_stopping(seat);
}

int
seat_poll_fd(const struct seat *seat)
{
	if (seat->state == SEAT_IDLE || seat->state == SEAT_WAITING)
		return seat->client.answer_fd;
	return -1;
}

struct mono
seat_deadline(const struct seat *seat)
{
	if (seat->state == SEAT_IDLE)
		return MONO_NEVER;
	if (seat->state == SEAT_STOPPING)
		return job_deadline(seat->client.job);
	return seat->deadline;
}

/* A client that is slow to start does not hang; more would slow it further. */
bool
seat_is_hanging(const struct seat *seat, int64_t patience_ns)
{
	if (!seat->unrecorded || seat->starting)
		return false;
	return mono_now().ns - seat->sent.ns >= patience_ns;
}

bool
seat_is_slow_to_start(const struct seat *seat)
{
	if (seat->start_has_failed)
		return true;
	return seat->state == SEAT_WAITING && seat->starting &&
	    mono_now().ns - seat->starting_since.ns >= SLOW_START_NS;
}

/* A client may have ended, and so have done what it owed. */
void
seat_copy_open(const struct seat *seat, FILE *copy)
{
	struct request request = seat->request;
	struct mono sent = seat->sent;

	if (seat->client_state.owed != NULL) {
		request.function = seat->client_state.owed;
		sent = seat->last_answer;
	} else if (!seat->unrecorded || request.is_probe) {
		return;
	}
	recorder_copy_open(seat->recorder, copy, seat->name, sent, &request);
}

void
seat_dismiss(struct seat *seat, int64_t leave_ns)
{
	if (seat->state == SEAT_WAITING) {
		stop_client(seat);
	} else if (seat->state == SEAT_IDLE && seat->client.job != NULL) {
		client_close_input(&seat->client);
		seat->deadline = mono_after(leave_ns);
		seat->state = SEAT_LEAVING;
	}
}
