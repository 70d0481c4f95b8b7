/* copy_deleted_file: recreate a deleted file from an open descriptor. */

#include "copy_deleted_file.h"

#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LINK_LEN	32

static void
format_proc_fd_path(int fd, char link[LINK_LEN])
{
	(void)snprintf(link, LINK_LEN, "/proc/self/fd/%d", fd);
}

static int
reopen_file(int fd, int flags)
{
	char link[LINK_LEN];

	format_proc_fd_path(fd, link);
	return open(link, flags | O_CLOEXEC);
}

static int
copy_extents(int from, int to, off_t size)
{
	off_t offset = 0;

	while ((offset = lseek(from, offset, SEEK_DATA)) != -1) {
		off_t end = lseek(from, offset, SEEK_HOLE);

		if (end == -1 || lseek(to, offset, SEEK_SET) == -1)
			return -1;
		errno = EIO;	/* An early end of the file sets no errno. */
		if (sendfile(to, from, &offset, (size_t)(end - offset)) <= 0)
			return -1;
	}
	if (errno != ENXIO)
		return -1;
	return ftruncate(to, size);
}

static int
copy_content(int original, int to, off_t size)
{
	int from = reopen_file(original, O_RDONLY), rc;

	if (from == -1)
		return -1;
	rc = copy_extents(from, to, size);
	close(from);
	return rc;
}

static int
copy_regular_file(int original, const struct stat *st, int directory,
    const char *name)
{
	int to = openat(directory, name,
	    O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	int copy = -1, errnum;

	if (to == -1)
		return -1;
	if (copy_content(original, to, st->st_size) == 0)
		copy = reopen_file(to, O_PATH);
	errnum = errno;
	if (copy == -1)
		(void)unlinkat(directory, name, 0);
	close(to);
	errno = errnum;
	return copy;
}

static int
make_symlink(int original, int directory, const char *name)
{
	char target[PATH_MAX];
	ssize_t len = readlinkat(original, "", target, sizeof(target) - 1);

	if (len == -1)
		return -1;
	target[len] = '\0';
	return symlinkat(target, directory, name);
}

static int
make_non_regular_file(int original, const struct stat *st, int directory,
    const char *name)
{
	int rc, copy, errnum;

	if (S_ISDIR(st->st_mode))
		rc = mkdirat(directory, name, 0700);
	else if (S_ISLNK(st->st_mode))
		rc = make_symlink(original, directory, name);
	else
		rc = mknodat(directory, name, st->st_mode & S_IFMT,
		    st->st_rdev);
	if (rc == -1)
		return -1;
	copy = openat(directory, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	errnum = errno;
	if (copy == -1)
		(void)unlinkat(directory, name,
		    S_ISDIR(st->st_mode) ? AT_REMOVEDIR : 0);
	errno = errnum;
	return copy;
}

static void
copy_extended_attributes(const char *from, const char *to)
{
	static char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
	ssize_t names_len = listxattr(from, names, sizeof(names));
	const char *name = names;

	for (; name - names < names_len; name += strlen(name) + 1) {
		ssize_t len = getxattr(from, name, value, sizeof(value));

		if (len != -1)
			(void)setxattr(to, name, value, (size_t)len, 0);
	}
}

/* A file without its owner or its times is still better than none. */
static void
copy_attributes(int original, const struct stat *st, int copy)
{
	const struct timespec times[] = { st->st_atim, st->st_mtim };
	mode_t mode = st->st_mode & ALLPERMS;
	char from[LINK_LEN], to[LINK_LEN];

	/* Each link in /proc leads to its file, even to a symbolic link. */
	format_proc_fd_path(original, from);
	format_proc_fd_path(copy, to);
	if (chown(to, st->st_uid, st->st_gid) == -1)
		mode &= ACCESSPERMS;
	(void)chmod(to, mode);
	copy_extended_attributes(from, to);
	(void)utimensat(AT_FDCWD, to, times, 0);
}

int
copy_file(int original, int directory, const char *name)
{
	struct stat st;
	int copy;

	if (fstat(original, &st) == -1)
		return -1;
	if (S_ISREG(st.st_mode))
		copy = copy_regular_file(original, &st, directory, name);
	else
		copy = make_non_regular_file(original, &st, directory, name);
	if (copy != -1)
		copy_attributes(original, &st, copy);
	return copy;
}
