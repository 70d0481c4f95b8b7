/* attributes: read and write the queue's attributes in the index. */
#ifndef LIB_QUEUE_DIR_INDEX_ATTRIBUTES_H
#define LIB_QUEUE_DIR_INDEX_ATTRIBUTES_H

#include "txn.h"

/* An attribute that was never set has its default value. */
int	attr_get(struct txn *tx, enum attr which, uint64_t *value);
int	attr_put(struct txn *tx, enum attr which, uint64_t value);
/* Read all the attributes that the control page mirrors. */
int	attrs_load(struct txn *tx, uint64_t values[ATTR_CACHED]);

/* --- rate_limit.c -------------------------------------------------------- */

/* The attribute `rate` limits how often a group may take a message. */
struct rate_limit {
	/* The time between two takes, or 0 if there is no limit. */
	int64_t interval_ns;
	/* The next take must wait until boot_now_ns() reaches this time. */
	int64_t next_ns;
};

int	rate_limit_get(struct txn *tx, uint32_t group_no,
	    struct rate_limit *limit);
int	rate_limit_put(struct txn *tx, uint32_t group_no,
	    const struct rate_limit *limit);

#endif /* LIB_QUEUE_DIR_INDEX_ATTRIBUTES_H */
