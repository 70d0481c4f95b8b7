/*
 * command_table: the table of the commands that use the state, and its lookup.
 */

#include "command.h"

#include "inside.h"

#define ANY	RESP_ARGS_MAX
#define LOCAL	(FROM_CLIENT | IN_SESSION)	/* never reaches the leader */
#define PUBLIC	(LOCAL | IN_FORWARD)
#define KEY	(PUBLIC | IN_TXN | IN_SCRIPT)
#define KEYS	(KEY | ALL_KEYS)
#define PAIRS	(KEY | KEY_PAIRS)

/* "LEVEL n" raises the cluster level to n.  It never lowers the level. */
static void
raise_feature_level(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	int64_t n;

	(void)argc;
	if (arg_parse_int(&argv[1], 1, FSM_LEVEL, &n) &&
	    (uint64_t)n > fsm->level) {
		fsm->level = (uint64_t)n;
		lock_clear_waiter_leases(fsm);
	}
	(void)fsm_check_alloc(fsm, resp_int(out, (int64_t)fsm->level));
}

static void
adjust_traits_for_set(const struct resp_arg *argv, size_t argc,
    struct traits *traits)
{
	if (argc <= 3)
		return;
	if (key_find_option(argv, argc, "GET") != 0) {
		traits->level = 2;
		traits->flags |= RETURNS_VALUES;
	}
	if (key_find_option(argv, argc, "IFREV") != 0 ||
	    key_find_option(argv, argc, "FENCE") != 0)
		traits->flags &= ~(unsigned int)IN_SCRIPT;
}

static void
adjust_traits_for_expire(const struct resp_arg *argv, size_t argc,
    struct traits *traits)
{
	(void)argv;
	if (argc > 3)
		traits->level = 2;
}

/* The table is searched in order, so the most common commands come first. */
const struct command state_commands[] = {
	{ "GET", 2, 2, ROLE_READ, KEY | RETURNS_VALUES, COMMAND_READ,
	    .run = read_get },
	{ "SET", 3, 16, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_set, .rewrite = rewrite_date_option,
	    .read_options = adjust_traits_for_set },
	{ "INCR", 2, 2, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_incr },
	{ "DEL", 2, ANY, ROLE_WRITE, KEYS, COMMAND_WRITE, .level = 0,
	    .run = key_del },
	{ "MGET", 2, ANY, ROLE_READ, KEYS | RETURNS_VALUES, COMMAND_READ,
	    .run = read_mget },
	{ "MSET", 3, ANY, ROLE_WRITE, PAIRS | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_mset },
	{ TXN_WRITE, 2, ANY, ROLE_WRITE, IN_FORWARD, COMMAND_WRITE, .level = 2,
	    .run = NULL },
	{ TXN_READ, 2, ANY, ROLE_READ, IN_FORWARD, COMMAND_READ, .run = NULL },
	{ FSM_STAMP, 2, ANY, ROLE_READ, IN_FORWARD, COMMAND_READ,
	    .run = watch_reply_key_versions },
	{ "KEEPALIVE", 3, 3, ROLE_WRITE, PUBLIC, COMMAND_WRITE, .level = 0,
	    .run = lock_keepalive },
	{ "LOCK", 4, 7, ROLE_WRITE, PUBLIC | GROWS, COMMAND_WRITE, .level = 0,
	    .run = lock_acquire },
	{ "UNLOCK", 3, 3, ROLE_WRITE, PUBLIC, COMMAND_WRITE, .level = 0,
	    .run = lock_release },
	{ "LOCKWAIT", 4, 4, ROLE_READ, LOCAL, COMMAND_WAIT, .wait = lock_wait },
	{ "ELECT", 5, 6, ROLE_WRITE, PUBLIC | GROWS, COMMAND_WRITE, .level = 0,
	    .run = lock_elect },
	{ "RESIGN", 3, 3, ROLE_WRITE, PUBLIC, COMMAND_WRITE, .level = 0,
	    .run = lock_release },
	{ "HOLDER", 2, 2, ROLE_READ, PUBLIC, COMMAND_READ,
	    .run = lock_get_holder },
	{ "HOLDERWAIT", 4, 4, ROLE_READ, LOCAL, COMMAND_WAIT,
	    .wait = lock_wait_for_holder_change },
	{ "LOCKS", 1, 1, ROLE_READ, PUBLIC, COMMAND_READ, .run = lock_list },
	{ "PROPOSE", 2, ANY, ROLE_WRITE, PUBLIC | IN_TXN | GROWS, COMMAND_WRITE,
	    .level = 0, .run = ring_append_records },
	{ "RWATCH", 4, 5, ROLE_READ, LOCAL, COMMAND_WAIT,
	    .wait = ring_watch_key_changes },
	{ "TAIL", 3, 4, ROLE_READ, LOCAL, COMMAND_WAIT,
	    .wait = ring_tail_records },
	{ "DELIF", 2, 8, ROLE_WRITE, KEY, COMMAND_WRITE, .level = 0,
	    .run = key_delif, .read_options = adjust_traits_for_set },
	{ "INCRBY", 3, 3, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_incr },
	{ "DECR", 2, 2, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_incr },
	{ "DECRBY", 3, 3, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_incr },
	{ "EXPIRE", 3, 5, ROLE_WRITE, KEY, COMMAND_WRITE, .level = 0,
	    .run = expire_set, .read_options = adjust_traits_for_expire },
	{ "PEXPIRE", 3, 5, ROLE_WRITE, KEY, COMMAND_WRITE, .level = 0,
	    .run = expire_set, .read_options = adjust_traits_for_expire },
	{ "PERSIST", 2, 2, ROLE_WRITE, KEY, COMMAND_WRITE, .level = 0,
	    .run = expire_persist },
	{ "GETDEL", 2, 2, ROLE_WRITE, KEY | RETURNS_VALUES, COMMAND_WRITE,
	    .level = 2, .run = string_getdel },
	{ "GETEX", 2, 4, ROLE_WRITE, KEY | RETURNS_VALUES, COMMAND_WRITE,
	    .level = 2, .run = expire_getex, .rewrite = rewrite_date_option },
	{ "APPEND", 3, 3, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 2,
	    .run = string_append },
	{ "SETRANGE", 4, 4, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 2,
	    .run = string_setrange },
	{ "GETRANGE", 4, 4, ROLE_READ, KEY | RETURNS_VALUES, COMMAND_READ,
	    .run = string_getrange },
	{ "SETNX", 3, 3, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 2,
	    .run = string_msetnx },
	{ "MSETNX", 3, ANY, ROLE_WRITE, PAIRS | GROWS, COMMAND_WRITE,
	    .level = 2, .run = string_msetnx },
	{ "GETREV", 2, 2, ROLE_READ, PUBLIC | IN_TXN | RETURNS_VALUES,
	    COMMAND_READ, .run = read_value_and_revisions },
	{ "EXISTS", 2, ANY, ROLE_READ, KEYS, COMMAND_READ, .run = read_exists },
	{ "STRLEN", 2, 2, ROLE_READ, KEY, COMMAND_READ, .run = read_strlen },
	{ "TYPE", 2, 2, ROLE_READ, KEY, COMMAND_READ, .run = read_type },
	{ "TTL", 2, 2, ROLE_READ, KEY, COMMAND_READ, .run = read_ttl },
	{ "PTTL", 2, 2, ROLE_READ, KEY, COMMAND_READ, .run = read_ttl },
	{ "KEYS", 2, 2, ROLE_READ, PUBLIC, COMMAND_READ, .run = read_keys },
	{ "SCAN", 2, 8, ROLE_READ, PUBLIC, COMMAND_READ, .run = read_scan },
	{ "LIST", 2, 5, ROLE_READ, PUBLIC, COMMAND_READ,
	    .run = read_list_by_prefix },
	{ "DBSIZE", 1, 1, ROLE_READ, PUBLIC | IN_TXN, COMMAND_READ,
	    .run = read_dbsize },
	{ "REVISION", 1, 1, ROLE_READ, PUBLIC | IN_TXN, COMMAND_READ,
	    .run = read_revision },
	{ "RECORDS", 1, 1, ROLE_READ, PUBLIC, COMMAND_READ,
	    .run = read_record_number_range },
	{ FSM_RECOVERED, 1, 1, ROLE_ADMIN, PUBLIC, COMMAND_WRITE, .level = 0,
	    .run = ring_bump_ids_after_recovery },
	{ "SETEX", 4, 4, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = rewrite_setex },
	{ "PSETEX", 4, 4, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = rewrite_setex },
	{ "GETSET", 3, 3, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = rewrite_getset },
	{ "EXPIREAT", 3, 5, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = rewrite_expireat },
	{ "PEXPIREAT", 3, 5, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = rewrite_expireat },
	{ "UNLINK", 2, ANY, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = rewrite_unlink },
	/* Only the leader itself proposes these two. */
	{ "GONE", 3, 3, ROLE_ADMIN, 0, COMMAND_WRITE, .level = 0,
	    .run = lock_remove_waiter },
	{ FSM_RAISE_LEVEL, 2, 2, ROLE_ADMIN, 0, COMMAND_WRITE, .level = 0,
	    .run = raise_feature_level },
	{ .name = NULL }
};

