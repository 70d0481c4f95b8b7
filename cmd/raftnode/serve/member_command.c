/*
 * member_command: the command MEMBER, except for LIST.  The rules are in
 * consensus/member_change.c.
 *
 * A change may take seconds, so a follower forwards it on a separate
 * connection, without a time limit or a session.  The follower probes the
 * leader first.  Otherwise the change could wait in a partitioned link, and
 * take effect when that heals.
 */

#include <string.h>

#include "serve.h"
#include "lib/os/sock.h"

#define REMOTE_CHANGES_MAX	16
#define PROBE_MS		2000
#define HOST_NAMES_LEVEL	2

static const char *const verbs[CONSENSUS_VERBS] = { "ADD", "PROMOTE", "DEMOTE",
    "REMOVE", "TRANSFER" };

static struct remote_change {
	/* Callbacks cast this member to its struct, so it must be first. */
	struct call call;
	struct slot *slot;	/* NULL marks an unused element. */
	struct buf request;	/* The buffer is emptied when it is sent. */
	struct mono until;
} remote_changes[REMOTE_CHANGES_MAX];

/*
 * A leader that loses its vote steps down, and could not report the outcome of
 * later entries.  So it first finishes the requests that it has taken; new ones
 * are held.  The ticket is NULL if no such change is pending.
 */
static struct consensus_change resignation;
static struct mono resign_by;

/* If error is NULL, the caller has already replied. */
static void
end_forwarded_change(struct remote_change *remote, const char *error)
{
	if (error != NULL)
		slot_reply_error(remote->slot, error);
	remote->slot = NULL;
	call_close(&remote->call);
	buf_release(&remote->request);
}

static void
fail_forwarded_change(struct call *call, const char *why)
{
	struct remote_change *remote = (struct remote_change *)call;

	(void)why;
	end_forwarded_change(remote,
	    remote->request.len > 0 ? FORWARD_UNREACHABLE : FORWARD_UNKNOWN);
}

/* Any answer to the probe will do, even an older node's error. */
static void
send_change_or_relay_reply(struct call *call, const unsigned char *data,
    size_t len)
{
	struct remote_change *remote = (struct remote_change *)call;

	if (remote->request.len > 0) {
		call_send(call, &remote->request);
		remote->request.len = 0;
		remote->until = mono_after(FORWARD_TIMEOUT_NS);
	} else if (forward_is_notleader_reply(data, len)) {
		end_forwarded_change(remote, FORWARD_CHANGED);
	} else {
		slot_reply(remote->slot, data, len);
		end_forwarded_change(remote, NULL);
	}
}

static void
forward_change(struct node *node, const struct request *request)
{
	/*
	 * A new connection takes two round trips, and one may take an election
	 * timeout.
	 */
	int64_t ms = 2 * node->options.election_ms > PROBE_MS ?
	    2 * node->options.election_ms : PROBE_MS;
	uint64_t leader = consensus_get_leader(node->consensus);
	struct slot *slot = slot_new(request->conn);
	struct remote_change *remote = remote_changes;

	if (forward_redirect_if_disabled(node, slot))
		return;
	while (remote < remote_changes + REMOTE_CHANGES_MAX &&
	    remote->slot != NULL)
		remote++;
	if (leader == 0 || remote == remote_changes + REMOTE_CHANGES_MAX) {
		slot_reply_error(slot, leader == 0 ? FORWARD_NO_LEADER :
		    "BUSY too many requests are waiting");
		return;
	}
	*remote = (struct remote_change){
	    .call = { .answer = send_change_or_relay_reply,
	    .ended = fail_forwarded_change }, .slot = slot,
	    .until = mono_after(ms * 1000000) };
	forward_encode(request, &remote->request);
	if (call_open(&remote->call, &node->peers, leader))
		call_send_query(&remote->call, "LEVEL", FSM_LEVEL, 0);
	else
		end_forwarded_change(remote, FORWARD_UNREACHABLE);
}

static void
start_pending_resignation(struct node *node)
{
	struct consensus_change change = resignation;

	if (change.ticket == NULL)
		return;
	resignation.ticket = NULL;
	if (consensus_is_serving(node->consensus))
		consensus_request_change(node->consensus, &change);
	else
		member_report_result(node, change.ticket, FORWARD_CHANGED);
}

