/* undo: see undo.h. */

#include "undo.h"

#include <sys/queue.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/utf8.h"
#include "snapshot.h"

#define BUCKETS		1024U
#define LINK_LEN	32
#define SWEEP_MIN	16U	/* New files between two sweeps, at least. */

/* The state of a file before a mark. */
struct earlier {
	TAILQ_ENTRY(earlier) entry;
	struct snapshot snapshot;
};

struct undo_file {
	LIST_ENTRY(undo_file) entry;
	dev_t device;
	ino_t inode;
	int fd;			/* Read-only, so the file can be executed. */
	bool exempt;
	enum undo_reason reason;	/* This is valid if it is exempt. */
	nlink_t names_inside;		/* The power cut counts them. */
	struct snapshot latest;		/* At its last sync or mark. */
	TAILQ_HEAD(earliers, earlier) earlier;	/* The oldest is first. */
};

struct undo {
	char *directory;
	LIST_HEAD(bucket, undo_file) buckets[BUCKETS];
	size_t files_cnt;
	size_t files_max;	/* Half of the limit of open descriptors. */
	size_t sweep_at;	/* Deleted files are closed at this count. */
	size_t blocks_cnt;
	undo_question *may_return;	/* It may be NULL. */
	const void *may_return_arg;
	bool was_written;
	uint64_t syncs;
	struct undo_report report;
};

typedef void file_visitor(struct undo *undo, struct undo_file *file);

/* --- the table of files -------------------------------------------------- */

static struct undo_file *
find_inode(const struct undo *undo, dev_t device, ino_t inode)
{
	struct undo_file *file = LIST_FIRST(&undo->buckets[inode % BUCKETS]);

	for (; file != NULL; file = LIST_NEXT(file, entry))
		if (file->inode == inode && file->device == device)
			return file;
	return NULL;
}

static struct undo_file *
find_file(const struct undo *undo, const struct stat *st)
{
	return find_inode(undo, st->st_dev, st->st_ino);
}

/* The visitor may drop the file that it is given. */
static void
visit_files(struct undo *undo, file_visitor *visit)
{
	struct undo_file *file, *next;

	for (size_t i = 0; i < BUCKETS; i++) {
		next = LIST_FIRST(&undo->buckets[i]);
		while (next != NULL) {
			file = next;
			next = LIST_NEXT(file, entry);
			visit(undo, file);
		}
	}
}

static void
drop_oldest_snapshot(struct undo_file *file)
{
	struct earlier *oldest = TAILQ_FIRST(&file->earlier);

	TAILQ_REMOVE(&file->earlier, oldest, entry);
	snapshot_drop_blocks(&oldest->snapshot);
	free(oldest);
}

static void
drop_copies(struct undo_file *file)
{
	while (!TAILQ_EMPTY(&file->earlier))
		drop_oldest_snapshot(file);
	snapshot_drop_blocks(&file->latest);
}

static void
drop_file(struct undo *undo, struct undo_file *file)
{
	drop_copies(file);
	LIST_REMOVE(file, entry);
	undo->files_cnt--;
	close(file->fd);
	free(file);
}

static void
note_sync(struct undo *undo, struct undo_file *file)
{
	undo->syncs++;
	if (!file->exempt)
		drop_file(undo, file);
}

/* Our descriptor would keep the space of a deleted file in use. */
static void
drop_if_deleted(struct undo *undo, struct undo_file *file)
{
	struct stat st;

	if (fstat(file->fd, &st) == 0 && st.st_nlink == 0)
		drop_file(undo, file);
}

static void
drop_if_gone(struct undo *undo, struct undo_file *file)
{
	const struct stat st = { .st_dev = file->device,
	    .st_ino = file->inode };

	if (undo->may_return == NULL ||
	    !undo->may_return(undo->may_return_arg, &st))
		drop_if_deleted(undo, file);
}

static bool
is_inside(const struct undo *undo, const char *path)
{
	size_t prefix_len = strlen(undo->directory);

	return strncmp(path, undo->directory, prefix_len) == 0 &&
	    path[prefix_len] == '/';
}

