/* tracked_files: the hash table of the files that have unsynced writes. */

#include "tracked_files.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* At least this many files are added between two sweeps for deleted ones. */
#define SWEEP_MIN	16U

struct undo_file *
tracked_find_inode(const struct undo *undo, dev_t device, ino_t inode)
{
	struct undo_file *file;

	file = LIST_FIRST(&undo->buckets[inode % TRACKED_BUCKETS]);
	for (; file != NULL; file = LIST_NEXT(file, entry))
		if (file->inode == inode && file->device == device)
			return file;
	return NULL;
}

struct undo_file *
tracked_find(const struct undo *undo, const struct stat *st)
{
	return tracked_find_inode(undo, st->st_dev, st->st_ino);
}

void
tracked_visit(struct undo *undo, file_visitor *visit)
{
	struct undo_file *file, *next;

	for (size_t i = 0; i < TRACKED_BUCKETS; i++) {
		next = LIST_FIRST(&undo->buckets[i]);
		while (next != NULL) {
			file = next;
			next = LIST_NEXT(file, entry);
			visit(undo, file);
		}
	}
}

void
tracked_note_spared(struct undo *undo, const struct undo_file *file,
    enum undo_reason reason)
{
	char link[TRACKED_LINK_LEN];

	tracked_format_fd_path(file->fd, link);
	spared_add(&undo->spared_files, file->device, file->inode, link,
	    reason);
}

void
tracked_drop_oldest_snapshot(struct undo_file *file)
{
	struct earlier *oldest = TAILQ_FIRST(&file->earlier);

	assert(oldest != NULL);
	TAILQ_REMOVE(&file->earlier, oldest, entry);
	snapshot_drop_blocks(&oldest->snapshot);
	free(oldest);
}

void
tracked_drop_snapshots(struct undo_file *file)
{
	while (!TAILQ_EMPTY(&file->earlier))
		tracked_drop_oldest_snapshot(file);
	snapshot_drop_blocks(&file->latest);
}

void
tracked_drop(struct undo *undo, struct undo_file *file)
{
	assert(undo->files_cnt > 0);
	tracked_drop_snapshots(file);
	LIST_REMOVE(file, entry);
	undo->files_cnt--;
	close(file->fd);
	free(file);
}

/* Our descriptor would keep the space of a deleted file in use. */
void
tracked_drop_if_deleted(struct undo *undo, struct undo_file *file)
{
	struct stat st;

	if (fstat(file->fd, &st) == -1 || st.st_nlink > 0)
		return;
	/* A file from O_TMPFILE may still be linked into the disk. */
	if (file->was_nameless)
		tracked_note_spared(undo, file, UNDO_IMPORTED);
	tracked_drop(undo, file);
}

static void
drop_if_deleted_for_good(struct undo *undo, struct undo_file *file)
{
	const struct stat st = { .st_dev = file->device,
	    .st_ino = file->inode };

	if (undo->may_return == NULL ||
	    !undo->may_return(undo->may_return_arg, &st))
		tracked_drop_if_deleted(undo, file);
}

bool
undo_covers_path(const struct undo *undo, const char *path)
{
	size_t prefix_len = strlen(undo->directory);

	return strncmp(path, undo->directory, prefix_len) == 0 &&
	    path[prefix_len] == '/';
}

int
tracked_readlink(const struct undo *undo, const char *link, char path[PATH_MAX])
{
	ssize_t len = readlink(link, path, PATH_MAX - 1);

	if (len == -1)
		return -1;
	path[len] = '\0';
	return undo_covers_path(undo, path);
}

struct undo_file *
tracked_add(struct undo *undo, const char *link, const struct stat *st)
{
	struct undo_file *file;

	if (undo->files_cnt >= undo->sweep_at) {
		tracked_visit(undo, drop_if_deleted_for_good);
		undo->sweep_at = 2 * undo->files_cnt + SWEEP_MIN;
	}
	if (undo->files_cnt >= undo->files_max) {
		undo->sweep_at = 0;
		errno = EMFILE;
		return NULL;
	}
	file = calloc(1, sizeof(*file));
	if (file == NULL)
		return NULL;
	/* O_NONBLOCK keeps the writer's own lease from holding us up. */
	file->fd = open(link, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	if (file->fd == -1) {
		free(file);
		return NULL;
	}
	file->device = st->st_dev;
	file->inode = st->st_ino;
	file->was_nameless = st->st_nlink == 0;
	file->latest.size = st->st_size;
	file->latest.disk_blocks_cnt = &undo->blocks_cnt;
	TAILQ_INIT(&file->earlier);
	LIST_INSERT_HEAD(&undo->buckets[st->st_ino % TRACKED_BUCKETS], file,
	    entry);
	undo->files_cnt++;
	return file;
}

void
tracked_format_fd_path(int fd, char link[TRACKED_LINK_LEN])
{
	(void)snprintf(link, TRACKED_LINK_LEN, "/proc/self/fd/%d", fd);
}