/*
 * A former leader gets some time to report the result of a change or transfer.
 */
void
member_advance_changes(struct node *node)
{
	if (node->resigning != NULL &&
	    (!round_has_requests(node) || mono_passed(resign_by)))
		start_pending_resignation(node);
	for (struct remote_change *remote = remote_changes;
	    remote < remote_changes + REMOTE_CHANGES_MAX; remote++) {
		if (remote->slot == NULL)
			continue;
		if (remote->request.len == 0 &&
		    remote->call.to == consensus_get_leader(node->consensus))
			remote->until = mono_after(FORWARD_TIMEOUT_NS);
		if (node->closing || mono_passed(remote->until))
			fail_forwarded_change(&remote->call, "timeout");
	}
}

void
member_report_result(void *arg, void *ticket, const char *error)
{
	struct node *node = arg;

	if (ticket == node->resigning)
		node->resigning = NULL;
	if (error == NULL)
		slot_reply(ticket, "+OK\r\n", 5);
	else
		slot_reply_error(ticket, error);
}

/*
 * MEMBER ADD n[=tcp:HOST:PORT] | PROMOTE n | DEMOTE n | REMOVE n | TRANSFER [n]
 */
static bool
parse_change(const struct request *request, struct consensus_change *change)
{
	char text[CLUSTER_ADDRESS_MAX + 16] = "";

	if (request->argc < 2 || request->argc > 3)
		return false;
	while (change->verb < CONSENSUS_VERBS &&
	    !resp_is(&request->argv[1], verbs[change->verb]))
		change->verb++;
	if (request->argc == 2)
		return change->verb == CONSENSUS_TRANSFER;
	if (request->argv[2].len >= sizeof(text))
		return false;
	memcpy(text, request->argv[2].data, request->argv[2].len);
	return cluster_parse_member(text, &change->id, change->address) == 0 &&
	    (change->address[0] == '\0' || change->verb == CONSENSUS_ADD);
}

/*
 * An older node can neither resolve a host name nor parse it in its cluster
 * file.
 */
static bool
supports_host_names(const struct node *node)
{
	struct consensus_members members;
	struct fsm_info info;

	consensus_get_members(node->consensus, false, &members);
	for (size_t i = 0; i < members.cnt; i++)
		if (sock_tcp_has_host_name(members.list[i].address))
			return true;
	fsm_get_info(node->fsm, &info);
	return info.level >= HOST_NAMES_LEVEL;
}

void
member_run_command(const struct request *request)
{
	struct node *node = request->conn->node;
	struct consensus_change change = { .hung = node_was_stalled(node),
	    .fresh = mono_now().ns / 1000000 - node->listening_since_ms <
	    CONSENSUS_NEW_MS };

	/* An earlier change must start first. */
	start_pending_resignation(node);
	if (!parse_change(request, &change)) {
		conn_reply_error(request->conn,
		    "ERR MEMBER LIST, ADD n, PROMOTE n, DEMOTE n, REMOVE n or "
		    "TRANSFER [n]");
	} else if (change.verb == CONSENSUS_VERBS) {
		conn_reply_error(request->conn,
		    "ERR unknown subcommand of MEMBER");
	} else if (!consensus_is_leader(node->consensus)) {
		forward_change(node, request);
	} else if (!consensus_is_serving(node->consensus)) {
		conn_reply_error(request->conn, CONSENSUS_TOO_NEW);
	} else if (sock_tcp_has_host_name(change.address) &&
	    !supports_host_names(node)) {
		conn_reply_error(request->conn,
		    "ERR host names wait until every member has run release "
		    "0.2 or later; use an IP address");
	} else if (change.id == node->options.id && node->resigning == NULL &&
	    (change.verb == CONSENSUS_DEMOTE ||
	    change.verb == CONSENSUS_REMOVE)) {
		change.ticket = node->resigning = slot_new(request->conn);
		resignation = change;
		resign_by = mono_after(node->options.election_ms * 1000000);
	} else {
		change.ticket = slot_new(request->conn);
		consensus_request_change(node->consensus, &change);
	}
}
