/*
 * dedup_ids: keep the table of message ids in step with the log, and search it.
 *
 * An id is stored as its SHA-256, and belongs to the latest message that was
 * pushed with it.  The table is filled only by reading the log, so even after a
 * crash it has no id that was not appended.  A push searches it with LOCK_INDEX
 * and LOCK_APPEND held.
 *
 * The table may therefore lag behind the log.  A streaming producer lets it
 * lag, and finds the ids after root->ids_pos with recent_ids.h.  The next
 * process that needs the table enters only the ids that are still in the
 * window.  LMDB keeps changed pages in private memory, so a producer's memory
 * depends on the size of the window, not on how much it pushes.
 *
 * A large window would need too much memory for that.  Its ids lag only while
 * the window is filling, and only as many as recent_ids.h can hold.  Then
 * id_bulk_load.h enters them.
 *
 * The id of a message that was purged or removed is deleted from the table.
 * verbs/duplicate_rule.c decides whether any other message still holds its id.
 */

#include "dedup_ids.h"

#include <sys/param.h>

#include <string.h>

#include "attributes.h"
#include "id_rows.h"
#include "message_state.h"
#include "recent_ids.h"
#include "lib/queue/dir/disk/due_clock.h"
#include "lib/queue/dir/disk/msg_reader.h"

/* One call expires at most this many ids. */
#define EXPIRE_STEP	64
/*
 * The reserved disk space is checked each time this many ids have been pushed.
 */
#define RESERVE_STEP	256U
/* A dedup window of at least this many ids counts as large. */
#define LARGE_WINDOW	(RECENT_MAX / 2)
/* The table may lag by this many bytes of log, which others then must read. */
#define LAG_MAX		(UINT64_C(128) << 20)
/* The table may lag only while this many bytes are free for catching up. */
#define LAG_ROOM	(UINT64_C(128) << 20)

_Static_assert(RECENT_MAX / LOAD_STEPS >= LOAD_STEP_IDS,
    "a producer must find all ids that lag in a large window");

/*
 * Check an entry of T_ID_ORDER.  If it is the latest push of its id, fill in
 * *digest and *row, and return 1.  Return 0 if it is not, and -1 on error.
 */
static int
is_latest_push_of_id(struct txn *tx, uint64_t number,
    const struct ival *order_entry, struct id_digest *digest,
    struct id_row *row)
{
	int got;

	if (order_entry->tail_len != sizeof(digest->bytes))
		return 0;
	memcpy(digest->bytes, order_entry->tail, sizeof(digest->bytes));
	got = id_row_get(tx, digest, row);
	return got == 1 && row->number != number ? 0 : got;
}

/*
 * Delete a push from T_ID_ORDER, and its id too unless that was pushed again.
 */
static int
delete_id_of_push(struct txn *tx, uint64_t number)
{
	struct id_digest digest;
	struct id_row row;
	struct ikey key;
	struct ival value;
	int got;

	id_order_make_key(&key, number);
	if ((got = index_get(tx->index, &key, &value)) != 1)
		return got;
	if (index_del(tx->index, &key) == -1)
		return -1;
	if ((got = is_latest_push_of_id(tx, number, &value, &digest,
	    &row)) != 1)
		return got;
	return id_row_del(tx, &digest);
}

static int
index_message_id(struct txn *tx, const struct queue_message *message,
    uint64_t batch_end)
{
	struct id_digest digest = id_compute_digest(message->id,
	    message->id_len);
	struct id_row row;
	struct ikey old_order_key;
	int got = id_row_get(tx, &digest, &row);

	if (got == 1) {
		id_order_make_key(&old_order_key, row.number);
		got = index_del(tx->index, &old_order_key);
	}
	if (got == -1)
		return -1;
	row = (struct id_row){ .seq = message->seq, .end = batch_end,
	    .number = tx->root->ids_next,
	    .stored_ns = (uint64_t)message->stored_ns };
	if (id_row_put(tx, &digest, &row) == -1)
		return -1;
	return id_order_append(tx, &digest);
}

/*
 * Is an id that was stored at this time older than dedup-time?  A time in the
 * future means that the wall clock has been set back, so the steady clock is
 * used for it.
 */
static bool
is_id_expired(const struct txn *tx, uint64_t stored_ns)
{
	struct now now = due_read_clocks(tx->disk);
	uint64_t now_ns = stored_ns > now.wall ? now.steady : now.wall;

	return (now_ns > stored_ns ? now_ns - stored_ns : stored_ns - now_ns) >
	    attr_cached(tx->disk, ATTR_DEDUP_NS);
}

