/* inside: what the files of the script's process share. */
#ifndef CMD_RAFTNODE_SCRIPT_INSIDE_H
#define CMD_RAFTNODE_SCRIPT_INSIDE_H

#include <unistd.h>

#include <lauxlib.h>

#include "cmd/raftnode/state/fsm.h"
#include "script.h"

static inline void
script_must(int rc)
{
	if (rc != 0)
		_exit(SCRIPT_NO_MEMORY);
}

/* confine.c: from now on, only compute and use descriptor 0 */
bool	confine(void);

/* lua_value.c: replies as values of Lua, by the rules of Redis */
void	value_push(lua_State *lua, struct resp_arg *reply);
void	value_wrap(lua_State *lua, const char *field);	/* the top becomes {field = top} */
void	value_reply(lua_State *lua, struct buf *out);	/* pops */
void	value_error(lua_State *lua, struct buf *out);	/* the same for what was thrown */

/* sandbox.c: command is redis.pcall() */
lua_State	*sandbox_open(lua_CFunction command);
/* argv is text numkeys arg...; the reply is appended. */
void	sandbox_run(lua_State *lua, const struct resp_arg *argv, size_t argc,
	    struct buf *out);

#endif /* CMD_RAFTNODE_SCRIPT_INSIDE_H */
