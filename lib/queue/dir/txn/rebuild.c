/* rebuild: make a new index from the newest checkpoint and the journal. */

#include <stdlib.h>
#include <string.h>

#include "lib/queue/dir/index/view.h"
#include "inside.h"

#define OLD_FILES	16	/* earlier index files that may still exist */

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

int
rebuild_into(struct txn *tx, uint64_t gen)
{
	txn_forget(tx);
	if (index_create(tx->index, gen) == -1 || fill(tx) == -1 ||
	    txn_commit(tx) == -1 || txn_begin(tx) == -1)
		return -1;
	return journal_redo(tx);
}

int
rebuild_shared(struct txn *tx)
{
	struct page *page = &tx->disk->page;
	uint64_t gen = word_get(&page->ctl->index_gen) + 1;

	if (rebuild_into(tx, gen) == -1 || txn_commit(tx) == -1)
		return -1;
	tx->attrs_changed = true;
	word_put(&page->ctl->index_gen, gen);
	word_put(&page->ctl->index_bad, 0);
	word_put(&page->ctl->reserve_ns, 0);	/* it has none yet */
	for (uint64_t old = gen; old-- > 0 && gen - old < OLD_FILES; )
		index_remove(tx->disk, old);
	return 0;
}
