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
access_load(struct node *n)
{
	char why[WHY_SIZE];
	int status;

	if (n->o.password_file != NULL &&
	    password_read(n->o.password_file, n->password) == -1)
		errx(errno == EBADMSG ? EX_DATAERR : exit_status(errno),
		    "%s: %s", n->o.password_file, password_strerror(errno));
	if (n->o.users_file == NULL)
		return;
	status = read_users(n->o.users_file, &n->users, why);
	if (status != EX_OK)
		errx(status, "%s", why);
}

/* Closing ends all that the old role began: waits, and queued commands. */
static void
review_client(struct conn *c, const struct users *users)
{
	const struct user *now = users_find(users, resp_word(c->user->name));

	if (now == NULL || now->role < c->role ||
	    strcmp(now->password, c->user->password) != 0) {
		log_warn("client_closed id=%" PRIu64 " why=access_withdrawn",
		    c->id);
		conn_close(c);
		return;
	}
	c->user = now;
	c->role = now->role;
}

bool
access_reload(struct node *n)
{
	char why[WHY_SIZE], quoted[2 * WHY_SIZE];
	struct conn *c, *next;
	struct users users;

	if (n->o.users_file == NULL)
		return true;
	if (read_users(n->o.users_file, &users, why) != EX_OK) {
		log_error("reload_failed why=%s",
		    log_quote(why, quoted, sizeof(quoted)));
		return false;
	}
	for (c = LIST_FIRST(&n->conns); c != NULL; c = next) {
		next = LIST_NEXT(c, entry);
		if (c->user != NULL)
			review_client(c, &users);
	}
	users_release(&n->users);
	n->users = users;
	return true;
}

/* It takes as long for a nearly right guess as for any of that length. */
static bool
is_password(const char *password, const struct resp_arg *guess)
{
	size_t len = strlen(password);
	int differs = len == 0 || guess->len != len;

	for (size_t i = 0; i < len && i < guess->len; i++)
		differs |= guess->data[i] ^ (unsigned char)password[i];
	return differs == 0;
}

bool
access_log_in(struct conn *c, const struct resp_arg *argv, size_t argc)
{
	const struct user *user = NULL;
	const char *password = "";

	if (!node_needs_password(c->node)) {
		conn_error(c, "ERR AUTH called without any password "
		    "configured");
		return false;
	}
	if (argc == 1 || resp_is(&argv[0], USERS_DEFAULT))
		password = c->node->password;
	else
		user = users_find(&c->node->users, argv[0]);
	if (user != NULL)
		password = user->password;
	if (!is_password(password, &argv[argc - 1])) {
		trust_warn("client_refused", "password", "");
		conn_error(c, "WRONGPASS invalid username-password pair or "
		    "user is disabled.");
		return false;
	}
	if (c->needs_password) {
		c->user = user;
		c->role = user != NULL ? user->role : ROLE_ADMIN;
	}
	return true;
}

/* A stranger does not even learn that a command is unknown. */
bool
access_allows(struct conn *c, const struct command *command)
{
	char text[256];

	if (command != NULL && c->role >= command->role)
		return true;
	if (c->role == ROLE_STRANGER) {
		conn_error(c, "NOAUTH Authentication required.");
		return false;
	}
	if (command == NULL)
		return true;
	(void)snprintf(text, sizeof(text),
	    "NOPERM user %s has the role %s, but %s needs %s", c->user->name,
	    users_role_name(c->role), command->name,
	    users_role_name(command->role));
	conn_error(c, text);
	return false;
}
