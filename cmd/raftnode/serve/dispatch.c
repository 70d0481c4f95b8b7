/*
 * dispatch: look up a request's command, check its access, and route it to a
 * local handler or to the leader.  Every request passes dispatch_request(), and
 * so does the command inside REQ or FWD.
 */

#include <string.h>

#include "serve.h"
#include "lib/base/exits.h"
#include "lib/service/log.h"

#define NODE_QUERY_MS_MAX	3600000
#define ANY			RESP_ARGS_MAX
/* raftctl takes this for the answer of a node that is too old. */
#define NOT_FOR_PEERS		"ERR not a forwarded request"

static bool
parse_consistency(const struct resp_arg *arg, enum consistency *out)
{
	if (resp_is(arg, "linear"))
		*out = READ_LINEAR;
	else if (resp_is(arg, "leader"))
		*out = READ_LEADER;
	else if (resp_is(arg, "stale"))
		*out = READ_STALE;
	else
		return false;
	return true;
}

/* --- commands about the state -------------------------------------------- */

void
dispatch_local_read(struct node *node, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	if (resp_is(&argv[0], "MEMBER"))
		info_format_members(node, out);
	else
		node_check_alloc(fsm_read(node->fsm, argv, argc,
		    node_read_clock(node), out));
}

static void
read_locally(const struct request *request)
{
	struct slot *slot = request->slot;
	struct buf out = { 0 };

	if (slot == NULL)
		slot = slot_new(request->conn);
	dispatch_local_read(request->conn->node, request->argv, request->argc,
	    &out);
	slot_reply(slot, out.data, out.len);
	buf_release(&out);
}

static bool
has_no_earlier_requests(const struct request *request)
{
	return STAILQ_EMPTY(&request->conn->slots);
}

/* The state must include this client's earlier writes, and no expired key. */
static bool
can_leader_read_now(const struct node *node, const struct request *request)
{
	return consensus_is_serving(node->consensus) &&
	    has_no_earlier_requests(request) &&
	    fsm_get_next_expiry(node->fsm) > node_read_clock(node);
}

static void
route_read(const struct request *request)
{
	const struct node *node = request->conn->node;

	if (request->consistency == READ_STALE ||
	    (request->consistency == READ_LEADER &&
	    can_leader_read_now(node, request)))
		read_locally(request);
	else
		forward_request(request);
}

static void
convert_setnx_reply(struct slot *slot, struct resp_arg *reply)
{
	(void)slot;
	if (reply->data[0] != '-')
		*reply = resp_str_arg(
		    reply->data[0] == '+' ? ":1\r\n" : ":0\r\n");
}

/*
 * A session may not store a value as its reply, because sessions are outside
 * the quota.  SETNX is sent as SET NX, which also works below level 2.
 */
static void
route_write(const struct request *request)
{
	struct traits traits = command_get_traits(request->command,
	    request->argv, request->argc);

	if (fsm_has_repeated_option(request->argv, request->argc))
		conn_reply_error(request->conn, FSM_REPEATED_OPTION);
	else if (request->client_len > 0 &&
	    (traits.flags & RETURNS_VALUES) != 0)
		conn_reply_error(request->conn,
		    "ERR REQ takes no write that answers with a value");
	else if (request->client_len == 0 && resp_is(request->argv, "SETNX"))
		forward_other_command(request->conn,
		    (struct resp_arg[]){ resp_str_arg("SET"), request->argv[1],
		    request->argv[2], resp_str_arg("NX") }, 4,
		    convert_setnx_reply);
	else
		forward_request(request);
}

/*
 * Fail the whole MGET, because a library would take a nested error for a value.
 */
static void
fail_mget_on_nested_error(struct slot *slot, struct resp_arg *reply)
{
	struct resp_arg rest = *reply, text;
	int64_t number;
	int type;

	forward_advise_upgrade(slot, reply);
	if (reply->data[0] == '-')
		return;
	do
		type = resp_take_element(&rest, &number, &text);
	while (type != 0 && type != '-');
	if (type == '-')
		*reply = resp_str_arg(
		    "-TOOBIG the values of more than 1015 keys "
		    "have at most 16 MiB\r\n");
}

