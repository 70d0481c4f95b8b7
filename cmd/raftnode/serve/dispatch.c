/*
 * dispatch: what a request asks for, and where it is answered: here, behind
 * the log, or by the leader.  Every request passes dispatch_request(), and so
 * does the command inside REQ or FWD.
 */

#include <string.h>

#include "serve.h"
#include "lib/base/exits.h"
#include "lib/service/log.h"

#define RELAY_MS_MAX	3600000
#define ANY		RESP_ARGS_MAX
/* raftctl takes this for the answer of a node that is too old. */
#define NOT_FOR_PEERS	"ERR not a forwarded request"

static bool
consistency(const struct resp_arg *arg, enum consistency *out)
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
command_read(struct node *n, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	if (resp_is(&argv[0], "MEMBER"))
		info_members(n, out);
	else
		node_must(fsm_read(n->fsm, argv, argc, node_clock(n), out));
}

static void
read_here(const struct request *q)
{
	struct slot *slot = q->slot;
	struct buf out = { 0 };

	if (slot == NULL)
		slot = slot_new(q->conn);
	command_read(q->conn->node, q->argv, q->argc, &out);
	slot_reply(slot, out.data, out.len);
	buf_release(&out);
}

/* Is all done that this client has asked for before? */
static bool
next_in_turn(const struct request *q)
{
	return STAILQ_EMPTY(&q->conn->slots);
}

/* Has the state all that there is, and nothing that is over? */
static bool
is_present(const struct node *n, const struct request *q)
{
	return consensus_is_serving(n->consensus) && next_in_turn(q) &&
	    fsm_get_next_expiry(n->fsm) > node_clock(n);
}

static void
route_read(const struct request *q)
{
	const struct node *n = q->conn->node;

	if (q->consistency == READ_STALE ||
	    (q->consistency == READ_LEADER && is_present(n, q)))
		read_here(q);
	else
		forward_request(q);
}

static void
on_setnx(struct slot *s, struct resp_arg *reply)
{
	(void)s;
	if (reply->data[0] != '-')
		*reply = resp_word(reply->data[0] == '+' ? ":1\r\n" : ":0\r\n");
}

/*
 * Sessions keep their answers outside the quota.  SETNX needs no level 2 as SET
 * NX.
 */
static void
route_write(const struct request *q)
{
	struct traits traits = command_get_traits(q->command, q->argv, q->argc);

	if (fsm_has_repeated_option(q->argv, q->argc))
		conn_error(q->conn, FSM_REPEATED_OPTION);
	else if (q->client_len > 0 && (traits.flags & RETURNS_VALUES) != 0)
		conn_error(q->conn,
		    "ERR REQ takes no write that answers with a value");
	else if (q->client_len == 0 && resp_is(q->argv, "SETNX"))
		forward_for(q->conn,
		    (struct resp_arg[]){ resp_word("SET"), q->argv[1],
		    q->argv[2], resp_word("NX") }, 4, on_setnx);
	else
		forward_request(q);
}

/* A library would take an error among the values for a value. */
static void
on_many_values(struct slot *s, struct resp_arg *reply)
{
	struct resp_arg rest = *reply, text;
	int64_t number;
	int type;

	forward_explain(s, reply);
	if (reply->data[0] == '-')
		return;
	do
		type = resp_take_element(&rest, &number, &text);
	while (type != 0 && type != '-');
	if (type == '-')
		*reply = resp_word("-TOOBIG the values of more than 1015 keys "
		    "have at most 16 MiB\r\n");
}

/* Nodes pass on few arguments, so a long MGET becomes a transaction of GETs. */
static void
read_many_keys(const struct request *q)
{
	struct resp_arg get[2] = { resp_word("GET") };
	struct fsm_txn_request packed;
	struct fsm_txn txn = { 0 };
	struct request whole = *q;

	for (size_t i = 1; i < q->argc; i++) {
		const char *error;

		get[1] = q->argv[i];
		error = fsm_txn_add(&txn, get, 2);
		if (error != NULL) {
			conn_error(q->conn, error);
			buf_release(&txn.body);
			return;
		}
	}
	fsm_txn_build_request(&txn, &packed);
	whole.command = command_find(packed.argv);
	whole.argv = packed.argv;
	whole.argc = packed.argc;
	whole.slot = slot_new(q->conn);
	whole.slot->answered = on_many_values;
	route_read(&whole);
	buf_release(&txn.body);
}

