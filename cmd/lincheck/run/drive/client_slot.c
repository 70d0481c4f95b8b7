/*
 * client_slot: follow one operation from its request to its recorded outcome.
 *
 * A correct store must never be blamed for what happened to a client.  So an
 * operation begins before the request is sent and ends after the answer has
 * arrived, and only the client itself can say that an operation failed.
 */

#include "client_slot.h"

#include <sys/param.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"

/* A new client has at least this long to read its first request. */
#define START_NS	(10 * NUM_NS_PER_S)
#define SLOW_START_NS	(2 * NUM_NS_PER_S)
#define RESTART_MIN_NS	(50 * NUM_NS_PER_MS)
#define RESTART_MAX_NS	NUM_NS_PER_S

/*
 * Start a client.  It usually gets a new process name in the history, because
 * it need not see what its predecessor wrote.
 */
static int
start_client(struct client_slot *slot)
{
	if (!slot->client_state.keeps_name)
		slot->starts_cnt++;
	(void)snprintf(slot->name, sizeof(slot->name), "%s.%u.%u", slot->node,
	    slot->number, slot->starts_cnt);
	slot->starting = true;
	if (!slot->start_has_failed)
		slot->starting_since = mono_now();
	slot->start_has_failed = false;
	slot->start_deadline = mono_after(MAX(START_NS, slot->timeout_ns));
	return client_start(&slot->client, fileno(slot->recorder->log));
}

static void
reset_answer_deadline(struct client_slot *slot)
{
	if (slot->request.is_probe)
		slot->deadline = mono_after(slot->probe_timeout_ns);
	else
		slot->deadline = mono_after(slot->timeout_ns);
}

int
slot_send(struct client_slot *slot, const struct request *request)
{
	if (slot->client.job == NULL) {
		int status = start_client(slot);

		if (status != EX_OK)
			return status;
	}
	slot->state = SLOT_WAITING;
	slot->request = *request;
	slot->unrecorded = true;
	slot->sent = mono_now();
	reset_answer_deadline(slot);
	client_send(&slot->client, request);
	return EX_OK;
}

static void
record_outcome(struct client_slot *slot, const struct answer *answer)
{
	size_t node = slot->client_state.node;

	if (slot->request.is_probe) {
		tally_add_probe(slot->tally, node, slot->sent, answer->outcome);
	} else {
		recorder_add(slot->recorder, slot->name, slot->sent,
		    &slot->request, answer);
		tally_add(slot->tally, node, slot->sent, answer->outcome,
		    slot->request.is_write);
	}
	if (answer->outcome == OP_OK)
		workload_observe_success(slot->workload, &slot->client_state,
		    &slot->request, answer->result);
	else if (answer->outcome == OP_FAIL)
		workload_observe_failure(slot->workload, &slot->client_state,
		    &slot->request);
	slot->unrecorded = false;
	slot->last_outcome = answer->outcome;
}

static const char *
parse_received(struct client_slot *slot, struct answer *answer)
{
	struct buf *received = &slot->client.received;

	if (received->len > ANSWER_MAX)
		return "the answer is longer than 30M";
	return answer_parse((char *)received->data, received->len,
	    &slot->request, answer);
}

/* --- replacing a client -------------------------------------------------- */

static void
stop_client(struct client_slot *slot)
{
	client_stop(&slot->client);
	slot->state = SLOT_STOPPING;
}

/* The delay grows, so that clients of a dead node do not use up the machine. */
static void
stop_client_for_restart(struct client_slot *slot, const char *reason)
{
	recorder_log_restart(slot->recorder, slot->name, reason,
	    &slot->client.received);
	slot->restart_delay_ns = MAX(2 * slot->restart_delay_ns,
	    RESTART_MIN_NS);
	slot->restart_delay_ns = MIN(slot->restart_delay_ns, RESTART_MAX_NS);
	slot->restart_at = mono_after(slot->restart_delay_ns);
	stop_client(slot);
}

/*
 * A client may answer a dequeue and acknowledge the item while it is being
 * stopped.  That item never comes again, so the late answer has to count.
 */
static bool
read_late_dequeue_answer(struct client_slot *slot, struct answer *answer)
{
	if (!slot->request.consumes ||
	    client_receive(&slot->client) != CLIENT_WROTE ||
	    parse_received(slot, answer) != NULL)
		return false;
	return answer->result[0] != '\0';
}

static void
clean_up_stopped_client(struct client_slot *slot)
{
	struct answer answer;

	/* The client's exit may have released the lock that it held. */
	if (slot->client_state.owed_function != NULL && !slot->unrecorded) {
		(void)workload_choose_op(slot->workload, &slot->client_state,
		    &slot->request);
		slot->unrecorded = true;
		slot->sent = slot->last_answer;
	}
	if (slot->unrecorded) {
		if (!read_late_dequeue_answer(slot, &answer))
			answer = (struct answer){ OP_INFO, "" };
		record_outcome(slot, &answer);
	}
	slot->client_state.owed_function = NULL;
	client_close(&slot->client);
	slot->state = SLOT_IDLE;
}