/* Delete some ids that are too old, or not among the newest keep_cnt. */
static int
expire_old_ids(struct txn *tx, uint64_t keep_cnt)
{
	struct root *root = tx->root;
	struct id_digest digest;
	struct id_row row;
	struct ikey key;
	struct ival value;
	int got;

	for (int i = 0; i < EXPIRE_STEP &&
	    root->ids_first < root->ids_next; i++) {
		id_order_make_key(&key, root->ids_first);
		if ((got = index_seek(tx->index, &key, TABLE_PREFIX,
		    &value)) == -1)
			return -1;
		root->ids_first = got == 0 ? root->ids_next :
		    ikey_get64(&key, TABLE_PREFIX);
		if (got == 0)
			break;
		if (root->ids_next - root->ids_first <= keep_cnt) {
			got = is_latest_push_of_id(tx, root->ids_first, &value,
			    &digest, &row);
			if (got == -1)
				return -1;
			if (got == 1 && !is_id_expired(tx, row.stored_ns))
				break;
		}
		if (delete_id_of_push(tx, root->ids_first) == -1)
			return -1;
		root->ids_first++;
	}
	return 0;
}

/* --- following the log --------------------------------------------------- */

/* Return the size of the part of the log whose ids are not in the table yet. */
static uint64_t
count_unindexed_bytes(const struct txn *tx)
{
	uint64_t end = word_get(&tx->disk->page.ctl->ids_end);

	/* ids_end is beyond the log if the append of that batch failed. */
	if (end > wal_tail(&tx->disk->log))
		end = wal_tail(&tx->disk->log);
	return end > tx->root->ids_pos ? end - tx->root->ids_pos : 0;
}

/*
 * Work out how many ids the table must keep.  That is more than dedup-count,
 * because a power failure loses unsynced messages, which brings older ids back
 * into the window.  During a replay of the journal dedup-count is not known
 * yet, so all ids are kept.
 */
static int
count_ids_to_keep(struct txn *tx, uint64_t *keep_cnt)
{
	const struct wal *log = &tx->disk->log;
	uint64_t unsynced_cnt = wal_tail_seq(log) - wal_durable(log).seq;

	*keep_cnt = UINT64_MAX;
	if (tx->root->applied != wal_tail(&tx->disk->journal))
		return 0;
	if (attr_get(tx, ATTR_DEDUP_COUNT, keep_cnt) == -1)
		return -1;
	*keep_cnt += unsynced_cnt < LARGE_WINDOW ? unsynced_cnt : LARGE_WINDOW;
	return 0;
}

static int
update_recent_ids(struct txn *tx)
{
	if (tx->recent == NULL &&
	    (tx->recent = recent_ids_open(tx->disk)) == NULL)
		return -1;
	return recent_ids_follow_log(tx->recent, tx->root->ids_pos);
}

static int
clear_table(struct txn *tx, unsigned char table)
{
	struct ikey key;
	int got;

	ikey_init(&key, table);
	while ((got = index_seek(tx->index, &key, TABLE_PREFIX, NULL)) == 1)
		if (index_del(tx->index, &key) == -1)
			return -1;
	return got;
}

/*
 * If the new ids in the log fill the whole window, clear the table, and move
 * *at forward to the ids that are worth entering.
 */
static int
skip_ids_outside_window(struct txn *tx, uint64_t keep_cnt, struct id_place *at)
{
	if (keep_cnt >= RECENT_MAX ||
	    count_unindexed_bytes(tx) / MSG_HEAD_SIZE <= keep_cnt)
		return 0;
	if (update_recent_ids(tx) == -1)
		return -1;
	if (recent_ids_count(tx->recent) <= keep_cnt)
		return 0;
	/* Keep one more id, because keep_cnt may be 0 and nth counts from 1. */
	*at = recent_ids_locate_nth(tx->recent, keep_cnt + 1);
	tx->root->ids_first = tx->root->ids_next;
	return clear_table(tx, T_ID) == -1 ? -1 : clear_table(tx, T_ID_ORDER);
}

/*
 * Call id_walk_next(), and clean up at the first damage in the log.  An
 * interrupted bulk load may have entered the ids of the lost messages.  Its
 * rows must be deleted before other ids get their numbers.
 */
static int
read_next_id(struct txn *tx, struct id_walk *walk,
    struct queue_message *message, size_t *size)
{
	bool had_met_hole = walk->met_hole;
	int got = id_walk_next(tx->disk, walk, wal_tail(&tx->disk->log),
	    message, size);

	if (got != -1 && walk->met_hole && !had_met_hole &&
	    id_rows_del_from(tx, tx->root->ids_next) == -1)
		return -1;
	return got;
}

