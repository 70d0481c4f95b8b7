/*
 * ids: which ids were pushed within the window.
 *
 * An id is known by its SHA-256, and belongs to the latest message that was
 * pushed with it.  The table is filled from the log, never by who pushes: what
 * is in it is what was appended, also after a crash between the two.  It is
 * consulted under INDEX and APPEND.
 *
 * A message that was given up gives its id back, so that it can be pushed
 * again.  While it is dead, that follows from the dead letter; an id whose
 * message was purged or removed is deleted from the table.
 */

#include "ids.h"

#include <sha2.h>
#include <string.h>

#include "lib/queue/dir/disk/due.h"
#include "lib/queue/dir/disk/msg.h"
#include "rows.h"

#define EXPIRE_STEP	64

static void
id_key(struct ikey *k, const void *sum)
{
	ikey_init(k, T_ID);
	ikey_bytes(k, sum, SHA256_DIGEST_LENGTH);
}

static void
order_key(struct ikey *k, uint64_t number)
{
	ikey_init(k, T_ID_ORDER);
	ikey_u64(k, number);
}

static void
digest(const void *id, size_t len, unsigned char out[SHA256_DIGEST_LENGTH])
{
	SHA2_CTX ctx;

	SHA256Init(&ctx);
	SHA256Update(&ctx, id, len);
	SHA256Final(out, &ctx);
}

/*
 * Whether the push with that number is the latest of its id: 1, 0, -1.  v is
 * what stands in the order, then what is known of the id, whose key k is.
 */
static int
is_latest(struct txn *tx, uint64_t number, struct ival *v, struct ikey *k)
{
	int got;

	if (v->tail_len != SHA256_DIGEST_LENGTH)
		return 0;
	id_key(k, v->tail);
	got = index_get(tx->index, k, v);
	return got == 1 && v->w[2] != number ? 0 : got;
}

static int
drop(struct txn *tx, uint64_t number)
{
	struct ikey k;
	struct ival v;
	int got;

	order_key(&k, number);
	if ((got = index_get(tx->index, &k, &v)) != 1)
		return got;
	if (index_del(tx->index, &k) == -1)
		return -1;
	if ((got = is_latest(tx, number, &v, &k)) != 1)
		return got;
	return index_del(tx->index, &k) == -1 ? -1 : 0;
}

static int
add(struct txn *tx, const struct queue_message *m, uint64_t end)
{
	struct root *root = tx->root;
	unsigned char sum[SHA256_DIGEST_LENGTH];
	struct ikey k, old;
	struct ival v;
	int got;

	digest(m->id, m->id_len, sum);
	id_key(&k, sum);
	if ((got = index_get(tx->index, &k, &v)) == 1) {
		order_key(&old, v.w[2]);
		got = index_del(tx->index, &old);
	}
	if (got == -1)
		return -1;
	v.n = 4;
	v.tail_len = 0;
	v.w[0] = m->seq;
	v.w[1] = end;
	v.w[2] = root->ids_next;
	v.w[3] = (uint64_t)m->stored_ns;
	if (index_put(tx->index, &k, &v) == -1)
		return -1;
	order_key(&k, root->ids_next++);
	v.n = 0;
	v.tail_len = sizeof(sum);
	memcpy(v.tail, sum, sizeof(sum));
	return index_put(tx->index, &k, &v);
}

int
ids_catch_up(struct txn *tx)
{
	uint64_t tail = wal_tail(&tx->disk->log), end = 0;
	uint64_t pos = tx->root->ids_pos;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	int got;

	if (pos >= word_get(&tx->disk->page.ctl->ids_end))
		return 0;
	while (pos < tail) {
		got = msg_item(&tx->disk->log_rd, &pos, tail, &b, &h, &m);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_BATCH) {
			end = pos + WAL_BATCH_SIZE + b.body_len;
			pos = b.flags & MSG_IDS ? pos + WAL_BATCH_SIZE : end;
		} else if (got == ITEM_MESSAGE) {
			pos += h.size;
			if (m.id != NULL &&
			    add(tx, &m, end > pos ? end : pos) == -1)
				return -1;
		}
	}
	tx->root->ids_pos = tail;
	return 0;
}

int
ids_all(struct txn *tx)
{
	int r;

	if (tx->root->ids_pos >= word_get(&tx->disk->page.ctl->ids_end))
		return 0;
	if (disk_lock(tx->disk, LOCK_APPEND) == -1)
		return -1;
	r = ids_catch_up(tx);
	disk_unlock(tx->disk, LOCK_APPEND);
	return r;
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
	    stored_ns - then) > attr_now(tx->disk, ATTR_DEDUP_NS);
}