/* Run an MGET that has too many arguments for FWD as a transaction of GETs. */
static void
run_mget_as_transaction(const struct request *request)
{
	struct resp_arg get[2] = { resp_str_arg("GET") };
	struct fsm_txn_request packed;
	struct fsm_txn txn = { 0 };
	struct request whole = *request;

	for (size_t i = 1; i < request->argc; i++) {
		const char *error;

		get[1] = request->argv[i];
		error = fsm_txn_add(&txn, get, 2);
		if (error != NULL) {
			conn_reply_error(request->conn, error);
			buf_release(&txn.body);
			return;
		}
	}
	fsm_txn_build_request(&txn, &packed);
	whole.command = command_find(packed.argv);
	whole.argv = packed.argv;
	whole.argc = packed.argc;
	whole.slot = slot_new(request->conn);
	whole.slot->answered = fail_mget_on_nested_error;
	route_read(&whole);
	buf_release(&txn.body);
}

static void
run_long_mget_or_refuse(const struct request *request)
{
	if (resp_is(request->argv, "MGET") && !request->conn->multi.open) {
		run_mget_as_transaction(request);
		return;
	}
	if (resp_is(request->argv, "WATCH"))
		request->conn->multi.watch_failed = true;
	conn_reply_error(request->conn, "TOOBIG too many arguments");
}

/* --- from a request to its handler --------------------------------------- */

static void
reply_wrong_argc(const struct request *request)
{
	char text[128];

	(void)snprintf(text, sizeof(text),
	    "ERR wrong number of arguments for '%.*s' command",
	    (int)(request->argv[0].len < 32 ? request->argv[0].len : 32),
	    (const char *)request->argv[0].data);
	conn_reply_error(request->conn, text);
}

static void
reply_unknown_command(const struct request *request)
{
	char text[128];
	size_t i, len = request->argv[0].len < 64 ? request->argv[0].len : 64;

	(void)snprintf(text, sizeof(text), "ERR unknown command '%.*s'",
	    (int)len, (const char *)request->argv[0].data);
	for (i = 0; text[i] != '\0'; i++)
		if ((unsigned char)text[i] < ' ')
			text[i] = '?';
	conn_reply_error(request->conn, text);
}

/* origin is the flag that says where the request has come from. */
static const struct command *
find_command(const struct request *request, unsigned int origin)
{
	const struct command *row = NULL;

	if (origin != FROM_PEER)
		row = command_search(state_commands, request->argv,
		    request->argc, origin);
	if (row == NULL)
		row = command_search(node_commands, request->argv,
		    request->argc, origin);
	if (row != NULL && (row->flags & SENTINEL_ONLY) != 0 &&
	    request->conn->node->options.master_name == NULL)
		return NULL;
	return row;
}

static void
dispatch_request(struct request *request, unsigned int origin)
{
	static struct rewritten_request rewritten;
	const struct command *row = find_command(request, origin);
	struct conn *conn = request->conn;

	row = command_rewrite(row, &request->argv, &request->argc, &rewritten);
	request->command = row;
	if (!access_allows(conn, row))
		return;
	if (!conn->peer && request->argc > NODE_ARGS_MAX)
		run_long_mget_or_refuse(request);
	else if (conn->multi.open &&
	    (row == NULL || (row->flags & NOT_QUEUED) == 0))
		multi_queue(request);
	else if (origin == FROM_PEER &&
	    !command_accepts_argc(row, request->argc))
		conn_reply_error(conn, NOT_FOR_PEERS);
	else if (row == NULL)
		reply_unknown_command(request);
	else if (!command_accepts_argc(row, request->argc))
		reply_wrong_argc(request);
	else if (row->kind == COMMAND_READ)
		route_read(request);
	else if (row->kind == COMMAND_WRITE)
		route_write(request);
	else if (row->kind == COMMAND_WAIT)
		blocked_add_request(conn->node, request);
	else
		row->serve(request);
}

void
dispatch_command(struct conn *conn, const struct resp_arg *argv, size_t argc)
{
	struct request request = { .conn = conn, .argv = argv, .argc = argc,
	    .consistency = conn->consistency,
	    .client = (const unsigned char *)"" };

	if (conn->multi.watching)
		request.consistency = READ_LINEAR;
	dispatch_request(&request, conn->peer ? FROM_PEER : FROM_CLIENT);
}

/* --- commands about the connection and the node -------------------------- */

static void
answer_info(const struct request *request)
{
	struct buf buf = { 0 };

	info_format_text(request->conn->node, &buf);
	sentinel_append_info(request->conn->node, &buf);
	conn_reply_bulk(request->conn, buf.data, buf.len);
	buf_release(&buf);
}

