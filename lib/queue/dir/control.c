/*
 * control: open the page of words that all processes share.
 *
 * It is a cache, and is thrown away when the machine was booted since, or the
 * directory is a copy.
 */

#include <sys/mman.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <unistd.h>

#include "lib/fsdur.h"
#include "lib/share.h"
#include "inside.h"

#define VIEW_NS		INT64_C(500000000)	/* then look again */
#define LOOKS		5		/* at words that others write */

_Static_assert(sizeof(struct control) + sizeof(struct witness) <=
    CONTROL_SIZE, "control page");

/* --- opening ------------------------------------------------------------- */

/* The page's file, for writing; made if it is not there. */
static int
open_file(struct queue *q)
{
	struct stat st;

	q->control_fd = openat(q->dirfd, "control", O_RDWR | FSDUR_INSIDE);
	/* After a power cut it must not be there alone: whoever made `queue`
	 * may have been killed before that was on disk. */
	if (q->control_fd == -1 && errno == ENOENT &&
	    fsdur_sync_dir(q->dirfd) == 0)
		q->control_fd = share_open(q->dirfd, "control", q->file_mode,
		    q->gid);
	if (q->control_fd == -1 || fstat(q->control_fd, &st) == -1)
		return -1;
	if (st.st_size >= (off_t)CONTROL_SIZE)
		return 0;
	if (st.st_size == 0)
		wal_stay(q->control_fd);
	do
		errno = posix_fallocate(q->control_fd, 0, CONTROL_SIZE);
	while (errno != 0 && reserve_drop(q));
	return errno == 0 ? 0 : -1;
}

static int
map(struct queue *q, int prot, bool snapshot)
{
	void *p = mmap(NULL, CONTROL_SIZE, prot, MAP_SHARED, q->control_fd, 0);

	if (p == MAP_FAILED)
		return -1;
	q->ctl = p;
	q->lock.page = (prot & PROT_WRITE) != 0 && fs_moves(q) ? p : NULL;
	q->lock.page_len = CONTROL_SIZE;
	q->witness = (struct witness *)(void *)((char *)p + CONTROL_SIZE -
	    sizeof(*q->witness));
	q->lock.fd = q->control_fd;
	q->lock.owner = (prot & PROT_WRITE) == 0 ? NULL : q->ctl->owner;
	q->view = q->lock.nameless = snapshot;
	wal_attach(&q->log, &q->ctl->log, snapshot);
	wal_attach(&q->journal, &q->ctl->journal, snapshot);
	return 0;
}

/* The page as others keep it, if it is worth something: 1, 0, -1. */
static int
map_others(struct queue *q)
{
	enum worth worth;
	struct stat st;

	q->control_fd = openat(q->dirfd, "control", O_RDONLY | FSDUR_INSIDE);
	if (q->control_fd == -1)
		return errno == ENOENT ? 0 : -1;
	if (fstat(q->control_fd, &st) == -1)
		return -1;
	if (st.st_size < (off_t)CONTROL_SIZE)
		return 0;
	if (map(q, PROT_READ, false) == -1 ||
	    (worth = boot_judge(q)) == WORTH_FAILED)
		return -1;
	/* Words that do not agree may be about to be changed, or be damaged. */
	for (int i = 0; worth == WORTH_LOGS && i < LOOKS; i++)
		worth = boot_judge(q);
	/* WORTH_OLD may only mean that somebody is appending. */
	return worth == WORTH_ALL || worth == WORTH_OLD;
}

/*
 * For those who may not write, or where nobody can.  If the page is worth
 * nothing, or is not enough, they make one of their own in memory from the
 * logs, and change nothing.  It shows the queue as it was then.
 */
static int
open_view(struct queue *q, bool number)
{
	int got = map_others(q);

	q->ctl_readonly = number;
	if (got == -1 || (got == 1 && number))
		return got == -1 ? -1 : 0;
	control_close(q);
	q->control_fd = memfd_create("control", MFD_CLOEXEC);
	if (q->control_fd == -1 || ftruncate(q->control_fd,
	    CONTROL_SIZE) == -1 || map(q, PROT_READ | PROT_WRITE, true) == -1)
		return -1;
	q->view_until = mono_after(VIEW_NS);
	q->settled = got == 1;		/* then the claims are good */
	return recover(q);
}

static int
open_page(struct queue *q)
{
	if (open_file(q) == -1) {
		if (q->mode != QUEUE_READ || (errno != EACCES &&
		    errno != EROFS))
			return -1;
		return open_view(q, errno == EACCES);
	}
	if (map(q, PROT_READ | PROT_WRITE, false) == -1 ||
	    (q->mode != QUEUE_READ && lock_may_store(&q->lock) == -1) ||
	    recover(q) == -1)
		return -1;
	/* Of who was killed, or synced and shown before the page forgot it. */
	if (wal_visible(&q->log).pos < wal_tail(&q->log) && !boot_others(q) &&
	    wal_finish(&q->log) == -1)
		return -1;
	if (wal_mend(&q->log) == -1 || wal_mend(&q->journal) == -1)
		return -1;
	q->settled = true;
	(void)text_lock(q->text_fd, TEXT_OPEN, true);	/* for others to see */
	return 0;
}

static void
leave_page(struct queue *q)
{
	index_close(q);
	wal_release(&q->log);
	wal_release(&q->journal);
	wal_reader_refresh(&q->log_rd);
	wal_reader_refresh(&q->data_rd);
	wal_reader_refresh(&q->jrn_rd);
	control_close(q);
	if (q->inotify_fd != -1)
		close(q->inotify_fd);
	q->inotify_fd = -1;
	q->view = q->lock.nameless = false;
}

/* Did a call fail because the page was removed, but not the queue? */
static bool
page_alone(const struct queue *q)
{
	int saved = errno;
	bool alone = saved == ENOENT && control_gone(q) &&
	    faccessat(q->dirfd, "queue", F_OK, 0) == 0;

	errno = saved;
	return alone;
}

int
control_open(struct queue *q)
{
	/* It may be removed while we wait for its locks. */
	while (open_page(q) == -1) {
		if (!page_alone(q))
			return -1;
		leave_page(q);
	}
	return 0;
}

static int
open_again(struct queue *q)
{
	leave_page(q);
	if (control_open(q) == -1)
		return -1;
	q->jrn_last.end = 0;	/* whoever made the page synced the journal */
	q->loss_noted = 0;	/* and it counts anew */
	return 0;
}

int
control_fresh(struct queue *q)
{
	if (q->lock.held > 0)
		return 0;
	if (q->view)
		return mono_passed(q->view_until) ? open_again(q) : 0;
	if (control_gone(q))
		return faccessat(q->dirfd, "queue", F_OK, 0) == -1 ? -1 :
		    open_again(q);
	return word_get(&q->ctl->stamp) == q->stamp || q->ctl_readonly ? 0 :
	    recover(q);
}

bool
control_again(struct queue *q)
{
	return q->lock.held == 0 && page_alone(q) && control_fresh(q) == 0;
}
