/* load_ids: run the transactions of index/id_bulk_load.h, and unlock between them. */

#include <assert.h>
#include <errno.h>
#include <time.h>

#include "inside.h"
#include "lib/base/num.h"
#include "lib/queue/dir/index/id_bulk_load.h"

#define TURN_NS		(100 * NUM_NS_PER_MS)
#define PAUSE_NS	(3 * NUM_NS_PER_MS)

/* Others poll for the lock, and would miss the instant between two steps. */
static void
let_others_in(struct mono *turn_ends)
{
	static const struct timespec pause = { 0, PAUSE_NS };

	if (!mono_passed(*turn_ends))
		return;
	(void)nanosleep(&pause, NULL);
	*turn_ends = mono_after(TURN_NS);
}

static int
begin_fn(struct txn *tx, void *load)
{
	return id_load_begin(tx, load);
}

static int
step_fn(struct txn *tx, void *load)
{
	return id_load_enter_next(tx, load);
}

/* Returns 1 if there may be more ids to load, 0, or -1. */
static int
load_once(struct engine *engine, struct id_load *load, int64_t patience_ns)
{
	struct disk *disk = engine->disk;
	struct mono turn_ends = mono_after(TURN_NS);
	int got = txn_run_lazy(engine, begin_fn, load);

	if (got != 1)
		return got;
	if (wal_commit_all(&disk->log) == -1 ||
	    id_load_read_log(disk, load) == -1)
		return -1;
	do {
		let_others_in(&turn_ends);
		/* Our own work must not use up the time for waiting. */
		disk->patience = mono_after(patience_ns);
		got = txn_run_lazy(engine, step_fn, load);
		if (got == -1 || txn_commit_error(engine) != 0)
			return -1;
		load->entered_cnt += (size_t)got;
	} while (got > 0);
	return load->cnt == load->room;
}

void
engine_load_ids(struct engine *engine)
{
	int64_t patience_ns = mono_left_ns(engine->disk->patience);
	int saved = errno, got;

	assert(disk_is_unlocked(engine->disk));
	do {
		struct id_load load = { .cnt = 0 };

		got = load_once(engine, &load, patience_ns);
		id_load_release(&load);
	} while (got == 1);
	errno = saved;
}
