/*
 * users: the file of --users, with a name, a role and a password on each line.
 *
 * Source:  raft-users(5).
 * Errors:  0, or -1 with errno.  After EBADMSG, struct users_error says why.
 *          After any error there is nothing to release.
 */
#ifndef CMD_RAFTNODE_USERS_USERS_H
#define CMD_RAFTNODE_USERS_USERS_H

#include "cmd/raftnode/state/command.h"

#define USERS_MAX	1000
#define USERS_NAME_MAX	63		/* bytes */
#define USERS_FILE_MAX	1048576		/* bytes */
#define USERS_DEFAULT	"default"	/* the user of --password-file */

struct user {
	const char *name, *password;	/* they point into users.text */
	enum role role;
};

/* A zeroed struct is an empty list. */
struct users {
	struct user *list;
	size_t cnt, cap;
	char *text;
};

/*
 * An error never quotes the file, where any word may be a misplaced password.
 */
struct users_error {
	size_t line;		/* from 1; 0 if it is about the whole file */
	const char *why;
};

int	users_parse(struct users *users, const void *data, size_t len,
	    struct users_error *error);
int	users_read(struct users *users, const char *path,
	    struct users_error *error);
void	users_release(struct users *users);

/* Return the user with this case-sensitive name, or NULL. */
const struct user	*users_find(const struct users *users,
			    struct resp_arg name);
const char	*users_role_name(enum role role);

#endif /* CMD_RAFTNODE_USERS_USERS_H */
