/*
 * raftnode_users: bytes as the file of --users.  It is refused with a reason,
 * or each of its users has a role, a password, and a name that finds only it.
 *
 * Words:   cmd/raftnode/users/users.c
 */

#include "cmd/raftnode/users/users.h"
#include "fuzz.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct users_error error;
	struct users users;

	if (size == 0)
		return 0;
	if (users_parse(&users, data, size, &error) == -1) {
		must(error.why != NULL && users.cnt == 0);
		return 0;
	}
	for (size_t i = 0; i < users.cnt; i++) {
		const struct user *user = &users.list[i];

		must(user->role >= ROLE_READ && user->role <= ROLE_ADMIN);
		must(user->name[0] != '\0' && user->password[0] != '\0');
		must(users_find(&users, resp_str_arg(user->name)) == user);
	}
	users_release(&users);
	return 0;
}
