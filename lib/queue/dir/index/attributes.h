/* attributes: the queue's attributes in the index. */
#ifndef LIB_QUEUE_DIR_INDEX_ATTRIBUTES_H
#define LIB_QUEUE_DIR_INDEX_ATTRIBUTES_H

#include "txn.h"

int	attr_get(struct txn *tx, enum attr which, uint64_t *value);
int	attr_put(struct txn *tx, enum attr which, uint64_t value);
int	attrs_load(struct txn *tx, uint64_t values[ATTR_CACHED]);

/* --- rate_limit.c ---------------------------------------------------- */

/* What the last take of a group means for the next. */
struct rate_limit {
	int64_t interval_ns;		/* of the attribute rate; 0: none */
	int64_t next_ns;		/* nothing before this boot_now_ns() */
};

int	rate_limit_get(struct txn *tx, uint32_t group, struct rate_limit *p);
int	rate_limit_put(struct txn *tx, uint32_t group,
	    const struct rate_limit *p);

#endif /* LIB_QUEUE_DIR_INDEX_ATTRIBUTES_H */
