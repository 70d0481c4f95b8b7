/*
 * ops: the interface of a back end.  There are two back ends: a directory
 * (dir/) and a stream of a NATS server (nats/).  queue.c picks one by the
 * queue's name.  Programs call the functions of queue.h, produce.h, consume.h
 * and admin.h.
 *
 * An OP() has the type of the function of its name in those headers, and does
 * the same.  A missing entry means that the back end cannot do it, or that
 * there is nothing to do: queue.c says which.
 */
#ifndef LIB_QUEUE_OPS_H
#define LIB_QUEUE_OPS_H

#include "admin.h"
#include "claim.h"
#include "queue.h"

/*
 * A due time from queue_due_after() is recognized by its remainder,
 * QUEUE_DUE_MARK, when it is divided by QUEUE_DUE_UNIT; see dsqueue(5).
 */
#define QUEUE_DUE_UNIT	INT64_C(1024)
#define QUEUE_DUE_MARK	INT64_C(677)

#define OP(name)	__typeof__(queue_##name) *name	/* NOLINT */

struct queue_ops {
	/*
	 * This may fail with the file system's ENOENT, ENOTDIR or ENOTEMPTY,
	 * which queue_create() translates.
	 */
	OP(create);
	OP(open);			/* The mode is never QUEUE_MAKE. */
	/* queue_open() has just created the queue: warn of its limits. */
	void (*warn_about_new)(struct queue *q);
	OP(close);
	OP(remove);
	OP(id);
	OP(warn_if_lossy);

	OP(set_deadline);
	OP(limits);
	/* The next three are only called for attributes of this back end. */
	enum attr_backend backend;
	OP(get_attribute);
	int (*set_attribute)(struct queue *q, struct attr_setting setting);
	int (*check_attribute)(struct queue *q, struct attr_setting setting);

	OP(push);
	OP(push_abandon);
	OP(push_commit);
	OP(commit_all);
	OP(room);
	OP(set_awaiting_room);

	OP(announce_chained);
	OP(find_group);
	OP(set_demand);
	OP(has_pending_take);
	OP(hold_safety);
	/*
	 * For queue_sync(): end the work that queue_set_demand() has started.
	 */
	int (*finish)(struct queue *q);
	OP(take);
	OP(is_throttled);
	OP(begin_retry);
	OP(claim_next);
	OP(count_skipped);
	OP(settle);
	OP(settle_each);
	OP(settle_and_take);
	int (*holder_init)(struct queue *q, struct queue_holder *holder);
	void (*holder_release)(struct queue *q, struct queue_holder *holder);
	OP(sync);
	OP(format_receipt);
	OP(settle_receipts);

	OP(prepare_wait);
	OP(wait);
	/* Return the descriptor that queue_wait_fd() describes. */
	int (*wait_fd)(struct queue *q);

	OP(depth);
	OP(stats);
	OP(add_slow_stats);
	OP(count_freed_ids);
	OP(browse);
	OP(find);
	OP(next_unacked);
	OP(get_hold_info);

	OP(dead_next);
	OP(requeue_or_rm_dead);
	OP(find_new_seq);

	OP(group_add);
	OP(group_reset);
	OP(group_remove);
	OP(nack);
	OP(cancel);
	OP(poll_cancel);
	OP(kick);
	OP(purge);
	OP(compact);
	OP(repair);
	OP(salvage);
	OP(verify);
};

#undef OP

/* The struct queue of every back end begins with this, which queue.c sets. */
struct queue_kind {
	const struct queue_ops *ops;
	/*
	 * Adding boot_now_ns() gives the time of a wall clock that was never
	 * set back.
	 */
	_Atomic int64_t steady_ns;
};

static inline const struct queue_ops *
ops_of(const struct queue *q)
{
	return ((const struct queue_kind *)(const void *)q)->ops;
}

extern const struct queue_ops queue_dir_ops;	/* See dir/ops_table.c. */
/* nats/jet.c defines this.  In a build without libnats, its address is NULL. */
extern const struct queue_ops queue_jet_ops __attribute__((weak));

struct queue_limits queue_limits_from_values(
	    const uint64_t values[ATTR_CACHED]);

/* Set errno and the text that queue_strerror() returns for it.  Return -1. */
int	queue_fail(int errnum, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));
/* Discard the text of queue_fail(), so that errno alone describes the error. */
void	queue_clear_error(void);
bool	queue_interrupted(void);	/* Was queue_interrupt() called? */
/* Return the function of queue_set_admin_warn_fn(), or NULL if none was set. */
queue_warn_fn queue_get_admin_warn_fn(void);

#endif /* LIB_QUEUE_OPS_H */
