/*
 * expire_claims: end the claims whose holder has died or whose lease has run
 * out.
 */
#ifndef LIB_QUEUE_DIR_JOURNAL_EXPIRE_CLAIMS_H
#define LIB_QUEUE_DIR_JOURNAL_EXPIRE_CLAIMS_H

#include "lib/queue/dir/index/txn.h"

/* Commits; *any says whether it had to.  Without `all`, probes only some. */
int	expire_claims(struct txn *tx, bool all, bool *any);
/* The same with `all`, as a callback of txn_run(). */
int	expire_all_claims(struct txn *tx, void *any);
/* Also count as dead the holders that have neither FIFO nor lock. */
int	expire_missing_holders(struct txn *tx);
/* The first holder from *id on whose life cannot be checked: 1, 0, -1. */
int	find_uncheckable_holder(struct txn *tx, uint64_t *id);
/* List up to max other holders that have claims; returns how many, or -1. */
int	list_other_holders(struct txn *tx, uint64_t *ids, size_t max);

#endif /* LIB_QUEUE_DIR_JOURNAL_EXPIRE_CLAIMS_H */