static void
route_long_request(const struct request *q)
{
	if (resp_is(q->argv, "MGET") && !q->conn->multi.open) {
		read_many_keys(q);
		return;
	}
	if (resp_is(q->argv, "WATCH"))
		q->conn->multi.unguarded = true;
	conn_error(q->conn, "TOOBIG too many arguments");
}

/* --- from a request to its handler --------------------------------------- */

static void
misused(const struct request *q)
{
	char text[128];

	(void)snprintf(text, sizeof(text),
	    "ERR wrong number of arguments for '%.*s' command",
	    (int)(q->argv[0].len < 32 ? q->argv[0].len : 32),
	    (const char *)q->argv[0].data);
	conn_error(q->conn, text);
}

static void
unknown(const struct request *q)
{
	char text[128];
	size_t i, len = q->argv[0].len < 64 ? q->argv[0].len : 64;

	(void)snprintf(text, sizeof(text), "ERR unknown command '%.*s'",
	    (int)len, (const char *)q->argv[0].data);
	for (i = 0; text[i] != '\0'; i++)
		if ((unsigned char)text[i] < ' ')
			text[i] = '?';
	conn_error(q->conn, text);
}

/* origin is the flag that says where the request has come from. */
static const struct command *
find_row(const struct request *q, unsigned int origin)
{
	const struct command *row = NULL;

	if (origin != FROM_PEER)
		row = command_search(state_commands, q->argv, q->argc, origin);
	if (row == NULL)
		row = command_search(node_commands, q->argv, q->argc, origin);
	if (row != NULL && (row->flags & SENTINEL_ONLY) != 0 &&
	    q->conn->node->o.master_name == NULL)
		return NULL;
	return row;
}

static void
dispatch_request(struct request *q, unsigned int origin)
{
	static struct rewritten_request room;
	const struct command *row = find_row(q, origin);
	struct conn *c = q->conn;

	row = command_rewrite(row, &q->argv, &q->argc, &room);
	q->command = row;
	if (!access_allows(c, row))
		return;
	if (!c->peer && q->argc > NODE_ARGS_MAX)
		route_long_request(q);
	else if (c->multi.open &&
	    (row == NULL || (row->flags & NOT_QUEUED) == 0))
		multi_queue(q);
	else if (origin == FROM_PEER && !command_accepts_argc(row, q->argc))
		conn_error(c, NOT_FOR_PEERS);
	else if (row == NULL)
		unknown(q);
	else if (!command_accepts_argc(row, q->argc))
		misused(q);
	else if (row->kind == COMMAND_READ)
		route_read(q);
	else if (row->kind == COMMAND_WRITE)
		route_write(q);
	else if (row->kind == COMMAND_WAIT)
		park_add(c->node, q);
	else
		row->serve(q);
}

void
command(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct request q = { .conn = c, .argv = argv, .argc = argc,
	    .consistency = c->consistency,
	    .client = (const unsigned char *)"" };

	if (c->multi.watching)
		q.consistency = READ_LINEAR;
	dispatch_request(&q, c->peer ? FROM_PEER : FROM_CLIENT);
}

/* --- commands about the connection and the node -------------------------- */

static void
answer_info(const struct request *q)
{
	struct buf b = { 0 };

	info_text(q->conn->node, &b);
	sentinel_info(q->conn->node, &b);
	conn_bulk(q->conn, b.data, b.len);
	buf_release(&b);
}

static void
set_consistency(const struct request *q)
{
	if (consistency(&q->argv[1], &q->conn->consistency))
		conn_text(q->conn, "+OK\r\n");
	else
		conn_error(q->conn, "ERR linear, leader or stale");
}

static void
take_snapshot(const struct request *q)
{
	if (q->argc > 1 && !resp_is(&q->argv[1], "WAIT"))
		conn_error(q->conn, "ERR SNAPSHOT [WAIT]");
	else
		compact_ask(q->conn->node, slot_new(q->conn), q->argc > 1);
}

