/*
 * forward: requests that only the leader can answer.  Another node passes them
 * on over its uplink, each as "FWD CONSISTENCY CLIENT SEQ COMMAND..."; answers
 * come back in order, and the receiver never passes them on again.  Only a
 * script, which may wait for many commits, gets its answer out of order; see
 * slot_detach().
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
#define BYTES_MAX	(UINT64_C(16) << 20)	/* held, and again unwritten */
#define COPIES_MAX	(UINT64_C(64) << 20)	/* sent and unanswered */
#define RETRY_MS	10
#define RETRY_NS	(RETRY_MS * INT64_C(1000000))
#define SLOW_ANSWER_NS	INT64_C(1000000000)
#define HOLD_ELECTIONS	4		/* timeouts: enough for a split vote */
/*
 * A client that uses REQ tries again by itself, perhaps at a node that is
 * better off.
 */
#define HOLD_REQ_NS	INT64_C(100000000)
#define DELAY_NS	INT64_C(30000000000)	/* for slow disks, in all */
#define DELAY_STEP_NS	INT64_C(100000000)	/* between two offers */

struct forward {
	STAILQ_ENTRY(forward) entry;
	struct slot *slot;
	const struct command *command;
	uint64_t ticket;	/* of a script */
	int64_t until_ns;	/* it is held no longer */
	int64_t delay_until_ns;	/* it is delayed no longer */
	int64_t sent_ns;
	struct buf request;
};

struct forwards {
	STAILQ_HEAD(forward_list, forward) list;
	size_t cnt, bytes;
};

struct forwarder {
	struct call uplink;	/* must be first */
	struct forwards returned, sent, held;	/* in the order of arrival */
	struct forwards running;	/* scripts whose result comes later */
	struct forwards delayed;	/* writes that wait for slow disks */
	int64_t offer_ns;	/* they are offered again then */
	uint64_t due_ticket;	/* the next answer is its result; or 0 */
	int64_t called_ns;	/* the uplink was begun */
	int64_t retry_ns;	/* its node is not tried again before this */
	int64_t moved_ns;	/* a long request has made progress */
	size_t undelivered;	/* bytes of the uplink, at the last look */
	int64_t unsettled_ns;	/* since when leadership moves; or 0 */
	bool stalled;		/* the last turn found no way to a leader */
	uv_timer_t timer;
};

static void
push(struct forwards *l, struct forward *f)
{
	STAILQ_INSERT_TAIL(&l->list, f, entry);
	l->cnt++;
	l->bytes += f->request.len;
}

static struct forward *
pop(struct forwards *l)
{
	struct forward *f = STAILQ_FIRST(&l->list);

	STAILQ_REMOVE_HEAD(&l->list, entry);
	l->cnt--;
	l->bytes -= f->request.len;
	return f;
}

static void
move(struct forwards *to, struct forwards *from)
{
	while (from->cnt > 0)
		push(to, pop(from));
}

/* With error NULL, the slot is no longer ours. */
static void
end(struct forward *f, const char *error)
{
	if (error != NULL)
		slot_error(f->slot, error);
	buf_release(&f->request);
	free(f);
}

static void
refuse_all(struct forwards *l, const char *error)
{
	while (l->cnt > 0)
		end(pop(l), error);
}

/* --- slow disks ---------------------------------------------------------- */

/*
 * No later request of its client may overtake a delayed write.  So the client
 * is not read meanwhile, and the write is refused if one has been read already.
 */
static bool
can_delay(const struct forwarder *fw, const struct forward *f, int64_t now)
{
	const struct slot *s = f->slot;

	return s->conn != NULL && !s->conn->peer &&
	    STAILQ_NEXT(s, entry) == NULL && now < f->delay_until_ns &&
	    fw->delayed.bytes <= BYTES_MAX;
}

static void
delay_or_refuse(struct forwarder *fw, struct forward *f)
{
	int64_t now = mono_now().ns;

	if (!can_delay(fw, f, now)) {
		end(f, ADMIT_LATER);
		return;
	}
	if (fw->delayed.cnt == 0)
		fw->offer_ns = now + DELAY_STEP_NS;
	f->slot->conn->delayed = f->slot;
	push(&fw->delayed, f);
}

/*
 * A client that has given up may have written again, and that must not be
 * undone: neither by this write, nor by those that were sent behind it.  A
 * client that has only half-closed looks the same, and still reads the refusal.
 */
