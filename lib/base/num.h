/*
 * num: parse and format numbers, durations and sizes as users write them.
 *
 * Units:   durations in nanoseconds, sizes in bytes.
 * Errors:  0, or -1 with errno: EINVAL for bad syntax, ERANGE for a value
 *          outside [min, max].  The whole string must be the number.
 */
#ifndef LIB_BASE_NUM_H
#define LIB_BASE_NUM_H

#include <stddef.h>
#include <stdint.h>

#define NUM_NS_PER_US	INT64_C(1000)
#define NUM_NS_PER_MS	INT64_C(1000000)
#define NUM_NS_PER_S	INT64_C(1000000000)

/* Parse decimal digits, without a sign or blanks. */
int	num_u64(const char *text, uint64_t min, uint64_t max, uint64_t *out);

/*
 * Parse a duration such as 1.5s.  The units are us, ms, s, m, h and d; a bare
 * number means seconds.
 */
int	num_duration(const char *text, int64_t *ns);

/*
 * Parse a size such as 512 or 1.5M.  The units k, M and G are powers of 1024.
 */
int	num_size(const char *text, uint64_t *bytes);

/*
 * Parse a delimiter: a single byte as it is, or \n \t \r \0 \\ \a \xHH, or up
 * to three octal digits after a backslash.
 */
int	num_parse_delimiter(const char *text, unsigned char *out);

/*
 * Format n in decimal, faster than printf(3), and return the length.  buf must
 * hold 21 bytes.
 */
size_t	num_format_u64(uint64_t n, char *buf);

/*
 * Format a duration such as "1.5s" or "320ms" in 24 bytes or less.  Return buf.
 */
char	*num_format_duration(int64_t ns, char *buf, size_t buf_len);

/* Format a size such as "512" or "1.5k" in 24 bytes or less.  Return buf. */
char	*num_format_size(uint64_t bytes, char *buf, size_t buf_len);

#endif /* LIB_BASE_NUM_H */
