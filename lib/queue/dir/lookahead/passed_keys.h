/*
 * passed_keys: a set of keys, each with the part of the log in which its unfinished
 * messages lie.  A message without a key counts as a key of its own.
 */
#ifndef LIB_QUEUE_DIR_LOOKAHEAD_PASSED_KEYS_H
#define LIB_QUEUE_DIR_LOOKAHEAD_PASSED_KEYS_H

#include "lib/queue/dir/index/index.h"

struct passed_key {
	uint64_t key_hash;		/* The hash of the key, or 0. */
	uint64_t seq, pos;	/* No unfinished message lies before this, */
	uint64_t last_seq;	/* and none was passed after this. */
	uint64_t due_ns;	/* Message seq waits for this time; or 0. */
	uint64_t claim_no;	/* Our claim that has all of them; or 0. */
};

struct passed_keys {			/* All zero when it is new. */
	struct passed_key *keys;
	size_t cnt, cap;
	uint32_t *slots;	/* A hash table of 1 + the place in keys. */
	size_t slots_cnt;
};

void	passed_clear(struct passed_keys *set);
void	passed_release(struct passed_keys *set);
/* The entry for message seq with this key, or NULL. */
const struct passed_key *passed_find(const struct passed_keys *set,
	    uint64_t key_hash, uint64_t seq);
/* Add the key, or widen its entry.  ENOMEM. */
int	passed_add(struct passed_keys *set, const struct passed_key *key);

/* Copy the set to entries of the index whose keys begin with `name`. */
int	passed_save(const struct passed_keys *set, struct index *ix,
	    const struct ikey *name);
/* Fill an empty set with the cnt keys that passed_save() has stored. */
int	passed_load(struct passed_keys *set, struct index *ix,
	    const struct ikey *name, size_t cnt);

#endif /* LIB_QUEUE_DIR_LOOKAHEAD_PASSED_KEYS_H */
