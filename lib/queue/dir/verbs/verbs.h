/* verbs: the handle of a directory queue, and its operations for ops.h. */
#ifndef LIB_QUEUE_DIR_VERBS_VERBS_H
#define LIB_QUEUE_DIR_VERBS_VERBS_H

#include "idle_take_cache.h"
#include "take_plan.h"
#include "lib/base/buf.h"
#include "lib/queue/dir/index/message_state.h"
#include "lib/queue/dir/lookahead/ahead_cursor.h"
#include "lib/queue/dir/txn/engine.h"
#include "lib/queue/ops.h"

/* The state that push.c keeps between pushes. */
struct producer {
	/* An unfinished atomic push holds the append lock. */
	bool append_held;
	/* The holder that shows that this producer waits for room, or 0. */
	uint64_t waiting_id;
	int waiting_fd;
	struct reclaim_seen seen;
	/* This many pushed messages were checked against the index. */
	uint64_t indexed_cnt;
};

/*
 * choose_messages.c uses this to alternate between retries and untried
 * messages.
 */
struct turn {
	/*
	 * The search for the next retry begins at this number, unless it is 0.
	 */
	uint64_t retry_from;
	bool untried_first;		/* The last take included a retry. */
};

/* The records that the last take has read and checked; see read_claimed.c. */
struct copies {
	struct buf bytes;
	uint64_t cnt;
	size_t delivered_len;
	/* The extents of the claim if all its messages are copied, or NULL. */
	const struct queue_extent *extents;
};

/* The state that a consumer keeps from one take to the next. */
struct taker {
	struct turn turn;
	struct ahead ahead;
	struct copies copies;
	struct idle idle;
	/* Takes reuse this array, because new memory would cost page faults. */
	struct claimed_range *rows;
	size_t rows_cap;
	struct tuning tuning;
	/*
	 * Messages below this number enter the view even if they are blocked.
	 */
	uint64_t enter_until;
	/*
	 * The view may get this many blocked messages beyond its usual window.
	 */
	uint64_t earned_room;
	/* The blocked message at which the group's cursor last stopped. */
	struct entry stopped_at;
	uint32_t stopped_view;
	/* Until this time, a fast stream is assumed to hold the next keys. */
	struct mono give_way_until;
	/*
	 * On a full disk, a take fails if the count of finished messages is
	 * still stalled_at when stalled_until has passed.
	 */
	uint64_t stalled_at;
	struct mono stalled_until;
	/*
	 * A wait for the commands of a dead consumer is reported at this time.
	 */
	struct mono report_orphans_at;
	bool orphans_ended;
	bool has_taken;
	bool found_nothing;		/* The last take got no message. */
	bool paced;		/* The result of queue_is_throttled(). */
	/*
	 * The index was rebuilt once because it seemed to have lost messages.
	 */
	bool has_rebuilt_index;
	/* The number of unsettled claims that this process itself holds. */
	unsigned int open_claims;
};

/* A range of messages that have the same state, cached to speed up browsing. */
struct cached_range {
	uint32_t group;
	/* If this is false, the messages are waiting and were never tried. */
	bool finished;
	uint64_t start, end;
	/* The range is valid while the journal ends at this position. */
	uint64_t journal_end;
};

/* The state that inspect.c keeps while it browses the messages. */
struct browser {
	/*
	 * dir_next_unacked() reports no message from this number on, because it
	 * may have been pushed after the log was read.
	 */
	uint64_t end_seq;
	struct cached_range cached;
};

struct queue {
	struct queue_kind kind;		/* ops.h requires this to be first. */
	struct disk disk;
	struct engine *engine;
	struct producer producer;
	struct taker taker;
	struct browser browser;
};

/* Open a queue whose settings file has this name, as during its creation. */
int	dir_open_as(struct queue **qp, const char *path,
	    const char *settings_name, enum queue_mode mode, queue_warn_fn slow,
	    const void *slow_arg);

/* Enter the pushed ids in the index.  Call this before closing the queue. */
void	producer_index_ids(struct queue *q);

/* Copy the records of messages that are being taken, if there is room. */
void	copies_add_messages(struct copies *copies,
	    const struct scanned *scanned);
void	copies_clear(struct copies *copies);

/* These two fill in the figures of queue_add_slow_stats(). */
int	blocked_count_keys(struct txn *tx, const struct group *group,
	    struct queue_group_stats *stats);
int	ready_find_oldest(struct txn *tx, const struct group *group,
	    struct queue_group_stats *stats);

/* dir_NAME does what is documented for queue_NAME. */
#define OP(name)	__typeof__(queue_##name) dir_##name

OP(create); OP(remove);					/* create_remove.c */
OP(open); OP(close);					/* open.c */
OP(get_attribute); OP(limits);				/* attributes.c */
int	dir_set_attribute(struct queue *q, struct attr_setting setting);
/*
 * Change an attribute without a sync; engine_sync_and_wake() makes it durable.
 */
int	dir_journal_setting(struct queue *q, struct attr_setting setting);
OP(push); OP(push_abandon); OP(push_commit);		/* push.c */
OP(commit_all); OP(room); OP(set_awaiting_room); OP(announce_chained);
OP(take); OP(settle_and_take); OP(is_throttled);	/* take.c */
OP(begin_retry);					/* take_in_order.c */
OP(claim_next); OP(count_skipped);			/* read_claimed.c */
OP(settle); OP(settle_each); OP(sync);			/* settle.c */
OP(format_receipt); OP(settle_receipts);		/* receipt.c */
OP(prepare_wait); OP(wait); OP(wait_fd);		/* wait.c */
OP(stats); OP(add_slow_stats); OP(count_freed_ids);	/* stats.c */
OP(find_group); OP(depth);				/* inspect.c */
OP(browse); OP(find); OP(next_unacked); OP(get_hold_info);
OP(dead_next); OP(requeue_or_rm_dead);			/* dead_letters.c */
OP(group_add); OP(group_reset); OP(group_remove);	/* groups.c */
OP(cancel); OP(poll_cancel);			/* cancel_kick_nack_purge.c */
OP(nack); OP(purge); OP(kick);
OP(verify); OP(repair);					/* verify.c */
OP(compact);						/* compact.c */
OP(salvage);						/* salvage.c */

#undef OP

/* settle.c */
int	dir_holder_init(struct queue *q, struct queue_holder *holder);
void	dir_holder_release(struct queue *q, struct queue_holder *holder);

#endif /* LIB_QUEUE_DIR_VERBS_VERBS_H */
