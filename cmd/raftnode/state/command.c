/* command: the table of commands, and what is known of one before it runs. */

#include "inside.h"

#define ANY	RESP_ARGS_MAX
#define KEY	(FSM_IN_TXN | FSM_IN_SCRIPT)
#define KEY_2	(KEY | FSM_LEVEL_2)
#define KEYS	(KEY | FSM_ALL_KEYS)
#define PAIRS	(KEY | FSM_PAIRS)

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

/* The most usual ones first: the table is searched in order. */
static const struct command commands[] = {
	{ "GET", FSM_READ, KEY | FSM_VALUES, 2, 2, read_get, NULL },
	{ "SET", FSM_WRITE, KEY | FSM_GROWS, 3, 16, key_set, NULL },
	{ "INCR", FSM_WRITE, KEY | FSM_GROWS, 2, 2, key_incr, NULL },
	{ "DEL", FSM_WRITE, KEYS, 2, ANY, key_del, NULL },
	{ "MGET", FSM_READ, KEYS | FSM_VALUES, 2, ANY, read_mget, NULL },
	{ "MSET", FSM_WRITE, PAIRS | FSM_GROWS, 3, ANY, key_mset, NULL },
	{ TXN_WRITE, FSM_WRITE, FSM_OF_NODES | FSM_LEVEL_2, 2, ANY, NULL, NULL },
	{ TXN_READ, FSM_READ, FSM_OF_NODES, 2, ANY, NULL, NULL },
	{ FSM_STAMP, FSM_READ, FSM_OF_NODES, 2, ANY, watch_stamp, NULL },
	{ "KEEPALIVE", FSM_WRITE, 0, 3, 3, lock_keepalive, NULL },
	{ "LOCK", FSM_WRITE, FSM_GROWS, 4, 7, lock_lock, NULL },
	{ "UNLOCK", FSM_WRITE, 0, 3, 3, lock_unlock, NULL },
	{ "LOCKWAIT", FSM_WAIT, 0, 4, 4, NULL, lock_wait },
	{ "ELECT", FSM_WRITE, FSM_GROWS, 5, 6, lock_elect, NULL },
	{ "RESIGN", FSM_WRITE, 0, 3, 3, lock_unlock, NULL },
	{ "HOLDER", FSM_READ, 0, 2, 2, lock_holder, NULL },
	{ "LOCKS", FSM_READ, 0, 1, 1, lock_list, NULL },
	{ "PROPOSE", FSM_WRITE, FSM_IN_TXN | FSM_GROWS, 2, ANY, ring_propose, NULL },
	{ "RWATCH", FSM_WAIT, 0, 4, 5, NULL, ring_watch },
	{ "TAIL", FSM_WAIT, 0, 3, 4, NULL, ring_tail },
	{ "DELIF", FSM_WRITE, KEY, 2, 8, key_delif, NULL },
	{ "INCRBY", FSM_WRITE, KEY | FSM_GROWS, 3, 3, key_incr, NULL },
	{ "DECR", FSM_WRITE, KEY | FSM_GROWS, 2, 2, key_incr, NULL },
	{ "DECRBY", FSM_WRITE, KEY | FSM_GROWS, 3, 3, key_incr, NULL },
	{ "EXPIRE", FSM_WRITE, KEY, 3, 5, expire_set, NULL },
	{ "PEXPIRE", FSM_WRITE, KEY, 3, 5, expire_set, NULL },
	{ "PERSIST", FSM_WRITE, KEY, 2, 2, expire_persist, NULL },
	{ "GETDEL", FSM_WRITE, KEY_2 | FSM_VALUES, 2, 2, string_getdel, NULL },
	{ "GETEX", FSM_WRITE, KEY_2 | FSM_VALUES, 2, 4, expire_getex, NULL },
	{ "APPEND", FSM_WRITE, KEY_2 | FSM_GROWS, 3, 3, string_append, NULL },
	{ "SETRANGE", FSM_WRITE, KEY_2 | FSM_GROWS, 4, 4, string_setrange, NULL },
	{ "GETRANGE", FSM_READ, KEY | FSM_VALUES, 4, 4, string_getrange, NULL },
	{ "SETNX", FSM_WRITE, KEY_2 | FSM_GROWS, 3, 3, string_msetnx, NULL },
	{ "MSETNX", FSM_WRITE, PAIRS | FSM_LEVEL_2 | FSM_GROWS, 3, ANY, string_msetnx,
	    NULL },
	{ "GETREV", FSM_READ, FSM_IN_TXN | FSM_VALUES, 2, 2, read_getrev, NULL },
	{ "EXISTS", FSM_READ, KEYS, 2, ANY, read_exists, NULL },
	{ "STRLEN", FSM_READ, KEY, 2, 2, read_strlen, NULL },
	{ "TYPE", FSM_READ, KEY, 2, 2, read_type, NULL },
	{ "TTL", FSM_READ, KEY, 2, 2, read_ttl, NULL },
	{ "PTTL", FSM_READ, KEY, 2, 2, read_ttl, NULL },
	{ "KEYS", FSM_READ, 0, 2, 2, read_keys, NULL },
	{ "SCAN", FSM_READ, 0, 2, 8, read_scan, NULL },
	{ "LIST", FSM_READ, 0, 2, 5, read_list, NULL },
	{ "DBSIZE", FSM_READ, FSM_IN_TXN, 1, 1, read_dbsize, NULL },
	{ "REVISION", FSM_READ, FSM_IN_TXN, 1, 1, read_revision, NULL },
	{ "RECORDS", FSM_READ, 0, 1, 1, read_records, NULL },
	{ FSM_RECOVERED, FSM_WRITE, 0, 1, 1, ring_recovered, NULL },
	{ "GONE", FSM_INNER, 0, 3, 3, lock_gone, NULL },
	{ FSM_RAISE, FSM_INNER, 0, 2, 2, raise_level, NULL },
};

const struct command *
command_find(const struct resp_arg *name)
{
	size_t i;

	for (i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
		if (resp_is(name, commands[i].name))
			return &commands[i];
	return NULL;
}

enum fsm_kind
fsm_kind(const struct resp_arg *argv, size_t argc)
{
	const struct command *c;

	if (argc == 0 || (c = command_find(&argv[0])) == NULL || c->kind == FSM_INNER)
		return FSM_NOTMINE;
	return argc < c->min || argc > c->max ? FSM_MISUSED : c->kind;
}

bool
fsm_grows(struct fsm *f, const struct resp_arg *argv)
{
	const struct command *c = command_find(&argv[0]);

	if (c != NULL && (c->fn == lock_lock || c->fn == lock_elect))
		return lock_member(f, &argv[1], &argv[2]) == NULL;
	if (resp_is(argv, TXN_WRITE))
		return !resp_is(&argv[1], "0");
	return c != NULL && (c->traits & FSM_GROWS) != 0;
}

unsigned int
fsm_traits(const struct resp_arg *argv, size_t argc)
{
	const struct command *c = command_find(argv);
	unsigned int traits;

	if (c == NULL || argc < c->min || argc > c->max)
		return 0;
	traits = c->traits;
	if (c->fn == expire_set && argc > 3)
		traits |= FSM_LEVEL_2;
	if (argc <= 3 || (c->fn != key_set && c->fn != key_delif))
		return traits;
	if (key_option(argv, argc, "GET") != 0)
		traits |= FSM_LEVEL_2 | FSM_VALUES;
	if (key_option(argv, argc, "IFREV") != 0 || key_option(argv, argc, "FENCE") != 0)
		traits &= ~(unsigned int)FSM_IN_SCRIPT;
	return traits;
}
