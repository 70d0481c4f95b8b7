/* stats: count the messages of each state, their bytes, and the processes. */

#include <sys/param.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "verbs.h"
#include "lib/queue/dir/disk/holder.h"
#include "lib/queue/dir/disk/rates.h"
#include "lib/queue/dir/index/dedup_ids.h"
#include "lib/queue/dir/index/waiting.h"
#include "lib/queue/dir/journal/expire_claims.h"

#define AHEAD_MAX	200000	/* headers looked at beyond a cursor */

/* The first message the group has not finished: 1 and its time, 0 none. */
static int
oldest(struct txn *tx, const struct group *g, int64_t *ts_ns)
{
	struct queue_message m;
	struct range r = { 0, 0, 0 };
	struct now now;
	int got;

	*ts_ns = 0;
	if (wal_visible(&tx->disk->log).seq <= g->finished)
		return 0;
	if (done_find(tx, g->no, 0, &r) == -1)
		return -1;
	if ((got = msg_read_from(tx->disk, r.end_pos, r.end, &m)) != 1)
		return got;
	now = due_now(tx->disk);
	*ts_ns = due_as_past(&now, m.ts_ns);
	return 1;
}

/* Messages beyond the cursor that are pushed with a delay; partly: there may be
 * more, but others wait for the index. */
static int
delayed_ahead(struct txn *tx, const struct group *g, uint64_t *cnt,
    bool *partly)
{
	uint64_t limit = wal_visible(&tx->disk->log).pos;
	uint64_t pos = g->cursor_pos;
	struct now now = due_now(tx->disk);
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	struct range r;
	uint64_t tries, due;
	int got, done;

	*cnt = 0;
	*partly = false;
	for (int i = 0; pos < limit; i++) {
		if (i == AHEAD_MAX) {
			*partly = true;
			break;
		}
		got = msg_read_item(&tx->disk->data_rd, &pos, limit, &b, &h,
		    &m);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_BATCH) {
			pos += WAL_BATCH_SIZE;
			if (!(b.flags & MSG_DELAYED))
				pos += b.body_len;
		} else if (got == ITEM_MESSAGE) {
			pos += h.size;
			if (h.seq < g->cursor_seq ||
			    due_passed(&now, (uint64_t)m.due_ns))
				continue;
			/* Purged, or before the group's beginning? */
			if ((done = done_find(tx, g->no, h.seq, &r)) == -1)
				return -1;
			if ((got = note_get(tx, g, h.seq, &tries, &due)) == -1)
				return -1;
			*cnt += done == 0 && got == 0;
		}
	}
	return 0;
}

/* Add the messages beyond the cursor that wait for a retry to *cnt. */
static int
add_retries_ahead(struct txn *tx, const struct group *g, uint64_t *cnt,
    bool *partly)
{
	struct now now = due_now(tx->disk);
	uint64_t seq = g->cursor_seq, tries, due;
	struct claim_row claim;
	struct ikey k;
	int got;

	for (int i = 0; i < AHEAD_MAX; i++, seq++) {
		row_make_key(&k, T_NOTE, g->no, seq);
		if ((got = index_seek(tx->index, &k, GROUP_PREFIX, NULL)) != 1)
			return got;
		seq = ikey_get64(&k, GROUP_PREFIX);
		if (note_get(tx, g, seq, &tries, &due) == -1)
			return -1;
		if (due_passed(&now, due))
			continue;
		if ((got = claim_find_covering(tx, g->no, seq, &claim)) == -1)
			return -1;
		*cnt += got == 0;
	}
	*partly = true;
	return 0;
}

/* Below the cursor: in waiting, and not due yet. */
static int
delayed_below(struct txn *tx, const struct group *g, uint64_t *cnt)
{
	uint64_t due = 0, seq = 0;
	struct now now = due_now(tx->disk);
	struct entry e;
	int got = 0;

	*cnt = g->waiting;
	while (*cnt > 0 && (got = view_find_delayed(tx, g, due, seq,
	    &e)) == 1 && e.due_ns <= now.steady) {
		due = e.due_ns;
		seq = e.seq + 1;
		*cnt -= due_passed(&now, due);
	}
	return got == -1 ? -1 : 0;
}

static int
group_stats(struct txn *tx, const struct group *g, struct queue_group_stats *s)
{
	uint64_t seq = wal_visible(&tx->disk->log).seq, ahead, below;

	memset(s, 0, sizeof(*s));
	memcpy(s->name, g->name, sizeof(s->name));
	s->group = g->no;
	s->depth = seq > g->finished ? seq - g->finished : 0;
	s->in_flight = g->in_flight;
	s->dead = g->dead;
	s->done = g->finished - MIN(g->dead, g->finished);
	s->blocked_keys = g->blocked;
	if (delayed_below(tx, g, &below) == -1 || delayed_ahead(tx, g, &ahead,
	    &s->partly) == -1 || oldest(tx, g, &s->oldest_ns) == -1)
		return -1;
	if (add_retries_ahead(tx, g, &ahead, &s->partly) == -1)
		return -1;
	s->delayed = below + ahead;
	s->ready = s->depth > s->in_flight + s->delayed ?
	    s->depth - s->in_flight - s->delayed : 0;
	return 0;
}

