/* inside: the private declarations that the files of lookahead/ share. */
#ifndef LIB_QUEUE_DIR_LOOKAHEAD_INSIDE_H
#define LIB_QUEUE_DIR_LOOKAHEAD_INSIDE_H

#include "ahead_cursor.h"

/*
 * Choose where to continue reading: at our own mark if it is still valid, else
 * at the one saved in the index, else at the group's cursor.
 */
int	saved_cursor_restore(struct txn *tx, const struct group *group,
	    struct ahead *ahead);
/* Save the cursor in the index, if that spares new processes enough work. */
int	saved_cursor_update(struct txn *tx, const struct group *group,
	    struct ahead *ahead);

/*
 * Move the keys that have become free from ahead->passed to ahead->unblocked.
 */
int	recheck_keys(struct txn *tx, const struct group *group,
	    struct ahead *ahead, const struct queue_take *how);
/* Add the key to ahead->passed, so that the next take checks it again. */
int	recheck_later(struct ahead *ahead, const struct passed_key *key);
/* Put back into ahead->passed the unblocked keys that were not fully reread. */
int	recheck_keep_unread(struct ahead *ahead);

#endif /* LIB_QUEUE_DIR_LOOKAHEAD_INSIDE_H */
