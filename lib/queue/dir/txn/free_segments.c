/*
 * free_segments: decide which segments of the log to unlink, and which to shrink.
 *
 * A message is wanted until every group has finished it and none has it as a
 * dead letter.  A segment is copied each time its wanted messages have halved,
 * so all its copies together hold no more messages than it had at first.
 *
 * No file is changed before a checkpoint has reached the disk.  That proves the
 * index to be undamaged, and saves the ids of the messages that will go.
 */

#include "free_segments.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/num.h"
#include "lib/os/durable_file.h"
#include "lib/queue/dir/index/dedup_ids.h"

/* --- listing ------------------------------------------------------------- */

static int
read_touched(struct txn *tx, void *touched)
{
	*(uint64_t *)touched = tx->root->touched_end;
	return 0;
}

/*
 * List the segments, up to the first that consumers have not touched.  The last
 * one gets no end, and neither does one that precedes a damaged header.
 */
static int
list_segments(struct disk *disk, uint64_t touched, struct segment **list,
    size_t *cnt)
{
	uint64_t last = wal_base(&disk->log), *bases = NULL;
	struct segment *s = NULL;
	struct wal_head h;
	struct stat st;
	size_t n = 0, all = 0;
	char name[17];
	int r = -1;

	if (wal_list(disk->files.log_fd, &bases, &all) == -1 ||
	    (s = calloc(all + 1, sizeof(*s))) == NULL)
		goto out;
	for (size_t i = 0; i < all && bases[i] <= last; i++) {
		wal_name(bases[i], name);
		if (wal_head_read(&disk->log, bases[i], &h) == -1 ||
		    fstatat(disk->files.log_fd, name, &st, 0) == -1) {
			if (errno == EBADMSG || errno == ENOENT)
				continue;
			goto out;
		}
		if (n > 0 && s[n - 1].base == bases[i - 1]) {
			s[n - 1].end = bases[i];
			s[n - 1].end_seq = h.seq;
			s[n - 1].newest_ns = h.created_ms *
			    (uint64_t)NUM_NS_PER_MS;
		}
		s[n].base = bases[i];
		s[n].seq = h.seq;
		s[n].size = st.st_size;
		s[n].compact = (h.flags & WAL_COMPACT) != 0;
		n++;
		if (h.seq >= touched)
			break;
	}
	r = 0;
out:
	free(bases);
	if (r == -1)
		free(s);
	*list = r == 0 ? s : NULL;
	*cnt = n;
	return r;
}

static bool
is_retained(const struct disk *disk, const struct segment *s)
{
	uint64_t ns = attr_cached(disk, ATTR_RETAIN_NS);
	uint64_t bytes = attr_cached(disk, ATTR_RETAIN_BYTES);

	if (ns != 0 && s->newest_ns + ns > (uint64_t)wall_now_ns())
		return true;
	return bytes != 0 && s->end + bytes > wal_tail(&disk->log);
}

/* --- judging ------------------------------------------------------------- */

static void
name_copied(struct ikey *k, const struct segment *s)
{
	ikey_init(k, T_COPIED);
	ikey_append_u64(k, s->base);
}

/* Set `wanted` and `copied`.  A new index has forgotten all copies. */
static int
count_wanted(struct txn *tx, void *segment)
{
	struct segment *s = segment;
	uint64_t up_to;
	struct ikey k;
	struct ival v;
	int got;

	s->wanted = 0;
	for (uint64_t at = s->seq; at < s->end_seq; at = up_to) {
		got = done_is_removable(tx, at, s->end_seq, &up_to);
		if (got == -1)
			return -1;
		if (got == 0)
			s->wanted += up_to - at;
	}
	name_copied(&k, s);
	got = index_get(tx->index, &k, &v);
	s->copied = got == 1 ? v.words[0] : s->end_seq - s->seq;
	return got;
}

static int
remember_copy(struct txn *tx, void *segment)
{
	const struct segment *s = segment;
	struct ival v = { .words_cnt = 1, .words = { s->wanted } };
	struct ikey k;

	name_copied(&k, s);
	return index_put(tx->index, &k, &v);
}

/* These two are false for a segment that was not counted. */
static bool
should_unlink(const struct segment *s)
{
	return s->wanted == 0 && s->copied > 0;
}

static bool
should_shrink(const struct segment *s, bool force)
{
	if (s->wanted == 0)
		return false;
	return force ? s->wanted < s->copied : s->wanted <= s->copied / 2;
}

/* Is there a segment to unlink or to shrink?  1, 0, -1. */
static int
judge_segments(struct engine *engine, struct segment *list, size_t cnt,
    bool force)
{
	bool found = false;

	for (size_t i = 0; i < cnt; i++) {
		struct segment *s = &list[i];

		if (s->end_seq <= s->seq || is_retained(engine->disk, s))
			continue;
		if (txn_run(engine, count_wanted, s) == -1)
			return -1;
		if (should_unlink(s) || should_shrink(s, force))
			found = true;
	}
	return found;
}

/* --- freeing ------------------------------------------------------------- */

