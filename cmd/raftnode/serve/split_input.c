/*
 * split_input: split a connection's bytes into requests.  An oversized request
 * is discarded as it arrives, and gets an error reply.  Disconnecting instead
 * would make client libraries resend the neighbouring requests again and again.
 */

#include "serve.h"

#define ARG_BYTES_MAX	(FSM_VALUE_MAX + FSM_KEY_MAX)
#define MANY_ARGS_MAX	(1 + FSM_TXN_CNT)
/* The longest useful request has only keys of the maximum length. */
#define UNFINISHED_MAX	((size_t)RESP_ARGS_MAX * FSM_KEY_MAX)

static void
end_with_error(struct conn *conn, const char *why)
{
	char text[128];

	(void)snprintf(text, sizeof(text), "ERR Protocol error: %s", why);
	conn_reply_error(conn, text);
	conn->ending = true;
}

static size_t
skip_oversized_request(struct conn *conn, const unsigned char *data, size_t len)
{
	size_t used;
	int rc = resp_skip(&conn->skipped, data, len, &used);

	conn->discarding = rc == 0;
	if (rc == -1)
		end_with_error(conn, "invalid request, or longer than 512 MiB");
	if (rc == 1) {
		struct resp_arg name = { conn->skipped.name,
		    conn->skipped.name_len };

		/* An EXEC may have been sent already, and must not run. */
		if (resp_is(&name, "WATCH"))
			conn->multi.watch_failed = true;
		conn->skipped = (struct resp_skip){ 0 };
		conn_reply_error(conn,
		    "TOOBIG a value has at most 1048576 bytes, and a request "
		    "1016 arguments and 32 MiB");
	}
	return used;
}

size_t
input_run_next_request(struct conn *conn, unsigned char *data, size_t len)
{
	static struct resp_arg many[MANY_ARGS_MAX];
	static struct resp_request request;
	bool known_client = !conn->peer && conn->role != ROLE_STRANGER;
	const struct resp_arg *argv = request.argv;
	int rc;

	if (conn->discarding)
		return skip_oversized_request(conn, data, len);
	rc = resp_parse_request(data, len, ARG_BYTES_MAX, &request);
	if (known_client && request.too_big) {
		argv = many;
		rc = resp_parse_array(&(struct resp_arg){ data, len },
		    ARG_BYTES_MAX, many, MANY_ARGS_MAX, &request);
	}
	if (known_client &&
	    (request.too_big || (rc == 0 && len > UNFINISHED_MAX)))
		return skip_oversized_request(conn, data, len);
	if (rc == -1)
		end_with_error(conn, request.why);
	if (rc != 1)
		return 0;
	if (request.argc > 0) {
		conn->node->commands++;
		dispatch_command(conn, argv, request.argc);
	}
	return request.used;
}
