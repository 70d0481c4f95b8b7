/*
 * wait: sleep until the queue changes, a holder dies or a message is due.
 *
 * A process that changes the queue writes to the control page, which inotify
 * reports.  A holder's FIFO reports its death.  One poll(2) waits for both.
 * Every wait ends after a second at most, in case a process was killed before
 * it could wake us.  If the user has no inotify instance left, we check the
 * page between short sleeps on a futex.
 */

#include <sys/syscall.h>
#include <sys/timerfd.h>

#include <errno.h>
#include <limits.h>
#include <linux/futex.h>
#include <poll.h>
#include <time.h>
#include <unistd.h>

#include "verbs.h"
#include "lib/base/num.h"
#include "lib/queue/dir/disk/holder_liveness.h"
#include "lib/queue/dir/journal/expire_claims.h"

#define LONGEST_NS	NUM_NS_PER_S
/* Without inotify, the control page is checked at this interval. */
#define STEP_NS		INT64_C(20000000)
#define PROBES_MAX	256

enum { FD_BELL, FD_TIMER, FD_CALLER, FIXED_FDS };

static int
check_queue_exists(const struct disk *disk)
{
	if (!page_is_removed(&disk->page) ||
	    faccessat(disk->files.dirfd, "queue", F_OK, 0) == 0)
		return 0;
	errno = ENOENT;
	return -1;
}

int
dir_prepare_wait(struct queue *q)
{
	struct page *page = &q->disk.page;
	char events[4096];

	if (engine_reopen_if_stale(q->engine) == -1)
		return -1;
	page_start_inotify(page);
	while (page->inotify_fd != -1 &&
	    read(page->inotify_fd, events, sizeof(events)) > 0)
		;
	page->bell_seen = word_get(&page->ctl->bell);
	return check_queue_exists(&q->disk);
}

/* --- holders ------------------------------------------------------------- */

struct holder_list {
	uint64_t ids[PROBES_MAX];
	int cnt;
};

static int
list_holders(struct txn *tx, void *arg)
{
	struct holder_list *holders = arg;

	holders->cnt = list_other_holders(tx, holders->ids, PROBES_MAX);
	return holders->cnt == -1 ? -1 : 0;
}

/*
 * Add the FIFOs of the other holders of messages to fds, and return 0.  If a
 * holder is dead already, put its messages back and return 1.
 */
static int
watch_holders(struct queue *q, struct pollfd *fds, size_t *cnt)
{
	struct holder_list holders;
	bool any_expired;
	int fd;

	if (txn_run_keep_deferred(q->engine, list_holders, &holders) == -1)
		return -1;
	for (int i = 0; i < holders.cnt; i++) {
		/*
		 * An error is ignored here, because the next take reports it.
		 */
		if (holder_alive(&q->disk, holders.ids[i], &fd) == 0)
			return txn_run(q->engine, expire_all_stale_claims,
			    &any_expired) == -1 ? -1 : 1;
		if (fd != -1)
			fds[(*cnt)++] = (struct pollfd){ .fd = fd };
	}
	return 0;
}

/* --- time ---------------------------------------------------------------- */

static int64_t
choose_shorter_wait(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static int
open_due_timer(int64_t due_ns)
{
	struct itimerspec expiry = { .it_value = {
		.tv_sec = due_ns / NUM_NS_PER_S,
		.tv_nsec = due_ns % NUM_NS_PER_S } };
	int fd = timerfd_create(CLOCK_REALTIME, TFD_NONBLOCK | TFD_CLOEXEC);

	if (fd != -1 && timerfd_settime(fd,
	    TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET, &expiry, NULL) == -1) {
		close(fd);
		fd = -1;
	}
	return fd;
}

static int
sleep_on_wakeup_futex(const struct disk *disk, int64_t left_ns)
{
	struct timespec timeout = { 0, choose_shorter_wait(left_ns, STEP_NS) };
	union { _Atomic uint64_t *whole; uint32_t *halves; } bell = { .whole =
		&disk->page.ctl->bell };

	return (int)syscall(SYS_futex,
	    bell.halves + (__BYTE_ORDER == __BIG_ENDIAN), FUTEX_WAIT,
	    (uint32_t)disk->page.bell_seen, &timeout, NULL, 0);
}

/*
 * Return 1 if the queue has an event.  Fail with EPIPE if the caller's
 * descriptor has an event.
 */
static int
check_poll_events(const struct pollfd *fds, size_t cnt)
{
	if (fds[FD_CALLER].revents != 0) {
		errno = EPIPE;
		return -1;
	}
	for (size_t i = 0; i < cnt; i++)
		if (i != FD_CALLER && fds[i].revents != 0)
			return 1;
	return 0;
}

static int
poll_until_event(struct queue *q, struct pollfd *fds, size_t cnt,
    struct mono deadline)
{
	struct mono longest = mono_after(LONGEST_NS);
	struct timespec timeout;
	int64_t left_ns;
	int got;

	for (;;) {
		left_ns = choose_shorter_wait(mono_left_ns(deadline),
		    mono_left_ns(longest));
		timeout = (struct timespec){ left_ns / NUM_NS_PER_S,
		    left_ns % NUM_NS_PER_S };
		if (q->disk.page.inotify_fd == -1) {
			if (word_get(&q->disk.page.ctl->bell) !=
			    q->disk.page.bell_seen)
				return 0;
			if (sleep_on_wakeup_futex(&q->disk, left_ns) == -1 &&
			    errno == EINTR)
				return -1;
			timeout = (struct timespec){ 0, 0 };
		}
		if (ppoll(fds, cnt, &timeout, NULL) == -1)
			return -1;
		if ((got = check_poll_events(fds, cnt)) != 0)
			return got == -1 ? -1 : 0;
		if (mono_passed(deadline)) {
			errno = ETIMEDOUT;
			return -1;
		}
		if (mono_passed(longest)) {
			/* Publish the messages that killed producers left. */
			(void)wal_commit_orphans(&q->disk.log);
			if (q->producer.waiting_id != 0)
				reclaim_while_waiting(q->engine,
				    &q->producer.seen);
			return 0;
		}
	}
}

int
dir_wait(struct queue *q, int64_t due_ns, int fd, struct mono deadline)
{
	struct pollfd fds[FIXED_FDS + PROBES_MAX];
	size_t cnt = FIXED_FDS;
	int rc = 0, saved_errno;

	if (check_queue_exists(&q->disk) == -1)
		return -1;
	fds[FD_BELL] = (struct pollfd){ .fd = q->disk.page.inotify_fd,
	    .events = POLLIN };
	fds[FD_TIMER] = (struct pollfd){ .fd = due_ns == 0 ? -1 :
		open_due_timer(due_ns), .events = POLLIN };
	fds[FD_CALLER] = (struct pollfd){ .fd = fd, .events = POLLIN };
	/* The group of an idle consumer has no holders to watch. */
	if (!idle_is_queue_unchanged(&q->taker.idle, &q->disk))
		rc = watch_holders(q, fds, &cnt);
	if (rc == 0)
		rc = poll_until_event(q, fds, cnt, deadline);
	saved_errno = errno;
	if (fds[FD_TIMER].fd != -1)
		close(fds[FD_TIMER].fd);
	while (cnt > FIXED_FDS)
		close(fds[--cnt].fd);
	errno = saved_errno;
	if (rc == -1)
		return -1;
	return check_queue_exists(&q->disk);
}

int
dir_wait_fd(struct queue *q)
{
	return q->disk.page.inotify_fd;
}
