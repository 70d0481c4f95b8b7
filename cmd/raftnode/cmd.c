/*
 * cmd: what a request asks for, and where it is answered: here, behind
 * the log, or by the leader.
 */

#include <string.h>
#include <strings.h>

#include "lib/exits.h"
#include "lib/log.h"
#include "lib/num.h"
#include "raftnode.h"

#define RELAY_MS_MAX	3600000

static bool
word(const struct resp_arg *arg, const char *text)
{
	return strlen(text) == arg->len &&
	    strncasecmp((const char *)arg->data, text, arg->len) == 0;
}

static bool
number(const struct resp_arg *arg, uint64_t max, uint64_t *v)
{
	char text[24];

	if (arg->len >= sizeof(text))
		return false;
	memcpy(text, arg->data, arg->len);
	text[arg->len] = '\0';
	return num_u64(text, 0, max, v) == 0;
}

static bool
consistency(const struct resp_arg *arg, enum consistency *out)
{
	if (word(arg, "linear"))
		*out = READ_LINEAR;
	else if (word(arg, "leader"))
		*out = READ_LEADER;
	else if (word(arg, "stale"))
		*out = READ_STALE;
	else
		return false;
	return true;
}

static void
text_reply(struct conn *c, const char *text)
{
	conn_reply(c, text, strlen(text));
}

static void
bulk_reply(struct conn *c, const void *data, size_t len)
{
	struct buf b = { 0 };

	if (resp_bulk(&b, data, len) == -1)
		node_die(EX_OSERR, "out of memory");
	conn_reply(c, b.data, b.len);
	buf_release(&b);
}

/* --- commands about the state -------------------------------------------- */

void
command_read(struct node *n, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	if (word(&argv[0], "MEMBER"))
		info_members(n, out);
	else if (fsm_read(n->fsm, argv, argc, node_clock(n), out) == -1)
		node_die(EX_OSERR, "out of memory");
}

static void
read_here(const struct request *q)
{
	struct buf out = { 0 };

	command_read(q->conn->node, q->argv, q->argc, &out);
	conn_reply(q->conn, out.data, out.len);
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
	return n->serving && next_in_turn(q) &&
	    fsm_next_due(n->fsm) > node_clock(n);
}

