/* command: the table of commands, and what is known of one before it runs. */

#include "command.h"

#include "inside.h"

#define ANY	RESP_ARGS_MAX
#define LOCAL	(FROM_CLIENT | IN_SESSION)	/* never reaches the leader */
#define PUBLIC	(LOCAL | IN_FORWARD)
#define KEY	(PUBLIC | IN_TXN | IN_SCRIPT)
#define KEYS	(KEY | ALL_KEYS)
#define PAIRS	(KEY | KEY_PAIRS)

/* LEVEL n: the cluster's level is n, or more already */
static void
raise_level(struct fsm *f, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	int64_t n;

	(void)argc;
	if (fsm_number(&argv[1], 1, FSM_LEVEL, &n) &&
	    (uint64_t)n > f->level) {
		f->level = (uint64_t)n;
		lock_no_leases(f);
	}
	(void)fsm_put(f, resp_int(out, (int64_t)f->level));
}

static void
read_set_options(const struct resp_arg *argv, size_t argc,
    struct traits *traits)
{
	if (argc <= 3)
		return;
	if (key_option(argv, argc, "GET") != 0) {
		traits->level = 2;
		traits->flags |= GIVES_VALUES;
	}
	if (key_option(argv, argc, "IFREV") != 0 ||
	    key_option(argv, argc, "FENCE") != 0)
		traits->flags &= ~(unsigned int)IN_SCRIPT;
}

static void
read_expire_options(const struct resp_arg *argv, size_t argc,
    struct traits *traits)
{
	(void)argv;
	if (argc > 3)
		traits->level = 2;
}

/* The most usual ones first: the table is searched in order. */
const struct command state_commands[] = {
	{ "GET", 2, 2, ROLE_READ, KEY | GIVES_VALUES, COMMAND_READ,
	    .run = read_get },
	{ "SET", 3, 16, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_set, .rewrite = spell_date_option,
	    .read_options = read_set_options },
	{ "INCR", 2, 2, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_incr },
	{ "DEL", 2, ANY, ROLE_WRITE, KEYS, COMMAND_WRITE, .level = 0,
	    .run = key_del },
	{ "MGET", 2, ANY, ROLE_READ, KEYS | GIVES_VALUES, COMMAND_READ,
	    .run = read_mget },
	{ "MSET", 3, ANY, ROLE_WRITE, PAIRS | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_mset },
	{ TXN_WRITE, 2, ANY, ROLE_WRITE, IN_FORWARD, COMMAND_WRITE, .level = 2,
	    .run = NULL },
	{ TXN_READ, 2, ANY, ROLE_READ, IN_FORWARD, COMMAND_READ, .run = NULL },
	{ FSM_STAMP, 2, ANY, ROLE_READ, IN_FORWARD, COMMAND_READ,
	    .run = watch_stamp },
	{ "KEEPALIVE", 3, 3, ROLE_WRITE, PUBLIC, COMMAND_WRITE, .level = 0,
	    .run = lock_keepalive },
	{ "LOCK", 4, 7, ROLE_WRITE, PUBLIC | GROWS, COMMAND_WRITE, .level = 0,
	    .run = lock_lock },
	{ "UNLOCK", 3, 3, ROLE_WRITE, PUBLIC, COMMAND_WRITE, .level = 0,
	    .run = lock_unlock },
	{ "LOCKWAIT", 4, 4, ROLE_READ, LOCAL, COMMAND_WAIT, .wait = lock_wait },
	{ "ELECT", 5, 6, ROLE_WRITE, PUBLIC | GROWS, COMMAND_WRITE, .level = 0,
	    .run = lock_elect },
	{ "RESIGN", 3, 3, ROLE_WRITE, PUBLIC, COMMAND_WRITE, .level = 0,
	    .run = lock_unlock },
	{ "HOLDER", 2, 2, ROLE_READ, PUBLIC, COMMAND_READ, .run = lock_holder },
	{ "HOLDERWAIT", 4, 4, ROLE_READ, LOCAL, COMMAND_WAIT,
	    .wait = lock_holder_wait },
	{ "LOCKS", 1, 1, ROLE_READ, PUBLIC, COMMAND_READ, .run = lock_list },
	{ "PROPOSE", 2, ANY, ROLE_WRITE, PUBLIC | IN_TXN | GROWS, COMMAND_WRITE,
	    .level = 0, .run = ring_propose },
	{ "RWATCH", 4, 5, ROLE_READ, LOCAL, COMMAND_WAIT, .wait = ring_watch },
	{ "TAIL", 3, 4, ROLE_READ, LOCAL, COMMAND_WAIT, .wait = ring_tail },
	{ "DELIF", 2, 8, ROLE_WRITE, KEY, COMMAND_WRITE, .level = 0,
	    .run = key_delif, .read_options = read_set_options },
	{ "INCRBY", 3, 3, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_incr },
	{ "DECR", 2, 2, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_incr },
	{ "DECRBY", 3, 3, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 0,
	    .run = key_incr },
	{ "EXPIRE", 3, 5, ROLE_WRITE, KEY, COMMAND_WRITE, .level = 0,
	    .run = expire_set, .read_options = read_expire_options },
	{ "PEXPIRE", 3, 5, ROLE_WRITE, KEY, COMMAND_WRITE, .level = 0,
	    .run = expire_set, .read_options = read_expire_options },
	{ "PERSIST", 2, 2, ROLE_WRITE, KEY, COMMAND_WRITE, .level = 0,
	    .run = expire_persist },
	{ "GETDEL", 2, 2, ROLE_WRITE, KEY | GIVES_VALUES, COMMAND_WRITE,
	    .level = 2, .run = string_getdel },
	{ "GETEX", 2, 4, ROLE_WRITE, KEY | GIVES_VALUES, COMMAND_WRITE,
	    .level = 2, .run = expire_getex, .rewrite = spell_date_option },
	{ "APPEND", 3, 3, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 2,
	    .run = string_append },
	{ "SETRANGE", 4, 4, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 2,
	    .run = string_setrange },
	{ "GETRANGE", 4, 4, ROLE_READ, KEY | GIVES_VALUES, COMMAND_READ,
	    .run = string_getrange },
	{ "SETNX", 3, 3, ROLE_WRITE, KEY | GROWS, COMMAND_WRITE, .level = 2,
	    .run = string_msetnx },
	{ "MSETNX", 3, ANY, ROLE_WRITE, PAIRS | GROWS, COMMAND_WRITE,
	    .level = 2, .run = string_msetnx },
	{ "GETREV", 2, 2, ROLE_READ, PUBLIC | IN_TXN | GIVES_VALUES,
	    COMMAND_READ, .run = read_getrev },
	{ "EXISTS", 2, ANY, ROLE_READ, KEYS, COMMAND_READ, .run = read_exists },
	{ "STRLEN", 2, 2, ROLE_READ, KEY, COMMAND_READ, .run = read_strlen },
	{ "TYPE", 2, 2, ROLE_READ, KEY, COMMAND_READ, .run = read_type },
	{ "TTL", 2, 2, ROLE_READ, KEY, COMMAND_READ, .run = read_ttl },
	{ "PTTL", 2, 2, ROLE_READ, KEY, COMMAND_READ, .run = read_ttl },
	{ "KEYS", 2, 2, ROLE_READ, PUBLIC, COMMAND_READ, .run = read_keys },
	{ "SCAN", 2, 8, ROLE_READ, PUBLIC, COMMAND_READ, .run = read_scan },
	{ "LIST", 2, 5, ROLE_READ, PUBLIC, COMMAND_READ, .run = read_list },
	{ "DBSIZE", 1, 1, ROLE_READ, PUBLIC | IN_TXN, COMMAND_READ,
	    .run = read_dbsize },
	{ "REVISION", 1, 1, ROLE_READ, PUBLIC | IN_TXN, COMMAND_READ,
	    .run = read_revision },
	{ "RECORDS", 1, 1, ROLE_READ, PUBLIC, COMMAND_READ,
	    .run = read_records },
	{ FSM_RECOVERED, 1, 1, ROLE_ADMIN, PUBLIC, COMMAND_WRITE, .level = 0,
	    .run = ring_recovered },
	{ "SETEX", 4, 4, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = spell_setex },
	{ "PSETEX", 4, 4, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = spell_setex },
	{ "GETSET", 3, 3, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = spell_getset },
	{ "EXPIREAT", 3, 5, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = spell_expireat },
	{ "PEXPIREAT", 3, 5, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = spell_expireat },
	{ "UNLINK", 2, ANY, ROLE_WRITE, LOCAL, COMMAND_ALIAS,
	    .rewrite = spell_unlink },
	/* Only the leader itself proposes these two. */
	{ "GONE", 3, 3, ROLE_ADMIN, 0, COMMAND_WRITE, .level = 0,
	    .run = lock_gone },
	{ FSM_RAISE, 2, 2, ROLE_ADMIN, 0, COMMAND_WRITE, .level = 0,
	    .run = raise_level },
	{ .name = NULL }
};

