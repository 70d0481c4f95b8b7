/*
 * dedup_ids: which ids were pushed within the window.
 *
 * An id is known by its SHA-256, and belongs to the latest message that was
 * pushed with it.  The table is filled from the log, never by who pushes: what
 * is in it is what was appended, also after a crash between the two.  It is
 * consulted under INDEX and APPEND.
 *
 * So the table may lag behind the log, and a stream of pushes lets it: the
 * producer finds the ids after root->ids_pos with recent_ids.h.  The next process that
 * needs the table enters only those that are still in the window by then.
 * LMDB keeps the pages that this changes in private memory, so a producer's memory
 * depends on the size of the window, not on how much it pushes.
 *
 * A large window is too much for that.  Its ids lag only while it is filling,
 * and only as far as recent_ids.h reaches; then id_bulk_load.h enters them.
 *
 * The id of a message that was purged or removed is deleted from the table.
 * verbs/id_rule.c decides whether any other message still holds its id.
 */

#include "dedup_ids.h"

#include <sys/param.h>

#include <string.h>

#include "lib/queue/dir/disk/due.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "attributes.h"
#include "id_rows.h"
#include "recent_ids.h"
#include "message_state.h"

#define EXPIRE_STEP	64
#define RESERVE_STEP	256U		/* ids between two looks at the reserve */
#define WINDOW_MAX	(RECENT_MAX / 2)	/* From here on it is large. */
#define LAG_MAX		(UINT64_C(128) << 20)	/* bytes that others must read */
#define LAG_ROOM	(UINT64_C(128) << 20)	/* free, for catching up later */

_Static_assert(RECENT_MAX / LOAD_STEPS >= LOAD_STEP_IDS,
    "a producer must find all ids that lag in a large window");

/*
 * Whether the push with that number is the latest of its id: 1, 0, -1.  v is
 * its entry in T_ID_ORDER.  After 1, *sum and *row are those of the id.
 */
static int
is_latest(struct txn *tx, uint64_t number, const struct ival *v,
    struct id_digest *sum, struct id_row *row)
{
	int got;

	if (v->tail_len != sizeof(sum->bytes))
		return 0;
	memcpy(sum->bytes, v->tail, sizeof(sum->bytes));
	got = id_row_get(tx, sum, row);
	return got == 1 && row->number != number ? 0 : got;
}

static int
drop(struct txn *tx, uint64_t number)
{
	struct id_digest sum;
	struct id_row row;
	struct ikey k;
	struct ival v;
	int got;

	id_order_make_key(&k, number);
	if ((got = index_get(tx->index, &k, &v)) != 1)
		return got;
	if (index_del(tx->index, &k) == -1)
		return -1;
	if ((got = is_latest(tx, number, &v, &sum, &row)) != 1)
		return got;
	return id_row_del(tx, &sum);
}

static int
add(struct txn *tx, const struct queue_message *m, uint64_t end)
{
	struct id_digest sum = id_compute_digest(m->id, m->id_len);
	struct id_row row;
	struct ikey old;
	int got = id_row_get(tx, &sum, &row);

	if (got == 1) {
		id_order_make_key(&old, row.number);
		got = index_del(tx->index, &old);
	}
	if (got == -1)
		return -1;
	row = (struct id_row){ .seq = m->seq, .end = end,
	    .number = tx->root->ids_next, .stored_ns = (uint64_t)m->stored_ns };
	if (id_row_put(tx, &sum, &row) == -1)
		return -1;
	return id_order_append(tx, &sum);
}

/*
 * Is the id of a message that was stored then too old?  A time that is still to
 * come is of before the wall clock was set back.
 */
static bool
expired(const struct txn *tx, uint64_t stored_ns)
{
	struct now now = due_now(tx->disk);
	uint64_t then = stored_ns > now.wall ? now.steady : now.wall;

	return (then > stored_ns ? then - stored_ns :
	    stored_ns - then) > attr_cached(tx->disk, ATTR_DEDUP_NS);
}

