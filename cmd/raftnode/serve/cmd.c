/*
 * cmd: what a request asks for, and where it is answered: here, behind
 * the log, or by the leader.
 */

#include <string.h>

#include "lib/exits.h"
#include "lib/log.h"
#include "serve.h"

#define RELAY_MS_MAX	3600000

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
	return consensus_serves(n->consensus) && next_in_turn(q) &&
	    fsm_next_due(n->fsm) > node_clock(n);
}

static void
do_read(struct node *n, const struct request *q)
{
	if (q->consistency == READ_STALE ||
	    (q->consistency == READ_LEADER && is_present(n, q)))
		read_here(q);
	else
		forward_request(n, q, false);
}

static void
on_setnx(struct slot *s, struct resp_arg *reply)
{
	(void)s;
	if (reply->data[0] != '-')
		*reply = resp_word(reply->data[0] == '+' ? ":1\r\n" : ":0\r\n");
}

/* Sessions keep their answers outside the quota.  SETNX needs no level 2 as SET NX. */
static void
do_write(struct node *n, const struct request *q, unsigned int traits)
{
	if (fsm_repeats(q->argv, q->argc))
		conn_error(q->conn, FSM_REPEATS);
	else if (q->client_len > 0 && (traits & FSM_VALUES) != 0)
		conn_error(q->conn, "ERR REQ takes no write that answers with a value");
	else if (q->client_len == 0 && resp_is(q->argv, "SETNX"))
		forward_for(q->conn, (struct resp_arg[]){ resp_word("SET"), q->argv[1],
		    q->argv[2], resp_word("NX") }, 4, true, on_setnx);
	else
		forward_request(n, q, true);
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
	unsigned int traits = fsm_traits(q->argv, q->argc);
	bool hidden = (traits & FSM_OF_NODES) != 0 && !q->conn->peer;

	switch (hidden ? FSM_INNER : fsm_kind(q->argv, q->argc)) {
	case FSM_READ:
		do_read(n, q);
		break;
	case FSM_WRITE:
		do_write(n, q, traits);
		break;
	case FSM_WAIT:
		park_add(n, q);
		break;
	case FSM_MISUSED:
		misused(q);
		break;
	case FSM_INNER:
	case FSM_NOTMINE:
		if (q->argc == 2 && resp_is(&q->argv[0], "MEMBER") &&
		    resp_is(&q->argv[1], "LIST"))
			do_read(n, q);
		else if (resp_is(&q->argv[0], "MEMBER"))
			member_command(n, q);
		else
			unknown(q);
		break;
	}
}

/* --- commands about the connection and the node -------------------------- */

static void
do_info(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct buf b = { 0 };

	(void)argv;
	(void)argc;
	info_text(c->node, &b);
	sentinel_info(c->node, &b);
	conn_bulk(c, b.data, b.len);
	buf_release(&b);
}

static void
do_consistency(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argc;
	if (consistency(&argv[1], &c->consistency))
		conn_text(c, "+OK\r\n");
	else
		conn_error(c, "ERR linear, leader or stale");
}

static void
do_snapshot(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	if (argc > 1 && !resp_is(&argv[1], "WAIT"))
		conn_error(c, "ERR SNAPSHOT [WAIT]");
	else
		compact_ask(c->node, slot_new(c), argc > 1);
}

/* NODE n ms INFO | SNAPSHOT [WAIT]: what another node says to that */
static void
do_node(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct buf b = { 0 };
	char name[16] = "";
	uint64_t id, ms;

	memcpy(name, argv[1].data, argv[1].len < sizeof(name) ? argv[1].len : 0);
	if (cluster_parse_id(name, &id) == -1 ||
	    !resp_number(&argv[2], RELAY_MS_MAX, &ms) ||
	    (!resp_is(&argv[3], "INFO") && !resp_is(&argv[3], "SNAPSHOT"))) {
		conn_error(c, "ERR NODE n ms INFO or SNAPSHOT [WAIT]");
		return;
	}
	node_must(resp_command(&b, argv + 3, argc - 3));
	relay_add(c->node, c, id, ms, &b);
	buf_release(&b);
}

