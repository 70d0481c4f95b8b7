/* undo_log: note the writes, syncs and resizes of the files on a disk. */

#include "undo_log.h"

#include <sys/resource.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tracked_files.h"

struct undo *
undo_open(const char *directory)
{
	struct undo *undo = calloc(1, sizeof(*undo));
	struct rlimit files = { 0 };
	struct stat st;

	if (undo == NULL)
		return NULL;
	undo->directory = strdup(directory);
	if (undo->directory == NULL || stat(directory, &st) == -1) {
		undo_close(undo);
		return NULL;
	}
	undo->device = st.st_dev;
	(void)getrlimit(RLIMIT_NOFILE, &files);
	undo->files_max = files.rlim_cur / 2;
	return undo;
}

void
undo_close(struct undo *undo)
{
	/* The names of the disk are closed first. */
	assert(undo->may_return == NULL);
	tracked_visit(undo, tracked_drop);
	assert(undo->blocks_cnt == 0);
	spared_clear(&undo->spared_files);
	free(undo->directory);
	free(undo);
}

/* --- writes -------------------------------------------------------------- */

int
undo_stat_disk_file(struct undo *undo, const char *link, struct stat *st)
{
	char path[PATH_MAX];
	struct undo_file *file;

	if (stat(link, st) == -1)
		return -1;
	if (!S_ISREG(st->st_mode))
		return 0;
	if (st->st_size == 0)
		spared_remove(&undo->spared_files, st->st_dev, st->st_ino);
	file = tracked_find(undo, st);
	if (file == NULL)
		return tracked_readlink(undo, link, path);
	/*
	 * A plain disk does not intercept O_TRUNC, so a truncation shows only
	 * now.  It survives the cut.
	 */
	if (st->st_size < file->latest.size) {
		tracked_drop_snapshots(file);
		file->latest.size = st->st_size;
	}
	return 1;
}

int
undo_track(struct undo *undo, const char *link, struct undo_file **filep,
    struct stat *st)
{
	struct undo_file *file;
	int found = undo_stat_disk_file(undo, link, st);

	if (found != 1)
		return found;
	file = tracked_find(undo, st);
	if (file == NULL)
		file = tracked_add(undo, link, st);
	if (file == NULL)
		return -1;
	undo->was_written = true;
	undo->report.writes++;
	*filep = file;
	return 1;
}

int
undo_save_range(struct undo_file *file, uint64_t offset, uint64_t len)
{
	if (file->exempt)
		return 0;
	return snapshot_save_range(&file->latest, file->fd, offset, len);
}

void
undo_exempt(struct undo_file *file, enum undo_reason reason)
{
	tracked_drop_snapshots(file);
	file->exempt = true;
	file->reason = reason;
}

bool
undo_was_written(const struct undo *undo)
{
	return undo->was_written;
}

bool
undo_shares_device(const struct undo *undo, const struct stat *st)
{
	return st->st_dev == undo->device;
}

bool
undo_may_move_onto_disk(const struct undo *undo, const struct stat *st)
{
	return S_ISREG(st->st_mode) && undo_shares_device(undo, st) &&
	    !spared_has(&undo->spared_files, st->st_dev, st->st_ino);
}

void
undo_note_outside_write(struct undo *undo, const char *link,
    const struct stat *st)
{
	spared_add(&undo->spared_files, st->st_dev, st->st_ino, link,
	    UNDO_IMPORTED);
}

/* --- syncing and sparing ------------------------------------------------- */

static void
untrack_synced_file(struct undo *undo, struct undo_file *file)
{
	if (!file->exempt)
		tracked_drop(undo, file);
}

void
undo_mark_synced(struct undo *undo, const struct stat *st)
{
	struct undo_file *file = tracked_find(undo, st);

	if (file != NULL)
		untrack_synced_file(undo, file);
	spared_remove(&undo->spared_files, st->st_dev, st->st_ino);
}

void
undo_mark_all_synced(struct undo *undo)
{
	tracked_visit(undo, untrack_synced_file);
	/* No copy outlives a sync, and an exempt file has none. */
	assert(undo->blocks_cnt == 0);
	spared_clear(&undo->spared_files);
}

static void
spare_file(struct undo *undo, struct undo_file *file, enum undo_reason reason)
{
	if (file->exempt)
		return;
	tracked_note_spared(undo, file, reason);
	tracked_drop(undo, file);
}