const struct command *
command_search(const struct command *table, const struct resp_arg *argv,
    size_t argc, unsigned int flags)
{
	for (const struct command *c = table; c->name != NULL; c++) {
		if (!resp_is(argv, c->name) || (c->flags & flags) != flags)
			continue;
		if (c->subcommand == NULL ||
		    (argc > 1 && resp_is(&argv[1], c->subcommand)))
			return c;
	}
	return NULL;
}

const struct command *
command_find(const struct resp_arg *name)
{
	return command_search(state_commands, name, 1, 0);
}

bool
command_fits(const struct command *c, size_t argc)
{
	return c != NULL && argc >= c->min && argc <= c->max;
}

struct traits
command_traits(const struct command *c, const struct resp_arg *argv,
    size_t argc)
{
	struct traits traits = { 0 };

	if (!command_fits(c, argc))
		return traits;
	traits.flags = c->flags;
	traits.level = c->level;
	if (c->read_options != NULL)
		c->read_options(argv, argc, &traits);
	return traits;
}

const struct command *
command_rewrite(const struct command *c, const struct resp_arg **argv,
    size_t *argc, struct spelling *room)
{
	if (!command_fits(c, *argc) || c->rewrite == NULL ||
	    !c->rewrite(*argv, *argc, room))
		return c;
	*argv = room->argv;
	*argc = room->argc;
	return command_find(room->argv);
}

bool
fsm_grows(struct fsm *f, const struct command *c, const struct resp_arg *argv)
{
	if (c->run == lock_lock || c->run == lock_elect)
		return lock_member(f, &argv[1], &argv[2]) == NULL;
	if (resp_is(argv, TXN_WRITE))
		return !resp_is(&argv[1], "0");
	return (c->flags & GROWS) != 0;
}
