/*
 * open: opening and closing a queue that is a directory: its files, its two
 * logs, the page.
 */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/fsdur.h"
#include "lib/share.h"
#include "inside.h"

#define LOG_MAGIC	"dqlog001"
#define JOURNAL_MAGIC	"dqjrn001"

/*
 * The file that makes it a queue.  Without it: ENOENT if it may become one, or
 * is just being made or removed, ENOTDIR if it is something else.
 */
static int
read_text(struct queue *q, const char *name, bool *force)
{
	struct stat st;

	if (queue_file_read(q, name, force) == -1) {
		if (errno == ENOENT)
			errno = queue_none(q->dirfd);
		if (errno != ENOTDIR)
			return -1;
		/* It may have become one while we looked. */
		if (queue_file_read(q, name, force) == -1) {
			if (errno == ENOENT)
				errno = ENOTDIR;
			return -1;
		}
	}
	q->text_fd = openat(q->dirfd, name, O_RDONLY | FSDUR_INSIDE);
	if (q->text_fd == -1)
		return -1;
	if (q->gid != (gid_t)-1)
		return 0;
	if (fstat(q->dirfd, &st) == -1)
		return -1;
	q->gid = queue_group_of(&st);
	return 0;
}

/* --- opening ------------------------------------------------------------- */

static const char *const lock_names[LOCK_MAX] = { "the index lock",
	"the append lock", "the log's commit lock",
	"the journal's commit lock" };

static void
on_slow(void *arg, unsigned int which, pid_t owner)
{
	struct queue *q = arg;

	if (q->slow != NULL)
		q->slow(q->slow_arg, lock_names[which], owner);
}

static void
on_commit(void *arg)
{
	control_ring(arg);
}

static int
open_dirs(struct queue *q)
{
	int *fds[QUEUE_SUBDIRS] = { &q->log_fd, &q->journal_fd, &q->state_fd,
		&q->index_fd, &q->holders_fd };

	for (int i = 0; i < QUEUE_SUBDIRS; i++) {
		bool derived = fds[i] == &q->index_fd ||
		    fds[i] == &q->holders_fd;

		*fds[i] = openat(q->dirfd, queue_subdirs[i], O_RDONLY |
		    O_DIRECTORY | FSDUR_INSIDE);
		/* Derived, and gone: nothing is lost. */
		if (*fds[i] == -1 && errno == ENOENT && derived)
			*fds[i] = share_dir(q->dirfd, queue_subdirs[i],
			    queue_dir_mode(q->file_mode), q->gid);
		if (*fds[i] != -1 || (derived && q->mode == QUEUE_READ &&
		    (errno == EACCES || errno == EROFS)))
			continue;
		/* It may just be being removed; else it is not all there. */
		if (errno == ENOENT && faccessat(q->dirfd, "queue", F_OK, 0) ==
		    0)
			return queue_fail(EBADMSG, "its directory %s is "
			    "missing", queue_subdirs[i]);
		return -1;
	}
	return 0;
}

static void
set_up_log(struct queue *q, struct wal *w, bool messages)
{
	w->dirfd = messages ? q->log_fd : q->journal_fd;
	w->mode = q->file_mode;
	w->gid = q->gid;
	w->magic = messages ? LOG_MAGIC : JOURNAL_MAGIC;
	memcpy(w->id, q->id, sizeof(w->id));
	w->limit = messages ? q->segment : JOURNAL_SEGMENT;
	w->spare = messages ? 0 : JOURNAL_SPARE;
	w->lock = &q->lock;
	w->lock_append = messages ? LOCK_APPEND : LOCK_INDEX;
	w->lock_commit = messages ? LOCK_LOG_COMMIT : LOCK_JOURNAL_COMMIT;
	w->woken = messages ? on_commit : NULL;
	w->woken_arg = q;
	w->fixup = messages ? msg_fixup : jrn_fixup;
	w->verify = messages ? msg_verify : jrn_verify;
	w->salvage = q->mode == QUEUE_MEND;
	wal_init(w);
}

static int
open_all(struct queue *q, const char *text)
{
	uint64_t most;
	bool force;

	q->dirfd = open(q->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (q->dirfd == -1 || read_text(q, text, &force) == -1 ||
	    fs_look(q, q->dirfd, false, force) == -1 || open_dirs(q) == -1)
		return -1;
	signal(SIGXFSZ, SIG_IGN);	/* a limit is an error, not a death */
	q->lock.slow = on_slow;
	q->lock.slow_arg = q;
	set_up_log(q, &q->log, true);
	set_up_log(q, &q->journal, false);
	wal_reader_init(&q->log_rd, &q->log);
	wal_reader_init(&q->data_rd, &q->log);
	wal_reader_init(&q->jrn_rd, &q->journal);
	if (control_open(q) == -1)
		return -1;
	/* A bounded queue gives space back in small pieces. */
	most = attr_now(q, ATTR_MAX_BYTES) / 8;
	if (most != 0 && most < q->log.limit)
		q->log.limit = most < QUEUE_SEGMENT_MIN ? QUEUE_SEGMENT_MIN :
		    most;
	return 0;
}

int
dir_open(struct queue **qp, const char *path, enum queue_mode mode,
    queue_slow slow, const void *slow_arg)
{
	return dir_open_as(qp, path, "queue", mode, slow, slow_arg);
}

int
dir_open_as(struct queue **qp, const char *path, const char *text,
    enum queue_mode mode, queue_slow slow, const void *slow_arg)
{
	struct queue *q;

	if ((q = calloc(1, sizeof(*q))) == NULL)
		return -1;
	q->dirfd = q->text_fd = q->control_fd = q->log_fd = q->journal_fd =
	    q->state_fd = q->index_fd = q->holders_fd = q->holder_fd =
	    q->inotify_fd = q->waiting_fd = q->log.fd = q->journal.fd =
	    q->log_rd.fd = q->data_rd.fd = q->jrn_rd.fd = -1;
	q->mode = mode;
	q->browsed = UINT64_MAX;
	q->patience = MONO_NEVER;
	q->slow = slow;
	q->slow_arg = slow_arg;
	if ((q->path = strdup(path)) == NULL || open_all(q, text) == -1) {
		int saved = errno;

		dir_close(q);
		errno = saved;
		return -1;
	}
	*qp = q;
	return 0;
}

void
dir_close(struct queue *q)
{
	if (q == NULL)
		return;
	dir_push_abandon(q);
	dir_waiting(q, false);
	if (q->ctl != NULL)
		index_close(q);
	/* What is still taken waits again once the FIFO has no reader. */
	if (q->open_claims == 0)
		holder_end(q, q->holder, -1);
	close_fd(q->holder_fd);
	wal_reader_release(&q->log_rd);
	wal_reader_release(&q->data_rd);
	wal_reader_release(&q->jrn_rd);
	wal_release(&q->log);
	wal_release(&q->journal);
	control_close(q);
	close_fd(q->inotify_fd);
	close_fd(q->holders_fd);
	close_fd(q->index_fd);
	close_fd(q->state_fd);
	close_fd(q->journal_fd);
	close_fd(q->log_fd);
	close_fd(q->text_fd);
	close_fd(q->dirfd);
	buf_release(&q->rec);
	buf_release(&q->found);
	free(q->groups);
	free(q->first_groups);
	free(q->path);
	free(q);
}
