/*
 * record_framing: read and write the records of a byte stream, in the framings
 * that all programs share; see dsutils(7), "Records".
 *
 * Layout:  FRAME_DELIM   each record ends with one byte (-d, -0, newline);
 *          FRAME_LENGTH  each is preceded by its length, 32 bits, big-endian
 *                        (-L);
 *          FRAME_WHOLE   the whole stream is one record (-w).
 *          A last record without its delimiter is a record, and so is an empty
 *          one; empty input is none, except with FRAME_WHOLE.
 * Units:   bytes.
 * Errors:  as each function says; -1 with errno.
 * Memory:  records point into the caller's data; nothing is copied.
 */
#ifndef LIB_CLI_RECORD_FRAMING_H
#define LIB_CLI_RECORD_FRAMING_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/buf.h"

/* The size of the length before a record, with FRAME_LENGTH. */
#define FRAME_HEAD_LEN	4U

enum frame_kind { FRAME_DELIM, FRAME_LENGTH, FRAME_WHOLE };

struct frame {
	enum frame_kind kind;
	/* The byte that ends a record, with FRAME_DELIM. */
	unsigned char delim;
};

#define FRAME_LINES	((struct frame){ FRAME_DELIM, '\n' })

/*
 * Set the framing from one of the options -0, -d, -L and -w; arg is the
 * argument of -d.  Fail with EINVAL for a bad delimiter or another letter.
 */
int	frame_set_from_option(struct frame *frame, int letter, const char *arg);

/*
 * Append a record with its delimiter or length; FRAME_WHOLE adds neither.  Fail
 * with ENOMEM, or with EMSGSIZE if the length does not fit the 32 bits of
 * FRAME_LENGTH.
 */
int	frame_put_slow_path(const struct frame *frame, struct buf *out,
	    const void *data, size_t len);

/*
 * This is frame_put_slow_path() with an inline fast path for delimited records.
 */
static inline int
frame_put(const struct frame *frame, struct buf *out, const void *data,
    size_t len)
{
	unsigned char *place;

	if (frame->kind != FRAME_DELIM || len == 0 ||
	    len >= out->cap - out->len)
		return frame_put_slow_path(frame, out, data, len);
	place = out->data + out->len;
	out->len += len + 1;
	place[len] = frame->delim;
	memcpy(place, data, len);
	return 0;
}

/* --- reading --------------------------------------------------------- */

struct frame_reader {
	struct frame how;
	size_t max;			/* Longer records are refused. */
	/* This many bytes at the start are known to have no delimiter. */
	size_t searched_len;
	/* The only record of FRAME_WHOLE has been returned. */
	bool ended;
};

struct frame_record {
	const unsigned char *data;
	size_t len;
	/* The record's size in the input, including its framing. */
	size_t used;
};

void	frame_reader_init(struct frame_reader *reader, const struct frame *how,
	    size_t max);

/*
 * Find the first record in data, which begins where the last record ended and
 * may grow between calls.  eof says that no more data will follow.
 *
 * Return 1 and set *rec; the caller then advances by rec->used bytes.  Return 0
 * if the record is incomplete, or at eof if none is left.  Return -1 with
 * EMSGSIZE if the record is too long, or with EBADMSG if the stream ends inside
 * a record of FRAME_LENGTH.
 */
int	frame_next(struct frame_reader *reader, const unsigned char *data,
	    size_t len, bool eof, struct frame_record *rec);

#endif /* LIB_CLI_RECORD_FRAMING_H */
