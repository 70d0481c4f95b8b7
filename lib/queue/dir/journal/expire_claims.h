/*
 * expire_claims: end the claims whose holder has died or whose lease has run
 * out.
 */
#ifndef LIB_QUEUE_DIR_JOURNAL_EXPIRE_CLAIMS_H
#define LIB_QUEUE_DIR_JOURNAL_EXPIRE_CLAIMS_H

#include "lib/queue/dir/index/txn.h"

/* Commits; *any says whether it had to.  Without `all`, probes only some. */
int	sweep_dead(struct txn *tx, bool all, bool *any);
/* The same with `all`, as a callback of txn_run(). */
int	sweep_dead_fn(struct txn *tx, void *any);
/* Also count as dead the holders that have neither FIFO nor lock. */
int	sweep_missing(struct txn *tx);
/* The first holder from *id on whose life cannot be checked: 1, 0, -1. */
int	sweep_next_unknown(struct txn *tx, uint64_t *id);
/* List up to max other holders that have claims; returns how many, or -1. */
int	sweep_holders(struct txn *tx, uint64_t *ids, size_t max);

#endif /* LIB_QUEUE_DIR_JOURNAL_EXPIRE_CLAIMS_H */
