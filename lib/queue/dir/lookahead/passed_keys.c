/*
 * passed_keys: keep the keys that a consumer has read past in an array, with a
 * hash table (linear probing) to find them.
 */

#include "passed_keys.h"

#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "lib/base/array.h"

#define SLOTS_MIN	64U
/* The hash table grows and shrinks at these numbers of slots for each key. */
#define GROW_RATIO	3
#define SHRINK_RATIO	16
/* With this many keys, a saved entry still fits in one page of the index. */
#define KEYS_PER_ENTRY	32U
#define GOLDEN_RATIO	UINT64_C(0x9e3779b97f4a7c15)

void
passed_clear(struct passed_keys *set)
{
	/* Clearing a table that once was large must not slow every take. */
	if (set->slots_cnt > SLOTS_MIN &&
	    set->slots_cnt > SHRINK_RATIO * set->cnt)
		set->slots_cnt /= 2;
	if (set->cnt > 0)
		memset(set->slots, 0, set->slots_cnt * sizeof(*set->slots));
	set->cnt = 0;
}

void
passed_release(struct passed_keys *set)
{
	free(set->keys);
	free(set->slots);
}

/* Return the slot that has the key, or the empty slot where it belongs. */
static uint32_t *
find_slot(const struct passed_keys *set, uint64_t key_hash, uint64_t seq)
{
	uint64_t hash = key_hash != 0 ? key_hash : seq * GOLDEN_RATIO;
	size_t mask = set->slots_cnt - 1, at = (hash >> 32) & mask;

	for (; set->slots[at] != 0; at = (at + 1) & mask) {
		const struct passed_key *key = &set->keys[set->slots[at] - 1];

		if (key->key_hash == key_hash &&
		    (key_hash != 0 || key->seq == seq))
			break;
	}
	return &set->slots[at];
}

const struct passed_key *
passed_find(const struct passed_keys *set, uint64_t key_hash, uint64_t seq)
{
	uint32_t nth;

	if (set->cnt == 0 || (nth = *find_slot(set, key_hash, seq)) == 0)
		return NULL;
	return &set->keys[nth - 1];
}

static int
grow_slots(struct passed_keys *set)
{
	size_t cnt = MAX(2 * set->slots_cnt, SLOTS_MIN);
	uint32_t *slots = calloc(cnt, sizeof(*slots));

	if (slots == NULL)
		return -1;
	free(set->slots);
	set->slots = slots;
	set->slots_cnt = cnt;
	for (uint32_t i = 0; i < set->cnt; i++)
		*find_slot(set, set->keys[i].key_hash, set->keys[i].seq) = i +
		    1;
	return 0;
}

static void
widen_key_seq_range(struct passed_key *entry, const struct passed_key *key)
{
	if (key->seq < entry->seq) {
		entry->seq = key->seq;
		entry->pos = key->pos;
		entry->due_ns = key->due_ns;
	}
	entry->last_seq = MAX(entry->last_seq, key->last_seq);
	if (entry->claim_no != key->claim_no)
		entry->claim_no = 0;
}

int
passed_add(struct passed_keys *set, const struct passed_key *key)
{
	uint32_t *slot;

	if (GROW_RATIO * set->cnt >= set->slots_cnt && grow_slots(set) == -1)
		return -1;
	slot = find_slot(set, key->key_hash, key->seq);
	if (*slot != 0) {
		widen_key_seq_range(&set->keys[*slot - 1], key);
		return 0;
	}
	if (array_room(&set->keys, set->cnt, &set->cap, sizeof(*key)) == -1)
		return -1;
	set->keys[set->cnt++] = *key;
	*slot = (uint32_t)set->cnt;
	return 0;
}

int
passed_save(const struct passed_keys *set, struct index *ix,
    const struct ikey *prefix)
{
	struct ival value = { .words_cnt = 0 };

	for (uint32_t at = 0; at < set->cnt; at += KEYS_PER_ENTRY) {
		size_t cnt = MIN(set->cnt - at, KEYS_PER_ENTRY);
		struct ikey entry_key = *prefix;

		ikey_append_u32(&entry_key, at);
		value.tail_len = cnt * sizeof(*set->keys);
		memcpy(value.tail, &set->keys[at], value.tail_len);
		if (index_put(ix, &entry_key, &value) == -1)
			return -1;
	}
	return 0;
}

int
passed_load(struct passed_keys *set, struct index *ix,
    const struct ikey *prefix, size_t cnt)
{
	struct passed_key key;
	struct ival value;

	for (uint32_t at = 0; at < cnt; at += KEYS_PER_ENTRY) {
		struct ikey entry_key = *prefix;
		int got;

		ikey_append_u32(&entry_key, at);
		if ((got = index_get(ix, &entry_key, &value)) == 0)
			index_mark_broken(ix);
		if (got != 1)
			return -1;
		for (size_t i = 0; i < value.tail_len / sizeof(key); i++) {
			memcpy(&key, value.tail + i * sizeof(key), sizeof(key));
			if (passed_add(set, &key) == -1)
				return -1;
		}
	}
	return 0;
}
