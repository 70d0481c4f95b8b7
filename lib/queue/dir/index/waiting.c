/*
 * waiting: what waits below a group's cursor, and why.
 *
 * A message without a key stands in ready, or in waiting until its time.  Of
 * the messages of one key that the cursor has passed, at most one, the
 * earliest, stands there too: the key's leader.  The others are parked behind
 * it.  While a message of the key is taken there is no leader at all.
 */

#include "waiting.h"

#include "message_state.h"

#define VIEW_PREFIX	5U	/* table, view */
#define TRASH_STEP	200	/* entries deleted a transaction */

/* --- entries ------------------------------------------------------------- */

static int
entry_put(struct txn *tx, const struct ikey *k, const struct entry *e)
{
	struct ival v;		/* too large to be zeroed for each message */

	v.n = 5;
	v.tail_len = 0;
	v.w[0] = e->count;
	v.w[1] = e->pos;
	v.w[2] = e->end;
	v.w[3] = e->key_hash;
	v.w[4] = e->due_ns;
	return index_put(tx->index, k, &v);
}

static void
entry_from(const struct ikey *k, const struct ival *v, struct entry *e)
{
	e->seq = ikey_get64(k, k->len - 8);
	e->count = v->w[0];
	e->pos = v->w[1];
	e->end = v->w[2];
	e->key_hash = v->w[3];
	e->due_ns = v->w[4];
}

static void
ready_key(struct ikey *k, const struct group *g, uint64_t key_hash,
    uint64_t seq)
{
	ikey_init(k, T_READY);
	ikey_append_u32(k, g->view);
	ikey_append_u16(k,
	    key_hash == 0 ? 0 : 1 + (unsigned int)(key_hash % LANES));
	ikey_append_u64(k, seq);
}

static void
wait_key(struct ikey *k, const struct group *g, uint64_t due, uint64_t seq)
{
	ikey_init(k, T_WAIT);
	ikey_append_u32(k, g->view);
	ikey_append_u64(k, due);
	ikey_append_u64(k, seq);
}

static void
parked_key(struct ikey *k, const struct group *g, uint64_t key_hash,
    uint64_t seq)
{
	ikey_init(k, T_PARKED);
	ikey_append_u32(k, g->view);
	ikey_append_u64(k, key_hash);
	ikey_append_u64(k, seq);
}

/* Where it can be taken from: ready, or waiting for its time. */
static int
place(struct txn *tx, struct group *g, const struct entry *e)
{
	struct ikey k;

	g->dirty = true;
	if (e->due_ns != 0) {
		wait_key(&k, g, e->due_ns, e->seq);
		g->waiting += e->count;
	} else {
		ready_key(&k, g, e->key_hash, e->seq);
		g->ready += e->count;
	}
	return entry_put(tx, &k, e);
}

/* Undo place; e is filled in. 1, 0 it is not there, -1. */
static int
displace(struct txn *tx, struct group *g, uint64_t key_hash, uint64_t due,
    uint64_t seq, struct entry *e)
{
	struct ikey k;
	struct ival v;
	int got;

	if (due != 0)
		wait_key(&k, g, due, seq);
	else
		ready_key(&k, g, key_hash, seq);
	if ((got = index_get(tx->index, &k, &v)) != 1)
		return got;
	entry_from(&k, &v, e);
	if (due != 0)
		g->waiting -= e->count;
	else
		g->ready -= e->count;
	g->dirty = true;
	return index_del(tx->index, &k);
}

/* --- keys ---------------------------------------------------------------- */

int
view_get_key_row(struct txn *tx, const struct group *g, uint64_t key_hash,
    struct key_row *row)
{
	const struct key_row *cached = key_cache_get_row(&tx->keys, g->view,
	    key_hash);

	if (cached == NULL)
		return -1;
	*row = *cached;
	return key_is_in_use(row);
}

static int
key_put(struct txn *tx, struct group *g, uint64_t key_hash,
    const struct key_row *row)
{
	struct key_row *cached = key_cache_get_row(&tx->keys, g->view,
	    key_hash);

	if (cached == NULL)
		return -1;
	g->blocked += (row->parked > 0) - (cached->parked > 0);
	g->parked += row->parked - cached->parked;
	g->dirty = true;
	*cached = *row;
	return 0;
}

/* Let the earliest message of a key that nobody has taken lead. */
static int
elect(struct txn *tx, struct group *g, uint64_t key_hash, struct key_row *row)
{
	struct entry e, old;
	struct ikey k;
	struct ival v;
	int got;

	if (row->claimed > 0 || row->parked == 0)
		return 0;
	parked_key(&k, g, key_hash, 0);
	if ((got = index_seek(tx->index, &k, VIEW_PREFIX + 8, &v)) != 1) {
		if (got == 0)
			index_mark_broken(tx->index);
		return -1;
	}
	entry_from(&k, &v, &e);
	if (row->leader != 0 && row->leader - 1 < e.seq)
		return 0;
	if (index_del(tx->index, &k) == -1)
		return -1;
	row->parked--;
	if (row->leader != 0) {
		if ((got = displace(tx, g, key_hash, row->leader_due,
		    row->leader - 1, &old)) != 1) {
			if (got == 0)
				index_mark_broken(tx->index);
			return -1;
		}
		parked_key(&k, g, key_hash, old.seq);
		if (entry_put(tx, &k, &old) == -1)
			return -1;
		row->parked++;
	}
	row->leader = e.seq + 1;
	row->leader_due = e.due_ns;
	return place(tx, g, &e);
}

