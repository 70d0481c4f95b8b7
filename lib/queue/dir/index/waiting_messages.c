/*
 * waiting_messages: sort a group's waiting messages into ready, delayed and
 * parked ones.
 *
 * A message without a key is in T_READY, or in T_WAIT until it is due.  Of the
 * messages with one key, only the earliest is in these tables: the key's
 * "leader".  The others are parked in T_PARKED.  While a message of the key is
 * claimed, the key has no leader.
 */

#include "waiting_messages.h"

#include "message_state.h"

/* An entry's key begins with its table and view, then a lane or a key hash. */
#define VIEW_PREFIX	5U
#define LANE_PREFIX	(VIEW_PREFIX + 2)
#define KEY_HASH_PREFIX	(VIEW_PREFIX + 8)
/* One transaction deletes at most this many entries of an abandoned view. */
#define TRASH_STEP	200

/* --- entries ------------------------------------------------------------- */

static int
store_entry(struct txn *tx, const struct ikey *key, const struct entry *entry)
{
	/* This struct is too large to be zeroed for each message. */
	struct ival value;

	value.words_cnt = 5;
	value.tail_len = 0;
	value.words[0] = entry->count;
	value.words[1] = entry->pos;
	value.words[2] = entry->end;
	value.words[3] = entry->key_hash;
	value.words[4] = entry->due_ns;
	return index_put(tx->index, key, &value);
}

static void
decode_entry(const struct ikey *key, const struct ival *value,
    struct entry *entry)
{
	/* In all three tables, the key ends with the message number. */
	entry->seq = ikey_get64(key, key->len - sizeof(uint64_t));
	entry->count = value->words[0];
	entry->pos = value->words[1];
	entry->end = value->words[2];
	entry->key_hash = value->words[3];
	entry->due_ns = value->words[4];
}

static void
make_ready_key(struct ikey *key, const struct group *group, uint64_t key_hash,
    uint64_t seq)
{
	ikey_init(key, T_READY);
	ikey_append_u32(key, group->view);
	ikey_append_u16(key,
	    key_hash == 0 ? 0 : 1 + (unsigned int)(key_hash % LANES));
	ikey_append_u64(key, seq);
}

static void
make_delayed_key(struct ikey *key, const struct group *group, uint64_t due,
    uint64_t seq)
{
	ikey_init(key, T_WAIT);
	ikey_append_u32(key, group->view);
	ikey_append_u64(key, due);
	ikey_append_u64(key, seq);
}

static void
make_parked_key(struct ikey *key, const struct group *group, uint64_t key_hash,
    uint64_t seq)
{
	ikey_init(key, T_PARKED);
	ikey_append_u32(key, group->view);
	ikey_append_u64(key, key_hash);
	ikey_append_u64(key, seq);
}

/* Store messages that no key blocks, as ready or as delayed. */
static int
add_ready_or_delayed(struct txn *tx, struct group *group,
    const struct entry *entry)
{
	struct ikey key;

	group->dirty = true;
	if (entry->due_ns != 0) {
		make_delayed_key(&key, group, entry->due_ns, entry->seq);
		group->waiting += entry->count;
	} else {
		make_ready_key(&key, group, entry->key_hash, entry->seq);
		group->ready += entry->count;
	}
	return store_entry(tx, &key, entry);
}

/*
 * Remove a ready or delayed entry, and copy it to *entry.  Return 1, or 0 if
 * there is no such entry, or -1 on error.
 */
static int
remove_ready_or_delayed(struct txn *tx, struct group *group, uint64_t key_hash,
    uint64_t due, uint64_t seq, struct entry *entry)
{
	struct ikey key;
	struct ival value;
	int got;

	if (due != 0)
		make_delayed_key(&key, group, due, seq);
	else
		make_ready_key(&key, group, key_hash, seq);
	if ((got = index_get(tx->index, &key, &value)) != 1)
		return got;
	decode_entry(&key, &value, entry);
	if (due != 0)
		group->waiting -= entry->count;
	else
		group->ready -= entry->count;
	group->dirty = true;
	return index_del(tx->index, &key);
}

/* --- keys ---------------------------------------------------------------- */

