/*
 * input_buffer: read the input in lines and bytes, and report errors with a
 * line.
 */

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"

/* Each read(2) asks for at least this many bytes. */
#define READ_LEN_MIN		((size_t)256 << 10)

int
hist_refuse(struct hist_reader *reader, uint64_t line, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(reader->note->text, sizeof(reader->note->text), format,
	    ap);
	va_end(ap);
	reader->note->line = line;
	errno = EBADMSG;
	return -1;
}

int
hist_fill_buffer(struct hist_reader *reader, size_t want)
{
	struct hist_src *src = &reader->src;
	size_t cap;
	ssize_t read_len;
	char *grown;

	while (src->len - src->pos < want) {
		if (src->eof)
			return 0;
		if (src->pos > 0 &&
		    (src->pos > src->cap / 2 || src->len == src->pos)) {
			memmove(src->data, src->data + src->pos,
			    src->len - src->pos);
			src->len -= src->pos;
			src->pos = 0;
		}
		if (src->cap - src->len < READ_LEN_MIN) {
			cap = src->cap * 2 + 2 * READ_LEN_MIN;
			grown = realloc(src->data, cap);
			if (grown == NULL)
				return -1;
			src->data = grown;
			src->cap = cap;
		}
		read_len =
		    read(src->fd, src->data + src->len, src->cap - src->len);
		if (read_len == -1 && errno == EINTR)
			continue;
		if (read_len == -1)
			return -1;
		if (read_len == 0)
			src->eof = true;
		src->len += (size_t)read_len;
	}
	return 1;
}

int
hist_read_line(struct hist_reader *reader, char **text, size_t *len,
    uint64_t *line)
{
	struct hist_src *src = &reader->src;
	size_t searched_len = 0;
	char *newline;
	int rc;

	for (;;) {
		newline = src->len - src->pos > searched_len ?
		    memchr(src->data + src->pos + searched_len, '\n',
		    src->len - src->pos - searched_len) : NULL;
		if (newline != NULL)
			break;
		searched_len = src->len - src->pos;
		if (searched_len > HIST_RECORD_MAX)
			return hist_refuse_long_record(reader);
		rc = hist_fill_buffer(reader, searched_len + 1);
		if (rc == -1)
			return -1;
		if (rc == 0)
			break;
	}
	if (newline == NULL && searched_len == 0)
		return 0;
	*text = src->data + src->pos;
	*len = newline == NULL ? searched_len : (size_t)(newline - *text);
	*line = src->line++;
	src->pos += *len + (newline != NULL);
	if (*len > 0 && (*text)[*len - 1] == '\r')
		--*len;
	return newline == NULL ? HIST_LINE_UNTERMINATED : 1;
}

int
hist_refuse_long_record(struct hist_reader *reader)
{
	return hist_refuse(reader, reader->src.line,
	    "a record longer than %u MiB, which is "
	    "the limit, or one that has no end", HIST_RECORD_MAX >> 20);
}