/* Delete some ids that are too old, or not among the last `most`. */
static int
expire(struct txn *tx, uint64_t most)
{
	struct root *root = tx->root;
	struct id_digest sum;
	struct id_row row;
	struct ikey k;
	struct ival v;
	int got;

	for (int i = 0; i < EXPIRE_STEP &&
	    root->ids_first < root->ids_next; i++) {
		id_order_make_key(&k, root->ids_first);
		if ((got = index_seek(tx->index, &k, 1, &v)) == -1)
			return -1;
		root->ids_first = got == 0 ? root->ids_next :
		    ikey_get64(&k, 1);
		if (got == 0)
			break;
		if (root->ids_next - root->ids_first <= most) {
			got = is_latest(tx, root->ids_first, &v, &sum, &row);
			if (got == -1)
				return -1;
			if (got == 1 && !expired(tx, row.stored_ns))
				break;
		}
		if (drop(tx, root->ids_first) == -1)
			return -1;
		root->ids_first++;
	}
	return 0;
}

/* --- following the log --------------------------------------------------- */

/* Bytes of the log whose ids are not in the table yet. */
static uint64_t
lag(const struct txn *tx)
{
	uint64_t end = word_get(&tx->disk->page.ctl->ids_end);

	if (end > wal_tail(&tx->disk->log))	/* its append failed */
		end = wal_tail(&tx->disk->log);
	return end > tx->root->ids_pos ? end - tx->root->ids_pos : 0;
}

/*
 * How many ids the table must keep.  A power cut takes away the ones that are not
 * durable, which brings older ones back into the window.  While the journal is
 * replayed, the size of the window is not known yet.
 */
static int
to_keep(struct txn *tx, uint64_t *keep)
{
	const struct wal *log = &tx->disk->log;
	uint64_t unsure = wal_tail_seq(log) - wal_durable(log).seq;

	*keep = UINT64_MAX;
	if (tx->root->applied != wal_tail(&tx->disk->journal))
		return 0;
	if (attr_get(tx, ATTR_DEDUP_COUNT, keep) == -1)
		return -1;
	*keep += unsure < WINDOW_MAX ? unsure : WINDOW_MAX;
	return 0;
}

static int
follow(struct txn *tx)
{
	if (tx->recent == NULL &&
	    (tx->recent = recent_ids_open(tx->disk)) == NULL)
		return -1;
	return recent_ids_follow_log(tx->recent, tx->root->ids_pos);
}

static int
empty_table(struct txn *tx, unsigned char table)
{
	struct ikey k;
	int got;

	ikey_init(&k, table);
	while ((got = index_seek(tx->index, &k, 1, NULL)) == 1)
		if (index_del(tx->index, &k) == -1)
			return -1;
	return got;
}

/* If more than `keep` ids are new, begin again with the last of them, at *at. */
static int
skip_ahead(struct txn *tx, uint64_t keep, struct id_place *at)
{
	if (keep >= RECENT_MAX || lag(tx) / MSG_HEAD_SIZE <= keep)
		return 0;
	if (follow(tx) == -1)
		return -1;
	if (recent_ids_count(tx->recent) <= keep)
		return 0;
	/* keep may be 0 */
	*at = recent_ids_locate_nth(tx->recent, keep + 1);
	tx->root->ids_first = tx->root->ids_next;
	return empty_table(tx, T_ID) == -1 ? -1 : empty_table(tx, T_ID_ORDER);
}

/*
 * As id_walk_next().  An unfinished load may have entered the ids of messages
 * that are lost by now.  Its rows must go at the first hole, before other ids
 * get their numbers.
 */
static int
next_to_enter(struct txn *tx, struct id_walk *walk, struct queue_message *m,
    size_t *size)
{
	bool had_met_hole = walk->met_hole;
	int got = id_walk_next(tx->disk, walk, wal_tail(&tx->disk->log), m,
	    size);

	if (got != -1 && walk->met_hole && !had_met_hole &&
	    id_rows_del_from(tx, tx->root->ids_next) == -1)
		return -1;
	return got;
}

