/*
 * recover: fill the control page from the files: the shared page after a boot
 * or damage, or a private one for a process that may not write.
 *
 * After a boot the logs are read to where they end, new segments begin there,
 * and the journal says so before anything else: a BOOT record, on disk before
 * the queue is used, voids every claim and all that is said of messages that
 * did not survive.  If messages were lost without a boot, the record is a CUT.
 * No existing segment changes, so it may be killed anywhere and is then done again.
 */

#include <sys/file.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/random.h"
#include "lib/os/durable_file.h"
#include "lib/queue/dir/disk/boot_check.h"
#include "lib/queue/dir/disk/holder.h"

/* --- steps of both kinds -------------------------------------------------- */

/* Where the newest checkpoint stands; 0: there is none. */
static int
newest_checkpoint(struct disk *disk, uint64_t *newest)
{
	uint64_t *points = NULL;
	size_t cnt = 0;

	if (wal_list(disk->files.state_fd, &points, &cnt) == -1)
		return -1;
	*newest = cnt > 0 ? points[cnt - 1] : 0;
	free(points);
	return 0;
}

/* Never the magic of a batch: that is how a record is told from one. */
static uint32_t
new_epoch(void)
{
	return (uint32_t)random64() | 0x80000000U;
}

/*
 * Say where the log ends.  Without a boot that is needed if the disk was away
 * and has lost messages that the journal speaks of: new ones get their numbers.
 */
static int
end_record(struct txn *tx, bool boot, uint64_t end_seq, uint64_t end_pos)
{
	struct record cut = { .type = boot ? J_BOOT : J_CUT,
		.cut = { .seq = end_seq, .pos = end_pos } };

	if (!boot && tx->root->touched_end <= end_seq &&
	    tx->root->ids_pos <= end_pos)
		return 0;
	if (journal_write(tx, &cut) == -1 || index_is_broken(tx->index)) {
		errno = index_is_broken(tx->index) ? EIO : errno;
		return -1;
	}
	return 0;
}

/* Find the end of the log.  All before `floor` was once known to be durable. */
static int
find_log_end(struct disk *disk, struct wal_mark floor, struct wal_mark *end)
{
	if (wal_recover(&disk->log, floor.pos, new_epoch(), &end->seq) == -1)
		return -1;
	/* If durable messages are missing, do not reuse their numbers. */
	if (wal_tail(&disk->log) <= floor.pos && end->seq < floor.seq) {
		if (wal_begin(&disk->log, floor.pos, floor.seq,
		    new_epoch()) == -1)
			return -1;
		end->seq = floor.seq;
	}
	end->pos = wal_tail(&disk->log);
	return 0;
}

/*
 * If the journal ends before `floor` or the newest checkpoint, continue it
 * there.  That leaves a gap, which verify reports.
 */
static int
skip_lost_journal(struct disk *disk, uint64_t floor, uint64_t seq)
{
	uint64_t newest;

	if (newest_checkpoint(disk, &newest) == -1)
		return -1;
	if (newest < floor)
		newest = floor;
	if (wal_tail(&disk->journal) < newest)
		return wal_begin(&disk->journal, newest, seq, new_epoch());
	return 0;
}

/* Set the page's other words.  all: also those that damage alone leaves true. */
static int
reset_words(struct disk *disk, bool all)
{
	struct control *c = disk->page.ctl;
	uint64_t newest;

	if (all) {
		word_put(&c->index_bad, 1);
		word_put(&c->linked, 0);
		word_put(&c->reclaim_at, 0);
	}
	wal_reset_losses(&disk->log);
	word_put(&c->lost_seen, 0);
	wal_reset_losses(&disk->journal);
	word_put(&c->ids_end, wal_tail(&disk->log));
	if (newest_checkpoint(disk, &newest) == -1 ||
	    (all && disk_count_freed(disk) == -1))
		return -1;
	word_put(&c->checkpointed, newest);
	return 0;
}

/* Open or rebuild the index, begin a transaction, and apply the journal. */
static int
begin_index(struct txn *tx)
{
	index_close(tx->index);
	journal_discard(tx);
	if (word_get(&tx->disk->page.ctl->index_bad) != 0 ||
	    index_open(tx->index) == -1) {
		index_close(tx->index);
		if (rebuild_index(tx) == -1)
			return -1;
	}
	return txn_begin(tx) == -1 ? -1 : journal_redo(tx);
}

