/* passed_keys: an array of keys, and a hash table with linear probing over it. */

#include "passed_keys.h"

#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "lib/base/array.h"

#define SLOTS_MIN	64U
#define KEYS_PER_ENTRY	32U	/* An entry of the index stays within a page. */
#define GOLDEN_RATIO	UINT64_C(0x9e3779b97f4a7c15)

void
passed_clear(struct passed_keys *set)
{
	/* Clearing a table that once was large must not slow every take. */
	if (set->slots_cnt > SLOTS_MIN && set->slots_cnt > 16 * set->cnt)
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

/* The slot that has the key, or the empty one where it belongs. */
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
widen_entry(struct passed_key *entry, const struct passed_key *key)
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

	if (3 * set->cnt >= set->slots_cnt && grow_slots(set) == -1)
		return -1;
	slot = find_slot(set, key->key_hash, key->seq);
	if (*slot != 0) {
		widen_entry(&set->keys[*slot - 1], key);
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
    const struct ikey *name)
{
	struct ival v = { .words_cnt = 0 };

	for (uint32_t at = 0; at < set->cnt; at += KEYS_PER_ENTRY) {
		size_t cnt = MIN(set->cnt - at, KEYS_PER_ENTRY);
		struct ikey k = *name;

		ikey_append_u32(&k, at);
		v.tail_len = cnt * sizeof(*set->keys);
		memcpy(v.tail, &set->keys[at], v.tail_len);
		if (index_put(ix, &k, &v) == -1)
			return -1;
	}
	return 0;
}

int
passed_load(struct passed_keys *set, struct index *ix, const struct ikey *name,
    size_t cnt)
{
	struct passed_key key;
	struct ival v;

	for (uint32_t at = 0; at < cnt; at += KEYS_PER_ENTRY) {
		struct ikey k = *name;
		int got;

		ikey_append_u32(&k, at);
		if ((got = index_get(ix, &k, &v)) == 0)
			index_mark_broken(ix);
		if (got != 1)
			return -1;
		for (size_t i = 0; i < v.tail_len / sizeof(key); i++) {
			memcpy(&key, v.tail + i * sizeof(key), sizeof(key));
			if (passed_add(set, &key) == -1)
				return -1;
		}
	}
	return 0;
}