/* Under APPEND: bring the table up to the log's tail. */
static int
catch_up(struct txn *tx)
{
	struct id_walk walk = { .at.pos = tx->root->ids_pos };
	struct queue_message m;
	uint64_t tail = wal_tail(&tx->disk->log), keep;
	size_t size;
	int got;

	if (lag(tx) == 0)
		return 0;
	if (to_keep(tx, &keep) == -1 || skip_ahead(tx, keep, &walk.at) == -1)
		return -1;
	for (; (got = next_to_enter(tx, &walk, &m, &size)) == 1;
	    walk.at.pos += size) {
		if (add(tx, &m, walk.at.batch_end) == -1)
			return -1;
		/* Two for one, so that a table that is too large shrinks. */
		for (int i = 0; i < 2; i++)
			if (tx->root->ids_next - tx->root->ids_first > keep &&
			    drop(tx, tx->root->ids_first++) == -1)
				return -1;
	}
	tx->root->ids_pos = tail;
	return got;
}

int
ids_enter_all(struct txn *tx)
{
	int r;

	if (lag(tx) == 0)
		return 0;
	if (disk_lock(tx->disk, LOCK_APPEND) == -1)
		return -1;
	r = catch_up(tx);
	disk_unlock(tx->disk, LOCK_APPEND);
	return r;
}

bool
ids_may_lack_before(const struct txn *tx, uint64_t pos)
{
	return tx->root->ids_pos < pos && lag(tx) > 0;
}

uint64_t
ids_max_lagging(const struct txn *tx)
{
	uint64_t window = attr_cached(tx->disk, ATTR_DEDUP_COUNT);
	uint64_t entered = tx->root->ids_next - tx->root->ids_first;

	if (entered >= window)
		return 0;
	return MIN(window - entered, LOAD_STEPS * tx->load_step);
}

bool
ids_should_load(const struct txn *tx)
{
	return attr_cached(tx->disk, ATTR_DEDUP_COUNT) >= WINDOW_MAX &&
	    lag(tx) / MSG_HEAD_SIZE > tx->load_step &&
	    ids_max_lagging(tx) > 0 && !index_is_in_memory(tx->index) &&
	    !fs_has_less_free(&tx->disk->files, LAG_ROOM);
}

int
ids_may_lag(struct txn *tx, uint64_t more)
{
	bool large = attr_cached(tx->disk, ATTR_DEDUP_COUNT) >= WINDOW_MAX;

	if (lag(tx) == 0 || lag(tx) >= LAG_MAX ||
	    (large && more > ids_max_lagging(tx)) ||
	    fs_has_less_free(&tx->disk->files, LAG_ROOM))
		return 0;
	if (follow(tx) == -1)
		return -1;
	return !large ||
	    recent_ids_count(tx->recent) + more <= ids_max_lagging(tx);
}

int
ids_catch_up(struct txn *tx)
{
	uint64_t keep;

	if (catch_up(tx) == -1 || to_keep(tx, &keep) == -1)
		return -1;
	return expire(tx, keep);
}

uint64_t
ids_count(const struct txn *tx)
{
	uint64_t cnt = tx->root->ids_next - tx->root->ids_first;

	return lag(tx) > 0 ? cnt + recent_ids_count(tx->recent) : cnt;
}

/* Even with a full window: a copy or a killed checkpoint loses the reserve. */
uint64_t
ids_count_to_reserve(const struct txn *tx, uint64_t more)
{
	uint64_t window = attr_cached(tx->disk, ATTR_DEDUP_COUNT);
	uint64_t next = tx->root->ids_first + ids_count(tx);
	uint64_t then = next + more - tx->root->ids_first;

	if (next % RESERVE_STEP + more < RESERVE_STEP)
		return 0;
	return then < window ? then : window;
}

/* --- whose id it is ------------------------------------------------------ */

/* A row of an unfinished load does not count: its message may be lost. */
static int
find(struct txn *tx, const void *id, size_t len, struct id_row *row)
{
	struct id_digest sum = id_compute_digest(id, len);
	int got = id_row_get(tx, &sum, row);

	return got == 1 && row->number >= tx->root->ids_next ? 0 : got;
}