int
view_get_key_row(struct txn *tx, const struct group *group, uint64_t key_hash,
    struct key_row *row)
{
	const struct key_row *cached = key_cache_get_row(&tx->keys, group->view,
	    key_hash);

	if (cached == NULL)
		return -1;
	*row = *cached;
	return key_is_in_use(row);
}

/* Change the state of a message key, and adjust the group's counts. */
static int
update_key_row(struct txn *tx, struct group *group, uint64_t key_hash,
    const struct key_row *row)
{
	struct key_row *cached = key_cache_get_row(&tx->keys, group->view,
	    key_hash);

	if (cached == NULL)
		return -1;
	group->blocked += (row->parked > 0) - (cached->parked > 0);
	group->parked += row->parked - cached->parked;
	group->dirty = true;
	*cached = *row;
	return 0;
}

/*
 * Unless a message with this key is claimed, make the key's earliest waiting
 * message its leader, so that it can be taken.
 */
static int
unblock_earliest_of_key(struct txn *tx, struct group *group, uint64_t key_hash,
    struct key_row *row)
{
	struct entry earliest, old_leader;
	struct ikey key;
	struct ival value;
	int got;

	if (row->claimed > 0 || row->parked == 0)
		return 0;
	make_parked_key(&key, group, key_hash, 0);
	if ((got = index_seek(tx->index, &key, KEY_HASH_PREFIX, &value)) != 1) {
		if (got == 0)
			index_mark_broken(tx->index);
		return -1;
	}
	decode_entry(&key, &value, &earliest);
	if (row->leader != 0 && row->leader - 1 < earliest.seq)
		return 0;
	if (index_del(tx->index, &key) == -1)
		return -1;
	row->parked--;
	/* The old leader is a later message, so park it. */
	if (row->leader != 0) {
		if ((got = remove_ready_or_delayed(tx, group, key_hash,
		    row->leader_due, row->leader - 1, &old_leader)) != 1) {
			if (got == 0)
				index_mark_broken(tx->index);
			return -1;
		}
		make_parked_key(&key, group, key_hash, old_leader.seq);
		if (store_entry(tx, &key, &old_leader) == -1)
			return -1;
		row->parked++;
	}
	row->leader = earliest.seq + 1;
	row->leader_due = earliest.due_ns;
	return add_ready_or_delayed(tx, group, &earliest);
}

/* --- finding entries ----------------------------------------------------- */

int
view_find_ready(struct txn *tx, const struct group *group, unsigned int *lane,
    uint64_t seq, struct entry *entry)
{
	struct ikey key;
	struct ival value;
	int got;

	ikey_init(&key, T_READY);
	ikey_append_u32(&key, group->view);
	ikey_append_u16(&key, *lane);
	ikey_append_u64(&key, seq);
	if ((got = index_seek(tx->index, &key, VIEW_PREFIX, &value)) == 1) {
		*lane = ikey_get16(&key, VIEW_PREFIX);
		decode_entry(&key, &value, entry);
	}
	return got;
}

int
view_find_delayed(struct txn *tx, const struct group *group, uint64_t due,
    uint64_t seq, struct entry *entry)
{
	struct ikey key;
	struct ival value;
	int got;

	make_delayed_key(&key, group, due, seq);
	if ((got = index_seek(tx->index, &key, VIEW_PREFIX, &value)) == 1)
		decode_entry(&key, &value, entry);
	return got;
}

int
view_find_key_blocked(struct txn *tx, const struct group *group,
    uint64_t key_hash, uint64_t seq, struct entry *entry)
{
	struct ikey key;
	struct ival value;
	int got;

	make_parked_key(&key, group, key_hash, seq);
	if ((got = index_seek(tx->index, &key, KEY_HASH_PREFIX, &value)) == 1)
		decode_entry(&key, &value, entry);
	return got;
}

int
view_next_key_blocked(struct txn *tx, const struct group *group,
    struct entry *entry)
{
	struct ikey key;
	struct ival value;
	int got;

	make_parked_key(&key, group, entry->key_hash, entry->seq);
	if ((got = index_seek(tx->index, &key, VIEW_PREFIX, &value)) == 1)
		decode_entry(&key, &value, entry);
	return got;
}

