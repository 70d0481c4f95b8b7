/* stats: count the messages of each state, their bytes, and the processes. */

#include <sys/param.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "verbs.h"
#include "lib/queue/dir/disk/holder_liveness.h"
#include "lib/queue/dir/disk/message_rates.h"
#include "lib/queue/dir/index/dedup_ids.h"
#include "lib/queue/dir/index/waiting_messages.h"
#include "lib/queue/dir/journal/expire_claims.h"

/* Beyond a group's cursor, a count examines at most this many items. */
#define AHEAD_MAX	200000

/*
 * Set *ts_ns to the push time of the group's first unfinished message, or to 0.
 */
static int
find_oldest_push_time(struct txn *tx, const struct group *group, int64_t *ts_ns)
{
	struct queue_message message;
	struct range range = { 0, 0, 0 };
	struct now now;
	int got;

	*ts_ns = 0;
	if (wal_visible(&tx->disk->log).seq <= group->finished)
		return 0;
	if (done_find(tx, group->no, 0, &range) == -1)
		return -1;
	if ((got = msg_read_from(tx->disk, range.end_pos, range.end,
	    &message)) != 1)
		return got;
	now = due_read_clocks(tx->disk);
	*ts_ns = due_undo_clock_setback(&now, message.ts_ns);
	return 1;
}

/*
 * Count the messages beyond the cursor whose delay has not ended.  The count
 * holds the index lock, so it stops after AHEAD_MAX items and sets *partly.
 */
static int
count_delayed_beyond_cursor(struct txn *tx, const struct group *group,
    uint64_t *cnt, bool *partly)
{
	uint64_t limit = wal_visible(&tx->disk->log).pos;
	uint64_t pos = group->cursor_pos;
	struct now now = due_read_clocks(tx->disk);
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	struct range range;
	uint64_t tries, due;
	int got, done;

	*cnt = 0;
	*partly = false;
	for (int i = 0; pos < limit; i++) {
		if (i == AHEAD_MAX) {
			*partly = true;
			break;
		}
		got = msg_read_item(&tx->disk->data_rd, &pos, limit, &batch,
		    &head, &message);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_BATCH) {
			pos += WAL_BATCH_SIZE;
			if (!(batch.flags & MSG_DELAYED))
				pos += batch.body_len;
		} else if (got == ITEM_MESSAGE) {
			pos += head.size;
			if (head.seq < group->cursor_seq ||
			    due_passed(&now, (uint64_t)message.due_ns))
				continue;
			/* A purge or the group's start may have finished it. */
			if ((done = done_find(tx, group->no, head.seq,
			    &range)) == -1)
				return -1;
			if ((got = retry_note_get(tx, group, head.seq, &tries,
			    &due)) == -1)
				return -1;
			*cnt += done == 0 && got == 0;
		}
	}
	return 0;
}

/* Add the messages beyond the cursor that wait for a retry to *cnt. */
static int
count_retries_beyond_cursor(struct txn *tx, const struct group *group,
    uint64_t *cnt, bool *partly)
{
	struct now now = due_read_clocks(tx->disk);
	uint64_t seq = group->cursor_seq, tries, due;
	struct claim_row claim;
	struct ikey key;
	int got;

	for (int i = 0; i < AHEAD_MAX; i++, seq++) {
		row_make_key(&key, T_NOTE, group->no, seq);
		if ((got = index_seek(tx->index, &key, GROUP_PREFIX,
		    NULL)) != 1)
			return got;
		seq = ikey_get64(&key, GROUP_PREFIX);
		if (retry_note_get(tx, group, seq, &tries, &due) == -1)
			return -1;
		if (due_passed(&now, due))
			continue;
		if ((got = claim_find_covering(tx, group->no, seq,
		    &claim)) == -1)
			return -1;
		*cnt += got == 0;
	}
	*partly = true;
	return 0;
}