static void
set_consistency(const struct request *request)
{
	if (parse_consistency(&request->argv[1], &request->conn->consistency))
		conn_reply_raw(request->conn, "+OK\r\n");
	else
		conn_reply_error(request->conn, "ERR linear, leader or stale");
}

static void
take_snapshot(const struct request *request)
{
	if (request->argc > 1 && !resp_is(&request->argv[1], "WAIT"))
		conn_reply_error(request->conn, "ERR SNAPSHOT [WAIT]");
	else
		snapshot_command_run(request->conn->node,
		    slot_new(request->conn), request->argc > 1);
}

/* Run "NODE n ms command...".  The other node does not check the role again. */
static void
relay_command_to_node(const struct request *request)
{
	const struct command *inner = command_search(node_commands,
	    request->argv + 3, request->argc - 3, FROM_CLIENT | FROM_PEER);
	struct buf buf = { 0 };
	char name[16] = "";
	uint64_t id, ms;

	if (request->argv[1].len < sizeof(name))
		memcpy(name, request->argv[1].data, request->argv[1].len);
	if (inner == NULL || cluster_parse_id(name, &id) == -1 ||
	    !resp_parse_number(&request->argv[2], NODE_QUERY_MS_MAX, &ms)) {
		conn_reply_error(request->conn,
		    "ERR NODE n ms INFO or SNAPSHOT [WAIT]");
		return;
	}
	if (!access_allows(request->conn, inner))
		return;
	node_check_alloc(
	    resp_put_argv(&buf, request->argv + 3, request->argc - 3));
	node_query_start(request->conn->node, request->conn, id, ms, &buf);
	buf_release(&buf);
}

/*
 * Consume the client id and the sequence number at argv[at], leaving the inner
 * command.  Return false if they are invalid.
 */
static bool
take_session_prefix(struct request *request, size_t at)
{
	const struct resp_arg *client = &request->argv[at],
	    *seq = &request->argv[at + 1];

	request->client = client->data;
	request->client_len = client->len;
	request->argv += at + 2;
	request->argc -= at + 2;
	return client->len <= FSM_CLIENT_MAX &&
	    resp_parse_number(seq, UINT64_MAX, &request->seq);
}

/* REQ client seq command... */
static void
run_in_session(const struct request *request)
{
	struct request inner = *request;

	if (take_session_prefix(&inner, 1) && inner.client_len > 0)
		dispatch_request(&inner, IN_SESSION);
	else
		conn_reply_error(request->conn,
		    "ERR REQ client seq command...");
}

/* FWD consistency client seq command... */
static void
run_forwarded(const struct request *request)
{
	struct request inner = *request;

	if (!parse_consistency(&request->argv[1], &inner.consistency) ||
	    !take_session_prefix(&inner, 2)) {
		conn_reply_error(request->conn, NOT_FOR_PEERS);
		return;
	}
	request->conn->uplink = true;
	dispatch_request(&inner, IN_FORWARD);
}

static void
answer_peer(const struct request *request)
{
	struct buf buf = { 0 };

	if (peer_answer_question(&request->conn->node->peers, request->argv,
	    request->argc, &buf))
		conn_reply_buf(request->conn, &buf);
	else
		conn_reply_error(request->conn, NOT_FOR_PEERS);
}

