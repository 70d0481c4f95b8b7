/* claim: the inside of a claim, for the kinds of queue and their tests. */
#ifndef LIB_QUEUE_CLAIM_H
#define LIB_QUEUE_CLAIM_H

#include "consume.h"

struct queue_extent {			/* messages that follow each other */
	uint64_t seq, count;
	uint64_t pos, end;		/* in the log */
	uint64_t key_hash;			/* hash of the key, 0: no key */
	uint32_t attempt;
};

struct queue_holder {
	uint64_t id;
	int fifo_fd, lock_fd;		/* They are -1 for a server. */
	uint64_t claims_cnt;		/* So many claims are unsettled. */
	struct mono restamp_at;		/* When the FIFO's time is too old. */
};

struct queue_claim {
	uint64_t no;
	uint32_t group;
	uint32_t flags;
	uint64_t holder;
	int holder_fd, lock_fd;		/* inherit both to keep the claim; or -1 */
	struct queue_holder *shared;	/* It replaces these two; or NULL. */
	struct queue_extent *extents;	/* ascending; owned by the claim */
	size_t extents_cnt, extents_cap;
	uint64_t messages;
	bool bulk;			/* See dir/verbs/bulk_take.h. */
	/* reading */
	size_t at;			/* extent */
	size_t near;			/* the last one that is read with it */
	uint64_t at_seq, at_pos;	/* at_pos may be an earlier message's */
};

#endif /* LIB_QUEUE_CLAIM_H */
