/*
 * forward: route requests to the leader.  A follower passes them on over its
 * connection to the leader, the uplink, each as "FWD CONSISTENCY CLIENT SEQ
 * COMMAND..."; answers come back in order, and the receiver never passes them
 * on again.  Only a script, which may wait for many commits, gets its answer
 * out of order; see slot_defer_reply().
 *
 * While leadership moves, requests are held.  So are those that the last leader
 * returns undone.  They keep their order: none leaves for the next leader until
 * the last one has answered all, or is given up.  Only a write that was sent
 * and not answered is perhaps done.
 *
 * While the disks are late with the next file of the log, a write is delayed on
 * the node of its client, and offered to the leader again.  So it holds up no
 * request of other clients, neither in a round nor on an uplink.  It is offered
 * only as long as its client waits for it.
 */

#include <sys/param.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "serve.h"

#define WAITING_MAX	8192		/* unanswered requests */
/* This limits held, delayed and unsent bytes, each separately. */
#define BYTES_MAX	(UINT64_C(16) << 20)
/* This limits the copies of requests that are sent but unanswered. */
#define COPIES_MAX	(UINT64_C(64) << 20)
#define RETRY_MS	10
#define RETRY_NS	(RETRY_MS * INT64_C(1000000))
#define SLOW_ANSWER_NS	INT64_C(1000000000)
/* Hold requests for this many election timeouts, to outlast a split vote. */
#define HOLD_ELECTIONS	4
/*
 * A client that uses REQ tries again by itself, perhaps at a node that is
 * better off.
 */
#define HOLD_REQ_NS	INT64_C(100000000)
/* A write waits at most this long for slow disks. */
#define DELAY_NS	INT64_C(30000000000)
/* The pause between two attempts of such a write. */
#define DELAY_STEP_NS	INT64_C(100000000)

struct forward {
	STAILQ_ENTRY(forward) entry;
	struct slot *slot;
	const struct command *command;
	uint64_t ticket;	/* The ticket pairs a script with its result. */
	int64_t until_ns;	/* The deadline for finding a leader. */
	int64_t delay_until_ns;	/* The deadline for slow disks. */
	int64_t sent_ns;
	struct buf request;
};

struct forward_queue {
	STAILQ_HEAD(forward_list, forward) list;
	size_t cnt, bytes;
};

struct forwarder {
	/* Callbacks cast this member to its struct, so it must be first. */
	struct call uplink;
	/*
	 * Requests that the leader has returned undone, that await its reply,
	 * and that are not sent yet.  Together they are in order of arrival.
	 */
	struct forward_queue returned, sent, held;
	struct forward_queue running;	/* scripts whose result comes later */
	struct forward_queue delayed;	/* writes that wait for slow disks */
	int64_t offer_ns;	/* When to retry the delayed writes. */
	uint64_t due_ticket;	/* The script whose result comes next, or 0. */
	int64_t opened_ns;	/* When the uplink was opened. */
	/* The earliest time to try the same leader again. */
	int64_t retry_ns;
	int64_t progress_ns;	/* When a long request last made progress. */
	size_t undelivered;	/* The uplink's backlog at the last check. */
	int64_t unsettled_ns;	/* When the change of leader began, or 0. */
	bool stalled;		/* the last turn found no way to a leader */
	uv_timer_t timer;
};

static void
push_request(struct forward_queue *queue, struct forward *pending)
{
	STAILQ_INSERT_TAIL(&queue->list, pending, entry);
	queue->cnt++;
	queue->bytes += pending->request.len;
}

static struct forward *
pop_request(struct forward_queue *queue)
{
	struct forward *pending = STAILQ_FIRST(&queue->list);

	STAILQ_REMOVE_HEAD(&queue->list, entry);
	queue->cnt--;
	queue->bytes -= pending->request.len;
	return pending;
}

static void
move_requests(struct forward_queue *to, struct forward_queue *from)
{
	while (from->cnt > 0)
		push_request(to, pop_request(from));
}

/*
 * Free the request.  Without an error, its slot must be answered or passed on.
 */
