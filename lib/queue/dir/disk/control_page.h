/*
 * control_page: the file `control`, which every process maps.  It caches facts
 * from the other files, and carries the locks.
 *
 * Layout:  Released programs share it, so ../layout_asserts.c pins it.
 * Locks:   Bytes 0 to 3 have exclusive open file description locks.  LOCK_INDEX
 *          also guards the journal's tail, and is taken before LOCK_APPEND.
 *          Only recovery waits for a commit lock, before it takes the other
 *          two; all other code just tries it.  flock(2) locks the directory
 *          during its creation, state/ while space is freed, and an incomplete
 *          checkpoint.
 */
#ifndef LIB_QUEUE_DIR_DISK_CONTROL_PAGE_H
#define LIB_QUEUE_DIR_DISK_CONTROL_PAGE_H

#include "lib/queue/attribute.h"
#include "lib/queue/log/wal.h"

enum { LOCK_INDEX, LOCK_APPEND, LOCK_LOG_COMMIT, LOCK_JOURNAL_COMMIT };

#define CONTROL_SIZE	8192U
#define CONTROL_MAGIC	UINT64_C(0x34306c7274637164)	/* "dqctrl04" */
#define RATE_SLOTS	64
/*
 * A value of index_bad: the disk has no room for the index; see
 * rebuild_index.c.
 */
#define INDEX_EVICTED	2U

/* A copy of the index's totals and attributes, which needs no lock to read. */
struct mirror {
	/* The number of messages that every group has finished. */
	_Atomic uint64_t finished;
	_Atomic uint64_t finished_bytes;
	_Atomic uint64_t dead;
	_Atomic uint64_t attr[ATTR_CACHED];
};

struct control {
	_Atomic uint64_t magic;
	/* A hash of the boot and the files.  A mismatch calls for recovery. */
	_Atomic uint64_t stamp;
	_Atomic uint64_t bell;		/* A write here wakes all waiters. */
	/* The pid of the last process that took each lock. */
	_Atomic uint64_t owner[LOCK_MAX];
	struct wal_shared log, journal;
	_Atomic uint64_t index_gen;	/* The number of the index file. */
	/* Not 0 if the index needs a rebuild. */
	_Atomic uint64_t index_bad;
	/* Not 0 once the queue's name in its parent directory is durable. */
	_Atomic uint64_t linked;
	/* The log position after the last batch that contains ids. */
	_Atomic uint64_t ids_end;
	/* The mirror, and its bitwise complement for detecting damage. */
	struct mirror now, now_not;
	/* The mirror includes all journal records before this position. */
	_Atomic uint64_t applied;
	/* This many bytes of the log have been returned to the file system. */
	_Atomic uint64_t freed_bytes;
	/* The newest checkpoint covers the journal up to this position. */
	_Atomic uint64_t checkpointed;
	_Atomic uint64_t checkpoint_bytes;
	/* Space is next reclaimed when finished_bytes reaches this value. */
	_Atomic uint64_t reclaim_at;
	/* The time of the last search for dead holders. */
	_Atomic uint64_t probed_ns;
	/* The next search for dead holders begins at this id. */
	_Atomic uint64_t probe_next;
	/* Not 0 if the reserve for a full disk could not be allocated. */
	_Atomic uint64_t no_space;
	/* The time at which a producer last checked the reserve. */
	_Atomic uint64_t reserve_ns;
	/*
	 * Each slot has the number of a second in its top 24 bits, and below
	 * that the message count at the start of that second; see
	 * message_rates.h.
	 */
	_Atomic uint64_t pushed_rate[RATE_SLOTS], finished_rate[RATE_SLOTS];
	/* This counter grows whenever finished messages become needed again. */
	_Atomic uint64_t wanted_again;
	/* The journal's count of losses that transactions have dealt with. */
	_Atomic uint64_t lost_seen;
};

static inline uint64_t
word_get(const _Atomic uint64_t *word)
{
	return atomic_load_explicit(word, memory_order_acquire);
}

static inline void
word_put(_Atomic uint64_t *word, uint64_t value)
{
	atomic_store_explicit(word, value, memory_order_release);
}

/*
 * The witness describes the boot in which the stamp was set, and is stored in
 * the last bytes of the page.  It has hashes of the boot id and of the creation
 * times of the logs' directories, the uptime, the wall clock and a checksum.
 */
struct witness {
	uint64_t stamp, boot, dirs, up_ns, wall_ns, sum;
};

/* One process's mapping of the page. */
struct page {
	int fd;
	struct control *ctl;
	struct witness *witness;
	struct lock lock;
	uint64_t stamp;			/* The expected value of ctl->stamp. */
	/* This process has seen a valid page, so there was no reboot since. */
	bool trusted;
	/* The page is mapped read-only, which is enough to read the depth. */
	bool readonly;
	/* The page is a private one, for a process without write access. */
	bool snapshot;
	/* A private page is rebuilt from the files after this time. */
	struct mono snapshot_until;
	/* The journal has durably recorded this many losses of the log. */
	uint64_t loss_noted;
	/* An inotify descriptor that reports writes to the page, or -1. */
	int inotify_fd;
	int bell_watch;			/* The inotify watch descriptor. */
	uint64_t bell_seen;
};

/* The totals of the index's struct root that are copied to the mirror. */
struct totals {
	uint64_t finished, finished_bytes, dead, applied;
};

void	page_close(struct page *page);
/* Has the file `control` been deleted, alone or with the whole queue? */
bool	page_is_removed(const struct page *page);
/* Does every checked word of the page agree with its stored complement? */
bool	page_is_consistent(const struct page *page);
void	page_wake_waiters(struct page *page);
/* Open inotify_fd if needed.  It stays -1 if the user's limit is reached. */
void	page_start_inotify(struct page *page);
/* Stop using inotify_fd.  Calling this early lets the process exit sooner. */
void	page_stop_inotify(struct page *page);
/*
 * Copy the totals to the page, and also the ATTR_CACHED attribute values unless
 * values is NULL.  The caller holds the index lock.
 */
void	page_publish_totals(struct page *page, const struct totals *totals,
	    const uint64_t *values);

#endif /* LIB_QUEUE_DIR_DISK_CONTROL_PAGE_H */