/*
 * The running total of finished bytes is an estimate: it misses some headers of
 * batches, and knows nothing of groups that were reset.  But all groups have
 * finished the log up to one position, and some group nothing after another.
 * When messages finish in order, the two are the same and the result is exact.
 */
static int
measure_live_bytes(struct txn *tx, uint64_t *bytes)
{
	struct wal_mark end = wal_visible(&tx->disk->log);
	uint64_t least = 0, most = 0;

	for (size_t i = 0; i < tx->groups_cnt; i++) {
		const struct group *g = &tx->groups[i];
		struct range first, last;
		uint64_t skipped;

		if (g->finished >= end.seq)
			continue;
		if (done_find(tx, g->no, 0, &first) == -1 ||
		    done_find_last(tx, g->no, &last) == -1)
			return -1;
		skipped = (last.end - g->finished) * MSG_HEAD_SIZE;
		least = MAX(least, end.pos - last.end_pos + skipped);
		most = MAX(most, end.pos - first.end_pos);
	}
	*bytes = end.pos - MIN(tx->root->finished_bytes, end.pos);
	*bytes = MIN(MAX(*bytes, least), most);
	return 0;
}

static int
stats_fn(struct txn *tx, void *arg)
{
	struct queue_stats *st = arg;
	const struct root *r = tx->root;
	bool any;

	if (expire_claims(tx, true, &any) == -1)
		return -1;
	free(st->groups);
	st->groups_cnt = 0;
	st->groups = calloc(tx->groups_cnt + 1, sizeof(*st->groups));
	if (st->groups == NULL)
		return -1;
	st->oldest_ns = 0;
	for (size_t i = 0; i < tx->groups_cnt; i++) {
		struct queue_group_stats *s = &st->groups[i];

		if (group_stats(tx, &tx->groups[i], s) == -1)
			return -1;
		st->groups_cnt++;
		if (s->oldest_ns != 0 && (st->oldest_ns == 0 ||
		    s->oldest_ns < st->oldest_ns))
			st->oldest_ns = s->oldest_ns;
	}
	st->finished = r->finished;
	st->dead = r->dead;
	st->damaged = r->damaged;
	return measure_live_bytes(tx, &st->live_bytes);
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
measure_disk_bytes(const struct disk *disk, struct queue_stats *st)
{
	uint64_t tail = wal_tail(&disk->log), *bases = NULL;
	uint64_t freed = word_get(&disk->page.ctl->freed_bytes);
	int dirfd = disk->files.dirfd;
	size_t cnt = 0;

	st->disk_bytes = tail - MIN(freed, tail);
	st->live_bytes = MIN(st->live_bytes, st->disk_bytes);
	if (wal_list(disk->files.journal_fd, &bases, &cnt) == -1)
		return -1;
	if (cnt > 0)
		st->disk_bytes += wal_tail(&disk->journal) - bases[0];
	free(bases);
	if (for_each_dir_entry(dirfd, "index", add_file_size,
	    &st->disk_bytes) == -1)
		return -1;
	return for_each_dir_entry(dirfd, "state", add_file_size,
	    &st->disk_bytes);
}

static int
gather_stats(struct queue *q, struct queue_stats *st)
{
	struct disk *disk = &q->disk;
	struct rates rates;

	if (engine_refresh_page(q->engine) == -1 ||
	    txn_run(q->engine, stats_fn, st) == -1)
		return -1;
	st->pushed = wal_visible(&disk->log).seq;
	st->depth = st->pushed - MIN(st->finished, st->pushed);
	rates = rates_measure(disk->page.ctl, mono_now(),
	    wal_tail_seq(&disk->log), st->finished);
	st->push_rate = rates.pushed;
	st->finish_rate = rates.finished;
	if (attr_cached(disk, ATTR_PAUSED) == 0)
		st->drain_rate = rates.drained;
	st->durable = disk->files.fs_durable;
	st->fs = disk->files.fs;
	if (holder_count(disk, HOLDER_PROCESS, &st->consumers) == -1 ||
	    holder_count(disk, HOLDER_PRODUCER, &st->producers_waiting) == -1)
		return -1;
	return measure_disk_bytes(disk, st);
}

int
dir_stats(struct queue *q, struct queue_stats *st)
{
	memset(st, 0, sizeof(*st));
	if (gather_stats(q, st) == 0)
		return 0;
	free(st->groups);
	st->groups = NULL;
	return -1;
}

static int
complete_group(struct txn *tx, void *arg)
{
	struct queue_group_stats *stats = arg;
	const struct group *g = group_find(tx, stats->group);

	if (g == NULL)			/* It was removed meanwhile. */
		return 0;
	if (blocked_count_keys(tx, g, stats) == -1)
		return -1;
	return ready_find_oldest(tx, g, stats);
}

int
dir_complete_stats(struct queue *q, struct queue_stats *st)
{
	for (size_t i = 0; i < st->groups_cnt; i++)
		if (txn_run(q->engine, complete_group, &st->groups[i]) == -1)
			return -1;
	return 0;
}

static int
count_forgotten_fn(struct txn *tx, void *cnt)
{
	return ids_count_forgotten(tx, cnt);
}

int
dir_count_forgotten(struct queue *q, uint64_t *cnt)
{
	return txn_run(q->engine, count_forgotten_fn, cnt) == -1 ? -1 : 0;
}