static void
finish_request(struct forward *pending, const char *error)
{
	if (error != NULL)
		slot_reply_error(pending->slot, error);
	buf_release(&pending->request);
	free(pending);
}

static void
refuse_all(struct forward_queue *queue, const char *error)
{
	while (queue->cnt > 0)
		finish_request(pop_request(queue), error);
}

/* --- slow disks ---------------------------------------------------------- */

/*
 * No later request of its client may overtake a delayed write.  So the client
 * is not read meanwhile, and the write is refused if one has been read already.
 */
static bool
can_wait_for_disks(const struct forwarder *fw, const struct forward *pending,
    int64_t now)
{
	const struct slot *slot = pending->slot;

	return slot->conn != NULL && !slot->conn->peer &&
	    STAILQ_NEXT(slot, entry) == NULL && now < pending->delay_until_ns &&
	    fw->delayed.bytes <= BYTES_MAX;
}

static void
delay_or_refuse(struct forwarder *fw, struct forward *pending)
{
	int64_t now = mono_now().ns;

	if (!can_wait_for_disks(fw, pending, now)) {
		finish_request(pending, ADMIT_LATER);
		return;
	}
	if (fw->delayed.cnt == 0)
		fw->offer_ns = now + DELAY_STEP_NS;
	pending->slot->conn->delayed = pending->slot;
	push_request(&fw->delayed, pending);
}

/*
 * A client that has given up may have written again, and that must not be
 * undone: neither by this write, nor by those that were sent after it.  A
 * client that has only half-closed looks the same, and still reads the refusal.
 */
static void
requeue_unless_client_left(struct forwarder *fw, struct forward *pending)
{
	struct conn *conn = pending->slot->conn;

	if (conn != NULL && !stream_input_ended(conn->stream)) {
		push_request(&fw->held, pending);
		return;
	}
	if (conn != NULL)
		conn->gave_up = true;
	finish_request(pending, ADMIT_LATER);
}

/* Only the leader knows when the disks are ready; other nodes have to try. */
static void
retry_delayed_writes(const struct node *node)
{
	struct forwarder *fw = node->forwarder;

	if (fw->delayed.cnt == 0)
		return;
	if (mono_now().ns < fw->offer_ns &&
	    (!consensus_is_leader(node->consensus) ||
	    consensus_are_disks_slow(node->consensus)))
		return;
	while (fw->delayed.cnt > 0)
		requeue_unless_client_left(fw, pop_request(&fw->delayed));
}

/* --- the uplink ---------------------------------------------------------- */

/* The returned requests go before those that have not been sent yet. */
static void
requeue_returned_requests(struct forwarder *fw)
{
	move_requests(&fw->returned, &fw->held);
	move_requests(&fw->held, &fw->returned);
	fw->retry_ns = mono_now().ns + RETRY_NS;
	fw->stalled = true;
}

/*
 * A write that was sent has an unknown outcome.  Other requests are held for a
 * retry, unless that would reorder them with such a write.
 */
static void
on_uplink_ended(struct call *call, const char *why)
{
	struct forwarder *fw = (struct forwarder *)call;

	log_debug("forward_closed to=n%" PRIu64 " why=\"%s\" unanswered=%zu",
	    call->to, why, fw->sent.cnt);
	move_requests(&fw->sent, &fw->running);
	fw->due_ticket = 0;
	while (!STAILQ_EMPTY(&fw->sent.list)) {
		struct forward *pending = pop_request(&fw->sent);

		if (pending->slot->write) {
			refuse_all(&fw->returned,
			    "CLUSTERDOWN the leader went away");
			finish_request(pending, FORWARD_UNKNOWN);
		} else {
			push_request(&fw->returned, pending);
		}
	}
	requeue_returned_requests(fw);
}

static void
close_uplink(struct forwarder *fw, const char *why)
{
	call_close(&fw->uplink);
	on_uplink_ended(&fw->uplink, why);
}

bool
forward_is_notleader_reply(const unsigned char *answer, size_t len)
{
	return len > 11 && memcmp(answer, "-NOTLEADER ", 11) == 0;
}

