/* inside: what the files of lookahead/ share. */
#ifndef LIB_QUEUE_DIR_LOOKAHEAD_INSIDE_H
#define LIB_QUEUE_DIR_LOOKAHEAD_INSIDE_H

#include "ahead.h"

/* Keep our mark, or use the copy, or else begin at the group's cursor. */
int	saved_cursor_restore(struct txn *tx, const struct group *g,
	    struct ahead *a);
/* Replace the copy, if that spares new processes enough work. */
int	saved_cursor_update(struct txn *tx, const struct group *g,
	    struct ahead *a);

/* Move the keys that no longer have to wait from a->passed to a->freed. */
int	recheck_keys(struct txn *tx, const struct group *g, struct ahead *a,
	    const struct queue_take *how);
/* Add the key to a->passed, for the next take to check.  ENOMEM. */
int	recheck_later(struct ahead *a, const struct passed_key *key);
/* Freed keys whose messages were not all read again count as passed. */
int	recheck_keep_unread(struct ahead *a);

#endif /* LIB_QUEUE_DIR_LOOKAHEAD_INSIDE_H */
