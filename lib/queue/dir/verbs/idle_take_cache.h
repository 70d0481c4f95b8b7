/*
 * idle_take_cache: remember that a take found nothing, until the queue changes.
 *
 * A waiting consumer tries again every second.  Every transaction stores into
 * the control page, if only the owner of its lock, and the kernel then writes
 * that page to the disk.  So an idle consumer must run no transaction at all.
 *
 * While the group has no claims, no holder can die and no lease can expire.
 * Only a change of the queue or a due time can then make a message ready, and a
 * consumer can see both without a lock.
 */
#ifndef LIB_QUEUE_DIR_VERBS_IDLE_TAKE_CACHE_H
#define LIB_QUEUE_DIR_VERBS_IDLE_TAKE_CACHE_H

#include "lib/queue/consume.h"
#include "lib/queue/dir/index/txn.h"

/* Every change of the queue changes one of these words of the control page. */
struct change_marks {
	uint64_t stamp, bell, index_gen, index_bad;
	uint64_t log_end, log_losses, journal_end, journal_losses;
};

struct idle {
	bool is_confirmed;		/* The take found nothing. */
	struct change_marks marks;	/* The marks before the take. */
	uint32_t group;
	unsigned int part, parts;
	uint64_t due_ns;		/* The earliest due time, or 0. */
	uint64_t depth;
};

/* Forget the last result.  A take calls this before it reads the queue. */
void	idle_begin_take(struct idle *idle, const struct disk *disk,
	    uint32_t group, const struct queue_take *how);
/*
 * Remember that the take found nothing, unless the group has claims.  due_ns is
 * the earliest due time of its delayed messages, or 0.
 */
int	idle_remember_empty_take(struct idle *idle, struct txn *tx,
	    const struct group *group, uint64_t due_ns);

/* Was a take confirmed as idle, and has the queue not changed since? */
bool	idle_is_queue_unchanged(const struct idle *idle,
	    const struct disk *disk);
/* Would this take find nothing again?  If so, set *again_ns as it would. */
bool	idle_can_skip_take(const struct idle *idle, const struct disk *disk,
	    uint32_t group, const struct queue_take *how, int64_t *again_ns);

#endif /* LIB_QUEUE_DIR_VERBS_IDLE_TAKE_CACHE_H */