/* Is this the line that precedes the result of a script? */
static bool
parse_script_result_header(struct forwarder *fw, const unsigned char *data,
    size_t len)
{
	size_t head = strlen(SLOT_RESULT);

	if (len <= head + 2 || memcmp(data, SLOT_RESULT, head) != 0)
		return false;
	return resp_parse_number(&(struct resp_arg){ data + head,
	    len - head - 2 }, UINT64_MAX, &fw->due_ticket);
}

static void
deliver_script_result(struct forwarder *fw, const unsigned char *result,
    size_t len)
{
	struct forward *pending = STAILQ_FIRST(&fw->running.list);

	while (pending != NULL && pending->ticket != fw->due_ticket)
		pending = STAILQ_NEXT(pending, entry);
	fw->due_ticket = 0;
	if (pending == NULL) {
		close_uplink(fw, "protocol");
		return;
	}
	STAILQ_REMOVE(&fw->running.list, pending, forward, entry);
	fw->running.cnt--;
	slot_reply(pending->slot, result, len);
	finish_request(pending, NULL);
}

static void
on_leader_reply(struct call *call, const unsigned char *data, size_t len)
{
	struct forwarder *fw = (struct forwarder *)call;
	struct forward *pending;

	if (fw->due_ticket != 0) {
		deliver_script_result(fw, data, len);
		return;
	}
	if (parse_script_result_header(fw, data, len))
		return;
	if (fw->sent.cnt == 0) {
		close_uplink(fw, "protocol");
		return;
	}
	pending = pop_request(&fw->sent);
	if (forward_is_notleader_reply(data, len)) {
		push_request(&fw->returned, pending);
		return;
	}
	/* This request has overtaken the returned ones. */
	refuse_all(&fw->returned, FORWARD_CHANGED);
	if (resp_is(&(struct resp_arg){ data, len }, SLOT_LATER)) {
		buf_release(&pending->request);
		push_request(&fw->running, pending);
		return;
	}
	if (resp_is(&(struct resp_arg){ data, len }, "-" ADMIT_LATER "\r\n")) {
		delay_or_refuse(fw, pending);
		return;
	}
	slot_reply(pending->slot, data, len);
	finish_request(pending, NULL);
}

/*
 * The uplink stays open as long as requests may be sent to its node, even if
 * that has returned some: a leader that is stopping exits when it is closed.
 * An idle uplink reconnects with a new key, so that withdrawing the old key
 * interrupts no write.
 */
static void
maintain_idle_uplink(struct forwarder *fw, uint64_t leader, int64_t now)
{
	if (fw->uplink.to != leader)
		close_uplink(fw, "leader_changed");
	else if (fw->returned.cnt > 0)
		requeue_returned_requests(fw);
	else if (!stream_is_connected(fw->uplink.stream) &&
	    fw->opened_ns < now - FORWARD_TIMEOUT_NS)
		close_uplink(fw, "timeout");
	else if (stream_has_old_key(fw->uplink.stream))
		close_uplink(fw, "new_key");
}

/*
 * On a narrow link, a long request needs time to reach the leader, and again to
 * come back as an entry.  The delivery of later requests is no progress.
 */
static bool
is_request_still_in_transit(const struct node *node,
    const struct forward *oldest)
{
	struct forwarder *fw = node->forwarder;
	size_t later_bytes = fw->sent.bytes - oldest->request.len;
	size_t before = fw->undelivered;

	fw->undelivered = stream_count_undelivered(fw->uplink.stream);
	if (fw->undelivered < before && fw->undelivered > later_bytes)
		return true;
	return consensus_is_append_arriving(node->consensus, fw->uplink.to);
}

static bool
is_overdue(const struct node *node, const struct forward *oldest, int64_t now)
{
	struct forwarder *fw = node->forwarder;
	int64_t silent_ns = now - MAX(oldest->sent_ns, fw->uplink.received_ns);

	/* A quick answer costs no system call. */
	if (silent_ns > SLOW_ANSWER_NS &&
	    is_request_still_in_transit(node, oldest))
		fw->progress_ns = now;
	return MIN(silent_ns, now - fw->progress_ns) > FORWARD_TIMEOUT_NS;
}

/*
 * A leader that has stepped down still answers; one that has failed is silent.
 */
