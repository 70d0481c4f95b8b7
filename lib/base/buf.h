/*
 * buf: a growing byte buffer.
 *
 * Units:   bytes.
 * Errors:  0, or -1 with ENOMEM; the buffer is then as it was.
 * Memory:  data belongs to the buffer; any put may move it.
 *          A zeroed struct is an empty buffer.
 */
#ifndef LIB_BASE_BUF_H
#define LIB_BASE_BUF_H

#include <endian.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct buf {
	unsigned char *data;
	size_t len;		/* The number of bytes in use. */
	size_t cap;		/* The number of bytes allocated. */
};

/* Free the memory, and leave an empty buffer that can be used again. */
void	buf_release(struct buf *buf);
/* Make room for extra bytes after those in use. */
int	buf_reserve(struct buf *buf, size_t extra);
int	buf_put(struct buf *buf, const void *data, size_t len);
/* Append a string without its NUL. */
int	buf_put_str(struct buf *buf, const char *text);
int	buf_put_byte(struct buf *buf, unsigned char c);
int	buf_printf(struct buf *buf, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));
/* Remove the first len bytes of the buffer. */
void	buf_drop(struct buf *buf, size_t len);

/* Write and read little-endian integers, for files and network protocols. */

static inline void
le_put16(void *p, uint16_t value)
{
	value = htole16(value);
	memcpy(p, &value, sizeof(value));
}

static inline void
le_put32(void *p, uint32_t value)
{
	value = htole32(value);
	memcpy(p, &value, sizeof(value));
}

static inline void
le_put64(void *p, uint64_t value)
{
	value = htole64(value);
	memcpy(p, &value, sizeof(value));
}

static inline uint16_t
le_get16(const void *p)
{
	uint16_t value;

	memcpy(&value, p, sizeof(value));
	return le16toh(value);
}

static inline uint32_t
le_get32(const void *p)
{
	uint32_t value;

	memcpy(&value, p, sizeof(value));
	return le32toh(value);
}

static inline uint64_t
le_get64(const void *p)
{
	uint64_t value;

	memcpy(&value, p, sizeof(value));
	return le64toh(value);
}

#endif /* LIB_BASE_BUF_H */
