/*
 * lifecycle: making a queue, and removing it.
 *
 * A queue is made in a missing or an empty directory.  Its text is written
 * first, under the name `making`, and becomes `queue` last: then the directory
 * is a queue, with all its attributes.  Whoever makes it holds a flock on the
 * directory.  If he is killed, `making` proves that what is left may go.
 *
 * Removing is the same backwards: `queue` is renamed to `removed`, and the
 * directory's own name goes last.  That name belongs to the parent directory,
 * so it is looked at first, together with everything else that could refuse.
 */

#include <sys/file.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "verbs.h"
#include "lib/base/random.h"
#include "lib/os/durable_file.h"
#include "lib/os/shared_file.h"

#define TRIES		100

/* --- the directory's own name -------------------------------------------- */

/* PATH as a directory and the last name in it; close_name() both. */
struct name {
	char *text, *base;
	int parent;			/* O_PATH: one may not be able to list it */
};

static void
close_name(struct name *n)
{
	int saved = errno;

	close_fd(n->parent);
	free(n->text);
	free(n->base);
	errno = saved;
}

static int
open_name(struct name *n, const char *path)
{
	char *copy = strdup(path);

	n->text = strdup(path);
	n->base = copy == NULL ? NULL : strdup(basename(copy));
	free(copy);
	n->parent = n->text == NULL || n->base == NULL ? -1 :
	    open(dirname(n->text), O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (n->parent != -1)
		return 0;
	close_name(n);
	return -1;
}

/* --- making -------------------------------------------------------------- */

/* Does the mode treat the group like everybody else? */
static bool
no_matter(mode_t mode)
{
	return (mode >> 3 & 7) == (mode & 7);
}

static int
make_dirs(const struct files *files)
{
	for (int i = 0; i < QUEUE_SUBDIRS; i++) {
		int fd = share_dir(files->dirfd, owned_subdirs[i],
		    owned_dir_mode(files->file_mode), files->gid);

		if (fd == -1)
			return -1;
		close(fd);
	}
	return 0;
}

/*
 * Make the directory, locked before it has its name: who finds it there waits
 * until it is a queue.  ESTALE: somebody else has made it.
 */
static int
make_top(struct files *files, const struct name *n)
{
	char tmp[SHARE_TMP_SIZE];
	struct stat st;
	int saved;

	if (fstat(n->parent, &st) == -1)
		return -1;
	/* As the kernel does it, and for root as its owner would get it. */
	if (files->gid == (gid_t)-1)
		files->gid = (st.st_mode & S_ISGID) != 0 ||
		    (geteuid() == 0 && st.st_uid != 0) ? st.st_gid : getegid();
	files->dirfd = share_create_dir(n->parent,
	    owned_dir_mode(files->file_mode), files->gid, tmp);
	if (files->dirfd == -1)
		return -1;
	if (flock(files->dirfd, LOCK_EX) == 0 &&
	    share_name(n->parent, tmp, n->base) == 0)
		return 0;
	saved = errno;
	(void)unlinkat(n->parent, tmp, AT_REMOVEDIR);
	errno = saved == EEXIST ? ESTALE : saved;
	return -1;
}

/* What an interrupted create left is removed; nothing else is. */
static int
clear(struct files *files)
{
	struct files left = { .dirfd = files->dirfd };
	char why[QUEUE_WHY_MAX];
	bool force;
	int r;

	if (settings_read(&left, SETTINGS_WHILE_CREATING, &force) == -1) {
		if (errno == ENOENT) {
			if ((r = owned_dir_is_empty(files->dirfd)) == 0)
				errno = ENOTEMPTY;
			return r == 1 ? 0 : -1;
		}
		/* Cut short by a power cut: then no file has its id. */
		if (errno != EBADMSG)
			return -1;
		left.id_hex[0] = '?';
	}
	r = owned_check_no_foreign(&left);
	free(left.first_groups);
	if (r == -1 && errno == ENOTEMPTY) {
		(void)snprintf(why, sizeof(why), "%s", queue_why(ENOTEMPTY));
		return queue_fail(EEXIST,
		    "the directory holds an incomplete queue, and %s", why);
	}
	return r == -1 ? -1 : owned_remove_files(files->dirfd);
}

/*
 * Lock a directory that was there, see that a queue may be made in it, and give
 * it the queue's attributes; *was: its own.  ESTALE: it has been removed.
 */
static int
take_top(struct files *files, struct stat *was)
{
	mode_t mode = owned_dir_mode(files->file_mode);
	struct stat st;
	int r;

	if (flock(files->dirfd, LOCK_EX) == -1 ||
	    fstat(files->dirfd, &st) == -1)
		return -1;
	if (st.st_nlink == 0) {
		errno = ESTALE;
		return -1;
	}
	if (faccessat(files->dirfd, "queue", F_OK, 0) == 0) {
		errno = EEXIST;
		return -1;
	}
	if ((r = owned_is_settings_file(files->dirfd,
	    SETTINGS_WHILE_REMOVING)) == -1)
		return -1;
	if (r == 1)
		return queue_fail(EBUSY, "it is being removed; if that removal "
		    "was interrupted, run qctl rm again");
	if (clear(files) == -1)
		return -1;
	*was = st;
	if (files->gid == (gid_t)-1)
		files->gid = owned_default_gid(&st);
	if ((st.st_mode & 0777) == mode &&
	    (st.st_gid == files->gid || no_matter(mode)))
		return 0;
	return share_set(files->dirfd, files->dirfd, mode, files->gid);
}

static int
find_once(struct files *files, const char *path, const struct name *n,
    bool force, struct stat *was)
{
	files->dirfd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (files->dirfd == -1 && errno == ENOENT)
		return fs_check_type(files, n->parent, true, force) == -1 ? -1 :
		    make_top(files, n);
	if (files->dirfd == -1 ||
	    fs_check_type(files, files->dirfd, true, force) == -1)
		return -1;
	return take_top(files, was);
}

/* Have q->dirfd, locked, and ready for a queue; *was: if it was there. */
static int
find_top(struct files *files, const char *path, const struct name *n,
    bool force, struct stat *was)
{
	for (int i = 0; i < TRIES; i++) {
		if (find_once(files, path, n, force, was) == 0)
			return 0;
		if (errno != ESTALE)
			return -1;
		close_fd(files->dirfd);
		files->dirfd = -1;
	}
	errno = EEXIST;
	return -1;
}

/* "name=value", one after the other, while nobody else knows the queue. */
static int
set_all(const char *path, const struct queue_create *how)
{
	const char *const *a = how->attributes;
	struct attr_setting setting;
	struct queue *q;
	int r = 0, saved;

	if (a == NULL)
		return 0;
	if (dir_open_as(&q, path, SETTINGS_WHILE_CREATING, QUEUE_USE, NULL,
	    NULL) == -1)
		return -1;
	for (; r == 0 && *a != NULL; a++) {
		r = attr_parse_assignment(ATTR_ON_DISK, *a, &setting);
		if (r == 0)
			r = dir_journal_setting(q, setting);
	}
	if (r == 0 && how->attributes[0] != NULL)
		r = engine_publish(q->engine, !how->temporary);
	saved = errno;
	dir_close(q);
	errno = saved;
	return r;
}

static int
fill(struct files *files, const char *path, const struct queue_create *how)
{
	int saved;

	/* Released versions set the group that is named, member or not. */
	if (how->gid == (gid_t)-1 && no_matter(files->file_mode))
		files->gid = (gid_t)-1;
	owned_remove_incomplete(files->dirfd);
	snprintf(files->id_hex, sizeof(files->id_hex),
	    "%016" PRIx64 "%016" PRIx64, random64(), random64());
	if (settings_write(files, SETTINGS_WHILE_CREATING, how->force_fs) ==
	    0 && make_dirs(files) == 0 && set_all(path, how) == 0 &&
	    fsdur_sync_dir(files->dirfd) == 0 &&
	    fsdur_rename(files->dirfd, SETTINGS_WHILE_CREATING, "queue") == 0)
		return owned_sync_dir_name(files->dirfd);
	saved = errno;
	if (faccessat(files->dirfd, "queue", F_OK, 0) == -1 &&
	    owned_remove_files(files->dirfd) == 0)
		(void)unlinkat(files->dirfd, SETTINGS_WHILE_CREATING, 0);
	errno = saved;
	return -1;
}

static int
create_at(struct files *files, const char *path, const struct queue_create *how)
{
	struct stat was = { .st_mode = 0 };
	struct name n;
	int r, saved;

	if (open_name(&n, path) == -1)
		return -1;
	r = find_top(files, path, &n, how->force_fs, &was);
	if (r == 0 && (r = fill(files, path, how)) == -1 && was.st_mode == 0) {
		saved = errno;
		(void)unlinkat(n.parent, n.base, AT_REMOVEDIR);
		errno = saved;
	}
	if (r == 0)
		fs_warn_if_no_fifos(files);
	saved = errno;
	/* One that was there is as it was. */
	if (r == -1 && was.st_mode != 0 &&
	    fchown(files->dirfd, (uid_t)-1, was.st_gid) == 0)
		(void)fchmod(files->dirfd, was.st_mode & 07777);
	close_fd(files->dirfd);
	errno = saved;
	close_name(&n);
	return r;
}

static int
sync_entry(int dirfd, const char *name)
{
	int fd = openat(dirfd, name, O_RDONLY | FSDUR_INSIDE), r;

	if (fd == -1)
		return errno == ENOENT ? 0 : -1;
	r = fsdur_sync_dir(fd);
	close_fd(fd);
	return r;
}

/*
 * Sync each file once, instead of after each step.  The first push syncs the
 * rest: the log's segment, the queue's directory, and its name.
 */
static int
create_temporary(struct files *files, const char *path,
    const struct queue_create *how)
{
	static const char *const entries[] = { "queue", "log",
	    "journal/0000000000000000", "journal", NULL };
	int dirfd, r;

	fsdur_omit_syncs(true);
	r = create_at(files, path, how);
	fsdur_omit_syncs(false);
	if (r == -1)
		return -1;
	dirfd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (dirfd == -1)
		return -1;
	for (size_t i = 0; r == 0 && entries[i] != NULL; i++)
		r = sync_entry(dirfd, entries[i]);
	close_fd(dirfd);
	return r;
}

int
dir_create(const char *path, const struct queue_create *how)
{
	static const struct queue_create defaults = { .mode = 0600,
		.gid = (gid_t)-1 };
	struct files files = { .dirfd = -1, .slow = queue_admin_warner(),
	    .slow_arg = path };
	int r;

	if (how == NULL)
		how = &defaults;
	files.file_mode = how->mode == 0 ? 0600 : how->mode & 0666;
	files.gid = how->gid;
	files.segment = how->segment == 0 ? QUEUE_SEGMENT_DEFAULT :
	    how->segment;
	if (files.segment < QUEUE_SEGMENT_MIN ||
	    (how->groups != NULL && !settings_groups_are_valid(how->groups)))
		return queue_fail(EINVAL,
		    "invalid value for groups= or segment=");
	files.first_groups = strdup(how->groups == NULL ? "main" : how->groups);
	if (files.first_groups == NULL)
		return -1;
	if (how->temporary)
		r = create_temporary(&files, path, how);
	else
		r = create_at(&files, path, how);
	free(files.first_groups);
	return r;
}

/* --- removing ------------------------------------------------------------ */

/* May the directory's own name be removed?  Asked before anything is gone. */
static int
may_unname(const struct name *n, int dirfd)
{
	struct stat dir, parent;
	struct statx mount;

	if (strcmp(n->base, ".") == 0 || strcmp(n->base, "..") == 0)
		return queue_fail(EINVAL, "name the queue itself; nothing was "
		    "removed");
	if (faccessat(n->parent, ".", W_OK | X_OK, AT_EACCESS) == -1) {
		if (errno != EACCES)
			return -1;
		return queue_fail(EACCES, "Permission denied to remove its name "
		    "from the directory above it; nothing was removed");
	}
	if (fstat(dirfd, &dir) == -1 || fstat(n->parent, &parent) == -1 ||
	    statx(dirfd, "", AT_EMPTY_PATH, 0, &mount) == -1)
		return -1;
	if ((parent.st_mode & S_ISVTX) != 0 && geteuid() != 0 &&
	    geteuid() != dir.st_uid && geteuid() != parent.st_uid)
		return queue_fail(EPERM, "only the queue's owner may remove it "
		    "from a directory with the sticky bit; nothing was "
		    "removed");
	if ((mount.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
		return queue_fail(EBUSY, "something is mounted there; nothing "
		    "was removed");
	return 0;
}

/* The same for what is in it. */
static int
may_empty(int dirfd)
{
	if (faccessat(dirfd, ".", W_OK | X_OK, AT_EACCESS) == -1)
		return -1;
	for (int i = 0; i < QUEUE_SUBDIRS; i++)
		if (faccessat(dirfd, owned_subdirs[i], W_OK | X_OK,
		    AT_EACCESS) == -1 && errno != ENOENT)
			return -1;
	return 0;
}

static int
remove_at(const struct name *n, int dirfd)
{
	struct files files = { .dirfd = dirfd };
	bool force;
	int r;

	/* What was one is left by a removal that was killed: see below. */
	if ((r = owned_is_settings_file(dirfd, "queue")) == 0)
		r = owned_is_settings_file(dirfd, SETTINGS_WHILE_REMOVING);
	if (r == 0)
		errno = owned_errno_without_settings(dirfd);
	if (r != 1)
		return -1;
	/* Its id tells what is its own.  Without one, because the text is damaged
	 * or of a newer version, all is that has the right name. */
	if ((r = settings_read(&files, "queue", &force)) == -1 &&
	    errno == ENOENT)
		r = settings_read(&files, SETTINGS_WHILE_REMOVING, &force);
	free(files.first_groups);
	if (r == -1 && errno != EBADMSG && errno != EPROTONOSUPPORT)
		return -1;
	if (may_unname(n, dirfd) == -1 || may_empty(dirfd) == -1 ||
	    owned_check_no_foreign(&files) == -1)
		return -1;
	/* From here on it is none: whoever waits in it is told by control.
	 * If we are killed, the name tells that what is left may go. */
	if (renameat(dirfd, "queue", dirfd, SETTINGS_WHILE_REMOVING) == -1 &&
	    errno != ENOENT)
		return -1;
	if (owned_remove_files(dirfd) == -1 ||
	    fsdur_fault_point("unlink") == -1 ||
	    (unlinkat(dirfd, SETTINGS_WHILE_REMOVING, 0) == -1 &&
	    errno != ENOENT) || owned_sync_dir_name(dirfd) == -1)
		return -1;
	owned_remove_incomplete(dirfd);
	return unlinkat(n->parent, n->base, AT_REMOVEDIR);
}

int
dir_remove(const char *path)
{
	struct name n;
	struct stat st;
	int fd, r = -1;

	if (open_name(&n, path) == -1)
		return -1;
	fd = openat(n.parent, n.base, O_RDONLY | O_DIRECTORY | FSDUR_INSIDE);
	if (fd != -1)
		r = remove_at(&n, fd);
	else if (errno == ENOTDIR && fstatat(n.parent, n.base, &st,
	    AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(st.st_mode))
		(void)queue_fail(ENOTDIR,
		    "this is a symbolic link; name the queue itself");
	close_fd(fd);
	close_name(&n);
	return r;
}
