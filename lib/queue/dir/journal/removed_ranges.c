/*
 * removed_ranges: which messages are not in the log any more?
 *
 * A group that begins in the past, or is set back to it, meets numbers whose
 * messages were removed and their bytes given back.  They are finished for it
 * from the start: told in the journal, they are neither waited for nor taken
 * for damage.  Nothing is given back while RECLAIM is held.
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
	static const struct timespec step = { 0, 10 * NUM_NS_PER_MS };
	struct mono slow = mono_after(NUM_NS_PER_S);

	while (flock(disk->files.state_fd, LOCK_EX | LOCK_NB) == -1) {
		if (errno != EWOULDBLOCK && errno != EINTR)
			return -1;
		if (mono_passed(slow)) {
			files_warn(&disk->files, QUEUE_WARNING, "another "
			    "process returns space to the disk; waiting");
			slow = MONO_NEVER;
		}
		(void)nanosleep(&step, NULL);
	}
	return 0;
}

void
reclaim_unlock(struct disk *disk)
{
	int saved = errno;

	(void)flock(disk->files.state_fd, LOCK_UN);
	errno = saved;
}

static int
add_range(struct buf *ranges, uint64_t start, uint64_t end, uint64_t end_pos)
{
	struct range r = { start, end, end_pos };

	return start < end ? buf_put(ranges, &r, sizeof(r)) : 0;
}

int
removed_find_missing(struct disk *disk, uint64_t seq, uint64_t pos,
    struct buf *ranges)
{
	uint64_t limit, last;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	int got;

	/* Only here are place and number a pair: with what is visible a
	 * message that is just being shown would be taken for gone. */
	if (disk_lock(disk, LOCK_APPEND) == -1)
		return -1;
	got = wal_end(&disk->log, &limit, &last);
	disk_unlock(disk, LOCK_APPEND);
	if (got == -1)
		return -1;
	while (pos < limit && (got = msg_read_item(&disk->data_rd, &pos, limit,
	    &b, &h, &m)) != ITEM_NONE) {
		if (got == -1)
			return -1;
		if (got == ITEM_DAMAGE)
			continue;
		if (got == ITEM_BATCH)
			h.seq = b.seq;
		if (h.seq > seq) {
			if (add_range(ranges, seq, h.seq, pos) == -1)
				return -1;
			seq = h.seq;
		}
		if (got == ITEM_MESSAGE && h.seq == seq)
			seq++;
		pos += got == ITEM_BATCH ? WAL_BATCH_SIZE : h.size;
	}
	return add_range(ranges, seq, last, limit);
}

/* Of the ranges what is removed, before anything is changed. */
int
removed_exclude_damage(struct txn *tx, struct buf *ranges)
{
	struct buf kept = { 0 };
	uint64_t at, up_to;
	struct range r;
	int got;

	for (size_t off = 0; off < ranges->len; off += sizeof(r)) {
		memcpy(&r, ranges->data + off, sizeof(r));
		for (at = r.start; at < r.end; at = up_to)
			if ((got = done_is_removable(tx, at, r.end,
			    &up_to)) == -1 || (got == 1 &&
			    add_range(&kept, at, up_to, r.end_pos) == -1)) {
				buf_release(&kept);
				return -1;
			}
	}
	buf_release(ranges);
	*ranges = kept;
	return 0;
}

int
removed_add_record(struct txn *tx, uint32_t group, const struct buf *ranges)
{
	struct record gone = { .type = J_GONE, .group = group,
		.rows = ranges->data,
		.rows_cnt = ranges->len / sizeof(struct range) };

	return gone.rows_cnt == 0 ? 0 : journal_add(tx, &gone);
}
