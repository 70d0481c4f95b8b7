/*
 * free_segments: decide which segments of the log to unlink or to compact.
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
read_first_untaken_seq(struct txn *tx, void *touched_end)
{
	*(uint64_t *)touched_end = tx->root->touched_end;
	return 0;
}

/*
 * List the segments, up to the first one that no consumer has reached.  A
 * segment's end comes from the next one's header, so it stays 0 for the last
 * segment, and before a damaged header.
 */
static int
list_segments(struct disk *disk, uint64_t touched_end, struct segment **list,
    size_t *cnt)
{
	uint64_t newest_base = wal_newest_base(&disk->log), *bases = NULL;
	struct segment *segments = NULL;
	struct wal_head head;
	struct stat st;
	size_t listed_cnt = 0, bases_cnt = 0;
	char name[WAL_NAME_SIZE];
	int rc = -1;

	if (wal_list_files(disk->files.log_fd, &bases, &bases_cnt) == -1 ||
	    (segments = calloc(bases_cnt + 1, sizeof(*segments))) == NULL)
		goto out;
	for (size_t i = 0; i < bases_cnt && bases[i] <= newest_base; i++) {
		wal_format_name(bases[i], name);
		if (wal_head_read(&disk->log, bases[i], &head) == -1 ||
		    fstatat(disk->files.log_fd, name, &st, 0) == -1) {
			if (errno == EBADMSG || errno == ENOENT)
				continue;
			goto out;
		}
		if (listed_cnt > 0 &&
		    segments[listed_cnt - 1].base == bases[i - 1]) {
			segments[listed_cnt - 1].end = bases[i];
			segments[listed_cnt - 1].end_seq = head.seq;
			segments[listed_cnt - 1].newest_ns =
			    head.created_ms * (uint64_t)NUM_NS_PER_MS;
		}
		segments[listed_cnt].base = bases[i];
		segments[listed_cnt].seq = head.seq;
		segments[listed_cnt].size = st.st_size;
		segments[listed_cnt].compact = (head.flags & WAL_COMPACT) != 0;
		listed_cnt++;
		if (head.seq >= touched_end)
			break;
	}
	rc = 0;
out:
	free(bases);
	if (rc == -1)
		free(segments);
	*list = rc == 0 ? segments : NULL;
	*cnt = listed_cnt;
	return rc;
}

/* Do the attributes retain or retain-bytes keep this segment? */
static bool
is_retained(const struct disk *disk, const struct segment *segment)
{
	uint64_t ns = attr_cached(disk, ATTR_RETAIN_NS);
	uint64_t bytes = attr_cached(disk, ATTR_RETAIN_BYTES);

	if (ns != 0 && segment->newest_ns + ns > (uint64_t)wall_now_ns())
		return true;
	return bytes != 0 && segment->end + bytes > wal_tail(&disk->log);
}

/* --- counting the wanted messages ---------------------------------------- */

static void
make_compaction_count_key(struct ikey *key, const struct segment *segment)
{
	ikey_init(key, T_COPIED);
	ikey_append_u64(key, segment->base);
}

/*
 * Set the segment's wanted_cnt and copied_cnt.  A rebuilt index does not know
 * of earlier compactions, so all messages then count as copied.
 */
static int
count_wanted_messages(struct txn *tx, void *arg)
{
	struct segment *segment = arg;
	uint64_t up_to;
	struct ikey key;
	struct ival value;
	int got;

	segment->wanted_cnt = 0;
	for (uint64_t seq = segment->seq; seq < segment->end_seq; seq = up_to) {
		got = done_is_removable(tx, seq, segment->end_seq, &up_to);
		if (got == -1)
			return -1;
		if (got == 0)
			segment->wanted_cnt += up_to - seq;
	}
	make_compaction_count_key(&key, segment);
	got = index_get(tx->index, &key, &value);
	segment->copied_cnt = got == 1 ? value.words[0] :
	    segment->end_seq - segment->seq;
	return got;
}

static int
record_compaction(struct txn *tx, void *arg)
{
	const struct segment *segment = arg;
	struct ival value = { .words_cnt = 1,
	    .words = { segment->wanted_cnt } };
	struct ikey key;

	make_compaction_count_key(&key, segment);
	return index_put(tx->index, &key, &value);
}

/* A segment whose messages were not counted has copied_cnt 0, and is kept. */
static bool
should_unlink(const struct segment *segment)
{
	return segment->wanted_cnt == 0 && segment->copied_cnt > 0;
}

static bool
should_shrink(const struct segment *segment, bool force)
{
	if (segment->wanted_cnt == 0)
		return false;
	return force ? segment->wanted_cnt < segment->copied_cnt :
	    segment->wanted_cnt <= segment->copied_cnt / 2;
}

/*
 * Count the wanted messages of the segments.  Return 1 if any segment should be
 * unlinked or compacted, 0 if none, and -1 on error.
 */
static int
find_segments_to_free(struct engine *engine, struct segment *list, size_t cnt,
    bool force)
{
	bool found = false;

	for (size_t i = 0; i < cnt; i++) {
		struct segment *segment = &list[i];

		if (segment->end_seq <= segment->seq ||
		    is_retained(engine->disk, segment))
			continue;
		if (txn_run(engine, count_wanted_messages, segment) == -1)
			return -1;
		if (should_unlink(segment) || should_shrink(segment, force))
			found = true;
	}
	return found;
}

/* --- freeing ------------------------------------------------------------- */

/*
 * If the index may lack ids from before *pos, enter them and return 1.  Return
 * 0 if it has them all, and -1 on error.
 */
