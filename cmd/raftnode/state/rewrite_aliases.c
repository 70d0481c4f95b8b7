/*
 * rewrite_aliases: translate aliases such as SETEX into the commands that
 * implement them.  This happens when a request arrives, so the log contains no
 * dates, and older nodes understand most of the results.
 */

#include <string.h>

#include "inside.h"
#include "lib/base/clock.h"

static void
copy_as_command(const char *name, const struct resp_arg *argv, size_t argc,
    struct rewritten_request *rewritten)
{
	memcpy(rewritten->argv, argv, argc * sizeof(*argv));
	rewritten->argv[0] = resp_str_arg(name);
	rewritten->argc = argc;
}

/* An invalid date is left unchanged, so that the command itself handles it. */
static void
convert_date_to_ttl(struct rewritten_request *rewritten, size_t at,
    bool in_seconds, int64_t least_ms)
{
	int64_t unit = in_seconds ? 1000 : 1;
	int64_t now_ms = rewritten->unix_ms;
	int64_t date, ttl_ms;

	if (!arg_parse_int(&rewritten->argv[at], 1, INT64_MAX / unit, &date))
		return;
	if (now_ms == 0)
		now_ms = wall_now_ns() / 1000000;
	ttl_ms = date * unit - now_ms;
	if (ttl_ms < least_ms)
		ttl_ms = least_ms;
	rewritten->argv[at] = resp_int_arg(rewritten->number, ttl_ms);
}

/* EXAT or PXAT, in SET or GETEX, becomes PX. */
bool
rewrite_date_option(const struct resp_arg *argv, size_t argc,
    struct rewritten_request *rewritten)
{
	size_t at;

	if (argc <= 3)
		return false;
	at = key_find_option(argv, argc - 1, "EXAT");
	if (at == 0)
		at = key_find_option(argv, argc - 1, "PXAT");
	if (at == 0)
		return false;
	copy_as_command(resp_is(argv, "SET") ? "SET" : "GETEX", argv, argc,
	    rewritten);
	rewritten->argv[at] = resp_str_arg("PX");
	convert_date_to_ttl(rewritten, at + 1, resp_is(&argv[at], "EXAT"), 1);
	return true;
}

bool
rewrite_setex(const struct resp_arg *argv, size_t argc,
    struct rewritten_request *rewritten)
{
	copy_as_command("SET", argv, argc, rewritten);
	rewritten->argv[2] = argv[3];
	rewritten->argv[3] = resp_str_arg(resp_is(argv, "SETEX") ? "EX" : "PX");
	rewritten->argv[rewritten->argc++] = argv[2];
	return true;
}

bool
rewrite_getset(const struct resp_arg *argv, size_t argc,
    struct rewritten_request *rewritten)
{
	copy_as_command("SET", argv, argc, rewritten);
	rewritten->argv[rewritten->argc++] = resp_str_arg("GET");
	return true;
}

bool
rewrite_expireat(const struct resp_arg *argv, size_t argc,
    struct rewritten_request *rewritten)
{
	copy_as_command("PEXPIRE", argv, argc, rewritten);
	convert_date_to_ttl(rewritten, 2, resp_is(argv, "EXPIREAT"), 0);
	return true;
}

bool
rewrite_unlink(const struct resp_arg *argv, size_t argc,
    struct rewritten_request *rewritten)
{
	copy_as_command("DEL", argv, argc, rewritten);
	return true;
}