/* Enter the ids up to the end of the log.  The caller holds LOCK_APPEND. */
static int
index_ids_from_log(struct txn *tx)
{
	struct id_walk walk = { .at.pos = tx->root->ids_pos };
	struct queue_message message;
	uint64_t tail = wal_tail(&tx->disk->log), keep_cnt;
	size_t size;
	int got;

	if (count_unindexed_bytes(tx) == 0)
		return 0;
	if (count_ids_to_keep(tx, &keep_cnt) == -1 ||
	    skip_ids_outside_window(tx, keep_cnt, &walk.at) == -1)
		return -1;
	for (; (got = read_next_id(tx, &walk, &message, &size)) == 1;
	    walk.at.pos += size) {
		if (index_message_id(tx, &message, walk.at.batch_end) == -1)
			return -1;
		/*
		 * Drop up to two ids for each new one, so that an oversized
		 * table shrinks.
		 */
		for (int i = 0; i < 2; i++)
			if (tx->root->ids_next - tx->root->ids_first >
			    keep_cnt &&
			    delete_id_of_push(tx, tx->root->ids_first++) == -1)
				return -1;
	}
	tx->root->ids_pos = tail;
	return got;
}

int
ids_index_all(struct txn *tx)
{
	int rc;

	if (count_unindexed_bytes(tx) == 0)
		return 0;
	if (disk_lock(tx->disk, LOCK_APPEND) == -1)
		return -1;
	rc = index_ids_from_log(tx);
	disk_unlock(tx->disk, LOCK_APPEND);
	return rc;
}

bool
ids_may_be_unindexed_before(const struct txn *tx, uint64_t pos)
{
	return tx->root->ids_pos < pos && count_unindexed_bytes(tx) > 0;
}

uint64_t
ids_max_unindexed(const struct txn *tx)
{
	uint64_t window = attr_cached(tx->disk, ATTR_DEDUP_COUNT);
	uint64_t entered = tx->root->ids_next - tx->root->ids_first;

	if (entered >= window)
		return 0;
	return MIN(window - entered, LOAD_STEPS * tx->load_step);
}

bool
ids_should_bulk_load(const struct txn *tx)
{
	return attr_cached(tx->disk, ATTR_DEDUP_COUNT) >= LARGE_WINDOW &&
	    count_unindexed_bytes(tx) / MSG_HEAD_SIZE > tx->load_step &&
	    ids_max_unindexed(tx) > 0 && !index_is_in_memory(tx->index) &&
	    !fs_has_less_free(&tx->disk->files, LAG_ROOM);
}

int
ids_may_defer_indexing(struct txn *tx, uint64_t new_cnt)
{
	bool large = attr_cached(tx->disk, ATTR_DEDUP_COUNT) >= LARGE_WINDOW;

	if (count_unindexed_bytes(tx) == 0 ||
	    count_unindexed_bytes(tx) >= LAG_MAX ||
	    (large && new_cnt > ids_max_unindexed(tx)) ||
	    fs_has_less_free(&tx->disk->files, LAG_ROOM))
		return 0;
	if (update_recent_ids(tx) == -1)
		return -1;
	return !large ||
	    recent_ids_count(tx->recent) + new_cnt <= ids_max_unindexed(tx);
}

int
ids_catch_up(struct txn *tx)
{
	uint64_t keep_cnt;

	if (index_ids_from_log(tx) == -1 ||
	    count_ids_to_keep(tx, &keep_cnt) == -1)
		return -1;
	return expire_old_ids(tx, keep_cnt);
}

uint64_t
ids_count(const struct txn *tx)
{
	uint64_t cnt = tx->root->ids_next - tx->root->ids_first;

	return count_unindexed_bytes(tx) > 0 ?
	    cnt + recent_ids_count(tx->recent) : cnt;
}

/*
 * The checks continue when the window is full, because the reserved space is
 * lost when the queue is copied or the writer of a checkpoint is killed.
 */
uint64_t
ids_count_to_reserve(const struct txn *tx, uint64_t new_cnt)
{
	uint64_t window = attr_cached(tx->disk, ATTR_DEDUP_COUNT);
	uint64_t next_number = tx->root->ids_first + ids_count(tx);
	uint64_t future_cnt = next_number + new_cnt - tx->root->ids_first;

	if (next_number % RESERVE_STEP + new_cnt < RESERVE_STEP)
		return 0;
	return future_cnt < window ? future_cnt : window;
}

/* --- finding the message that has an id ---------------------------------- */

/*
 * Look up an id like id_row_get(), but ignore the rows of an unfinished bulk
 * load, whose messages may be lost.
 */
static int
find_indexed_id(struct txn *tx, const void *id, size_t len, struct id_row *row)
{
	struct id_digest digest = id_compute_digest(id, len);
	int got = id_row_get(tx, &digest, row);

	return got == 1 && row->number >= tx->root->ids_next ? 0 : got;
}

int
ids_find(struct txn *tx, const void *id, size_t len, uint64_t newer_cnt,
    struct id_original *original)
{
	uint64_t window = attr_cached(tx->disk, ATTR_DEDUP_COUNT);
	struct queue_message message;
	struct id_row row;
	int got;

