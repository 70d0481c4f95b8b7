/* escape: decode \uXXXX, which encodes one unit of UTF-16. */

#include "escape.h"

#include <ctype.h>

#define UNIT_LEN	6		/* The length of "\uXXXX". */
#define SURROGATE_MASK	0xfc00
#define HIGH_SURROGATE	0xd800
#define LOW_SURROGATE	0xdc00

/* Return the number of the \uXXXX at p, or -1 if something else is there. */
static int
read_utf16_unit(const char *p, const char *end)
{
	int unit = 0;

	if (end - p < UNIT_LEN || p[0] != '\\' || p[1] != 'u')
		return -1;
	for (int i = 2; i < UNIT_LEN; i++) {
		int digit = tolower((unsigned char)p[i]);

		if (digit >= '0' && digit <= '9')
			unit = unit * 16 + (digit - '0');
		else if (digit >= 'a' && digit <= 'f')
			unit = unit * 16 + (digit - 'a' + 10);
		else
			return -1;
	}
	return unit;
}

const char *
json_read_unicode_escape(const char *p, const char *end, uint32_t *character)
{
	int first = read_utf16_unit(p, end), second;

	if (first == -1)
		return NULL;
	p += UNIT_LEN;
	*character = first;
	if ((first & SURROGATE_MASK) != HIGH_SURROGATE)
		return p;
	second = read_utf16_unit(p, end);
	if (second == -1 || (second & SURROGATE_MASK) != LOW_SURROGATE)
		return p;
	*character = 0x10000 + (first - HIGH_SURROGATE) * 0x400 +
	    (second - LOW_SURROGATE);
	return p + UNIT_LEN;
}
