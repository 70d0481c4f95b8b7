/*
 * removed_ranges: find the messages that are no longer in the log.
 *
 * A group that is created or reset at an old message may meet numbers whose
 * messages were removed to free space.  A J_GONE record marks them as finished,
 * so that the group neither waits for them nor reports them as damage.  No more
 * messages are removed while reclaim_lock() is held.
 */

#include "removed_ranges.h"

#include <sys/file.h>

#include <errno.h>
#include <string.h>
#include <time.h>

#include "journal.h"
#include "lib/base/num.h"
#include "lib/queue/dir/disk/msg_reader.h"

int
reclaim_lock(struct disk *disk)
{
	static const struct timespec retry_pause = { 0, 10 * NUM_NS_PER_MS };
	struct mono warn_at = mono_after(NUM_NS_PER_S);

	while (flock(disk->files.state_fd, LOCK_EX | LOCK_NB) == -1) {
		if (errno != EWOULDBLOCK && errno != EINTR)
			return -1;
		if (mono_passed(warn_at)) {
			files_warn(&disk->files, QUEUE_WARNING, "another "
			    "process returns space to the disk; waiting");
			warn_at = MONO_NEVER;
		}
		(void)nanosleep(&retry_pause, NULL);
	}
	return 0;
}

void
reclaim_unlock(struct disk *disk)
{
	int saved_errno = errno;

	(void)flock(disk->files.state_fd, LOCK_UN);
	errno = saved_errno;
}

static int
add_range(struct buf *ranges, uint64_t start, uint64_t end, uint64_t end_pos)
{
	struct range range = { start, end, end_pos };

	return start < end ? buf_put(ranges, &range, sizeof(range)) : 0;
}

int
removed_find_missing(struct disk *disk, uint64_t seq, uint64_t pos,
    struct buf *ranges)
{
	uint64_t end_pos, end_seq;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	/*
	 * The log's end position and end number match only under this lock.
	 * Without it, a message that is just becoming visible could seem to be
	 * missing.
	 */
	if (disk_lock(disk, LOCK_APPEND) == -1)
		return -1;
	got = wal_get_exact_tail(&disk->log, &end_pos, &end_seq);
	disk_unlock(disk, LOCK_APPEND);
	if (got == -1)
		return -1;
	while (pos < end_pos && (got = msg_read_item(&disk->data_rd, &pos,
	    end_pos, &batch, &head, &message)) != ITEM_NONE) {
		if (got == -1)
			return -1;
		if (got == ITEM_DAMAGE)
			continue;
		if (got == ITEM_BATCH)
			head.seq = batch.seq;
		if (head.seq > seq) {
			if (add_range(ranges, seq, head.seq, pos) == -1)
				return -1;
			seq = head.seq;
		}
		if (got == ITEM_MESSAGE && head.seq == seq)
			seq++;
		pos += got == ITEM_BATCH ? WAL_BATCH_SIZE : head.size;
	}
	return add_range(ranges, seq, end_seq, end_pos);
}

int
removed_exclude_damage(struct txn *tx, struct buf *ranges)
{
	struct buf kept = { 0 };
	uint64_t seq, up_to;
	struct range range;
	int got;

	for (size_t offset = 0; offset < ranges->len; offset += sizeof(range)) {
		memcpy(&range, ranges->data + offset, sizeof(range));
		for (seq = range.start; seq < range.end; seq = up_to)
			if ((got = done_is_removable(tx, seq, range.end,
			    &up_to)) == -1 || (got == 1 && add_range(&kept, seq,
			    up_to, range.end_pos) == -1)) {
				buf_release(&kept);
				return -1;
			}
	}
	buf_release(ranges);
	*ranges = kept;
	return 0;
}

int
removed_add_record(struct txn *tx, uint32_t group_no, const struct buf *ranges)
{
	struct record gone = { .type = J_GONE, .group = group_no,
	    .rows = ranges->data,
	    .rows_cnt = ranges->len / sizeof(struct range) };

	return gone.rows_cnt == 0 ? 0 : journal_add(tx, &gone);
}