/* Journal the log's end durably, fill the page's mirror, and commit. */
static int
commit_index(struct txn *tx, bool boot, struct wal_mark end)
{
	tx->attrs_changed = true;
	if (end_record(tx, boot, end.seq, end.pos) == -1 ||
	    wal_commit_all(&tx->disk->journal) == -1 ||
	    txn_update_mirror(tx) == -1 || txn_commit(tx) == -1)
		return -1;
	tx->attrs_changed = false;
	return 0;
}

/* The last step: from here on the page is trusted. */
static void
seal_page(struct disk *disk)
{
	assert(disk->page.lock.held_cnt == LOCK_MAX);
	word_put(&disk->page.ctl->magic, CONTROL_MAGIC);
	word_put(&disk->page.ctl->stamp, disk->page.stamp);
	boot_write_witness(disk);
}

/* Commit locks come first, because their holders may wait for the others. */
static const unsigned int lock_order[LOCK_MAX] = {
	LOCK_LOG_COMMIT, LOCK_JOURNAL_COMMIT, LOCK_INDEX, LOCK_APPEND
};

/* Call fn with all locks held, if the page still needs it then: 1, 0, -1. */
static int
with_all_locks(struct txn *tx,
    int (*fn)(struct txn *tx, enum page_validity worth))
{
	enum page_validity worth = PAGE_CHECK_FAILED;
	size_t n = 0;
	int r, saved;

	while (n < LOCK_MAX && disk_lock(tx->disk, lock_order[n]) == 0)
		n++;
	if (n == LOCK_MAX && disk_flock_journal(tx->disk, LOCK_EX) == 0)
		worth = boot_check_page(tx->disk);
	if (worth == PAGE_VALID)
		r = 0;
	else
		r = worth == PAGE_CHECK_FAILED || fn(tx, worth) == -1 ? -1 : 1;
	saved = errno;
	if (r == -1)
		index_close(tx->index);
	(void)disk_flock_journal(tx->disk, LOCK_UN);
	while (n-- > 0)
		disk_unlock(tx->disk, lock_order[n]);
	errno = saved;
	return r;
}

/* --- the shared page ------------------------------------------------------ */

/* What memory shows of the newest segment must be what the disk has. */
static int
sync_last(int dirfd)
{
	uint64_t *bases = NULL;
	size_t cnt = 0;
	char name[17];
	int fd = -1, r = 0, saved;

	if (wal_list(dirfd, &bases, &cnt) == -1)
		return -1;
	if (cnt > 0) {
		wal_name(bases[cnt - 1], name);
		fd = openat(dirfd, name, O_RDWR | FSDUR_INSIDE);
		r = fd == -1 ? -1 : fsdur_sync(fd);
		if (r == 0)
			wal_trim(fd);
	}
	saved = errno;
	free(bases);
	if (fd != -1)
		close(fd);
	errno = saved;
	return r;
}

/*
 * A backup was put back, whose journal ends here: later checkpoints would hide
 * its messages.
 */
static int
later_aside(struct disk *disk, uint64_t end)
{
	uint64_t *points = NULL;
	size_t cnt = 0;
	char name[17], to[32];
	int r = wal_list(disk->files.state_fd, &points, &cnt);

	while (r == 0 && cnt-- > 0 && points[cnt] > end) {
		wal_name(points[cnt], name);
		(void)snprintf(to, sizeof(to), "%s.later", name);
		r = renameat(disk->files.state_fd, name, disk->files.state_fd,
		    to);
		if (r == 0)
			files_warn(&disk->files, QUEUE_WARNING_ONCE,
			    "state/%s is younger than the journal; "
			    "it is state/%s now", name, to);
	}
	free(points);
	return r;
}

/* Remove or set aside the files that have no use after a boot. */
static int
clear_leftovers(struct disk *disk)
{
	owned_remove_incomplete(disk->files.log_fd);
	owned_remove_incomplete(disk->files.journal_fd);
	owned_remove_incomplete(disk->files.state_fd);
	index_remove_all(disk);
	return owned_rename_foreign(&disk->files);
}

