/*
 * record_framing: split a stream into records, and write records.  Each byte is
 * searched for the delimiter only once, even if a record arrives in many
 * pieces.
 */

#include "record_framing.h"

#include <endian.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>

#include "lib/base/num.h"

int
frame_set_from_option(struct frame *frame, int letter, const char *arg)
{
	unsigned char delim = '\0';

	switch (letter) {
	case '0':
		*frame = (struct frame){ FRAME_DELIM, '\0' };
		return 0;
	case 'd':
		if (num_parse_delimiter(arg, &delim) == -1)
			return -1;
		*frame = (struct frame){ FRAME_DELIM, delim };
		return 0;
	case 'L':
		*frame = (struct frame){ FRAME_LENGTH, 0 };
		return 0;
	case 'w':
		*frame = (struct frame){ FRAME_WHOLE, 0 };
		return 0;
	default:
		errno = EINVAL;
		return -1;
	}
}

int
frame_put_slow_path(const struct frame *frame, struct buf *out,
    const void *data, size_t len)
{
	uint32_t head;

	if (frame->kind == FRAME_LENGTH && len > UINT32_MAX) {
		errno = EMSGSIZE;
		return -1;
	}
	if (buf_reserve(out, len + FRAME_HEAD_LEN) == -1)
		return -1;
	if (frame->kind == FRAME_LENGTH) {
		head = htobe32((uint32_t)len);
		memcpy(out->data + out->len, &head, sizeof(head));
		out->len += sizeof(head);
	}
	if (len > 0)
		memcpy(out->data + out->len, data, len);
	out->len += len;
	if (frame->kind == FRAME_DELIM)
		out->data[out->len++] = frame->delim;
	return 0;
}

void
frame_reader_init(struct frame_reader *reader, const struct frame *how,
    size_t max)
{
	*reader = (struct frame_reader){ .how = *how, .max = max };
}

static int
fail_too_long(void)
{
	errno = EMSGSIZE;
	return -1;
}

static int
read_delimited_record(struct frame_reader *reader, const unsigned char *data,
    size_t len, bool eof, struct frame_record *rec)
{
	const unsigned char *end = NULL;

	if (len > reader->searched_len)
		end = memchr(data + reader->searched_len, reader->how.delim,
		    len - reader->searched_len);
	if (end == NULL && (!eof || len == 0)) {
		reader->searched_len = len;
		return len > reader->max ? fail_too_long() : 0;
	}
	rec->data = data;
	rec->len = end == NULL ? len : (size_t)(end - data);
	rec->used = end == NULL ? len : rec->len + 1;
	reader->searched_len = 0;
	return rec->len > reader->max ? fail_too_long() : 1;
}

static int
read_length_prefixed_record(struct frame_reader *reader,
    const unsigned char *data, size_t len, bool eof, struct frame_record *rec)
{
	uint32_t head;

	if (len >= sizeof(head)) {
		memcpy(&head, data, sizeof(head));
		head = be32toh(head);
		if (head > reader->max)
			return fail_too_long();
		if (len - sizeof(head) >= head) {
			rec->data = data + sizeof(head);
			rec->len = head;
			rec->used = sizeof(head) + head;
			return 1;
		}
	}
	if (!eof || len == 0)
		return 0;
	errno = EBADMSG;
	return -1;
}

static int
read_whole_stream(struct frame_reader *reader, const unsigned char *data,
    size_t len, bool eof, struct frame_record *rec)
{
	if (len > reader->max)
		return fail_too_long();
	if (!eof || reader->ended)
		return 0;
	reader->ended = true;
	rec->data = data;
	rec->len = rec->used = len;
	return 1;
}

int
frame_next(struct frame_reader *reader, const unsigned char *data, size_t len,
    bool eof, struct frame_record *rec)
{
	switch (reader->how.kind) {
	case FRAME_LENGTH:
		return read_length_prefixed_record(reader, data, len, eof, rec);
	case FRAME_WHOLE:
		return read_whole_stream(reader, data, len, eof, rec);
	case FRAME_DELIM:
	default:
		return read_delimited_record(reader, data, len, eof, rec);
	}
}