static void
close_uplink_if_stale(const struct node *node, uint64_t leader, int64_t now)
{
	struct forwarder *fw = node->forwarder;
	const struct forward *oldest = STAILQ_FIRST(&fw->running.list);

	if (oldest == NULL)
		oldest = STAILQ_FIRST(&fw->sent.list);
	if (oldest == NULL)
		maintain_idle_uplink(fw, leader, now);
	else if (fw->uplink.to != leader &&
	    now - fw->uplink.received_ns >=
	    node->options.election_ms * 1000000 &&
	    consensus_silence_ms(node->consensus, fw->uplink.to) >=
	    node->options.election_ms)
		close_uplink(fw, "leader_changed");
	else if (is_overdue(node, oldest, now))
		close_uplink(fw, "timeout");
}

/*
 * Send the held requests if the uplink is ready.  Return false if the leader
 * cannot be reached now.
 */
static bool
send_held(struct node *node, uint64_t leader, int64_t now)
{
	struct forwarder *fw = node->forwarder;
	struct buf out = { 0 };

	if (fw->uplink.to == leader && now < fw->retry_ns)
		return false;
	if (fw->uplink.stream == NULL) {
		fw->uplink.to = leader;
		fw->opened_ns = now;
		fw->retry_ns = now;
		if (!call_open(&fw->uplink, &node->peers, leader))
			fw->retry_ns += RETRY_NS;
	}
	if (fw->uplink.stream == NULL || fw->uplink.to != leader ||
	    fw->returned.cnt > 0)
		return false;
	if (!stream_is_connected(fw->uplink.stream) ||
	    stream_has_old_key(fw->uplink.stream) ||
	    stream_count_unsent(fw->uplink.stream) > BYTES_MAX ||
	    fw->sent.bytes > COPIES_MAX)
		return true;
	while (fw->held.cnt > 0) {
		struct forward *pending = pop_request(&fw->held);

		node_check_alloc(
		    buf_put(&out, pending->request.data, pending->request.len));
		pending->sent_ns = now;
		push_request(&fw->sent, pending);
	}
	call_send(&fw->uplink, &out);
	buf_release(&out);
	return true;
}

/* --- this node leads ----------------------------------------------------- */

static void
run_as_leader(struct node *node, const struct request *request)
{
	if ((request->command->flags & RUNS_SCRIPT) != 0)
		script_txn_add(node, request);
	else
		admit_request(node, request);
}

/*
 * Run the held requests on this node.  Return false if the previous leader
 * still owes replies to earlier requests.
 */
static bool
run_held_as_leader(struct node *node)
{
	static struct resp_request request;
	struct forwarder *fw = node->forwarder;

	while (fw->uplink.stream == NULL && fw->held.cnt > 0 &&
	    !node->entry_full) {
		struct forward *pending = pop_request(&fw->held);
		struct request q = { .slot = pending->slot,
		    .argv = request.argv + 4 };

		if (resp_parse_request(pending->request.data,
		    pending->request.len,
		    pending->request.len, &request) != 1 ||
		    !resp_parse_number(&request.argv[3], UINT64_MAX, &q.seq))
			node_die(EX_SOFTWARE, "internal error: cannot parse a "
			    "request that was waiting for a leader");
		q.argc = request.argc - 4;
		q.client = request.argv[2].data;
		q.client_len = request.argv[2].len;
		q.command = pending->command;
		if (admit_must_wait_for_disks(node, &q)) {
			delay_or_refuse(fw, pending);
			continue;
		}
		run_as_leader(node, &q);
		finish_request(pending, NULL);
	}
	return fw->uplink.stream == NULL;
}

/* --- holding ------------------------------------------------------------- */

static int64_t
get_leader_wait_ns(const struct node *node)
{
	int64_t ns = HOLD_ELECTIONS * node->options.election_ms * 1000000;

	return ns < FORWARD_TIMEOUT_NS ? ns : FORWARD_TIMEOUT_NS;
}

/*
 * Return the node that should get requests, or 0 to hold them.  If a transfer
 * takes long, the old leader gets them again, so that reads continue.
 */
