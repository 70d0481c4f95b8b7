/*
 * passed_keys: the set of keys that a consumer has read past, each with the
 * part of the log in which its unfinished messages lie.  A message without a
 * key counts as a key of its own.
 */
#ifndef LIB_QUEUE_DIR_LOOKAHEAD_PASSED_KEYS_H
#define LIB_QUEUE_DIR_LOOKAHEAD_PASSED_KEYS_H

#include "lib/queue/dir/index/index.h"

struct passed_key {
	uint64_t key_hash;		/* The hash of the key, or 0. */
	/* The key has no unfinished message before this number and position. */
	uint64_t seq, pos;
	/* This is the last message of the key that the cursor has passed. */
	uint64_t last_seq;
	/* The due time of message seq, or 0 if it is not delayed. */
	uint64_t due_ns;
	/* If one claim of ours has all these messages, its number; else 0. */
	uint64_t claim_no;
};

/* A new set must be zeroed. */
struct passed_keys {
	struct passed_key *keys;
	size_t cnt, cap;
	/* Each slot of this hash table holds 1 + an index into keys, or 0. */
	uint32_t *slots;
	size_t slots_cnt;
};

void	passed_clear(struct passed_keys *set);
void	passed_release(struct passed_keys *set);
/* Return the key's entry, or NULL.  seq identifies a message without a key. */
const struct passed_key *passed_find(const struct passed_keys *set,
	    uint64_t key_hash, uint64_t seq);
/* Add the key, or widen its range of messages if the set already has it. */
int	passed_add(struct passed_keys *set, const struct passed_key *key);

/* Store the set in index entries whose keys begin with `prefix`. */
int	passed_save(const struct passed_keys *set, struct index *ix,
	    const struct ikey *prefix);
/* Fill an empty set with the cnt keys that passed_save() has stored. */
int	passed_load(struct passed_keys *set, struct index *ix,
	    const struct ikey *prefix, size_t cnt);

#endif /* LIB_QUEUE_DIR_LOOKAHEAD_PASSED_KEYS_H */
