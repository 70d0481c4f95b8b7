/*
 * message_state: what the index knows of single messages: claims, notes (tries and
 * backoff), the dead.
 */

#include "message_state.h"

#include <string.h>

#include "lib/queue/dir/disk/holder.h"

void
row_make_key(struct ikey *k, unsigned char table, uint32_t group, uint64_t seq)
{
	ikey_init(k, table);
	ikey_append_u32(k, group);
	ikey_append_u64(k, seq);
}

int
rows_del_group(struct txn *tx, unsigned char table, uint32_t no)
{
	struct ikey k;
	int got;

	ikey_init(&k, table);
	ikey_append_u32(&k, no);
	while ((got = index_seek(tx->index, &k, k.len < GROUP_PREFIX ? k.len :
	    GROUP_PREFIX, NULL)) == 1)
		if (index_del(tx->index, &k) == -1)
			return -1;
	return got;
}

/* --- claims -------------------------------------------------------------- */

#define CLAIM_WORDS	9U

/* 1, or -1 for an impossible row, on which a walk would never end. */
static int
claim_from(struct txn *tx, const struct ikey *k, const struct ival *v,
    struct claim_row *c)
{
	c->start = ikey_get64(k, GROUP_PREFIX);
	memcpy(&c->count, v->w, CLAIM_WORDS * sizeof(uint64_t));
	if (c->count > 0 && c->count <= UINT64_MAX - c->start)
		return 1;
	index_mark_broken(tx->index);
	return -1;
}

int
claim_next(struct txn *tx, uint32_t group, uint64_t seq, struct claim_row *c)
{
	struct ikey k;
	struct ival v;
	int got;

	row_make_key(&k, T_CLAIM, group, seq);
	got = index_seek(tx->index, &k, GROUP_PREFIX, &v);
	return got == 1 ? claim_from(tx, &k, &v, c) : got;
}

bool
claim_has_command(const struct claim_row *c)
{
	return (c->flags & CLAIM_RUN) != 0 || holder_is_for_commands(c->holder);
}

int
claim_find_covering(struct txn *tx, uint32_t group, uint64_t seq,
    struct claim_row *c)
{
	struct ikey k;
	struct ival v;
	int got;

	row_make_key(&k, T_CLAIM, group, seq);
	got = index_seek_back(tx->index, &k, GROUP_PREFIX, &v);
	if (got != 1 || (got = claim_from(tx, &k, &v, c)) != 1)
		return got;
	return seq - c->start < c->count;
}

static void
held_key(struct ikey *k, uint32_t group, const struct claim_row *c)
{
	if (c->flags & CLAIM_LEASE) {
		ikey_init(k, T_LEASE);
		ikey_append_u64(k, c->deadline_ns);
	} else {
		ikey_init(k, T_HELD);
		ikey_append_u64(k, c->holder);
	}
	ikey_append_u32(k, group);
	ikey_append_u64(k, c->start);
}

int
claim_put(struct txn *tx, uint32_t group, const struct claim_row *c)
{
	struct ikey k;
	struct ival v;

	row_make_key(&k, T_CLAIM, group, c->start);
	v.n = CLAIM_WORDS;
	memcpy(v.w, &c->count, CLAIM_WORDS * sizeof(uint64_t));
	v.tail_len = 0;
	if (index_put(tx->index, &k, &v) == -1)
		return -1;
	held_key(&k, group, c);
	v.n = 1;
	v.w[0] = c->no;
	return index_put(tx->index, &k, &v);
}

int
claim_del(struct txn *tx, uint32_t group, const struct claim_row *c)
{
	struct ikey k;

	row_make_key(&k, T_CLAIM, group, c->start);
	if (index_del(tx->index, &k) == -1)
		return -1;
	held_key(&k, group, c);
	return index_del(tx->index, &k) == -1 ? -1 : 0;
}

/* --- notes --------------------------------------------------------------- */

