/*
 * lock: a few exclusive locks between processes, each on one byte of a file.
 *
 * Source:  fcntl(2), open file description locks.  The kernel releases them
 *          when the last descriptor is closed, even after kill -9, and they
 *          work across PID namespaces.
 * Order:   The caller defines the lock order; see disk_lock().  A holder may
 *          take its lock again, and must then drop it as often.
 * Signals: While any lock is held, INT, TERM, HUP, QUIT, TSTP, TTIN and TTOU
 *          are blocked in the calling thread, so that a key press cannot stop a
 *          holder.
 * Errors:  Functions return 0, or -1 with errno.  ETIMEDOUT means that the lock
 *          was still taken at the deadline, and ENOENT that the file has been
 *          unlinked.
 * Threads: Each thread needs its own struct lock.
 */
#ifndef LIB_QUEUE_LOG_LOCK_H
#define LIB_QUEUE_LOG_LOCK_H

#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/clock.h"

#define LOCK_MAX	4		/* locks in one file */

struct lock {
	int fd;				/* The caller opens it for writing. */
	/* The file never had a name, so a link count of 0 is not an error. */
	bool nameless;
	unsigned int depth[LOCK_MAX];
	unsigned int held_cnt;		/* The number of locks that we hold. */
	sigset_t saved_mask;		/* The signal mask before locking. */
	/* The pid of each lock's holder, in shared memory, for diagnostics. */
	_Atomic uint64_t *owner;
	/*
	 * The mapping that a holder will write to, or NULL.  Locking fails with
	 * ENOSPC if the disk has no room for such a write.
	 */
	void *page;
	size_t page_len;
	/* If not NULL, this is called after a wait of 1 s, then every 10 s. */
	void (*slow)(void *arg, unsigned int which, pid_t owner);
	void *slow_arg;
};

int	lock_take(struct lock *lock, unsigned int which, struct mono deadline);
/* Take the lock without waiting.  Fail with EBUSY if it has another holder. */
int	lock_try(struct lock *lock, unsigned int which);
/* Release the lock, and preserve errno. */
void	lock_drop(struct lock *lock, unsigned int which);
/* Return 0 if lock->page can be written to.  Taking a lock checks this too. */
int	lock_prefault_page(const struct lock *lock);

static inline bool
lock_is_held(const struct lock *lock, unsigned int which)
{
	return lock->depth[which] > 0;
}

#endif /* LIB_QUEUE_LOG_LOCK_H */