int
view_promote_due(struct txn *tx, struct group *group, const struct now *now,
    unsigned int max_cnt, bool *has_more)
{
	uint64_t due = 0, seq = 0;
	struct key_row row;
	struct entry entry = { .seq = 0 };
	struct ikey key;
	int got;

	*has_more = false;
	while (group->waiting > 0 &&
	    (got = view_find_delayed(tx, group, due, seq, &entry)) != 0) {
		if (got == -1)
			return -1;
		if (entry.due_ns > now->steady)
			return 0;
		due = entry.due_ns;
		seq = entry.seq + 1;
		if (!due_passed(now, due))
			continue;	/* The wall clock was set back. */
		if (max_cnt-- == 0) {
			*has_more = true;
			return 0;
		}
		if (remove_ready_or_delayed(tx, group, entry.key_hash,
		    entry.due_ns, entry.seq, &entry) == -1)
			return -1;
		make_ready_key(&key, group, entry.key_hash, entry.seq);
		group->ready += entry.count;
		if (store_entry(tx, &key, &entry) == -1)
			return -1;
		if (entry.key_hash == 0)
			continue;
		if (view_get_key_row(tx, group, entry.key_hash, &row) == -1)
			return -1;
		row.leader_due = 0;
		if (update_key_row(tx, group, entry.key_hash, &row) == -1)
			return -1;
	}
	return 0;
}

/* --- adding and removing messages ---------------------------------------- */

int
view_add(struct txn *tx, struct group *group, const struct entry *entry)
{
	struct key_row row;
	struct ikey key;

	if (entry->key_hash == 0)
		return add_ready_or_delayed(tx, group, entry);
	if (view_get_key_row(tx, group, entry->key_hash, &row) == -1)
		return -1;
	if (!key_is_in_use(&row)) {
		row.leader = entry->seq + 1;
		row.leader_due = entry->due_ns;
		if (add_ready_or_delayed(tx, group, entry) == -1)
			return -1;
	} else {
		make_parked_key(&key, group, entry->key_hash, entry->seq);
		if (store_entry(tx, &key, entry) == -1)
			return -1;
		row.parked++;
		if ((row.leader == 0 || entry->seq < row.leader) &&
		    unblock_earliest_of_key(tx, group, entry->key_hash,
		    &row) == -1)
			return -1;
	}
	return update_key_row(tx, group, entry->key_hash, &row);
}

/*
 * Remove a run of messages without keys from the view.  A stored run that
 * overlaps it only in part keeps its other messages.
 */
static int
remove_keyless_range(struct txn *tx, struct group *group,
    const struct entry *entry)
{
	uint64_t start = entry->seq, end = entry->seq + entry->count;
	struct entry old, part;
	struct ikey key;
	struct ival value;
	int got;

	if (entry->due_ns != 0) {
		got = remove_ready_or_delayed(tx, group, 0, entry->due_ns,
		    entry->seq, &old);
		if (got != 0)
			return got == -1 ? -1 : 0;
	}
	/* Begin with the run that has the first message, or else the next. */
	make_ready_key(&key, group, 0, start);
	if ((got = index_seek_back(tx->index, &key, LANE_PREFIX, &value)) == -1)
		return -1;
	if (got == 1) {
		decode_entry(&key, &value, &old);
		if (old.seq + old.count <= start)
			got = 0;
	}
	if (got == 0) {
		make_ready_key(&key, group, 0, start);
		got = index_seek(tx->index, &key, LANE_PREFIX, &value);
	}
	while (got == 1) {
		decode_entry(&key, &value, &old);
		if (old.seq >= end)
			break;
		if (index_del(tx->index, &key) == -1)
			return -1;
		group->ready -= old.count;
		group->dirty = true;
		if (old.seq < start) {
			part = old;
			part.count = start - old.seq;
			part.end = entry->pos;
			if (add_ready_or_delayed(tx, group, &part) == -1)
				return -1;
		}
		if (old.seq + old.count > end) {
			part = old;
			part.seq = end;
			part.count = old.seq + old.count - end;
			part.pos = entry->end;
			if (add_ready_or_delayed(tx, group, &part) == -1)
				return -1;
			break;
		}
		make_ready_key(&key, group, 0, old.seq + old.count);
		got = index_seek(tx->index, &key, LANE_PREFIX, &value);
	}
	return got == -1 ? -1 : 0;
}

