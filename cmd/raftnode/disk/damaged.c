/*
 * damaged: keep a copy of an open segment that libraft is about to truncate.
 *
 * libraft takes a bad checksum in an open segment for an unfinished write, and
 * cuts the file there.  If the disk has damaged an older entry, the entries
 * after it are intact and acknowledged, and may exist nowhere else.
 */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/fsdur.h"
#include "lib/log.h"
#include "lib/share.h"
#include "inside.h"

/* Copy the open file to a new name in the log's directory.  Returns 0 or -1. */
static int
write_copy(const struct disk *disk, int fd, const char *copy_name)
{
	struct stat st;
	ssize_t len;
	void *bytes;
	int rc = -1;

	if (fstat(fd, &st) == -1)
		return -1;
	bytes = malloc((size_t)st.st_size);
	if (bytes == NULL)
		return -1;
	len = fsdur_pread_all(fd, bytes, (size_t)st.st_size, 0);
	if (len != -1)
		rc = share_write(disk->log_fd, copy_name, bytes, (size_t)len,
		    0600, (gid_t)-1);
	free(bytes);
	return rc;
}

void
damaged_save_copy(const struct disk *disk, const char *segment)
{
	int fd = openat(disk->log_fd, segment, O_RDONLY | O_CLOEXEC);
	char copy_name[NAME_MAX + 1];

	(void)snprintf(copy_name, sizeof(copy_name), "damaged-%lld-%s",
	    (long long)time(NULL), segment);
	if (fd != -1 && write_copy(disk, fd, copy_name) == 0)
		log_warn("log_truncated file=%s copy=%s", segment, copy_name);
	else
		log_warn("log_truncated file=%s copy=none error=\"%s\"",
		    segment, strerror(errno));
	if (fd != -1)
		(void)close(fd);
}
