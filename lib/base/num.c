/* num: parse and print numbers with units; no floating point, no locale. */

#include "num.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* This type can hold the product of two uint64_t. */
__extension__ typedef unsigned __int128 uint128;

struct unit {
	const char *name;
	uint64_t scale;
};

static const struct unit duration_units[] = {
	{ "us", UINT64_C(1000) },
	{ "ms", UINT64_C(1000000) },
	{ "s", UINT64_C(1000000000) },
	{ "", UINT64_C(1000000000) },
	{ "m", UINT64_C(60000000000) },
	{ "h", UINT64_C(3600000000000) },
	{ "d", UINT64_C(86400000000000) },
	{ NULL, 0 },
};

static const struct unit size_units[] = {
	{ "", 1 },
	{ "k", UINT64_C(1) << 10 },
	{ "M", UINT64_C(1) << 20 },
	{ "G", UINT64_C(1) << 30 },
	{ NULL, 0 },
};

int
num_u64(const char *text, uint64_t min, uint64_t max, uint64_t *out)
{
	uint64_t value = 0;

	if (*text == '\0') {
		errno = EINVAL;
		return -1;
	}
	for (; *text != '\0'; text++) {
		if (*text < '0' || *text > '9') {
			errno = EINVAL;
			return -1;
		}
		if (__builtin_mul_overflow(value, 10, &value) ||
		    __builtin_add_overflow(value, (uint64_t)(*text - '0'),
		    &value)) {
			errno = ERANGE;
			return -1;
		}
	}
	if (value < min || value > max) {
		errno = ERANGE;
		return -1;
	}
	*out = value;
	return 0;
}

/* Parse DIGITS[.DIGITS]UNIT into nanoseconds or bytes, rounded down. */
static int
parse_with_unit(const char *text, const struct unit *units, uint64_t *out)
{
	uint64_t whole = 0, frac = 0, frac_div = 1, value;
	bool digits = false;

	for (; isdigit((unsigned char)*text); text++, digits = true)
		if (__builtin_mul_overflow(whole, 10, &whole) ||
		    __builtin_add_overflow(whole, (uint64_t)(*text - '0'),
		    &whole))
			goto range;
	if (*text == '.') {
		for (text++; isdigit((unsigned char)*text); text++) {
			digits = true;
			/* Ignore all decimals after the ninth. */
			if (frac_div >= UINT64_C(1000000000))
				continue;
			frac = frac * 10 + (uint64_t)(*text - '0');
			frac_div *= 10;
		}
	}
	if (!digits) {
		errno = EINVAL;
		return -1;
	}
	for (; units->name != NULL && strcmp(units->name, text) != 0; units++)
		;
	if (units->name == NULL) {
		errno = EINVAL;
		return -1;
	}
	if (__builtin_mul_overflow(whole, units->scale, &value))
		goto range;
	/*
	 * The product needs 128 bits: frac can reach 1e9, and scale nearly
	 * 2^47.
	 */
	frac = (uint64_t)((uint128)frac * units->scale / frac_div);
	if (__builtin_add_overflow(value, frac, &value) || value > INT64_MAX)
		goto range;
	*out = value;
	return 0;
range:
	errno = ERANGE;
	return -1;
}

int
num_duration(const char *text, int64_t *ns)
{
	uint64_t value;

	if (parse_with_unit(text, duration_units, &value) == -1)
		return -1;
	*ns = (int64_t)value;
	return 0;
}

int
num_size(const char *text, uint64_t *bytes)
{
	return parse_with_unit(text, size_units, bytes);
}

/* Parse the code of a byte from a string of at most digits_max digits. */
static int
parse_byte_code(const char *digits, int base, size_t digits_max,
    unsigned char *out)
{
	size_t len = strlen(digits);
	unsigned long value;
	char *end;

	if (len == 0 || len > digits_max || digits[0] == '-' ||
	    digits[0] == '+' || digits[0] == ' ')
		return -1;
	value = strtoul(digits, &end, base);
	if (*end != '\0' || value > 255)
		return -1;
	*out = (unsigned char)value;
	return 0;
}

int
num_parse_delimiter(const char *text, unsigned char *out)
{
	static const char names[] = "ntr0\\a", bytes[] = "\n\t\r\0\\\a";
	const char *p;

	if (text[0] != '\0' && text[1] == '\0') {
		*out = (unsigned char)text[0];
		return 0;
	}
	if (text[0] == '\\' && text[1] != '\0' && text[2] == '\0' &&
	    (p = strchr(names, text[1])) != NULL) {
		*out = (unsigned char)bytes[p - names];
		return 0;
	}
	if (text[0] == '\\' && (text[1] == 'x' ?
	    parse_byte_code(text + 2, 16, 2, out) :
	    parse_byte_code(text + 1, 8, 3, out)) == 0)
		return 0;
	errno = EINVAL;
	return -1;
}

/* Format value / scale with at most one decimal, and no trailing ".0". */
static char *
format_with_unit(uint64_t value, uint64_t scale, const char *unit, char *buf,
    size_t buf_len)
{
	uint64_t tenths = value / scale * 10 + value % scale * 10 / scale;

	if (tenths % 10 == 0 || tenths >= 1000)
		snprintf(buf, buf_len, "%" PRIu64 "%s", tenths / 10, unit);
	else
		snprintf(buf, buf_len, "%" PRIu64 ".%" PRIu64 "%s",
		    tenths / 10, tenths % 10, unit);
	return buf;
}

char *
num_format_duration(int64_t ns, char *buf, size_t buf_len)
{
	static const struct unit steps[] = {
		{ "d", UINT64_C(86400000000000) },
		{ "h", UINT64_C(3600000000000) },
		{ "m", UINT64_C(60000000000) },
		{ "s", UINT64_C(1000000000) },
		{ "ms", UINT64_C(1000000) },
		{ "us", UINT64_C(1000) },
	};
	uint64_t value = ns < 0 ? 0 : (uint64_t)ns;

	for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++)
		if (value >= steps[i].scale)
			return format_with_unit(value, steps[i].scale,
			    steps[i].name, buf, buf_len);
	snprintf(buf, buf_len, "%s", "0s");
	return buf;
}

char *
num_format_size(uint64_t bytes, char *buf, size_t buf_len)
{
	for (size_t i = 3; i > 0; i--)
		if (bytes >= size_units[i].scale)
			return format_with_unit(bytes, size_units[i].scale,
			    size_units[i].name, buf, buf_len);
	return format_with_unit(bytes, 1, "", buf, buf_len);
}

size_t
num_format_u64(uint64_t n, char *buf)
{
	size_t len = 1;

	for (uint64_t rest = n; rest >= 10; rest /= 10)
		len++;
	buf[len] = '\0';
	for (size_t i = len; i-- > 0; n /= 10)
		buf[i] = (char)('0' + n % 10);
	return len;
}
