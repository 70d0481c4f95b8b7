/* retry_when_full: carry out a change, and again if its records first needed room. */

#include "inside.h"

#define ROOM_TRIES	3	/* Other consumers may use up what we free. */

static int
run_with_room(struct engine *engine, struct change *change)
{
	int result;

	for (int tries = 0;; tries++) {
		engine->journal.refused = false;
		result = change_run(engine, change);
		engine->commit_error = change->commit_error;
		if (result != -1 || !engine->journal.refused ||
		    tries == ROOM_TRIES || !space_ran_out(engine->disk))
			return result;
		/* Even a failed recovery may have freed enough. */
		(void)space_recover(engine);
	}
}

int
txn_run(struct engine *engine, txn_fn fn, void *arg)
{
	struct change change = { .fn = fn, .arg = arg };

	return run_with_room(engine, &change);
}

int
txn_run_lazy(struct engine *engine, txn_fn fn, void *arg)
{
	struct change change = { .fn = fn, .arg = arg, .lazy = true };

	return run_with_room(engine, &change);
}

int
txn_commit_error(const struct engine *engine)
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
