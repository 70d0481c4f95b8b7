/* compact: return all unneeded space of the log and the index to the disk. */

#include "verbs.h"
#include "lib/queue/dir/index/waiting_messages.h"
#include "lib/queue/dir/journal/removed_ranges.h"

/* The index is rebuilt only if that frees at least this many bytes. */
#define GAIN_MIN	(UINT64_C(4) << 20)

/*
 * If the index is mostly empty, have the next transaction rebuild it, and
 * return 1.  LMDB never shrinks its file, and other processes have it mapped.
 */
static int
request_rebuild_if_sparse(struct txn *tx, void *bytes)
{
	struct control *ctl = tx->disk->page.ctl;
	/* A rebuilt index is only a little larger than its checkpoint. */
	uint64_t needed = word_get(&ctl->checkpoint_bytes) / 8 * 9;

	for (size_t i = 0; i < tx->groups_cnt; i++) {
		const struct group *group = &tx->groups[i];

		needed += (group->ready + group->parked +
		    group->waiting) * VIEW_BYTES;
	}
	if (index_is_in_memory(tx->index) ||
	    index_used_bytes(tx->index) < 2 * needed + GAIN_MIN)
		return 0;
	*(uint64_t *)bytes = index_used_bytes(tx->index);
	word_put(&ctl->index_bad, 1);
	return 1;
}

static int
measure_index(struct txn *tx, void *bytes)
{
	*(uint64_t *)bytes = index_used_bytes(tx->index);
	return 0;
}

static int
shrink_index(struct queue *q, uint64_t *freed_bytes)
{
	uint64_t before = 0, after = 0;
	int got = txn_run(q->engine, request_rebuild_if_sparse, &before);

	if (got != 1)
		return got;
	if (txn_run(q->engine, measure_index, &after) == -1)
		return -1;
	if (after < before)
		*freed_bytes += before - after;
	/* Waiting consumers keep the old file open until they wake. */
	page_wake_waiters(&q->disk.page);
	(void)reserve_fill(&q->disk);
	return 0;
}

/* Wait for a process that is reclaiming: it may free less than we would. */
int
dir_compact(struct queue *q, uint64_t *freed_bytes)
{
	int rc;

	if (reclaim_lock(&q->disk) == -1)
		return -1;
	rc = reclaim_all(q->engine, freed_bytes);
	reclaim_unlock(&q->disk);
	if (rc == -1)
		return disk_translate_errno(&q->disk);
	return shrink_index(q, freed_bytes);
}
