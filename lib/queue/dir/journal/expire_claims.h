/*
 * expire_claims: end the claims whose holder has died or whose lease has run
 * out.
 */
#ifndef LIB_QUEUE_DIR_JOURNAL_EXPIRE_CLAIMS_H
#define LIB_QUEUE_DIR_JOURNAL_EXPIRE_CLAIMS_H

#include "lib/queue/dir/index/txn.h"

/*
 * Give back the messages of dead holders and expired leases, and commit that to
 * the journal.  Set *any_expired if there were any.  Unless probe_all is set,
 * check only a limited number of holders, and none if some process has just
 * checked.
 */
int	expire_claims(struct txn *tx, bool probe_all, bool *any_expired);
/* This callback for txn_run() calls expire_claims() for all holders. */
int	expire_all_stale_claims(struct txn *tx, void *any_expired);
/* Give back the messages of the holders that have neither a FIFO nor a lock. */
int	expire_missing_holders(struct txn *tx);
/*
 * Advance *id to the next holder that may or may not be alive: its FIFO is
 * gone, and it uses no lock.  Return 1, or 0 if there is none, or -1 on error.
 */
int	find_uncheckable_holder(struct txn *tx, uint64_t *id);
/*
 * List up to max holders that have claims, apart from this process.  Return
 * their number, or -1 on error.
 */
int	list_other_holders(struct txn *tx, uint64_t *ids, size_t max);

#endif /* LIB_QUEUE_DIR_JOURNAL_EXPIRE_CLAIMS_H */
