/*
 * disk: the parts of a queue that work without the index: its files, its
 * control page and its two logs.
 *
 * All other state derives from the logs.  log/ holds the messages, and journal/
 * records what consumers and administrators did with them.
 */
#ifndef LIB_QUEUE_DIR_DISK_DISK_H
#define LIB_QUEUE_DIR_DISK_DISK_H

#include "control_page.h"
#include "open_files.h"

/* This file in state/ reserves disk space; see txn/reserve_space.c. */
#define RESERVE_FILE		".room"
#define JOURNAL_SEGMENT		(UINT64_C(1) << 20)
#define JOURNAL_SPARE		(UINT64_C(1) << 20)

struct disk {
	struct files files;
	struct page page;
	struct mono patience;		/* disk_lock() gives up at this time. */
	struct wal log, journal;
	/*
	 * A message points into the buffer of its reader.  Scans have their own
	 * reader, so that they do not invalidate a message that is being
	 * delivered.
	 */
	/* The reader for scans of the log in transactions. */
	struct wal_reader log_rd;
	/* The reader for messages that are returned to the caller. */
	struct wal_reader data_rd;
	struct wal_reader jrn_rd;
	struct wal_mark last_found;	/* The last result of msg_find(). */
	/* The count of damaged messages passed, and the number of the first. */
	uint64_t skipped, skipped_first;
	/* The holder id of this process, or 0. */
	uint64_t holder;
	int holder_fd;
	/* This process has begun to append to the log at least once. */
	bool has_pushed;
	struct disk *next_watched;	/* sigbus.c lists all open queues. */
};

/*
 * Open everything except the control page.  Call disk_close() even after a
 * failure.
 */
int	disk_open(struct disk *disk, const char *path,
	    const char *settings_name);
void	disk_close(struct disk *disk);

/* Open the page's file for writing, and create it if it is missing. */
int	disk_open_page(struct disk *disk);
/* Map page.fd, and attach the locks and the logs to it. */
int	disk_map_page(struct disk *disk, int prot, bool snapshot);
/* Close the page, and forget all that was read through it. */
void	disk_unmap_page(struct disk *disk);

/* End the newest segment of the log, and begin another. */
int	disk_roll_log(struct disk *disk);
/* Tell all readers of the log that segments were removed or replaced. */
void	disk_invalidate_readers(struct disk *disk);
/* Close segments that may be deleted, so that the kernel frees their blocks. */
void	disk_close_stale_segments(struct disk *disk);

/*
 * Take a lock of the control page.  This fails with ENOENT if the page was
 * deleted, and with ETIMEDOUT after disk->patience.  Unlocking preserves errno.
 */
int	disk_lock(struct disk *disk, unsigned int which);
void	disk_unlock(struct disk *disk, unsigned int which);

static inline bool
disk_holds_lock(const struct disk *disk, unsigned int which)
{
	return lock_is_held(&disk->page.lock, which);
}

static inline bool
disk_is_unlocked(const struct disk *disk)
{
	return disk->page.lock.held_cnt == 0;
}

/*
 * Call flock(2) on journal/, because the page's locks vanish if it is deleted.
 * Recovery uses LOCK_EX, and a transaction LOCK_SH.  This fails with ENOENT if
 * the mapped page has been deleted.
 */
int	disk_flock_journal(const struct disk *disk, int op);

/* Read an attribute below ATTR_CACHED from the control page, without a lock. */
uint64_t attr_cached(const struct disk *disk, enum attr which);
/* Recompute ctl->freed_bytes from the sizes of the log's files. */
int	disk_recount_freed_bytes(struct disk *disk);
/*
 * Return -1 after a failed call.  For the queue's callers, ENOENT means "no
 * such queue" and ESTALE "the claim has ended", so replace such an errno if it
 * has another cause.
 */
int	disk_translate_errno(const struct disk *disk);

#endif /* LIB_QUEUE_DIR_DISK_DISK_H */
