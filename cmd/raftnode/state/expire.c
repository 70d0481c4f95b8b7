/* expire: commands that change how long a key lives.  That is no new revision. */

#include "inside.h"

/* EXPIRE key s, PEXPIRE key ms, with [NX|XX] [GT|LT]; a time that is over deletes. */
void
expire_set(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	int64_t unit = resp_is(&argv[0], "EXPIRE") ? 1000 : 1, n, at, was;
	bool nx = key_option(argv, argc, "NX") != 0, xx = key_option(argv, argc, "XX") != 0;
	bool gt = key_option(argv, argc, "GT") != 0, lt = key_option(argv, argc, "LT") != 0;
	struct key *k = key_find(f, &argv[1]);
	bool done;

	if (!fsm_number(&argv[2], -FSM_TTL_MAX, FSM_TTL_MAX / unit, &n)) {
		fsm_error(f, out, NOT_A_NUMBER);
		return;
	}
	if (nx + xx + gt + lt != (int)argc - 3 || (nx && argc > 4) || (gt && lt)) {
		fsm_error(f, out, "ERR syntax error");
		return;
	}
	at = f->clock + n * unit;
	was = k == NULL || k->due.at == 0 ? INT64_MAX : k->due.at;
	done = k != NULL && !(was == INT64_MAX ? xx : nx) && (!gt || at > was) &&
	    (!lt || at < was);
	if (done && n <= 0)
		key_drop(f, k, 'e');
	else if (done)
		due_set(f, &k->due, at);
	(void)fsm_put(f, resp_int(out, done));
}

void
expire_persist(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	struct key *k = key_find(f, &argv[1]);
	bool had = k != NULL && k->due.at != 0;

	(void)argc;
	if (had)
		due_set(f, &k->due, 0);
	(void)fsm_put(f, resp_int(out, had));
}

/* GETEX key [EX s|PX ms|PERSIST] */
void
expire_getex(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	int64_t unit = argc == 4 && resp_is(&argv[2], "EX") ? 1000 : 1, n = 0;
	struct key *k = key_find(f, &argv[1]);

	if (argc > 2 && unit == 1 && !resp_is(&argv[2], argc == 3 ? "PERSIST" : "PX")) {
		fsm_error(f, out, "ERR syntax error");
	} else if (k != NULL && argc == 4 &&
	    !fsm_number(&argv[3], 1, FSM_TTL_MAX / unit, &n)) {
		fsm_error(f, out, "ERR invalid expire time in 'getex' command");
	} else {
		key_reply(f, k, out);
		if (k != NULL && argc > 2)
			due_set(f, &k->due, n == 0 ? 0 : f->clock + n * unit);
	}
}
