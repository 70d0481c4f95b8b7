/*
 * key_cache: cache the state of message keys (table T_KEY) during a
 * transaction.
 *
 * A transaction then reads and writes a key's entry once, however many messages
 * of that key it handles.
 */
#ifndef LIB_QUEUE_DIR_INDEX_KEY_CACHE_H
#define LIB_QUEUE_DIR_INDEX_KEY_CACHE_H

#include "index.h"

/*
 * This is the state of one message key in one group.  The key's "leader" is its
 * earliest waiting message, the only one that may be taken.  A row that is all
 * zero is not stored.
 */
struct key_row {
	/* This many messages of the key are in claims. */
	uint64_t claimed;
	/* The leader's message number plus 1, or 0 if there is no leader. */
	uint64_t leader;
	/* The leader's due time in T_WAIT, or 0 if the leader is in T_READY. */
	uint64_t leader_due;
	/* This many messages are blocked by another one with this key. */
	uint64_t parked;
	/* key_cache_mark_in_claim() sets this flag, which is not stored. */
	bool marked;
};

/* To initialize a cache, zero it and set `index`. */
struct key_cache {
	struct index *index;
	struct cached_key *rows;
	size_t cnt, cap;
	/* Each slot of this hash table holds 1 + an index into rows, or 0. */
	uint16_t *slots;
	uint64_t saves;			/* Counts calls of key_cache_flush(). */
};

/*
 * Return the cached row of a message key, or NULL on error.  The caller may
 * read or change the row until the next call.
 */
struct key_row *key_cache_get_row(struct key_cache *cache, uint32_t view,
	    uint64_t key_hash);
/* Note that the claim being built has this key.  A flush clears the mark. */
int	key_cache_mark_in_claim(struct key_cache *cache, uint32_t view,
	    uint64_t key_hash);
bool	key_is_in_use(const struct key_row *row);
/* Write the changed rows to the index, and empty the cache. */
int	key_cache_flush(struct key_cache *cache);
void	key_cache_discard(struct key_cache *cache);
void	key_cache_release(struct key_cache *cache);

#endif /* LIB_QUEUE_DIR_INDEX_KEY_CACHE_H */
