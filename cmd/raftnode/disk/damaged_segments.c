/*
 * damaged_segments: open segments whose end is torn, corrupt or missing.
 *
 * libraft takes a bad checksum in an open segment for an unfinished write, and
 * cuts the file there.  If the disk has damaged an older entry, the entries
 * after it are intact and acknowledged, and may exist nowhere else.  So a copy
 * is kept.
 *
 * A truncated segment has lost entries, and after a power cut the note of the
 * log's end may be too old to show that.  The node refuses to start until
 * raftctl recover has chosen it.  Then the log ends before the broken entry:
 * libraft would number the entries of later segments as if none were missing.
 */

#include <sys/stat.h>

#include <dirent.h>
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

#include "inside.h"
#include "segment_end.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"
#include "lib/service/log.h"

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

/* Save the content as damaged-TIME-SEGMENT.  Return 0, or -1 with errno. */
static int
write_backup_copy(const struct disk *disk, const char *segment,
    const struct buf *content)
{
	char name[NAME_MAX + 1];

	(void)snprintf(name, sizeof(name), "damaged-%lld-%s",
	    (long long)time(NULL), segment);
	if (share_write_atomically(disk->log_fd, name, content->data,
	    content->len, 0600, (gid_t)-1) == -1)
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
	    write_backup_copy(disk, segment, &content) == -1)
		log_warn("log_truncated file=%s copy=none error=\"%s\"",
		    segment, strerror(errno));
	buf_release(&content);
	if (fd != -1)
		(void)close(fd);
}

/* --- truncated segments -------------------------------------------------- */

static _Noreturn void
die_of_truncated_segment(const struct disk *disk, const char *segment)
{
	errx(EX_DATAERR, "%s: the log is damaged: %s was truncated inside an "
	    "entry, and this node must not come back as n%" PRIu64 "; bring in "
	    "a new node with raftctl member replace, or if no majority is "
	    "left, use raftctl recover", disk->log_dir, segment, disk->id);
}

static int
is_open_segment(const struct dirent *file)
{
	uint64_t counter;

	return strncmp(file->d_name, "open-", 5) == 0 &&
	    num_u64(file->d_name + 5, 0, UINT64_MAX, &counter) == 0;
}

/* Read the segment into the empty buffer. */
static struct segment_end
read_and_find_end(const struct disk *disk, const char *segment,
    struct buf *content)
{
	int fd = openat(disk->log_fd, segment, O_RDONLY | O_CLOEXEC);

	if (fd == -1 || read_segment(fd, content) == -1)
		err(exit_status(errno), "%s/%s", disk->log_dir, segment);
	(void)close(fd);
	return segment_find_end(content->data, content->len, CONSENSUS_SEGMENT);
}

static void
resize_segment(const struct disk *disk, const char *segment, size_t len,
    bool sync)
{
	int fd = openat(disk->log_fd, segment, O_WRONLY | O_CLOEXEC);

	if (fd == -1 || fsdur_truncate(fd, (off_t)len) == -1 ||
	    (sync && fsdur_sync(fd) == -1))
		err(exit_status(errno), "%s/%s", disk->log_dir, segment);
	(void)close(fd);
}

/* Add the zeros that libraft needs.  Returns false for a truncated segment. */
static bool
pad_segment(const struct disk *disk, const char *segment)
{
	struct buf content = { 0 };
	struct segment_end end = read_and_find_end(disk, segment, &content);

	if (end.loadable_len > content.len)
		resize_segment(disk, segment, end.loadable_len, false);
	buf_release(&content);
	return !end.is_truncated;
}

static void
copy_to_preview_dir(const struct disk *disk, const char *segment)
{
	struct buf content = { 0 };
	struct segment_end end = read_and_find_end(disk, segment, &content);

	preview_write_segment(disk, segment, content.data, content.len,
	    end.loadable_len);
	buf_release(&content);
}

static void
back_up_and_truncate(const struct disk *disk, const char *segment,
    bool follows_gap)
{
	struct buf content = { 0 };
	struct segment_end end = read_and_find_end(disk, segment, &content);

	if (!segment_is_all_zeros(content.data, content.len) &&
	    write_backup_copy(disk, segment, &content) == -1)
		err(exit_status(errno), "%s/%s: cannot keep a copy",
		    disk->log_dir, segment);
	resize_segment(disk, segment, follows_gap ? 0 : end.loadable_len, true);
	buf_release(&content);
}

/* files are the open segments in order, and gap is the first truncated one. */
static void
cut_log_at_damage_or_die(struct disk *disk, struct dirent *files[], int cnt,
    int gap)
{
	if (disk->inspects) {
		warnx("%s: the log is damaged: %s was truncated inside an "
		    "entry; a recovery loses that entry and all later ones",
		    disk->log_dir, files[gap]->d_name);
		preview_create_dir(disk);
		for (int i = 0; i <= gap; i++)
			copy_to_preview_dir(disk, files[i]->d_name);
	} else if (disk->cluster.state == CLUSTER_RECOVERING) {
		/* Backwards, so that the gap is found again after a crash. */
		for (int i = cnt - 1; i >= gap; i--)
			back_up_and_truncate(disk, files[i]->d_name, i > gap);
	} else {
		die_of_truncated_segment(disk, files[gap]->d_name);
	}
}

void
damaged_make_segments_loadable(struct disk *disk)
{
	struct dirent **files;
	int cnt = scandir(disk->log_dir, &files, is_open_segment, versionsort);
	int whole = 0;

	if (cnt == -1)
		err(exit_status(errno), "%s", disk->log_dir);
	while (whole < cnt && pad_segment(disk, files[whole]->d_name))
		whole++;
	if (whole < cnt)
		cut_log_at_damage_or_die(disk, files, cnt, whole);
	for (int i = 0; i < cnt; i++)
		free(files[i]);
	free(files);
}
