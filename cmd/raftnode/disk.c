/* disk: how long the disk of the log takes, and whether it has room. */

#include <sys/statvfs.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/log.h"
#include "raftnode.h"

static int
compare(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return x < y ? -1 : x > y;
}

int64_t
node_latency_p99(const struct node *n)
{
	static int64_t sorted[LATENCIES];
	size_t cnt = n->latency_cnt < LATENCIES ? (size_t)n->latency_cnt :
	    LATENCIES;

	if (cnt == 0)
		return 0;
	memcpy(sorted, n->latency_ns, cnt * sizeof(sorted[0]));
	qsort(sorted, cnt, sizeof(sorted[0]), compare);
	/* The nearest rank: of fewer than 100, p99 is the slowest. */
	return sorted[(cnt * 99 + 99) / 100 - 1];
}

/* As libraft allocates its segments: a quota is noticed, too. */
int
node_disk_room(const struct node *n)
{
	char path[sizeof(n->log_dir) + 8];
	int fd, errnum;

	(void)snprintf(path, sizeof(path), "%s/room", n->log_dir);
	fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd == -1)
		return errno;
	errnum = posix_fallocate(fd, 0, NODE_SEGMENT);
	(void)close(fd);
	(void)unlink(path);
	return errnum;
}

/*
 * An idle node writes nothing, so no failure would tell it.  statvfs(2) does not show
 * that ext4 has become read-only after an error; an open for writing does.
 */
static void
check_writable(const struct node *n)
{
	char path[sizeof(n->log_dir) + 8];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/last", n->log_dir);
	if ((fd = open(path, O_WRONLY | O_CLOEXEC)) != -1) {
		(void)close(fd);
	} else if (errno == EROFS || errno == EIO) {
		log_error("disk_error op=open error=\"%s\"", strerror(errno));
		node_die(EX_IOERR, "the disk failed");
	}
}

void
node_disk_check(struct node *n)
{
	struct statvfs v;
	bool full;

	last_stored(0, node_commit(n));
	/* What goes into files without a name is lost when we end. */
	if (last_gone(n) || statvfs(n->log_dir, &v) == -1)
		node_die(EX_IOERR, "the log was deleted or moved, or its disk "
		    "is gone");
	check_writable(n);
	/*
	 * Only a try is certain: statvfs(2) may not know a quota, and some file
	 * systems report no free inodes although they have some.
	 */
	if (n->no_room || (v.f_files > 0 && v.f_favail == 0))
		n->no_room = node_disk_room(n) != 0;
	full = n->no_room ||
	    (uint64_t)v.f_bavail * v.f_frsize < n->o.reserve;
	if (full != n->disk_full)
		log_warn("disk_%s free=%llu reserve=%llu",
		    full ? "full" : "has_room",
		    (unsigned long long)v.f_bavail * v.f_frsize,
		    (unsigned long long)n->o.reserve);
	n->disk_full = full;
}
