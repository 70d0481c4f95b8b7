/*
 * rebuild: make a new index from the newest checkpoint and the journal.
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
#include "lib/queue/dir/index/waiting.h"

#define OLD_FILES	16	/* earlier index files that may still exist */
#define RETURN_ROOM	(UINT64_C(4) << 20)	/* free, beyond the index */
#define RETURN_PAUSE_NS	(10 * NUM_NS_PER_S)	/* between two tries */

static int
first_groups(struct txn *tx)
{
	char *copy = strdup(tx->disk->files.first_groups), *name, *save = NULL;
	int r = 0;

	if (copy == NULL)
		return -1;
	for (name = strtok_r(copy, ",", &save); name != NULL && r == 0;
	    name = strtok_r(NULL, ",", &save))
		if (group_make(tx, (uint32_t)tx->root->next_group++,
		    name) == NULL)
			r = -1;
	free(copy);
	return r;
}

static int
fill(struct txn *tx)
{
	struct root *root = tx->root;
	uint64_t applied = 0;
	int got;

	tx->groups_cnt = tx->leaving_cnt = 0;
	if ((got = checkpoint_load(tx, &applied)) == -1)
		return -1;
	if (got == 0 && first_groups(tx) == -1)
		return -1;
	if (got == 1 && groups_load(tx) == -1)
		return -1;
	/* The checkpoint may be newer than a snapshot's look at the journal. */
	if (tx->disk->page.snapshot && wal_tail(&tx->disk->journal) < applied &&
	    wal_begin(&tx->disk->journal, applied, 0, 0) == -1)
		return -1;
	root->applied = applied;
	root->next_view += 1;
	for (size_t i = 0; i < tx->groups_cnt; i++)
		if (view_reset(tx, &tx->groups[i]) == -1)
			return -1;
	return 0;
}

static int
replay_into(struct txn *tx, uint64_t gen)
{
	txn_drop_caches(tx);
	if (index_create(tx->index, gen) == -1 || fill(tx) == -1 ||
	    txn_commit(tx) == -1 || txn_begin(tx) == -1)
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
		rc = replay_into(tx, gen);
	} while (rc == -1 && index_outgrew_map(tx->index));
	return rc;
}

static int
rebuild_shared(struct txn *tx)
{
	struct page *page = &tx->disk->page;
	uint64_t gen = word_get(&page->ctl->index_gen) + 1;

	if (rebuild_index_file(tx, gen) == -1)
		return -1;
	tx->attrs_changed = true;
	word_put(&page->ctl->index_gen, gen);
	word_put(&page->ctl->index_bad, 0);
	word_put(&page->ctl->reserve_ns, 0);	/* it has none yet */
	for (uint64_t old = gen; old-- > 0 && gen - old < OLD_FILES; )
		index_remove(tx->disk, old);
	return 0;
}

/* --- an index in memory -------------------------------------------------- */

void
evict_index(struct txn *tx)
{
	struct control *ctl = tx->disk->page.ctl;

	if (!index_is_in_memory(tx->index))
		index_close(tx->index);
	/* The free space does not show a quota. */
	tx->stay_in_memory = mono_after(RETURN_PAUSE_NS);
	word_put(&ctl->no_space, 1);	/* The blocks are not for producers. */
	word_put(&ctl->index_bad, INDEX_EVICTED);
	index_remove_all(tx->disk);
	/* The file was part of the reserve for its ids. */
	(void)reserve_for_ids(tx->disk,
	    tx->root->ids_next - tx->root->ids_first);
}

/*
 * This value changes when records or ids may have left the logs.  An index in
 * memory may not have read them yet, so it begins again from the checkpoint.
 */
static uint64_t
summarize_files(const struct disk *disk)
{
	const struct control *ctl = disk->page.ctl;
	uint64_t words[] = { word_get(&ctl->checkpointed),
		word_get(&ctl->checkpoint_bytes), word_get(&ctl->freed_bytes),
		wal_losses(&disk->journal) };

	return hash64(words, sizeof(words), 0);
}

static int
use_index_in_memory(struct txn *tx)
{
	uint64_t files = summarize_files(tx->disk);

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
 * A rebuilt index has empty views.  Without room for full ones, it could grow,
 * be evicted and return for ever.
 */
static uint64_t
estimate_room(const struct txn *tx)
{
	uint64_t bytes = 2 * index_used_bytes(tx->index) + RETURN_ROOM;
	uint64_t stored = wal_visible(&tx->disk->log).seq;

	for (size_t i = 0; i < tx->groups_cnt; i++)
		if (stored > tx->groups[i].finished)
			bytes += (stored - tx->groups[i].finished) * VIEW_BYTES;
	return bytes;
}

static bool
may_return_to_disk(const struct txn *tx)
{
	/* A caller that holds the lock itself is using the free blocks. */
	return index_is_in_memory(tx->index) &&
	    tx->disk->page.lock.depth[LOCK_INDEX] == 1 &&
	    mono_passed(tx->stay_in_memory) &&
	    !fs_has_less_free(&tx->disk->files, estimate_room(tx));
}

int
rebuild_index(struct txn *tx)
{
	if (word_get(&tx->disk->page.ctl->index_bad) == INDEX_EVICTED &&
	    !may_return_to_disk(tx))
		return use_index_in_memory(tx);
	if (rebuild_shared(tx) == 0)
		return 0;
	if (!index_lacks_room(tx->index))
		return -1;
	evict_index(tx);
	return use_index_in_memory(tx);
}
