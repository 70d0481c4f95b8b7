/*
 * write: append JSON to a buffer.  A failed allocation is only noted, and
 * json_finish() reports it, so that callers need a single check.
 */

#include "json.h"

#include <errno.h>
#include <math.h>
#include <resolv.h>
#include <string.h>

#include "escape.h"
#include "lib/base/num.h"

#define DIGITS_SIZE	21		/* Any uint64_t fits, with its NUL. */

static inline bool
reserve_room(struct json_writer *writer, size_t len)
{
	struct buf *text = &writer->text;

	if (text->cap - text->len >= len || buf_reserve(text, len) == 0)
		return true;
	writer->out_of_memory = true;
	return false;
}

static inline void
put_bytes(struct json_writer *writer, const char *bytes, size_t len)
{
	if (len > 0 && reserve_room(writer, len)) {
		memcpy(writer->text.data + writer->text.len, bytes, len);
		writer->text.len += len;
	}
}

static inline void
put_text(struct json_writer *writer, const char *text)
{
	put_bytes(writer, text, strlen(text));
}

/* Separate the next member or item from the previous one, if there is one. */
static inline void
put_separator(struct json_writer *writer)
{
	unsigned char last;

	if (writer->text.len == 0)
		return;
	last = writer->text.data[writer->text.len - 1];
	if (last != '{' && last != '[')
		put_text(writer, ",");
}

static void
begin_member(struct json_writer *writer, const char *name)
{
	put_separator(writer);
	if (name != NULL) {
		put_text(writer, "\"");
		put_text(writer, name);
		put_text(writer, "\":");
	}
}

/* --- objects and arrays -------------------------------------------------- */

void
json_start(struct json_writer *writer)
{
	writer->text.len = 0;
	writer->out_of_memory = false;
	put_text(writer, "{");
}

int
json_finish(struct json_writer *writer)
{
	put_text(writer, "}");
	if (writer->out_of_memory) {
		errno = ENOMEM;
		return -1;
	}
	return 0;
}

void
json_release(struct json_writer *writer)
{
	buf_release(&writer->text);
}

void
json_open_object(struct json_writer *writer, const char *name)
{
	begin_member(writer, name);
	put_text(writer, "{");
}

void
json_close_object(struct json_writer *writer)
{
	put_text(writer, "}");
}

void
json_open_array(struct json_writer *writer, const char *name)
{
	begin_member(writer, name);
	put_text(writer, "[");
}

void
json_close_array(struct json_writer *writer)
{
	put_text(writer, "]");
}

/* --- words and numbers --------------------------------------------------- */

void
json_add_null(struct json_writer *writer, const char *name)
{
	begin_member(writer, name);
	put_text(writer, "null");
}

void
json_add_bool(struct json_writer *writer, const char *name, bool value)
{
	begin_member(writer, name);
	put_text(writer, value ? "true" : "false");
}

static void
put_digits(struct json_writer *writer, uint64_t value)
{
	char digits[DIGITS_SIZE];
	size_t len = num_format_u64(value, digits);

	put_bytes(writer, digits, len);
}

void
json_add_uint(struct json_writer *writer, const char *name, uint64_t value)
{
	begin_member(writer, name);
	put_digits(writer, value);
}

void
json_add_int(struct json_writer *writer, const char *name, int64_t value)
{
	uint64_t magnitude = (uint64_t)value;

	begin_member(writer, name);
	if (value < 0) {
		put_text(writer, "-");
		magnitude = -magnitude;
	}
	put_digits(writer, magnitude);
}

void
json_add_real(struct json_writer *writer, const char *name, double value,
    int decimals)
{
	begin_member(writer, name);
	if (!isfinite(value))
		put_text(writer, "null");
	else if (buf_printf(&writer->text, "%.*f", decimals, value) == -1)
		writer->out_of_memory = true;
}

/* --- strings ------------------------------------------------------------- */

static void
put_escape(struct json_writer *writer, unsigned char byte)
{
	static const char letters[256] = {
		['"'] = '"', ['\\'] = '\\', ['\b'] = 'b', ['\f'] = 'f',
		['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't',
	};
	const char escape[] = { '\\', letters[byte] };

	if (letters[byte] != '\0')
		put_bytes(writer, escape, sizeof(escape));
	else if (buf_printf(&writer->text, "\\u%04x", byte) == -1)
		writer->out_of_memory = true;
}

/*
 * Append text, with escapes, up to its first byte that is not UTF-8.  Return
 * the number of bytes taken from text.
 */
static size_t
put_valid_utf8_prefix(struct json_writer *writer, const char *text, size_t len)
{
	size_t done = 0;

	while (done < len) {
		const char *start = text + done;
		const char *stop = json_skip_plain(start, text + len);

		put_bytes(writer, start, (size_t)(stop - start));
		done = (size_t)(stop - text);
		if (done == len || (unsigned char)*stop >= 0x80)
			break;
		put_escape(writer, (unsigned char)*stop);
		done++;
	}
	return done;
}

void
json_add_text_len(struct json_writer *writer, const char *name,
    const char *text, size_t len)
{
	size_t done;

	begin_member(writer, name);
	put_text(writer, "\"");
	done = put_valid_utf8_prefix(writer, text, len);
	while (done < len) {
		put_escape(writer, (unsigned char)text[done]);
		done++;
		done += put_valid_utf8_prefix(writer, text + done, len - done);
	}
	put_text(writer, "\"");
}

void
json_add_text(struct json_writer *writer, const char *name, const char *text)
{
	if (text == NULL)
		json_add_null(writer, name);
	else
		json_add_text_len(writer, name, text, strlen(text));
}

static void
put_base64(struct json_writer *writer, const void *data, size_t len)
{
	size_t encoded_len = (len + 2) / 3 * 4;
	struct buf *text = &writer->text;

	if (reserve_room(writer, encoded_len + 1)) {
		(void)b64_ntop(data, len, (char *)text->data + text->len,
		    encoded_len + 1);
		text->len += encoded_len;
	}
}

void
json_add_bytes(struct json_writer *writer, const char *name, const void *data,
    size_t len)
{
	size_t name_end;

	put_separator(writer);
	put_text(writer, "\"");
	put_text(writer, name);
	name_end = writer->text.len;
	put_text(writer, "\":\"");
	/* Most data is UTF-8, so write it as text and undo that if need be. */
	if (put_valid_utf8_prefix(writer, data, len) < len) {
		writer->text.len = name_end;
		put_text(writer, "_b64\":\"");
		put_base64(writer, data, len);
	}
	put_text(writer, "\"");
}
