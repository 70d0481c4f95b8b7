/* undo: see undo.h. */

#include "undo.h"

#include <sys/resource.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tracked.h"

struct undo *
undo_open(const char *directory)
{
	struct undo *undo = calloc(1, sizeof(*undo));
	struct rlimit files = { 0 };

	if (undo == NULL)
		return NULL;
	undo->directory = strdup(directory);
	if (undo->directory == NULL) {
		free(undo);
		return NULL;
	}
	(void)getrlimit(RLIMIT_NOFILE, &files);
	undo->files_max = files.rlim_cur / 2;
	return undo;
}

void
undo_close(struct undo *undo)
{
	tracked_visit(undo, tracked_drop);
	free(undo->directory);
	free(undo);
}

/* --- writes and syncs ---------------------------------------------------- */

int
undo_track(struct undo *undo, const char *link, struct undo_file **filep,
    struct stat *st)
{
	char path[PATH_MAX];
	struct undo_file *file;
	int inside;

	if (stat(link, st) == -1)
		return -1;
	if (!S_ISREG(st->st_mode))
		return 0;
	file = tracked_find(undo, st);
	if (file == NULL) {
		inside = tracked_resolve(undo, link, path);
		if (inside != 1)
			return inside;
		file = tracked_add(undo, link, st);
		if (file == NULL)
			return -1;
	}
	/* A truncation by path or by O_TRUNC shows only now, and survives. */
	if (st->st_size < file->latest.size) {
		tracked_drop_copies(file);
		file->latest.size = st->st_size;
	}
	undo->was_written = true;
	undo->report.writes++;
	*filep = file;
	return 1;
}

int
undo_save(struct undo_file *file, uint64_t offset, uint64_t len)
{
	if (file->exempt)
		return 0;
	return snapshot_save(&file->latest, file->fd, offset, len);
}

void
undo_exempt(struct undo *undo, struct undo_file *file, enum undo_reason reason)
{
	tracked_drop_copies(file);
	file->exempt = true;
	file->reason = reason;
	undo->syncs++;
}

bool
undo_was_written(const struct undo *undo)
{
	return undo->was_written;
}

uint64_t
undo_count_syncs(const struct undo *undo)
{
	return undo->syncs;
}

static void
note_sync(struct undo *undo, struct undo_file *file)
{
	undo->syncs++;
	if (!file->exempt)
		tracked_drop(undo, file);
}

int
undo_sync(struct undo *undo, const char *link)
{
	struct undo_file *file;
	struct stat st;

	if (stat(link, &st) == -1)
		return -1;
	file = tracked_find(undo, &st);
	if (file != NULL)
		note_sync(undo, file);
	return 0;
}

void
undo_sync_all(struct undo *undo)
{
	tracked_visit(undo, note_sync);
}

void
undo_miss(struct undo *undo, int errnum)
{
	undo->report.missed_errnum = errnum;
	undo->report.missed++;
	undo_sync_all(undo);
}

/* --- for the undoing of names -------------------------------------------- */

const char *
undo_locate(const struct undo *undo, const char *link, char path[PATH_MAX])
{
	int inside = tracked_resolve(undo, link, path);

	if (inside == 1)
		return path + strlen(undo->directory) + 1;
	if (inside == 0 && strcmp(path, undo->directory) == 0)
		return "";
	return NULL;
}

bool
undo_mark(struct undo *undo, dev_t device, ino_t inode)
{
	struct undo_file *file = tracked_find_inode(undo, device, inode);
	struct earlier *earlier;
	struct stat st;

	if (file == NULL || file->exempt)
		return false;
	earlier = malloc(sizeof(*earlier));
	if (earlier == NULL || fstat(file->fd, &st) == -1) {
		free(earlier);
		tracked_drop(undo, file);
		return false;
	}
	earlier->snapshot = file->latest;
	TAILQ_INSERT_TAIL(&file->earlier, earlier, entry);
	file->latest = (struct snapshot){ .size = st.st_size,
	    .disk_blocks_cnt = &undo->blocks_cnt };
	return true;
}

void
undo_sync_to_mark(struct undo *undo, dev_t device, ino_t inode)
{
	struct undo_file *file = tracked_find_inode(undo, device, inode);

	if (file != NULL && !TAILQ_EMPTY(&file->earlier))
		tracked_drop_oldest_snapshot(file);
}

void
undo_spare_deleted(struct undo *undo, undo_question *may_return,
    const void *arg)
{
	undo->may_return = may_return;
	undo->may_return_arg = arg;
}

void
undo_forget_deleted(struct undo *undo, dev_t device, ino_t inode)
{
	struct undo_file *file = tracked_find_inode(undo, device, inode);

	if (file != NULL)
		tracked_drop_if_deleted(undo, file);
}

void
undo_move(struct undo *undo, dev_t device, ino_t inode, int copy)
{
	struct undo_file *file = tracked_find_inode(undo, device, inode);
	char link[TRACKED_LINK_LEN];
	struct stat st;

	if (file == NULL)
		return;
	tracked_format_link(copy, link);
	close(file->fd);
	file->fd = open(link, O_RDONLY | O_CLOEXEC);
	if (file->fd == -1 || fstat(file->fd, &st) == -1) {
		undo->report.missed_errnum = errno;
		undo->report.missed++;
		tracked_drop(undo, file);
		return;
	}
	file->device = st.st_dev;
	file->inode = st.st_ino;
	LIST_REMOVE(file, entry);
	LIST_INSERT_HEAD(&undo->buckets[st.st_ino % TRACKED_BUCKETS], file,
	    entry);
}