static void
do_read(struct node *n, const struct request *q)
{
	if (q->consistency == READ_STALE ||
	    (q->consistency == READ_LEADER && is_present(n, q)))
		read_here(q);
	else if (!node_is_leader(n))
		forward_request(n, q, FORWARD_READ);
	else
		round_add(n, q, false);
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

static void
do_write(struct node *n, const struct request *q)
{
	if (too_big(q))
		conn_error(q->conn, "TOOBIG a request has at most 32 MiB");
	else if (fsm_repeats(q->argv, q->argc))
		conn_error(q->conn, "ERR syntax error: a condition or a time "
		    "is given twice");
	else if (!node_is_leader(n))
		forward_request(n, q, FORWARD_WRITE);
	else if (n->disk_full && fsm_grows(n->fsm, q->argv) &&
	    !fsm_answered(n->fsm, q->client, q->client_len, q->seq))
		conn_error(q->conn, survey_seeking(n) ?
		    "BUSY the leader's disk is full; looking for another" :
		    "NOSPACE the leader's disk is full");
	else
		round_add(n, q, true);
}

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

static void
run(struct node *n, const struct request *q)
{
	switch (fsm_kind(q->argv, q->argc)) {
	case FSM_READ:
		do_read(n, q);
		break;
	case FSM_WRITE:
		do_write(n, q);
		break;
	case FSM_WAIT:
		park_add(n, q);
		break;
	case FSM_MISUSED:
		misused(q);
		break;
	case FSM_INNER:
	case FSM_NOTMINE:
		if (q->argc == 2 && word(&q->argv[0], "MEMBER") &&
		    word(&q->argv[1], "LIST"))
			do_read(n, q);
		else if (word(&q->argv[0], "MEMBER"))
			member_command(n, q);
		else
			unknown(q);
		break;
	}
}

/* --- commands about the connection and the node -------------------------- */

static void
do_ping(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	if (argc > 1)
		bulk_reply(c, argv[1].data, argv[1].len);
	else
		text_reply(c, "+PONG\r\n");
}

static void
do_echo(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argc;
	bulk_reply(c, argv[1].data, argv[1].len);
}

/* --- passwords ----------------------------------------------------------- */

/* Takes as long for a nearly right one as for any of that length. */
static bool
is_password(const struct node *n, const struct resp_arg *arg)
{
	size_t len = strlen(n->password), i;
	int differs = arg->len != len;

	for (i = 0; i < len && i < arg->len; i++)
		differs |= arg->data[i] ^ (unsigned char)n->password[i];
	return differs == 0;
}

/* user and password, or only the password: false, and it is answered */
static bool
authenticate(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	if (c->node->password[0] == '\0') {
		conn_error(c, "ERR AUTH called without any password configured");
		return false;
	}
	if ((argc == 1 || word(&argv[0], "default")) &&
	    is_password(c->node, &argv[argc - 1])) {
		c->stranger = false;
		return true;
	}
	log_warn("client_refused id=%llu why=password",
	    (unsigned long long)c->id);
	conn_error(c, "WRONGPASS invalid username-password pair or user is "
	    "disabled.");
	return false;
}

static void
do_auth(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	if (authenticate(c, argv + 1, argc - 1))
		text_reply(c, "+OK\r\n");
}

/* What may be said before the password. */
static bool
for_strangers(const struct resp_arg *argv)
{
	return word(&argv[0], "AUTH") || word(&argv[0], "HELLO") ||
	    word(&argv[0], "QUIT") || word(&argv[0], "POST") ||
	    word(&argv[0], "Host:");
}

/* false: it is too long, and the name stays as it was */
static bool
set_name(struct conn *c, const struct resp_arg *name)
{
	if (name->len >= sizeof(c->name))
		return false;
	memcpy(c->name, name->data, name->len);
	c->name[name->len] = '\0';
	return true;
}

/* HELLO [2 [AUTH user password] [SETNAME name]] */
static void
do_hello(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct buf b = { 0 };
	const char *role = node_is_leader(c->node) ? "master" : "replica";
	const struct resp_arg *name = NULL;

	if (argc > 1 && !word(&argv[1], "2")) {
		conn_error(c, "NOPROTO unsupported protocol version");
		return;
	}
	for (size_t i = 2; i + 1 < argc; i++) {
		if (word(&argv[i], "SETNAME")) {
			name = &argv[++i];
		} else if (word(&argv[i], "AUTH") && i + 2 < argc) {
			if (!authenticate(c, argv + i + 1, 2))
				return;
			i += 2;
		}
	}
	if (c->stranger) {
		conn_error(c, "NOAUTH HELLO must be called with the client "
		    "already authenticated");
		return;
	}
	if (name != NULL)
		(void)set_name(c, name);
	if (resp_array(&b, 10) == -1 || resp_bulk(&b, "server", 6) == -1 ||
	    resp_bulk(&b, "raftnode", 8) == -1 ||
	    resp_bulk(&b, "version", 7) == -1 ||
	    resp_bulk(&b, VERSION, strlen(VERSION)) == -1 ||
	    resp_bulk(&b, "proto", 5) == -1 || resp_int(&b, 2) == -1 ||
	    resp_bulk(&b, "id", 2) == -1 ||
	    resp_int(&b, (int64_t)c->id) == -1 ||
	    resp_bulk(&b, "role", 4) == -1 ||
	    resp_bulk(&b, role, strlen(role)) == -1)
		node_die(EX_OSERR, "out of memory");
	conn_reply(c, b.data, b.len);
	buf_release(&b);
}

static void
do_quit(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argv;
	(void)argc;
	text_reply(c, "+OK\r\n");
	c->ending = true;
}

static void
do_select(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argc;
	if (word(&argv[1], "0"))
		text_reply(c, "+OK\r\n");
	else
		conn_error(c, "ERR DB index is out of range");
}

static void
do_command(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	if (argc > 1 && word(&argv[1], "COUNT"))
		text_reply(c, ":0\r\n");
	else
		text_reply(c, "*0\r\n");
}

static void
do_client(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct buf b = { 0 };

	if (word(&argv[1], "ID")) {
		if (resp_int(&b, (int64_t)c->id) == -1)
			node_die(EX_OSERR, "out of memory");
		conn_reply(c, b.data, b.len);
		buf_release(&b);
	} else if (word(&argv[1], "GETNAME")) {
		if (c->name[0] == '\0')
			text_reply(c, "$-1\r\n");
		else
			bulk_reply(c, c->name, strlen(c->name));
	} else if (word(&argv[1], "SETNAME") && argc == 3) {
		if (set_name(c, &argv[2]))
			text_reply(c, "+OK\r\n");
		else
			conn_error(c, "TOOBIG a name has at most 63 bytes");
	} else if (word(&argv[1], "SETINFO")) {
		text_reply(c, "+OK\r\n");
	} else if (word(&argv[1], "NOFORWARD")) {
		c->no_forward = true;
		text_reply(c, "+OK\r\n");
	} else {
		conn_error(c, "ERR unknown subcommand of CLIENT");
	}
}

/* What redis-benchmark asks for; nothing can be configured here. */
static void
do_config(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	bool save = false, appendonly = false;
	char text[64];

	if (argc < 3 || !word(&argv[1], "GET")) {
		conn_error(c, "ERR only CONFIG GET");
		return;
	}
	for (size_t i = 2; i < argc; i++) {
		save |= word(&argv[i], "save");
		appendonly |= word(&argv[i], "appendonly");
	}
	(void)snprintf(text, sizeof(text), "*%d\r\n%s%s", 2 * (save + appendonly),
	    appendonly ? "$10\r\nappendonly\r\n$3\r\nyes\r\n" : "",
	    save ? "$4\r\nsave\r\n$0\r\n\r\n" : "");
	text_reply(c, text);
}

static void
do_info(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct buf b = { 0 };

	(void)argv;
	(void)argc;
	info_text(c->node, &b);
	bulk_reply(c, b.data, b.len);
	buf_release(&b);
}

static void
do_consistency(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argc;
	if (consistency(&argv[1], &c->consistency))
		text_reply(c, "+OK\r\n");
	else
		conn_error(c, "ERR linear, leader or stale");
}

static void
do_snapshot(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	if (argc > 1 && !word(&argv[1], "WAIT"))
		conn_error(c, "ERR SNAPSHOT [WAIT]");
	else
		state_ask(c->node, slot_new(c), argc > 1);
}

/* NODE n ms INFO | SNAPSHOT [WAIT]: what another node says to that */
static void
do_node(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct buf b = { 0 };
	char name[16] = "";
	uint64_t id, ms;
	size_t i;

	memcpy(name, argv[1].data, argv[1].len < sizeof(name) ? argv[1].len : 0);
	if (cluster_parse_id(name, &id) == -1 ||
	    !number(&argv[2], RELAY_MS_MAX, &ms) ||
	    (!word(&argv[3], "INFO") && !word(&argv[3], "SNAPSHOT"))) {
		conn_error(c, "ERR NODE n ms INFO or SNAPSHOT [WAIT]");
		return;
	}
	if (resp_array(&b, argc - 3) == -1)
		node_die(EX_OSERR, "out of memory");
	for (i = 3; i < argc; i++)
		if (resp_bulk(&b, argv[i].data, argv[i].len) == -1)
			node_die(EX_OSERR, "out of memory");
	relay_add(c->node, c, id, ms, &b);
	buf_release(&b);
}

/* A web page that posts here from a browser: nothing behind this is run. */
static void
do_http(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argv;
	(void)argc;
	log_warn("client_closed id=%llu why=http", (unsigned long long)c->id);
	conn_close(c);
}

/*
 * MULTI and all of its transaction.  To hang up instead would not do: clients
 * connect again, and send the rest.
 */
static void
do_multi(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argc;
	conn_error(c, "ERR there is no MULTI here: nothing up to EXEC or "
	    "DISCARD is done");
	c->in_multi = !word(argv, "EXEC") && !word(argv, "DISCARD");
}

/* REQ client seq command... */
static void
do_req(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct request q = { .conn = c, .consistency = c->consistency };

	q.client = argv[1].data;
	q.client_len = argv[1].len;
	q.argv = argv + 3;
	q.argc = argc - 3;
	if (q.client_len == 0 || q.client_len > FSM_CLIENT_MAX ||
	    !number(&argv[2], UINT64_MAX, &q.seq)) {
		conn_error(c, "ERR REQ client seq command...");
		return;
	}
	run(c->node, &q);
}

/*
 * From another node: FWD consistency client seq command..., CONFIRM term
 * number, STATE index offset, LEVEL, ROOM, DIGEST or ADDRESS, or what a client
 * of that node asks this one.
 */
static void
do_forwarded(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct request q = { .conn = c };
	uint64_t term, index, question;
	struct buf b = { 0 };

	if (argc == 3 && word(&argv[0], "CONFIRM") &&
	    number(&argv[1], UINT64_MAX, &term) &&
	    number(&argv[2], INT64_MAX, &question)) {
		confirm_answer(c->node, term, question, &b);
		conn_reply(c, b.data, b.len);
		buf_release(&b);
		return;
	}
	if (argc == 3 && word(&argv[0], "STATE") &&
	    number(&argv[1], INT64_MAX, &term) &&
	    number(&argv[2], INT64_MAX, &question)) {
		fetch_serve(c, term, question);
		return;
	}
	if (argc == 3 && word(&argv[0], "DIGEST") &&
	    number(&argv[1], UINT64_MAX, &index) &&
	    number(&argv[2], UINT64_MAX, &question)) {
		(void)resp_int(&b, compare_answer(c->node, index, question));
		conn_reply(c, b.data, b.len);
		buf_release(&b);
		return;
	}
	if (argc == 3 && survey_answer(c->node, &argv[0], &b)) {
		conn_reply(c, b.data, b.len);
		buf_release(&b);
		return;
	}
	if (argc == 2 && word(&argv[0], "ADDRESS") &&
	    announce_hear(c->node, &argv[1])) {
		text_reply(c, "+OK\r\n");
		return;
	}
	if (argc == 1 && word(&argv[0], "INFO")) {
		do_info(c, argv, argc);
		return;
	}
	if (argc <= 2 && word(&argv[0], "SNAPSHOT")) {
		do_snapshot(c, argv, argc);
		return;
	}
	if (argc < 5 || !word(&argv[0], "FWD") ||
	    !consistency(&argv[1], &q.consistency) ||
	    argv[2].len > FSM_CLIENT_MAX ||
	    !number(&argv[3], UINT64_MAX, &q.seq)) {
		conn_error(c, "ERR not a forwarded request");
		return;
	}
	q.client = argv[2].data;
	q.client_len = argv[2].len;
	q.argv = argv + 4;
	q.argc = argc - 4;
	if (fsm_kind(q.argv, q.argc) == FSM_WAIT)
		conn_error(c, "ERR not a forwarded request");
	else
		run(c->node, &q);
}

static const struct {
	const char *name;
	size_t min, max;
	void (*fn)(struct conn *, const struct resp_arg *, size_t);
} table[] = {
	{ "PING", 1, 2, do_ping },
	{ "REQ", 4, RESP_ARGS_MAX, do_req },
	{ "INFO", 1, 2, do_info },
	{ "ECHO", 2, 2, do_echo },
	{ "HELLO", 1, RESP_ARGS_MAX, do_hello },
	{ "AUTH", 2, 3, do_auth },
	{ "QUIT", 1, 1, do_quit },
	{ "SELECT", 2, 2, do_select },
	{ "COMMAND", 1, RESP_ARGS_MAX, do_command },
	{ "CLIENT", 2, RESP_ARGS_MAX, do_client },
	{ "CONFIG", 2, RESP_ARGS_MAX, do_config },
	{ "READCONSISTENCY", 2, 2, do_consistency },
	{ "SNAPSHOT", 1, 2, do_snapshot },
	{ "NODE", 4, 5, do_node },
	{ "MULTI", 1, RESP_ARGS_MAX, do_multi },
	{ "POST", 1, RESP_ARGS_MAX, do_http },
	{ "Host:", 1, RESP_ARGS_MAX, do_http },
};

void
command(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct request q = { .conn = c, .argv = argv, .argc = argc,
	    .consistency = c->consistency,
	    .client = (const unsigned char *)"" };
	size_t i;

	if (c->peer) {
		do_forwarded(c, argv, argc);
		return;
	}
	if (c->stranger && !for_strangers(argv)) {
		conn_error(c, "NOAUTH Authentication required.");
		return;
	}
	if (c->in_multi && !word(argv, "QUIT")) {
		do_multi(c, argv, argc);
		return;
	}
	/* The usual ones first. */
	if (fsm_kind(argv, argc) != FSM_NOTMINE) {
		run(c->node, &q);
		return;
	}
	for (i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
		if (!word(&argv[0], table[i].name))
			continue;
		if (argc < table[i].min || argc > table[i].max)
			misused(&q);
		else
			table[i].fn(c, argv, argc);
		return;
	}
	run(c->node, &q);
}