int
ids_find(struct txn *tx, const void *id, size_t len, uint64_t ahead,
    struct id_original *original)
{
	uint64_t window = attr_cached(tx->disk, ATTR_DEDUP_COUNT);
	struct queue_message m;
	struct id_row row;
	int got;

	if (ahead < window && lag(tx) > 0) {
		got = recent_ids_find(tx->recent, id, len, window - ahead, &m,
		    &original->end);
		if (got == -1)
			return -1;
		if (got == 1) {
			original->seq = m.seq;
			return !expired(tx, (uint64_t)m.stored_ns);
		}
		ahead += recent_ids_count(tx->recent);
	}
	if (ahead >= window)
		return 0;
	if ((got = find(tx, id, len, &row)) != 1)
		return got;
	/* Expiry goes in steps: what should have gone does not count. */
	if (tx->root->ids_next + ahead - row.number > window ||
	    expired(tx, row.stored_ns))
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

	if (ids_enter_all(tx) == -1)
		return -1;
	got = find(tx, id, len, &row);
	return got == 1 ? row.seq > seq : got;
}

/* --- giving ids back ----------------------------------------------------- */

/* The first number from *number on that is the latest push of its id. */
static int
next_latest(struct txn *tx, uint64_t *number, uint64_t *seq)
{
	struct id_digest sum;
	struct id_row row;
	struct ikey k;
	struct ival v;
	int got;

	id_order_make_key(&k, *number);
	while ((got = index_seek(tx->index, &k, 1, &v)) == 1) {
		*number = ikey_get64(&k, 1);
		if ((got = is_latest(tx, *number, &v, &sum, &row)) != 0)
			break;
		ikey_advance(&k);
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

	/* The numbers of ids grow with those of their messages. */
	while (low < high) {
		number = middle = low + (high - low) / 2;
		if ((got = next_latest(tx, &number, &seq)) == -1)
			return -1;
		if (got == 1 && seq < start)
			low = number + 1;
		else
			high = middle;
	}
	while ((got = next_latest(tx, &low, &seq)) == 1 && seq < end)
		if (drop(tx, low++) == -1)
			return -1;
	return got == -1 ? -1 : 0;
}

int
ids_forget_unfinished(struct txn *tx, const struct group *g, uint64_t end)
{
	uint64_t seq = 0, next;
	struct range r;
	int got;

	/* Those that come later are not given back. */
	if (ids_enter_all(tx) == -1)
		return -1;
	for (; seq < end; seq = next) {
		if ((got = done_find(tx, g->no, seq, &r)) == 1) {
			next = r.end;
			continue;
		}
		if (got == -1 ||
		    (got = done_find_next(tx, g->no, seq, &r)) == -1)
			return -1;
		next = got == 1 && r.start < end ? r.start : end;
		if (ids_forget(tx, seq, next) == -1)
			return -1;
	}
	return 0;
}

int
ids_count_forgotten(struct txn *tx, uint64_t *cnt)
{
	struct ikey k;
	int got;

	*cnt = tx->root->ids_next;
	id_order_make_key(&k, 0);
	while ((got = index_seek(tx->index, &k, 1, NULL)) == 1) {
		(*cnt)--;
		ikey_advance(&k);
	}
	return got;
}

/* --- what the log has lost ----------------------------------------------- */

int
ids_truncate(struct txn *tx, uint64_t seq, uint64_t pos)
{
	struct root *root = tx->root;
	uint64_t number;
	struct id_digest sum;
	struct id_row row;
	struct ikey k;
	struct ival v;
	int got;

	id_order_make_key(&k, UINT64_MAX);
	while ((got = index_seek_back(tx->index, &k, 1, &v)) == 1) {
		number = ikey_get64(&k, 1);
		if ((got = is_latest(tx, number, &v, &sum, &row)) == -1)
			return -1;
		if (got == 1 && row.seq < seq)
			break;
		if (drop(tx, number) == -1)
			return -1;
		root->ids_next = number;
	}
	if (got == -1)
		return -1;
	if (root->ids_pos > pos)
		root->ids_pos = pos;
	return 0;
}
