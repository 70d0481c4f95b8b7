/*
 * dedup_ids: remember the ids of recent messages, to detect duplicate pushes.
 *
 * The "window" is the set of ids that count, as limited by the attributes
 * dedup-count and dedup-time.  An id "lags" while it is in the log but not yet
 * in the index.
 */
#ifndef LIB_QUEUE_DIR_INDEX_DEDUP_IDS_H
#define LIB_QUEUE_DIR_INDEX_DEDUP_IDS_H

#include "txn.h"

/* Copy the ids that the index lacks from the log.  This takes LOCK_APPEND. */
int	ids_index_all(struct txn *tx);
/* Might the log have ids before this position that the index lacks? */
bool	ids_may_be_unindexed_before(const struct txn *tx, uint64_t pos);
/* Does the index lack enough ids to justify a bulk load (id_bulk_load.h)? */
bool	ids_should_bulk_load(const struct txn *tx);
/*
 * Return how many ids may be missing from the index if the dedup window is
 * large.  One bulk load can enter that many.
 */
uint64_t ids_max_unindexed(const struct txn *tx);

/*
 * A push calls ids_may_defer_indexing() or ids_catch_up() before it counts or
 * finds ids, and holds LOCK_APPEND throughout.
 *
 * ids_may_defer_indexing() returns 1 if new_cnt more ids may be pushed without
 * updating the index, 0 if ids_catch_up() is needed, and -1 on error.
 */
int	ids_may_defer_indexing(struct txn *tx, uint64_t new_cnt);
/* Copy the missing ids from the log to the index, and expire some old ones. */
int	ids_catch_up(struct txn *tx);
/*
 * Return how many ids a checkpoint will hold once new_cnt more are pushed.
 * Return 0 if it is not yet time to check the reserved disk space again.
 */
uint64_t ids_count_to_reserve(const struct txn *tx, uint64_t new_cnt);
/* Count the pushes with an id, from the oldest remembered one on. */
uint64_t ids_count(const struct txn *tx);

struct id_original {
	uint64_t seq;
	/* The message's batch ends at this log position. */
	uint64_t end;
};

/*
 * Check whether an id is a duplicate.  If so, set *original to its latest
 * message and return 1.  Return 0 if not, and -1 on error.  The batch that is
 * being pushed has newer_cnt new ids before this one.
 */
int	ids_find(struct txn *tx, const void *id, size_t len, uint64_t newer_cnt,
	    struct id_original *original);
/* Return 1 if a message after seq has this id, 0 if not, and -1 on error. */
int	ids_is_reused_after(struct txn *tx, const void *id, size_t len,
	    uint64_t seq);
/* Forget the ids of messages [start, end), so that they can be pushed again. */
int	ids_forget(struct txn *tx, uint64_t start, uint64_t end);
/* Forget the ids of the group's unfinished messages before number `end`. */
int	ids_forget_unfinished(struct txn *tx, const struct group *group,
	    uint64_t end);
/* Count the ids that were entered once, and are no longer in the table. */
int	ids_count_forgotten(struct txn *tx, uint64_t *cnt);
/*
 * Forget the ids of the messages that the log has lost: those from number seq
 * and position pos on.
 */
int	ids_truncate(struct txn *tx, uint64_t seq, uint64_t pos);

#endif /* LIB_QUEUE_DIR_INDEX_DEDUP_IDS_H */