const struct command *
command_search(const struct command *table, const struct resp_arg *argv,
    size_t argc, unsigned int flags)
{
	for (const struct command *command = table; command->name != NULL;
	    command++) {
		if (!resp_is(argv, command->name) ||
		    (command->flags & flags) != flags)
			continue;
		if (command->subcommand == NULL ||
		    (argc > 1 && resp_is(&argv[1], command->subcommand)))
			return command;
	}
	return NULL;
}

const struct command *
command_find(const struct resp_arg *name)
{
	return command_search(state_commands, name, 1, 0);
}

bool
command_accepts_argc(const struct command *command, size_t argc)
{
	return command != NULL && argc >= command->min && argc <= command->max;
}

struct traits
command_get_traits(const struct command *command, const struct resp_arg *argv,
    size_t argc)
{
	struct traits traits = { 0 };

	if (!command_accepts_argc(command, argc))
		return traits;
	traits.flags = command->flags;
	traits.level = command->level;
	if (command->read_options != NULL)
		command->read_options(argv, argc, &traits);
	return traits;
}

const struct command *
command_rewrite(const struct command *command, const struct resp_arg **argv,
    size_t *argc, struct rewritten_request *rewritten)
{
	if (!command_accepts_argc(command, *argc) || command->rewrite == NULL ||
	    !command->rewrite(*argv, *argc, rewritten))
		return command;
	*argv = rewritten->argv;
	*argc = rewritten->argc;
	return command_find(rewritten->argv);
}

bool
fsm_may_grow(struct fsm *fsm, const struct command *command,
    const struct resp_arg *argv)
{
	if (command->run == lock_acquire || command->run == lock_elect)
		return lock_find_contender(fsm, &argv[1], &argv[2]) == NULL;
	if (resp_is(argv, TXN_WRITE))
		return !resp_is(&argv[1], "0");
	return (command->flags & GROWS) != 0;
}
