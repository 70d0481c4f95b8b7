/* inside: what the files of the script's process share. */
#ifndef CMD_RAFTNODE_SCRIPT_INSIDE_H
#define CMD_RAFTNODE_SCRIPT_INSIDE_H

#include <unistd.h>

#include <lauxlib.h>

#include "cmd/raftnode/state/fsm.h"
#include "script.h"

static inline void
script_check_alloc(int rc)
{
	if (rc != 0)
		_exit(SCRIPT_NO_MEMORY);
}

/*
 * confine_process.c: allow only computing, and I/O on descriptor 0.  False
 * means failure.
 */
bool	confine_process(void);

/*
 * lua_value.c: convert between replies and Lua values, by the rules of Redis.
 */
void	value_push_reply(lua_State *lua, struct resp_arg *reply);

/* Replace the value on top of the stack with the table {field = value}. */
void	value_wrap_in_table(lua_State *lua, const char *field);

void	value_pop_as_reply(lua_State *lua, struct buf *out);
void	value_pop_as_error(lua_State *lua, struct buf *out);

/* sandbox.c: create the interpreter; command implements redis.pcall(). */
lua_State	*sandbox_open(lua_CFunction command);

/* Run a script and append its reply.  argv is "text numkeys arg...". */
void	sandbox_run(lua_State *lua, const struct resp_arg *argv, size_t argc,
	    struct buf *out);

#endif /* CMD_RAFTNODE_SCRIPT_INSIDE_H */