static uint64_t
choose_destination(const struct node *node)
{
	struct forwarder *fw = node->forwarder;
	uint64_t leader = consensus_get_leader(node->consensus);
	bool is_handing_over = node->resigning != NULL ||
	    consensus_is_transferring(node->consensus);

	if (leader != 0 && (leader != node->options.id || !is_handing_over)) {
		fw->unsettled_ns = 0;
		return leader;
	}
	if (fw->unsettled_ns == 0)
		fw->unsettled_ns = mono_now().ns;
	return mono_now().ns - fw->unsettled_ns < get_leader_wait_ns(node) / 2 ?
	    0 : leader;
}

bool
forward_redirect_if_disabled(const struct node *node, struct slot *slot)
{
	uint64_t leader;
	char path[600], text[640];

	if (slot->conn == NULL ||
	    !(slot->conn->peer || slot->conn->no_forward) ||
	    (leader = consensus_get_leader(node->consensus)) ==
	    node->options.id)
		return false;
	if (slot->conn->peer || leader == 0) {
		slot_reply_error(slot,
		    slot->conn->peer ? "NOTLEADER this node does not lead" :
		    FORWARD_NO_LEADER);
		return true;
	}
	(void)snprintf(path, sizeof(path), "%s/n%" PRIu64 "/client",
	    node->options.dir, leader);
	if (access(path, F_OK) == 0)
		(void)snprintf(text, sizeof(text), "MOVED 0 unix:%s", path);
	else	/* The leader's client address is unknown. */
		(void)snprintf(text, sizeof(text), "MOVED 0 n%" PRIu64, leader);
	slot_reply_error(slot, text);
	return true;
}

/* Refuse held requests that may not be forwarded, or have waited too long. */
static void
refuse_unroutable_requests(const struct node *node, uint64_t leader,
    int64_t now)
{
	struct forwarder *fw = node->forwarder;

	for (size_t cnt = fw->held.cnt; cnt > 0; cnt--) {
		struct forward *pending = pop_request(&fw->held);

		if (forward_redirect_if_disabled(node, pending->slot))
			finish_request(pending, NULL);
		else if (fw->stalled &&
		    (now >= pending->until_ns || pending->slot->conn == NULL))
			finish_request(pending,
			    leader == 0 ? FORWARD_NO_LEADER :
			    FORWARD_UNREACHABLE);
		else
			push_request(&fw->held, pending);
	}
}

static void
wake_event_loop(uv_timer_t *t)
{
	(void)t;		/* The timer only wakes the event loop. */
}

void
forward_advance(struct node *node)
{
	struct forwarder *fw = node->forwarder;
	uint64_t leader = choose_destination(node);
	int64_t now;

	retry_delayed_writes(node);
	if (fw->uplink.stream == NULL && fw->held.cnt + fw->delayed.cnt == 0)
		return;
	now = mono_now().ns;
	if (fw->uplink.stream != NULL)
		close_uplink_if_stale(node, leader, now);
	fw->stalled = fw->stalled || leader == 0;
	refuse_unroutable_requests(node, leader, now);
	fw->stalled = fw->held.cnt > 0 &&
	    (leader == 0 ||
	    !(leader == node->options.id ? run_held_as_leader(node) :
	    send_held(node, leader, now)));
	if (fw->held.cnt + fw->delayed.cnt > 0)
		(void)uv_timer_start(&fw->timer, wake_event_loop, RETRY_MS, 0);
}

void
forward_encode(const struct request *request, struct buf *buf)
{
	static const char *const words[] = { "linear", "leader", "stale" };
	const char *word = words[request->consistency];
	char seq[24];

	(void)snprintf(seq, sizeof(seq), "%" PRIu64, request->seq);
	reply_array(buf, request->argc + 4);
	reply_text(buf, "FWD");
	reply_text(buf, word);
	reply_bytes(buf, request->client, request->client_len);
	reply_text(buf, seq);
	for (size_t i = 0; i < request->argc; i++)
		reply_bytes(buf, request->argv[i].data, request->argv[i].len);
}

/*
 * The deadline counts from the loss of the leader, so a node that has long been
 * without one refuses at once.
 */
