/*
 * key_cache: the table T_KEY, through a cache.  A transaction reads and writes the
 * entry of a key once, however many of its messages it handles.
 */
#ifndef LIB_QUEUE_DIR_INDEX_KEY_CACHE_H
#define LIB_QUEUE_DIR_INDEX_KEY_CACHE_H

#include "index.h"

struct key_row {		/* all 0: the key has no entry */
	uint64_t claimed;	/* messages of the key in claims */
	uint64_t leader;	/* 1 + number of the one that may be taken, or 0 */
	uint64_t leader_due;	/* where it is: T_READY, or T_WAIT at that time */
	uint64_t parked;	/* how many wait behind it */
	bool marked;		/* by key_cache_mark(); not stored */
};

struct key_cache {			/* zeroed at first, except for index */
	struct index *index;
	struct cached_key *rows;
	size_t cnt, cap;
	uint16_t *slots;	/* a hash table of 1 + place in rows */
	uint64_t saves;		/* calls of key_cache_flush() */
};

/* The row of a key, to be read or changed until the next call; NULL: error. */
struct key_row *key_cache_get_row(struct key_cache *keys, uint32_t view,
	    uint64_t key_hash);
/* The claim being made has this key.  A full cache forgets that. */
int	key_cache_mark(struct key_cache *keys, uint32_t view,
	    uint64_t key_hash);
bool	key_is_in_use(const struct key_row *row);
/* Write the changed rows to the index, and empty the cache. */
int	key_cache_flush(struct key_cache *keys);
void	key_cache_discard(struct key_cache *keys);
void	key_cache_release(struct key_cache *keys);

#endif /* LIB_QUEUE_DIR_INDEX_KEY_CACHE_H */
