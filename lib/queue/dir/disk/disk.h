/*
 * disk: what can be used without the index: files, control page and both logs.
 *
 * The logs are the truth.  log/ holds the messages, and journal/ holds what
 * consumers and administrators did with them.
 */
#ifndef LIB_QUEUE_DIR_DISK_DISK_H
#define LIB_QUEUE_DIR_DISK_DISK_H

#include "control_page.h"
#include "files.h"

#define RESERVE_FILE		".room"	/* in state/; see txn/reserve_space.c */
#define JOURNAL_SEGMENT		(UINT64_C(1) << 20)
#define JOURNAL_SPARE		(UINT64_C(1) << 20)

struct disk {
	struct files files;
	struct page page;
	struct mono patience;		/* deadline of disk_lock() */
	struct wal log, journal;
	/* A message points into its reader, so scans have one of their own. */
	struct wal_reader log_rd;	/* scanning, under INDEX */
	struct wal_reader data_rd;	/* delivering */
	struct wal_reader jrn_rd;
	struct wal_mark last_found;	/* by msg_find() */
	uint64_t skipped, skipped_first;	/* see msg_note_damaged() */
	uint64_t holder;		/* this process's (holder.h), or 0 */
	int holder_fd;
	bool has_pushed;		/* The log may have messages of ours. */
	struct disk *next_watched;	/* The list of sigbus.c. */
};

/* Open all but the page.  Call disk_close() even after a failure. */
int	disk_open(struct disk *disk, const char *path, const char *text);
void	disk_close(struct disk *disk);

/* Open the page's file for writing, and create it if it is missing. */
int	disk_open_page(struct disk *disk);
/* Map page.fd, and attach the locks and the logs to it. */
int	disk_map(struct disk *disk, int prot, bool snapshot);
/* Close the page, and forget all that was read through it. */
void	disk_unmap(struct disk *disk);

/* End the newest segment of the log, and begin another. */
int	disk_roll_log(struct disk *disk);
/* Tell all readers of the log that segments were removed or replaced. */
void	disk_announce_segments(struct disk *disk);
/* Close segments that may have been removed: they keep their blocks. */
void	disk_close_stale(struct disk *disk);

/* ENOENT: the page was removed.  ETIMEDOUT.  Unlocking keeps errno. */
int	disk_lock(struct disk *disk, unsigned int which);
void	disk_unlock(struct disk *disk, unsigned int which);

static inline bool
disk_holds(const struct disk *disk, unsigned int which)
{
	return lock_is_held(&disk->page.lock, which);
}

static inline bool
disk_is_unlocked(const struct disk *disk)
{
	return disk->page.lock.held_cnt == 0;
}

/*
 * The locks vanish if the page is removed, so there is also a flock(2): LOCK_EX
 * to recover, LOCK_SH to journal, LOCK_UN.  ENOENT: our page was removed.
 */
int	disk_flock_journal(const struct disk *disk, int op);

/* An attribute below ATTR_CACHED, from the page's mirror. */
uint64_t attr_cached(const struct disk *disk, enum attr which);
/* Recompute ctl->freed_bytes from the sizes of the log's files. */
int	disk_count_freed(struct disk *disk);
/*
 * Return -1 after a failed call.  In queue.h, ENOENT means "no queue" and ESTALE
 * "the claim has ended": replace such an errno if it has another cause.
 */
int	disk_translate_errno(const struct disk *disk);

#endif /* LIB_QUEUE_DIR_DISK_DISK_H */
