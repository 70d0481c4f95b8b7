/* utf8: the first byte says how many follow, and what the second may be. */

#include "utf8.h"

size_t
utf8_next(const void *data, size_t len)
{
	const unsigned char *p = data;
	unsigned char c = p[0], low = 0x80, high = 0xbf;
	size_t size;

	if (c < 0x80)
		return 1;
	if (c < 0xc2 || c > 0xf4)
		return 0;
	size = c < 0xe0 ? 2 : c < 0xf0 ? 3 : 4;
	if (c == 0xe0)
		low = 0xa0;
	else if (c == 0xed)
		high = 0x9f;
	else if (c == 0xf0)
		low = 0x90;
	else if (c == 0xf4)
		high = 0x8f;
	if (len < size)
		return 0;
	for (size_t i = 1; i < size; i++, low = 0x80, high = 0xbf)
		if (p[i] < low || p[i] > high)
			return 0;
	return size;
}
