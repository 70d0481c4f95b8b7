/*
 * command: the row that says all that is known of a command before it runs.
 * The rows for the state are in command.c.  Those for a connection or a node
 * are in serve/dispatch.c.  CONTRIBUTING.md has the steps for adding one.
 */
#ifndef CMD_RAFTNODE_STATE_COMMAND_H
#define CMD_RAFTNODE_STATE_COMMAND_H

#include "resp.h"

/* Each role includes those before it.  0 is none, so a test finds a gap. */
enum role {
	ROLE_STRANGER = 1,	/* a client before AUTH */
	ROLE_READ,
	ROLE_WRITE,
	ROLE_ADMIN,
};

enum command_kind {
	COMMAND_SERVED,		/* its function in serve/ takes it */
	COMMAND_READ,		/* fsm_read() answers it */
	COMMAND_WRITE,		/* it goes through the log */
	COMMAND_WAIT,		/* fsm_wait() answers it, sooner or later */
	COMMAND_ALIAS,		/* it is rewritten to another command */
};

enum command_flag {
	/* These say where a command may come from. */
	FROM_CLIENT = 1 << 0,
	FROM_PEER = 1 << 1,	/* as a question of another node */
	IN_FORWARD = 1 << 2,	/* inside FWD */
	IN_SESSION = 1 << 3,	/* inside REQ */
	IN_TXN = 1 << 4,
	IN_SCRIPT = 1 << 5,	/* it needs only values and TTLs of its keys */

	/* Without one of these two, the only key is argv[1]. */
	ALL_KEYS = 1 << 6,	/* every argument is a key */
	KEY_PAIRS = 1 << 7,	/* every other argument is a key */

	GROWS = 1 << 8,		/* it may add bytes to the state */
	GIVES_VALUES = 1 << 9,	/* its answer has values, so it may be long */
	NOT_QUEUED = 1 << 10,	/* it runs at once even after MULTI */
	RUNS_SCRIPT = 1 << 11,
	OF_SENTINEL = 1 << 12,	/* it exists only with --master-name */
};

/* The flags and the level of one request; options may change its row's. */
struct traits {
	unsigned int flags;
	unsigned int level;
};

/* Room for a request that is rewritten. */
struct spelling {
	struct resp_arg argv[RESP_ARGS_MAX];
	size_t argc;
	char number[24];
	int64_t unix_ms;	/* dates count from this time; 0: from now */
};

struct fsm;
struct request;

typedef void fsm_fn(struct fsm *f, const struct resp_arg *argv, size_t argc,
    struct buf *out);
typedef int fsm_wait_fn(struct fsm *f, const struct resp_arg *argv, size_t argc,
    uint64_t *cursor, bool last, struct buf *out);
typedef void serve_fn(const struct request *q);
/* Returns false if the request stays as it is. */
typedef bool rewrite_fn(const struct resp_arg *argv, size_t argc,
    struct spelling *room);

struct command {
	const char *name;	/* NULL ends a table */
	size_t min, max;	/* arguments, counting the name */
	enum role role;		/* the least that a client needs */
	unsigned int flags;
	enum command_kind kind;
	/* The cluster level from which it may enter the log; see FSM_LEVEL. */
	unsigned int level;

	/* The kind says which of these is set; a transaction has none. */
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

/* The first row for this request that has all of flags, or NULL. */
const struct command	*command_search(const struct command *table,
			    const struct resp_arg *argv, size_t argc,
			    unsigned int flags);
/* The row of state_commands with this name, or NULL. */
const struct command	*command_find(const struct resp_arg *name);

/* In the following, c may be NULL. */

/* Does the command take so many arguments? */
bool	command_fits(const struct command *c, size_t argc);
/* Zeros if the arguments do not fit. */
struct traits	command_traits(const struct command *c,
		    const struct resp_arg *argv, size_t argc);
/*
 * Some commands of Redis are other spellings of ours: SETEX is SET with EX,
 * and a date is a TTL.  If this one is, *argv points into room afterwards.
 * Returns the row of the result.
 */
const struct command	*command_rewrite(const struct command *c,
			    const struct resp_arg **argv, size_t *argc,
			    struct spelling *room);

#endif /* CMD_RAFTNODE_STATE_COMMAND_H */
