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
	size_t len;		/* bytes in use */
	size_t cap;		/* bytes allocated */
};

void	buf_release(struct buf *b);		/* free and empty */
int	buf_reserve(struct buf *b, size_t extra);	/* room for extra more */
int	buf_put(struct buf *b, const void *data, size_t len);
int	buf_put_str(struct buf *b, const char *text);	/* without the NUL */
int	buf_put_byte(struct buf *b, unsigned char c);
int	buf_printf(struct buf *b, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));
void	buf_drop(struct buf *b, size_t len);	/* remove the first len bytes */

/* Fixed-width little-endian integers, for disk and wire. */

static inline void
le_put16(void *p, uint16_t v)
{
	v = htole16(v);
	memcpy(p, &v, sizeof(v));
}

static inline void
le_put32(void *p, uint32_t v)
{
	v = htole32(v);
	memcpy(p, &v, sizeof(v));
}

static inline void
le_put64(void *p, uint64_t v)
{
	v = htole64(v);
	memcpy(p, &v, sizeof(v));
}

static inline uint16_t
le_get16(const void *p)
{
	uint16_t v;

	memcpy(&v, p, sizeof(v));
	return le16toh(v);
}

static inline uint32_t
le_get32(const void *p)
{
	uint32_t v;

	memcpy(&v, p, sizeof(v));
	return le32toh(v);
}

static inline uint64_t
le_get64(const void *p)
{
	uint64_t v;

	memcpy(&v, p, sizeof(v));
	return le64toh(v);
}

#endif /* LIB_BASE_BUF_H */
