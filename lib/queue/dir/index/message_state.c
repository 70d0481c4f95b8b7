/* message_state: store claims, retry notes and dead letters in the index. */

#include "message_state.h"

#include <string.h>

#include "lib/queue/dir/disk/holder_liveness.h"

void
row_make_key(struct ikey *key, unsigned char table, uint32_t group_no,
    uint64_t seq)
{
	ikey_init(key, table);
	ikey_append_u32(key, group_no);
	ikey_append_u64(key, seq);
}

int
rows_del_group(struct txn *tx, unsigned char table, uint32_t group_no)
{
	struct ikey key;
	int got;

	ikey_init(&key, table);
	ikey_append_u32(&key, group_no);
	while ((got = index_seek(tx->index, &key,
	    key.len < GROUP_PREFIX ? key.len : GROUP_PREFIX, NULL)) == 1)
		if (index_del(tx->index, &key) == -1)
			return -1;
	return got;
}

/* --- claims -------------------------------------------------------------- */

#define CLAIM_WORDS	9U

/*
 * Decode a claim row and return 1.  An empty or overflowing range would make
 * callers loop for ever, so treat it as damage and return -1.
 */
static int
decode_claim(struct txn *tx, const struct ikey *key, const struct ival *value,
    struct claim_row *claim)
{
	claim->start = ikey_get64(key, GROUP_PREFIX);
	/* The value holds all members of the row except `start`. */
	memcpy(&claim->count, value->words, CLAIM_WORDS * sizeof(uint64_t));
	if (claim->count > 0 && claim->count <= UINT64_MAX - claim->start)
		return 1;
	index_mark_broken(tx->index);
	return -1;
}

int
claim_find_next(struct txn *tx, uint32_t group_no, uint64_t seq,
    struct claim_row *claim)
{
	struct ikey key;
	struct ival value;
	int got;

	row_make_key(&key, T_CLAIM, group_no, seq);
	got = index_seek(tx->index, &key, GROUP_PREFIX, &value);
	return got == 1 ? decode_claim(tx, &key, &value, claim) : got;
}

bool
claim_has_command(const struct claim_row *claim)
{
	return (claim->flags & CLAIM_RUN) != 0 ||
	    holder_is_for_commands(claim->holder);
}

int
claim_find_covering(struct txn *tx, uint32_t group_no, uint64_t seq,
    struct claim_row *claim)
{
	struct ikey key;
	struct ival value;
	int got;

	row_make_key(&key, T_CLAIM, group_no, seq);
	got = index_seek_back(tx->index, &key, GROUP_PREFIX, &value);
	if (got != 1 || (got = decode_claim(tx, &key, &value, claim)) != 1)
		return got;
	return seq - claim->start < claim->count;
}

/*
 * Each claim row has a second entry, by which it is found when it expires.  A
 * lease is listed under its deadline, and any other claim under its holder.
 */
static void
make_expiry_key(struct ikey *key, uint32_t group_no,
    const struct claim_row *claim)
{
	if (claim->flags & CLAIM_LEASE) {
		ikey_init(key, T_LEASE);
		ikey_append_u64(key, claim->deadline_ns);
	} else {
		ikey_init(key, T_HELD);
		ikey_append_u64(key, claim->holder);
	}
	ikey_append_u32(key, group_no);
	ikey_append_u64(key, claim->start);
}

int
claim_put(struct txn *tx, uint32_t group_no, const struct claim_row *claim)
{
	struct ikey key;
	struct ival value;

	row_make_key(&key, T_CLAIM, group_no, claim->start);
	value.words_cnt = CLAIM_WORDS;
	memcpy(value.words, &claim->count, CLAIM_WORDS * sizeof(uint64_t));
	value.tail_len = 0;
	if (index_put(tx->index, &key, &value) == -1)
		return -1;
	make_expiry_key(&key, group_no, claim);
	value.words_cnt = 1;
	value.words[0] = claim->no;
	return index_put(tx->index, &key, &value);
}

int
claim_del(struct txn *tx, uint32_t group_no, const struct claim_row *claim)
{
	struct ikey key;

	row_make_key(&key, T_CLAIM, group_no, claim->start);
	if (index_del(tx->index, &key) == -1)
		return -1;
	make_expiry_key(&key, group_no, claim);
	return index_del(tx->index, &key) == -1 ? -1 : 0;
}

