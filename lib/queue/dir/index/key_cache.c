/* key_cache: see key_cache.h.  A full cache is saved, and begins again. */

#include "key_cache.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/array.h"

#define SLOTS		65536U
#define CACHED_MAX	(SLOTS / 2)	/* more than one claim has */
#define SORTED_MIN	256U		/* keys that pay for a walk over all slots */

struct cached_key {
	uint64_t key_hash;
	uint32_t view, slot;
	struct key_row now, stored;
};

static void
entry_key(struct ikey *k, const struct cached_key *c)
{
	ikey_init(k, T_KEY);
	ikey_append_u32(k, c->view);
	ikey_append_u64(k, c->key_hash);
}

bool
key_is_in_use(const struct key_row *row)
{
	return row->claimed != 0 || row->leader != 0 || row->parked != 0;
}

static struct key_row *
load(struct key_cache *keys, uint32_t view, uint64_t key_hash, uint32_t slot)
{
	struct cached_key *c;
	struct ikey k;
	struct ival v;
	int got;

	if (array_room(&keys->rows, keys->cnt, &keys->cap, sizeof(*c)) == -1)
		return NULL;
	c = &keys->rows[keys->cnt];
	c->key_hash = key_hash;
	c->view = view;
	c->slot = slot;
	entry_key(&k, c);
	if ((got = index_get(keys->index, &k, &v)) == -1)
		return NULL;
	if (got == 0)
		v.w[0] = v.w[1] = v.w[2] = v.w[3] = 0;
	c->now = c->stored =
	    (struct key_row){ v.w[0], v.w[1], v.w[2], v.w[3], false };
	keys->slots[slot] = (uint16_t)++keys->cnt;
	return &c->now;
}

struct key_row *
key_cache_get_row(struct key_cache *keys, uint32_t view, uint64_t key_hash)
{
	/* in the order of the index */
	uint32_t slot = (uint32_t)(key_hash >> 48);
	struct cached_key *c;

	if (keys->slots == NULL &&
	    (keys->slots = calloc(SLOTS, sizeof(*keys->slots))) == NULL)
		return NULL;
	if (keys->cnt == CACHED_MAX && key_cache_flush(keys) == -1)
		return NULL;
	for (; keys->slots[slot] != 0; slot = (slot + 1) % SLOTS) {
		c = &keys->rows[keys->slots[slot] - 1];
		if (c->key_hash == key_hash && c->view == view)
			return &c->now;
	}
	return load(keys, view, key_hash, slot);
}

int
key_cache_mark(struct key_cache *keys, uint32_t view, uint64_t key_hash)
{
	struct key_row *row = key_cache_get_row(keys, view, key_hash);

	if (row == NULL)
		return -1;
	row->marked = true;
	return 0;
}

static int
save(struct index *ix, const struct cached_key *c)
{
	struct ikey k;
	struct ival v;

	if (memcmp(&c->now, &c->stored, offsetof(struct key_row, marked)) == 0)
		return 0;
	entry_key(&k, c);
	if (!key_is_in_use(&c->now))
		return index_del(ix, &k);
	v.n = 4;
	v.tail_len = 0;
	v.w[0] = c->now.claimed;
	v.w[1] = c->now.leader;
	v.w[2] = c->now.leader_due;
	v.w[3] = c->now.parked;
	return index_put(ix, &k, &v);
}

int
key_cache_flush(struct key_cache *keys)
{
	bool sorted = keys->cnt >= SORTED_MIN;

	keys->saves++;
	for (size_t i = 0; i < (sorted ? SLOTS : keys->cnt); i++) {
		size_t nth = sorted ? keys->slots[i] : i + 1;

		if (nth != 0 && save(keys->index, &keys->rows[nth - 1]) == -1)
			return -1;
	}
	key_cache_discard(keys);
	return 0;
}

void
key_cache_discard(struct key_cache *keys)
{
	while (keys->cnt > 0)
		keys->slots[keys->rows[--keys->cnt].slot] = 0;
}

void
key_cache_release(struct key_cache *keys)
{
	free(keys->rows);
	free(keys->slots);
}