static void
offer_or_refuse(struct forwarder *fw, struct forward *f)
{
	struct conn *c = f->slot->conn;

	if (c != NULL && !stream_input_ended(c->stream)) {
		push(&fw->held, f);
		return;
	}
	if (c != NULL)
		c->gave_up = true;
	end(f, ADMIT_LATER);
}

/* Only the leader knows when the disks are ready; other nodes have to try. */
static void
offer_delayed(const struct node *n)
{
	struct forwarder *fw = n->forwarder;

	if (fw->delayed.cnt == 0)
		return;
	if (mono_now().ns < fw->offer_ns &&
	    (!consensus_is_leader(n->consensus) ||
	    consensus_disks_lag(n->consensus)))
		return;
	while (fw->delayed.cnt > 0)
		offer_or_refuse(fw, pop(&fw->delayed));
}

/* --- the uplink ---------------------------------------------------------- */

/* The returned requests go before those that have not been sent yet. */
static void
hold_returned(struct forwarder *fw)
{
	move(&fw->returned, &fw->held);
	move(&fw->held, &fw->returned);
	fw->retry_ns = mono_now().ns + RETRY_NS;
	fw->stalled = true;
}

/*
 * What is known to be undone is held again, unless a later write may be done.
 */
static void
on_ended(struct call *c, const char *why)
{
	struct forwarder *fw = (struct forwarder *)c;

	log_debug("forward_closed to=n%" PRIu64 " why=\"%s\" unanswered=%zu",
	    c->to, why, fw->sent.cnt);
	move(&fw->sent, &fw->running);
	fw->due_ticket = 0;
	while (!STAILQ_EMPTY(&fw->sent.list)) {
		struct forward *f = pop(&fw->sent);

		if (f->slot->write) {
			refuse_all(&fw->returned,
			    "CLUSTERDOWN the leader went away");
			end(f, FORWARD_UNKNOWN);
		} else {
			push(&fw->returned, f);
		}
	}
	hold_returned(fw);
}

static void
hang_up(struct forwarder *fw, const char *why)
{
	call_end(&fw->uplink);
	on_ended(&fw->uplink, why);
}

bool
forward_not_leader(const unsigned char *answer, size_t len)
{
	return len > 11 && memcmp(answer, "-NOTLEADER ", 11) == 0;
}

/* Is this the line that precedes the result of a script? */
static bool
read_due_ticket(struct forwarder *fw, const unsigned char *data, size_t len)
{
	size_t head = strlen(SLOT_RESULT);

	if (len <= head + 2 || memcmp(data, SLOT_RESULT, head) != 0)
		return false;
	return resp_parse_number(&(struct resp_arg){ data + head,
	    len - head - 2 }, UINT64_MAX, &fw->due_ticket);
}

static void
finish_script(struct forwarder *fw, const unsigned char *result, size_t len)
{
	struct forward *f = STAILQ_FIRST(&fw->running.list);

	while (f != NULL && f->ticket != fw->due_ticket)
		f = STAILQ_NEXT(f, entry);
	fw->due_ticket = 0;
	if (f == NULL) {
		hang_up(fw, "protocol");
		return;
	}
	STAILQ_REMOVE(&fw->running.list, f, forward, entry);
	fw->running.cnt--;
	slot_reply(f->slot, result, len);
	end(f, NULL);
}

static void
on_answer(struct call *c, const unsigned char *data, size_t len)
{
	struct forwarder *fw = (struct forwarder *)c;
	struct forward *f;

	if (fw->due_ticket != 0) {
		finish_script(fw, data, len);
		return;
	}
	if (read_due_ticket(fw, data, len))
		return;
	if (fw->sent.cnt == 0) {
		hang_up(fw, "protocol");
		return;
	}
	f = pop(&fw->sent);
	if (forward_not_leader(data, len)) {
		push(&fw->returned, f);
		return;
	}
	/* This request has overtaken the returned ones. */
	refuse_all(&fw->returned, FORWARD_CHANGED);
	if (resp_is(&(struct resp_arg){ data, len }, SLOT_LATER)) {
		buf_release(&f->request);
		push(&fw->running, f);
		return;
	}
	if (resp_is(&(struct resp_arg){ data, len }, "-" ADMIT_LATER "\r\n")) {
		delay_or_refuse(fw, f);
		return;
	}
	slot_reply(f->slot, data, len);
	end(f, NULL);
}

