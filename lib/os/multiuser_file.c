/*
 * multiuser_file: new files get owner, group and mode before they get their
 * name.
 *
 * O_TMPFILE would do without a random name, but not every file system has it,
 * and linkat(2) from a descriptor needs a privilege or /proc.
 */

#include "multiuser_file.h"

#include <sys/stat.h>
#include <sys/xattr.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "durable_file.h"
#include "lib/base/random.h"

#define OPEN_TRIES_MAX	100

static void
make_random_name(char tmp[SHARE_TMP_SIZE])
{
	(void)snprintf(tmp, SHARE_TMP_SIZE, "%s%016" PRIx64, FSDUR_TMP_PREFIX,
	    random64());
}

/* Close fd unless it is -1, preserve errno, and return -1. */
static int
close_and_fail(int fd)
{
	int saved = errno;

	if (fd != -1)
		(void)close(fd);
	errno = saved;
	return -1;
}

static int
unlink_and_fail(int fd, int dirfd, const char *name, int flags)
{
	int saved = errno;

	(void)unlinkat(dirfd, name, flags);
	errno = saved;
	return close_and_fail(fd);
}

/* --- owner, group, mode -------------------------------------------------- */

/*
 * Remove an inherited ACL.  Test for it first, because the test is cheap and
 * few files have one.  An O_PATH descriptor is reached through its path.
 */
static int
drop_acl(int fd, const char *path, const char *which)
{
	ssize_t acl_len = fgetxattr(fd, which, NULL, 0);
	bool by_path = acl_len == -1 && errno == EBADF;

	if (by_path)
		acl_len = getxattr(path, which, NULL, 0);
	if (acl_len <= 0)
		return 0;
	return by_path ? removexattr(path, which) : fremovexattr(fd, which);
}

int
share_set_owner_and_mode(int fd, int dirfd, mode_t mode, gid_t gid)
{
	mode_t owner = mode >> 6 & 7, group = mode >> 3 & 7, other = mode & 7;
	char path[32];
	struct stat dir, st;

	if (fstat(dirfd, &dir) == -1 || fstat(fd, &st) == -1)
		return -1;
	if (gid == (gid_t)-1)
		gid = dir.st_gid;
	/*
	 * A failure to set the owner or group is harmless if the mode gives
	 * them the same rights as everybody else.
	 */
	if (geteuid() == 0 && st.st_uid != dir.st_uid && fchownat(fd, "",
	    dir.st_uid, (gid_t)-1, AT_EMPTY_PATH) == -1 &&
	    (owner != group || owner != other))
		return -1;
	if (st.st_gid != gid && fchownat(fd, "", (uid_t)-1, gid,
	    AT_EMPTY_PATH) == -1 && group != other)
		return -1;
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (drop_acl(fd, path, "system.posix_acl_access") == -1 ||
	    (S_ISDIR(st.st_mode) &&
	    drop_acl(fd, path, "system.posix_acl_default") == -1))
		return -1;
	if (fchmod(fd, mode) == 0)
		return 0;
	return errno == EBADF ? chmod(path, mode) : -1;
}

/* --- files --------------------------------------------------------------- */

static int
create_by_name(int dirfd, const char *name, mode_t mode, gid_t gid)
{
	int fd;

	fd = openat(dirfd, name, O_RDWR | O_CREAT | O_EXCL | FSDUR_INSIDE,
	    0600);
	if (fd != -1 && share_set_owner_and_mode(fd, dirfd, mode, gid) == -1)
		return unlink_and_fail(fd, dirfd, name, 0);
	return fd;
}

int
share_recreate_file(int dirfd, const char *name, mode_t mode, gid_t gid)
{
	if (unlinkat(dirfd, name, 0) == -1 && errno != ENOENT)
		return -1;
	return create_by_name(dirfd, name, mode, gid);
}

int
share_create_temp_file(int dirfd, mode_t mode, gid_t gid,
    char tmp[SHARE_TMP_SIZE])
{
	make_random_name(tmp);
	return share_recreate_file(dirfd, tmp, mode, gid);
}

int
share_rename_noreplace(int dirfd, const char *tmp, const char *name)
{
	struct stat st;

	if (fsdur_fault_point("rename") == -1)
		return -1;
	if (renameat2(dirfd, tmp, dirfd, name, RENAME_NOREPLACE) == 0)
		return 0;
	if (errno != EINVAL && errno != ENOSYS)
		return -1;
	/*
	 * This file system lacks RENAME_NOREPLACE.  For a file, use a hard
	 * link, which also fails if the name exists.  For a directory, reserve
	 * the name with an empty directory, and replace that.
	 */
	if (linkat(dirfd, tmp, dirfd, name, 0) == 0) {
		(void)unlinkat(dirfd, tmp, 0);
		return 0;
	}
	if (errno != EPERM ||
	    fstatat(dirfd, tmp, &st, AT_SYMLINK_NOFOLLOW) == -1)
		return -1;
	if (!S_ISDIR(st.st_mode)) {
		errno = EOPNOTSUPP;
		return -1;
	}
	if (mkdirat(dirfd, name, 0700) == -1)
		return -1;
	if (renameat(dirfd, tmp, dirfd, name) == 0)
		return 0;
	return unlink_and_fail(-1, dirfd, name, AT_REMOVEDIR);
}

