/*
 * script: the loop of the process, and the commands of a script, tried on a
 * draft.
 */

#include "script.h"

#include <sys/time.h>

#include <stdio.h>
#include <stdlib.h>

#include "inside.h"

#define CHUNK		65536
#define ARRAY_HEAD_MAX	16	/* bytes of "*COUNT\r\n" */
/* in the registry: the keys that were copied or asked for */
#define KNOWN		"known"

static struct fsm *draft;
static uint64_t unix_us;
static struct buf to_node, answer;
static size_t txn_answer_len;	/* of the writes of this run */

static void
flush(void)
{
	for (size_t at = 0; at < to_node.len;) {
		ssize_t n = write(STDIN_FILENO, to_node.data + at,
		    to_node.len - at);

		if (n <= 0)
			_exit(0);
		at += (size_t)n;
	}
	to_node.len = 0;
}

static void
tell(const struct resp_arg *argv, size_t argc)
{
	script_must(resp_command(&to_node, argv, argc));
	if (to_node.len > CHUNK)
		flush();
}

/*
 * Once its answer is too long, a transaction skips writes that the script saw
 * succeed.
 */
static void
tell_write(const struct resp_arg *argv, size_t argc)
{
	txn_answer_len += answer.len;
	if (ARRAY_HEAD_MAX + txn_answer_len > FSM_TXN_BYTES)
		_exit(SCRIPT_LONG_REPLY);
	tell(argv, argc);
}

/* True the first time. */
static bool
meet(lua_State *lua, const struct resp_arg *key)
{
	bool first;

	lua_getfield(lua, LUA_REGISTRYINDEX, KNOWN);
	lua_pushlstring(lua, (const char *)key->data, key->len);
	lua_pushvalue(lua, -1);
	lua_rawget(lua, -3);
	first = lua_isnil(lua, -1);
	lua_pop(lua, 1);
	lua_pushboolean(lua, true);
	lua_rawset(lua, -3);
	lua_pop(lua, 1);
	return first;
}

static size_t
distance_between_keys(unsigned int flags, size_t argc)
{
	if ((flags & ALL_KEYS) != 0)
		return 1;
	if ((flags & KEY_PAIRS) != 0)
		return 2;
	return argc;
}

/*
 * A key without a copy seems absent.  The run goes on, to find more such keys.
 */
static const char *
try_command(lua_State *lua, const struct command *c,
    const struct resp_arg *argv, size_t argc)
{
	unsigned int flags = command_get_traits(c, argv, argc).flags;
	size_t step = distance_between_keys(flags, argc);
	char seconds[24], rest[24];

	answer.len = 0;
	if (argc == 1 && resp_is(argv, "TIME")) {
		script_must(resp_command(&answer, (struct resp_arg[]){
		    resp_decimal(seconds, (int64_t)unix_us / 1000000),
		    resp_decimal(rest, (int64_t)unix_us % 1000000) }, 2));
		return NULL;
	}
	if (c != NULL && !command_accepts_argc(c, argc))
		return "ERR wrong number of arguments";
	if (c == NULL || (flags & IN_SCRIPT) == 0)
		return lua_pushfstring(lua, "ERR '%s' or one of its options is "
		    "unknown, or not allowed in a script",
		    lua_tostring(lua, 1));
	if (fsm_has_repeated_option(argv, argc))
		return FSM_REPEATED_OPTION;
	for (size_t i = 1; i < argc; i += step)
		if (argv[i].len <= FSM_KEY_MAX && meet(lua, &argv[i]))
			tell((struct resp_arg[]){ resp_word("NEED"), argv[i] },
			    2);
	script_must(fsm_run_on_draft(draft, argv, argc, &answer));
	if (c->kind == COMMAND_WRITE && answer.data[0] != '-')
		tell_write(argv, argc);
	return NULL;
}

static int
refuse(lua_State *lua, const char *error)
{
	lua_pushstring(lua, error);
	value_wrap(lua, "err");
	return 1;
}

/* redis.pcall() */
static int
command(lua_State *lua)
{
	static struct resp_arg words[RESP_ARGS_MAX];
	static struct rewritten_request room;
	size_t argc = (size_t)lua_gettop(lua);
	const struct resp_arg *argv = words;
	const struct command *c;
	const char *error;
	char number[32];

	if (argc == 0 || argc > RESP_ARGS_MAX)
		return refuse(lua, "ERR a command has 1 to 1024 arguments");
	for (int i = 1; i <= (int)argc; i++) {
		/* Lua would keep 14 digits */
		if (lua_type(lua, i) == LUA_TNUMBER) {
			(void)snprintf(number, sizeof(number), "%.17g",
			    lua_tonumber(lua, i));
			lua_pushstring(lua, number);
			lua_replace(lua, i);
		}
		words[i - 1].data = (const void *)lua_tolstring(lua, i,
		    &words[i - 1].len);
		if (words[i - 1].data == NULL)
			return refuse(lua,
			    "ERR arguments must be strings or numbers");
	}
	room.unix_ms = (int64_t)unix_us / 1000;
	c = command_rewrite(command_find(argv), &argv, &argc, &room);
	if ((error = try_command(lua, c, argv, argc)) != NULL)
		return refuse(lua, error);
	value_push(lua, &(struct resp_arg){ answer.data, answer.len });
	return 1;
}

static void
new_draft(lua_State *lua)
{
	txn_answer_len = 0;
	fsm_close(draft);
	script_must(fsm_open(&draft,
	    &(struct fsm_limits){ .state_bytes = SCRIPT_MEMORY }));
	lua_newtable(lua);
	lua_setfield(lua, LUA_REGISTRYINDEX, KNOWN);
	if (setitimer(ITIMER_PROF,
	    &(struct itimerval){ .it_value.tv_sec = SCRIPT_SECONDS },
	    NULL) == -1)
		_exit(SCRIPT_UNCONFINED);
}

/*
 * Each answer leaves before the next run, so the node knows which script ended
 * us.
 */
static void
obey(lua_State *lua, const struct resp_arg *argv, size_t argc)
{
	struct buf reply = { 0 };

	if (resp_is(argv, "RUN")) {
		(void)resp_parse_number(&argv[1], INT64_MAX, &unix_us);
		/* each run of a request draws the same */
		srand((unsigned int)unix_us);
		sandbox_run(lua, argv + 2, argc - 2, &reply);
		tell((struct resp_arg[]){ resp_word("DONE"),
		    { reply.data, reply.len } }, 2);
		flush();
		new_draft(lua);
	} else {
		(void)meet(lua, &argv[1]);
		script_must(fsm_run_on_draft(draft, argv, argc, &reply));
	}
	buf_release(&reply);
}

void
script_main(void)
{
	static struct resp_request r;
	struct buf in = { 0 };
	lua_State *lua;

	if (!confine())
		_exit(SCRIPT_UNCONFINED);
	lua = sandbox_open(command);
	new_draft(lua);
	for (;;) {
		struct resp_arg rest;
		ssize_t n;

		script_must(buf_reserve(&in, CHUNK));
		if ((n = read(STDIN_FILENO, in.data + in.len, CHUNK)) <= 0)
			_exit(0);
		in.len += (size_t)n;
		for (rest = (struct resp_arg){ in.data,
		    in.len }; resp_take_request(&rest, &r);)
			obey(lua, r.argv, r.argc);
		buf_drop(&in, in.len - rest.len);
	}
}
