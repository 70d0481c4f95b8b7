/* buf: append to a byte buffer, which grows by half and never shrinks. */

#include "buf.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CAPACITY_MIN	64

void
buf_release(struct buf *buf)
{
	free(buf->data);
	memset(buf, 0, sizeof(*buf));
}

int
buf_reserve(struct buf *buf, size_t extra)
{
	size_t need, cap;
	void *larger;

	if (__builtin_add_overflow(buf->len, extra, &need)) {
		errno = ENOMEM;
		return -1;
	}
	if (need <= buf->cap)
		return 0;
	cap = buf->cap + buf->cap / 2;
	if (cap < need)
		cap = need;
	if (cap < CAPACITY_MIN)
		cap = CAPACITY_MIN;
	if ((larger = realloc(buf->data, cap)) == NULL)
		return -1;
	buf->data = larger;
	buf->cap = cap;
	return 0;
}

int
buf_put(struct buf *buf, const void *data, size_t len)
{
	if (len == 0)
		return 0;
	if (buf_reserve(buf, len) == -1)
		return -1;
	memcpy(buf->data + buf->len, data, len);
	buf->len += len;
	return 0;
}

int
buf_put_str(struct buf *buf, const char *text)
{
	return buf_put(buf, text, strlen(text));
}

int
buf_put_byte(struct buf *buf, unsigned char c)
{
	return buf_put(buf, &c, 1);
}

int
buf_printf(struct buf *buf, const char *format, ...)
{
	va_list ap;
	int n;

	va_start(ap, format);
	n = vsnprintf(NULL, 0, format, ap);
	va_end(ap);
	if (n < 0 || buf_reserve(buf, (size_t)n + 1) == -1)
		return -1;
	va_start(ap, format);
	vsnprintf((char *)buf->data + buf->len, (size_t)n + 1, format, ap);
	va_end(ap);
	buf->len += (size_t)n;
	return 0;
}

void
buf_drop(struct buf *buf, size_t len)
{
	if (len >= buf->len) {
		buf->len = 0;
		return;
	}
	memmove(buf->data, buf->data + len, buf->len - len);
	buf->len -= len;
}
