/*
 * utf8: where a character of UTF-8 ends.
 *
 * Source:  The Unicode Standard, table 3-7: no overlong forms, no surrogates,
 *          nothing beyond U+10FFFF.
 */
#ifndef LIB_BASE_UTF8_H
#define LIB_BASE_UTF8_H

#include <stddef.h>

/* Bytes of the character at data, of which there is one; 0: it is none. */
size_t	utf8_next(const void *data, size_t len);

#endif /* LIB_BASE_UTF8_H */
