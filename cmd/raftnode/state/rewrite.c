/*
 * rewrite: commands of Redis that are ours in other words.  They are rewritten
 * when they arrive, so the log has no dates, and older nodes understand most of
 * the result.
 */

#include <string.h>

#include "inside.h"
#include "lib/base/clock.h"

static void
copy_as(const char *name, const struct resp_arg *argv, size_t argc,
    struct spelling *room)
{
	memcpy(room->argv, argv, argc * sizeof(*argv));
	room->argv[0] = resp_word(name);
	room->argc = argc;
}

/* Anything but a date stays as it is, for the command to judge. */
static void
date_to_ttl(struct spelling *room, size_t at, bool in_seconds, int64_t least_ms)
{
	int64_t unit = in_seconds ? 1000 : 1;
	int64_t now_ms = room->unix_ms;
	int64_t date, ttl_ms;

	if (!fsm_number(&room->argv[at], 1, INT64_MAX / unit, &date))
		return;
	if (now_ms == 0)
		now_ms = wall_now_ns() / 1000000;
	ttl_ms = date * unit - now_ms;
	if (ttl_ms < least_ms)
		ttl_ms = least_ms;
	room->argv[at] = resp_decimal(room->number, ttl_ms);
}

/* EXAT or PXAT, in SET or GETEX, becomes PX. */
bool
spell_date_option(const struct resp_arg *argv, size_t argc,
    struct spelling *room)
{
	size_t at;

	if (argc <= 3)
		return false;
	at = key_option(argv, argc - 1, "EXAT");
	if (at == 0)
		at = key_option(argv, argc - 1, "PXAT");
	if (at == 0)
		return false;
	copy_as(resp_is(argv, "SET") ? "SET" : "GETEX", argv, argc, room);
	room->argv[at] = resp_word("PX");
	date_to_ttl(room, at + 1, resp_is(&argv[at], "EXAT"), 1);
	return true;
}

bool
spell_setex(const struct resp_arg *argv, size_t argc, struct spelling *room)
{
	copy_as("SET", argv, argc, room);
	room->argv[2] = argv[3];
	room->argv[3] = resp_word(resp_is(argv, "SETEX") ? "EX" : "PX");
	room->argv[room->argc++] = argv[2];
	return true;
}

bool
spell_getset(const struct resp_arg *argv, size_t argc, struct spelling *room)
{
	copy_as("SET", argv, argc, room);
	room->argv[room->argc++] = resp_word("GET");
	return true;
}

bool
spell_expireat(const struct resp_arg *argv, size_t argc, struct spelling *room)
{
	copy_as("PEXPIRE", argv, argc, room);
	date_to_ttl(room, 2, resp_is(argv, "EXPIREAT"), 0);
	return true;
}

bool
spell_unlink(const struct resp_arg *argv, size_t argc, struct spelling *room)
{
	copy_as("DEL", argv, argc, room);
	return true;
}
