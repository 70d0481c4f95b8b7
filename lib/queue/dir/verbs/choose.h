/* choose: pick the messages of a claim. */
#ifndef LIB_QUEUE_DIR_VERBS_CHOOSE_H
#define LIB_QUEUE_DIR_VERBS_CHOOSE_H

#include "in_order.h"
#include "verbs.h"
#include "lib/base/num.h"
#include "lib/queue/dir/index/attributes.h"
#include "lib/queue/dir/journal/record.h"

/* One transaction enters or moves at most this many messages in the view. */
#define SCAN_STEP	500
#define CLAIM_ROWS_MAX	20000U
#define GIVE_WAY_NS	(50 * NUM_NS_PER_MS)

struct head {				/* The first ready message of a lane. */
	struct entry e;
	unsigned int lane;
};

struct taking {
	struct taker *taker;
	uint32_t group;
	const struct queue_take *how;
	struct take_plan plan;
	struct queue_claim *c;
	int64_t *again;
	struct settlements *settlements;
	bool first;			/* of this process: probe all holders */
	bool unfinished;		/* The last attempt did not succeed. */

	/* Set for each transaction before choose_messages(): */
	struct group *g;
	struct now now;
	uint64_t left, bytes_left;
	struct rate_limit pace;
	bool early;			/* The rate allows no message yet. */

	/* Its results: */
	struct claimed_range *rows;		/* of the CLAIM record */
	size_t rows_cnt, rows_cap;
	struct buf doomed;		/* struct queue_extent: no tries left */
	bool more;			/* Another transaction may find more. */
	bool held_back;			/* Only `early` kept a message back. */
	bool gave_way;			/* A fast stream has the keys. */
	bool awaits_orphans;		/* See in_order_awaits_orphans(). */
	bool looked_ahead;		/* taker->ahead has results, too. */

	/* Private to choose.c: */
	struct wal_mark cursor;		/* The group's, at the beginning. */
	uint64_t keys_saves, applied;	/* Those of tx at that time. */
	bool view_changed;
	uint64_t view_room;		/* For blocked messages. */
	unsigned int entered;
	size_t rows_max;
	uint64_t retry_end;		/* After the first retry taken; or 0. */
	struct head heads[LANES + 1];
	size_t heads_cnt;
	struct own_keys own_keys;	/* These two are for in_order. */
	struct successors successors;
};

/* Fill t->rows and the claim's extents, and call view_take() for them. */
int	choose_messages(struct txn *tx, struct taking *t);
/* Undo what that did to the index, if possible, so as to defer the claim. */
bool	choose_undo(struct txn *tx, struct taking *t);

#endif /* LIB_QUEUE_DIR_VERBS_CHOOSE_H */