/* NODE n ms command...  That node trusts this one to have checked the role. */
static void
ask_other_node(const struct request *q)
{
	const struct command *inner = command_search(node_commands,
	    q->argv + 3, q->argc - 3, FROM_CLIENT | FROM_PEER);
	struct buf b = { 0 };
	char name[16] = "";
	uint64_t id, ms;

	if (q->argv[1].len < sizeof(name))
		memcpy(name, q->argv[1].data, q->argv[1].len);
	if (inner == NULL || cluster_parse_id(name, &id) == -1 ||
	    !resp_parse_number(&q->argv[2], RELAY_MS_MAX, &ms)) {
		conn_error(q->conn, "ERR NODE n ms INFO or SNAPSHOT [WAIT]");
		return;
	}
	if (!access_allows(q->conn, inner))
		return;
	node_must(resp_command(&b, q->argv + 3, q->argc - 3));
	relay_add(q->conn->node, q->conn, id, ms, &b);
	buf_release(&b);
}

/* Make q the command that follows a client and a number at argv[at]. */
static bool
unwrap_request(struct request *q, size_t at)
{
	const struct resp_arg *client = &q->argv[at], *seq = &q->argv[at + 1];

	q->client = client->data;
	q->client_len = client->len;
	q->argv += at + 2;
	q->argc -= at + 2;
	return client->len <= FSM_CLIENT_MAX &&
	    resp_parse_number(seq, UINT64_MAX, &q->seq);
}

/* REQ client seq command... */
static void
run_in_session(const struct request *q)
{
	struct request inner = *q;

	if (unwrap_request(&inner, 1) && inner.client_len > 0)
		dispatch_request(&inner, IN_SESSION);
	else
		conn_error(q->conn, "ERR REQ client seq command...");
}

/* FWD consistency client seq command... */
static void
run_forwarded(const struct request *q)
{
	struct request inner = *q;

	if (!consistency(&q->argv[1], &inner.consistency) ||
	    !unwrap_request(&inner, 2)) {
		conn_error(q->conn, NOT_FOR_PEERS);
		return;
	}
	q->conn->uplink = true;
	dispatch_request(&inner, IN_FORWARD);
}

static void
answer_peer(const struct request *q)
{
	struct buf b = { 0 };

	if (peer_answer(&q->conn->node->peers, q->argv, q->argc, &b))
		conn_send(q->conn, &b);
	else
		conn_error(q->conn, NOT_FOR_PEERS);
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
	{ "SCRIPT", 2, ANY, ROLE_WRITE, FROM_CLIENT, .serve = eval_script },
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
	{ "POST", 1, ANY, ROLE_STRANGER, FROM_CLIENT, .serve = redis_http },
	{ "Host:", 1, ANY, ROLE_STRANGER, FROM_CLIENT, .serve = redis_http },
	{ "PING", 1, 2, ROLE_READ, FROM_CLIENT, .serve = redis_ping },
	{ "ECHO", 2, 2, ROLE_READ, FROM_CLIENT, .serve = redis_echo },
	{ "SELECT", 2, 2, ROLE_READ, FROM_CLIENT, .serve = redis_select },
	{ "COMMAND", 1, ANY, ROLE_READ, FROM_CLIENT, .serve = redis_command },
	{ "CLIENT", 2, ANY, ROLE_READ, FROM_CLIENT, .serve = redis_client },
	{ "CONFIG", 2, ANY, ROLE_READ, FROM_CLIENT, .serve = redis_config },
	{ "TIME", 1, 1, ROLE_READ, FROM_CLIENT, .serve = redis_time },
	{ "READCONSISTENCY", 2, 2, ROLE_READ, FROM_CLIENT,
	    .serve = set_consistency },
	{ "INFO", 1, 2, ROLE_READ, FROM_CLIENT | FROM_PEER,
	    .serve = answer_info },
	{ "SNAPSHOT", 1, 2, ROLE_ADMIN, FROM_CLIENT | FROM_PEER,
	    .serve = take_snapshot },
	{ "NODE", 4, 5, ROLE_READ, FROM_CLIENT, .serve = ask_other_node },
	{ "MEMBER", 2, 2, ROLE_READ, FROM_CLIENT | IN_SESSION | IN_FORWARD,
	    .subcommand = "LIST", .serve = route_read },
	{ "MEMBER", 1, ANY, ROLE_ADMIN, FROM_CLIENT | IN_SESSION | IN_FORWARD,
	    .serve = member_command },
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