/*
 * The uplink stays open as long as requests may be sent to its node, even if
 * that has returned some: a leader that is stopping exits when it is closed.
 * A new key is taken into use before the old one is withdrawn under a write.
 */
static void
check_idle_uplink(struct forwarder *fw, uint64_t leader, int64_t now)
{
	if (fw->uplink.to != leader)
		hang_up(fw, "leader_changed");
	else if (fw->returned.cnt > 0)
		hold_returned(fw);
	else if (!stream_connected(fw->uplink.stream) &&
	    fw->called_ns < now - FORWARD_PATIENCE_NS)
		hang_up(fw, "timeout");
	else if (stream_outdated(fw->uplink.stream))
		hang_up(fw, "new_key");
}

/*
 * On a narrow link, a long request needs time to reach the leader, and again to
 * come back as an entry.  The delivery of later requests is no progress.
 */
static bool
makes_progress(const struct node *n, const struct forward *oldest)
{
	struct forwarder *fw = n->forwarder;
	size_t later_bytes = fw->sent.bytes - oldest->request.len;
	size_t before = fw->undelivered;

	fw->undelivered = stream_undelivered(fw->uplink.stream);
	if (fw->undelivered < before && fw->undelivered > later_bytes)
		return true;
	return consensus_receives_entries(n->consensus, fw->uplink.to);
}

static bool
is_overdue(const struct node *n, const struct forward *oldest, int64_t now)
{
	struct forwarder *fw = n->forwarder;
	int64_t silent_ns = now - MAX(oldest->sent_ns, fw->uplink.heard_ns);

	/* A quick answer costs no system call. */
	if (silent_ns > SLOW_ANSWER_NS && makes_progress(n, oldest))
		fw->moved_ns = now;
	return MIN(silent_ns, now - fw->moved_ns) > FORWARD_PATIENCE_NS;
}

/*
 * A leader that has stepped down still answers; one that has failed is silent.
 */
static void
check_uplink(const struct node *n, uint64_t leader, int64_t now)
{
	struct forwarder *fw = n->forwarder;
	const struct forward *oldest = STAILQ_FIRST(&fw->running.list);

	if (oldest == NULL)
		oldest = STAILQ_FIRST(&fw->sent.list);
	if (oldest == NULL)
		check_idle_uplink(fw, leader, now);
	else if (fw->uplink.to != leader &&
	    now - fw->uplink.heard_ns >= n->o.election_ms * 1000000 &&
	    consensus_silence_ms(n->consensus, fw->uplink.to) >=
	    n->o.election_ms)
		hang_up(fw, "leader_changed");
	else if (is_overdue(n, oldest, now))
		hang_up(fw, "timeout");
}

/* False: there is no way to that node now. */
static bool
send_held(struct node *n, uint64_t leader, int64_t now)
{
	struct forwarder *fw = n->forwarder;
	struct buf out = { 0 };

	if (fw->uplink.to == leader && now < fw->retry_ns)
		return false;
	if (fw->uplink.stream == NULL) {
		fw->uplink.to = leader;
		fw->called_ns = now;
		fw->retry_ns = now;
		if (!call_begin(&fw->uplink, &n->peers, leader))
			fw->retry_ns += RETRY_NS;
	}
	if (fw->uplink.stream == NULL || fw->uplink.to != leader ||
	    fw->returned.cnt > 0)
		return false;
	if (!stream_connected(fw->uplink.stream) ||
	    stream_outdated(fw->uplink.stream) ||
	    stream_unsent(fw->uplink.stream) > BYTES_MAX ||
	    fw->sent.bytes > COPIES_MAX)
		return true;
	while (fw->held.cnt > 0) {
		struct forward *f = pop(&fw->held);

		node_must(buf_put(&out, f->request.data, f->request.len));
		f->sent_ns = now;
		push(&fw->sent, f);
	}
	call_send(&fw->uplink, &out);
	buf_release(&out);
	return true;
}

/* --- this node leads ----------------------------------------------------- */

static void
take(struct node *n, const struct request *q)
{
	if ((q->command->flags & RUNS_SCRIPT) != 0)
		job_add(n, q);
	else
		admit(n, q);
}

