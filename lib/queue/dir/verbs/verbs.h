/* verbs: the operations of ops.h on a directory. */
#ifndef LIB_QUEUE_DIR_VERBS_VERBS_H
#define LIB_QUEUE_DIR_VERBS_VERBS_H

#include "idle.h"
#include "take_plan.h"
#include "lib/base/buf.h"
#include "lib/queue/dir/index/message_state.h"
#include "lib/queue/dir/lookahead/ahead.h"
#include "lib/queue/dir/txn/engine.h"
#include "lib/queue/ops.h"

struct producer {			/* push.c */
	bool append_held;		/* by an unfinished atomic push */
	uint64_t waiting_id;		/* our holder while we wait for room */
	int waiting_fd;
	struct reclaim_seen seen;
	uint64_t indexed_cnt;		/* messages that were checked for ids */
};

struct turn {				/* choose.c */
	uint64_t retry_from;		/* the number after the last retry; 0 */
	bool untried_first;		/* the last take was a retry */
};

/* The records that the last take has read and checked; see deliver.c. */
struct copies {
	struct buf bytes;
	uint64_t cnt;
	size_t delivered_len;
	/* Those of the claim whose messages are all here; or NULL. */
	const struct queue_extent *extents;
};

struct taker {				/* take.c */
	struct turn turn;
	struct ahead ahead;
	struct copies copies;
	struct idle idle;
	/* Each take reuses this memory, which would cost it page faults. */
	struct claimed_range *rows;
	size_t rows_cap;
	struct tuning tuning;
	uint64_t enter_until;		/* The view gets all below this seq. */
	uint64_t earned_room;		/* For blocked messages in the view. */
	struct entry stopped_at;	/* See is_still_stopped(). */
	uint32_t stopped_view;
	struct mono give_way_until;	/* See decide_to_give_way(). */
	uint64_t stalled_at;		/* See wait_for_others(). */
	struct mono stalled_until;
	struct mono tell_orphans_at;	/* See in_order_awaits_orphans(). */
	bool orphans_ended;
	bool took;			/* dir_take() was called before */
	bool found_nothing;		/* The last take got no message. */
	bool paced;			/* only the rate held a message back */
	bool doubted;			/* an index was rebuilt on suspicion */
	unsigned int open_claims;	/* of disk.holder, not settled yet */
};

/* What the index said last of messages from start up to end, in a group. */
struct said {
	uint32_t group;
	bool finished;			/* else nothing at all */
	uint64_t start, end;
	uint64_t tail;			/* the journal's, at that time */
};

struct browser {			/* inspect.c */
	uint64_t seen;			/* messages in the log when it was read */
	struct said said;
};

struct queue {
	struct queue_kind kind;		/* must be first: see ops.h */
	struct disk disk;
	struct engine *engine;
	struct producer producer;
	struct taker taker;
	struct browser browser;
};

/* As dir_open(); `text` names the file that makes the directory a queue. */
int	dir_open_as(struct queue **qp, const char *path, const char *text,
	    enum queue_mode mode, queue_slow slow, const void *slow_arg);

/* Before closing: let the index catch up with the ids that were pushed. */
void	producer_leave(struct queue *q);

/* Keep a message that is being taken, if there is room for it. */
void	copies_add(struct copies *copies, const struct scanned *s);
void	copies_clear(struct copies *copies);

/* These two fill in the figures of queue_complete_stats(). */
int	blocked_count_keys(struct txn *tx, const struct group *g,
	    struct queue_group_stats *stats);
int	ready_find_oldest(struct txn *tx, const struct group *g,
	    struct queue_group_stats *stats);

/* dir_NAME does what is documented for queue_NAME. */
#define OP(name)	__typeof__(queue_##name) dir_##name

OP(create); OP(remove);					/* lifecycle.c */
OP(open); OP(close);					/* open.c */
OP(get); OP(limits);					/* attributes.c */
int	dir_set(struct queue *q, struct attr_setting setting);
/* The first step of dir_set(), which engine_publish() makes durable. */
int	dir_journal_setting(struct queue *q, struct attr_setting setting);
OP(push); OP(push_abandon); OP(push_commit);		/* push.c */
OP(push_finish); OP(room); OP(waiting); OP(announce_relay);
OP(take); OP(settle_and_take); OP(paced);		/* take.c */
OP(try_again);						/* in_order.c */
OP(claim_next); OP(skipped);				/* deliver.c */
OP(settle); OP(settle_each); OP(sync);			/* settle.c */
OP(receipt); OP(receipts);				/* receipt.c */
OP(arm); OP(wait); OP(wait_fd);				/* wait.c */
OP(stats); OP(complete_stats); OP(count_forgotten);	/* stats.c */
OP(group); OP(depth);					/* inspect.c */
OP(browse); OP(find); OP(expect); OP(hold);
OP(dead_next); OP(dead_many);				/* dead.c */
OP(group_add); OP(group_reset); OP(group_remove);	/* groups.c */
OP(cancel); OP(cancelled); OP(nack); OP(purge);		/* cancel.c */
OP(kick);
OP(verify); OP(repair);					/* verify.c */
OP(compact);						/* compact.c */
OP(salvage);						/* salvage.c */

#undef OP

/* settle.c */
int	dir_holder_init(struct queue *q, struct queue_holder *holder);
void	dir_holder_release(struct queue *q, struct queue_holder *holder);

#endif /* LIB_QUEUE_DIR_VERBS_VERBS_H */
