/*
 * crash_cleanup: finish the changes to the log that a crash has interrupted.
 * libraft 0.22.1 changes its log in several steps, and refuses to load a
 * half-changed one.  There are three cases.
 *
 * The first start writes the term before the first entry.  While the cluster
 * file says "new", the node has neither voted nor acknowledged anything, so it
 * starts from nothing again.
 *
 * A leader's snapshot is written before the old log is deleted.  A node's own
 * snapshot always lies within its closed segments.  So if these end before the
 * snapshot, it came from a leader and replaces them.  They must be deleted, or
 * libraft would number the open segments as if they followed the closed ones.
 *
 * A truncation writes a shorter copy of one segment, then deletes the original
 * and all later ones.  A crash leaves both copies, or a gap at the index that
 * end_file_record_truncation() has recorded.  The entries after that index
 * conflict with a leader's log, so they were never committed.  No new entries
 * are among them, because libraft appends only once the old segments are gone.
 *
 * Any other gap is damage, which libraft refuses.
 */

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"
#include "lib/service/log.h"

#define SEGMENT_NAME	48

struct segment {
	uint64_t first, end;
	char name[SEGMENT_NAME];
};

struct files {
	struct segment *segments;	/* The closed segments, sorted. */
	size_t cnt;
	uint64_t term, index;	/* These identify the newest snapshot. */
	uint64_t older;		/* The previous snapshot's index, or 0. */
};

static char needed_snapshot[NAME_MAX + 1];

static int
compare_segments(const void *a, const void *b)
{
	const struct segment *x = a, *y = b;

	if (x->first != y->first)
		return x->first < y->first ? -1 : 1;
	return x->end < y->end ? -1 : x->end > y->end;
}

static void
add_segment(struct files *files, const struct segment *s)
{
	struct segment *more = reallocarray(files->segments, files->cnt + 1,
	    sizeof(*more));

	if (more == NULL)
		err(EX_OSERR, NULL);
	files->segments = more;
	files->segments[files->cnt++] = *s;
}

/* Parse exactly cnt numbers separated by hyphens, or return false. */
static bool
parse_hyphenated_numbers(const char *text, uint64_t numbers[], int cnt)
{
	char *end;
	int i;

	for (i = 0; i < cnt; i++, text = end + 1) {
		if (*text < '0' || *text > '9')
			return false;
		numbers[i] = strtoull(text, &end, 10);
		if (*end != (i + 1 < cnt ? '-' : '\0'))
			return false;
	}
	return true;
}

/*
 * A closed segment is named FIRST-END, and a snapshot snapshot-TERM-INDEX-TIME.
 */
static void
classify_file(const char *name, struct files *files)
{
	struct segment s = { 0 };
	uint64_t numbers[3];

	if (parse_hyphenated_numbers(name, numbers, 2) &&
	    strlcpy(s.name, name, sizeof(s.name)) < sizeof(s.name)) {
		s.first = numbers[0];
		s.end = numbers[1];
		add_segment(files, &s);
	}
	if (strncmp(name, "snapshot-", 9) != 0 ||
	    !parse_hyphenated_numbers(name + 9, numbers, 3))
		return;
	if (numbers[0] > files->term ||
	    (numbers[0] == files->term && numbers[1] > files->index)) {
		files->older = files->index;
		files->term = numbers[0];
		files->index = numbers[1];
		(void)strlcpy(needed_snapshot, name, sizeof(needed_snapshot));
	} else if (numbers[1] > files->older) {
		files->older = numbers[1];
	}
}

static void
scan_log_dir(const struct disk *disk, struct files *files)
{
	const struct dirent *file;
	DIR *dir = opendir(disk->log_dir);

	if (dir == NULL)
		err(exit_status(errno), "%s", disk->log_dir);
	while (errno = 0, (file = readdir(dir)) != NULL)
		classify_file(file->d_name, files);
	if (errno != 0)
		err(exit_status(errno), "%s", disk->log_dir);
	(void)closedir(dir);
	if (files->cnt > 0)
		qsort(files->segments, files->cnt, sizeof(files->segments[0]),
		    compare_segments);
}

static void
delete_file(const struct disk *disk, const char *name, const char *why)
{
	if (fsdur_unlink(disk->log_fd, name) == -1) {
		if (errno == ENOENT)
			return;
		err(exit_status(errno), "%s/%s", disk->log_dir, name);
	}
	log_info("cleared file=%s why=%s", name, why);
}

/* Delete backwards, so that the truncation is found again after a crash. */
static void
delete_segments_after(const struct disk *disk, const struct files *files,
    uint64_t last, const char *why)
{
	size_t i;

	for (i = files->cnt; i-- > 0;)
		if (files->segments[i].end > last)
			delete_file(disk, files->segments[i].name, why);
}

/*
 * Return the last index to keep, or UINT64_MAX if no truncation was under way.
 */
static uint64_t
find_interrupted_truncation(const struct files *files, uint64_t noted_end)
{
	const struct segment *s = files->segments;
	uint64_t end = files->index;
	size_t i;

	for (i = 0; i < files->cnt; i++) {
		if (i + 1 < files->cnt && s[i].first == s[i + 1].first)
			return s[i].end;
		if (end != 0 && s[i].first > end + 1)
			return end == noted_end ? end : UINT64_MAX;
		if (s[i].end > end)
			end = s[i].end;
	}
	return UINT64_MAX;
}

void
cleanup_after_crash(const struct disk *disk)
{
	struct files files = { 0 };

	scan_log_dir(disk, &files);
	if (disk->cluster.state == CLUSTER_NEW) {
		delete_segments_after(disk, &files, 0, "first_start");
		delete_file(disk, "metadata1", "first_start");
		delete_file(disk, "metadata2", "first_start");
	} else if (files.cnt > 0 &&
	    files.segments[files.cnt - 1].end < files.index) {
		delete_segments_after(disk, &files, 0, "in_snapshot");
	} else {
		delete_segments_after(disk, &files,
		    find_interrupted_truncation(&files,
		    consensus_get_saved_log_end(disk->consensus)),
		    "taken_back");
	}
	/*
	 * The newest snapshot is not needed if the previous one and the log
	 * cover it.
	 */
	if (files.older == files.index || (files.cnt > 0 &&
	    files.segments[0].first <= files.older + 1 &&
	    files.segments[files.cnt - 1].end >= files.index))
		needed_snapshot[0] = '\0';
	free(files.segments);
}

const char *
cleanup_get_needed_snapshot(void)
{
	return needed_snapshot[0] == '\0' ? NULL : needed_snapshot;
}
