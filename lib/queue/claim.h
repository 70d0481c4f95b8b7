/* claim: the members of a claim, which only back ends and their tests use. */
#ifndef LIB_QUEUE_CLAIM_H
#define LIB_QUEUE_CLAIM_H

#include "consume.h"

/* An extent is a run of messages with consecutive numbers. */
struct queue_extent {
	uint64_t seq, count;
	uint64_t pos, end;		/* The extent's offsets in the log. */
	uint64_t key_hash;	/* The key's hash, or 0 without a key. */
	uint32_t attempt;
};

struct queue_holder {
	uint64_t id;
	int fifo_fd, lock_fd;		/* These are -1 on a server. */
	uint64_t claims_cnt;		/* The number of unsettled claims. */
	struct mono restamp_at;	/* When to refresh the FIFO's timestamp. */
};

struct queue_claim {
	uint64_t no;
	uint32_t group;
	uint32_t flags;
	uint64_t holder;
	/*
	 * A process that inherits both descriptors keeps the claim.  They may
	 * be -1.
	 */
	int holder_fd, lock_fd;
	/* A holder that replaces those two descriptors, or NULL. */
	struct queue_holder *shared;
	/* The claim owns this array, which is in ascending order. */
	struct queue_extent *extents;
	size_t extents_cnt, extents_cap;
	uint64_t messages;
	bool bulk;			/* See dir/verbs/bulk_take.h. */
	/* The other members are the cursor of queue_claim_next(). */
	size_t at;			/* The index of the current extent. */
	/* The last extent that is read together with the current one. */
	size_t near;
	/* The next message, and its offset or that of an earlier message. */
	uint64_t at_seq, at_pos;
};

#endif /* LIB_QUEUE_CLAIM_H */
