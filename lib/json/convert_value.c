/* convert_value: convert the values that the scanner has found and checked. */

#include "json.h"

#include <errno.h>
#include <resolv.h>
#include <string.h>

#include "escape.h"

/* --- strings ------------------------------------------------------------- */

/* Write character as one to four bytes, and return their number. */
static inline size_t
encode_utf8(uint32_t character, unsigned char *out)
{
	static const unsigned char first_bits[] = { 0, 0, 0xc0, 0xe0, 0xf0 };
	size_t len = 4;

	if (character < 0x80) {
		out[0] = (unsigned char)character;
		return 1;
	}
	if (character < 0x800)
		len = 2;
	else if (character < 0x10000)
		len = 3;
	for (size_t i = len - 1; i > 0; i--) {
		out[i] = (unsigned char)(0x80 | (character & 0x3f));
		character >>= 6;
	}
	out[0] = (unsigned char)(first_bits[len] | character);
	return len;
}

/*
 * Decode the byte or escape at *p into out, and move *p past it.  Return the
 * number of bytes written, which is at most 4 and at most the number read.
 */
static inline size_t
decode_next(const char **p, const char *end, unsigned char *out)
{
	uint32_t character;

	if (**p != '\\') {
		*out = (unsigned char)**p;
		(*p)++;
		return 1;
	}
	*p = json_read_escape(*p, end, &character);
	return encode_utf8(character, out);
}

bool
json_equals_text(const struct json_value *value, const char *text)
{
	const char *p = value->text, *end;
	unsigned char bytes[4];

	if (value->kind != JSON_STRING)
		return false;
	end = p + value->len;
	while (p < end) {
		size_t len = decode_next(&p, end, bytes);

		for (size_t i = 0; i < len; i++, text++)
			if (*text == '\0' || (unsigned char)*text != bytes[i])
				return false;
	}
	return *text == '\0';
}

/* Decode all escapes of string into out, and return the decoded length. */
static size_t
decode_string(const struct json_value *string, unsigned char *out)
{
	const char *end = string->text + string->len;
	const char *p = json_skip_plain_ascii(string->text, end);
	size_t len = (size_t)(p - string->text);

	memcpy(out, string->text, len);
	while (p < end)
		len += decode_next(&p, end, out + len);
	return len;
}

const char *
json_to_text(const struct json_value *value, struct buf *scratch)
{
	scratch->len = 0;
	if (buf_reserve(scratch, value->len + 1) == -1)
		return NULL;
	if (value->has_escapes) {
		scratch->len = decode_string(value, scratch->data);
	} else if (value->len > 0) {
		memcpy(scratch->data, value->text, value->len);
		scratch->len = value->len;
	}
	scratch->data[scratch->len] = '\0';
	return (const char *)scratch->data;
}

const char *
json_to_bytes(const struct json_value *value, struct buf *scratch, size_t *len)
{
	const char *text;

	if (!value->has_escapes && value->kind != JSON_ABSENT) {
		*len = value->len;
		return value->text;
	}
	text = json_to_text(value, scratch);
	*len = scratch->len;
	return text;
}

/* --- exact bytes --------------------------------------------------------- */

static int
refuse_member(const char **why, const char *text)
{
	*why = text;
	errno = EILSEQ;
	return -1;
}

/* scratch receives the base64 as a C string, followed by the decoded bytes. */
static int
decode_base64(const struct json_value *string, struct buf *scratch,
    const void **data, size_t *len, const char **why)
{
	/* b64_pton() wants room for a whole group after the last byte. */
	size_t room = string->len / 4 * 3 + 8;
	unsigned char *decoded;
	const char *text;
	int decoded_len;

	if (json_to_text(string, scratch) == NULL ||
	    buf_reserve(scratch, 1 + room) == -1)
		return -1;
	text = (const char *)scratch->data;
	decoded = scratch->data + scratch->len + 1;
	decoded_len = b64_pton(text, decoded, room);
	if (decoded_len < 0 || strlen(text) != scratch->len)
		return refuse_member(why,
		    "the value of a _b64 member is not base64");
	*data = decoded;
	*len = (size_t)decoded_len;
	return 0;
}

int
json_read_text_or_base64(const struct json_value pair[2], struct buf *scratch,
    const void **data, size_t *len, const char **why)
{
	const struct json_value *plain = &pair[0], *base64 = &pair[1];

	if (json_is_set(plain) && json_is_set(base64))
		return refuse_member(why,
		    "a member is given twice, plain and as _b64");
	if (plain->kind == JSON_STRING) {
		*data = json_to_bytes(plain, scratch, len);
		return *data == NULL ? -1 : 0;
	}
	if (base64->kind == JSON_STRING)
		return decode_base64(base64, scratch, data, len, why);
	if (json_is_set(plain) || json_is_set(base64))
		return refuse_member(why,
		    "a member that must be a string has another type");
	*data = NULL;
	*len = 0;
	return 0;
}

/* --- numbers ------------------------------------------------------------- */

/* Read an integer without its sign.  Above max, store max and set ERANGE. */
static int
read_magnitude(const struct json_value *integer, uint64_t max,
    uint64_t *magnitude)
{
	const char *p = integer->text, *end = p + integer->len;
	uint64_t sum = 0;

	if (*p == '-')
		p++;
	for (; p < end; p++)
		if (__builtin_mul_overflow(sum, 10U, &sum) ||
		    __builtin_add_overflow(sum, (uint64_t)(*p - '0'), &sum))
			break;
	if (p < end || sum > max) {
		*magnitude = max;
		errno = ERANGE;
		return -1;
	}
	*magnitude = sum;
	return 0;
}

int
json_to_uint64(const struct json_value *value, uint64_t *number)
{
	if (value->kind != JSON_INTEGER) {
		errno = EINVAL;
		return -1;
	}
	if (value->text[0] == '-')
		return read_magnitude(value, 0, number);
	return read_magnitude(value, UINT64_MAX, number);
}

int
json_to_int64(const struct json_value *value, int64_t *number)
{
	uint64_t magnitude;
	int rc;

	if (value->kind != JSON_INTEGER) {
		errno = EINVAL;
		return -1;
	}
	if (value->text[0] == '-') {
		rc = read_magnitude(value, (uint64_t)INT64_MAX + 1, &magnitude);
		*number = (int64_t)-magnitude;
	} else {
		rc = read_magnitude(value, INT64_MAX, &magnitude);
		*number = (int64_t)magnitude;
	}
	return rc;
}

static bool
number_is_zero(const struct json_value *number)
{
	for (size_t i = 0; i < number->len; i++) {
		char byte = number->text[i];

		if (byte == 'e' || byte == 'E')
			break;
		if (byte >= '1' && byte <= '9')
			return false;
	}
	return true;
}

bool
json_is_truthy(const struct json_value *value)
{
	if (value->kind == JSON_INTEGER || value->kind == JSON_REAL)
		return !number_is_zero(value);
	if (value->kind == JSON_STRING)
		return value->len > 0;
	return value->kind == JSON_TRUE;
}
