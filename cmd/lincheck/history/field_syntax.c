/* field_syntax: parse event types and times, and escape the fields of TSV. */

#include <string.h>

#include "inside.h"

/* An integer with at least this many digits is a time in nanoseconds. */
#define NS_DIGITS	15
#define FRACTION_DIGITS	9	/* A nanosecond is the ninth decimal. */

int
hist_parse_event_type(const char *text, size_t len, enum hist_type *type)
{
	static const char *const types[] = { "invoke", "ok", "fail", "info" };

	if (len > 0 && *text == ':') {
		text++;
		len--;
	}
	for (size_t i = 0; i <= HIST_INFO; i++)
		if (strlen(types[i]) == len &&
		    memcmp(types[i], text, len) == 0) {
			*type = (enum hist_type)i;
			return 0;
		}
	return -1;
}

int
hist_parse_time(const char *text, size_t len, int64_t *ns)
{
	int64_t value = 0;
	size_t i = 0, digits = 0, decimals = 0;
	bool has_dot = false;

	for (; i < len; i++) {
		if (text[i] == '.' && !has_dot) {
			has_dot = true;
			continue;
		}
		if (text[i] < '0' || text[i] > '9')
			return -1;
		/* A time may not be finer than a nanosecond. */
		if (has_dot && decimals == FRACTION_DIGITS) {
			if (text[i] != '0')
				return -1;
			continue;
		}
		decimals += has_dot;
		digits++;
		if (__builtin_mul_overflow(value, 10, &value) ||
		    __builtin_add_overflow(value, text[i] - '0', &value))
			return -1;
	}
	if (digits == 0)
		return -1;
	if (has_dot || digits < NS_DIGITS)
		for (; decimals < FRACTION_DIGITS; decimals++)
			if (__builtin_mul_overflow(value, 10, &value))
				return -1;
	if (value == OP_NEVER)
		return -1;
	*ns = value;
	return 0;
}

int
hist_escape_tsv(struct buf *out, const char *text, size_t len)
{
	static const char from[] = "\t\n\r\\", to[] = "tnr\\";

	if (len == 1 && *text == '-')
		return buf_put_str(out, "\\-");
	for (; len > 0; text++, len--) {
		const char *p = *text == '\0' ? NULL : strchr(from, *text);
		int rc;

		if (*text == '\0')
			rc = buf_put_str(out, "\\0");
		else if (p != NULL)
			rc = buf_printf(out, "\\%c", to[p - from]);
		else
			rc = buf_put_byte(out, (unsigned char)*text);
		if (rc == -1)
			return -1;
	}
	return 0;
}
