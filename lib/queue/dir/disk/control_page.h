/*
 * control_page: the file `control`, which every process maps.  It caches what
 * the other files say, and carries the locks.
 *
 * Layout:  shared with released programs; ../layout_asserts.c pins it.
 * Locks:   bytes 0 to 3, exclusive, by open file description.  INDEX also covers
 *          the journal's tail, and comes before APPEND.  The commit locks are only
 *          ever tried, except by recovery, which waits for them first.  flock(2)
 *          locks the directory during its creation, state/ while space is freed,
 *          and an incomplete checkpoint.
 */
#ifndef LIB_QUEUE_DIR_DISK_CONTROL_PAGE_H
#define LIB_QUEUE_DIR_DISK_CONTROL_PAGE_H

#include "lib/queue/attribute.h"
#include "lib/queue/log/wal.h"

enum { LOCK_INDEX, LOCK_APPEND, LOCK_LOG_COMMIT, LOCK_JOURNAL_COMMIT };

#define CONTROL_SIZE	8192U
#define CONTROL_MAGIC	UINT64_C(0x34306c7274637164)	/* "dqctrl04" */
#define RATE_SLOTS	64
/* A value of index_bad: the disk has no room for the index; see rebuild.c. */
#define INDEX_EVICTED	2U

/* What the index says, for those who do not open it. */
struct mirror {
	_Atomic uint64_t finished;	/* messages finished in every group */
	_Atomic uint64_t finished_bytes;
	_Atomic uint64_t dead;
	_Atomic uint64_t attr[ATTR_CACHED];
};

struct control {
	_Atomic uint64_t magic;
	_Atomic uint64_t stamp;		/* of boot and files; else: recover */
	_Atomic uint64_t bell;		/* written to wake waiters */
	_Atomic uint64_t owner[LOCK_MAX];
	struct wal_shared log, journal;
	_Atomic uint64_t index_gen;	/* name of the index file */
	_Atomic uint64_t index_bad;	/* not 0: rebuild it */
	_Atomic uint64_t linked;	/* the queue's own name is on disk */
	_Atomic uint64_t ids_end;	/* end of the last batch with ids */
	struct mirror now, now_not;	/* and its complement */
	_Atomic uint64_t applied;	/* journal position that `now` speaks of */
	_Atomic uint64_t freed_bytes;	/* of the log, given back to the disk */
	_Atomic uint64_t checkpointed;	/* journal end of the newest checkpoint */
	_Atomic uint64_t checkpoint_bytes;
	_Atomic uint64_t reclaim_at;	/* finished bytes at which to try again */
	_Atomic uint64_t probed_ns;	/* when holders were last probed */
	_Atomic uint64_t probe_next;	/* holder to begin with */
	_Atomic uint64_t no_space;	/* the reserve is not whole */
	_Atomic uint64_t reserve_ns;	/* when somebody last looked at it */
	/* seconds << 40 | low 40 bits of the count when that second began */
	_Atomic uint64_t pushed_rate[RATE_SLOTS], finished_rate[RATE_SLOTS];
	_Atomic uint64_t wanted_again;	/* grows when removable messages are */
	_Atomic uint64_t lost_seen;	/* journal.lost_gen, as change.c met it */
};

static inline uint64_t
word_get(const _Atomic uint64_t *w)
{
	return atomic_load_explicit(w, memory_order_acquire);
}

static inline void
word_put(_Atomic uint64_t *w, uint64_t v)
{
	atomic_store_explicit(w, v, memory_order_release);
}

/*
 * In the last bytes of the page: what was known when the stamp was set.  sum is
 * the hash of the words before it.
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
	uint64_t stamp;			/* what ctl->stamp must be */
	bool trusted;			/* it was once valid for this boot */
	bool readonly;			/* we may only ask for the depth */
	bool snapshot;			/* private: see snapshot_build() */
	struct mono snapshot_until;	/* then build a new one */
	uint64_t loss_noted;		/* wal_losses() known to be journaled */
	int inotify_fd;			/* watches the bell, or -1 */
	int bell_watch;			/* its watch descriptor */
	uint64_t bell_seen;
};

struct totals {				/* as in the index's struct root */
	uint64_t finished, finished_bytes, dead, applied;
};

void	page_close(struct page *page);
/* Was the file removed, alone or with the queue? */
bool	page_is_removed(const struct page *page);
/* Does every word agree with its complement? */
bool	page_is_consistent(const struct page *page);
/* Wake every waiting process. */
void	page_wake_waiters(struct page *page);
/* Open inotify_fd if needed.  It stays -1 if the user has none left. */
void	page_watch_bell(struct page *page);
/* Give up inotify_fd.  The earlier this is called, the sooner we can exit. */
void	page_unwatch_bell(struct page *page);
/* Under INDEX: publish totals, and ATTR_CACHED attribute values unless NULL. */
void	page_update_mirror(struct page *page, const struct totals *t,
	    const uint64_t *values);

#endif /* LIB_QUEUE_DIR_DISK_CONTROL_PAGE_H */