	if (newer_cnt < window && count_unindexed_bytes(tx) > 0) {
		got = recent_ids_find(tx->recent, id, len, window - newer_cnt,
		    &message, &original->end);
		if (got == -1)
			return -1;
		if (got == 1) {
			original->seq = message.seq;
			return !is_id_expired(tx, (uint64_t)message.stored_ns);
		}
		newer_cnt += recent_ids_count(tx->recent);
	}
	if (newer_cnt >= window)
		return 0;
	if ((got = find_indexed_id(tx, id, len, &row)) != 1)
		return got;
	/* Old ids are deleted in steps, so the table may have expired ones. */
	if (tx->root->ids_next + newer_cnt - row.number > window ||
	    is_id_expired(tx, row.stored_ns))
		return 0;
	original->seq = row.seq;
	original->end = row.end;
	return 1;
}

int
ids_is_reused_after(struct txn *tx, const void *id, size_t len, uint64_t seq)
{
	struct id_row row;
	int got;

	if (ids_index_all(tx) == -1)
		return -1;
	got = find_indexed_id(tx, id, len, &row);
	return got == 1 ? row.seq > seq : got;
}

/* --- freeing ids for reuse ----------------------------------------------- */

/*
 * Advance *number to the next push that is the latest of its id, and set *seq
 * to its message.  Return 1, or 0 if there is none, or -1 on error.
 */
static int
find_next_remembered_id(struct txn *tx, uint64_t *number, uint64_t *seq)
{
	struct id_digest digest;
	struct id_row row;
	struct ikey key;
	struct ival value;
	int got;

	id_order_make_key(&key, *number);
	while ((got = index_seek(tx->index, &key, TABLE_PREFIX, &value)) == 1) {
		*number = ikey_get64(&key, TABLE_PREFIX);
		if ((got = is_latest_push_of_id(tx, *number, &value, &digest,
		    &row)) != 0)
			break;
		ikey_make_successor(&key);
	}
	if (got == 1)
		*seq = row.seq;
	return got;
}

int
ids_forget(struct txn *tx, uint64_t start, uint64_t end)
{
	uint64_t low = tx->root->ids_first, high = tx->root->ids_next;
	uint64_t middle, number, seq;
	int got;

	/* Pushes are numbered in the order of their messages, so bisect. */
	while (low < high) {
		number = middle = low + (high - low) / 2;
		if ((got = find_next_remembered_id(tx, &number, &seq)) == -1)
			return -1;
		if (got == 1 && seq < start)
			low = number + 1;
		else
			high = middle;
	}
	while ((got = find_next_remembered_id(tx, &low, &seq)) == 1 &&
	    seq < end)
		if (delete_id_of_push(tx, low++) == -1)
			return -1;
	return got == -1 ? -1 : 0;
}

int
ids_forget_unfinished(struct txn *tx, const struct group *group, uint64_t end)
{
	uint64_t seq = 0, next;
	struct range range;
	int got;

	/* Enter lagging ids first, or they would come back afterwards. */
	if (ids_index_all(tx) == -1)
		return -1;
	for (; seq < end; seq = next) {
		if ((got = done_find(tx, group->no, seq, &range)) == 1) {
			next = range.end;
			continue;
		}
		if (got == -1 ||
		    (got = done_find_next(tx, group->no, seq, &range)) == -1)
			return -1;
		next = got == 1 && range.start < end ? range.start : end;
		if (ids_forget(tx, seq, next) == -1)
			return -1;
	}
	return 0;
}

int
ids_count_forgotten(struct txn *tx, uint64_t *cnt)
{
	struct ikey key;
	int got;

	*cnt = tx->root->ids_next;
	id_order_make_key(&key, 0);
	while ((got = index_seek(tx->index, &key, TABLE_PREFIX, NULL)) == 1) {
		(*cnt)--;
		ikey_make_successor(&key);
	}
	return got;
}

/* --- after the log has lost messages ------------------------------------- */

int
ids_truncate(struct txn *tx, uint64_t seq, uint64_t pos)
{
	struct root *root = tx->root;
	uint64_t number;
	struct id_digest digest;
	struct id_row row;
	struct ikey key;
	struct ival value;
	int got;

	id_order_make_key(&key, UINT64_MAX);
	while ((got = index_seek_back(tx->index, &key, TABLE_PREFIX,
	    &value)) == 1) {
		number = ikey_get64(&key, TABLE_PREFIX);
		if ((got = is_latest_push_of_id(tx, number, &value, &digest,
		    &row)) == -1)
			return -1;
		if (got == 1 && row.seq < seq)
			break;
		if (delete_id_of_push(tx, number) == -1)
			return -1;
		root->ids_next = number;
	}
	if (got == -1)
		return -1;
	if (root->ids_pos > pos)
		root->ids_pos = pos;
	return 0;
}