static int
index_missing_ids(struct txn *tx, void *pos)
{
	if (!ids_may_be_unindexed_before(tx, *(uint64_t *)pos))
		return 0;
	return ids_index_all(tx) == -1 ? -1 : 1;
}

/*
 * The index reads ids from the log, so it must have them before their segment
 * is deleted.  txn_run() does not report a commit that a full disk has refused,
 * so a second transaction checks the result.
 */
static int
ensure_ids_indexed(struct engine *engine, uint64_t end)
{
	int got = txn_run(engine, index_missing_ids, &end);

	if (got == 1 && (got = txn_run(engine, index_missing_ids, &end)) == 1)
		errno = ENOSPC;
	return got == 0 ? 0 : -1;
}

/*
 * A killed producer may have left bytes after a segment's end.  Only the start
 * of the next segment marks them as invalid, so cut them off before that
 * segment is deleted.
 */
static int
truncate_to_valid_end(const struct disk *disk, const struct segment *segment)
{
	off_t size = (off_t)(WAL_HEAD_SIZE + segment->end - segment->base);
	char name[WAL_NAME_SIZE];
	int fd, rc, saved_errno;

	if (segment->compact || segment->end == 0 || segment->size <= size)
		return 0;
	wal_format_name(segment->base, name);
	if ((fd = openat(disk->files.log_fd, name,
	    O_RDWR | FSDUR_INSIDE)) == -1)
		return errno == ENOENT ? 0 : -1;
	rc = fsdur_truncate(fd, size) == -1 ? -1 : fsdur_sync(fd);
	saved_errno = errno;
	close(fd);
	errno = saved_errno;
	return rc;
}

/*
 * A group may have been reset since the messages were counted, so count again.
 */
static int
unlink_if_unwanted(struct txn *tx, void *arg)
{
	struct segment *segment = arg;
	struct ikey key;
	char name[WAL_NAME_SIZE];

	if (count_wanted_messages(tx, segment) == -1)
		return -1;
	if (segment->wanted_cnt > 0)
		return 0;
	wal_format_name(segment->base, name);
	if (unlinkat(tx->disk->files.log_fd, name, 0) == -1 && errno != ENOENT)
		return -1;
	make_compaction_count_key(&key, segment);
	return index_del(tx->index, &key);
}

static int
unlink_segment(struct engine *engine, struct segment *list, size_t i,
    struct reclaim_result *result)
{
	struct segment *segment = &list[i];

	if (ensure_ids_indexed(engine, segment->end) == -1 ||
	    wal_commit_all(&engine->disk->journal) == -1)
		return -1;
	if (i > 0 && truncate_to_valid_end(engine->disk, &list[i - 1]) == -1)
		return -1;
	if (fsdur_fault_point("unlink") == -1 ||
	    txn_run(engine, unlink_if_unwanted, segment) == -1)
		return -1;
	if (segment->wanted_cnt > 0)
		return 0;
	result->kept_cnt--;
	if (segment->size > (off_t)WAL_HEAD_SIZE)
		result->freed_bytes += (uint64_t)segment->size - WAL_HEAD_SIZE;
	return 0;
}

static int
shrink_segment(struct engine *engine, struct segment *segment, uint64_t *freed)
{
	int rc;

	if (ensure_ids_indexed(engine, segment->end) == -1)
		return -1;
	rc = compact_segment(engine, segment, freed);
	if (rc != 0)
		return rc;
	return txn_run(engine, record_compaction, segment);
}

/*
 * Unlinking comes first, because on a full disk it makes room for the copies.
 * A segment stays as it is if its copy finds no room, or meets damage.
 */
static int
unlink_and_compact(struct engine *engine, struct segment *list, size_t cnt,
    bool force, struct reclaim_result *result)
{
	bool full = false;

	if (checkpoint_make(engine) == -1)
		return -1;
	for (size_t i = 0; i < cnt; i++)
		if (should_unlink(&list[i]) &&
		    unlink_segment(engine, list, i, result) == -1)
			return -1;
	for (size_t i = 0; i < cnt; i++) {
		struct segment *segment = &list[i];

		if (!should_shrink(segment, force) ||
		    shrink_segment(engine, segment, &result->freed_bytes) != -1)
			continue;
		if (fs_is_full_errno(errno))
			full = true;
		else if (errno != EBADMSG)
			return -1;
	}
	if (full && result->freed_bytes == 0) {
		errno = ENOSPC;
		return -1;
	}
	return 0;
}

int
segments_free(struct engine *engine, bool force, struct reclaim_result *result)
{
	bool full = word_get(&engine->disk->page.ctl->no_space) != 0;
	struct segment *list;
	uint64_t touched_end;
	size_t cnt;
	int rc, saved_errno;

	*result = (struct reclaim_result){ .freed_bytes = 0 };
	compact_remove_abandoned(engine->disk);
	/* The checkpoint comes later, so it has all ids of these segments. */
	if (txn_run(engine, read_first_untaken_seq, &touched_end) == -1 ||
	    list_segments(engine->disk, touched_end, &list, &cnt) == -1)
		return -1;
	result->kept_cnt = cnt;
	rc = find_segments_to_free(engine, list, cnt, force);
	if (rc == 1)
		rc = unlink_and_compact(engine, list, cnt, force, result);
	else if (rc == 0 && (force || full))
		/* A checkpoint at least allows old journal segments to go. */
		rc = checkpoint_make(engine);
	saved_errno = errno;
	free(list);
	errno = saved_errno;
	return rc;
}
