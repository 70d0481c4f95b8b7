/* column_escape: escape the control characters in one column of a listing. */

#include "column_escape.h"

#include <unistd.h>

#include "quote.h"

static int
put_control_byte(struct buf *out, unsigned char c, bool last, bool terminal)
{
	if (c == '\n')
		return buf_put_str(out, "\\n");
	if (c == '\t')
		return last ? buf_put_byte(out, c) : buf_put_str(out, "\\t");
	if (terminal)
		return buf_printf(out, "\\x%02x", c);
	return buf_put_byte(out, c);
}

int
column_put_escaped(struct buf *out, const void *data, size_t len, bool last)
{
	const unsigned char *text = data;
	/* This caches the result of isatty(). */
	static int terminal = -1;

	if (terminal == -1)
		terminal = isatty(STDOUT_FILENO);
	for (size_t at = 0; at < len; at++) {
		size_t cnt = quote_len_before_control(text + at, len - at);

		if (buf_put(out, text + at, cnt) == -1)
			return -1;
		at += cnt;
		if (at < len &&
		    put_control_byte(out, text[at], last, terminal == 1) == -1)
			return -1;
	}
	return 0;
}