/* 1: the index lacked ids before the position. */
static int
enter_ids(struct txn *tx, void *pos)
{
	if (!ids_may_lack_before(tx, *(uint64_t *)pos))
		return 0;
	return ids_enter_all(tx) == -1 ? -1 : 1;
}

/*
 * The index reads ids from the log, so it must have them before their segment
 * goes.  A full disk refuses a commit silently, so a second transaction checks.
 */
static int
save_ids(struct engine *engine, uint64_t end)
{
	int got = txn_run(engine, enter_ids, &end);

	if (got == 1 && (got = txn_run(engine, enter_ids, &end)) == 1)
		errno = ENOSPC;
	return got == 0 ? 0 : -1;
}

/*
 * A file may go on behind its end, with what a killed producer left.  Only the
 * next file hides that: cut it off before the next one goes.
 */
static int
cut_to_end(const struct disk *disk, const struct segment *s)
{
	off_t size = (off_t)(WAL_HEAD_SIZE + s->end - s->base);
	char name[17];
	int fd, r, saved;

	if (s->compact || s->end == 0 || s->size <= size)
		return 0;
	wal_name(s->base, name);
	if ((fd = openat(disk->files.log_fd, name,
	    O_RDWR | FSDUR_INSIDE)) == -1)
		return errno == ENOENT ? 0 : -1;
	r = fsdur_truncate(fd, size) == -1 ? -1 : fsdur_sync(fd);
	saved = errno;
	close(fd);
	errno = saved;
	return r;
}

/* A group may have been reset since the segment was judged, so count again. */
static int
unlink_if_unwanted(struct txn *tx, void *segment)
{
	struct segment *s = segment;
	struct ikey k;
	char name[17];

	if (count_wanted(tx, s) == -1)
		return -1;
	if (s->wanted > 0)
		return 0;
	wal_name(s->base, name);
	if (unlinkat(tx->disk->files.log_fd, name, 0) == -1 && errno != ENOENT)
		return -1;
	name_copied(&k, s);
	return index_del(tx->index, &k);
}

static int
unlink_segment(struct engine *engine, struct segment *list, size_t i,
    struct reclaim_result *harvest)
{
	struct segment *s = &list[i];

	if (save_ids(engine, s->end) == -1 ||
	    wal_commit_all(&engine->disk->journal) == -1)
		return -1;
	if (i > 0 && cut_to_end(engine->disk, &list[i - 1]) == -1)
		return -1;
	if (fsdur_fault_point("unlink") == -1 ||
	    txn_run(engine, unlink_if_unwanted, s) == -1)
		return -1;
	if (s->wanted > 0)
		return 0;
	harvest->kept_cnt--;
	if (s->size > (off_t)WAL_HEAD_SIZE)
		harvest->freed_bytes += (uint64_t)s->size - WAL_HEAD_SIZE;
	return 0;
}

static int
shrink_segment(struct engine *engine, struct segment *s, uint64_t *freed)
{
	int rc;

	if (save_ids(engine, s->end) == -1)
		return -1;
	rc = compact_segment(engine, s, freed);
	if (rc != 0)
		return rc;
	return txn_run(engine, remember_copy, s);
}

/*
 * Unlinking comes first, because on a full disk it makes room for the copies.
 * A segment stays as it is if its copy finds no room, or meets damage.
 */
static int
free_judged(struct engine *engine, struct segment *list, size_t cnt, bool force,
    struct reclaim_result *harvest)
{
	bool full = false;

	if (checkpoint_make(engine) == -1)
		return -1;
	for (size_t i = 0; i < cnt; i++)
		if (should_unlink(&list[i]) &&
		    unlink_segment(engine, list, i, harvest) == -1)
			return -1;
	for (size_t i = 0; i < cnt; i++) {
		struct segment *s = &list[i];

		if (!should_shrink(s, force) ||
		    shrink_segment(engine, s, &harvest->freed_bytes) != -1)
			continue;
		if (fs_refused_space(errno))
			full = true;
		else if (errno != EBADMSG)
			return -1;
	}
	if (full && harvest->freed_bytes == 0) {
		errno = ENOSPC;
		return -1;
	}
	return 0;
}

int
segments_free(struct engine *engine, bool force, struct reclaim_result *harvest)
{
	bool full = word_get(&engine->disk->page.ctl->no_space) != 0;
	struct segment *list;
	uint64_t touched;
	size_t cnt;
	int rc, saved;

	*harvest = (struct reclaim_result){ .freed_bytes = 0 };
	compact_remove_abandoned(engine->disk);
	/* The checkpoint comes later, so it has all ids of these segments. */
	if (txn_run(engine, read_touched, &touched) == -1 ||
	    list_segments(engine->disk, touched, &list, &cnt) == -1)
		return -1;
	harvest->kept_cnt = cnt;
	rc = judge_segments(engine, list, cnt, force);
	if (rc == 1)
		rc = free_judged(engine, list, cnt, force, harvest);
	else if (rc == 0 && (force || full))
		rc = checkpoint_make(engine);	/* This frees the journal. */
	saved = errno;
	free(list);
	errno = saved;
	return rc;
}
