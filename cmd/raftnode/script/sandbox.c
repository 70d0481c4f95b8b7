/*
 * sandbox: run a script in a restricted Lua environment.  All scripts share one
 * interpreter, but no table: each run has globals of its own, and reaches the
 * libraries through proxies.
 */

#include <sha1.h>
#include <stdlib.h>
#include <string.h>

#include <lualib.h>

#include "inside.h"

/*
 * With more memory in use after a run, compiled scripts and garbage are freed.
 */
#define KEEP_BYTES	((size_t)4 << 20)

/*
 * This Lua code receives redis.pcall and redis.sha1hex, and returns the
 * metatable for a script's globals.
 */
static const char prelude[] =
    "local command, sha1hex = ...\n"
    "local function only(from, names)\n"
    "  local t = {}\n"
    "  for name in names:gmatch('%S+') do t[name] = from[name] end\n"
    "  return t\n"
    "end\n"
    "local function refuse() error('Attempt to modify a readonly table', 2) end\n"
    "local function guard(meta, t)\n"
    "  meta.__index, meta.__newindex, meta.__metatable = t, refuse, false\n"
    "  return meta\n"
    "end\n"
    "local function proxy(t)\n"
    "  local p = newproxy(true)\n"
    "  guard(getmetatable(p), t)\n"
    "  return p\n"
    "end\n"
    "local function failed(r) return type(r) == 'table' and r.err end\n"
    "local function caught(ok, ...)\n"
    "  if ok then return ok, ... end\n"
    "  return ok, failed(...) or (...)\n"
    "end\n"
    "local allowed = only(_G, [[_VERSION assert error getmetatable ipairs next pairs\n"
    "  rawequal rawget rawset select setmetatable tonumber tostring type xpcall]])\n"
    "local text = only(string, [[byte char find format gmatch gsub len lower match rep\n"
    "  reverse sub upper]])\n"
    "guard(getmetatable(''), text)\n"
    "allowed.string, allowed.math = proxy(text), proxy(math)\n"
    "allowed.table = proxy(only(table, 'concat getn insert maxn remove sort'))\n"
    "function allowed.pcall(...) return caught(pcall(...)) end\n"
    /* The count of results can overflow in Lua 5.1.5. */
    "function allowed.unpack(t, i, j)\n"
    "  i, j = i or 1, j or #t\n"
    "  assert(math.abs(i) < 2^29 and math.abs(j) < 2^29, 'too many results to unpack')\n"
    "  return unpack(t, i, j)\n"
    "end\n"
    "allowed.redis = proxy{\n"
    "  pcall = command, sha1hex = sha1hex,\n"
    "  call = function(...)\n"
    "    local r = command(...)\n"
    "    if failed(r) then error(r) end\n"
    "    return r\n"
    "  end,\n"
    "  error_reply = function(s) return {err = s} end,\n"
    "  status_reply = function(s) return {ok = s} end,\n"
    "  replicate_commands = function() return true end,\n"
    "  log = function() end,\n"
    "}\n"
    "return guard({}, setmetatable(allowed, {__index = function(_, name)\n"
    "  error(\"Script attempted to access nonexistent global variable '\" ..\n"
    "    tostring(name) .. \"'\", 2)\n"
    "end}))\n";

/* The stack positions of the two tables that outlive a run. */
enum { GLOBALS_META = 1, COMPILED };

static size_t allocated;

/* The process ends at the limit, because a script could catch an error. */
static void *
allocate_within_limit(void *arg, void *old, size_t old_len, size_t len)
{
	void *p;

	(void)arg;
	allocated += len - old_len;
	if (len == 0) {
		free(old);
		return NULL;
	}
	if (allocated > SCRIPT_MEMORY || (p = realloc(old, len)) == NULL)
		_exit(SCRIPT_NO_MEMORY);
	return p;
}

static int
compute_sha1hex(lua_State *lua)
{
	char hex[SHA1_DIGEST_STRING_LENGTH];
	size_t len;
	const char *text = luaL_checklstring(lua, 1, &len);

	lua_pushstring(lua, SHA1Data((const uint8_t *)text, len, hex));
	return 1;
}

lua_State *
sandbox_open(lua_CFunction command)
{
	static const lua_CFunction libraries[] = { luaopen_base, luaopen_string,
	    luaopen_table, luaopen_math };
	lua_State *lua = lua_newstate(allocate_within_limit, NULL);

	for (size_t i = 0; i < sizeof(libraries) / sizeof(libraries[0]); i++)
		script_check_alloc(lua_cpcall(lua, libraries[i], NULL));
	script_check_alloc(
	    luaL_loadbuffer(lua, prelude, strlen(prelude), "=raftnode"));
	lua_pushcfunction(lua, command);
	lua_pushcfunction(lua, compute_sha1hex);
	lua_call(lua, 2, 1);
	lua_newtable(lua);
	return lua;
}

/* Push the compiled function, or push an error and return false. */
static bool
compile_script(lua_State *lua, const char *text, size_t len)
{
	int rc;

	if (len > 0 && text[0] == LUA_SIGNATURE[0]) {
		lua_pushliteral(lua, "a script must be text, not bytecode");
		return false;
	}
	lua_pushlstring(lua, text, len);
	lua_rawget(lua, COMPILED);
	if (!lua_isnil(lua, -1))
		return true;
	lua_pop(lua, 1);
	/*
	 * The parser of Lua 5.1.5 does not protect the chunk's name from the
	 * collector.
	 */
	lua_pushliteral(lua, "@user_script");
	rc = luaL_loadbuffer(lua, text, len, lua_tostring(lua, -1));
	lua_remove(lua, -2);
	if (rc != 0)
		return false;
	lua_pushlstring(lua, text, len);
	lua_pushvalue(lua, -2);
	lua_rawset(lua, COMPILED);
	return true;
}

static void
set_string_array(lua_State *lua, const char *name, const struct resp_arg *list,
    size_t cnt)
{
	lua_createtable(lua, (int)cnt, 0);
	for (size_t i = 0; i < cnt; i++) {
		lua_pushlstring(lua, (const char *)list[i].data, list[i].len);
		lua_rawseti(lua, -2, (int)i + 1);
	}
	lua_setfield(lua, -2, name);
}

void
sandbox_run(lua_State *lua, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	bool good = compile_script(lua, (const char *)argv[0].data,
	    argv[0].len);
	uint64_t keys = 0;

	if (good) {
		(void)resp_parse_number(&argv[1], argc - 2, &keys);
		lua_createtable(lua, 0, 2);
		set_string_array(lua, "KEYS", argv + 2, keys);
		set_string_array(lua, "ARGV", argv + 2 + keys, argc - 2 - keys);
		lua_pushvalue(lua, GLOBALS_META);
		(void)lua_setmetatable(lua, -2);
		good = lua_setfenv(lua, -2) && lua_pcall(lua, 0, 1, 0) == 0;
	}
	(good ? value_pop_as_reply : value_pop_as_error)(lua, out);
	if (allocated > KEEP_BYTES) {
		lua_newtable(lua);
		lua_replace(lua, COMPILED);
		(void)lua_gc(lua, LUA_GCCOLLECT, 0);
	}
}