/* False: the last leader has not answered the earlier requests yet. */
static bool
take_held(struct node *n)
{
	static struct resp_request r;
	struct forwarder *fw = n->forwarder;

	while (fw->uplink.stream == NULL && fw->held.cnt > 0 &&
	    !n->entry_full) {
		struct forward *f = pop(&fw->held);
		struct request q = { .slot = f->slot, .argv = r.argv + 4 };

		if (resp_read(f->request.data, f->request.len, f->request.len,
		    &r) != 1 ||
		    !resp_parse_number(&r.argv[3], UINT64_MAX, &q.seq))
			node_die(EX_SOFTWARE, "internal error: cannot parse a "
			    "request that was waiting for a leader");
		q.argc = r.argc - 4;
		q.client = r.argv[2].data;
		q.client_len = r.argv[2].len;
		q.command = f->command;
		if (admit_later(n, &q)) {
			delay_or_refuse(fw, f);
			continue;
		}
		take(n, &q);
		end(f, NULL);
	}
	return fw->uplink.stream == NULL;
}

/* --- holding ------------------------------------------------------------- */

static int64_t
hold_ns(const struct node *n)
{
	int64_t ns = HOLD_ELECTIONS * n->o.election_ms * 1000000;

	return ns < FORWARD_PATIENCE_NS ? ns : FORWARD_PATIENCE_NS;
}

/*
 * The node that takes requests, or 0.  A transfer that drags on stops no reads.
 */
static uint64_t
destination(const struct node *n)
{
	struct forwarder *fw = n->forwarder;
	uint64_t leader = consensus_get_leader(n->consensus);
	bool yields = n->resigning != NULL ||
	    consensus_is_transferring(n->consensus);

	if (leader != 0 && (leader != n->o.id || !yields)) {
		fw->unsettled_ns = 0;
		return leader;
	}
	if (fw->unsettled_ns == 0)
		fw->unsettled_ns = mono_now().ns;
	return mono_now().ns - fw->unsettled_ns < hold_ns(n) / 2 ? 0 : leader;
}

bool
forward_forbidden(const struct node *n, struct slot *s)
{
	uint64_t leader;
	char path[600], text[640];

	if (s->conn == NULL || !(s->conn->peer || s->conn->no_forward) ||
	    (leader = consensus_get_leader(n->consensus)) == n->o.id)
		return false;
	if (s->conn->peer || leader == 0) {
		slot_error(s,
		    s->conn->peer ? "NOTLEADER this node does not lead" :
		    FORWARD_NO_LEADER);
		return true;
	}
	(void)snprintf(path, sizeof(path), "%s/n%" PRIu64 "/client", n->o.dir,
	    leader);
	if (access(path, F_OK) == 0)
		(void)snprintf(text, sizeof(text), "MOVED 0 unix:%s", path);
	else /* on another machine, where this node does not know its address */
		(void)snprintf(text, sizeof(text), "MOVED 0 n%" PRIu64, leader);
	slot_error(s, text);
	return true;
}

/* Answer the held requests that cannot go on. */
static void
sift(const struct node *n, uint64_t leader, int64_t now)
{
	struct forwarder *fw = n->forwarder;

	for (size_t cnt = fw->held.cnt; cnt > 0; cnt--) {
		struct forward *f = pop(&fw->held);

		if (forward_forbidden(n, f->slot))
			end(f, NULL);
		else if (fw->stalled &&
		    (now >= f->until_ns || f->slot->conn == NULL))
			end(f,
			    leader == 0 ? FORWARD_NO_LEADER :
			    FORWARD_UNREACHABLE);
		else
			push(&fw->held, f);
	}
}

static void
on_timer(uv_timer_t *t)
{
	(void)t;		/* a turn follows */
}

void
forward_turn(struct node *n)
{
	struct forwarder *fw = n->forwarder;
	uint64_t leader = destination(n);
	int64_t now;

	offer_delayed(n);
	if (fw->uplink.stream == NULL && fw->held.cnt + fw->delayed.cnt == 0)
		return;
	now = mono_now().ns;
	if (fw->uplink.stream != NULL)
		check_uplink(n, leader, now);
	fw->stalled = fw->stalled || leader == 0;
	sift(n, leader, now);
	fw->stalled = fw->held.cnt > 0 && (leader == 0 ||
	    !(leader == n->o.id ? take_held(n) : send_held(n, leader, now)));
	if (fw->held.cnt + fw->delayed.cnt > 0)
		(void)uv_timer_start(&fw->timer, on_timer, RETRY_MS, 0);
}

