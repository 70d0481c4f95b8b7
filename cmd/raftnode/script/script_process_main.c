/*
 * script_process_main: the main loop of the Lua process.  A script's commands
 * run on a draft, which is a private state with copies of the script's keys.
 */

#include "script.h"

#include <sys/time.h>

#include <stdio.h>
#include <stdlib.h>

#include "inside.h"

#define CHUNK		65536
#define ARRAY_HEAD_MAX	16	/* bytes of "*COUNT\r\n" */
/* This table in Lua's registry has the keys that were copied or requested. */
#define KNOWN_KEYS	"known"

static struct fsm *draft;
static uint64_t unix_us;
static struct buf to_node, answer;
/* The size of the replies to this run's writes. */
static size_t txn_answer_len;

static void
flush_to_node(void)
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
send_to_node(const struct resp_arg *argv, size_t argc)
{
	script_check_alloc(resp_put_argv(&to_node, argv, argc));
	if (to_node.len > CHUNK)
		flush_to_node();
}

/*
 * Abort if the replies grow too long: the transaction would then skip writes
 * that the script saw succeed.
 */
static void
send_write_to_node(const struct resp_arg *argv, size_t argc)
{
	txn_answer_len += answer.len;
	if (ARRAY_HEAD_MAX + txn_answer_len > FSM_TXN_BYTES)
		_exit(SCRIPT_LONG_REPLY);
	send_to_node(argv, argc);
}

/* Return true if the key was not known before. */
static bool
mark_key_known(lua_State *lua, const struct resp_arg *key)
{
	bool first;

	lua_getfield(lua, LUA_REGISTRYINDEX, KNOWN_KEYS);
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
get_key_argument_step(unsigned int flags, size_t argc)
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
run_on_key_copies(lua_State *lua, const struct command *command,
    const struct resp_arg *argv, size_t argc)
{
	unsigned int flags = command_get_traits(command, argv, argc).flags;
	size_t step = get_key_argument_step(flags, argc);
	char seconds[24], rest[24];

	answer.len = 0;
	if (argc == 1 && resp_is(argv, "TIME")) {
		script_check_alloc(resp_put_argv(&answer, (struct resp_arg[]){
		    resp_int_arg(seconds, (int64_t)unix_us / 1000000),
		    resp_int_arg(rest, (int64_t)unix_us % 1000000) }, 2));
		return NULL;
	}
	if (command != NULL && !command_accepts_argc(command, argc))
		return "ERR wrong number of arguments";
	if (command == NULL || (flags & IN_SCRIPT) == 0)
		return lua_pushfstring(lua, "ERR '%s' or one of its options is "
		    "unknown, or not allowed in a script",
		    lua_tostring(lua, 1));
	if (fsm_has_repeated_option(argv, argc))
		return FSM_REPEATED_OPTION;
	for (size_t i = 1; i < argc; i += step)
		if (argv[i].len <= FSM_KEY_MAX && mark_key_known(lua, &argv[i]))
			send_to_node((struct resp_arg[]){ resp_str_arg("NEED"),
			    argv[i] }, 2);
	script_check_alloc(fsm_run_unlogged(draft, argv, argc, &answer));
	if (command->kind == COMMAND_WRITE && answer.data[0] != '-')
		send_write_to_node(argv, argc);
	return NULL;
}

static int
push_error(lua_State *lua, const char *error)
{
	lua_pushstring(lua, error);
	value_wrap_in_table(lua, "err");
	return 1;
}

static int
run_redis_pcall(lua_State *lua)
{
	static struct resp_arg words[RESP_ARGS_MAX];
	static struct rewritten_request rewritten;
	size_t argc = (size_t)lua_gettop(lua);
	const struct resp_arg *argv = words;
	const struct command *command;
	const char *error;
	char number[32];

	if (argc == 0 || argc > RESP_ARGS_MAX)
		return push_error(lua, "ERR a command has 1 to 1024 arguments");
	for (int i = 1; i <= (int)argc; i++) {
		/* Format numbers here, because Lua keeps only 14 digits. */
		if (lua_type(lua, i) == LUA_TNUMBER) {
			(void)snprintf(number, sizeof(number), "%.17g",
			    lua_tonumber(lua, i));
			lua_pushstring(lua, number);
			lua_replace(lua, i);
		}
		words[i - 1].data = (const void *)lua_tolstring(lua, i,
		    &words[i - 1].len);
		if (words[i - 1].data == NULL)
			return push_error(lua,
			    "ERR arguments must be strings or numbers");
	}
	rewritten.unix_ms = (int64_t)unix_us / 1000;
	command = command_rewrite(command_find(argv), &argv, &argc, &rewritten);
	if ((error = run_on_key_copies(lua, command, argv, argc)) != NULL)
		return push_error(lua, error);
	value_push_reply(lua, &(struct resp_arg){ answer.data, answer.len });
	return 1;
}

static void
reset_for_next_script(lua_State *lua)
{
	txn_answer_len = 0;
	fsm_close(draft);
	script_check_alloc(fsm_open(&draft,
	    &(struct fsm_limits){ .state_bytes = SCRIPT_MEMORY }));
	lua_newtable(lua);
	lua_setfield(lua, LUA_REGISTRYINDEX, KNOWN_KEYS);
	if (setitimer(ITIMER_PROF,
	    &(struct itimerval){ .it_value.tv_sec = SCRIPT_SECONDS },
	    NULL) == -1)
		_exit(SCRIPT_UNCONFINED);
}

/*
 * Flush each result before the next run, so that the node knows which script
 * was running if this process dies.
 */
static void
run_script_or_store_key(lua_State *lua, const struct resp_arg *argv,
    size_t argc)
{
	struct buf reply = { 0 };

	if (resp_is(argv, "RUN")) {
		(void)resp_parse_number(&argv[1], INT64_MAX, &unix_us);
		/* Every attempt of a request gets the same random numbers. */
		srand((unsigned int)unix_us);
		sandbox_run(lua, argv + 2, argc - 2, &reply);
		send_to_node((struct resp_arg[]){ resp_str_arg("DONE"),
		    { reply.data, reply.len } }, 2);
		flush_to_node();
		reset_for_next_script(lua);
	} else {
		(void)mark_key_known(lua, &argv[1]);
		script_check_alloc(fsm_run_unlogged(draft, argv, argc, &reply));
	}
	buf_release(&reply);
}

void
script_main(void)
{
	static struct resp_request request;
	struct buf in = { 0 };
	lua_State *lua;

	if (!confine_process())
		_exit(SCRIPT_UNCONFINED);
	lua = sandbox_open(run_redis_pcall);
	reset_for_next_script(lua);
	for (;;) {
		struct resp_arg rest;
		ssize_t n;

		script_check_alloc(buf_reserve(&in, CHUNK));
		if ((n = read(STDIN_FILENO, in.data + in.len, CHUNK)) <= 0)
			_exit(0);
		in.len += (size_t)n;
		for (rest = (struct resp_arg){ in.data, in.len };
		    resp_take_request(&rest, &request);)
			run_script_or_store_key(lua, request.argv,
			    request.argc);
		buf_drop(&in, in.len - rest.len);
	}
}
