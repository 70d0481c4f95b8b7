/*
 * waiting_messages: keep a group's "view", the list of waiting messages that
 * its cursor has passed.
 *
 * Each such message is ready, delayed until a due time, or "parked", which
 * means blocked by another message with the same key.
 */
#ifndef LIB_QUEUE_DIR_INDEX_WAITING_MESSAGES_H
#define LIB_QUEUE_DIR_INDEX_WAITING_MESSAGES_H

#include "txn.h"
#include "lib/queue/dir/disk/due_clock.h"
#include "lib/queue/dir/disk/msg_reader.h"

/* A message and its key take at most this many bytes of the index. */
#define VIEW_BYTES	300U

/*
 * List messages as waiting: the cursor has passed them, or their claim ended.
 */
int	view_add(struct txn *tx, struct group *group,
	    const struct entry *entry);
/* Remove newly claimed messages from the view, and mark their key as busy. */
int	view_remove_claimed(struct txn *tx, struct group *group,
	    const struct entry *entry);
/* Add `change` to the number of the key's messages that are in claims. */
int	view_adjust_claimed(struct txn *tx, struct group *group,
	    uint64_t key_hash, int change);
/*
 * Make up to max_cnt delayed messages ready whose due time has passed.  Set
 * *has_more if further messages are due.
 */
int	view_promote_due(struct txn *tx, struct group *group,
	    const struct now *now, unsigned int max_cnt, bool *has_more);
/*
 * Give the group a new, empty view, and rewind its cursor to the log's start.
 */
int	view_reset(struct txn *tx, struct group *group);
/* Delete a limited number of the entries that view_reset() has abandoned. */
int	view_prune_old_views(struct txn *tx);

/*
 * Copy the state of a message key to *row.  Return 1 if a message with this key
 * is claimed or in the view, 0 if none is, and -1 on error.
 */
int	view_get_key_row(struct txn *tx, const struct group *group,
	    uint64_t key_hash, struct key_row *row);

/* The searches below return 1 if they find an entry, 0 if not, -1 on error. */

/* Find the first ready message from (*lane, seq) on, and update *lane. */
int	view_find_ready(struct txn *tx, const struct group *group,
	    unsigned int *lane, uint64_t seq, struct entry *entry);
/* Find the first delayed message from (due, seq) on, in order of due time. */
int	view_find_delayed(struct txn *tx, const struct group *group,
	    uint64_t due, uint64_t seq, struct entry *entry);
/* Find the first blocked message with this key, from number seq on. */
int	view_find_key_blocked(struct txn *tx, const struct group *group,
	    uint64_t key_hash, uint64_t seq, struct entry *entry);
/*
 * Find the first blocked message from (entry->key_hash, entry->seq) on.  It may
 * belong to a later key.
 */
int	view_next_key_blocked(struct txn *tx, const struct group *group,
	    struct entry *entry);

#endif /* LIB_QUEUE_DIR_INDEX_WAITING_MESSAGES_H */