void
undo_spare(struct undo *undo, const struct stat *st, enum undo_reason reason)
{
	struct undo_file *file = tracked_find(undo, st);

	if (file != NULL)
		spare_file(undo, file, reason);
}

static void
spare_for_other_sync(struct undo *undo, struct undo_file *file)
{
	spare_file(undo, file, UNDO_OTHER_SYNC);
}

void
undo_spare_all(struct undo *undo)
{
	tracked_visit(undo, spare_for_other_sync);
}

void
undo_note_missed_call(struct undo *undo, int errnum)
{
	undo->report.missed_errnum = errnum;
	undo->report.missed++;
	undo_mark_all_synced(undo);
}

/* --- resizes ------------------------------------------------------------- */

void
undo_keep_resize(struct undo *undo, const char *link, const struct stat *st)
{
	spared_add(&undo->spared_files, st->st_dev, st->st_ino, link,
	    UNDO_RESIZED);
	undo_spare(undo, st, UNDO_RESIZED);
}

bool
undo_snapshots_fit_size(const struct undo *undo, const struct stat *st,
    int64_t length)
{
	const struct undo_file *file = tracked_find(undo, st);

	return file != NULL && length >= file->latest.size;
}

bool
undo_has_writes_below(const struct undo *undo, const struct stat *st,
    int64_t length)
{
	const struct undo_file *file = tracked_find(undo, st);

	if (file == NULL || file->exempt)
		return false;
	if (st->st_size > file->latest.size && length > file->latest.size)
		return true;
	return snapshot_has_block_below(&file->latest, (uint64_t)length);
}

/* --- for the undoing of names -------------------------------------------- */

const char *
undo_relative_path(const struct undo *undo, const char *link,
    char path[PATH_MAX])
{
	int inside = tracked_readlink(undo, link, path);

	if (inside == 1)
		return path + strlen(undo->directory) + 1;
	if (inside == 0 && strcmp(path, undo->directory) == 0)
		return "";
	return NULL;
}

bool
undo_is_unsynced(const struct undo *undo, dev_t device, ino_t inode)
{
	const struct undo_file *file = tracked_find_inode(undo, device, inode);

	return file != NULL && !file->exempt;
}

bool
undo_mark_rename(struct undo *undo, dev_t device, ino_t inode)
{
	struct undo_file *file = tracked_find_inode(undo, device, inode);
	struct earlier *earlier;
	struct stat st;

	if (file == NULL)
		return spared_has(&undo->spared_files, device, inode);
	if (file->exempt)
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
undo_spare_to_rename(struct undo *undo, dev_t device, ino_t inode)
{
	struct undo_file *file = tracked_find_inode(undo, device, inode);

	if (file != NULL && !TAILQ_EMPTY(&file->earlier)) {
		tracked_note_spared(undo, file, UNDO_RENAMED);
		tracked_drop_oldest_snapshot(file);
	}
	/* A resize or a flush may have spared the data before the rename. */
	if (spared_add_reason(&undo->spared_files, device, inode, UNDO_RENAMED))
		undo->spared_marks++;
}

uint64_t
undo_count_spared_renames(const struct undo *undo)
{
	return undo->spared_marks;
}

void
undo_set_keep_predicate(struct undo *undo, undo_file_predicate *may_return,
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

static void
move_spared_entry(struct spared_files *spared_files, dev_t device, ino_t inode,
    int original, int copy)
{
	char link[TRACKED_LINK_LEN];
	enum undo_reason reason;
	struct stat st;

	tracked_format_fd_path(original, link);
	if (!spared_take(spared_files, device, inode, link, &reason) ||
	    fstat(copy, &st) == -1)
		return;
	tracked_format_fd_path(copy, link);
	spared_remove(spared_files, st.st_dev, st.st_ino);
	spared_add(spared_files, st.st_dev, st.st_ino, link, reason);
}

void
undo_move_to_copy(struct undo *undo, dev_t device, ino_t inode, int original,
    int copy)
{
	struct undo_file *file = tracked_find_inode(undo, device, inode);
	char link[TRACKED_LINK_LEN];
	struct stat st;

	move_spared_entry(&undo->spared_files, device, inode, original, copy);
	if (file == NULL)
		return;
	tracked_format_fd_path(copy, link);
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
