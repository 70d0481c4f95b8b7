/*
 * utf8: validate and measure a UTF-8 character.
 *
 * Source:  The Unicode Standard, table 3-7: no overlong forms, no surrogates,
 *          nothing beyond U+10FFFF.
 */
#ifndef LIB_BASE_UTF8_H
#define LIB_BASE_UTF8_H

#include <stddef.h>

/*
 * Return the length of the character at data, or 0 if it is not valid UTF-8.
 * len must be at least 1.
 */
size_t	utf8_char_len(const void *data, size_t len);

#endif /* LIB_BASE_UTF8_H */