/* --- what a running client does ------------------------------------------ */

static void
record_answer_or_restart(struct client_slot *slot)
{
	struct answer answer;
	const char *problem;

	if (slot->state != SLOT_WAITING ||
	    !client_has_read_request(&slot->client)) {
		stop_client_for_restart(slot,
		    "it answered before reading a request");
		return;
	}
	problem = parse_received(slot, &answer);
	if (problem == NULL && answer.outcome == OP_INFO)
		problem = "it does not know the outcome";
	if (problem != NULL) {
		stop_client_for_restart(slot, problem);
		return;
	}
	record_outcome(slot, &answer);
	client_forget_received(&slot->client);
	slot->last_answer = mono_now();
	slot->starting = false;
	slot->restart_delay_ns = 0;
	slot->state = SLOT_IDLE;
}

/*
 * An interpreter needs time to start.  The operation cannot have begun while
 * its request is unread, so that time counts neither as latency nor for -T.
 */
static void
poll_client_startup(struct client_slot *slot, struct mono now)
{
	reset_answer_deadline(slot);
	if (client_has_read_request(&slot->client)) {
		slot->starting = false;
	} else if (now.ns >= slot->start_deadline.ns) {
		slot->start_has_failed = true;
		stop_client_for_restart(slot, "it did not read its request");
	} else {
		slot->sent = now;
	}
}

static void
restart_client_if_timed_out(struct client_slot *slot, struct mono now)
{
	if (slot->starting) {
		poll_client_startup(slot, now);
	} else if (now.ns >= slot->deadline.ns) {
		/* Reading a large set may simply take longer. */
		if (slot->request.is_final)
			slot->timeout_ns *= 2;
		else if (slot->request.is_probe)
			slot->probe_timeout_ns *= 2;
		stop_client_for_restart(slot,
		    "no answer on descriptor 3 within -T");
	}
}

static void
poll_client(struct client_slot *slot, bool readable, struct mono now)
{
	enum client_event event = CLIENT_SILENT;
	bool exited = client_has_ended(&slot->client);

	if (readable || exited)
		event = client_receive(&slot->client);
	if (event == CLIENT_WROTE) {
		record_answer_or_restart(slot);
	} else if (event == CLIENT_GONE || exited) {
		/*
		 * The exit may have released a lock before we asked for that.
		 */
		if (slot->client_state.owed_function != NULL)
			slot->sent = slot->last_answer;
		stop_client_for_restart(slot,
		    "it has ended, or closed descriptor 3");
	} else if (slot->state == SLOT_WAITING) {
		restart_client_if_timed_out(slot, now);
	}
}

void
slot_step(struct client_slot *slot, bool readable, struct mono now)
{
	if (slot->client.job == NULL)
		return;
	if (slot->state == SLOT_IDLE || slot->state == SLOT_WAITING)
		poll_client(slot, readable, now);
	if (slot->state == SLOT_LEAVING &&
	    (client_has_ended(&slot->client) || now.ns >= slot->deadline.ns))
		stop_client(slot);
	if (slot->state == SLOT_STOPPING && client_has_ended(&slot->client))
		clean_up_stopped_client(slot);
}

int
slot_poll_fd(const struct client_slot *slot)
{
	if (slot->state == SLOT_IDLE || slot->state == SLOT_WAITING)
		return slot->client.answer_fd;
	return -1;
}

struct mono
slot_deadline(const struct client_slot *slot)
{
	if (slot->state == SLOT_IDLE)
		return MONO_NEVER;
	if (slot->state == SLOT_STOPPING)
		return job_deadline(slot->client.job);
	return slot->deadline;
}

/* A starting client does not count, since spare ones would slow it further. */
bool
slot_is_hanging(const struct client_slot *slot, int64_t patience_ns)
{
	if (!slot->unrecorded || slot->starting)
		return false;
	return mono_now().ns - slot->sent.ns >= patience_ns;
}

bool
slot_is_slow_to_start(const struct client_slot *slot)
{
	if (slot->start_has_failed)
		return true;
	return slot->state == SLOT_WAITING && slot->starting &&
	    mono_now().ns - slot->starting_since.ns >= SLOW_START_NS;
}

/* A lock's holder may have exited, so its release counts as under way. */
void
slot_copy_pending_op(const struct client_slot *slot, FILE *copy)
{
	struct request request = slot->request;
	struct mono sent = slot->sent;

	if (slot->client_state.owed_function != NULL) {
		request.function = slot->client_state.owed_function;
		sent = slot->last_answer;
	} else if (!slot->unrecorded || request.is_probe) {
		return;
	}
	recorder_copy_pending_op(slot->recorder, copy, slot->name, sent,
	    &request);
}

void
slot_begin_shutdown(struct client_slot *slot, int64_t leave_ns)
{
	if (slot->state == SLOT_WAITING) {
		stop_client(slot);
	} else if (slot->state == SLOT_IDLE && slot->client.job != NULL) {
		client_close_input(&slot->client);
		slot->deadline = mono_after(leave_ns);
		slot->state = SLOT_LEAVING;
	}
}
