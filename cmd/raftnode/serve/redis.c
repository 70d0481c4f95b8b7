/* redis: the commands about a connection that clients of Redis expect. */

#include <string.h>

#include "serve.h"

static void
do_ping(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	if (argc > 1)
		conn_bulk(c, argv[1].data, argv[1].len);
	else
		conn_text(c, "+PONG\r\n");
}

static void
do_echo(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argc;
	conn_bulk(c, argv[1].data, argv[1].len);
}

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
	if ((argc == 1 || resp_is(&argv[0], "default")) &&
	    is_password(c->node, &argv[argc - 1])) {
		c->stranger = false;
		return true;
	}
	trust_warn("client_refused", "password", "");
	conn_error(c, "WRONGPASS invalid username-password pair or user is "
	    "disabled.");
	return false;
}

static void
do_auth(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	if (authenticate(c, argv + 1, argc - 1))
		conn_text(c, "+OK\r\n");
}

/* What may be said before the password. */
static bool
for_strangers(const struct resp_arg *argv)
{
	return resp_is(&argv[0], "AUTH") || resp_is(&argv[0], "HELLO") ||
	    resp_is(&argv[0], "QUIT") || resp_is(&argv[0], "POST") ||
	    resp_is(&argv[0], "Host:");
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
	node_must(c->resp3 ? buf_printf(b, "%%%zu\r\n", pairs) : resp_array(b, 2 * pairs));
}

/* HELLO [2|3 [AUTH user password] [SETNAME name]] */
static void
do_hello(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct buf b = { 0 };
	const char *role = consensus_leads(c->node->consensus) ||
	    c->node->o.master_name != NULL ? "master" : "replica";
	const struct resp_arg *name = NULL;

	if (argc > 1 && !resp_is(&argv[1], "2") && !resp_is(&argv[1], "3")) {
		conn_error(c, "NOPROTO unsupported protocol version");
		return;
	}
	for (size_t i = 2; i + 1 < argc; i++) {
		if (resp_is(&argv[i], "SETNAME")) {
			name = &argv[++i];
		} else if (resp_is(&argv[i], "AUTH") && i + 2 < argc) {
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
	if (argc > 1)
		c->resp3 = resp_is(&argv[1], "3");
	redis_map(c, &b, 7);
	if (resp_bulk(&b, "server", 6) == -1 ||
	    resp_bulk(&b, "raftnode", 8) == -1 ||
	    resp_bulk(&b, "version", 7) == -1 ||
	    resp_bulk(&b, VERSION, strlen(VERSION)) == -1 ||
	    resp_bulk(&b, "proto", 5) == -1 || resp_int(&b, 2 + c->resp3) == -1 ||
	    resp_bulk(&b, "id", 2) == -1 ||
	    resp_int(&b, (int64_t)c->id) == -1 ||
	    resp_bulk(&b, "role", 4) == -1 ||
	    resp_bulk(&b, role, strlen(role)) == -1 ||
	    resp_bulk(&b, "mode", 4) == -1 || resp_bulk(&b, "standalone", 10) == -1 ||
	    resp_bulk(&b, "modules", 7) == -1 || resp_array(&b, 0) == -1)
		node_die(EX_OSERR, "out of memory");
	conn_reply(c, b.data, b.len);
	buf_release(&b);
}

static void
do_quit(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argv;
	(void)argc;
	conn_text(c, "+OK\r\n");
	c->ending = true;
}

static void
do_select(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	(void)argc;
	if (resp_is(&argv[1], "0"))
		conn_text(c, "+OK\r\n");
	else
		conn_error(c, "ERR DB index is out of range");
}

static void
do_command(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	if (argc > 1 && resp_is(&argv[1], "COUNT"))
		conn_text(c, ":0\r\n");
	else
		conn_text(c, "*0\r\n");
}

static void
do_client(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	struct buf b = { 0 };

	if (resp_is(&argv[1], "ID")) {
		if (resp_int(&b, (int64_t)c->id) == -1)
			node_die(EX_OSERR, "out of memory");
		conn_reply(c, b.data, b.len);
		buf_release(&b);
	} else if (resp_is(&argv[1], "GETNAME")) {
		if (c->name[0] == '\0')
			conn_text(c, "$-1\r\n");
		else
			conn_bulk(c, c->name, strlen(c->name));
	} else if (resp_is(&argv[1], "SETNAME") && argc == 3) {
		if (set_name(c, &argv[2]))
			conn_text(c, "+OK\r\n");
		else
			conn_error(c, "TOOBIG a name has at most 63 bytes");
	} else if (resp_is(&argv[1], "SETINFO")) {
		conn_text(c, "+OK\r\n");
	} else if (resp_is(&argv[1], "NOFORWARD")) {
		c->no_forward = true;
		conn_text(c, "+OK\r\n");
	} else {
		conn_error(c, "ERR unknown subcommand of CLIENT");
	}
}

/* What redis-benchmark asks for; nothing can be configured here. */
static void
do_config(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	bool save = false, appendonly = false;
	struct buf b = { 0 };

	if (argc < 3 || !resp_is(&argv[1], "GET")) {
		conn_error(c, "ERR only CONFIG GET");
		return;
	}
	for (size_t i = 2; i < argc; i++) {
		save |= resp_is(&argv[i], "save");
		appendonly |= resp_is(&argv[i], "appendonly");
	}
	redis_map(c, &b, save + appendonly);
	node_must(buf_printf(&b, "%s%s",
	    appendonly ? "$10\r\nappendonly\r\n$3\r\nyes\r\n" : "",
	    save ? "$4\r\nsave\r\n$0\r\n\r\n" : ""));
	conn_reply(c, b.data, b.len);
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

static void
do_time(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	int64_t us = wall_now_ns() / 1000;
	char seconds[24], rest[24];
	struct buf b = { 0 };

	(void)argv;
	(void)argc;
	node_must(resp_command(&b, (struct resp_arg[]){ resp_decimal(seconds, us / 1000000),
	    resp_decimal(rest, us % 1000000) }, 2));
	conn_reply(c, b.data, b.len);
	buf_release(&b);
}

const struct verb redis_verbs[] = {
	{ "PING", 1, 2, do_ping },
	{ "ECHO", 2, 2, do_echo },
	{ "HELLO", 1, RESP_ARGS_MAX, do_hello },
	{ "AUTH", 2, 3, do_auth },
	{ "QUIT", 1, 1, do_quit },
	{ "SELECT", 2, 2, do_select },
	{ "COMMAND", 1, RESP_ARGS_MAX, do_command },
	{ "CLIENT", 2, RESP_ARGS_MAX, do_client },
	{ "CONFIG", 2, RESP_ARGS_MAX, do_config },
	{ "TIME", 1, 1, do_time },
	{ "POST", 1, RESP_ARGS_MAX, do_http },
	{ "Host:", 1, RESP_ARGS_MAX, do_http },
	{ NULL, 0, 0, NULL }
};

bool
redis_refuses(struct conn *c, const struct resp_arg *argv)
{
	if (!c->stranger || for_strangers(argv))
		return false;
	conn_error(c, "NOAUTH Authentication required.");
	return true;
}
