/*
 * lock: take and release the locks between processes.
 *
 * A waiting process polls, with pauses that grow from 20 us to 1 ms.  A
 * blocking F_OFD_SETLKW could neither honour a deadline nor report the holder.
 * The critical sections last microseconds, so the pauses stay short.
 */

#include "lock.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <time.h>
#include <unistd.h>

#include "lib/os/durable_file.h"

#define STEP_NS_MIN	20000
#define STEP_NS_MAX	1000000
#define YIELDS_MAX	2	/* Yield this often before sleeping. */
#define SLOW_NS		NS_PER_S
#define NS_PER_S	INT64_C(1000000000)

static int
set_byte_lock(struct lock *lock, unsigned int which, short type)
{
	struct flock range = {
		.l_type = type, .l_whence = SEEK_SET,
		.l_start = which, .l_len = 1,
	};

	return fcntl(lock->fd, F_OFD_SETLK, &range);
}

/*
 * A copy-on-write file system needs a free block for each changed page, and a
 * store raises SIGBUS if there is none.  So ask the kernel for the block first.
 */
int
lock_prefault_page(const struct lock *lock)
{
	/* An old kernel lacks this advice, and fails with EINVAL. */
	if (lock->page == NULL || madvise(lock->page, lock->page_len,
	    MADV_POPULATE_WRITE) == 0 || errno == EINVAL)
		return 0;
	if (errno == EFAULT)
		errno = ENOSPC;
	return -1;
}

/*
 * Block signals and record us as the holder of a lock that we just got.  Drop
 * the lock and fail if the page cannot be written or the file was unlinked.
 */
static int
block_signals_and_set_owner(struct lock *lock, unsigned int which)
{
	static const int blocked[] = {
		SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP, SIGTTIN, SIGTTOU
	};
	struct stat st;
	sigset_t mask;

	if (lock->held_cnt == 0) {
		sigemptyset(&mask);
		for (size_t i = 0; i < sizeof(blocked) / sizeof(*blocked);
		    i++)
			sigaddset(&mask, blocked[i]);
		pthread_sigmask(SIG_BLOCK, &mask, &lock->saved_mask);
	}
	lock->held_cnt++;
	lock->depth[which] = 1;
	if (lock_prefault_page(lock) == -1) {
		lock_drop(lock, which);
		return -1;
	}
	if (lock->owner != NULL)
		atomic_store_explicit(&lock->owner[which], (uint64_t)getpid(),
		    memory_order_relaxed);
	if (fsdur_stat_size_and_links(lock->fd, &st) == 0) {
		if (st.st_nlink > 0 || lock->nameless)
			return 0;
		errno = ENOENT;
	}
	lock_drop(lock, which);
	return -1;
}

int
lock_try(struct lock *lock, unsigned int which)
{
	assert(which < LOCK_MAX);
	if (lock->depth[which] > 0) {
		lock->depth[which]++;
		return 0;
	}
	if (set_byte_lock(lock, which, F_WRLCK) == -1) {
		if (errno == EACCES || errno == EAGAIN)
			errno = EBUSY;
		return -1;
	}
	return block_signals_and_set_owner(lock, which);
}

int
lock_take(struct lock *lock, unsigned int which, struct mono deadline)
{
	struct timespec step = { 0, STEP_NS_MIN };
	struct mono warn_at;
	int tries = 0;

	if (lock_try(lock, which) == 0)
		return 0;
	warn_at = mono_after(SLOW_NS);
	while (errno == EBUSY) {
		if (mono_passed(deadline)) {
			errno = ETIMEDOUT;
			return -1;
		}
		if (mono_passed(warn_at)) {
			if (lock->slow != NULL)
				lock->slow(lock->slow_arg, which,
				    lock->owner == NULL ? 0 :
				    (pid_t)atomic_load(&lock->owner[which]));
			warn_at = mono_after(10 * SLOW_NS);
		}
		if (tries++ < YIELDS_MAX) {
			sched_yield();
		} else {
			nanosleep(&step, NULL);
			if (step.tv_nsec < STEP_NS_MAX)
				step.tv_nsec += step.tv_nsec / 2;
		}
		if (lock_try(lock, which) == 0)
			return 0;
	}
	return -1;
}

void
lock_drop(struct lock *lock, unsigned int which)
{
	int saved_errno = errno;

	assert(which < LOCK_MAX && lock->depth[which] > 0);
	if (--lock->depth[which] == 0) {
		/*
		 * Unlocking may split a locked range, for which the kernel
		 * needs memory.  Retry until it has some.
		 */
		while (set_byte_lock(lock, which, F_UNLCK) == -1 &&
		    (errno == ENOLCK || errno == EINTR))
			sched_yield();
		if (--lock->held_cnt == 0)
			pthread_sigmask(SIG_SETMASK, &lock->saved_mask, NULL);
	}
	errno = saved_errno;
}
