/*
 * spell: commands of Redis that are ours in other words.  They are rewritten when they
 * arrive, so the log has no dates, and older nodes understand most of the result.
 */

#include <string.h>

#include "lib/clock.h"
#include "inside.h"

static struct resp_arg *
renamed(const struct resp_arg *argv, size_t argc, const char *name,
    struct fsm_spelling *room)
{
	memcpy(room->argv, argv, argc * sizeof(*argv));
	room->argv[0] = resp_word(name);
	return room->argv;
}

/* Anything but a date stays as it is, for the command to judge. */
static void
date_to_ttl(struct resp_arg *arg, int64_t unit, int64_t unix_ms, int64_t least,
    struct fsm_spelling *room)
{
	int64_t ms;

	if (!fsm_number(arg, 1, INT64_MAX / unit, &ms))
		return;
	ms = ms * unit - (unix_ms != 0 ? unix_ms : wall_now_ns() / 1000000);
	*arg = resp_decimal(room->number, ms > least ? ms : least);
}

const struct resp_arg *
fsm_spell(const struct resp_arg *argv, size_t *argc, int64_t unix_ms,
    struct fsm_spelling *room)
{
	bool set = resp_is(argv, "SET");
	struct resp_arg *to;
	size_t at;

	if (set || resp_is(argv, "GETEX")) {
		if (*argc <= 3 || ((at = key_option(argv, *argc - 1, "EXAT")) == 0 &&
		    (at = key_option(argv, *argc - 1, "PXAT")) == 0))
			return argv;
		to = renamed(argv, *argc, set ? "SET" : "GETEX", room);
		to[at] = resp_word("PX");
		date_to_ttl(&to[at + 1], resp_is(&argv[at], "EXAT") ? 1000 : 1, unix_ms, 1,
		    room);
	} else if (*argc == 4 && (resp_is(argv, "SETEX") || resp_is(argv, "PSETEX"))) {
		to = renamed(argv, (*argc)++, "SET", room);
		to[2] = argv[3];
		to[3] = resp_word(resp_is(argv, "SETEX") ? "EX" : "PX");
		to[4] = argv[2];
	} else if (*argc == 3 && resp_is(argv, "GETSET")) {
		to = renamed(argv, (*argc)++, "SET", room);
		to[3] = resp_word("GET");
	} else if (*argc >= 3 && (resp_is(argv, "EXPIREAT") || resp_is(argv, "PEXPIREAT"))) {
		to = renamed(argv, *argc, "PEXPIRE", room);
		date_to_ttl(&to[2], resp_is(argv, "EXPIREAT") ? 1000 : 1, unix_ms, 0, room);
	} else if (resp_is(argv, "UNLINK")) {
		to = renamed(argv, *argc, "DEL", room);
	} else {
		return argv;
	}
	return to;
}
