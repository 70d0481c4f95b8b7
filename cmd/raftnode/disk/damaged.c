/*
 * damaged: open segments whose end is torn, corrupt or missing.
 *
 * libraft takes a bad checksum in an open segment for an unfinished write, and
 * cuts the file there.  If the disk has damaged an older entry, the entries
 * after it are intact and acknowledged, and may exist nowhere else.  So a copy
 * is kept.
 *
 * A truncated segment has lost entries, and after a power cut the note of the
 * log's end may be too old to show that.  The node refuses to start.  A
 * recovery must cut off the broken entry to read the log, even if it only
 * looks.  So it first leaves a mark, which keeps the node from starting.  The
 * mark names the cluster, and lapses when the recovery gives that a new name.
 */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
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
#include "segment.h"

/* Read the whole file into the empty buffer.  Returns 0 or -1. */
static int
read_segment(int fd, struct buf *content)
{
	struct stat st;
	ssize_t len;

	if (fstat(fd, &st) == -1 ||
	    buf_reserve(content, (size_t)st.st_size) == -1)
		return -1;
	len = fsdur_pread_all(fd, content->data, (size_t)st.st_size, 0);
	if (len == -1)
		return -1;
	content->len = (size_t)len;
	return 0;
}

/* Returns 0 or -1. */
static int
write_copy(const struct disk *disk, const char *segment,
    const struct buf *content)
{
	char name[NAME_MAX + 1];

	(void)snprintf(name, sizeof(name), "damaged-%lld-%s",
	    (long long)time(NULL), segment);
	if (share_write(disk->log_fd, name, content->data, content->len, 0600,
	    (gid_t)-1) == -1)
		return -1;
	log_warn("log_truncated file=%s copy=%s", segment, name);
	return 0;
}

void
damaged_save_copy(const struct disk *disk, const char *segment)
{
	int fd = openat(disk->log_fd, segment, O_RDONLY | O_CLOEXEC);
	struct buf content = { 0 };

	if (fd == -1 || read_segment(fd, &content) == -1 ||
	    write_copy(disk, segment, &content) == -1)
		log_warn("log_truncated file=%s copy=none error=\"%s\"",
		    segment, strerror(errno));
	buf_release(&content);
	if (fd != -1)
		(void)close(fd);
}

/* --- truncated segments -------------------------------------------------- */

static _Noreturn void
refuse_start(const struct disk *disk, const char *segment)
{
	errx(EX_DATAERR, "%s: the log is damaged: %s was truncated inside an "
	    "entry, and this node must not come back as n%" PRIu64 "; bring in "
	    "a new node with raftctl member replace, or if no majority is "
	    "left, use raftctl recover", disk->log_dir, segment, disk->id);
}

static void
name_mark(const struct disk *disk, char name[NAME_MAX + 1])
{
	(void)snprintf(name, NAME_MAX + 1, "truncated-%s", disk->cluster.name);
}

static void
write_mark(const struct disk *disk)
{
	char name[NAME_MAX + 1];

	name_mark(disk, name);
	if (share_write(disk->log_fd, name, "", 0, 0600, (gid_t)-1) == -1)
		err(exit_status(errno), "%s/%s", disk->log_dir, name);
}

void
damaged_check_mark(const struct disk *disk)
{
	char name[NAME_MAX + 1];

	name_mark(disk, name);
	if (faccessat(disk->log_fd, name, F_OK, 0) == 0)
		refuse_start(disk, "a file");
	if (errno != ENOENT)
		err(exit_status(errno), "%s/%s", disk->log_dir, name);
}

void
damaged_prepare_segment(const struct disk *disk, const char *segment)
{
	int fd = openat(disk->log_fd, segment, O_RDWR | O_CLOEXEC);
	struct buf content = { 0 };
	struct segment_end end;

	if (fd == -1 || read_segment(fd, &content) == -1)
		err(exit_status(errno), "%s/%s", disk->log_dir, segment);
	end = segment_find_end(content.data, content.len, CONSENSUS_SEGMENT);
	if (end.is_truncated) {
		if (!disk->inspects)
			refuse_start(disk, segment);
		write_mark(disk);
		if (write_copy(disk, segment, &content) == -1)
			err(exit_status(errno), "%s/%s: cannot keep a copy",
			    disk->log_dir, segment);
	}
	if (end.loadable_len != content.len &&
	    fsdur_truncate(fd, (off_t)end.loadable_len) == -1)
		err(exit_status(errno), "%s/%s", disk->log_dir, segment);
	buf_release(&content);
	(void)close(fd);
}