/* Find the ends of both logs, and begin new segments there. */
static int
recover_logs(struct disk *disk, enum page_validity worth, struct wal_mark *end)
{
	const struct control *c = disk->page.ctl;
	struct wal_mark log_floor = { 0, 0 };
	uint64_t journal_floor = 0, seq;

	/* However old the page is, what it calls durable was durable. */
	if (word_get(&c->magic) == CONTROL_MAGIC &&
	    worth != PAGE_OF_OTHER_FILES) {
		if (wal_offsets_intact(&c->log))
			log_floor = wal_durable(&disk->log);
		journal_floor = wal_floor(&c->journal);
	}
	wal_release(&disk->log);
	wal_release(&disk->journal);
	if (sync_last(disk->files.log_fd) == -1 ||
	    sync_last(disk->files.journal_fd) == -1 ||
	    find_log_end(disk, log_floor, end) == -1 ||
	    wal_recover(&disk->journal, journal_floor, new_epoch(), &seq) == -1)
		return -1;
	if (worth == PAGE_OF_OTHER_FILES &&
	    later_aside(disk, wal_tail(&disk->journal)) == -1)
		return -1;
	return skip_lost_journal(disk, journal_floor, seq);
}

/* On a full disk, the reserve and the index make room for the new segments. */
static int
recover_logs_with_room(struct disk *disk, enum page_validity worth,
    struct wal_mark *end)
{
	if (recover_logs(disk, worth, end) == 0)
		return 0;
	if (!fs_refused_space(errno))
		return -1;
	reserve_release(disk, true);
	word_put(&disk->page.ctl->index_bad, 1);
	index_remove_all(disk);
	return recover_logs(disk, worth, end);
}

static int
fill_shared(struct txn *tx, enum page_validity worth)
{
	struct control *c = tx->disk->page.ctl;
	bool boot = worth == PAGE_OF_OTHER_BOOT || worth == PAGE_OF_OTHER_FILES;
	struct wal_mark end;

	if (boot && clear_leftovers(tx->disk) == -1)
		return -1;
	/*
	 * An old page would look right once its logs are recovered.  Spoil a
	 * complement, so that the next process recovers again if we are killed.
	 */
	if (worth == PAGE_OLDER_THAN_LOGS) {
		word_put(&c->index_bad, 1);
		word_put(&c->now_not.finished, word_get(&c->now.finished));
	}
	if (recover_logs_with_room(tx->disk, worth, &end) == -1 ||
	    reset_words(tx->disk, worth != PAGE_INCONSISTENT) == -1)
		return -1;
	while (begin_index(tx) == -1 || commit_index(tx, boot, end) == -1) {
		if (index_lacks_room(tx->index))
			evict_index(tx);
		else if (!index_outgrew_map(tx->index))
			return -1;
	}
	if (boot && holder_remove_all(tx->disk) == -1)
		return -1;
	seal_page(tx->disk);
	return 0;
}

int
recover_shared_page(struct txn *tx)
{
	enum page_validity worth = boot_check_page(tx->disk);
	int recovered;

	if (worth == PAGE_VALID)
		return 0;
	if (worth == PAGE_CHECK_FAILED ||
	    (recovered = with_all_locks(tx, fill_shared)) == -1)
		return -1;
	page_wake_waiters(&tx->disk->page);
	/* Take back the blocks of the old files before another program does. */
	if (recovered == 1)
		(void)reserve_fill(tx->disk);
	return 0;
}

/* --- a private snapshot --------------------------------------------------- */

static int
fill_snapshot(struct txn *tx, enum page_validity worth)
{
	static const struct wal_mark no_floor;
	struct wal_mark end;
	uint64_t seq;

	if (find_log_end(tx->disk, no_floor, &end) == -1 ||
	    wal_recover(&tx->disk->journal, 0, new_epoch(), &seq) == -1 ||
	    skip_lost_journal(tx->disk, 0, seq) == -1 ||
	    reset_words(tx->disk, true) == -1 || begin_index(tx) == -1)
		return -1;
	/*
	 * Other processes keep writing, so look at the log again.  If it were
	 * older than the journal, the depth would come out too small.
	 */
	if (find_log_end(tx->disk, no_floor, &end) == -1)
		return -1;
	word_put(&tx->disk->page.ctl->ids_end, end.pos);
	if (commit_index(tx, worth == PAGE_OF_OTHER_BOOT, end) == -1)
		return -1;
	seal_page(tx->disk);
	return 0;
}

int
snapshot_build(struct txn *tx)
{
	return with_all_locks(tx, fill_snapshot) == -1 ? -1 : 0;
}
