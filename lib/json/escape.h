/*
 * escape: find and decode the escapes in a JSON string.  This header is private
 * to lib/json, which spends most of its time in these functions.
 */
#ifndef LIB_JSON_ESCAPE_H
#define LIB_JSON_ESCAPE_H

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/utf8.h"

/* Skip the ASCII characters that need no escape, eight at a time. */
static inline const char *
json_skip_plain_ascii(const char *p, const char *end)
{
	const uint64_t ones = UINT64_C(0x0101010101010101);

	for (; end - p >= 8; p += 8) {
		/*
		 * Test eight bytes at once.  Each subtraction sets the top bit
		 * of the first control character, quote or backslash.
		 */
		uint64_t bytes = le_get64(p);
		uint64_t control = bytes - ones * ' ';
		uint64_t quote = (bytes ^ ones * '"') - ones;
		uint64_t backslash = (bytes ^ ones * '\\') - ones;
		uint64_t found = bytes | control | quote | backslash;

		found &= ones * 0x80;
		if (found != 0)
			return p + (unsigned int)__builtin_ctzll(found) / 8;
	}
	while (p < end && (signed char)*p >= ' ' && *p != '"' && *p != '\\')
		p++;
	return p;
}

/* Stop at the first quote, backslash, control character or invalid UTF-8. */
static inline const char *
json_skip_plain(const char *p, const char *end)
{
	p = json_skip_plain_ascii(p, end);
	while (p < end && (unsigned char)*p >= 0x80) {
		size_t size = utf8_char_len(p, (size_t)(end - p));

		if (size == 0)
			break;
		p += size;
		if (p < end && (unsigned char)*p < 0x80)
			p = json_skip_plain_ascii(p, end);
	}
	return p;
}

/* Like json_read_escape(), but only for \uXXXX and surrogate pairs. */
const char *json_read_unicode_escape(const char *p, const char *end,
	    uint32_t *character);

/*
 * Decode the escape whose backslash is at p.  Return the end of the escape, or
 * NULL if it is invalid.  Half a surrogate pair is decoded as its own number.
 */
static inline const char *
json_read_escape(const char *p, const char *end, uint32_t *character)
{
	static const unsigned char meaning[256] = {
		['"'] = '"', ['\\'] = '\\', ['/'] = '/', ['b'] = '\b',
		['f'] = '\f', ['n'] = '\n', ['r'] = '\r', ['t'] = '\t',
	};

	if (end - p < 2 || meaning[(unsigned char)p[1]] == 0)
		return json_read_unicode_escape(p, end, character);
	*character = meaning[(unsigned char)p[1]];
	return p + 2;
}

#endif /* LIB_JSON_ESCAPE_H */
