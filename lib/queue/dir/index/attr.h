/* attr: the queue's attributes, as text and in the index. */
#ifndef LIB_QUEUE_DIR_INDEX_ATTR_H
#define LIB_QUEUE_DIR_INDEX_ATTR_H

#include "txn.h"

/* EINVAL: no such attribute, or no such value. */
int	attr_parse(const char *name, const char *value, enum attr *which,
	    uint64_t *out);
/* Write v as text, and return the attribute's name. */
const char *attr_text(enum attr which, uint64_t v, char *value,
	    size_t value_len);
int	attr_get(struct txn *tx, enum attr which, uint64_t *value);
int	attr_put(struct txn *tx, enum attr which, uint64_t value);
int	attrs_load(struct txn *tx, uint64_t values[ATTR_CNT]);
/* The time between two messages at this value of ATTR_RATE. */
int64_t	attr_rate_ns(uint64_t rate);

/* --- pace.c ---------------------------------------------------------- */

/* What the last take of a group means for the next. */
struct pace {
	int64_t every_ns;		/* of the attribute rate; 0: none */
	int64_t next_ns;		/* nothing before this boot_now_ns() */
};

int	pace_get(struct txn *tx, uint32_t group, struct pace *p);
int	pace_put(struct txn *tx, uint32_t group, const struct pace *p);

#endif /* LIB_QUEUE_DIR_INDEX_ATTR_H */