/* The first row that matches counts, so a subcommand precedes its command. */
const struct command node_commands[] = {
	{ "REQ", 4, ANY, ROLE_READ, FROM_CLIENT, .serve = run_in_session },
	{ "FWD", 5, ANY, ROLE_ADMIN, FROM_PEER, .serve = run_forwarded },
	{ "CONFIRM", 3, 3, ROLE_ADMIN, FROM_PEER, .serve = answer_peer },
	{ "EVALSHA", 3, ANY, ROLE_WRITE, FROM_CLIENT | RUNS_SCRIPT,
	    .serve = eval_sha },
	{ "EVAL", 3, ANY, ROLE_WRITE, FROM_CLIENT | RUNS_SCRIPT,
	    .serve = eval_text },
	{ "EVAL", 3, ANY, ROLE_WRITE, IN_FORWARD | RUNS_SCRIPT,
	    .serve = forward_request },
	{ "SCRIPT", 2, ANY, ROLE_WRITE, FROM_CLIENT,
	    .serve = eval_manage_scripts },
	{ "MULTI", 1, 1, ROLE_READ, FROM_CLIENT | NOT_QUEUED,
	    .serve = multi_begin },
	{ "EXEC", 1, 1, ROLE_READ, FROM_CLIENT | NOT_QUEUED,
	    .serve = multi_exec },
	{ "DISCARD", 1, 1, ROLE_READ, FROM_CLIENT | NOT_QUEUED,
	    .serve = multi_discard },
	{ "WATCH", 2, ANY, ROLE_READ, FROM_CLIENT | NOT_QUEUED,
	    .serve = multi_watch },
	{ "UNWATCH", 1, 1, ROLE_READ, FROM_CLIENT, .serve = multi_discard },
	{ "HELLO", 1, ANY, ROLE_STRANGER, FROM_CLIENT, .serve = redis_hello },
	{ "AUTH", 2, 3, ROLE_STRANGER, FROM_CLIENT, .serve = redis_auth },
	{ "QUIT", 1, 1, ROLE_STRANGER, FROM_CLIENT | NOT_QUEUED,
	    .serve = redis_quit },
	{ "POST", 1, ANY, ROLE_STRANGER, FROM_CLIENT,
	    .serve = redis_refuse_http },
	{ "Host:", 1, ANY, ROLE_STRANGER, FROM_CLIENT,
	    .serve = redis_refuse_http },
	{ "PING", 1, 2, ROLE_READ, FROM_CLIENT, .serve = redis_ping },
	{ "ECHO", 2, 2, ROLE_READ, FROM_CLIENT, .serve = redis_echo },
	{ "SELECT", 2, 2, ROLE_READ, FROM_CLIENT, .serve = redis_select },
	{ "COMMAND", 1, ANY, ROLE_READ, FROM_CLIENT,
	    .serve = redis_reply_no_command_docs },
	{ "CLIENT", 2, ANY, ROLE_READ, FROM_CLIENT, .serve = redis_client },
	{ "CONFIG", 2, ANY, ROLE_READ, FROM_CLIENT, .serve = redis_config },
	{ "TIME", 1, 1, ROLE_READ, FROM_CLIENT, .serve = redis_time },
	{ "READCONSISTENCY", 2, 2, ROLE_READ, FROM_CLIENT,
	    .serve = set_consistency },
	{ "INFO", 1, 2, ROLE_READ, FROM_CLIENT | FROM_PEER,
	    .serve = answer_info },
	{ "SNAPSHOT", 1, 2, ROLE_ADMIN, FROM_CLIENT | FROM_PEER,
	    .serve = take_snapshot },
	{ "NODE", 4, 5, ROLE_READ, FROM_CLIENT,
	    .serve = relay_command_to_node },
	{ "MEMBER", 2, 2, ROLE_READ, FROM_CLIENT | IN_SESSION | IN_FORWARD,
	    .subcommand = "LIST", .serve = route_read },
	{ "MEMBER", 1, ANY, ROLE_ADMIN, FROM_CLIENT | IN_SESSION | IN_FORWARD,
	    .serve = member_run_command },
	{ "SENTINEL", 2, 3, ROLE_READ, FROM_CLIENT | SENTINEL_ONLY,
	    .serve = sentinel_command },
	{ "ROLE", 1, 1, ROLE_READ, FROM_CLIENT | SENTINEL_ONLY,
	    .serve = sentinel_role },
	{ "SUBSCRIBE", 2, ANY, ROLE_READ, FROM_CLIENT | SENTINEL_ONLY,
	    .serve = sentinel_subscribe },
	{ "PSUBSCRIBE", 2, ANY, ROLE_READ, FROM_CLIENT | SENTINEL_ONLY,
	    .serve = sentinel_subscribe },
	{ "LEVEL", 3, 3, ROLE_ADMIN, FROM_PEER, .serve = answer_peer },
	{ "DIGEST", 3, 3, ROLE_ADMIN, FROM_PEER, .serve = answer_peer },
	{ "STATE", 3, 3, ROLE_ADMIN, FROM_PEER, .serve = answer_peer },
	{ "ROOM", 3, 3, ROLE_ADMIN, FROM_PEER, .serve = answer_peer },
	{ "ADDRESS", 2, 2, ROLE_ADMIN, FROM_PEER, .serve = answer_peer },
	{ .name = NULL }
};
