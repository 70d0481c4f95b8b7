/*
 * recover: fill the control page from the queue's files.  The shared page needs
 * that after a reboot or damage.  A process that may not write fills a private
 * page instead.
 *
 * Recovery finds the ends of the log and the journal, and begins new segments
 * there.  After a reboot it syncs a J_BOOT record before the queue is used.
 * That record ends every claim, and voids all records about messages that did
 * not survive.  If messages were lost without a reboot, the record is a J_CUT.
 *
 * Recovery changes no data in existing segments, so it may be killed at any
 * point and run again.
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
#include "lib/queue/dir/disk/detect_reboot.h"
#include "lib/queue/dir/disk/holder_liveness.h"

#define EPOCH_TOP_BIT	0x80000000U

/* --- steps for both the shared page and a snapshot ----------------------- */

/* Set *newest to the journal position of the newest checkpoint, or to 0. */
static int
find_newest_checkpoint(struct disk *disk, uint64_t *newest)
{
	uint64_t *checkpoints = NULL;
	size_t cnt = 0;

	if (wal_list_files(disk->files.state_fd, &checkpoints, &cnt) == -1)
		return -1;
	*newest = cnt > 0 ? checkpoints[cnt - 1] : 0;
	free(checkpoints);
	return 0;
}

/*
 * Return a random epoch.  Its top bit keeps it different from the magic number
 * of a batch, which is how readers distinguish a message from a batch header.
 */
static uint32_t
make_random_epoch(void)
{
	return (uint32_t)random64() | EPOCH_TOP_BIT;
}

/*
 * Record in the journal where the log ends.  Without a reboot, this is needed
 * only if the index knows of messages that the log has lost, as after the disk
 * was detached.  New messages will reuse their numbers.
 */
static int
record_log_end(struct txn *tx, bool is_reboot, uint64_t end_seq,
    uint64_t end_pos)
{
	struct record cut = { .type = is_reboot ? J_BOOT : J_CUT,
	    .cut = { .seq = end_seq, .pos = end_pos } };

	if (!is_reboot && tx->root->touched_end <= end_seq &&
	    tx->root->ids_pos <= end_pos)
		return 0;
	if (journal_add_and_commit(tx, &cut) == -1 ||
	    index_is_broken(tx->index)) {
		errno = index_is_broken(tx->index) ? EIO : errno;
		return -1;
	}
	return 0;
}