/* The index lists these messages as delayed, but some may be due by now. */
static int
count_delayed_below_cursor(struct txn *tx, const struct group *group,
    uint64_t *cnt)
{
	uint64_t due = 0, seq = 0;
	struct now now = due_read_clocks(tx->disk);
	struct entry entry;
	int got = 0;

	*cnt = group->waiting;
	while (*cnt > 0 &&
	    (got = view_find_delayed(tx, group, due, seq, &entry)) == 1 &&
	    entry.due_ns <= now.steady) {
		due = entry.due_ns;
		seq = entry.seq + 1;
		*cnt -= due_passed(&now, due);
	}
	return got == -1 ? -1 : 0;
}

static int
fill_group_stats(struct txn *tx, const struct group *group,
    struct queue_group_stats *stats)
{
	uint64_t seq = wal_visible(&tx->disk->log).seq, ahead, below;

	memset(stats, 0, sizeof(*stats));
	memcpy(stats->name, group->name, sizeof(stats->name));
	stats->group = group->no;
	stats->depth = seq > group->finished ? seq - group->finished : 0;
	stats->in_flight = group->in_flight;
	stats->dead = group->dead;
	stats->done = group->finished - MIN(group->dead, group->finished);
	stats->blocked_keys = group->blocked;
	if (count_delayed_below_cursor(tx, group, &below) == -1 ||
	    count_delayed_beyond_cursor(tx, group, &ahead,
	    &stats->partly) == -1 ||
	    find_oldest_push_time(tx, group, &stats->oldest_ns) == -1)
		return -1;
	if (count_retries_beyond_cursor(tx, group, &ahead,
	    &stats->partly) == -1)
		return -1;
	stats->delayed = below + ahead;
	stats->ready = stats->depth > stats->in_flight + stats->delayed ?
	    stats->depth - stats->in_flight - stats->delayed : 0;
	return 0;
}

/*
 * The running total of finished bytes is an estimate: it misses some headers of
 * batches, and knows nothing of groups that were reset.  So the result is kept
 * between two bounds, which come from each group's first and last finished
 * range.  When messages finish in order, the bounds are equal and the result is
 * exact.
 */
static int
measure_live_bytes(struct txn *tx, uint64_t *bytes)
{
	struct wal_mark end = wal_visible(&tx->disk->log);
	uint64_t least = 0, most = 0;

	for (size_t i = 0; i < tx->groups_cnt; i++) {
		const struct group *group = &tx->groups[i];
		struct range first, last;
		uint64_t skipped;

		if (group->finished >= end.seq)
			continue;
		if (done_find(tx, group->no, 0, &first) == -1 ||
		    done_find_last(tx, group->no, &last) == -1)
			return -1;
		skipped = (last.end - group->finished) * MSG_HEAD_SIZE;
		least = MAX(least, end.pos - last.end_pos + skipped);
		most = MAX(most, end.pos - first.end_pos);
	}
	*bytes = end.pos - MIN(tx->root->finished_bytes, end.pos);
	*bytes = MIN(MAX(*bytes, least), most);
	return 0;
}

static int
read_stats_from_index(struct txn *tx, void *arg)
{
	struct queue_stats *stats = arg;
	const struct root *root = tx->root;
	bool any_expired;

	if (expire_claims(tx, true, &any_expired) == -1)
		return -1;
	free(stats->groups);
	stats->groups_cnt = 0;
	stats->groups = calloc(tx->groups_cnt + 1, sizeof(*stats->groups));
	if (stats->groups == NULL)
		return -1;
	stats->oldest_ns = 0;
	for (size_t i = 0; i < tx->groups_cnt; i++) {
		struct queue_group_stats *group = &stats->groups[i];

		if (fill_group_stats(tx, &tx->groups[i], group) == -1)
			return -1;
		stats->groups_cnt++;
		if (group->oldest_ns != 0 && (stats->oldest_ns == 0 ||
		    group->oldest_ns < stats->oldest_ns))
			stats->oldest_ns = group->oldest_ns;
	}
	stats->finished = root->finished;
	stats->dead = root->dead;
	stats->damaged = root->damaged;
	return measure_live_bytes(tx, &stats->live_bytes);
}

