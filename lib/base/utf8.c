/*
 * utf8: validate a UTF-8 character.  Its first byte determines its length and
 * the range of its second byte.
 */

#include "utf8.h"

size_t
utf8_char_len(const void *data, size_t len)
{
	const unsigned char *p = data;
	unsigned char first = p[0], low = 0x80, high = 0xbf;
	size_t size;

	if (first < 0x80)
		return 1;
	if (first < 0xc2 || first > 0xf4)
		return 0;
	size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
	if (first == 0xe0)
		low = 0xa0;
	else if (first == 0xed)
		high = 0x9f;
	else if (first == 0xf0)
		low = 0x90;
	else if (first == 0xf4)
		high = 0x8f;
	if (len < size)
		return 0;
	for (size_t i = 1; i < size; i++, low = 0x80, high = 0xbf)
		if (p[i] < low || p[i] > high)
			return 0;
	return size;
}
