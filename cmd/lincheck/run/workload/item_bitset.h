/*
 * item_bitset: a set of items, with a bit for each.  It begins as an empty buf.
 */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_ITEM_BITSET_H
#define CMD_LINCHECK_RUN_WORKLOAD_ITEM_BITSET_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"

/* Returns false if the bit was set already.  Ends the program on ENOMEM. */
bool	bits_set(struct buf *bits, uint64_t index);
bool	bits_are_subset(const struct buf *part, const struct buf *whole);

/* Parse the next word of *result as a number, or return 0.  Advance *result. */
uint64_t parse_next_item_number(const char **result);

#endif /* CMD_LINCHECK_RUN_WORKLOAD_ITEM_BITSET_H */
