/* record: one table of shapes drives both the encoder and the decoder. */

#include "record.h"

#include <assert.h>
#include <string.h>

#define HEAD_SIZE	8U
#define WORD		sizeof(uint64_t)
#define SIZE(member)	sizeof(((struct record *)NULL)->member)

enum { GROUP = 1, COUNT = 2 };	/* a word for the group; for the row count */

static const struct shape {
	unsigned int has;
	size_t fixed_size, row_size;
} shapes[] = {
	[J_CLAIM] =	{ GROUP | COUNT, SIZE(claim),
	    sizeof(struct claimed_range) },
	[J_ACK] =	{ GROUP | COUNT, SIZE(claim_no),
	    sizeof(struct acked_range) },
	[J_BACK] =	{ GROUP | COUNT, SIZE(back), WORD },
	[J_DEAD] =	{ GROUP, SIZE(dead), 0 },
	[J_REQUEUE] =	{ GROUP, SIZE(seq), 0 },
	[J_BURIED] =	{ GROUP, SIZE(seq), 0 },
	[J_PURGE] =	{ GROUP, SIZE(from), 0 },
	[J_RESET] =	{ GROUP, SIZE(from), 0 },
	[J_GROUP] =	{ GROUP, SIZE(from), 0 },
	[J_UNGROUP] =	{ GROUP, 0, 0 },
	[J_ATTR] =	{ 0, SIZE(attr), 0 },
	[J_GAP] =	{ 0, SIZE(gap), 0 },
	[J_BOOT] =	{ 0, SIZE(cut), 0 },
	[J_CUT] =	{ 0, SIZE(cut), 0 },
	[J_EXTEND] =	{ GROUP, SIZE(extend), 0 },
	[J_FENCE] =	{ GROUP, SIZE(fence), 0 },
	[J_GONE] =	{ GROUP, 0, sizeof(struct range) },
	[J_UNACK] =	{ GROUP, SIZE(claim_no), 0 },
};

static bool
is_known(uint32_t type)
{
	return type > 0 && type < sizeof(shapes) / sizeof(shapes[0]);
}

static size_t
padded(size_t len)
{
	return (len + WORD - 1) & ~(WORD - 1);
}

static unsigned char *
put_words(unsigned char *p, const void *words, size_t size)
{
	uint64_t word;

	for (size_t off = 0; off < size; off += WORD) {
		memcpy(&word, (const char *)words + off, WORD);
		le_put64(p + off, word);
	}
	return p + size;
}

int
record_encode(struct buf *out, const struct record *r)
{
	uint64_t group = r->group, count = r->rows_cnt;
	const struct shape *s;
	unsigned char *head, *p;
	size_t len;

	assert(is_known(r->type));
	s = &shapes[r->type];
	if (buf_reserve(out, HEAD_SIZE + 2 * WORD + s->fixed_size +
	    r->rows_cnt * s->row_size + padded(r->text_len)) == -1)
		return -1;
	head = out->data + out->len;
	p = head + HEAD_SIZE;
	if (s->has & GROUP)
		p = put_words(p, &group, WORD);
	p = put_words(p, r->words, s->fixed_size);
	if (s->has & COUNT)
		p = put_words(p, &count, WORD);
	p = put_words(p, r->rows, r->rows_cnt * s->row_size);
	if (r->text_len > 0) {
		memset(p, 0, padded(r->text_len));
		memcpy(p, r->text, r->text_len);
	}
	len = (size_t)(p - head) - HEAD_SIZE + r->text_len;
	le_put32(head, r->type);
	le_put32(head + 4, (uint32_t)len);
	out->len += HEAD_SIZE + padded(len);
	return 0;
}

/* Take a word off r->text, which is the part of the body not decoded yet. */
static uint64_t
next_word(struct record *r)
{
	const unsigned char *p = r->text;

	if (r->text_len < WORD) {
		r->incomplete = true;
		return 0;
	}
	r->text = p + WORD;
	r->text_len -= WORD;
	return le_get64(p);
}

static void
decode_body(struct record *r, const struct shape *s)
{
	uint64_t count;

	if (s->has & GROUP)
		r->group = (uint32_t)next_word(r);
	for (size_t i = 0; i < s->fixed_size / WORD; i++)
		r->words[i] = next_word(r);
	if (s->row_size == 0)
		return;
	count = (s->has & COUNT) ? next_word(r) : UINT64_MAX;
	r->rows = r->text;
	r->rows_cnt = r->text_len / s->row_size;
	if (r->rows_cnt > count)
		r->rows_cnt = (size_t)count;
	r->text_len = 0;
}

size_t
record_decode(const unsigned char *p, size_t len, struct record *r)
{
	size_t body_len;

	if (len < HEAD_SIZE)
		return 0;
	body_len = le_get32(p + 4);
	if (padded(body_len) > len - HEAD_SIZE)
		return 0;
	*r = (struct record){ .type = le_get32(p), .words = { 0 },
		.text = p + HEAD_SIZE, .text_len = body_len };
	if (is_known(r->type))
		decode_body(r, &shapes[r->type]);
	else
		r->incomplete = true;
	return HEAD_SIZE + padded(body_len);
}

bool
record_get_row(const struct record *r, size_t i, void *row, size_t row_size)
{
	const unsigned char *p = r->rows;
	uint64_t word;

	if (i >= r->rows_cnt)
		return false;
	assert(row_size == shapes[r->type].row_size);
	for (size_t off = 0; off < row_size; off += WORD) {
		word = le_get64(p + i * row_size + off);
		memcpy((char *)row + off, &word, WORD);
	}
	return true;
}
