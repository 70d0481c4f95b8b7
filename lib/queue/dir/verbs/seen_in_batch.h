/* seen_in_batch: a hash table of the ids or the keys within one batch. */
#ifndef LIB_QUEUE_DIR_VERBS_SEEN_IN_BATCH_H
#define LIB_QUEUE_DIR_VERBS_SEEN_IN_BATCH_H

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/crc.h"

struct seen_entry {
	uint64_t hash;
	const void *bytes;		/* It is NULL if the entry is unused. */
	size_t len;
	union {
		struct {
			/* The index of its message among those to be stored. */
			uint64_t place;
			/* The batch has this many new ids before this one. */
			uint64_t number;
		} id;
		struct {
			/* These count the messages that have the key. */
			uint64_t in_queue, in_batch;
		} key;
	};
};

struct seen {
	struct seen_entry *entries;	/* The caller frees them. */
	size_t size;			/* This is a power of two. */
};

/* Allocate an empty table for at most cnt strings. */
static inline int
seen_init(struct seen *seen, size_t cnt)
{
	seen->size = 16;
	while (seen->size < 2 * cnt)
		seen->size *= 2;
	seen->entries = calloc(seen->size, sizeof(*seen->entries));
	return seen->entries == NULL ? -1 : 0;
}

/* Return the string's entry.  If it is unused, setting `bytes` adds it. */
static inline struct seen_entry *
seen_find(const struct seen *seen, const void *bytes, size_t len)
{
	uint64_t hash = hash64(bytes, len, 2);

	for (size_t i = (size_t)hash;; i++) {
		struct seen_entry *entry = &seen->entries[i & (seen->size - 1)];

		if (entry->bytes == NULL) {
			entry->hash = hash;
			entry->len = len;
			return entry;
		}
		if (entry->hash == hash && entry->len == len &&
		    memcmp(entry->bytes, bytes, len) == 0)
			return entry;
	}
}

#endif /* LIB_QUEUE_DIR_VERBS_SEEN_IN_BATCH_H */
