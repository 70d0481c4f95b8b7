/*
 * expire_commands: the commands that change a key's TTL, but not its revision.
 */

#include "inside.h"

/*
 * Run "EXPIRE key s" or "PEXPIRE key ms", with [NX|XX] [GT|LT].  A TTL of 0 or
 * less deletes the key.
 */
void
expire_set(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	int64_t unit = resp_is(&argv[0], "EXPIRE") ? 1000 : 1, n, new_at,
	    old_at;
	bool nx = key_find_option(argv, argc, "NX") != 0,
	    xx = key_find_option(argv, argc, "XX") != 0;
	bool gt = key_find_option(argv, argc, "GT") != 0,
	    lt = key_find_option(argv, argc, "LT") != 0;
	struct key *key = key_find(fsm, &argv[1]);
	bool done;

	if (!arg_parse_int(&argv[2], -FSM_TTL_MAX, FSM_TTL_MAX / unit, &n)) {
		reply_error(fsm, out, NOT_A_NUMBER);
		return;
	}
	if (nx + xx + gt + lt != (int)argc - 3 || (nx && argc > 4) ||
	    (gt && lt)) {
		reply_error(fsm, out, "ERR syntax error");
		return;
	}
	new_at = fsm->clock + n * unit;
	old_at = key == NULL || key->expiry.at == 0 ? INT64_MAX :
	    key->expiry.at;
	done = key != NULL && !(old_at == INT64_MAX ? xx : nx) &&
	    (!gt || new_at > old_at) && (!lt || new_at < old_at);
	if (done && n <= 0)
		key_drop(fsm, key, ITEM_EXPIRE);
	else if (done)
		expiry_set_time(fsm, &key->expiry, new_at);
	(void)fsm_check_alloc(fsm, resp_int(out, done));
}

void
expire_persist(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct key *key = key_find(fsm, &argv[1]);
	bool had_ttl = key != NULL && key->expiry.at != 0;

	(void)argc;
	if (had_ttl)
		expiry_set_time(fsm, &key->expiry, 0);
	(void)fsm_check_alloc(fsm, resp_int(out, had_ttl));
}

/* GETEX key [EX s|PX ms|PERSIST] */
void
expire_getex(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	int64_t unit = argc == 4 && resp_is(&argv[2], "EX") ? 1000 : 1, n = 0;
	struct key *key = key_find(fsm, &argv[1]);

	if (argc > 2 && unit == 1 &&
	    !resp_is(&argv[2], argc == 3 ? "PERSIST" : "PX")) {
		reply_error(fsm, out, "ERR syntax error");
	} else if (key != NULL && argc == 4 &&
	    !arg_parse_int(&argv[3], 1, FSM_TTL_MAX / unit, &n)) {
		reply_error(fsm, out,
		    "ERR invalid expire time in 'getex' command");
	} else {
		key_reply_value(fsm, key, out);
		if (key != NULL && argc > 2)
			expiry_set_time(fsm, &key->expiry,
			    n == 0 ? 0 : fsm->clock + n * unit);
	}
}
