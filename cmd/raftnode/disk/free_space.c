/* free_space: is the disk of the log still there, and has it room? */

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

/* As libraft allocates its segments: a quota is noticed, too. */
int
room_try(const struct disk *d)
{
	char path[sizeof(d->log_dir) + 8];
	int fd, errnum;

	(void)snprintf(path, sizeof(path), "%s/room", d->log_dir);
	fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd == -1)
		return errno;
	errnum = posix_fallocate(fd, 0, CONSENSUS_SEGMENT);
	(void)close(fd);
	(void)unlink(path);
	return errnum;
}

bool
room_left(void *arg)
{
	const struct disk *d = arg;
	struct statvfs v;

	return !d->no_room && statvfs(d->log_dir, &v) == 0 &&
	    (v.f_files == 0 || v.f_favail > 0) &&
	    (uint64_t)v.f_bavail * v.f_frsize >= CONSENSUS_SEGMENT;
}

/* Is the log not where it was?  It was deleted, or a copy has its place. */
static bool
gone(const struct disk *d)
{
	char path[sizeof(d->log_dir) + 8];
	struct stat ours, there;

	(void)snprintf(path, sizeof(path), "%s/last", d->log_dir);
	return fstat(d->last_fd, &ours) == -1 || stat(path, &there) == -1 ||
	    ours.st_ino != there.st_ino || ours.st_dev != there.st_dev;
}

/*
 * An idle node writes nothing, so no failure would tell it.  statvfs(2) does not show
 * that ext4 has become read-only after an error; an open for writing does.
 */
static void
check_writable(const struct disk *d)
{
	char path[sizeof(d->log_dir) + 8];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/last", d->log_dir);
	if ((fd = open(path, O_WRONLY | O_CLOEXEC)) != -1) {
		(void)close(fd);
	} else if (errno == EROFS || errno == EIO) {
		log_error("disk_error op=open error=\"%s\"", strerror(errno));
		node_die(EX_IOERR, "the disk failed");
	}
}

void
room_sweep(struct disk *d)
{
	struct statvfs v;
	bool full;

	/* What goes into files without a name is lost when we end. */
	if (gone(d) || statvfs(d->log_dir, &v) == -1)
		node_die(EX_IOERR, "the log was deleted or moved, or its disk "
		    "is gone");
	check_writable(d);
	/*
	 * Only a try is certain: statvfs(2) may not know a quota, and some file
	 * systems report no free inodes although they have some.
	 */
	if (d->no_room || (v.f_files > 0 && v.f_favail == 0))
		d->no_room = room_try(d) != 0;
	full = d->no_room ||
	    (uint64_t)v.f_bavail * v.f_frsize < d->reserve;
	if (full != d->full)
		log_warn("disk_%s free=%llu reserve=%llu",
		    full ? "full" : "has_room",
		    (unsigned long long)v.f_bavail * v.f_frsize,
		    (unsigned long long)d->reserve);
	d->full = full;
}