int
note_get(struct txn *tx, const struct group *g, uint64_t seq, uint64_t *tries,
    uint64_t *due_ns)
{
	struct ikey k;
	struct ival v;
	int got = 0;

	*tries = *due_ns = 0;
	if (g->notes == 0)
		return 0;
	row_make_key(&k, T_NOTE, g->no, seq);
	got = index_get(tx->index, &k, &v);
	if (got == 1) {
		*tries = v.w[0];
		*due_ns = v.w[1];
	}
	return got;
}

int
note_put(struct txn *tx, struct group *g, uint64_t seq, uint64_t tries,
    uint64_t due_ns)
{
	struct ikey k;
	struct ival v;
	int got;

	row_make_key(&k, T_NOTE, g->no, seq);
	if (tries == 0 && due_ns == 0) {
		if (g->notes == 0)
			return 0;
		if ((got = index_del(tx->index, &k)) == -1)
			return -1;
		g->notes -= (uint64_t)got;
		g->dirty = true;
		return 0;
	}
	if ((got = index_get(tx->index, &k, NULL)) == -1)
		return -1;
	g->notes += got == 0;
	g->dirty = true;
	group_limit_plain_run(g, seq);
	v.n = 2;
	v.w[0] = tries;
	v.w[1] = due_ns;
	v.tail_len = 0;
	return index_put(tx->index, &k, &v);
}

int
notes_del(struct txn *tx, struct group *g, uint64_t start, uint64_t end)
{
	struct ikey k;
	int got = 0;

	if (g->notes == 0 || start >= end)
		return 0;
	row_make_key(&k, T_NOTE, g->no, start);
	while ((got = index_seek(tx->index, &k, GROUP_PREFIX, NULL)) == 1 &&
	    ikey_get64(&k, GROUP_PREFIX) < end) {
		if (index_del(tx->index, &k) == -1)
			return -1;
		g->notes--;
		g->dirty = true;
	}
	return got == -1 ? -1 : 0;
}

/* --- the dead ------------------------------------------------------------ */

#define DEAD_WORDS	6U

int
dead_find_next(struct txn *tx, uint32_t group, uint64_t *seq,
    struct dead_row *d, struct ival *v)
{
	struct ival own;
	struct ikey k;
	int got;

	if (v == NULL)
		v = &own;
	row_make_key(&k, T_DEAD, group, *seq);
	got = index_seek(tx->index, &k, GROUP_PREFIX, v);
	if (got == 1) {
		*seq = ikey_get64(&k, GROUP_PREFIX);
		memcpy(d, v->w, DEAD_WORDS * sizeof(uint64_t));
	}
	return got;
}

int
dead_put(struct txn *tx, struct group *g, uint64_t seq,
    const struct dead_row *d, const void *tail, size_t tail_len)
{
	struct ikey k;
	struct ival v;
	int got;

	row_make_key(&k, T_DEAD, g->no, seq);
	if ((got = index_get(tx->index, &k, NULL)) == -1)
		return -1;
	g->dead += got == 0;
	tx->root->dead += got == 0;
	g->dirty = true;
	v.n = DEAD_WORDS;
	memcpy(v.w, d, DEAD_WORDS * sizeof(uint64_t));
	v.tail_len = tail_len < IVAL_TAIL ? tail_len : IVAL_TAIL;
	memcpy(v.tail, tail, v.tail_len);
	return index_put(tx->index, &k, &v);
}

int
dead_del(struct txn *tx, struct group *g, uint64_t seq)
{
	struct ikey k;
	int got;

	row_make_key(&k, T_DEAD, g->no, seq);
	if ((got = index_del(tx->index, &k)) == 1) {
		g->dead--;
		tx->root->dead--;
		g->dirty = true;
	}
	return got;
}

/* State entries changed at or above seq: look again before passing there. */
void
group_limit_plain_run(struct group *g, uint64_t seq)
{
	if (g->plain_end > seq)
		g->plain_end = seq;
}
