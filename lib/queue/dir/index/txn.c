/* txn: begin and end a transaction of the index, with its groups. */

#include "txn.h"

#include <assert.h>
#include <stdlib.h>

#include "attributes.h"
#include "recent_ids.h"

int
txn_init(struct txn *tx, struct disk *disk, struct journal *journal)
{
	*tx = (struct txn){ .disk = disk, .journal = journal,
	    .load_step = LOAD_STEP_IDS };
	if ((tx->index = index_new(disk)) == NULL)
		return -1;
	tx->root = index_root(tx->index);
	tx->keys.index = tx->index;
	return 0;
}

void
txn_release(struct txn *tx)
{
	index_free(tx->index);
	free(tx->groups);
	key_cache_release(&tx->keys);
	recent_ids_close(tx->recent);
}

void
txn_drop_caches(struct txn *tx)
{
	key_cache_discard(&tx->keys);
	recent_ids_close(tx->recent);
	tx->recent = NULL;
	tx->reopen_cnt++;
}

int
txn_begin(struct txn *tx)
{
	key_cache_discard(&tx->keys);
	tx->deferred_cnt = 0;
	tx->suspend_after = 0;
	return index_begin(tx->index) == -1 ? -1 : groups_load(tx);
}

int
txn_commit(struct txn *tx)
{
	if (key_cache_flush(&tx->keys) == -1 || groups_save(tx) == -1)
		return -1;
	return index_commit(tx->index);
}

int
txn_publish_totals(struct txn *tx)
{
	struct totals totals = { .finished = tx->root->finished,
		.finished_bytes = tx->root->finished_bytes,
		.dead = tx->root->dead, .applied = tx->root->applied };
	uint64_t attrs[ATTR_CACHED];

	assert(disk_holds_lock(tx->disk, LOCK_INDEX));
	if (tx->attrs_changed && attrs_load(tx, attrs) == -1)
		return -1;
	page_publish_totals(&tx->disk->page, &totals,
	    tx->attrs_changed ? attrs : NULL);
	return 0;
}
