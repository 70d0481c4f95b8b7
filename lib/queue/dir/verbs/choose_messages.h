/* choose_messages: pick the messages of a claim. */
#ifndef LIB_QUEUE_DIR_VERBS_CHOOSE_MESSAGES_H
#define LIB_QUEUE_DIR_VERBS_CHOOSE_MESSAGES_H

#include "take_in_order.h"
#include "verbs.h"
#include "lib/base/num.h"
#include "lib/queue/dir/index/attributes.h"
#include "lib/queue/dir/journal/record.h"

/* One transaction adds or moves at most this many messages in the view. */
#define SCAN_STEP	500
#define CLAIM_ROWS_MAX	20000U
#define GIVE_WAY_NS	(50 * NUM_NS_PER_MS)

/*
 * The first ready message of a lane.  Keys are spread over lanes by their hash.
 */
struct lane_head {
	struct entry e;
	unsigned int lane;
};

/*
 * The state of one call of queue_take(), which may need several transactions.
 */
struct taking {
	struct taker *taker;
	uint32_t group_no;
	const struct queue_take *how;
	struct take_plan plan;
	struct queue_claim *claim;
	int64_t *again_ns;
	struct settlements *settlements;
	/* The first take of a process checks every holder for its death. */
	bool is_first_take;
	/* The previous transaction of this take did not succeed. */
	bool attempt_failed;

	/* take.c sets these in each transaction, before choose_messages(). */
	struct group *group;
	struct now now;
	uint64_t messages_left, bytes_left;
	struct rate_limit pace;
	bool is_rate_limited;		/* The rate allows no message yet. */

	/* choose_messages() sets these. */
	/* The rows of the J_CLAIM record. */
	struct claimed_range *rows;
	size_t rows_cnt, rows_cap;
	/* An array of struct queue_extent: these become dead letters. */
	struct buf out_of_tries;
	/* Another transaction is needed. */
	bool may_find_more;
	bool held_back_by_rate;
	/*
	 * The take leaves the next keys to a fast stream that holds them now.
	 */
	bool gave_way;
	/* Commands of a dead consumer still hold earlier messages. */
	bool awaits_orphans;
	/* The take has searched the log beyond the group's cursor. */
	bool looked_ahead;

	/*
	 * Only choose_messages.c uses the remaining members.  It saves the next
	 * three before the choice, for choose_undo().
	 */
	struct wal_mark cursor;
	uint64_t keys_saves, applied;
	bool view_changed;
	/* This take may enter this many blocked messages in the view. */
	uint64_t view_room;
	unsigned int entered;
	size_t rows_max;
	/* The number after that of the first retry in this claim, or 0. */
	uint64_t retry_end;
	struct lane_head heads[LANES + 1];
	size_t heads_cnt;
	/* Only a take in order uses these two. */
	struct own_keys own_keys;
	struct successors successors;
};

/* Fill take->rows and the claim, and remove those messages from the view. */
int	choose_messages(struct txn *tx, struct taking *take);
/*
 * Undo the changes that choose_messages() made to the index, so that the claim
 * can be deferred.  Return false if that is impossible.
 */
bool	choose_undo(struct txn *tx, struct taking *take);

#endif /* LIB_QUEUE_DIR_VERBS_CHOOSE_MESSAGES_H */
