/* dedup_ids: the window of recently pushed ids. */
#ifndef LIB_QUEUE_DIR_INDEX_DEDUP_IDS_H
#define LIB_QUEUE_DIR_INDEX_DEDUP_IDS_H

#include "txn.h"

/* Enter the ids of all that was appended; takes APPEND. */
int	ids_enter_all(struct txn *tx);
/* May the table lack ids that the log has before this position? */
bool	ids_may_lack_before(const struct txn *tx, uint64_t pos);
/* Do so many ids lag that id_bulk_load.h should enter them? */
bool	ids_should_load(const struct txn *tx);
/* In a large window, this many ids may lag, and one load may enter them. */
uint64_t ids_max_lagging(const struct txn *tx);

/*
 * The next three functions need one of these two, within one hold of APPEND.
 * ids_may_lag() returns 1 if the table may go on lagging while `more` ids are
 * pushed, 0 if it needs ids_catch_up() after all, or -1.
 */
int	ids_may_lag(struct txn *tx, uint64_t more);
int	ids_catch_up(struct txn *tx);
/*
 * How many ids a checkpoint will hold once `more` are pushed, or 0 if it is not
 * yet time for another look at the reserve.
 */
uint64_t ids_count_to_reserve(const struct txn *tx, uint64_t more);
/* The number of ids from the oldest known one on. */
uint64_t ids_count(const struct txn *tx);

struct id_original {
	uint64_t seq;
	uint64_t end;		/* Its batch ends at this position. */
};

/*
 * 1: the id is in the window, and *original is its latest message.  The batch
 * that is being pushed has `ahead` new ids before this one.
 */
int	ids_find(struct txn *tx, const void *id, size_t len, uint64_t ahead,
	    struct id_original *original);
/* 1 if the id now belongs to a later message than seq. */
int	ids_is_reused_after(struct txn *tx, const void *id, size_t len,
	    uint64_t seq);
/* Free the ids of the messages in [start, end). */
int	ids_forget(struct txn *tx, uint64_t start, uint64_t end);
/* Free the ids of the messages before end that the group has not finished. */
int	ids_forget_unfinished(struct txn *tx, const struct group *g,
	    uint64_t end);
/* Count the ids that were entered once, and are no longer in the table. */
int	ids_count_forgotten(struct txn *tx, uint64_t *cnt);
/* The log has lost the messages from seq on, which began at pos. */
int	ids_truncate(struct txn *tx, uint64_t seq, uint64_t pos);

#endif /* LIB_QUEUE_DIR_INDEX_DEDUP_IDS_H */
