/*
 * checkpoint_policy: decide when to write a checkpoint, which keeps the journal
 * short.  The caller must hold no lock.
 */

#include <sys/param.h>

#include <assert.h>

#include "inside.h"

/*
 * A checkpoint is due when the journal has grown by DUE_BYTES, and also by
 * DUE_CHECKPOINTS times the size of a checkpoint.
 */
#define DUE_BYTES	(UINT64_C(16) << 20)
#define DUE_CHECKPOINTS	4U

int
checkpoint_make(struct engine *engine)
{
	assert(disk_is_unlocked(engine->disk));
	engine_load_ids(engine);
	if (checkpoint_write(engine) == 0)
		return 0;
	if (!space_ran_out(engine->disk))
		return -1;
	return space_recover(engine);
}

uint64_t
checkpoint_bytes_for_ids(const struct engine *engine)
{
	const struct root *root = engine->txn.root;
	const struct disk *disk = engine->disk;
	uint64_t bytes = (root->ids_next - root->ids_first) * ID_BYTES;

	if (bytes == 0 || word_get(&disk->page.ctl->no_space) != 0 ||
	    attr_cached(disk, ATTR_MAX_BYTES) != 0 ||
	    fs_has_less_free(&disk->files, bytes * DUE_CHECKPOINTS * 2))
		return 0;
	return bytes;
}

int
checkpoint_if_due(struct engine *engine)
{
	const struct control *ctl = engine->disk->page.ctl;
	uint64_t last_bytes = word_get(&ctl->checkpoint_bytes);
	uint64_t journal_bytes = wal_tail(&engine->disk->journal) -
	    word_get(&ctl->checkpointed);

	if (journal_bytes < MAX(DUE_BYTES, DUE_CHECKPOINTS * last_bytes) ||
	    journal_bytes < DUE_CHECKPOINTS * checkpoint_bytes_for_ids(engine))
		return 0;
	return checkpoint_make(engine);
}

int
engine_sync_and_wake(struct engine *engine, bool with_checkpoint)
{
	if (engine_sync(engine) == -1)
		return -1;
	page_wake_waiters(&engine->disk->page);
	return with_checkpoint ? checkpoint_make(engine) : 0;
}
