/*
 * rebuild_index: make a new index from the newest checkpoint and the journal.
 *
 * When the disk has no room for the index, it is evicted: its file is removed,
 * and each process keeps an index of its own in memory.  These stay in step,
 * because every transaction begins by applying the journal.  To a released
 * program, the index just looks damaged.
 */

#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/crc.h"
#include "lib/base/num.h"
#include "lib/queue/dir/index/waiting_messages.h"

/* A rebuild removes leftover index files up to this many numbers back. */
#define OLD_FILES	16
/* The index returns to disk only if that leaves this many bytes free. */
#define RETURN_ROOM	(UINT64_C(4) << 20)
/* After an eviction, the index stays in memory for at least this long. */
#define RETURN_PAUSE_NS	(10 * NUM_NS_PER_S)

/* Create the groups that are listed in the queue's settings file. */
static int
create_initial_groups(struct txn *tx)
{
	char *copy = strdup(tx->disk->files.first_groups), *name, *save = NULL;
	int rc = 0;

	if (copy == NULL)
		return -1;
	for (name = strtok_r(copy, ",", &save); name != NULL && rc == 0;
	    name = strtok_r(NULL, ",", &save))
		if (group_make(tx, (uint32_t)tx->root->next_group++,
		    name) == NULL)
			rc = -1;
	free(copy);
	return rc;
}

/* Fill a new index from a checkpoint, or else with the state of a new queue. */
static int
load_starting_state(struct txn *tx)
{
	struct root *root = tx->root;
	uint64_t applied = 0;
	int got;

	tx->groups_cnt = tx->leaving_cnt = 0;
	if ((got = checkpoint_load(tx, &applied)) == -1)
		return -1;
	if (got == 0 && create_initial_groups(tx) == -1)
		return -1;
	if (got == 1 && groups_load(tx) == -1)
		return -1;
	/*
	 * A snapshot does not lock out writers, so a checkpoint may have been
	 * written since it found the end of the journal.
	 */
	if (tx->disk->page.snapshot && wal_tail(&tx->disk->journal) < applied &&
	    wal_begin_segment_at(&tx->disk->journal, applied, 0, 0) == -1)
		return -1;
	root->applied = applied;
	root->next_view += 1;
	for (size_t i = 0; i < tx->groups_cnt; i++)
		if (view_reset(tx, &tx->groups[i]) == -1)
			return -1;
	return 0;
}

static int
create_and_replay(struct txn *tx, uint64_t gen)
{
	txn_drop_caches(tx);
	if (index_create(tx->index, gen) == -1 ||
	    load_starting_state(tx) == -1 || txn_commit(tx) == -1 ||
	    txn_begin(tx) == -1)
		return -1;
	if (journal_redo(tx) == -1)
		return -1;
	return txn_commit(tx);
}

int
rebuild_index_file(struct txn *tx, uint64_t gen)
{
	int rc;

	do {
		index_close(tx->index);
		rc = create_and_replay(tx, gen);
	} while (rc == -1 && index_outgrew_map(tx->index));
	return rc;
}

static int
rebuild_shared_index(struct txn *tx)
{
	struct page *page = &tx->disk->page;
	uint64_t gen = word_get(&page->ctl->index_gen) + 1;

	if (rebuild_index_file(tx, gen) == -1)
		return -1;
	tx->attrs_changed = true;
	word_put(&page->ctl->index_gen, gen);
	word_put(&page->ctl->index_bad, 0);
	/*
	 * The new file has no reserved blocks yet, so have them checked soon.
	 */
	word_put(&page->ctl->reserve_ns, 0);
	for (uint64_t old = gen; old-- > 0 && gen - old < OLD_FILES; )
		index_remove_file(tx->disk, old);
	return 0;
}

/* --- an index in memory -------------------------------------------------- */

void
evict_index_from_disk(struct txn *tx)
{
	struct control *ctl = tx->disk->page.ctl;

	if (!index_is_in_memory(tx->index))
		index_close(tx->index);
	/* Wait before returning to disk: free space does not reveal a quota. */
	tx->stay_in_memory = mono_after(RETURN_PAUSE_NS);
	/* Keep producers from using the blocks that we are about to free. */
	word_put(&ctl->no_space, 1);
	word_put(&ctl->index_bad, INDEX_EVICTED);
	index_remove_all_files(tx->disk);
	/*
	 * The index file counted as reserved space for checkpointing its ids.
	 */
	(void)reserve_for_ids(tx->disk,
	    tx->root->ids_next - tx->root->ids_first);
}

/*
 * Return a value that changes whenever journal records or messages may have
 * been deleted.  An index in memory may not have read them yet, so it must then
 * be rebuilt from the checkpoint.
 */
static uint64_t
hash_deletion_counters(const struct disk *disk)
{
	const struct control *ctl = disk->page.ctl;
	uint64_t words[] = { word_get(&ctl->checkpointed),
		word_get(&ctl->checkpoint_bytes), word_get(&ctl->freed_bytes),
		wal_loss_count(&disk->journal) };

	return hash64(words, sizeof(words), 0);
}

static int
use_index_in_memory(struct txn *tx)
{
	uint64_t files = hash_deletion_counters(tx->disk);

	if (index_is_in_memory(tx->index) && tx->files_seen == files)
		return 0;
	tx->files_seen = 0;
	if (rebuild_index_file(tx, INDEX_IN_MEMORY) == -1)
		return -1;
	tx->files_seen = files;
	tx->attrs_changed = true;
	return 0;
}

/*
 * Estimate the disk space that the index needs once it lists every waiting
 * message.  With less, it could return to disk, grow and be evicted for ever.
 */
static uint64_t
estimate_index_space(const struct txn *tx)
{
	uint64_t bytes = 2 * index_used_bytes(tx->index) + RETURN_ROOM;
	uint64_t stored = wal_visible(&tx->disk->log).seq;

	for (size_t i = 0; i < tx->groups_cnt; i++)
		if (stored > tx->groups[i].finished)
			bytes += (stored - tx->groups[i].finished) * VIEW_BYTES;
	return bytes;
}

static bool
may_move_index_to_disk(const struct txn *tx)
{
	/*
	 * A caller that holds LOCK_INDEX around the transaction needs the free
	 * blocks for itself.
	 */
	return index_is_in_memory(tx->index) &&
	    tx->disk->page.lock.depth[LOCK_INDEX] == 1 &&
	    mono_passed(tx->stay_in_memory) &&
	    !fs_has_less_free(&tx->disk->files, estimate_index_space(tx));
}

int
rebuild_index(struct txn *tx)
{
	if (word_get(&tx->disk->page.ctl->index_bad) == INDEX_EVICTED &&
	    !may_move_index_to_disk(tx))
		return use_index_in_memory(tx);
	if (rebuild_shared_index(tx) == 0)
		return 0;
	if (!index_hit_full_disk(tx->index))
		return -1;
	evict_index_from_disk(tx);
	return use_index_in_memory(tx);
}
