/*
 * durable_file: write, sync, rename and unlink files, with retries after EINTR.
 * Each of these calls fault_before() first, which costs one load and a branch
 * unless DSUTILS_FAULT is set.
 *
 * If an operation fails half-way, the caller has to repair the result.
 */

#include "durable_file.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/testhook/fault_injection.h"

static _Thread_local bool omits_syncs;

int
fsdur_fault_point(const char *op)
{
	enum inject fault = fault_before(op);

	return fault == INJECT_ERROR ? -1 : fault_maybe_kill_after(fault, 0);
}

ssize_t
fsdur_pwrite_all(int fd, const void *buf, size_t len, off_t off)
{
	const unsigned char *p = buf;
	size_t done = 0;

	if (len > SSIZE_MAX) {
		errno = EINVAL;
		return -1;
	}
	while (done < len) {
		enum inject fault = fault_before("write");
		size_t want = len - done;
		ssize_t n = -1;

		if (fault == INJECT_SHORT || fault == INJECT_TORN)
			want = (want + 1) / 2;
		if (fault != INJECT_ERROR)
			n = pwrite(fd, p + done, want, off + (off_t)done);
		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1)
			return -1;
		if (n == 0) {	/* No file should do this; avoid looping. */
			errno = EIO;
			return -1;
		}
		done += (size_t)n;
		(void)fault_maybe_kill_after(fault, 0);
	}
	return (ssize_t)done;
}

ssize_t
fsdur_pread_all(int fd, void *buf, size_t len, off_t off)
{
	unsigned char *p = buf;
	size_t done = 0;

	if (len > SSIZE_MAX) {
		errno = EINVAL;
		return -1;
	}
	while (done < len) {
		ssize_t n = pread(fd, p + done, len - done, off + (off_t)done);

		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1)
			return -1;
		if (n == 0)
			break;
		done += (size_t)n;
	}
	return (ssize_t)done;
}

/* Turn EINVAL into EIO: a file that cannot be synced is not durable either. */
static int
map_sync_error(int rc)
{
	if (rc == -1 && errno == EINVAL)
		errno = EIO;
	return rc;
}

int
fsdur_stat_size_and_links(int fd, struct stat *st)
{
	struct statx x;

	if (statx(fd, "", AT_EMPTY_PATH, STATX_SIZE | STATX_NLINK, &x) == -1)
		return -1;
	*st = (struct stat){ .st_size = (off_t)x.stx_size,
	    .st_nlink = x.stx_nlink };
	return 0;
}

void
fsdur_omit_syncs(bool omit)
{
	omits_syncs = omit;
}

int
fsdur_sync(int fd)
{
	enum inject fault;
	int rc;

	if (omits_syncs)
		return 0;
	do {
		fault = fault_before("sync");
		rc = fault == INJECT_ERROR ? -1 : map_sync_error(fdatasync(fd));
	} while (rc == -1 && errno == EINTR);
	return fault_maybe_kill_after(fault, rc);
}

int
fsdur_sync_dir(int dirfd)
{
	enum inject fault;
	int rc;

	if (omits_syncs)
		return 0;
	do {
		fault = fault_before("sync");
		rc = fault == INJECT_ERROR ? -1 : map_sync_error(fsync(dirfd));
	} while (rc == -1 && errno == EINTR);
	return fault_maybe_kill_after(fault, rc);
}

int
fsdur_truncate(int fd, off_t len)
{
	enum inject fault;
	int rc;

	do {
		fault = fault_before("truncate");
		rc = fault == INJECT_ERROR ? -1 : ftruncate(fd, len);
	} while (rc == -1 && errno == EINTR);
	return fault_maybe_kill_after(fault, rc);
}

int
fsdur_rename(int dirfd, const char *from, const char *to)
{
	enum inject fault;
	int rc;

	do {
		fault = fault_before("rename");
		rc = fault == INJECT_ERROR ? -1 :
		    renameat(dirfd, from, dirfd, to);
	} while (rc == -1 && errno == EINTR);
	if (fault_maybe_kill_after(fault, rc) == -1)
		return -1;
	return fsdur_sync_dir(dirfd);
}

int
fsdur_unlink(int dirfd, const char *name)
{
	enum inject fault;
	int rc;

	do {
		fault = fault_before("unlink");
		rc = fault == INJECT_ERROR ? -1 : unlinkat(dirfd, name, 0);
	} while (rc == -1 && errno == EINTR);
	if (fault_maybe_kill_after(fault, rc) == -1)
		return -1;
	return fsdur_sync_dir(dirfd);
}

FILE *
fsdur_fopen_private_output(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	FILE *f = fd == -1 ? NULL : fdopen(fd, "w");

	if (f == NULL && fd != -1)
		(void)close(fd);
	return f;
}

const char *
fsdur_get_temp_dir(void)
{
	const char *dir = getenv("TMPDIR");

	if (dir == NULL || *dir == '\0')
		return "/var/tmp";
	return dir;
}
