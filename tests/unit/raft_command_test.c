/* raft_command: the level and the role of every command of raftnode. */

#include "cmd/raftnode/serve/serve.h"

#include "tap.h"

/* A released line never changes: older nodes know exactly these writes. */
static const char *const writes_of_level[FSM_LEVEL + 1] = {
	("SET INCR DEL MSET KEEPALIVE LOCK UNLOCK ELECT RESIGN PROPOSE DELIF "
	"INCRBY DECR DECRBY EXPIRE PEXPIRE PERSIST RECOVERED GONE LEVEL "),
	"",
	"TXN GETDEL GETEX APPEND SETRANGE SETNX MSETNX ",
};

/* The result is valid until the next call. */
static const struct resp_request *
parse_request(const char *line)
{
	static struct resp_request request;
	static char text[256];
	int len = snprintf(text, sizeof(text), "%s\n", line);

	if (resp_parse_request((unsigned char *)text, len, len, &request) != 1)
		tap_bail("parse %s", line);
	return &request;
}

static unsigned int
find_level(const char *line)
{
	const struct resp_request *r = parse_request(line);

	return fsm_level_needed(command_find(r->argv), r->argv, r->argc);
}

static void
test_levels(void)
{
	for (unsigned int level = 0; level <= FSM_LEVEL; level++) {
		const struct command *row;
		char names[512] = "";

		for (row = state_commands; row->name != NULL; row++) {
			if (row->kind != COMMAND_WRITE || row->level != level)
				continue;
			(void)strlcat(names, row->name, sizeof(names));
			(void)strlcat(names, " ", sizeof(names));
		}
		is_str(names, writes_of_level[level],
		    "level %u has the writes that its release has", level);
	}
	is_uint(find_level("SET k GET"), 0, "a value is not an option");
	is_uint(find_level("SET k v GET"), 2, "SET GET needs level 2");
	is_uint(find_level("EXPIRE k 1 NX"), 2, "EXPIRE NX needs level 2");
}

/* The node has no state and no log, so a request that gets through crashes. */
static bool
is_refused(enum role role, bool in_multi, const char *line)
{
	const struct resp_request *request = parse_request(line);
	struct node node = { .options.master_name = "main" };
	struct user user = { "ann", "secret", role };
	struct conn conn = { .node = &node, .role = role, .user = &user };
	bool refused;

	TAILQ_INIT(&node.dirty);
	STAILQ_INIT(&conn.slots);
	conn.multi.open = in_multi;
	dispatch_command(&conn, request->argv, request->argc);
	refused = conn.out.len > 0 && conn.out.data[0] == '-' &&
	    conn.multi.has_error == in_multi;
	buf_release(&conn.out);
	return refused;
}

static bool
is_refused_every_way(enum role role, const struct command *row)
{
	static const char *const wrappers[] = { "", "REQ a 1 ",
	    "REQ a 1 REQ a 2 ", "FWD linear a 1 ", "NODE 1 100 " };
	char line[128];

	for (size_t i = 0; i < sizeof(wrappers) / sizeof(wrappers[0]); i++) {
		(void)snprintf(line, sizeof(line), "%s%s", wrappers[i],
		    row->name);
		for (size_t argc = 1; argc < row->min; argc++)
			(void)strlcat(line, " 1", sizeof(line));
		if (!is_refused(role, false, line) ||
		    !is_refused(role, true, line))
			return false;
	}
	return true;
}

static bool
has_fitting_role(const struct command *row)
{
	/* A script is checked once, as a write. */
	if ((row->flags & IN_SCRIPT) != 0 && row->role > ROLE_WRITE)
		return false;
	if (row->kind == COMMAND_WRITE || (row->flags & RUNS_SCRIPT) != 0)
		return row->role >= ROLE_WRITE;
	return row->role >= ROLE_STRANGER;
}

static void
test_roles(const struct command *table, const char *want_for_strangers,
    const char *want_for_admins)
{
	char names[ROLE_ADMIN + 1][512] = { "" };

	for (const struct command *row = table; row->name != NULL; row++) {
		bool guarded = has_fitting_role(row);

		for (enum role role = ROLE_STRANGER; role < row->role; role++)
			guarded &= is_refused_every_way(role, row);
		ok(guarded, "%s has a role, and refuses lower ones", row->name);
		if ((row->flags & FROM_CLIENT) == 0)
			continue;
		(void)strlcat(names[row->role], row->name, sizeof(names[0]));
		(void)strlcat(names[row->role], " ", sizeof(names[0]));
	}
	is_str(names[ROLE_STRANGER], want_for_strangers,
	    "only these commands come before AUTH");
	is_str(names[ROLE_ADMIN], want_for_admins, "these need admin");
}

int
main(void)
{
	test_levels();
	test_roles(state_commands, "", "RECOVERED ");
	test_roles(node_commands, "HELLO AUTH QUIT POST Host: ",
	    "SNAPSHOT MEMBER ");
	return tap_end();
}
