/*
 * command: the table row that describes a command.  The commands that use the
 * state are listed in command_table.c, and those about a connection or a node
 * in serve/dispatch.c.  CONTRIBUTING.md has the steps for adding one.
 */
#ifndef CMD_RAFTNODE_STATE_COMMAND_H
#define CMD_RAFTNODE_STATE_COMMAND_H

#include "resp.h"

/*
 * Each role includes the rights of those before it.  No role is 0, so that a
 * test can find a row that lacks its role.
 */
enum role {
	ROLE_STRANGER = 1,	/* a client before AUTH */
	ROLE_READ,
	ROLE_WRITE,
	ROLE_ADMIN,
};

enum command_kind {
	COMMAND_SERVED,		/* A function in serve/ handles it. */
	COMMAND_READ,		/* fsm_read() answers it */
	COMMAND_WRITE,		/* it goes through the log */
	COMMAND_WAIT,		/* It may block; see fsm_poll_blocked(). */
	COMMAND_ALIAS,		/* it is rewritten to another command */
};

enum command_flag {
	/* These say where a command may come from. */
	FROM_CLIENT = 1 << 0,
	FROM_PEER = 1 << 1,	/* Another node may send it. */
	IN_FORWARD = 1 << 2,	/* A node may forward it with FWD. */
	IN_SESSION = 1 << 3,	/* A client may wrap it in REQ. */
	IN_TXN = 1 << 4,
	/* Scripts may use the command, which needs only values and TTLs. */
	IN_SCRIPT = 1 << 5,

	/* Without one of the next two flags, the only key is argv[1]. */
	ALL_KEYS = 1 << 6,	/* every argument is a key */
	KEY_PAIRS = 1 << 7,	/* every other argument is a key */

	GROWS = 1 << 8,		/* it may add bytes to the state */
	RETURNS_VALUES = 1 << 9, /* its answer has values, so it may be long */
	NOT_QUEUED = 1 << 10,	/* it runs at once even after MULTI */
	RUNS_SCRIPT = 1 << 11,
	SENTINEL_ONLY = 1 << 12,	/* it exists only with --master-name */
};

/*
 * The flags and the level of one request, whose options can change the defaults
 * in the command's row.
 */
struct traits {
	unsigned int flags;
	unsigned int level;
};

/* Storage for a request that was rewritten as another command. */
struct rewritten_request {
	struct resp_arg argv[RESP_ARGS_MAX];
	size_t argc;
	char number[24];
	/* Dates are converted to TTLs as of this time; 0 means now. */
	int64_t unix_ms;
};

struct fsm;
struct request;

typedef void fsm_fn(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out);
typedef int fsm_wait_fn(struct fsm *fsm, const struct resp_arg *argv,
    size_t argc, uint64_t *cursor, bool last, struct buf *out);
typedef void serve_fn(const struct request *request);

/* Returns false if the request stays as it is. */
typedef bool rewrite_fn(const struct resp_arg *argv, size_t argc,
    struct rewritten_request *rewritten);

struct command {
	const char *name;	/* NULL ends a table */
	size_t min, max;	/* arguments, counting the name */
	enum role role;		/* The client needs at least this role. */
	unsigned int flags;
	enum command_kind kind;
	/* The cluster level from which it may enter the log; see FSM_LEVEL. */
	unsigned int level;

	/* The kind decides which handler is set.  A transaction has none. */
	fsm_fn *run;
	fsm_wait_fn *wait;
	serve_fn *serve;

	/* The rest may be NULL. */
	const char *subcommand;	/* argv[1] must be this word */
	rewrite_fn *rewrite;
	void (*read_options)(const struct resp_arg *argv, size_t argc,
	    struct traits *traits);
};

extern const struct command state_commands[];

/* Return the first row that matches the request and has all flags, or NULL. */
const struct command	*command_search(const struct command *table,
			    const struct resp_arg *argv, size_t argc,
			    unsigned int flags);

/* Return the row of state_commands with this name, or NULL. */
const struct command	*command_find(const struct resp_arg *name);

/* The following functions accept NULL for an unknown command. */

bool	command_accepts_argc(const struct command *command, size_t argc);

/* Return the request's traits, or zeros if its argument count is wrong. */
struct traits	command_get_traits(const struct command *command,
		    const struct resp_arg *argv, size_t argc);

/*
 * Rewrite an alias as the command that implements it: SETEX becomes SET with
 * EX, and a date becomes a TTL.  *argv then points into rewritten.  Return the
 * row of the resulting command.
 */
const struct command	*command_rewrite(const struct command *command,
			    const struct resp_arg **argv, size_t *argc,
			    struct rewritten_request *rewritten);

#endif /* CMD_RAFTNODE_STATE_COMMAND_H */
