/*
 * lua_value: convert replies to Lua values and back, without running Lua code.
 */

#include "inside.h"

#define DEPTH_MAX	32

void
value_wrap_in_table(lua_State *lua, const char *field)
{
	lua_createtable(lua, 0, 1);
	lua_insert(lua, -2);
	lua_setfield(lua, -2, field);
}

void
value_push_reply(lua_State *lua,	/* NOLINT(misc-no-recursion) */
    struct resp_arg *reply)
{
	struct resp_arg text;
	int64_t number;
	int type = resp_take_element(reply, &number, &text);

	if (type == ':') {
		lua_pushnumber(lua, (lua_Number)number);
	} else if (number < 0) {
		lua_pushboolean(lua, false);
	} else if (type == '*') {
		lua_createtable(lua, (int)number, 0);
		for (int i = 1; i <= number; i++) {
			value_push_reply(lua, reply);
			lua_rawseti(lua, -2, i);
		}
	} else {
		lua_pushlstring(lua, (const char *)text.data, text.len);
		if (type != '$')
			value_wrap_in_table(lua, type == '+' ? "ok" : "err");
	}
}

static void
put_line_reply(struct buf *out, const char *head, const char *text)
{
	script_check_alloc(buf_put_str(out, head));
	for (; *text != '\0'; text++)
		script_check_alloc(buf_put_byte(out,
		    *text == '\r' || *text == '\n' ? ' ' : *text));
	script_check_alloc(buf_put_str(out, "\r\n"));
}

/* Append a string field of the top table, or return false if it has none. */
static bool
put_field_as_reply(lua_State *lua, const char *field, const char *head,
    struct buf *out)
{
	bool found;

	lua_pushstring(lua, field);
	lua_rawget(lua, -2);
	found = lua_type(lua, -1) == LUA_TSTRING;
	if (found)
		put_line_reply(out, head, lua_tostring(lua, -1));
	lua_pop(lua, 1);
	return found;
}

/* An array ends at its first nil. */
static int
count_array_elements(lua_State *lua)
{
	for (int cnt = 0;; cnt++) {
		bool end;

		lua_rawgeti(lua, -1, cnt + 1);
		end = lua_isnil(lua, -1);
		lua_pop(lua, 1);
		if (end)
			return cnt;
	}
}

void
value_pop_as_reply(lua_State *lua,	/* NOLINT(misc-no-recursion) */
    struct buf *out)
{
	int type = lua_type(lua, -1);

	if (type == LUA_TSTRING) {
		script_check_alloc(
		    resp_bulk(out, lua_tostring(lua, -1), lua_objlen(lua, -1)));
	} else if (type == LUA_TNUMBER) {
		lua_Number n = lua_tonumber(lua, -1);
		bool fits = n > (lua_Number)INT64_MIN &&
		    n < (lua_Number)INT64_MAX;

		script_check_alloc(
		    resp_int(out, fits ? (int64_t)n : INT64_MIN));
	} else if (type != LUA_TTABLE) {
		script_check_alloc(
		    type == LUA_TBOOLEAN && lua_toboolean(lua, -1) ?
		    resp_int(out, 1) : resp_nil(out));
	} else if (lua_gettop(lua) > DEPTH_MAX || !lua_checkstack(lua, 2)) {
		put_line_reply(out, "-",
		    "ERR the tables of the result are nested too deeply");
	} else if (!put_field_as_reply(lua, "err", "-", out) &&
	    !put_field_as_reply(lua, "ok", "+", out)) {
		int cnt = count_array_elements(lua);

		script_check_alloc(resp_array(out, (size_t)cnt));
		for (int i = 1; i <= cnt; i++) {
			lua_rawgeti(lua, -1, i);
			value_pop_as_reply(lua, out);
		}
	}
	if (out->len > FSM_TXN_BYTES)
		_exit(SCRIPT_LONG_REPLY);
	lua_pop(lua, 1);
}

void
value_pop_as_error(lua_State *lua, struct buf *out)
{
	if (!lua_istable(lua, -1) || !put_field_as_reply(lua, "err", "-", out))
		put_line_reply(out, "-ERR ",
		    lua_isstring(lua, -1) ? lua_tostring(lua, -1) :
		    "the script failed");
	lua_pop(lua, 1);
}
