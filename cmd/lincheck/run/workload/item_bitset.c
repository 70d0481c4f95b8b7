/* item_bitset: a growing bitmap of item numbers. */

#include "item_bitset.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/common/out_of_memory.h"

#define BLANKS		" \t"

bool
bits_set(struct buf *bits, uint64_t index)
{
	size_t at = index / CHAR_BIT;
	unsigned char bit = (unsigned char)(1U << index % CHAR_BIT);

	while (bits->len <= at)
		need(buf_put_byte(bits, 0));
	if ((bits->data[at] & bit) != 0)
		return false;
	bits->data[at] |= bit;
	return true;
}

bool
bits_are_subset(const struct buf *part, const struct buf *whole)
{
	if (part->len > whole->len)
		return false;
	for (size_t i = 0; i < part->len; i++)
		if ((part->data[i] & ~whole->data[i]) != 0)
			return false;
	return true;
}

uint64_t
parse_next_item_number(const char **result)
{
	uint64_t item = strtoull(*result, NULL, 10);

	*result += strcspn(*result, BLANKS);
	*result += strspn(*result, BLANKS);
	return item;
}
