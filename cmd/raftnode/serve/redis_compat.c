/*
 * redis_compat: the commands about a connection that clients of Redis expect.
 */

#include <string.h>

#include "serve.h"

void
redis_ping(const struct request *q)
{
	if (q->argc > 1)
		conn_bulk(q->conn, q->argv[1].data, q->argv[1].len);
	else
		conn_text(q->conn, "+PONG\r\n");
}

void
redis_echo(const struct request *q)
{
	conn_bulk(q->conn, q->argv[1].data, q->argv[1].len);
}

void
redis_auth(const struct request *q)
{
	if (access_log_in(q->conn, q->argv + 1, q->argc - 1))
		conn_text(q->conn, "+OK\r\n");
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

void
redis_map(const struct conn *c, struct buf *b, size_t pairs)
{
	node_must(c->resp3 ? buf_printf(b, "%%%zu\r\n", pairs) :
	    resp_array(b, 2 * pairs));
}

/* HELLO [2|3 [AUTH user password] [SETNAME name]] */
void
redis_hello(const struct request *q)
{
	struct conn *c = q->conn;
	struct buf b = { 0 };
	const char *role = consensus_is_leader(c->node->consensus) ||
	    c->node->o.master_name != NULL ? "master" : "replica";
	const struct resp_arg *name = NULL;

	if (q->argc > 1 && !resp_is(&q->argv[1], "2") &&
	    !resp_is(&q->argv[1], "3")) {
		conn_error(c, "NOPROTO unsupported protocol version");
		return;
	}
	for (size_t i = 2; i + 1 < q->argc; i++) {
		if (resp_is(&q->argv[i], "SETNAME")) {
			name = &q->argv[++i];
		} else if (resp_is(&q->argv[i], "AUTH") && i + 2 < q->argc) {
			if (!access_log_in(c, q->argv + i + 1, 2))
				return;
			i += 2;
		}
	}
	if (c->role == ROLE_STRANGER) {
		conn_error(c, "NOAUTH HELLO must be called with the client "
		    "already authenticated");
		return;
	}
	if (name != NULL)
		(void)set_name(c, name);
	if (q->argc > 1)
		c->resp3 = resp_is(&q->argv[1], "3");
	redis_map(c, &b, 7);
	reply_text(&b, "server");
	reply_text(&b, "raftnode");
	reply_text(&b, "version");
	reply_text(&b, VERSION);
	reply_text(&b, "proto");
	reply_number(&b, 2 + c->resp3);
	reply_text(&b, "id");
	reply_number(&b, (int64_t)c->id);
	reply_text(&b, "role");
	reply_text(&b, role);
	reply_text(&b, "mode");
	reply_text(&b, "standalone");
	reply_text(&b, "modules");
	reply_array(&b, 0);
	conn_send(c, &b);
}

void
redis_quit(const struct request *q)
{
	conn_text(q->conn, "+OK\r\n");
	q->conn->ending = true;
}

void
redis_select(const struct request *q)
{
	if (resp_is(&q->argv[1], "0"))
		conn_text(q->conn, "+OK\r\n");
	else
		conn_error(q->conn, "ERR DB index is out of range");
}

void
redis_command(const struct request *q)
{
	if (q->argc > 1 && resp_is(&q->argv[1], "COUNT"))
		conn_text(q->conn, ":0\r\n");
	else
		conn_text(q->conn, "*0\r\n");
}

void
redis_client(const struct request *q)
{
	struct conn *c = q->conn;
	struct buf b = { 0 };

	if (resp_is(&q->argv[1], "ID")) {
		reply_number(&b, (int64_t)c->id);
		conn_send(c, &b);
	} else if (resp_is(&q->argv[1], "GETNAME")) {
		if (c->name[0] == '\0')
			conn_text(c, "$-1\r\n");
		else
			conn_bulk(c, c->name, strlen(c->name));
	} else if (resp_is(&q->argv[1], "SETNAME") && q->argc == 3) {
		if (set_name(c, &q->argv[2]))
			conn_text(c, "+OK\r\n");
		else
			conn_error(c, "TOOBIG a name has at most 63 bytes");
	} else if (resp_is(&q->argv[1], "SETINFO")) {
		conn_text(c, "+OK\r\n");
	} else if (resp_is(&q->argv[1], "NOFORWARD")) {
		c->no_forward = true;
		conn_text(c, "+OK\r\n");
	} else {
		conn_error(c, "ERR unknown subcommand of CLIENT");
	}
}

/* What redis-benchmark asks for; nothing can be configured here. */
void
redis_config(const struct request *q)
{
	struct conn *c = q->conn;
	bool save = false, appendonly = false;
	struct buf b = { 0 };

	if (q->argc < 3 || !resp_is(&q->argv[1], "GET")) {
		conn_error(c, "ERR only CONFIG GET");
		return;
	}
	for (size_t i = 2; i < q->argc; i++) {
		save |= resp_is(&q->argv[i], "save");
		appendonly |= resp_is(&q->argv[i], "appendonly");
	}
	redis_map(c, &b, save + appendonly);
	node_must(buf_printf(&b, "%s%s",
	    appendonly ? "$10\r\nappendonly\r\n$3\r\nyes\r\n" : "",
	    save ? "$4\r\nsave\r\n$0\r\n\r\n" : ""));
	conn_send(c, &b);
}

/* A web page that posts here from a browser: nothing behind this is run. */
void
redis_http(const struct request *q)
{
	log_warn("client_closed id=%llu why=http",
	    (unsigned long long)q->conn->id);
	conn_close(q->conn);
}

void
redis_time(const struct request *q)
{
	int64_t us = wall_now_ns() / 1000;
	char seconds[24], rest[24];
	struct buf b = { 0 };

	node_must(resp_command(&b,
	    (struct resp_arg[]){ resp_decimal(seconds, us / 1000000),
	    resp_decimal(rest, us % 1000000) }, 2));
	conn_send(q->conn, &b);
}