/* --- notes --------------------------------------------------------------- */

int
retry_note_get(struct txn *tx, const struct group *group, uint64_t seq,
    uint64_t *tries, uint64_t *due_ns)
{
	struct ikey key;
	struct ival value;
	int got = 0;

	*tries = *due_ns = 0;
	if (group->notes == 0)
		return 0;
	row_make_key(&key, T_NOTE, group->no, seq);
	got = index_get(tx->index, &key, &value);
	if (got == 1) {
		*tries = value.words[0];
		*due_ns = value.words[1];
	}
	return got;
}

int
retry_note_put(struct txn *tx, struct group *group, uint64_t seq,
    uint64_t tries, uint64_t due_ns)
{
	struct ikey key;
	struct ival value;
	int got;

	row_make_key(&key, T_NOTE, group->no, seq);
	if (tries == 0 && due_ns == 0) {
		if (group->notes == 0)
			return 0;
		if ((got = index_del(tx->index, &key)) == -1)
			return -1;
		group->notes -= (uint64_t)got;
		group->dirty = true;
		return 0;
	}
	if ((got = index_get(tx->index, &key, NULL)) == -1)
		return -1;
	group->notes += got == 0;
	group->dirty = true;
	group_require_lookup_at(group, seq);
	value.words_cnt = 2;
	value.words[0] = tries;
	value.words[1] = due_ns;
	value.tail_len = 0;
	return index_put(tx->index, &key, &value);
}

int
retry_notes_del(struct txn *tx, struct group *group, uint64_t start,
    uint64_t end)
{
	struct ikey key;
	int got = 0;

	if (group->notes == 0 || start >= end)
		return 0;
	row_make_key(&key, T_NOTE, group->no, start);
	while ((got = index_seek(tx->index, &key, GROUP_PREFIX, NULL)) == 1 &&
	    ikey_get64(&key, GROUP_PREFIX) < end) {
		if (index_del(tx->index, &key) == -1)
			return -1;
		group->notes--;
		group->dirty = true;
	}
	return got == -1 ? -1 : 0;
}

/* --- dead letters -------------------------------------------------------- */

#define DEAD_WORDS	6U

int
dead_find_next(struct txn *tx, uint32_t group_no, uint64_t *seq,
    struct dead_row *dead, struct ival *value)
{
	struct ival scratch;
	struct ikey key;
	int got;

	if (value == NULL)
		value = &scratch;
	row_make_key(&key, T_DEAD, group_no, *seq);
	got = index_seek(tx->index, &key, GROUP_PREFIX, value);
	if (got == 1) {
		*seq = ikey_get64(&key, GROUP_PREFIX);
		memcpy(dead, value->words, DEAD_WORDS * sizeof(uint64_t));
	}
	return got;
}

int
dead_put(struct txn *tx, struct group *group, uint64_t seq,
    const struct dead_row *dead, const void *tail, size_t tail_len)
{
	struct ikey key;
	struct ival value;
	int got;

	row_make_key(&key, T_DEAD, group->no, seq);
	if ((got = index_get(tx->index, &key, NULL)) == -1)
		return -1;
	group->dead += got == 0;
	tx->root->dead += got == 0;
	group->dirty = true;
	value.words_cnt = DEAD_WORDS;
	memcpy(value.words, dead, DEAD_WORDS * sizeof(uint64_t));
	value.tail_len = tail_len < IVAL_TAIL ? tail_len : IVAL_TAIL;
	memcpy(value.tail, tail, value.tail_len);
	return index_put(tx->index, &key, &value);
}

int
dead_del(struct txn *tx, struct group *group, uint64_t seq)
{
	struct ikey key;
	int got;

	row_make_key(&key, T_DEAD, group->no, seq);
	if ((got = index_del(tx->index, &key)) == 1) {
		group->dead--;
		tx->root->dead--;
		group->dirty = true;
	}
	return got;
}

void
group_require_lookup_at(struct group *group, uint64_t seq)
{
	if (group->plain_end > seq)
		group->plain_end = seq;
}