static struct forward *
copy_request(const struct node *node, const struct request *request)
{
	const struct forwarder *fw = node->forwarder;
	struct forward *pending = node_alloc(sizeof(*pending));
	int64_t now = mono_now().ns;

	pending->slot = request->slot;
	pending->command = request->command;
	pending->ticket = request->seq;
	pending->until_ns = (fw->unsettled_ns != 0 ? fw->unsettled_ns : now) +
	    get_leader_wait_ns(node);
	if (request->client_len > 0 && pending->until_ns > now + HOLD_REQ_NS)
		pending->until_ns = now + HOLD_REQ_NS;
	pending->delay_until_ns = now +
	    (request->client_len > 0 ? HOLD_REQ_NS : DELAY_NS);
	forward_encode(request, &pending->request);
	return pending;
}

static void
hold_request(const struct node *node, const struct request *request)
{
	struct forwarder *fw = node->forwarder;

	fw->stalled = fw->stalled && fw->held.cnt > 0;
	push_request(&fw->held, copy_request(node, request));
}

/* Nodes of release 0.1 refuse messages, and so entries, of 256 MiB. */
static bool
is_too_big(const struct request *request)
{
	uint64_t len = 0;
	size_t i;

	for (i = 0; i < request->argc; i++)
		len += request->argv[i].len;
	return len > NODE_REQUEST_MAX;
}

void
forward_request(const struct request *request)
{
	struct node *node = request->conn->node;
	struct forwarder *fw = node->forwarder;
	bool write = request_writes(request);
	size_t waiting = fw->returned.cnt + fw->sent.cnt + fw->held.cnt;
	struct request copy = *request;

	if (copy.slot == NULL)
		copy.slot = slot_new(request->conn);
	copy.slot->write = write;
	if (write && is_too_big(request))
		slot_reply_error(copy.slot,
		    "TOOBIG a request has at most 32 MiB");
	else if (write && request->conn->gave_up)
		slot_reply_error(copy.slot, ADMIT_LATER);
	else if (waiting == 0 && admit_must_wait_for_disks(node, request))
		delay_or_refuse(fw, copy_request(node, &copy));
	else if (choose_destination(node) == node->options.id && waiting == 0)
		run_as_leader(node, &copy);
	else if (waiting >= WAITING_MAX || fw->held.bytes > BYTES_MAX)
		slot_reply_error(copy.slot,
		    "BUSY too many requests are waiting");
	else
		hold_request(node, &copy);
}

void
forward_other_command(struct conn *conn, const struct resp_arg *argv,
    size_t argc, slot_fn *answered)
{
	struct request request = { .conn = conn, .slot = slot_new(conn),
	    .argv = argv, .argc = argc, .client = (const unsigned char *)"" };

	request.slot->answered = answered;
	request.command = command_find(argv);
	forward_request(&request);
}

void
forward_advise_upgrade(struct slot *slot, struct resp_arg *reply)
{
	static const char unknown[] = "-ERR unknown command";

	(void)slot;
	if (reply->len > strlen(unknown) &&
	    memcmp(reply->data, unknown, strlen(unknown)) == 0)
		*reply = resp_str_arg("-" ADMIT_TOO_OLD("2", "0.2.0") "\r\n");
}

bool
forward_has_held_requests(const struct node *node)
{
	return node->forwarder->held.cnt > 0;
}

void
forward_init(struct node *node)
{
	struct forwarder *fw = node_alloc(sizeof(*fw));

	STAILQ_INIT(&fw->returned.list);
	STAILQ_INIT(&fw->sent.list);
	STAILQ_INIT(&fw->held.list);
	STAILQ_INIT(&fw->running.list);
	STAILQ_INIT(&fw->delayed.list);
	fw->uplink.urgent = true;
	fw->uplink.answer = on_leader_reply;
	fw->uplink.ended = on_uplink_ended;
	(void)uv_timer_init(node->loop, &fw->timer);
	node->forwarder = fw;
}

void
forward_close(struct node *node)
{
	struct forwarder *fw = node->forwarder;

	close_uplink(fw, "closing");
	move_requests(&fw->held, &fw->delayed);
	refuse_all(&fw->held, "CLUSTERDOWN this node is stopping");
}
