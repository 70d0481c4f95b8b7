/*
 * create_remove: create a queue, and remove it.
 *
 * A queue is created in a missing or empty directory, under a flock(2) on that
 * directory.  The settings file is written first, under the name `making`.
 * Renaming it to `queue` is the last step, so no process sees a queue without
 * its attributes.  If the creator is killed, `making` proves that the leftovers
 * may be removed.
 *
 * Removal runs backwards: `queue` is renamed to `removed`, and the directory
 * itself goes last.  All permissions, including those of the parent directory,
 * are checked before anything is deleted.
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
#include "lib/os/multiuser_file.h"

#define CREATE_TRIES		100

/* --- the directory's own name -------------------------------------------- */

/* A path, split into its open parent directory and its last component. */
struct split_path {
	char *path_copy, *base;
	/* This is an O_PATH descriptor, as the parent may not be readable. */
	int parent;
};

static void
close_parent(struct split_path *place)
{
	int saved_errno = errno;

	close_fd(place->parent);
	free(place->path_copy);
	free(place->base);
	errno = saved_errno;
}

static int
open_parent(struct split_path *place, const char *path)
{
	char *copy = strdup(path);

	place->path_copy = strdup(path);
	place->base = copy == NULL ? NULL : strdup(basename(copy));
	free(copy);
	place->parent = place->path_copy == NULL || place->base == NULL ? -1 :
	    open(dirname(place->path_copy), O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (place->parent != -1)
		return 0;
	close_parent(place);
	return -1;
}

/* --- creating ------------------------------------------------------------ */

/* Does the mode give the Unix group the same permissions as all other users? */
static bool
group_perms_equal_others(mode_t mode)
{
	return (mode >> 3 & 7) == (mode & 7);
}

static int
create_subdirs(const struct files *files)
{
	for (int i = 0; i < QUEUE_SUBDIRS; i++) {
		int fd = share_open_or_create_dir(files->dirfd,
		    owned_subdirs[i],
		    owned_dir_mode(files->file_mode), files->gid);

		if (fd == -1)
			return -1;
		close(fd);
	}
	return 0;
}

/*
 * Create the queue's directory, and lock it before it gets its name, so that
 * other creators wait.  Fail with ESTALE if another process was faster.
 */
static int
create_locked_dir(struct files *files, const struct split_path *place)
{
	char tmp[SHARE_TMP_SIZE];
	struct stat st;
	int saved_errno;

	if (fstat(place->parent, &st) == -1)
		return -1;
	/*
	 * Choose the group as the kernel would.  In another user's directory,
	 * root uses the group of that directory.
	 */
	if (files->gid == (gid_t)-1)
		files->gid = (st.st_mode & S_ISGID) != 0 ||
		    (geteuid() == 0 && st.st_uid != 0) ? st.st_gid : getegid();
	files->dirfd = share_create_temp_dir(place->parent,
	    owned_dir_mode(files->file_mode), files->gid, tmp);
	if (files->dirfd == -1)
		return -1;
	if (flock(files->dirfd, LOCK_EX) == 0 &&
	    share_rename_noreplace(place->parent, tmp, place->base) == 0)
		return 0;
	saved_errno = errno;
	(void)unlinkat(place->parent, tmp, AT_REMOVEDIR);
	errno = saved_errno == EEXIST ? ESTALE : saved_errno;
	return -1;
}

/*
 * Remove the leftovers of an interrupted creation.  Any other file is an error.
 */
static int
remove_incomplete_queue(struct files *files)
{
	struct files leftover = { .dirfd = files->dirfd };
	char why[QUEUE_ERROR_MAX];
	bool force;
	int rc;

	if (settings_read(&leftover, SETTINGS_WHILE_CREATING, &force) == -1) {
		if (errno == ENOENT) {
			if ((rc = owned_dir_is_empty(files->dirfd)) == 0)
				errno = ENOTEMPTY;
			return rc == 1 ? 0 : -1;
		}
		/*
		 * A power cut has torn the settings, so no file has their id.
		 */
		if (errno != EBADMSG)
			return -1;
		leftover.id_hex[0] = '?';
	}
	rc = owned_check_no_foreign(&leftover);
	free(leftover.first_groups);
	if (rc == -1 && errno == ENOTEMPTY) {
		(void)snprintf(why, sizeof(why), "%s",
		    queue_strerror(ENOTEMPTY));
		return queue_fail(EEXIST,
		    "the directory holds an incomplete queue, and %s", why);
	}
	return rc == -1 ? -1 : owned_remove_files(files->dirfd);
}

/*
 * Lock an existing directory, check that it may become a queue, and give it the
 * queue's mode and group.  *original gets its earlier status.  Fail with ESTALE
 * if the directory has been removed.
 */
static int
adopt_existing_dir(struct files *files, struct stat *original)
{
	mode_t mode = owned_dir_mode(files->file_mode);
	struct stat st;
	int rc;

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
	if ((rc = owned_is_settings_file(files->dirfd,
	    SETTINGS_WHILE_REMOVING)) == -1)
		return -1;
	if (rc == 1)
		return queue_fail(EBUSY, "it is being removed; if that removal "
		    "was interrupted, run qctl rm again");
	if (remove_incomplete_queue(files) == -1)
		return -1;
	*original = st;
	if (files->gid == (gid_t)-1)
		files->gid = owned_default_gid(&st);
	if ((st.st_mode & 0777) == mode &&
	    (st.st_gid == files->gid || group_perms_equal_others(mode)))
		return 0;
	return share_set_owner_and_mode(files->dirfd, files->dirfd, mode,
	    files->gid);
}

static int
try_to_lock_empty_dir(struct files *files, const char *path,
    const struct split_path *place, bool force, struct stat *original)
{
	files->dirfd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (files->dirfd == -1 && errno == ENOENT)
		return fs_check_type(files, place->parent, true, force) == -1 ?
		    -1 : create_locked_dir(files, place);
	if (files->dirfd == -1 ||
	    fs_check_type(files, files->dirfd, true, force) == -1)
		return -1;
	return adopt_existing_dir(files, original);
}

/*
 * Open or create the queue's directory as files->dirfd, locked and empty.
 * *original is set only if the directory existed.
 */
static int
lock_empty_dir(struct files *files, const char *path,
    const struct split_path *place, bool force, struct stat *original)
{
	for (int i = 0; i < CREATE_TRIES; i++) {
		if (try_to_lock_empty_dir(files, path, place, force,
		    original) == 0)
			return 0;
		if (errno != ESTALE)
			return -1;
		close_fd(files->dirfd);
		files->dirfd = -1;
	}
	errno = EEXIST;
	return -1;
}

/* Apply each "name=value" before other processes can open the queue. */
static int
set_initial_attributes(const char *path, const struct queue_create *how)
{
	const char *const *assignment = how->attributes;
	struct attr_setting setting;
	struct queue *q;
	int rc = 0, saved_errno;

	if (assignment == NULL)
		return 0;
	if (dir_open_as(&q, path, SETTINGS_WHILE_CREATING, QUEUE_USE, NULL,
	    NULL) == -1)
		return -1;
	for (; rc == 0 && *assignment != NULL; assignment++) {
		rc = attr_parse_assignment(ATTR_ON_DISK, *assignment, &setting);
		if (rc == 0)
			rc = dir_journal_setting(q, setting);
	}
	if (rc == 0 && how->attributes[0] != NULL)
		rc = engine_sync_and_wake(q->engine, !how->temporary);
	saved_errno = errno;
	dir_close(q);
	errno = saved_errno;
	return rc;
}

static int
populate_dir(struct files *files, const char *path,
    const struct queue_create *how)
{
	int saved_errno;

	/*
	 * Store no Unix group unless it matters.  Old releases try to set a
	 * stored group even if their user is not a member.
	 */
	if (how->gid == (gid_t)-1 && group_perms_equal_others(files->file_mode))
		files->gid = (gid_t)-1;
	owned_remove_temp_files(files->dirfd);
	snprintf(files->id_hex, sizeof(files->id_hex),
	    "%016" PRIx64 "%016" PRIx64, random64(), random64());
	if (settings_write(files, SETTINGS_WHILE_CREATING,
	    how->force_fs) == 0 &&
	    create_subdirs(files) == 0 &&
	    set_initial_attributes(path, how) == 0 &&
	    fsdur_sync_dir(files->dirfd) == 0 &&
	    fsdur_rename(files->dirfd, SETTINGS_WHILE_CREATING, "queue") == 0)
		return owned_sync_parent_dir(files->dirfd);
	saved_errno = errno;
	if (faccessat(files->dirfd, "queue", F_OK, 0) == -1 &&
	    owned_remove_files(files->dirfd) == 0)
		(void)unlinkat(files->dirfd, SETTINGS_WHILE_CREATING, 0);
	errno = saved_errno;
	return -1;
}

static int
create_queue(struct files *files, const char *path,
    const struct queue_create *how)
{
	struct stat original = { .st_mode = 0 };
	struct split_path place;
	int rc, saved_errno;

	if (open_parent(&place, path) == -1)
		return -1;
	rc = lock_empty_dir(files, path, &place, how->force_fs, &original);
	if (rc == 0 && (rc = populate_dir(files, path, how)) == -1 &&
	    original.st_mode == 0) {
		saved_errno = errno;
		(void)unlinkat(place.parent, place.base, AT_REMOVEDIR);
		errno = saved_errno;
	}
	if (rc == 0)
		fs_warn_if_no_fifos(files);
	saved_errno = errno;
	/*
	 * After a failure, an existing directory gets its group and mode back.
	 */
	if (rc == -1 && original.st_mode != 0 &&
	    fchown(files->dirfd, (uid_t)-1, original.st_gid) == 0)
		(void)fchmod(files->dirfd, original.st_mode & 07777);
	close_fd(files->dirfd);
	errno = saved_errno;
	close_parent(&place);
	return rc;
}

static int
sync_entry(int dirfd, const char *name)
{
	int fd = openat(dirfd, name, O_RDONLY | FSDUR_INSIDE), rc;

	if (fd == -1)
		return errno == ENOENT ? 0 : -1;
	rc = fsdur_sync_dir(fd);
	close_fd(fd);
	return rc;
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
	int dirfd, rc;

	fsdur_omit_syncs(true);
	rc = create_queue(files, path, how);
	fsdur_omit_syncs(false);
	if (rc == -1)
		return -1;
	dirfd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (dirfd == -1)
		return -1;
	for (size_t i = 0; rc == 0 && entries[i] != NULL; i++)
		rc = sync_entry(dirfd, entries[i]);
	close_fd(dirfd);
	return rc;
}

int
dir_create(const char *path, const struct queue_create *how)
{
	static const struct queue_create defaults = { .mode = 0600,
		.gid = (gid_t)-1 };
	struct files files = { .dirfd = -1, .slow = queue_get_admin_warn_fn(),
	    .slow_arg = path };
	int rc;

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
		rc = create_temporary(&files, path, how);
	else
		rc = create_queue(&files, path, how);
	free(files.first_groups);
	return rc;
}

/* --- removing ------------------------------------------------------------ */

/* Fail unless the directory itself can be removed from its parent. */
static int
check_dir_removable(const struct split_path *place, int dirfd)
{
	struct stat dir, parent;
	struct statx mount;

	if (strcmp(place->base, ".") == 0 || strcmp(place->base, "..") == 0)
		return queue_fail(EINVAL, "name the queue itself; nothing was "
		    "removed");
	if (faccessat(place->parent, ".", W_OK | X_OK, AT_EACCESS) == -1) {
		if (errno != EACCES)
			return -1;
		return queue_fail(EACCES, "Permission denied to remove its "
		    "name from the directory above it; nothing was removed");
	}
	if (fstat(dirfd, &dir) == -1 || fstat(place->parent, &parent) == -1 ||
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

static int
check_contents_removable(int dirfd)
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
remove_queue(const struct split_path *place, int dirfd)
{
	struct files files = { .dirfd = dirfd };
	bool force;
	int rc;

	/*
	 * An interrupted removal has left the settings under their other name.
	 */
	if ((rc = owned_is_settings_file(dirfd, "queue")) == 0)
		rc = owned_is_settings_file(dirfd, SETTINGS_WHILE_REMOVING);
	if (rc == 0)
		errno = owned_errno_without_settings(dirfd);
	if (rc != 1)
		return -1;
	/*
	 * The queue's id identifies its files.  If the settings are damaged or
	 * of a newer version, every file with a fitting name counts as the
	 * queue's.
	 */
	if ((rc = settings_read(&files, "queue", &force)) == -1 &&
	    errno == ENOENT)
		rc = settings_read(&files, SETTINGS_WHILE_REMOVING, &force);
	free(files.first_groups);
	if (rc == -1 && errno != EBADMSG && errno != EPROTONOSUPPORT)
		return -1;
	if (check_dir_removable(place, dirfd) == -1 ||
	    check_contents_removable(dirfd) == -1 ||
	    owned_check_no_foreign(&files) == -1)
		return -1;
	/*
	 * After this rename the queue no longer exists, and deleting `control`
	 * wakes its waiters.  If we are killed, the new name proves that the
	 * leftovers may be removed.
	 */
	if (renameat(dirfd, "queue", dirfd, SETTINGS_WHILE_REMOVING) == -1 &&
	    errno != ENOENT)
		return -1;
	if (owned_remove_files(dirfd) == -1 ||
	    fsdur_fault_point("unlink") == -1 ||
	    (unlinkat(dirfd, SETTINGS_WHILE_REMOVING, 0) == -1 &&
	    errno != ENOENT) || owned_sync_parent_dir(dirfd) == -1)
		return -1;
	owned_remove_temp_files(dirfd);
	return unlinkat(place->parent, place->base, AT_REMOVEDIR);
}

int
dir_remove(const char *path)
{
	struct split_path place;
	struct stat st;
	int fd, rc = -1;

	if (open_parent(&place, path) == -1)
		return -1;
	fd = openat(place.parent, place.base,
	    O_RDONLY | O_DIRECTORY | FSDUR_INSIDE);
	if (fd != -1)
		rc = remove_queue(&place, fd);
	else if (errno == ENOTDIR &&
	    fstatat(place.parent, place.base, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	    S_ISLNK(st.st_mode))
		(void)queue_fail(ENOTDIR,
		    "this is a symbolic link; name the queue itself");
	close_fd(fd);
	close_parent(&place);
	return rc;
}
