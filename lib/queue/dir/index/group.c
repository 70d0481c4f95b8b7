/*
 * group: the groups of consumers, in memory while a transaction is open.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "message_state.h"
#include "waiting.h"

#define GROUP_WORDS	11U

/*
 * Behind the groups stand those that were removed while somebody worked on a
 * message of theirs: they have finished all there will ever be, and keep its
 * key busy until that consumer has gone.
 */
#define ALL_FINISHED	UINT64_MAX

static size_t
all_cnt(const struct txn *tx)
{
	return tx->groups_cnt + tx->leaving_cnt;
}

static struct group *
group_room(struct txn *tx, bool leaving)
{
	struct group *g = reallocarray(tx->groups, all_cnt(tx) + 1, sizeof(*g));

	if (g == NULL)
		return NULL;
	tx->groups = g;
	g += leaving ? all_cnt(tx) : tx->groups_cnt;
	if (!leaving && tx->leaving_cnt > 0)
		g[tx->leaving_cnt] = *g;
	tx->groups_cnt += !leaving;
	tx->leaving_cnt += leaving;
	memset(g, 0, sizeof(*g));
	return g;
}

/* Moves the others. */
static void
group_forget(struct txn *tx, struct group *g)
{
	struct group *last = &tx->groups[all_cnt(tx) - 1];

	if (g < tx->groups + tx->groups_cnt) {
		*g = tx->groups[--tx->groups_cnt];
		g = &tx->groups[tx->groups_cnt];
	} else {
		tx->leaving_cnt--;
	}
	if (g != last)
		*g = *last;
}

int
groups_load(struct txn *tx)
{
	struct ikey k;
	struct ival v;
	struct group *g;
	int got;

	tx->groups_cnt = tx->leaving_cnt = 0;
	ikey_init(&k, T_GROUP);
	while ((got = index_seek(tx->index, &k, 1, &v)) == 1) {
		if ((g = group_room(tx, v.w[1] == ALL_FINISHED)) == NULL)
			return -1;
		g->no = ikey_get32(&k, 1);
		g->view = (uint32_t)v.w[0];
		g->finished = v.w[1];
		g->dead = v.w[2];
		g->in_flight = v.w[3];
		g->notes = v.w[4];
		g->cursor_seq = v.w[5];
		g->cursor_pos = v.w[6];
		g->ready = v.w[7];
		g->parked = v.w[8];
		g->blocked = v.w[9];
		g->waiting = v.w[10];
		if (v.n != GROUP_WORDS || v.tail_len > QUEUE_NAME_MAX) {
			index_mark_broken(tx->index);
			return -1;
		}
		memcpy(g->name, v.tail, v.tail_len);
		ikey_advance(&k);
	}
	return got;
}

int
groups_save(struct txn *tx)
{
	struct ikey k;
	struct ival v;

	for (size_t i = 0; i < all_cnt(tx); i++) {
		const struct group *g = &tx->groups[i];

		if (!g->dirty)
			continue;
		ikey_init(&k, T_GROUP);
		ikey_append_u32(&k, g->no);
		v.n = GROUP_WORDS;
		v.w[0] = g->view;
		v.w[1] = g->finished;
		v.w[2] = g->dead;
		v.w[3] = g->in_flight;
		v.w[4] = g->notes;
		v.w[5] = g->cursor_seq;
		v.w[6] = g->cursor_pos;
		v.w[7] = g->ready;
		v.w[8] = g->parked;
		v.w[9] = g->blocked;
		v.w[10] = g->waiting;
		v.tail_len = strlen(g->name);
		memcpy(v.tail, g->name, v.tail_len);
		if (index_put(tx->index, &k, &v) == -1)
			return -1;
		tx->groups[i].dirty = false;
	}
	return 0;
}

bool
group_is_leaving(const struct txn *tx, const struct group *g)
{
	return g >= tx->groups + tx->groups_cnt;
}

struct group *
group_find_any(struct txn *tx, uint32_t no)
{
	for (size_t i = 0; i < all_cnt(tx); i++)
		if (tx->groups[i].no == no)
			return &tx->groups[i];
	return NULL;
}

struct group *
group_find(struct txn *tx, uint32_t no)
{
	struct group *g = group_find_any(tx, no);

	if (g != NULL && !group_is_leaving(tx, g))
		return g;
	errno = ESRCH;
	return NULL;
}

struct group *
group_find_by_name(struct txn *tx, const char *name)
{
	for (size_t i = 0; i < tx->groups_cnt; i++)
		if (strcmp(tx->groups[i].name, name) == 0)
			return &tx->groups[i];
	return NULL;
}

/* Moves the others. */
struct group *
group_make(struct txn *tx, uint32_t no, const char *name)
{
	struct group *g = group_room(tx, false);

	if (g == NULL)
		return NULL;
	g->no = no;
	g->view = (uint32_t)tx->root->next_view++;
	g->dirty = true;
	strncat(g->name, name, sizeof(g->name) - 1);
	return g;
}

struct group *
group_find_leaving(struct txn *tx, const char *name)
{
	for (size_t i = tx->groups_cnt; i < all_cnt(tx); i++)
		if (strcmp(tx->groups[i].name, name) == 0)
			return &tx->groups[i];
	return NULL;
}

int
group_leave(struct txn *tx, struct group *g)
{
	struct group left;

	tx->root->dead -= g->dead;
	if (rows_del_group(tx, T_DONE, g->no) == -1 ||
	    rows_del_group(tx, T_NOTE, g->no) == -1 ||
	    rows_del_group(tx, T_DEAD, g->no) == -1 || view_reset(tx, g) == -1)
		return -1;
	g->finished = ALL_FINISHED;
	g->dead = g->notes = 0;
	left = *g;
	group_forget(tx, g);
	if ((g = group_room(tx, true)) == NULL)
		return -1;
	*g = left;
	return 0;
}

struct group *
group_revive(struct txn *tx, struct group *g)
{
	struct group back = *g;

	group_forget(tx, g);
	if ((g = group_room(tx, false)) == NULL)
		return NULL;
	*g = back;
	g->finished = 0;
	return g;
}

int
groups_prune_leaving(struct txn *tx)
{
	struct claim_row c;
	struct group *g;
	int got;

	for (size_t i = all_cnt(tx); i > tx->groups_cnt; i--) {
		g = &tx->groups[i - 1];
		if ((got = claim_next(tx, g->no, 0, &c)) == -1)
			return -1;
		if (got == 1)
			continue;
		if (view_reset(tx, g) == -1 || rows_del_group(tx, T_NOTE,
		    g->no) == -1 || rows_del_group(tx, T_GROUP, g->no) == -1)
			return -1;
		group_forget(tx, g);
	}
	return 0;
}
