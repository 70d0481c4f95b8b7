/*
 * key_cache: a write-back hash table in front of the table T_KEY.  A full cache
 * is flushed and emptied.
 */

#include "key_cache.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/array.h"

#define SLOTS		65536U
#define SLOT_SHIFT	48
/* The cache holds more keys than any single claim has. */
#define CACHED_MAX	(SLOTS / 2)
/*
 * A flush of at least this many keys scans all slots, to write the keys roughly
 * in the order of the index.
 */
#define SORTED_MIN	256U

struct cached_key {
	uint64_t key_hash;
	uint32_t view, slot;
	struct key_row current, stored;
};

static void
make_entry_key(struct ikey *key, const struct cached_key *cached)
{
	ikey_init(key, T_KEY);
	ikey_append_u32(key, cached->view);
	ikey_append_u64(key, cached->key_hash);
}

bool
key_is_in_use(const struct key_row *row)
{
	return row->claimed != 0 || row->leader != 0 || row->parked != 0;
}

static struct key_row *
load_row(struct key_cache *cache, uint32_t view, uint64_t key_hash,
    uint32_t slot)
{
	struct cached_key *cached;
	struct ikey key;
	struct ival value;
	int got;

	if (array_room(&cache->rows, cache->cnt, &cache->cap,
	    sizeof(*cached)) == -1)
		return NULL;
	cached = &cache->rows[cache->cnt];
	cached->key_hash = key_hash;
	cached->view = view;
	cached->slot = slot;
	make_entry_key(&key, cached);
	if ((got = index_get(cache->index, &key, &value)) == -1)
		return NULL;
	if (got == 0)
		value.words[0] = value.words[1] = value.words[2] =
		    value.words[3] = 0;
	cached->current = cached->stored = (struct key_row){ value.words[0],
	    value.words[1], value.words[2], value.words[3], false };
	cache->slots[slot] = (uint16_t)++cache->cnt;
	return &cached->current;
}

struct key_row *
key_cache_get_row(struct key_cache *cache, uint32_t view, uint64_t key_hash)
{
	/* Using the top bits puts the slots in the order of the index. */
	uint32_t slot = (uint32_t)(key_hash >> SLOT_SHIFT);
	struct cached_key *cached;

	if (cache->slots == NULL &&
	    (cache->slots = calloc(SLOTS, sizeof(*cache->slots))) == NULL)
		return NULL;
	if (cache->cnt == CACHED_MAX && key_cache_flush(cache) == -1)
		return NULL;
	for (; cache->slots[slot] != 0; slot = (slot + 1) % SLOTS) {
		cached = &cache->rows[cache->slots[slot] - 1];
		if (cached->key_hash == key_hash && cached->view == view)
			return &cached->current;
	}
	return load_row(cache, view, key_hash, slot);
}

int
key_cache_mark_in_claim(struct key_cache *cache, uint32_t view,
    uint64_t key_hash)
{
	struct key_row *row = key_cache_get_row(cache, view, key_hash);

	if (row == NULL)
		return -1;
	row->marked = true;
	return 0;
}

static int
save_row_if_changed(struct index *ix, const struct cached_key *cached)
{
	struct ikey key;
	struct ival value;

	if (memcmp(&cached->current, &cached->stored,
	    offsetof(struct key_row, marked)) == 0)
		return 0;
	make_entry_key(&key, cached);
	if (!key_is_in_use(&cached->current))
		return index_del(ix, &key);
	value.words_cnt = 4;
	value.tail_len = 0;
	value.words[0] = cached->current.claimed;
	value.words[1] = cached->current.leader;
	value.words[2] = cached->current.leader_due;
	value.words[3] = cached->current.parked;
	return index_put(ix, &key, &value);
}

int
key_cache_flush(struct key_cache *cache)
{
	bool sorted = cache->cnt >= SORTED_MIN;

	cache->saves++;
	for (size_t i = 0; i < (sorted ? SLOTS : cache->cnt); i++) {
		size_t nth = sorted ? cache->slots[i] : i + 1;

		if (nth != 0 && save_row_if_changed(cache->index,
		    &cache->rows[nth - 1]) == -1)
			return -1;
	}
	key_cache_discard(cache);
	return 0;
}

void
key_cache_discard(struct key_cache *cache)
{
	while (cache->cnt > 0)
		cache->slots[cache->rows[--cache->cnt].slot] = 0;
}

void
key_cache_release(struct key_cache *cache)
{
	free(cache->rows);
	free(cache->slots);
}
