/*
 * load_ids: run a bulk load of ids (index/id_bulk_load.h) as a series of
 * transactions, and let other processes work between them.
 */

#include <assert.h>
#include <errno.h>
#include <time.h>

#include "inside.h"
#include "lib/base/num.h"
#include "lib/queue/dir/index/id_bulk_load.h"

#define TURN_NS		(100 * NUM_NS_PER_MS)
#define PAUSE_NS	(3 * NUM_NS_PER_MS)

/*
 * Pause from time to time.  Other processes poll for the index lock, and would
 * miss the instant between two of our transactions.
 */
static void
pause_after_time_slice(struct mono *turn_ends)
{
	static const struct timespec pause = { 0, PAUSE_NS };

	if (!mono_passed(*turn_ends))
		return;
	(void)nanosleep(&pause, NULL);
	*turn_ends = mono_after(TURN_NS);
}

static int
begin_load_in_txn(struct txn *tx, void *load)
{
	return id_load_begin(tx, load);
}

static int
index_ids_in_txn(struct txn *tx, void *load)
{
	return id_load_index_next_chunk(tx, load);
}

/* Return 1 if more ids may remain to be loaded, 0 if not, and -1 on error. */
static int
run_bulk_load(struct engine *engine, struct id_load *load, int64_t lock_wait_ns)
{
	struct disk *disk = engine->disk;
	struct mono turn_ends = mono_after(TURN_NS);
	int got = txn_run_keep_deferred(engine, begin_load_in_txn, load);

	if (got != 1)
		return got;
	if (wal_commit_all(&disk->log) == -1 ||
	    id_load_read_log(disk, load) == -1)
		return -1;
	do {
		pause_after_time_slice(&turn_ends);
		/* Our own work must not count towards the lock's timeout. */
		disk->patience = mono_after(lock_wait_ns);
		got = txn_run_keep_deferred(engine, index_ids_in_txn, load);
		if (got == -1 || txn_last_commit_errno(engine) != 0)
			return -1;
		load->entered_cnt += (size_t)got;
	} while (got > 0);
	return load->cnt == load->room;
}

void
engine_load_ids(struct engine *engine)
{
	int64_t lock_wait_ns = mono_left_ns(engine->disk->patience);
	int saved_errno = errno, got;

	assert(disk_is_unlocked(engine->disk));
	do {
		struct id_load load = { .cnt = 0 };

		got = run_bulk_load(engine, &load, lock_wait_ns);
		id_load_release(&load);
	} while (got == 1);
	errno = saved_errno;
}
