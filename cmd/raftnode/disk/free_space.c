/* free_space: check that the log's disk is present, writable and not full. */

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/service/log.h"

/* Allocate in the same way as libraft, so that a quota is detected too. */
int
space_probe_allocation(const struct disk *disk)
{
	char path[sizeof(disk->log_dir) + 8];
	int fd, errnum;

	(void)snprintf(path, sizeof(path), "%s/room", disk->log_dir);
	fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd == -1)
		return errno;
	errnum = posix_fallocate(fd, 0, CONSENSUS_SEGMENT);
	(void)close(fd);
	(void)unlink(path);
	return errnum;
}

bool
space_fits_segment(void *arg)
{
	const struct disk *disk = arg;
	struct statvfs fs;

	return !disk->no_room && statvfs(disk->log_dir, &fs) == 0 &&
	    (fs.f_files == 0 || fs.f_favail > 0) &&
	    (uint64_t)fs.f_bavail * fs.f_frsize >= CONSENSUS_SEGMENT;
}

/* Was the log deleted, moved, or replaced by a copy? */
static bool
is_log_gone(const struct disk *disk)
{
	char path[sizeof(disk->log_dir) + 8];
	struct stat ours, at_path;

	(void)snprintf(path, sizeof(path), "%s/last", disk->log_dir);
	return fstat(disk->last_fd, &ours) == -1 ||
	    stat(path, &at_path) == -1 || ours.st_ino != at_path.st_ino ||
	    ours.st_dev != at_path.st_dev;
}

/*
 * An idle node writes nothing, so it would not notice a failed disk.
 * statvfs(2) does not show that ext4 has become read-only after an error; an
 * open for writing does.
 */
static void
die_if_not_writable(const struct disk *disk)
{
	char path[sizeof(disk->log_dir) + 8];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/last", disk->log_dir);
	if ((fd = open(path, O_WRONLY | O_CLOEXEC)) != -1) {
		(void)close(fd);
	} else if (errno == EROFS || errno == EIO) {
		log_error("disk_error op=open error=\"%s\"", strerror(errno));
		node_die(EX_IOERR, "the disk failed");
	}
}

void
space_check_disk(struct disk *disk)
{
	struct statvfs fs;
	bool full;

	/* Writes to deleted files would be lost when the process exits. */
	if (is_log_gone(disk) || statvfs(disk->log_dir, &fs) == -1)
		node_die(EX_IOERR, "the log was deleted or moved, or its disk "
		    "is gone");
	die_if_not_writable(disk);
	/*
	 * Only an allocation is reliable: statvfs(2) may not know a quota, and
	 * some file systems report no free inodes although they have some.
	 */
	if (disk->no_room || (fs.f_files > 0 && fs.f_favail == 0))
		disk->no_room = space_probe_allocation(disk) != 0;
	full = disk->no_room ||
	    (uint64_t)fs.f_bavail * fs.f_frsize < disk->reserve;
	if (full != disk->full)
		log_warn("disk_%s free=%llu reserve=%llu",
		    full ? "full" : "has_room",
		    (unsigned long long)fs.f_bavail * fs.f_frsize,
		    (unsigned long long)disk->reserve);
	disk->full = full;
}
