/* rollback: undo the unsynced writes at a power cut, and list the files. */

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <string.h>
#include <unistd.h>

#include "tracked_files.h"
#include "lib/base/utf8.h"

void
undo_abbreviate_path(char *text, const char *path, size_t text_len)
{
	const char *mark = strlen(path) < text_len ? "" : "...";
	size_t len = strlen(path);

	while (len > 0 && strlen(mark) + len >= text_len) {
		size_t character_len = utf8_char_len(path, len);

		if (character_len == 0)
			character_len = 1;
		path += character_len;
		len -= character_len;
	}
	(void)strlcpy(text, mark, text_len);
	(void)strlcat(text, path, text_len);
}

static const char *
strip_disk_dir(const struct undo *undo, const char *path)
{
	if (!undo_covers_path(undo, path))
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
		undo_abbreviate_path(changed->names[changed->files],
		    strip_disk_dir(undo, path), UNDO_NAME_LEN);
	changed->files++;
	undo->report.files++;
}

static void
report_spared(struct undo *undo, enum undo_reason reason, const char *path,
    off_t size)
{
	struct undo_spared *spared = &undo->report.spared[reason];

	if (spared->files == 0 || size > spared->size) {
		undo_abbreviate_path(spared->name, strip_disk_dir(undo, path),
		    sizeof(spared->name));
		spared->size = size;
	}
	spared->files++;
}

/*
 * Undo the writes to a file.  Return 0, or the errno of the step that failed.
 */
static int
restore_file(struct undo *undo, struct undo_file *file, const char *path,
    off_t size)
{
	struct earlier *earlier;
	char link[TRACKED_LINK_LEN];
	uint64_t bytes = 0;
	int fd, errnum = 0;

	assert(!file->exempt);
	tracked_format_fd_path(file->fd, link);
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

/*
 * Report a file whose unsynced change survives.  An empty file has no data to
 * lose, but a real cut can undo the resize that emptied it.  An exempt file is
 * reported by restore_at_last_hard_link().
 */
static void
report_if_spared(struct undo *undo, const char *path, const struct stat *st)
{
	const struct undo_file *file = tracked_find(undo, st);
	enum undo_reason reason;

	if (!spared_take(&undo->spared_files, st->st_dev, st->st_ino, path,
	    &reason))
		return;
	if (st->st_size == 0 && reason != UNDO_RESIZED)
		return;
	if (file == NULL || !file->exempt)
		report_spared(undo, reason, path, st->st_size);
}

/*
 * Count one hard link of a file, and restore the file once all its links have
 * been found on the disk.  Return 0, or an errno.
 */
static int
restore_at_last_hard_link(struct undo *undo, const char *path,
    const struct stat *st)
{
	struct undo_file *file = tracked_find(undo, st);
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
	tracked_drop(undo, file);
	return errnum;
}

static int
compare_names(const FTSENT **a, const FTSENT **b)
{
	return strcmp((*a)->fts_name, (*b)->fts_name);
}

/*
 * Walk the directory, and restore each tracked file.  Its descriptor cannot
 * show where a file is, since link(2) and unlink(2) may have replaced the name
 * by which it was opened.  Return 0, or the first errno.
 */
static int
restore_directory(struct undo *undo)
{
	char *const roots[] = { undo->directory, NULL };
	FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, compare_names);
	int first_errnum = 0;

	if (walk == NULL)
		return errno;
	while (undo->files_cnt > 0 || undo->spared_files.cnt > 0) {
		const FTSENT *entry = fts_read(walk);
		int errnum;

		if (entry == NULL)
			break;
		if (entry->fts_info != FTS_F)
			continue;
		report_if_spared(undo, entry->fts_path, entry->fts_statp);
		errnum = restore_at_last_hard_link(undo, entry->fts_path,
		    entry->fts_statp);
		if (first_errnum == 0)
			first_errnum = errnum;
	}
	(void)fts_close(walk);
	return first_errnum;
}

static void
spare_outside_file(struct undo *undo, struct undo_file *file)
{
	char link[TRACKED_LINK_LEN], path[PATH_MAX] = "?";
	struct stat st = { 0 };

	tracked_format_fd_path(file->fd, link);
	(void)tracked_readlink(undo, link, path);
	(void)fstat(file->fd, &st);
	report_spared(undo, UNDO_OUTSIDE, path, st.st_size);
	tracked_drop(undo, file);
}

int
undo_apply(struct undo *undo, struct undo_report *report)
{
	int first_errnum;

	tracked_visit(undo, tracked_drop_if_deleted);
	first_errnum = restore_directory(undo);
	tracked_visit(undo, spare_outside_file);
	assert(undo->files_cnt == 0 && undo->blocks_cnt == 0);
	undo->cuts++;
	undo->report.may_have_spared_more = undo->spared_files.is_incomplete;
	spared_clear(&undo->spared_files);
	*report = undo->report;
	undo->report = (struct undo_report){ 0 };
	errno = first_errnum;
	return first_errnum == 0 ? 0 : -1;
}

uint64_t
undo_count_power_cuts(const struct undo *undo)
{
	return undo->cuts;
}
