/*
 * redis_compat: the commands about a connection that clients of Redis expect.
 */

#include <string.h>

#include "serve.h"

void
redis_ping(const struct request *request)
{
	if (request->argc > 1)
		conn_reply_bulk(request->conn, request->argv[1].data,
		    request->argv[1].len);
	else
		conn_reply_raw(request->conn, "+PONG\r\n");
}

void
redis_echo(const struct request *request)
{
	conn_reply_bulk(request->conn, request->argv[1].data,
	    request->argv[1].len);
}

void
redis_auth(const struct request *request)
{
	if (access_log_in(request->conn, request->argv + 1, request->argc - 1))
		conn_reply_raw(request->conn, "+OK\r\n");
}

/* Return false, and keep the old name, if the new one is too long. */
static bool
set_client_name(struct conn *conn, const struct resp_arg *name)
{
	if (name->len >= sizeof(conn->name))
		return false;
	memcpy(conn->name, name->data, name->len);
	conn->name[name->len] = '\0';
	return true;
}

void
redis_begin_map(const struct conn *conn, struct buf *buf, size_t pairs)
{
	node_check_alloc(conn->resp3 ? buf_printf(buf, "%%%zu\r\n", pairs) :
	    resp_array(buf, 2 * pairs));
}

/* HELLO [2|3 [AUTH user password] [SETNAME name]] */
void
redis_hello(const struct request *request)
{
	struct conn *conn = request->conn;
	struct buf buf = { 0 };
	const char *role = consensus_is_leader(conn->node->consensus) ||
	    conn->node->options.master_name != NULL ? "master" : "replica";
	const struct resp_arg *name = NULL;

	if (request->argc > 1 && !resp_is(&request->argv[1], "2") &&
	    !resp_is(&request->argv[1], "3")) {
		conn_reply_error(conn, "NOPROTO unsupported protocol version");
		return;
	}
	for (size_t i = 2; i + 1 < request->argc; i++) {
		if (resp_is(&request->argv[i], "SETNAME")) {
			name = &request->argv[++i];
		} else if (resp_is(&request->argv[i], "AUTH") &&
		    i + 2 < request->argc) {
			if (!access_log_in(conn, request->argv + i + 1, 2))
				return;
			i += 2;
		}
	}
	if (conn->role == ROLE_STRANGER) {
		conn_reply_error(conn,
		    "NOAUTH HELLO must be called with the client already "
		    "authenticated");
		return;
	}
	if (name != NULL)
		(void)set_client_name(conn, name);
	if (request->argc > 1)
		conn->resp3 = resp_is(&request->argv[1], "3");
	redis_begin_map(conn, &buf, 7);
	reply_text(&buf, "server");
	reply_text(&buf, "raftnode");
	reply_text(&buf, "version");
	reply_text(&buf, VERSION);
	reply_text(&buf, "proto");
	reply_number(&buf, 2 + conn->resp3);
	reply_text(&buf, "id");
	reply_number(&buf, (int64_t)conn->id);
	reply_text(&buf, "role");
	reply_text(&buf, role);
	reply_text(&buf, "mode");
	reply_text(&buf, "standalone");
	reply_text(&buf, "modules");
	reply_array(&buf, 0);
	conn_reply_buf(conn, &buf);
}

void
redis_quit(const struct request *request)
{
	conn_reply_raw(request->conn, "+OK\r\n");
	request->conn->ending = true;
}

void
redis_select(const struct request *request)
{
	if (resp_is(&request->argv[1], "0"))
		conn_reply_raw(request->conn, "+OK\r\n");
	else
		conn_reply_error(request->conn, "ERR DB index is out of range");
}

void
redis_reply_no_command_docs(const struct request *request)
{
	if (request->argc > 1 && resp_is(&request->argv[1], "COUNT"))
		conn_reply_raw(request->conn, ":0\r\n");
	else
		conn_reply_raw(request->conn, "*0\r\n");
}

void
redis_client(const struct request *request)
{
	struct conn *conn = request->conn;
	struct buf buf = { 0 };

	if (resp_is(&request->argv[1], "ID")) {
		reply_number(&buf, (int64_t)conn->id);
		conn_reply_buf(conn, &buf);
	} else if (resp_is(&request->argv[1], "GETNAME")) {
		if (conn->name[0] == '\0')
			conn_reply_raw(conn, "$-1\r\n");
		else
			conn_reply_bulk(conn, conn->name, strlen(conn->name));
	} else if (resp_is(&request->argv[1], "SETNAME") &&
	    request->argc == 3) {
		if (set_client_name(conn, &request->argv[2]))
			conn_reply_raw(conn, "+OK\r\n");
		else
			conn_reply_error(conn,
			    "TOOBIG a name has at most 63 bytes");
	} else if (resp_is(&request->argv[1], "SETINFO")) {
		conn_reply_raw(conn, "+OK\r\n");
	} else if (resp_is(&request->argv[1], "NOFORWARD")) {
		conn->no_forward = true;
		conn_reply_raw(conn, "+OK\r\n");
	} else {
		conn_reply_error(conn, "ERR unknown subcommand of CLIENT");
	}
}

/* CONFIG GET knows only the two settings that redis-benchmark asks for. */
void
redis_config(const struct request *request)
{
	struct conn *conn = request->conn;
	bool save = false, appendonly = false;
	struct buf buf = { 0 };

	if (request->argc < 3 || !resp_is(&request->argv[1], "GET")) {
		conn_reply_error(conn, "ERR only CONFIG GET");
		return;
	}
	for (size_t i = 2; i < request->argc; i++) {
		save |= resp_is(&request->argv[i], "save");
		appendonly |= resp_is(&request->argv[i], "appendonly");
	}
	redis_begin_map(conn, &buf, save + appendonly);
	node_check_alloc(buf_printf(&buf, "%s%s",
	    appendonly ? "$10\r\nappendonly\r\n$3\r\nyes\r\n" : "",
	    save ? "$4\r\nsave\r\n$0\r\n\r\n" : ""));
	conn_reply_buf(conn, &buf);
}

/* Disconnect an HTTP client, so that a web page cannot post commands here. */
void
redis_refuse_http(const struct request *request)
{
	log_warn("client_closed id=%llu why=http",
	    (unsigned long long)request->conn->id);
	conn_close(request->conn);
}

void
redis_time(const struct request *request)
{
	int64_t us = wall_now_ns() / 1000;
	char seconds[24], rest[24];
	struct buf buf = { 0 };

	node_check_alloc(resp_put_argv(&buf,
	    (struct resp_arg[]){ resp_int_arg(seconds, us / 1000000),
	    resp_int_arg(rest, us % 1000000) }, 2));
	conn_reply_buf(request->conn, &buf);
}