/* Read a link into path: 1 if it leads below the directory, else 0 or -1. */
static int
resolve_link(const struct undo *undo, const char *link, char path[PATH_MAX])
{
	ssize_t len = readlink(link, path, PATH_MAX - 1);

	if (len == -1)
		return -1;
	path[len] = '\0';
	return is_inside(undo, path);
}

static struct undo_file *
add_file(struct undo *undo, const char *link, const struct stat *st)
{
	struct undo_file *file;

	if (undo->files_cnt >= undo->sweep_at) {
		visit_files(undo, drop_if_gone);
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
	file->latest.size = st->st_size;
	file->latest.disk_blocks_cnt = &undo->blocks_cnt;
	TAILQ_INIT(&file->earlier);
	LIST_INSERT_HEAD(&undo->buckets[st->st_ino % BUCKETS], file, entry);
	undo->files_cnt++;
	return file;
}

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
	visit_files(undo, drop_file);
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
	file = find_file(undo, st);
	if (file == NULL) {
		inside = resolve_link(undo, link, path);
		if (inside != 1)
			return inside;
		file = add_file(undo, link, st);
		if (file == NULL)
			return -1;
	}
	/* A truncation by path or by O_TRUNC shows only now, and survives. */
	if (st->st_size < file->latest.size) {
		drop_copies(file);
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
	drop_copies(file);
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

int
undo_sync(struct undo *undo, const char *link)
{
	struct undo_file *file;
	struct stat st;

	if (stat(link, &st) == -1)
		return -1;
	file = find_file(undo, &st);
	if (file != NULL)
		note_sync(undo, file);
	return 0;
}

void
undo_sync_all(struct undo *undo)
{
	visit_files(undo, note_sync);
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
	int inside = resolve_link(undo, link, path);

	if (inside == 1)
		return path + strlen(undo->directory) + 1;
	if (inside == 0 && strcmp(path, undo->directory) == 0)
		return "";
	return NULL;
}

bool
undo_mark(struct undo *undo, dev_t device, ino_t inode)
{
	struct undo_file *file = find_inode(undo, device, inode);
	struct earlier *earlier;
	struct stat st;

	if (file == NULL || file->exempt)
		return false;
	earlier = malloc(sizeof(*earlier));
	if (earlier == NULL || fstat(file->fd, &st) == -1) {
		free(earlier);
		drop_file(undo, file);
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
	struct undo_file *file = find_inode(undo, device, inode);

	if (file != NULL && !TAILQ_EMPTY(&file->earlier))
		drop_oldest_snapshot(file);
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
	struct undo_file *file = find_inode(undo, device, inode);

	if (file != NULL)
		drop_if_deleted(undo, file);
}

void
undo_move(struct undo *undo, dev_t device, ino_t inode, int copy)
{
	struct undo_file *file = find_inode(undo, device, inode);
	char link[LINK_LEN];
	struct stat st;

	if (file == NULL)
		return;
	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", copy);
	close(file->fd);
	file->fd = open(link, O_RDONLY | O_CLOEXEC);
	if (file->fd == -1 || fstat(file->fd, &st) == -1) {
		undo->report.missed_errnum = errno;
		undo->report.missed++;
		drop_file(undo, file);
		return;
	}
	file->device = st.st_dev;
	file->inode = st.st_ino;
	LIST_REMOVE(file, entry);
	LIST_INSERT_HEAD(&undo->buckets[st.st_ino % BUCKETS], file, entry);
}

/* --- the power cut ------------------------------------------------------- */

void
undo_abbreviate(char *text, const char *path, size_t text_len)
{
	const char *mark = strlen(path) < text_len ? "" : "...";
	size_t len = strlen(path);

	while (len > 0 && strlen(mark) + len >= text_len) {
		size_t character_len = utf8_next(path, len);

		if (character_len == 0)
			character_len = 1;
		path += character_len;
		len -= character_len;
	}
	(void)strlcpy(text, mark, text_len);
	(void)strlcat(text, path, text_len);
}

static const char *
shorten_path(const struct undo *undo, const char *path)
{
	if (!is_inside(undo, path))
		return path;
	return path + strlen(undo->directory) + 1;
}

static void
report_changed(struct undo *undo, const struct undo_file *file,
    const char *path)
{
	const struct earlier *oldest = TAILQ_FIRST(&file->earlier);
	struct undo_changed *changed = &undo->report.rolled_back;

	if ((oldest != NULL ? oldest->snapshot.size : file->latest.size) == 0)
		changed = &undo->report.emptied;
	if (changed->files < UNDO_NAMES_MAX)
		undo_abbreviate(changed->names[changed->files],
		    shorten_path(undo, path), UNDO_NAME_LEN);
	changed->files++;
	undo->report.files++;
}

static void
report_spared(struct undo *undo, enum undo_reason reason, const char *path,
    off_t size)
{
	struct undo_spared *spared = &undo->report.spared[reason];

	if (spared->files == 0 || size > spared->size) {
		undo_abbreviate(spared->name, shorten_path(undo, path),
		    sizeof(spared->name));
		spared->size = size;
	}
	spared->files++;
}

/* Return 0, or the errno of the step that failed. */
static int
restore_file(struct undo *undo, struct undo_file *file, const char *path,
    off_t size)
{
	struct earlier *earlier;
	char link[LINK_LEN];
	uint64_t bytes = 0;
	int fd, errnum = 0;

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", file->fd);
	if (size < file->latest.size)
		return 0;
	fd = open(link, O_RDWR | O_CLOEXEC);
	if (fd == -1)
		return errno;
	if (snapshot_restore(&file->latest, fd, &bytes) == -1)
		errnum = errno;
	earlier = TAILQ_LAST(&file->earlier, earliers);
	for (; earlier != NULL; earlier = TAILQ_PREV(earlier, earliers, entry))
		if (snapshot_restore(&earlier->snapshot, fd, &bytes) == -1)
			errnum = errno;
	close(fd);
	undo->report.bytes += bytes;
	if (bytes > 0)
		report_changed(undo, file, path);
	return errnum;
}

/* Deal with a file once all its names have been found: 0, or an errno. */
static int
visit_name(struct undo *undo, const char *path, const struct stat *st)
{
	struct undo_file *file = find_file(undo, st);
	int errnum = 0;

	if (file == NULL)
		return 0;
	file->names_inside++;
	if (file->names_inside < st->st_nlink)
		return 0;
	if (file->exempt)
		report_spared(undo, file->reason, path, st->st_size);
	else
		errnum = restore_file(undo, file, path, st->st_size);
	drop_file(undo, file);
	return errnum;
}

static int
compare_names(const FTSENT **a, const FTSENT **b)
{
	return strcmp((*a)->fts_name, (*b)->fts_name);
}

/*
 * A descriptor knows only the name by which it was opened, and that is gone
 * after link(2) and unlink(2).  So search the directory.  0, or an errno.
 */
static int
restore_directory(struct undo *undo)
{
	char *const roots[] = { undo->directory, NULL };
	FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, compare_names);
	const FTSENT *entry;
	int first_errnum = 0;

	if (walk == NULL)
		return errno;
	while (undo->files_cnt > 0 && (entry = fts_read(walk)) != NULL) {
		int errnum;

		if (entry->fts_info != FTS_F)
			continue;
		errnum = visit_name(undo, entry->fts_path, entry->fts_statp);
		if (first_errnum == 0)
			first_errnum = errnum;
	}
	(void)fts_close(walk);
	return first_errnum;
}

static void
spare_outsider(struct undo *undo, struct undo_file *file)
{
	char link[LINK_LEN], path[PATH_MAX] = "?";
	struct stat st = { 0 };

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", file->fd);
	(void)resolve_link(undo, link, path);
	(void)fstat(file->fd, &st);
	report_spared(undo, UNDO_OUTSIDE, path, st.st_size);
	drop_file(undo, file);
}

int
undo_apply(struct undo *undo, struct undo_report *report)
{
	int first_errnum;

	visit_files(undo, drop_if_deleted);
	first_errnum = restore_directory(undo);
	visit_files(undo, spare_outsider);
	*report = undo->report;
	undo->report = (struct undo_report){ 0 };
	errno = first_errnum;
	return first_errnum == 0 ? 0 : -1;
}
