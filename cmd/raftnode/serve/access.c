/*
 * access: who a client is, and what its role allows.  The node that receives a
 * request checks it; other nodes trust that, and no role enters the log.
 */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "serve.h"

#define WHY_SIZE	512

/* Returns EX_OK, or else an exit status, and why has the message. */
static int
read_users(const char *path, struct users *users, char why[WHY_SIZE])
{
	struct users_error error;
	int status = EX_DATAERR;

	if (users_read(users, path, &error) == 0)
		return EX_OK;
	if (error.why == NULL) {
		status = exit_status(errno);
		error.why = strerror(errno);
	}
	if (error.line == 0)
		(void)snprintf(why, WHY_SIZE, "%s: %s", path, error.why);
	else
		(void)snprintf(why, WHY_SIZE, "%s: line %zu: %s", path,
		    error.line, error.why);
	return status;
}

void
access_load_credentials(struct node *node)
{
	char why[WHY_SIZE];
	int status;

	if (node->options.password_file != NULL &&
	    password_read(node->options.password_file, node->password) == -1)
		errx(errno == EBADMSG ? EX_DATAERR : exit_status(errno),
		    "%s: %s", node->options.password_file,
		    password_strerror(errno));
	if (node->options.users_file == NULL)
		return;
	status = read_users(node->options.users_file, &node->users, why);
	if (status != EX_OK)
		errx(status, "%s", why);
}

/*
 * Disconnect a client whose rights were reduced.  That also cancels its blocked
 * requests and queued commands.
 */
static void
recheck_client_access(struct conn *conn, const struct users *users)
{
	const struct user *current = users_find(users,
	    resp_str_arg(conn->user->name));

	if (current == NULL || current->role < conn->role ||
	    strcmp(current->password, conn->user->password) != 0) {
		log_warn("client_closed id=%" PRIu64 " why=access_withdrawn",
		    conn->id);
		conn_close(conn);
		return;
	}
	conn->user = current;
	conn->role = current->role;
}

bool
access_reload(struct node *node)
{
	char why[WHY_SIZE], quoted[2 * WHY_SIZE];
	struct conn *conn, *next;
	struct users users;

	if (node->options.users_file == NULL)
		return true;
	if (read_users(node->options.users_file, &users, why) != EX_OK) {
		log_error("reload_failed why=%s",
		    log_quote(why, quoted, sizeof(quoted)));
		return false;
	}
	for (conn = LIST_FIRST(&node->conns); conn != NULL; conn = next) {
		next = LIST_NEXT(conn, entry);
		if (conn->user != NULL)
			recheck_client_access(conn, &users);
	}
	users_release(&node->users);
	node->users = users;
	return true;
}

/* Compare in constant time, so that timing does not reveal a partial match. */
static bool
password_matches(const char *password, const struct resp_arg *guess)
{
	size_t len = strlen(password);
	int differs = len == 0 || guess->len != len;

	for (size_t i = 0; i < len && i < guess->len; i++)
		differs |= guess->data[i] ^ (unsigned char)password[i];
	return differs == 0;
}

bool
access_log_in(struct conn *conn, const struct resp_arg *argv, size_t argc)
{
	const struct user *user = NULL;
	const char *password = "";

	if (!node_needs_password(conn->node)) {
		conn_reply_error(conn, "ERR AUTH called without any password "
		    "configured");
		return false;
	}
	if (argc == 1 || resp_is(&argv[0], USERS_DEFAULT))
		password = conn->node->password;
	else
		user = users_find(&conn->node->users, argv[0]);
	if (user != NULL)
		password = user->password;
	if (!password_matches(password, &argv[argc - 1])) {
		trust_log_refusal("client_refused", "password", "");
		conn_reply_error(conn,
		    "WRONGPASS invalid username-password pair or user is "
		    "disabled.");
		return false;
	}
	if (conn->needs_password) {
		conn->user = user;
		conn->role = user != NULL ? user->role : ROLE_ADMIN;
	}
	return true;
}

/* An unauthenticated client does not even learn that a command is unknown. */
bool
access_allows(struct conn *conn, const struct command *command)
{
	char text[256];

	if (command != NULL && conn->role >= command->role)
		return true;
	if (conn->role == ROLE_STRANGER) {
		conn_reply_error(conn, "NOAUTH Authentication required.");
		return false;
	}
	if (command == NULL)
		return true;
	(void)snprintf(text, sizeof(text),
	    "NOPERM user %s has the role %s, but %s needs %s", conn->user->name,
	    users_role_name(conn->role), command->name,
	    users_role_name(command->role));
	conn_reply_error(conn, text);
	return false;
}
