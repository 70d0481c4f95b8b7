/*
 * ops: what every kind of queue provides.  There are two: a directory (dir/)
 * and a stream of a NATS server (nats/).  queue.c picks one by the name.
 * Programs call the functions of queue.h, produce.h, consume.h and admin.h.
 *
 * An OP() has the type of the function of its name in those headers, and does
 * the same.  A missing entry means that this kind cannot do it, or that
 * there is nothing to do: queue.c says which.
 */
#ifndef LIB_QUEUE_OPS_H
#define LIB_QUEUE_OPS_H

#include "admin.h"
#include "claim.h"
#include "queue.h"

/* A due_ns from queue_due() leaves this remainder; see dsqueue(5). */
#define QUEUE_DUE_UNIT	INT64_C(1024)
#define QUEUE_DUE_MARK	INT64_C(677)

#define OP(name)	__typeof__(queue_##name) *name	/* NOLINT */

struct queue_ops {
	/* ENOENT, ENOTDIR, ENOTEMPTY may be what they are of directories. */
	OP(create);
	OP(open);			/* never asked to make one */
	/* queue_open() has just created the queue: warn of its limits. */
	void (*warn_about_new)(struct queue *q);
	OP(close);
	OP(remove);
	OP(id);
	OP(warn_if_lossy);

	OP(patience);
	OP(limits);
	/* The next three are only called for attributes of this back end. */
	enum attr_backend backend;
	OP(get);
	int (*set)(struct queue *q, struct attr_setting setting);
	int (*check)(struct queue *q, struct attr_setting setting);

	OP(push);
	OP(push_abandon);
	OP(push_commit);
	OP(push_finish);
	OP(room);
	OP(waiting);

	OP(announce_relay);
	OP(group);
	OP(want);
	OP(pending);
	OP(grip);
	/* For queue_sync(): end the work that queue_want() has started. */
	int (*finish)(struct queue *q);
	OP(take);
	OP(paced);
	OP(try_again);
	OP(claim_next);
	OP(skipped);
	OP(settle);
	OP(settle_each);
	OP(settle_and_take);
	int (*holder_init)(struct queue *q, struct queue_holder *holder);
	void (*holder_release)(struct queue *q, struct queue_holder *holder);
	OP(sync);
	OP(receipt);
	OP(receipts);

	OP(arm);
	OP(wait);
	/* After a wait that timed out: readable when it would have ended. */
	int (*wait_fd)(struct queue *q);

	OP(depth);
	OP(stats);
	OP(complete_stats);
	OP(count_forgotten);
	OP(browse);
	OP(find);
	OP(expect);
	OP(hold);

	OP(dead_next);
	OP(dead_many);
	OP(renumbered);

	OP(group_add);
	OP(group_reset);
	OP(group_remove);
	OP(nack);
	OP(cancel);
	OP(cancelled);
	OP(kick);
	OP(purge);
	OP(compact);
	OP(repair);
	OP(salvage);
	OP(verify);
};

#undef OP

/* Every struct queue, whatever its kind, begins with this; queue.c sets it. */
struct queue_kind {
	const struct queue_ops *ops;
	/* Plus boot_now_ns(): the wall clock, had it not been set back. */
	_Atomic int64_t steady_ns;
};

static inline const struct queue_ops *
ops_of(const struct queue *q)
{
	return ((const struct queue_kind *)(const void *)q)->ops;
}

extern const struct queue_ops queue_dir_ops;	/* dir/dir.c */
/* nats/jet.c; its address is NULL where that was not built. */
extern const struct queue_ops queue_jet_ops __attribute__((weak));

struct queue_limits queue_limits_from_values(
	    const uint64_t values[ATTR_CACHED]);

/* Set errno, and better words for queue_why(); returns -1. */
int	queue_fail(int errnum, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));
void	queue_say_nothing(void);	/* the errno that follows is enough */
bool	queue_interrupted(void);	/* was queue_interrupt() called? */
queue_slow queue_admin_warner(void);	/* NULL: none was set */

#endif /* LIB_QUEUE_OPS_H */
