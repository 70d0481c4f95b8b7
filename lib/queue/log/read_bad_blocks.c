/*
 * read_bad_blocks: read the files of the log, even if the disk has bad blocks.
 *
 * A failed read says nothing about the stored bytes, so its errno is passed on
 * to the user.  Invalid bytes may be wrong only in memory, so they count as
 * damaged only after they have been read from the disk again.
 */

#include "wal.h"

#include <sys/ioctl.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <unistd.h>

/* A bad sector costs at most this many bytes. */
#define BLOCK_LEN	4096U

void
wal_drop_page_cache(int fd)
{
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
}

void
wal_disable_cow(int fd)
{
	int flags;

	/*
	 * File systems without this flag either always overwrite in place or
	 * never do, so errors are ignored.
	 */
	if (ioctl(fd, FS_IOC_GETFLAGS, &flags) == -1)
		return;
	flags |= FS_NOCOW_FL;
	(void)ioctl(fd, FS_IOC_SETFLAGS, &flags);
}

/*
 * Read from the disk up to the next block boundary, without read-ahead.  If
 * that fails with EIO, return zeros instead and set *lost.
 */
static ssize_t
read_block_or_zeros(int fd, unsigned char *bytes, size_t len, off_t off,
    bool *lost)
{
	size_t step = BLOCK_LEN - (size_t)off % BLOCK_LEN;
	ssize_t n;

	if (step > len)
		step = len;
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
	wal_drop_page_cache(fd);
	n = pread(fd, bytes, step, off);
	if (n >= 0 || errno != EIO)
		return n;
	*lost = true;
	memset(bytes, 0, step);
	return (ssize_t)step;
}

ssize_t
wal_pread(const struct wal *wal, int fd, void *buf, size_t len, size_t min_len,
    off_t off)
{
	unsigned char *bytes = buf;
	size_t done = 0;
	bool lost;
	ssize_t n;

	while (done < len) {
		n = pread(fd, bytes + done, len - done, off + (off_t)done);
		if (n == -1 && errno == EIO && wal->salvage)
			n = read_block_or_zeros(fd, bytes + done, len - done,
			    off + (off_t)done, &lost);
		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1)
			return done < min_len ? -1 : (ssize_t)done;
		if (n == 0)
			break;
		done += (size_t)n;
	}
	return (ssize_t)done;
}

int
wal_pread_all(const struct wal *wal, int fd, void *buf, size_t len, off_t off)
{
	ssize_t n = wal_pread(wal, fd, buf, len, len, off);

	if (n == (ssize_t)len)
		return 0;
	if (n >= 0)
		errno = EBADMSG;
	return -1;
}

int
wal_find_bad_blocks(int fd, off_t *end)
{
	unsigned char buf[16 * BLOCK_LEN];
	bool lost;
	off_t off = 0;
	ssize_t n;

	*end = 0;
	for (;; off += n) {
		lost = false;
		n = pread(fd, buf, sizeof(buf), off);
		if (n == -1 && errno == EIO)
			n = read_block_or_zeros(fd, buf, sizeof(buf), off,
			    &lost);
		if (n == -1 && errno == EINTR)
			n = 0;
		else if (n <= 0)
			return (int)n;
		if (lost)
			*end = off + n;
	}
}
