/*
 * run_change: run one transaction, from taking the lock to the commit.
 *
 * Every operation that uses the index goes through change_run().  It locks the
 * index and applies any new journal records.  Then the callback decides on its
 * change and journals it.  Finally the control page is updated, and the index
 * is committed.  If the process is killed on the way, the change counts as soon
 * as its records are in the journal.
 */

#include <sys/file.h>

#include <assert.h>
#include <errno.h>

#include "inside.h"
#include "lib/os/durable_file.h"
#include "lib/queue/dir/disk/message_rates.h"
#include "lib/queue/dir/index/waiting_messages.h"
#include "lib/queue/dir/journal/expire_claims.h"
#include "lib/queue/ops.h"

#define RUN_TRIES	3
#define GROWTHS_MAX	10

/*
 * If a failed sync has lost messages from the log, write a J_CUT record, which
 * voids all earlier records about them.
 */
static int
record_log_loss(struct txn *tx)
{
	uint64_t lost_gen = wal_loss_count(&tx->disk->log), end, end_pos;
	int rc;

	if (lost_gen == tx->root->lost_gen)
		return 0;
	if (disk_lock(tx->disk, LOCK_APPEND) == -1)
		return -1;
	rc = wal_get_exact_tail(&tx->disk->log, &end_pos, &end);
	disk_unlock(tx->disk, LOCK_APPEND);
	if (rc == -1)
		return -1;
	return journal_add_and_commit(tx, &(struct record){ .type = J_CUT,
		.cut = { .seq = end, .pos = end_pos, .lost_gen = lost_gen } });
}

/*
 * A failed sync may have lost the journal record that ended a claim, and the
 * holder may have removed its FIFO since.  So after such a loss, end the claims
 * of the holders that have no FIFO.
 */
static int
expire_claims_after_loss(struct txn *tx)
{
	uint64_t lost_gen = wal_loss_count(&tx->disk->journal);

	if (lost_gen == word_get(&tx->disk->page.ctl->lost_seen))
		return 0;
	if (expire_missing_holders(tx) == -1)
		return -1;
	word_put(&tx->disk->page.ctl->lost_seen, lost_gen);
	return 0;
}

/* Open the current index, begin a transaction, and bring it up to date. */
static int
begin_up_to_date_txn(struct txn *tx, const struct change *change)
{
	journal_discard(tx);	/* A failed attempt may have left records. */
	if (word_get(&tx->disk->page.ctl->index_bad) != 0) {
		if (rebuild_index(tx) == -1)
			return -1;
	} else if (!index_file_is_current(tx->index)) {
		index_close(tx->index);
		txn_drop_caches(tx);
		if (index_open(tx->index) == -1)
			return -1;
	}
	if (txn_begin(tx) == -1 || defer_load(tx) == -1 ||
	    journal_redo(tx) == -1)
		return -1;
	if (!change->lazy && journal_apply_deferred(tx) == -1)
		return -1;
	rates_sample(tx->disk->page.ctl->finished_rate, mono_now(),
	    tx->root->finished);
	return record_log_loss(tx) == -1 ? -1 : expire_claims_after_loss(tx);
}

/* Make the next transaction, in whichever process, rebuild the index. */
static void
request_rebuild(struct txn *tx)
{
	index_close(tx->index);
	word_put(&tx->disk->page.ctl->index_bad, 1);
}

/*
 * Update the control page, then commit.  If we are killed in between, the page
 * agrees with the journal, and the next process applies the records again.
 */
static int
commit_change(struct txn *tx)
{
	/* The index must never be ahead of the journal. */
	assert(!journal_has_pending(tx));
	if (key_cache_flush(&tx->keys) == -1 ||
	    view_prune_old_views(tx) == -1 ||
	    groups_save(tx) == -1)
		return -1;
	if (fsdur_fault_point("mirror") == -1 || txn_publish_totals(tx) == -1)
		return -1;
	if (defer_save(tx) == -1)
		return -1;
	/* Most transactions only read, and need no commit. */
	if (!index_has_changed(tx->index)) {
		index_abort(tx->index);
		return 0;
	}
	if (tx->suspend_after > 0 &&
	    index_suspend_txn(tx->index, tx->suspend_after))
		return 0;
	if (fsdur_fault_point("index") == -1 || index_commit(tx->index) == -1)
		return -1;
	tx->attrs_changed = false;
	return 0;
}

