/*
 * waiting: the messages that wait below a group's cursor: ready, parked behind
 * their key, or waiting for a time.
 */
#ifndef LIB_QUEUE_DIR_INDEX_WAITING_H
#define LIB_QUEUE_DIR_INDEX_WAITING_H

#include "lib/queue/dir/disk/due.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "txn.h"

/* A message and its key take at most this many bytes of the index. */
#define VIEW_BYTES	300U

/* The cursor has passed e, or e was given back. */
int	view_add(struct txn *tx, struct group *g, const struct entry *e);
/* The messages of e were taken. */
int	view_take(struct txn *tx, struct group *g, const struct entry *e);
/* Add `change` to the number of the key's messages that are in claims. */
int	view_adjust_claimed(struct txn *tx, struct group *g, uint64_t key_hash,
	    int change);
/* Make up to `most` messages ready whose time has come. */
int	view_promote_due(struct txn *tx, struct group *g, const struct now *now,
	    unsigned int most, bool *more);
/*
 * Move the cursor to 0; view_empty_trash() deletes the old entries bit by bit.
 */
int	view_reset(struct txn *tx, struct group *g);
int	view_empty_trash(struct txn *tx);

/* 1 if a message of the key is taken, or waits below the cursor. */
int	view_get_key_row(struct txn *tx, const struct group *g,
	    uint64_t key_hash, struct key_row *row);
/* The first entry from (*lane, seq) on; from (due, seq) on; of a key. */
int	view_find_ready(struct txn *tx, const struct group *g,
	    unsigned int *lane, uint64_t seq, struct entry *e);
int	view_find_delayed(struct txn *tx, const struct group *g, uint64_t due,
	    uint64_t seq, struct entry *e);
int	view_find_parked(struct txn *tx, const struct group *g,
	    uint64_t key_hash, uint64_t seq, struct entry *e);
/* The first parked entry from (e->kh, e->seq) on, perhaps of a later key. */
int	view_next_parked(struct txn *tx, const struct group *g,
	    struct entry *e);

#endif /* LIB_QUEUE_DIR_INDEX_WAITING_H */