int
ids_expire(struct txn *tx)
{
	struct root *root = tx->root;
	uint64_t most = attr_now(tx->disk, ATTR_DEDUP_COUNT);
	struct ikey k, id;
	struct ival v;
	int got;

	for (int i = 0; i < EXPIRE_STEP &&
	    root->ids_first < root->ids_next; i++) {
		order_key(&k, root->ids_first);
		if ((got = index_seek(tx->index, &k, 1, &v)) == -1)
			return -1;
		root->ids_first = got == 0 ? root->ids_next :
		    ikey_get64(&k, 1);
		if (got == 0)
			break;
		if (root->ids_next - root->ids_first <= most) {
			if ((got = is_latest(tx, root->ids_first, &v,
			    &id)) == -1)
				return -1;
			if (got == 1 && !expired(tx, v.w[3]))
				break;
		}
		if (drop(tx, root->ids_first) == -1)
			return -1;
		root->ids_first++;
	}
	return 0;
}

/* --- whose id it is ------------------------------------------------------ */

static int
find(struct txn *tx, const void *id, size_t len, struct ival *v)
{
	unsigned char sum[SHA256_DIGEST_LENGTH];
	struct ikey k;

	digest(id, len, sum);
	id_key(&k, sum);
	return index_get(tx->index, &k, v);
}

/*
 * Does the group still have something to do with the message?  One that a
 * stream consumer has in hand is on its way out: it may be what is pushed.
 */
static int
wants(struct txn *tx, const struct group *g, uint64_t seq)
{
	struct claim_row c;
	struct range r;
	int got = done_find(tx, g->no, seq, &r);

	if (got != 0)
		return got == -1 ? -1 : 0;
	if ((got = claim_covers(tx, g->no, seq, &c)) != 1)
		return got == -1 ? -1 : 1;
	return (c.flags & (CLAIM_RUN | CLAIM_LEASE)) != 0;
}

/* Dead in any group, the message has given its id back. */
static int
keeps_id(struct txn *tx, uint64_t seq, bool moved)
{
	uint64_t first = seq;
	bool wanted = !moved;
	struct dead_row d;
	int got;

	for (size_t i = 0; i < tx->groups_cnt; i++) {
		const struct group *g = &tx->groups[i];

		got = g->dead == 0 ? 0 : dead_get(tx, g->no, &first, &d, NULL);
		if (got == 1 && first == seq)
			return 0;
		first = seq;
		if (got != -1 && !wanted && (got = wants(tx, g, seq)) == 1)
			wanted = true;
		if (got == -1)
			return -1;
	}
	return wanted;
}

int
ids_find(struct txn *tx, const void *id, size_t len, uint64_t ahead, bool moved,
    uint64_t *seq, uint64_t *end)
{
	const struct root *root = tx->root;
	struct ival v;
	int got;

	if ((got = find(tx, id, len, &v)) != 1)
		return got;
	/* Expiry goes in steps: what should have gone does not count. */
	if (root->ids_next + ahead - v.w[2] > attr_now(tx->disk,
	    ATTR_DEDUP_COUNT) || expired(tx, v.w[3]))
		return 0;
	*seq = v.w[0];
	*end = v.w[1];
	return keeps_id(tx, *seq, moved);
}

int
ids_pushed_after(struct txn *tx, const void *id, size_t len, uint64_t seq)
{
	struct ival v;
	int got;

	if (ids_all(tx) == -1)
		return -1;
	got = find(tx, id, len, &v);
	return got == 1 ? v.w[0] > seq : got;
}

/* --- giving ids back ----------------------------------------------------- */

/* The first number from *number on that is the latest push of its id. */
static int
next_latest(struct txn *tx, uint64_t *number, uint64_t *seq)
{
	struct ikey k, id;
	struct ival v;
	int got;

	order_key(&k, *number);
	while ((got = index_seek(tx->index, &k, 1, &v)) == 1) {
		*number = ikey_get64(&k, 1);
		if ((got = is_latest(tx, *number, &v, &id)) != 0)
			break;
		ikey_after(&k);
	}
	if (got == 1)
		*seq = v.w[0];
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
ids_give_back(struct txn *tx, const struct group *g, uint64_t end)
{
	uint64_t seq = 0, next;
	struct range r;
	int got;

	/* Those that come later are not given back. */
	if (ids_all(tx) == -1)
		return -1;
	for (; seq < end; seq = next) {
		if ((got = done_find(tx, g->no, seq, &r)) == 1) {
			next = r.end;
			continue;
		}
		if (got == -1 || (got = done_next(tx, g->no, seq, &r)) == -1)
			return -1;
		next = got == 1 && r.start < end ? r.start : end;
		if (ids_forget(tx, seq, next) == -1)
			return -1;
	}
	return 0;
}

/* --- what the log has lost ----------------------------------------------- */

int
ids_cut(struct txn *tx, uint64_t seq, uint64_t pos)
{
	struct root *root = tx->root;
	uint64_t number;
	struct ikey k, id;
	struct ival v;
	int got;

	order_key(&k, UINT64_MAX);
	while ((got = index_seek_back(tx->index, &k, 1, &v)) == 1) {
		number = ikey_get64(&k, 1);
		if ((got = is_latest(tx, number, &v, &id)) == -1)
			return -1;
		if (got == 1 && v.w[0] < seq)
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
