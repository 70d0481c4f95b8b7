/*
 * crash_cleanup: what a crash leaves in the log's directory.  libraft 0.22.1
 * changes its log in several steps, and does not load a log that it left
 * half-way: healthy nodes would never start again.  So the last steps are done
 * here, before it looks.  All that is deleted is of no use to anybody:
 *
 * First start: the log's first entry is written after the term.  As long as the
 * cluster file says `new`, this node has neither voted nor stored anything for
 * others, so the first start begins again from nothing.  Snapshot from a
 * leader: it is written first, the old log is deleted later.  A snapshot is
 * written only after all segments in use were closed.  One that this node took
 * itself therefore lies within the closed segments.  If these end before the
 * snapshot, it was sent, and it has all that they have.  They must go: the
 * entries of open segments follow the snapshot, and libraft would number them
 * as if they followed the closed ones.  Entries taken back: the segment in
 * which the cut lies is written again, shorter; then the long one and all later
 * ones are deleted.  A crash leaves both, or a gap where the cut is;
 * end_file_record_truncation() has noted the cut before.  What lies behind the
 * cut contradicts a leader's log, so it was never committed.  Nothing new lies
 * there: libraft writes on only after the old segments are gone from the disk.
 *
 * A gap anywhere else is damage, and left for libraft to refuse.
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
	struct segment *segments;	/* the closed ones, in order */
	size_t cnt;
	uint64_t term, index;	/* of the newest snapshot */
	uint64_t older;		/* the index of the one before; 0: none */
};

static char needed[NAME_MAX + 1];	/* for clear_needed_snapshot() */

static int
by_first(const void *a, const void *b)
{
	const struct segment *x = a, *y = b;

	if (x->first != y->first)
		return x->first < y->first ? -1 : 1;
	return x->end < y->end ? -1 : x->end > y->end;
}

static void
add_segment(struct files *f, const struct segment *s)
{
	struct segment *more = reallocarray(f->segments, f->cnt + 1,
	    sizeof(*more));

	if (more == NULL)
		err(EX_OSERR, NULL);
	f->segments = more;
	f->segments[f->cnt++] = *s;
}

/* Is this cnt numbers with a hyphen between them, and nothing else? */
static bool
numbers(const char *text, uint64_t v[], int cnt)
{
	char *end;
	int i;

	for (i = 0; i < cnt; i++, text = end + 1) {
		if (*text < '0' || *text > '9')
			return false;
		v[i] = strtoull(text, &end, 10);
		if (*end != (i + 1 < cnt ? '-' : '\0'))
			return false;
	}
	return true;
}

/*
 * FIRST-END is a closed segment, snapshot-TERM-INDEX-TIME has a .meta beside.
 */
static void
look_at(const char *name, struct files *f)
{
	struct segment s = { 0 };
	uint64_t v[3];

	if (numbers(name, v, 2) &&
	    strlcpy(s.name, name, sizeof(s.name)) < sizeof(s.name)) {
		s.first = v[0];
		s.end = v[1];
		add_segment(f, &s);
	}
	if (strncmp(name, "snapshot-", 9) != 0 || !numbers(name + 9, v, 3))
		return;
	if (v[0] > f->term || (v[0] == f->term && v[1] > f->index)) {
		f->older = f->index;
		f->term = v[0];
		f->index = v[1];
		(void)strlcpy(needed, name, sizeof(needed));
	} else if (v[1] > f->older) {
		f->older = v[1];
	}
}

static void
look(const struct disk *d, struct files *f)
{
	const struct dirent *e;
	DIR *dir = opendir(d->log_dir);

	if (dir == NULL)
		err(exit_status(errno), "%s", d->log_dir);
	while (errno = 0, (e = readdir(dir)) != NULL)
		look_at(e->d_name, f);
	if (errno != 0)
		err(exit_status(errno), "%s", d->log_dir);
	(void)closedir(dir);
	if (f->cnt > 0)
		qsort(f->segments, f->cnt, sizeof(f->segments[0]), by_first);
}

static void
delete(const struct disk *d, const char *name, const char *why)
{
	if (fsdur_unlink(d->log_fd, name) == -1) {
		if (errno == ENOENT)
			return;
		err(exit_status(errno), "%s/%s", d->log_dir, name);
	}
	log_info("cleared file=%s why=%s", name, why);
}

/* The last ones first: should we crash, the rest still tells of the cut. */
static void
delete_after(const struct disk *d, const struct files *f,
    uint64_t last, const char *why)
{
	size_t i;

	for (i = f->cnt; i-- > 0;)
		if (f->segments[i].end > last)
			delete(d, f->segments[i].name, why);
}

/*
 * Where entries were being taken back: the last one that stays; or UINT64_MAX.
 */
static uint64_t
find_cut(const struct files *f, uint64_t noted_end)
{
	const struct segment *s = f->segments;
	uint64_t end = f->index;
	size_t i;

	for (i = 0; i < f->cnt; i++) {
		if (i + 1 < f->cnt && s[i].first == s[i + 1].first)
			return s[i].end;
		if (end != 0 && s[i].first > end + 1)
			return end == noted_end ? end : UINT64_MAX;
		if (s[i].end > end)
			end = s[i].end;
	}
	return UINT64_MAX;
}

void
clear_leftovers(const struct disk *d)
{
	struct files f = { 0 };

	look(d, &f);
	if (d->cluster.state == CLUSTER_NEW) {
		delete_after(d, &f, 0, "first_start");
		delete(d, "metadata1", "first_start");
		delete(d, "metadata2", "first_start");
	} else if (f.cnt > 0 && f.segments[f.cnt - 1].end < f.index) {
		delete_after(d, &f, 0, "in_snapshot");
	} else {
		delete_after(d, &f, find_cut(&f,
		    consensus_get_noted_log_end(d->consensus)), "taken_back");
	}
	/* The snapshot before and the log after it can replace the newest. */
	if (f.older == f.index || (f.cnt > 0 &&
	    f.segments[0].first <= f.older + 1 &&
	    f.segments[f.cnt - 1].end >= f.index))
		needed[0] = '\0';
	free(f.segments);
}

const char *
clear_needed_snapshot(void)
{
	return needed[0] == '\0' ? NULL : needed;
}