static int
remove_entry(struct txn *tx, struct group *group, const struct entry *entry)
{
	struct key_row row;
	struct entry old;
	struct ikey key;
	int got;

	if (entry->key_hash == 0)
		return remove_keyless_range(tx, group, entry);
	if ((got = view_get_key_row(tx, group, entry->key_hash, &row)) != 1)
		return got;
	if (row.leader == entry->seq + 1) {
		if (remove_ready_or_delayed(tx, group, entry->key_hash,
		    row.leader_due, entry->seq, &old) == -1)
			return -1;
		row.leader = row.leader_due = 0;
	} else {
		make_parked_key(&key, group, entry->key_hash, entry->seq);
		if ((got = index_del(tx->index, &key)) != 1)
			return got;
		row.parked--;
	}
	return update_key_row(tx, group, entry->key_hash, &row);
}

int
view_remove_claimed(struct txn *tx, struct group *group,
    const struct entry *entry)
{
	if (entry->seq < group->cursor_seq &&
	    remove_entry(tx, group, entry) == -1)
		return -1;
	return view_adjust_claimed(tx, group, entry->key_hash,
	    (int)entry->count);
}

int
view_adjust_claimed(struct txn *tx, struct group *group, uint64_t key_hash,
    int change)
{
	struct key_row row;

	if (key_hash == 0)
		return 0;
	if (view_get_key_row(tx, group, key_hash, &row) == -1)
		return -1;
	if (change > 0)
		row.claimed += (uint64_t)change;
	else
		row.claimed -= row.claimed < (uint64_t)-change ?
		    row.claimed : (uint64_t)-change;
	if (unblock_earliest_of_key(tx, group, key_hash, &row) == -1)
		return -1;
	return update_key_row(tx, group, key_hash, &row);
}

/* --- discarding a view --------------------------------------------------- */

int
view_reset(struct txn *tx, struct group *group)
{
	struct ival value = { .words_cnt = 0, .tail_len = 0 };
	struct claim_row claim;
	uint64_t seq = 0;
	struct ikey key;
	int got;

	ikey_init(&key, T_TRASH);
	ikey_append_u32(&key, group->view);
	if (index_put(tx->index, &key, &value) == -1)
		return -1;
	group->view = (uint32_t)tx->root->next_view++;
	group->cursor_seq = group->cursor_pos = 0;
	group->ready = group->parked = group->blocked = group->waiting = 0;
	group->plain_end = 0;
	group->dirty = true;
	/* The keys of claimed messages stay busy in the new view. */
	while ((got = claim_find_next(tx, group->no, seq, &claim)) == 1) {
		if (view_adjust_claimed(tx, group, claim.key_hash,
		    (int)claim.count) == -1)
			return -1;
		seq = claim.start + 1;
	}
	return got;
}

int
view_prune_old_views(struct txn *tx)
{
	static const unsigned char tables[] = { T_READY, T_PARKED, T_WAIT,
		T_KEY };
	struct ikey key, trash_key;
	int got, deletes_left = TRASH_STEP;
	uint32_t view;

	ikey_init(&trash_key, T_TRASH);
	if ((got = index_seek(tx->index, &trash_key, TABLE_PREFIX, NULL)) != 1)
		return got;
	view = ikey_get32(&trash_key, TABLE_PREFIX);
	for (size_t i = 0; i < sizeof(tables); i++) {
		ikey_init(&key, tables[i]);
		ikey_append_u32(&key, view);
		while ((got = index_seek(tx->index, &key, VIEW_PREFIX,
		    NULL)) == 1) {
			if (index_del(tx->index, &key) == -1)
				return -1;
			if (--deletes_left == 0)
				return 0;
		}
		if (got == -1)
			return -1;
	}
	return index_del(tx->index, &trash_key) == -1 ? -1 : 0;
}
