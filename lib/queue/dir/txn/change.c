/*
 * change: one change of the queue, from the lock to the commit.
 *
 * change_run() is the way into everything but plain pushes: under INDEX the
 * index is brought up to what the journal says, the change is decided and
 * journaled, the shared page told, the index committed.  A process killed in
 * between has changed the queue if its records are in the journal.
 */

#include <sys/file.h>

#include <assert.h>
#include <errno.h>

#include "inside.h"
#include "lib/os/durable_file.h"
#include "lib/queue/dir/disk/rates.h"
#include "lib/queue/dir/index/waiting.h"
#include "lib/queue/dir/journal/expire_claims.h"
#include "lib/queue/ops.h"

#define RUN_TRIES	3
#define GROWTHS_MAX	10

/* The disk lost appended messages: what was said of them is void. */
static int
note_loss(struct txn *tx)
{
	uint64_t lost_gen = wal_losses(&tx->disk->log), end, end_pos;
	int r;

	if (lost_gen == tx->root->lost_gen)
		return 0;
	if (disk_lock(tx->disk, LOCK_APPEND) == -1)
		return -1;
	r = wal_end(&tx->disk->log, &end_pos, &end);
	disk_unlock(tx->disk, LOCK_APPEND);
	if (r == -1)
		return -1;
	return journal_write(tx, &(struct record){ .type = J_CUT,
		.cut = { .seq = end, .pos = end_pos, .lost_gen = lost_gen } });
}

/*
 * The disk lost journal records, perhaps the one that ended a claim.  Its holder
 * has then removed its FIFO, so end the claims of holders without one.
 */
static int
note_forgotten(struct txn *tx)
{
	uint64_t lost_gen = wal_losses(&tx->disk->journal);

	if (lost_gen == word_get(&tx->disk->page.ctl->lost_seen))
		return 0;
	if (expire_missing_holders(tx) == -1)
		return -1;
	word_put(&tx->disk->page.ctl->lost_seen, lost_gen);
	return 0;
}

/* Open the current index, begin a transaction, and bring it up to date. */
static int
prepare(struct txn *tx, const struct change *c)
{
	journal_discard(tx);	/* left by an attempt that failed */
	if (word_get(&tx->disk->page.ctl->index_bad) != 0) {
		if (rebuild_index(tx) == -1)
			return -1;
	} else if (!index_is_current(tx->index)) {
		index_close(tx->index);
		txn_drop_caches(tx);
		if (index_open(tx->index) == -1)
			return -1;
	}
	if (txn_begin(tx) == -1 || defer_load(tx) == -1 ||
	    journal_redo(tx) == -1)
		return -1;
	if (!c->lazy && journal_apply_deferred(tx) == -1)
		return -1;
	rates_sample(tx->disk->page.ctl->finished_rate, mono_now(),
	    tx->root->finished);
	return note_loss(tx) == -1 ? -1 : note_forgotten(tx);
}

/* Have the next prepare(), in whichever process, rebuild the index. */
static void
condemn_index(struct txn *tx)
{
	index_close(tx->index);
	word_put(&tx->disk->page.ctl->index_bad, 1);
}

/*
 * Update the control page, then commit.  If we are killed in between, the page
 * agrees with the journal, and the next process applies the records again.
 */
static int
finish(struct txn *tx)
{
	/* The index must never be ahead of the journal. */
	assert(!journal_has_pending(tx));
	if (key_cache_flush(&tx->keys) == -1 || view_empty_trash(tx) == -1 ||
	    groups_save(tx) == -1)
		return -1;
	if (fsdur_fault_point("mirror") == -1 || txn_update_mirror(tx) == -1)
		return -1;
	if (defer_save(tx) == -1)
		return -1;
	if (!index_has_changed(tx->index)) {	/* most calls only look */
		index_abort(tx->index);
		return 0;
	}
	if (tx->suspend_after > 0 &&
	    index_suspend(tx->index, tx->suspend_after))
		return 0;
	if (fsdur_fault_point("index") == -1 || index_commit(tx->index) == -1)
		return -1;
	tx->attrs_changed = false;
	return 0;
}