static int
add_file_size(void *sum, int dirfd, const char *name)
{
	struct stat file;

	if (fstatat(dirfd, name, &file, AT_SYMLINK_NOFOLLOW) == -1)
		return errno == ENOENT ? 0 : -1;
	*(uint64_t *)sum += (uint64_t)file.st_size;
	return 0;
}

/* The two logs can have many files, so their sizes come from positions. */
static int
measure_disk_bytes(const struct disk *disk, struct queue_stats *stats)
{
	uint64_t tail = wal_tail(&disk->log), *bases = NULL;
	uint64_t freed = word_get(&disk->page.ctl->freed_bytes);
	int dirfd = disk->files.dirfd;
	size_t cnt = 0;

	stats->disk_bytes = tail - MIN(freed, tail);
	stats->live_bytes = MIN(stats->live_bytes, stats->disk_bytes);
	if (wal_list_files(disk->files.journal_fd, &bases, &cnt) == -1)
		return -1;
	if (cnt > 0)
		stats->disk_bytes += wal_tail(&disk->journal) - bases[0];
	free(bases);
	if (for_each_dir_entry(dirfd, "index", add_file_size,
	    &stats->disk_bytes) == -1)
		return -1;
	return for_each_dir_entry(dirfd, "state", add_file_size,
	    &stats->disk_bytes);
}

static int
gather_stats(struct queue *q, struct queue_stats *stats)
{
	struct disk *disk = &q->disk;
	struct rates rates;

	if (engine_reopen_if_stale(q->engine) == -1 ||
	    txn_run(q->engine, read_stats_from_index, stats) == -1)
		return -1;
	stats->pushed = wal_visible(&disk->log).seq;
	stats->depth = stats->pushed - MIN(stats->finished, stats->pushed);
	rates = rates_measure(disk->page.ctl, mono_now(),
	    wal_tail_seq(&disk->log), stats->finished);
	stats->push_rate = rates.pushed;
	stats->finish_rate = rates.finished;
	if (attr_cached(disk, ATTR_PAUSED) == 0)
		stats->drain_rate = rates.drained;
	stats->durable = disk->files.fs_durable;
	stats->fs = disk->files.fs;
	if (holder_count_alive(disk, HOLDER_PROCESS, &stats->consumers) == -1 ||
	    holder_count_alive(disk, HOLDER_PRODUCER,
	    &stats->producers_waiting) == -1)
		return -1;
	return measure_disk_bytes(disk, stats);
}

int
dir_stats(struct queue *q, struct queue_stats *stats)
{
	memset(stats, 0, sizeof(*stats));
	if (gather_stats(q, stats) == 0)
		return 0;
	free(stats->groups);
	stats->groups = NULL;
	return -1;
}

static int
add_blocked_and_oldest_stats(struct txn *tx, void *arg)
{
	struct queue_group_stats *stats = arg;
	const struct group *group = group_find(tx, stats->group);

	/* The group was removed meanwhile. */
	if (group == NULL)
		return 0;
	if (blocked_count_keys(tx, group, stats) == -1)
		return -1;
	return ready_find_oldest(tx, group, stats);
}

int
dir_add_slow_stats(struct queue *q, struct queue_stats *stats)
{
	for (size_t i = 0; i < stats->groups_cnt; i++)
		if (txn_run(q->engine, add_blocked_and_oldest_stats,
		    &stats->groups[i]) == -1)
			return -1;
	return 0;
}

static int
count_forgotten_ids(struct txn *tx, void *cnt)
{
	return ids_count_forgotten(tx, cnt);
}

int
dir_count_freed_ids(struct queue *q, uint64_t *cnt)
{
	return txn_run(q->engine, count_forgotten_ids, cnt) == -1 ? -1 : 0;
}