/* --- looking ------------------------------------------------------------- */

int
view_find_ready(struct txn *tx, const struct group *g, unsigned int *lane,
    uint64_t seq, struct entry *e)
{
	struct ikey k;
	struct ival v;
	int got;

	ikey_init(&k, T_READY);
	ikey_append_u32(&k, g->view);
	ikey_append_u16(&k, *lane);
	ikey_append_u64(&k, seq);
	if ((got = index_seek(tx->index, &k, VIEW_PREFIX, &v)) == 1) {
		*lane = ikey_get16(&k, VIEW_PREFIX);
		entry_from(&k, &v, e);
	}
	return got;
}

int
view_find_delayed(struct txn *tx, const struct group *g, uint64_t due,
    uint64_t seq, struct entry *e)
{
	struct ikey k;
	struct ival v;
	int got;

	wait_key(&k, g, due, seq);
	if ((got = index_seek(tx->index, &k, VIEW_PREFIX, &v)) == 1)
		entry_from(&k, &v, e);
	return got;
}

int
view_find_parked(struct txn *tx, const struct group *g, uint64_t key_hash,
    uint64_t seq, struct entry *e)
{
	struct ikey k;
	struct ival v;
	int got;

	parked_key(&k, g, key_hash, seq);
	if ((got = index_seek(tx->index, &k, VIEW_PREFIX + 8, &v)) == 1)
		entry_from(&k, &v, e);
	return got;
}

int
view_next_parked(struct txn *tx, const struct group *g, struct entry *e)
{
	struct ikey k;
	struct ival v;
	int got;

	parked_key(&k, g, e->key_hash, e->seq);
	if ((got = index_seek(tx->index, &k, VIEW_PREFIX, &v)) == 1)
		entry_from(&k, &v, e);
	return got;
}

int
view_promote_due(struct txn *tx, struct group *g, const struct now *now,
    unsigned int most, bool *more)
{
	uint64_t due = 0, seq = 0;
	struct key_row row;
	struct entry e = { .seq = 0 };
	struct ikey k;
	int got;

	*more = false;
	while (g->waiting > 0 &&
	    (got = view_find_delayed(tx, g, due, seq, &e)) != 0) {
		if (got == -1)
			return -1;
		if (e.due_ns > now->steady)
			return 0;
		due = e.due_ns;
		seq = e.seq + 1;
		if (!due_passed(now, due))
			continue;	/* the wall clock was set back */
		if (most-- == 0) {
			*more = true;
			return 0;
		}
		if (displace(tx, g, e.key_hash, e.due_ns, e.seq, &e) == -1)
			return -1;
		ready_key(&k, g, e.key_hash, e.seq);
		g->ready += e.count;
		if (entry_put(tx, &k, &e) == -1)
			return -1;
		if (e.key_hash == 0)
			continue;
		if (view_get_key_row(tx, g, e.key_hash, &row) == -1)
			return -1;
		row.leader_due = 0;
		if (key_put(tx, g, e.key_hash, &row) == -1)
			return -1;
	}
	return 0;
}

/* --- what happens to messages -------------------------------------------- */

int
view_add(struct txn *tx, struct group *g, const struct entry *e)
{
	struct key_row row;
	struct ikey k;

	if (e->key_hash == 0)
		return place(tx, g, e);
	if (view_get_key_row(tx, g, e->key_hash, &row) == -1)
		return -1;
	if (!key_is_in_use(&row)) {
		row.leader = e->seq + 1;
		row.leader_due = e->due_ns;
		if (place(tx, g, e) == -1)
			return -1;
	} else {
		parked_key(&k, g, e->key_hash, e->seq);
		if (entry_put(tx, &k, e) == -1)
			return -1;
		row.parked++;
		if ((row.leader == 0 || e->seq < row.leader) &&
		    elect(tx, g, e->key_hash, &row) == -1)
			return -1;
	}
	return key_put(tx, g, e->key_hash, &row);
}

