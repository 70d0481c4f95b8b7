/*
 * consumer_groups: load, find, add and remove the consumer groups of a
 * transaction.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "message_state.h"
#include "waiting_messages.h"

#define GROUP_WORDS	11U

/*
 * This count of finished messages marks a "leaving" group: one that was removed
 * while it had claims.  Such a group keeps the claimed keys busy until the
 * claims end.  In tx->groups, the leaving groups come last.
 */
#define ALL_FINISHED	UINT64_MAX

static size_t
count_all_groups(const struct txn *tx)
{
	return tx->groups_cnt + tx->leaving_cnt;
}

/* Add a zeroed group to tx->groups.  Return it, or NULL if memory runs out. */
static struct group *
add_group_slot(struct txn *tx, bool leaving)
{
	struct group *group = reallocarray(tx->groups, count_all_groups(tx) + 1,
	    sizeof(*group));

	if (group == NULL)
		return NULL;
	tx->groups = group;
	group += leaving ? count_all_groups(tx) : tx->groups_cnt;
	/* The first leaving group moves to the end, to free its slot. */
	if (!leaving && tx->leaving_cnt > 0)
		group[tx->leaving_cnt] = *group;
	tx->groups_cnt += !leaving;
	tx->leaving_cnt += leaving;
	memset(group, 0, sizeof(*group));
	return group;
}

/* Remove a group from tx->groups.  Other groups move to fill the gap. */
static void
remove_group_slot(struct txn *tx, struct group *group)
{
	struct group *last = &tx->groups[count_all_groups(tx) - 1];

	if (group < tx->groups + tx->groups_cnt) {
		*group = tx->groups[--tx->groups_cnt];
		group = &tx->groups[tx->groups_cnt];
	} else {
		tx->leaving_cnt--;
	}
	if (group != last)
		*group = *last;
}

int
groups_load(struct txn *tx)
{
	struct ikey key;
	struct ival value;
	struct group *group;
	int got;

	tx->groups_cnt = tx->leaving_cnt = 0;
	ikey_init(&key, T_GROUP);
	while ((got = index_seek(tx->index, &key, TABLE_PREFIX, &value)) == 1) {
		if ((group = add_group_slot(tx,
		    value.words[1] == ALL_FINISHED)) == NULL)
			return -1;
		group->no = ikey_get32(&key, TABLE_PREFIX);
		group->view = (uint32_t)value.words[0];
		group->finished = value.words[1];
		group->dead = value.words[2];
		group->in_flight = value.words[3];
		group->notes = value.words[4];
		group->cursor_seq = value.words[5];
		group->cursor_pos = value.words[6];
		group->ready = value.words[7];
		group->parked = value.words[8];
		group->blocked = value.words[9];
		group->waiting = value.words[10];
		if (value.words_cnt != GROUP_WORDS ||
		    value.tail_len > QUEUE_NAME_MAX) {
			index_mark_broken(tx->index);
			return -1;
		}
		memcpy(group->name, value.tail, value.tail_len);
		ikey_make_successor(&key);
	}
	return got;
}

int
groups_save(struct txn *tx)
{
	struct ikey key;
	struct ival value;

	for (size_t i = 0; i < count_all_groups(tx); i++) {
		const struct group *group = &tx->groups[i];

		if (!group->dirty)
			continue;
		ikey_init(&key, T_GROUP);
		ikey_append_u32(&key, group->no);
		value.words_cnt = GROUP_WORDS;
		value.words[0] = group->view;
		value.words[1] = group->finished;
		value.words[2] = group->dead;
		value.words[3] = group->in_flight;
		value.words[4] = group->notes;
		value.words[5] = group->cursor_seq;
		value.words[6] = group->cursor_pos;
		value.words[7] = group->ready;
		value.words[8] = group->parked;
		value.words[9] = group->blocked;
		value.words[10] = group->waiting;
		value.tail_len = strlen(group->name);
		memcpy(value.tail, group->name, value.tail_len);
		if (index_put(tx->index, &key, &value) == -1)
			return -1;
		tx->groups[i].dirty = false;
	}
	return 0;
}

bool
group_is_removed(const struct txn *tx, const struct group *group)
{
	return group >= tx->groups + tx->groups_cnt;
}

struct group *
group_find_even_removed(struct txn *tx, uint32_t group_no)
{
	for (size_t i = 0; i < count_all_groups(tx); i++)
		if (tx->groups[i].no == group_no)
			return &tx->groups[i];
	return NULL;
}

struct group *
group_find(struct txn *tx, uint32_t group_no)
{
	struct group *group = group_find_even_removed(tx, group_no);

	if (group != NULL && !group_is_removed(tx, group))
		return group;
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

struct group *
group_make(struct txn *tx, uint32_t group_no, const char *name)
{
	struct group *group = add_group_slot(tx, false);

	if (group == NULL)
		return NULL;
	group->no = group_no;
	group->view = (uint32_t)tx->root->next_view++;
	group->dirty = true;
	strncat(group->name, name, sizeof(group->name) - 1);
	return group;
}

struct group *
group_find_removed(struct txn *tx, const char *name)
{
	for (size_t i = tx->groups_cnt; i < count_all_groups(tx); i++)
		if (strcmp(tx->groups[i].name, name) == 0)
			return &tx->groups[i];
	return NULL;
}

int
group_mark_removed(struct txn *tx, struct group *group)
{
	struct group copy;

	tx->root->dead -= group->dead;
	if (rows_del_group(tx, T_DONE, group->no) == -1 ||
	    rows_del_group(tx, T_NOTE, group->no) == -1 ||
	    rows_del_group(tx, T_DEAD, group->no) == -1 ||
	    view_reset(tx, group) == -1)
		return -1;
	group->finished = ALL_FINISHED;
	group->dead = group->notes = 0;
	copy = *group;
	remove_group_slot(tx, group);
	if ((group = add_group_slot(tx, true)) == NULL)
		return -1;
	*group = copy;
	return 0;
}

struct group *
group_revive(struct txn *tx, struct group *group)
{
	struct group copy = *group;

	remove_group_slot(tx, group);
	if ((group = add_group_slot(tx, false)) == NULL)
		return NULL;
	*group = copy;
	group->finished = 0;
	return group;
}

int
groups_prune_removed(struct txn *tx)
{
	struct claim_row claim;
	struct group *group;
	int got;

	for (size_t i = count_all_groups(tx); i > tx->groups_cnt; i--) {
		group = &tx->groups[i - 1];
		if ((got = claim_find_next(tx, group->no, 0, &claim)) == -1)
			return -1;
		if (got == 1)
			continue;
		if (view_reset(tx, group) == -1 ||
		    rows_del_group(tx, T_NOTE, group->no) == -1 ||
		    rows_del_group(tx, T_GROUP, group->no) == -1)
			return -1;
		remove_group_slot(tx, group);
	}
	return 0;
}
