/*
 * retry_when_full: run a transaction.  If the disk is too full for its journal
 * records, make room and run it again.
 */

#include "inside.h"

/* Room is made up to this many times, because other consumers may use it up. */
#define ROOM_TRIES	3

static int
run_and_retry_when_full(struct engine *engine, struct change *change)
{
	int result;

	for (int tries = 0;; tries++) {
		engine->journal.refused = false;
		result = change_run(engine, change);
		engine->commit_error = change->commit_error;
		if (result != -1 || !engine->journal.refused ||
		    tries == ROOM_TRIES || !space_ran_out(engine->disk))
			return result;
		/* Even if this fails, it may have freed enough space. */
		(void)space_recover(engine);
	}
}

int
txn_run(struct engine *engine, txn_fn fn, void *arg)
{
	struct change change = { .fn = fn, .arg = arg };

	return run_and_retry_when_full(engine, &change);
}

int
txn_run_keep_deferred(struct engine *engine, txn_fn fn, void *arg)
{
	struct change change = { .fn = fn, .arg = arg, .lazy = true };

	return run_and_retry_when_full(engine, &change);
}

int
txn_last_commit_errno(const struct engine *engine)
{
	return engine->commit_error;
}

static int
do_nothing(struct txn *tx, void *arg)
{
	(void)tx;
	(void)arg;
	return 0;
}

int
engine_catch_up(struct engine *engine)
{
	return txn_run(engine, do_nothing, NULL);
}