/* A run of plain messages, out of whichever runs hold them. */
static int
remove_plain(struct txn *tx, struct group *g, const struct entry *e)
{
	uint64_t at = e->seq, last = e->seq + e->count;
	struct entry old, part;
	struct ikey k;
	struct ival v;
	int got;

	if (e->due_ns != 0) {
		got = displace(tx, g, 0, e->due_ns, e->seq, &old);
		if (got != 0)
			return got == -1 ? -1 : 0;
	}
	/* The run that covers the first one, then those that follow. */
	ready_key(&k, g, 0, at);
	if ((got = index_seek_back(tx->index, &k, VIEW_PREFIX + 2, &v)) == -1)
		return -1;
	if (got == 1) {
		entry_from(&k, &v, &old);
		if (old.seq + old.count <= at)
			got = 0;
	}
	if (got == 0) {
		ready_key(&k, g, 0, at);
		got = index_seek(tx->index, &k, VIEW_PREFIX + 2, &v);
	}
	while (got == 1) {
		entry_from(&k, &v, &old);
		if (old.seq >= last)
			break;
		if (index_del(tx->index, &k) == -1)
			return -1;
		g->ready -= old.count;
		g->dirty = true;
		if (old.seq < at) {
			part = old;
			part.count = at - old.seq;
			part.end = e->pos;
			if (place(tx, g, &part) == -1)
				return -1;
		}
		if (old.seq + old.count > last) {
			part = old;
			part.seq = last;
			part.count = old.seq + old.count - last;
			part.pos = e->end;
			if (place(tx, g, &part) == -1)
				return -1;
			break;
		}
		ready_key(&k, g, 0, old.seq + old.count);
		got = index_seek(tx->index, &k, VIEW_PREFIX + 2, &v);
	}
	return got == -1 ? -1 : 0;
}

static int
remove_entry(struct txn *tx, struct group *g, const struct entry *e)
{
	struct key_row row;
	struct entry old;
	struct ikey k;
	int got;

	if (e->key_hash == 0)
		return remove_plain(tx, g, e);
	if ((got = view_get_key_row(tx, g, e->key_hash, &row)) != 1)
		return got;
	if (row.leader == e->seq + 1) {
		if (displace(tx, g, e->key_hash, row.leader_due, e->seq,
		    &old) == -1)
			return -1;
		row.leader = row.leader_due = 0;
	} else {
		parked_key(&k, g, e->key_hash, e->seq);
		if ((got = index_del(tx->index, &k)) != 1)
			return got;
		row.parked--;
	}
	return key_put(tx, g, e->key_hash, &row);
}

int
view_take(struct txn *tx, struct group *g, const struct entry *e)
{
	if (e->seq < g->cursor_seq && remove_entry(tx, g, e) == -1)
		return -1;
	return view_adjust_claimed(tx, g, e->key_hash, (int)e->count);
}

int
view_adjust_claimed(struct txn *tx, struct group *g, uint64_t key_hash,
    int change)
{
	struct key_row row;

	if (key_hash == 0)
		return 0;
	if (view_get_key_row(tx, g, key_hash, &row) == -1)
		return -1;
	if (change > 0)
		row.claimed += (uint64_t)change;
	else
		row.claimed -= row.claimed < (uint64_t)-change ?
		    row.claimed : (uint64_t)-change;
	if (elect(tx, g, key_hash, &row) == -1)
		return -1;
	return key_put(tx, g, key_hash, &row);
}

/* --- forgetting all ------------------------------------------------------ */

int
view_reset(struct txn *tx, struct group *g)
{
	struct ival v = { .n = 0, .tail_len = 0 };
	struct claim_row c;
	uint64_t seq = 0;
	struct ikey k;
	int got;

	ikey_init(&k, T_TRASH);
	ikey_append_u32(&k, g->view);
	if (index_put(tx->index, &k, &v) == -1)
		return -1;
	g->view = (uint32_t)tx->root->next_view++;
	g->cursor_seq = g->cursor_pos = 0;
	g->ready = g->parked = g->blocked = g->waiting = 0;
	g->plain_end = 0;
	g->dirty = true;
	/* Keys of what is taken stay busy. */
	while ((got = claim_next(tx, g->no, seq, &c)) == 1) {
		if (view_adjust_claimed(tx, g, c.key_hash, (int)c.count) == -1)
			return -1;
		seq = c.start + 1;
	}
	return got;
}

int
view_empty_trash(struct txn *tx)
{
	static const unsigned char tables[] = { T_READY, T_PARKED, T_WAIT,
		T_KEY };
	struct ikey k, t;
	int got, left = TRASH_STEP;
	uint32_t view;

	ikey_init(&t, T_TRASH);
	if ((got = index_seek(tx->index, &t, 1, NULL)) != 1)
		return got;
	view = ikey_get32(&t, 1);
	for (size_t i = 0; i < sizeof(tables); i++) {
		ikey_init(&k, tables[i]);
		ikey_append_u32(&k, view);
		while ((got = index_seek(tx->index, &k, VIEW_PREFIX,
		    NULL)) == 1) {
			if (index_del(tx->index, &k) == -1)
				return -1;
			if (--left == 0)
				return 0;
		}
		if (got == -1)
			return -1;
	}
	return index_del(tx->index, &t) == -1 ? -1 : 0;
}