int
share_open_or_create(int dirfd, const char *name, mode_t mode, gid_t gid)
{
	char tmp[SHARE_TMP_SIZE];
	int fd;

	for (int i = 0; i < OPEN_TRIES_MAX; i++) {
		fd = openat(dirfd, name, O_RDWR | FSDUR_INSIDE);
		if (fd != -1 || errno != ENOENT)
			return fd;
		if ((fd = share_create_temp_file(dirfd, mode, gid, tmp)) == -1)
			return -1;
		/*
		 * The file is opened again by its name.  On FUSE, each link has
		 * its own cached size, and share_rename_noreplace() may have to
		 * make one.
		 */
		(void)close(fd);
		if (share_rename_noreplace(dirfd, tmp, name) == 0)
			continue;
		(void)unlink_and_fail(-1, dirfd, tmp, 0);
		/* exFAT has no links, and no owners that must be set first. */
		if (errno == EOPNOTSUPP) {
			fd = create_by_name(dirfd, name, mode, gid);
			if (fd != -1)
				return fd;
		}
		/*
		 * Try again if another process has created the file first, or
		 * has removed our temporary file.
		 */
		if (errno != EEXIST && errno != ENOENT)
			return -1;
	}
	return -1;
}

/* --- whole files --------------------------------------------------------- */

int
share_write_atomically(int dirfd, const char *name, const void *data,
    size_t len, mode_t mode, gid_t gid)
{
	char tmp[SHARE_TMP_SIZE];
	int fd, rc, saved;

	fd = share_create_temp_file(dirfd, mode, gid, tmp);
	if (fd == -1)
		return -1;
	if (fsdur_pwrite_all(fd, data, len, 0) == -1 || fsdur_sync(fd) == -1)
		goto fail;
	rc = close(fd);
	fd = -1;
	if (rc == -1 && errno != EINTR)
		goto fail;
	if (fsdur_rename(dirfd, tmp, name) == -1)
		goto fail;
	return 0;

fail:
	saved = errno;
	if (fd != -1)
		(void)close(fd);
	/* This fails harmlessly if the file was renamed already. */
	(void)unlinkat(dirfd, tmp, 0);
	errno = saved;
	return -1;
}

/* --- directories, FIFOs, sockets ----------------------------------------- */

static int
open_dir(int dirfd, const char *name)
{
	return openat(dirfd, name, O_RDONLY | O_DIRECTORY | FSDUR_INSIDE);
}

int
share_create_temp_dir(int dirfd, mode_t mode, gid_t gid,
    char tmp[SHARE_TMP_SIZE])
{
	int fd;

	make_random_name(tmp);
	if (mkdirat(dirfd, tmp, 0700) == -1)
		return -1;
	if ((fd = open_dir(dirfd, tmp)) == -1 ||
	    share_set_owner_and_mode(fd, dirfd, mode, gid) == -1)
		return unlink_and_fail(fd, dirfd, tmp, AT_REMOVEDIR);
	return fd;
}

int
share_open_or_create_dir(int dirfd, const char *name, mode_t mode, gid_t gid)
{
	char tmp[SHARE_TMP_SIZE];
	int fd = open_dir(dirfd, name);

	if (fd != -1 || errno != ENOENT)
		return fd;
	if ((fd = share_create_temp_dir(dirfd, mode, gid, tmp)) == -1)
		return -1;
	if (share_rename_noreplace(dirfd, tmp, name) == 0)
		return fd;
	(void)unlink_and_fail(fd, dirfd, tmp, AT_REMOVEDIR);
	return errno == EEXIST ? open_dir(dirfd, name) : -1;
}

int
share_create_fifo(int dirfd, const char *name, mode_t mode, gid_t gid)
{
	int fd;

	if (mkfifoat(dirfd, name, 0600) == -1)
		return -1;
	fd = openat(dirfd, name, O_RDONLY | O_NONBLOCK | FSDUR_INSIDE);
	if (fd == -1 || share_set_owner_and_mode(fd, dirfd, mode, gid) == -1)
		return unlink_and_fail(fd, dirfd, name, 0);
	return fd;
}

int
share_set_socket_access(const char *path, mode_t mode, gid_t gid)
{
	char *copy = strdup(path);
	int fd = -1, dirfd = -1, rc = -1;
	struct stat st;

	if (copy == NULL)
		return -1;
	dirfd = open(dirname(copy), O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (dirfd != -1)
		fd = open(path, O_PATH | FSDUR_INSIDE);
	if (fd != -1 && fstat(fd, &st) == 0) {
		/* The owner of the directory may have replaced our socket. */
		if (S_ISSOCK(st.st_mode) && st.st_uid == geteuid())
			rc = share_set_owner_and_mode(fd, dirfd, mode, gid);
		else
			errno = EADDRINUSE;
	}
	free(copy);
	(void)close_and_fail(fd);
	(void)close_and_fail(dirfd);
	return rc;
}
