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

/* *every_ns is 0 without a rate; *next_ns is the boot time of the next take. */
int	pace_look(struct txn *tx, uint32_t group, int64_t *every_ns,
	    int64_t *next_ns);
int	pace_taken(struct txn *tx, uint32_t group, int64_t every_ns);

#endif /* LIB_QUEUE_DIR_INDEX_ATTR_H */