/* Find the end of the log, which is known to have been synced up to `floor`. */
static int
find_log_end(struct disk *disk, struct wal_mark floor, struct wal_mark *end)
{
	if (wal_recover(&disk->log, floor.pos, make_random_epoch(),
	    &end->seq) == -1)
		return -1;
	/* If durable messages are missing, do not reuse their numbers. */
	if (wal_tail(&disk->log) <= floor.pos && end->seq < floor.seq) {
		if (wal_begin_segment_at(&disk->log, floor.pos, floor.seq,
		    make_random_epoch()) == -1)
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

	if (find_newest_checkpoint(disk, &newest) == -1)
		return -1;
	if (newest < floor)
		newest = floor;
	if (wal_tail(&disk->journal) < newest)
		return wal_begin_segment_at(&disk->journal, newest, seq,
		    make_random_epoch());
	return 0;
}

/*
 * Reset the control page's fields other than the ends of the logs.  Unless
 * reset_all is set, keep the index and the state of freeing space, which remain
 * valid if the page was only inconsistent.
 */
static int
reset_control_fields(struct disk *disk, bool reset_all)
{
	struct control *ctl = disk->page.ctl;
	uint64_t newest;

	if (reset_all) {
		word_put(&ctl->index_bad, 1);
		word_put(&ctl->linked, 0);
		word_put(&ctl->reclaim_at, 0);
	}
	wal_reset_losses(&disk->log);
	word_put(&ctl->lost_seen, 0);
	wal_reset_losses(&disk->journal);
	word_put(&ctl->ids_end, wal_tail(&disk->log));
	if (find_newest_checkpoint(disk, &newest) == -1 ||
	    (reset_all && disk_recount_freed_bytes(disk) == -1))
		return -1;
	word_put(&ctl->checkpointed, newest);
	return 0;
}

/* Open or rebuild the index, begin a transaction, and apply the journal. */
static int
open_and_update_index(struct txn *tx)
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

/* Sync a record of the log's end, update the control page, and commit. */
static int
commit_recovery(struct txn *tx, bool is_reboot, struct wal_mark end)
{
	tx->attrs_changed = true;
	if (record_log_end(tx, is_reboot, end.seq, end.pos) == -1 ||
	    wal_commit_all(&tx->disk->journal) == -1 ||
	    txn_publish_totals(tx) == -1 || txn_commit(tx) == -1)
		return -1;
	tx->attrs_changed = false;
	return 0;
}

/* Finish recovery.  From here on, other processes trust the control page. */
static void
mark_page_valid(struct disk *disk)
{
	assert(disk->page.lock.held_cnt == LOCK_MAX);
	word_put(&disk->page.ctl->magic, CONTROL_MAGIC);
	word_put(&disk->page.ctl->stamp, disk->page.stamp);
	boot_write_record(disk);
}

/* Commit locks come first, because their holders may wait for the others. */
static const unsigned int lock_order[LOCK_MAX] = {
	LOCK_LOG_COMMIT, LOCK_JOURNAL_COMMIT, LOCK_INDEX, LOCK_APPEND
};

/*
 * Take all locks, and call fill_page() if the control page is still invalid.
 * Return 1 after filling it, 0 if that was not needed, and -1 on error.
 */
static int
recover_with_all_locks(struct txn *tx,
    int (*fill_page)(struct txn *tx, enum page_validity validity))
{
	enum page_validity validity = PAGE_CHECK_FAILED;
	size_t locked_cnt = 0;
	int rc, saved_errno;

	while (locked_cnt < LOCK_MAX &&
	    disk_lock(tx->disk, lock_order[locked_cnt]) == 0)
		locked_cnt++;
	if (locked_cnt == LOCK_MAX &&
	    disk_flock_journal(tx->disk, LOCK_EX) == 0)
		validity = boot_check_page(tx->disk);
	if (validity == PAGE_VALID)
		rc = 0;
	else
		rc = validity == PAGE_CHECK_FAILED ||
		    fill_page(tx, validity) == -1 ? -1 : 1;
	saved_errno = errno;
	if (rc == -1)
		index_close(tx->index);
	(void)disk_flock_journal(tx->disk, LOCK_UN);
	while (locked_cnt-- > 0)
		disk_unlock(tx->disk, lock_order[locked_cnt]);
	errno = saved_errno;
	return rc;
}

/* --- the shared page ----------------------------------------------------- */

/* Sync the newest segment, so that recovery reads only data that is on disk. */
static int
sync_newest_segment(int dirfd)
{
	uint64_t *bases = NULL;
	size_t cnt = 0;
	char name[WAL_NAME_SIZE];
	int fd = -1, rc = 0, saved_errno;

	if (wal_list_files(dirfd, &bases, &cnt) == -1)
		return -1;
	if (cnt > 0) {
		wal_format_name(bases[cnt - 1], name);
		fd = openat(dirfd, name, O_RDWR | FSDUR_INSIDE);
		rc = fd == -1 ? -1 : fsdur_sync(fd);
		if (rc == 0)
			wal_free_preallocated(fd);
	}
	saved_errno = errno;
	free(bases);
	if (fd != -1)
		close(fd);
	errno = saved_errno;
	return rc;
}

/*
 * Rename the checkpoints that are newer than the journal of a restored backup.
 * They would hide the backup's messages.
 */
static int
set_aside_later_checkpoints(struct disk *disk, uint64_t journal_end)
{
	uint64_t *checkpoints = NULL;
	size_t cnt = 0;
	char name[WAL_NAME_SIZE], new_name[32];
	int rc = wal_list_files(disk->files.state_fd, &checkpoints, &cnt);

	while (rc == 0 && cnt-- > 0 && checkpoints[cnt] > journal_end) {
		wal_format_name(checkpoints[cnt], name);
		(void)snprintf(new_name, sizeof(new_name), "%s.later", name);
		rc = renameat(disk->files.state_fd, name, disk->files.state_fd,
		    new_name);
		if (rc == 0)
			files_warn(&disk->files, QUEUE_WARNING_ONCE,
			    "state/%s is younger than the journal; "
			    "it is state/%s now", name, new_name);
	}
	free(checkpoints);
	return rc;
}

/* Remove or set aside the files that have no use after a boot. */
static int
clear_leftovers(struct disk *disk)
{
	owned_remove_temp_files(disk->files.log_fd);
	owned_remove_temp_files(disk->files.journal_fd);
	owned_remove_temp_files(disk->files.state_fd);
	index_remove_all_files(disk);
	return owned_rename_foreign(&disk->files);
}

/* Find the ends of both logs, and begin new segments there. */
static int
recover_logs(struct disk *disk, enum page_validity validity,
    struct wal_mark *end)
{
	const struct control *ctl = disk->page.ctl;
	struct wal_mark log_floor = { 0, 0 };
	uint64_t journal_floor = 0, seq;

	/*
	 * Even a stale page proves that the logs were once durable up to the
	 * positions that it records.
	 */
	if (word_get(&ctl->magic) == CONTROL_MAGIC &&
	    validity != PAGE_OF_OTHER_FILES) {
		if (wal_offsets_intact(&ctl->log))
			log_floor = wal_durable(&disk->log);
		journal_floor = wal_durable_pos_if_intact(&ctl->journal);
	}
	wal_close_segment(&disk->log);
	wal_close_segment(&disk->journal);
	if (sync_newest_segment(disk->files.log_fd) == -1 ||
	    sync_newest_segment(disk->files.journal_fd) == -1 ||
	    find_log_end(disk, log_floor, end) == -1 ||
	    wal_recover(&disk->journal, journal_floor, make_random_epoch(),
	    &seq) == -1)
		return -1;
	if (validity == PAGE_OF_OTHER_FILES &&
	    set_aside_later_checkpoints(disk, wal_tail(&disk->journal)) == -1)
		return -1;
	return skip_lost_journal(disk, journal_floor, seq);
}

/*
 * If the disk is too full for the new segments, delete the reserve and the
 * index, and try again.
 */
static int
recover_logs_retry_if_full(struct disk *disk, enum page_validity validity,
    struct wal_mark *end)
{
	if (recover_logs(disk, validity, end) == 0)
		return 0;
	if (!fs_is_full_errno(errno))
		return -1;
	reserve_release(disk, true);
	word_put(&disk->page.ctl->index_bad, 1);
	index_remove_all_files(disk);
	return recover_logs(disk, validity, end);
}

static int
rebuild_shared_page(struct txn *tx, enum page_validity validity)
{
	struct control *ctl = tx->disk->page.ctl;
	bool is_reboot = validity == PAGE_OF_OTHER_BOOT ||
	    validity == PAGE_OF_OTHER_FILES;
	struct wal_mark end;

	if (is_reboot && clear_leftovers(tx->disk) == -1)
		return -1;
	/*
	 * A stale page would look valid as soon as the logs are recovered.
	 * Make it inconsistent on purpose, so that the next process recovers
	 * again if we are killed.
	 */
	if (validity == PAGE_OLDER_THAN_LOGS) {
		word_put(&ctl->index_bad, 1);
		word_put(&ctl->now_not.finished, word_get(&ctl->now.finished));
	}
	if (recover_logs_retry_if_full(tx->disk, validity, &end) == -1 ||
	    reset_control_fields(tx->disk, validity != PAGE_INCONSISTENT) == -1)
		return -1;
	while (open_and_update_index(tx) == -1 ||
	    commit_recovery(tx, is_reboot, end) == -1) {
		if (index_hit_full_disk(tx->index))
			evict_index_from_disk(tx);
		else if (!index_outgrew_map(tx->index))
			return -1;
	}
	if (is_reboot && holder_remove_all(tx->disk) == -1)
		return -1;
	mark_page_valid(tx->disk);
	return 0;
}

int
recover_shared_page(struct txn *tx)
{
	enum page_validity validity = boot_check_page(tx->disk);
	int recovered;

	if (validity == PAGE_VALID)
		return 0;
	if (validity == PAGE_CHECK_FAILED ||
	    (recovered = recover_with_all_locks(tx, rebuild_shared_page)) == -1)
		return -1;
	page_wake_waiters(&tx->disk->page);
	/* Reserve the freed blocks before another program takes them. */
	if (recovered == 1)
		(void)reserve_fill(tx->disk);
	return 0;
}

/* --- a private snapshot -------------------------------------------------- */

static int
rebuild_private_page(struct txn *tx, enum page_validity validity)
{
	static const struct wal_mark no_floor;
	struct wal_mark end;
	uint64_t seq;

	if (find_log_end(tx->disk, no_floor, &end) == -1 ||
	    wal_recover(&tx->disk->journal, 0, make_random_epoch(),
	    &seq) == -1 ||
	    skip_lost_journal(tx->disk, 0, seq) == -1 ||
	    reset_control_fields(tx->disk, true) == -1 ||
	    open_and_update_index(tx) == -1)
		return -1;
	/*
	 * Other processes keep writing, so find the log's end again.  If it
	 * were older than the journal's, the depth would come out too small.
	 */
	if (find_log_end(tx->disk, no_floor, &end) == -1)
		return -1;
	word_put(&tx->disk->page.ctl->ids_end, end.pos);
	if (commit_recovery(tx, validity == PAGE_OF_OTHER_BOOT, end) == -1)
		return -1;
	mark_page_valid(tx->disk);
	return 0;
}

int
recover_in_memory(struct txn *tx)
{
	return recover_with_all_locks(tx, rebuild_private_page) == -1 ? -1 : 0;
}