void
forward_encode(const struct request *q, struct buf *b)
{
	static const char *const words[] = { "linear", "leader", "stale" };
	const char *word = words[q->consistency];
	char seq[24];

	(void)snprintf(seq, sizeof(seq), "%" PRIu64, q->seq);
	reply_array(b, q->argc + 4);
	reply_text(b, "FWD");
	reply_text(b, word);
	reply_bytes(b, q->client, q->client_len);
	reply_text(b, seq);
	for (size_t i = 0; i < q->argc; i++)
		reply_bytes(b, q->argv[i].data, q->argv[i].len);
}

/* A node that has been without a leader for the whole time refuses at once. */
static struct forward *
copy_request(const struct node *n, const struct request *q)
{
	const struct forwarder *fw = n->forwarder;
	struct forward *f = node_alloc(sizeof(*f));
	int64_t now = mono_now().ns;

	f->slot = q->slot;
	f->command = q->command;
	f->ticket = q->seq;
	f->until_ns = (fw->unsettled_ns != 0 ? fw->unsettled_ns : now) +
	    hold_ns(n);
	if (q->client_len > 0 && f->until_ns > now + HOLD_REQ_NS)
		f->until_ns = now + HOLD_REQ_NS;
	f->delay_until_ns = now + (q->client_len > 0 ? HOLD_REQ_NS : DELAY_NS);
	forward_encode(q, &f->request);
	return f;
}

static void
hold(const struct node *n, const struct request *q)
{
	struct forwarder *fw = n->forwarder;

	fw->stalled = fw->stalled && fw->held.cnt > 0;
	push(&fw->held, copy_request(n, q));
}

/* Nodes of release 0.1 refuse messages, and so entries, of 256 MiB. */
static bool
too_big(const struct request *q)
{
	uint64_t len = 0;
	size_t i;

	for (i = 0; i < q->argc; i++)
		len += q->argv[i].len;
	return len > NODE_REQUEST_MAX;
}

void
forward_request(const struct request *q)
{
	struct node *n = q->conn->node;
	struct forwarder *fw = n->forwarder;
	bool write = request_writes(q);
	size_t waiting = fw->returned.cnt + fw->sent.cnt + fw->held.cnt;
	struct request mine = *q;

	if (mine.slot == NULL)
		mine.slot = slot_new(q->conn);
	mine.slot->write = write;
	if (write && too_big(q))
		slot_error(mine.slot, "TOOBIG a request has at most 32 MiB");
	else if (write && q->conn->gave_up)
		slot_error(mine.slot, ADMIT_LATER);
	else if (waiting == 0 && admit_later(n, q))
		delay_or_refuse(fw, copy_request(n, &mine));
	else if (destination(n) == n->o.id && waiting == 0)
		take(n, &mine);
	else if (waiting >= WAITING_MAX || fw->held.bytes > BYTES_MAX)
		slot_error(mine.slot, "BUSY too many requests are waiting");
	else
		hold(n, &mine);
}

void
forward_for(struct conn *c, const struct resp_arg *argv, size_t argc,
    slot_fn *answered)
{
	struct request q = { .conn = c, .slot = slot_new(c), .argv = argv,
	    .argc = argc, .client = (const unsigned char *)"" };

	q.slot->answered = answered;
	q.command = command_find(argv);
	forward_request(&q);
}

void
forward_explain(struct slot *s, struct resp_arg *reply)
{
	static const char unknown[] = "-ERR unknown command";

	(void)s;
	if (reply->len > strlen(unknown) &&
	    memcmp(reply->data, unknown, strlen(unknown)) == 0)
		*reply = resp_word("-" ADMIT_TOO_OLD("2", "0.2.0") "\r\n");
}

bool
forward_holds(const struct node *n)
{
	return n->forwarder->held.cnt > 0;
}

void
forward_init(struct node *n)
{
	struct forwarder *fw = node_alloc(sizeof(*fw));

	STAILQ_INIT(&fw->returned.list);
	STAILQ_INIT(&fw->sent.list);
	STAILQ_INIT(&fw->held.list);
	STAILQ_INIT(&fw->running.list);
	STAILQ_INIT(&fw->delayed.list);
	fw->uplink.urgent = true;
	fw->uplink.answer = on_answer;
	fw->uplink.ended = on_ended;
	(void)uv_timer_init(n->loop, &fw->timer);
	n->forwarder = fw;
}

void
forward_close(struct node *n)
{
	struct forwarder *fw = n->forwarder;

	hang_up(fw, "closing");
	move(&fw->held, &fw->delayed);
	refuse_all(&fw->held, "CLUSTERDOWN this node is stopping");
}