/* Valid until the next call. */
static struct request
request_of(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	static struct fsm_spelling room;

	argv = fsm_spell(argv, &argc, 0, &room);
	return (struct request){ .conn = c, .argv = argv, .argc = argc,
	    .consistency = c->multi.watching ? READ_LINEAR : c->consistency,
	    .client = (const unsigned char *)"" };
}

/* REQ client seq command... */
static void
do_req(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct request q = request_of(c, argv + 3, argc - 3);

	q.client = argv[1].data;
	q.client_len = argv[1].len;
	if (q.client_len == 0 || q.client_len > FSM_CLIENT_MAX ||
	    !resp_number(&argv[2], UINT64_MAX, &q.seq)) {
		conn_error(c, "ERR REQ client seq command...");
		return;
	}
	run(c->node, &q);
}

/*
 * From another node: FWD consistency client seq command..., a question of its own,
 * or what a client of that node asks this one.
 */
static void
do_forwarded(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct request q = { .conn = c };
	struct buf b = { 0 };

	if (argc <= 3 && peer_answer(&c->node->peers, argv, argc, &b)) {
		conn_reply(c, b.data, b.len);
		buf_release(&b);
		return;
	}
	if (argc == 1 && resp_is(&argv[0], "INFO")) {
		do_info(c, argv, argc);
		return;
	}
	if (argc <= 2 && resp_is(&argv[0], "SNAPSHOT")) {
		do_snapshot(c, argv, argc);
		return;
	}
	if (argc < 5 || !resp_is(&argv[0], "FWD") ||
	    !consistency(&argv[1], &q.consistency) ||
	    argv[2].len > FSM_CLIENT_MAX ||
	    !resp_number(&argv[3], UINT64_MAX, &q.seq)) {
		conn_error(c, "ERR not a forwarded request");
		return;
	}
	c->uplink = true;
	q.client = argv[2].data;
	q.client_len = argv[2].len;
	q.argv = argv + 4;
	q.argc = argc - 4;
	if (fsm_kind(q.argv, q.argc) == FSM_WAIT)
		conn_error(c, "ERR not a forwarded request");
	else if (resp_is(q.argv, "EVAL"))
		forward_request(c->node, &q, true);
	else
		run(c->node, &q);
}

static const struct verb verbs[] = {
	{ "REQ", 4, RESP_ARGS_MAX, do_req },
	{ "INFO", 1, 2, do_info },
	{ "READCONSISTENCY", 2, 2, do_consistency },
	{ "SNAPSHOT", 1, 2, do_snapshot },
	{ "NODE", 4, 5, do_node },
	{ NULL, 0, 0, NULL }
};

/* False: the table has no such command. */
static bool
run_verb(const struct verb *v, const struct request *q)
{
	while (v->name != NULL && !resp_is(q->argv, v->name))
		v++;
	if (v->name == NULL)
		return false;
	if (q->argc < v->min || q->argc > v->max)
		misused(q);
	else
		v->fn(q->conn, q->argv, q->argc);
	return true;
}

void
command(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct request q;

	if (c->peer) {
		do_forwarded(c, argv, argc);
		return;
	}
	q = request_of(c, argv, argc);
	if (redis_refuses(c, argv) || multi_queues(c, q.argv, q.argc))
		return;
	if (fsm_kind(q.argv, q.argc) != FSM_NOTMINE ||	/* the usual ones first */
	    !(run_verb(verbs, &q) || run_verb(eval_verbs, &q) ||
	    run_verb(multi_verbs, &q) || run_verb(redis_verbs, &q) ||
	    (c->node->o.master_name != NULL && run_verb(sentinel_verbs, &q))))
		run(c->node, &q);
}
