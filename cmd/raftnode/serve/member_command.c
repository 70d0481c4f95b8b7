/*
 * member_command: the command MEMBER, except for LIST.  The rules are in
 * consensus/.
 *
 * A change may take seconds, so it goes to the leader on a connection of its
 * own.  It has no time limit and no session.  It leaves only after the leader
 * has answered a question there, so that it does not wait in a link that is
 * cut, and happen when that is healed.
 */

#include <string.h>

#include "serve.h"
#include "lib/os/sock.h"

#define ERRANDS_MAX	16
#define KNOCK_MS	2000
#define NAMES_LEVEL	2

static const char *const verbs[CONSENSUS_VERBS] = { "ADD", "PROMOTE", "DEMOTE",
    "REMOVE", "TRANSFER" };

static struct errand {
	struct call call;	/* must be first */
	struct slot *slot;	/* NULL: free */
	struct buf request;	/* empty once it has left */
	struct mono until;
} errands[ERRANDS_MAX];

/*
 * A leader that loses its vote steps down, and could not say what became of
 * later entries.  So it first finishes the requests that it has taken; new ones
 * are held.
 */
static struct consensus_change resignation;	/* ticket NULL: none waits */
static struct mono resign_by;

/* With error NULL, the slot has its answer. */
static void
end(struct errand *e, const char *error)
{
	if (error != NULL)
		slot_error(e->slot, error);
	e->slot = NULL;
	call_end(&e->call);
	buf_release(&e->request);
}

static void
on_ended(struct call *c, const char *why)
{
	struct errand *e = (struct errand *)c;

	(void)why;
	end(e, e->request.len > 0 ? FORWARD_UNREACHABLE : FORWARD_UNKNOWN);
}

/* To the question any answer will do: an older node does not know it. */
static void
on_answer(struct call *c, const unsigned char *data, size_t len)
{
	struct errand *e = (struct errand *)c;

	if (e->request.len > 0) {
		call_send(c, &e->request);
		e->request.len = 0;
		e->until = mono_after(FORWARD_PATIENCE_NS);
	} else if (forward_not_leader(data, len)) {
		end(e, FORWARD_CHANGED);
	} else {
		slot_reply(e->slot, data, len);
		end(e, NULL);
	}
}

static void
pass_on(struct node *n, const struct request *q)
{
	/*
	 * A new connection takes two round trips, and one may take an election
	 * timeout.
	 */
	int64_t ms = 2 * n->o.election_ms > KNOCK_MS ? 2 * n->o.election_ms :
	    KNOCK_MS;
	uint64_t leader = consensus_get_leader(n->consensus);
	struct slot *s = slot_new(q->conn);
	struct errand *e = errands;

	if (forward_forbidden(n, s))
		return;
	while (e < errands + ERRANDS_MAX && e->slot != NULL)
		e++;
	if (leader == 0 || e == errands + ERRANDS_MAX) {
		slot_error(s, leader == 0 ? FORWARD_NO_LEADER :
		    "BUSY too many requests are waiting");
		return;
	}
	*e = (struct errand){ .call = { .answer = on_answer,
	    .ended = on_ended }, .slot = s, .until = mono_after(ms * 1000000) };
	forward_encode(q, &e->request);
	if (call_begin(&e->call, &n->peers, leader))
		call_ask(&e->call, "LEVEL", FSM_LEVEL, 0);
	else
		end(e, FORWARD_UNREACHABLE);
}

static void
resign(struct node *n)
{
	struct consensus_change change = resignation;

	if (change.ticket == NULL)
		return;
	resignation.ticket = NULL;
	if (consensus_is_serving(n->consensus))
		consensus_request_change(n->consensus, &change);
	else
		member_changed(n, change.ticket, FORWARD_CHANGED);
}

/*
 * The last leader still has some time to say how a change ended, above all a
 * transfer.
 */
void
member_turn(struct node *n)
{
	if (n->resigning != NULL && (!round_busy(n) || mono_passed(resign_by)))
		resign(n);
	for (struct errand *e = errands; e < errands + ERRANDS_MAX; e++) {
		if (e->slot == NULL)
			continue;
		if (e->request.len == 0 &&
		    e->call.to == consensus_get_leader(n->consensus))
			e->until = mono_after(FORWARD_PATIENCE_NS);
		if (n->closing || mono_passed(e->until))
			on_ended(&e->call, "timeout");
	}
}

void
member_changed(void *arg, void *ticket, const char *error)
{
	struct node *n = arg;

	if (ticket == n->resigning)
		n->resigning = NULL;
	if (error == NULL)
		slot_reply(ticket, "+OK\r\n", 5);
	else
		slot_error(ticket, error);
}

/*
 * MEMBER ADD n[=tcp:HOST:PORT] | PROMOTE n | DEMOTE n | REMOVE n | TRANSFER [n]
 */
static bool
parse(const struct request *q, struct consensus_change *change)
{
	char text[CLUSTER_ADDRESS_MAX + 16] = "";

	if (q->argc < 2 || q->argc > 3)
		return false;
	while (change->verb < CONSENSUS_VERBS &&
	    !resp_is(&q->argv[1], verbs[change->verb]))
		change->verb++;
	if (q->argc == 2)
		return change->verb == CONSENSUS_TRANSFER;
	if (q->argv[2].len >= sizeof(text))
		return false;
	memcpy(text, q->argv[2].data, q->argv[2].len);
	return cluster_parse_member(text, &change->id, change->address) == 0 &&
	    (change->address[0] == '\0' || change->verb == CONSENSUS_ADD);
}

/* An older node could neither call a name nor read its cluster file again. */
static bool
takes_names(const struct node *n)
{
	struct consensus_members m;
	struct fsm_info info;

	consensus_get_members(n->consensus, false, &m);
	for (size_t i = 0; i < m.cnt; i++)
		if (sock_tcp_named(m.list[i].address))
			return true;
	fsm_get_info(n->fsm, &info);
	return info.level >= NAMES_LEVEL;
}

void
member_command(const struct request *q)
{
	struct node *n = q->conn->node;
	struct consensus_change change = { .hung = node_hung(n),
	    .fresh =
	    mono_now().ns / 1000000 - n->hearing_ms < CONSENSUS_NEW_MS };

	resign(n);		/* changes keep their order */
	if (!parse(q, &change)) {
		conn_error(q->conn, "ERR MEMBER LIST, ADD n, PROMOTE n, "
		    "DEMOTE n, REMOVE n or TRANSFER [n]");
	} else if (change.verb == CONSENSUS_VERBS) {
		conn_error(q->conn, "ERR unknown subcommand of MEMBER");
	} else if (!consensus_is_leader(n->consensus)) {
		pass_on(n, q);
	} else if (!consensus_is_serving(n->consensus)) {
		conn_error(q->conn, CONSENSUS_TOO_NEW);
	} else if (sock_tcp_named(change.address) && !takes_names(n)) {
		conn_error(q->conn,
		    "ERR host names wait until every member has run release "
		    "0.2 or later; use an IP address");
	} else if (change.id == n->o.id && n->resigning == NULL &&
	    (change.verb == CONSENSUS_DEMOTE ||
	    change.verb == CONSENSUS_REMOVE)) {
		change.ticket = n->resigning = slot_new(q->conn);
		resignation = change;
		resign_by = mono_after(n->o.election_ms * 1000000);
	} else {
		change.ticket = slot_new(q->conn);
		consensus_request_change(n->consensus, &change);
	}
}
