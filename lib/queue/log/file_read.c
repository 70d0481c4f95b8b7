/*
 * file_read: the one place where files of the queue are read.
 *
 * A read that fails says nothing about the bytes: its errno goes up to the
 * user.  Bytes that were read and are wrong may be wrong in memory alone, so
 * they count as damaged only after they were read from the disk once more.
 */

#include "wal.h"

#include <sys/ioctl.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <unistd.h>

#define BLOCK	4096U		/* what a disk loses at once, at most */

void
wal_forget_pages(int fd)
{
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
}

void
wal_stay(int fd)
{
	int flags;

	/* Others do not know the flag, and do so anyway, or never do. */
	if (ioctl(fd, FS_IOC_GETFLAGS, &flags) == -1)
		return;
	flags |= FS_NOCOW_FL;
	(void)ioctl(fd, FS_IOC_SETFLAGS, &flags);
}

/* One block, or less, alone and from the disk; zeros if that fails again. */
static ssize_t
read_block(int fd, unsigned char *p, size_t len, off_t off, bool *lost)
{
	size_t step = BLOCK - (size_t)off % BLOCK;
	ssize_t n;

	if (step > len)
		step = len;
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
	wal_forget_pages(fd);
	n = pread(fd, p, step, off);
	if (n >= 0 || errno != EIO)
		return n;
	*lost = true;
	memset(p, 0, step);
	return (ssize_t)step;
}

ssize_t
wal_get(const struct wal *w, int fd, void *buf, size_t len, size_t want,
    off_t off)
{
	unsigned char *p = buf;
	size_t done = 0;
	bool lost;
	ssize_t n;

	while (done < len) {
		n = pread(fd, p + done, len - done, off + (off_t)done);
		if (n == -1 && errno == EIO && w->salvage)
			n = read_block(fd, p + done, len - done,
			    off + (off_t)done, &lost);
		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1)
			return done < want ? -1 : (ssize_t)done;
		if (n == 0)
			break;
		done += (size_t)n;
	}
	return (ssize_t)done;
}

int
wal_get_all(const struct wal *w, int fd, void *buf, size_t len, off_t off)
{
	ssize_t n = wal_get(w, fd, buf, len, len, off);

	if (n == (ssize_t)len)
		return 0;
	if (n >= 0)
		errno = EBADMSG;
	return -1;
}

int
wal_unreadable(int fd, off_t *end)
{
	unsigned char buf[16 * BLOCK];
	bool lost;
	off_t off = 0;
	ssize_t n;

	*end = 0;
	for (;; off += n) {
		lost = false;
		n = pread(fd, buf, sizeof(buf), off);
		if (n == -1 && errno == EIO)
			n = read_block(fd, buf, sizeof(buf), off, &lost);
		if (n == -1 && errno == EINTR)
			n = 0;
		else if (n <= 0)
			return (int)n;
		if (lost)
			*end = off + n;
	}
}