enum outcome {
	DONE,			/* the result is the callback's */
	FAILED,			/* errno says why */
	PAGE_GONE,		/* removed, or recovered by another process */
	INDEX_DAMAGED,		/* the next attempt rebuilds it */
	INDEX_TOO_SMALL,	/* the next attempt has more room */
};

static enum outcome
attempt_locked(struct txn *tx, struct change *c)
{
	int r = prepare(tx, c), saved;
	uint64_t tail;
	bool journaled;

	if (r == -1 && index_is_broken(tx->index)) {
		condemn_index(tx);
		r = prepare(tx, c);
	}
	tail = wal_tail(&tx->disk->journal);
	if (r != -1)
		r = c->fn(tx, c->arg);
	saved = errno;
	c->result = r;
	journaled = r != -1 && wal_tail(&tx->disk->journal) != tail;
	/* A refused commit is no failure: the journal has the change. */
	c->commit_error = 0;
	if (r != -1 && !index_is_broken(tx->index) && finish(tx) == -1)
		c->commit_error = errno;
	if (!index_is_suspended(tx->index))
		index_abort(tx->index);
	if (index_lacks_room(tx->index)) {
		evict_index(tx);
		return r == -1 ? INDEX_TOO_SMALL : DONE;
	}
	if (index_is_broken(tx->index)) {
		condemn_index(tx);
		return journaled ? DONE : INDEX_DAMAGED;
	}
	if (r == -1 && index_outgrew_map(tx->index))
		return INDEX_TOO_SMALL;
	if (r == -1 && saved == ENOENT && page_is_removed(&tx->disk->page))
		return PAGE_GONE;
	errno = saved;
	return r == -1 ? FAILED : DONE;
}

static enum outcome
attempt(struct engine *engine, struct change *c)
{
	struct txn *tx = &engine->txn;
	enum outcome outcome = PAGE_GONE;
	int saved;

	disk_close_stale(tx->disk);
	if (disk_lock(tx->disk, LOCK_INDEX) == -1)
		return errno == ENOENT ? PAGE_GONE : FAILED;
	assert(!engine->is_in_txn);
	engine->is_in_txn = true;
	if (word_get(&tx->disk->page.ctl->stamp) == tx->disk->page.stamp &&
	    disk_flock_journal(tx->disk, LOCK_SH) == 0)
		outcome = attempt_locked(tx, c);
	assert(!disk_holds(tx->disk, LOCK_APPEND));
	engine->is_in_txn = false;
	saved = errno;
	(void)disk_flock_journal(tx->disk, LOCK_UN);
	disk_unlock(tx->disk, LOCK_INDEX);
	errno = saved;
	return outcome;
}

int
change_run(struct engine *engine, struct change *c)
{
	const struct page *page = &engine->disk->page;
	int tries = 0, growths = 0;

	if (page->readonly) {
		errno = EACCES;
		return -1;
	}
	while (tries < RUN_TRIES) {
		if (!page->snapshot && engine_refresh_page(engine) == -1)
			return disk_translate_errno(engine->disk);
		switch (attempt(engine, c)) {
		case DONE:
			return c->result;
		case INDEX_TOO_SMALL:
			if (++growths < GROWTHS_MAX)
				break;
			errno = ENOSPC;
			return -1;
		case FAILED:
			return disk_translate_errno(engine->disk);
		case PAGE_GONE:
		case INDEX_DAMAGED:
			/* A removed page that we can replace costs no try. */
			if (page->lock.held_cnt > 0 || !page_is_removed(page))
				tries++;
			break;
		}
	}
	errno = EBADMSG;
	return -1;
}

int
txn_check_no_loss(const struct txn *tx, uint64_t lost_gen)
{
	return tx->root->lost_gen == lost_gen ? 0 : queue_fail(EIO,
	    "a failed sync may have lost messages meanwhile; try again");
}
