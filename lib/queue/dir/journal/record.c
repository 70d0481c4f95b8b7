/*
 * record: encode and decode journal records, from one table of their layouts.
 */

#include "record.h"

#include <assert.h>
#include <string.h>

#define HEAD_SIZE	8U
#define BODY_LEN_OFFSET	4
#define WORD		sizeof(uint64_t)
#define SIZE(member)	sizeof(((struct record *)NULL)->member)

/* These flags say whether a record stores a group number and a row count. */
enum { HAS_GROUP = 1, HAS_COUNT = 2 };

static const struct shape {
	unsigned int flags;
	size_t fixed_size, row_size;
} shapes[] = {
	[J_CLAIM] =	{ HAS_GROUP | HAS_COUNT, SIZE(claim),
	    sizeof(struct claimed_range) },
	[J_ACK] =	{ HAS_GROUP | HAS_COUNT, SIZE(claim_no),
	    sizeof(struct acked_range) },
	[J_BACK] =	{ HAS_GROUP | HAS_COUNT, SIZE(back), WORD },
	[J_DEAD] =	{ HAS_GROUP, SIZE(dead), 0 },
	[J_REQUEUE] =	{ HAS_GROUP, SIZE(seq), 0 },
	[J_BURIED] =	{ HAS_GROUP, SIZE(seq), 0 },
	[J_PURGE] =	{ HAS_GROUP, SIZE(from), 0 },
	[J_RESET] =	{ HAS_GROUP, SIZE(from), 0 },
	[J_GROUP] =	{ HAS_GROUP, SIZE(from), 0 },
	[J_UNGROUP] =	{ HAS_GROUP, 0, 0 },
	[J_ATTR] =	{ 0, SIZE(attr), 0 },
	[J_GAP] =	{ 0, SIZE(gap), 0 },
	[J_BOOT] =	{ 0, SIZE(cut), 0 },
	[J_CUT] =	{ 0, SIZE(cut), 0 },
	[J_EXTEND] =	{ HAS_GROUP, SIZE(extend), 0 },
	[J_FENCE] =	{ HAS_GROUP, SIZE(fence), 0 },
	[J_GONE] =	{ HAS_GROUP, 0, sizeof(struct range) },
	[J_UNACK] =	{ HAS_GROUP, SIZE(claim_no), 0 },
};

static bool
is_known_type(uint32_t type)
{
	return type > 0 && type < sizeof(shapes) / sizeof(shapes[0]);
}

static size_t
round_up_to_word(size_t len)
{
	return (len + WORD - 1) & ~(WORD - 1);
}

static unsigned char *
encode_words(unsigned char *out, const void *words, size_t size)
{
	uint64_t word;

	for (size_t offset = 0; offset < size; offset += WORD) {
		memcpy(&word, (const char *)words + offset, WORD);
		le_put64(out + offset, word);
	}
	return out + size;
}

int
record_encode(struct buf *out, const struct record *record)
{
	uint64_t group = record->group, count = record->rows_cnt;
	const struct shape *shape;
	unsigned char *head, *next;
	size_t len;

	assert(is_known_type(record->type));
	shape = &shapes[record->type];
	if (buf_reserve(out, HEAD_SIZE + 2 * WORD + shape->fixed_size +
	    record->rows_cnt * shape->row_size +
	    round_up_to_word(record->text_len)) == -1)
		return -1;
	head = out->data + out->len;
	next = head + HEAD_SIZE;
	if (shape->flags & HAS_GROUP)
		next = encode_words(next, &group, WORD);
	next = encode_words(next, record->words, shape->fixed_size);
	if (shape->flags & HAS_COUNT)
		next = encode_words(next, &count, WORD);
	next = encode_words(next, record->rows,
	    record->rows_cnt * shape->row_size);
	if (record->text_len > 0) {
		memset(next, 0, round_up_to_word(record->text_len));
		memcpy(next, record->text, record->text_len);
	}
	len = (size_t)(next - head) - HEAD_SIZE + record->text_len;
	le_put32(head, record->type);
	le_put32(head + BODY_LEN_OFFSET, (uint32_t)len);
	out->len += HEAD_SIZE + round_up_to_word(len);
	return 0;
}

/* Consume one word of record->text, which is the rest of the body so far. */
static uint64_t
decode_next_word(struct record *record)
{
	const unsigned char *bytes = record->text;

	if (record->text_len < WORD) {
		record->incomplete = true;
		return 0;
	}
	record->text = bytes + WORD;
	record->text_len -= WORD;
	return le_get64(bytes);
}

static void
decode_body(struct record *record, const struct shape *shape)
{
	uint64_t count;

	if (shape->flags & HAS_GROUP)
		record->group = (uint32_t)decode_next_word(record);
	for (size_t i = 0; i < shape->fixed_size / WORD; i++)
		record->words[i] = decode_next_word(record);
	if (shape->row_size == 0)
		return;
	count = (shape->flags & HAS_COUNT) ? decode_next_word(record) :
	    UINT64_MAX;
	record->rows = record->text;
	record->rows_cnt = record->text_len / shape->row_size;
	if (record->rows_cnt > count)
		record->rows_cnt = (size_t)count;
	record->text_len = 0;
}

size_t
record_decode(const unsigned char *bytes, size_t len, struct record *record)
{
	size_t body_len;

	if (len < HEAD_SIZE)
		return 0;
	body_len = le_get32(bytes + BODY_LEN_OFFSET);
	if (round_up_to_word(body_len) > len - HEAD_SIZE)
		return 0;
	*record = (struct record){ .type = le_get32(bytes), .words = { 0 },
	    .text = bytes + HEAD_SIZE, .text_len = body_len };
	if (is_known_type(record->type))
		decode_body(record, &shapes[record->type]);
	else
		record->incomplete = true;
	return HEAD_SIZE + round_up_to_word(body_len);
}

bool
record_get_row(const struct record *record, size_t i, void *row,
    size_t row_size)
{
	const unsigned char *rows = record->rows;
	uint64_t word;

	if (i >= record->rows_cnt)
		return false;
	assert(row_size == shapes[record->type].row_size);
	for (size_t offset = 0; offset < row_size; offset += WORD) {
		word = le_get64(rows + i * row_size + offset);
		memcpy((char *)row + offset, &word, WORD);
	}
	return true;
}