enum outcome {
	DONE,			/* The callback has succeeded. */
	FAILED,			/* The reason is in errno. */
	PAGE_GONE,		/* The control page was removed or replaced. */
	INDEX_DAMAGED,		/* The next attempt rebuilds the index. */
	INDEX_TOO_SMALL,	/* The next attempt has more room. */
};

static enum outcome
try_change_locked(struct txn *tx, struct change *change)
{
	int rc = begin_up_to_date_txn(tx, change), saved_errno;
	uint64_t tail;
	bool journaled;

	if (rc == -1 && index_is_broken(tx->index)) {
		request_rebuild(tx);
		rc = begin_up_to_date_txn(tx, change);
	}
	tail = wal_tail(&tx->disk->journal);
	if (rc != -1)
		rc = change->fn(tx, change->arg);
	saved_errno = errno;
	change->result = rc;
	journaled = rc != -1 && wal_tail(&tx->disk->journal) != tail;
	/* If the index cannot commit, the journal still has the change. */
	change->commit_error = 0;
	if (rc != -1 && !index_is_broken(tx->index) && commit_change(tx) == -1)
		change->commit_error = errno;
	if (!index_txn_is_suspended(tx->index))
		index_abort(tx->index);
	if (index_hit_full_disk(tx->index)) {
		evict_index_from_disk(tx);
		return rc == -1 ? INDEX_TOO_SMALL : DONE;
	}
	if (index_is_broken(tx->index)) {
		request_rebuild(tx);
		/* A change that is in the journal must not be made twice. */
		return journaled ? DONE : INDEX_DAMAGED;
	}
	if (rc == -1 && index_outgrew_map(tx->index))
		return INDEX_TOO_SMALL;
	if (rc == -1 && saved_errno == ENOENT &&
	    page_is_removed(&tx->disk->page))
		return PAGE_GONE;
	errno = saved_errno;
	return rc == -1 ? FAILED : DONE;
}

static enum outcome
try_change(struct engine *engine, struct change *change)
{
	struct txn *tx = &engine->txn;
	enum outcome outcome = PAGE_GONE;
	int saved_errno;

	disk_close_stale_segments(tx->disk);
	if (disk_lock(tx->disk, LOCK_INDEX) == -1)
		return errno == ENOENT ? PAGE_GONE : FAILED;
	assert(!engine->is_in_txn);
	engine->is_in_txn = true;
	if (word_get(&tx->disk->page.ctl->stamp) == tx->disk->page.stamp &&
	    disk_flock_journal(tx->disk, LOCK_SH) == 0)
		outcome = try_change_locked(tx, change);
	assert(!disk_holds_lock(tx->disk, LOCK_APPEND));
	engine->is_in_txn = false;
	saved_errno = errno;
	(void)disk_flock_journal(tx->disk, LOCK_UN);
	disk_unlock(tx->disk, LOCK_INDEX);
	errno = saved_errno;
	return outcome;
}

int
change_run(struct engine *engine, struct change *change)
{
	const struct page *page = &engine->disk->page;
	int tries = 0, growths = 0;

	if (page->readonly) {
		errno = EACCES;
		return -1;
	}
	while (tries < RUN_TRIES) {
		if (!page->snapshot && engine_reopen_if_stale(engine) == -1)
			return disk_translate_errno(engine->disk);
		switch (try_change(engine, change)) {
		case DONE:
			return change->result;
		case INDEX_TOO_SMALL:
			if (++growths < GROWTHS_MAX)
				break;
			errno = ENOSPC;
			return -1;
		case FAILED:
			return disk_translate_errno(engine->disk);
		case PAGE_GONE:
		case INDEX_DAMAGED:
			/*
			 * A deleted control page that we can replace does not
			 * count as a failed attempt.
			 */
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
