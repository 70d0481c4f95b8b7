/* The bytes of each journal record, as dsqueue(5) lists them. */

#include "lib/queue/dir/journal/record.h"
#include "tap.h"

static const struct claimed_range claimed = { .start = 11, .count = 12,
	    .pos = 13, .end = 14, .key_hash = 15, .due_ns = 16, .tries = 17 };
static const struct acked_range acked[] = {
	{ .start = 11, .count = 12, .end_pos = 13 },
	{ .start = 21, .count = 22, .end_pos = 23 },
};
static const uint64_t start = 11;
static const struct range gone = { .start = 11, .end = 12, .end_pos = 13 };

/* In the order of the types' numbers, from 1. */
static const struct sample {
	struct record r;
	unsigned char words[16];	/* the body; a 0 ends the list */
	size_t row_size;
} samples[] = {
	{ { .type = J_CLAIM, .group = 9, .rows = &claimed, .rows_cnt = 1,
	    .claim = { .flags = 2, .no = 3, .holder = 4, .deadline_ns = 5 } },
	    { 9, 2, 3, 4, 5, 1, 11, 12, 13, 14, 15, 16, 17 }, 56 },
	{ { .type = J_ACK, .group = 9, .claim_no = 3, .rows = acked,
	    .rows_cnt = 2 }, { 9, 3, 2, 11, 12, 13, 21, 22, 23 }, 24 },
	{ { .type = J_BACK, .group = 9, .rows = &start, .rows_cnt = 1,
	    .back = { .claim_no = 2, .uncounted = 3, .due_ns = 4 } },
	    { 9, 2, 3, 4, 1, 11 }, 8 },
	{ { .type = J_DEAD, .group = 9, .text = "exit\0oops", .text_len = 9,
	    .dead = { .seq = 1, .row = { .pos = 2, .end = 3, .key_hash = 4,
	    .tries = 5, .died_ns = 6, .status = 7 } } },
	    { 9, 1, 2, 3, 4, 5, 6, 7 }, 0 },
	{ { .type = J_REQUEUE, .group = 9, .seq = 1 }, { 9, 1 }, 0 },
	{ { .type = J_BURIED, .group = 9, .seq = 1 }, { 9, 1 }, 0 },
	{ { .type = J_PURGE, .group = 9, .from = { .seq = 1, .pos = 2 } },
	    { 9, 1, 2 }, 0 },
	{ { .type = J_RESET, .group = 9, .from = { .seq = 1, .pos = 2 } },
	    { 9, 1, 2 }, 0 },
	{ { .type = J_GROUP, .group = 9, .from = { .seq = 1, .pos = 2 },
	    .text = "audit", .text_len = 5 }, { 9, 1, 2 }, 0 },
	{ { .type = J_UNGROUP, .group = 9 }, { 9 }, 0 },
	{ { .type = J_ATTR, .attr = { .which = 1, .value = 2 } }, { 1, 2 }, 0 },
	{ { .type = J_GAP, .gap = { .start = 1, .end = 2, .end_pos = 3 } },
	    { 1, 2, 3 }, 0 },
	{ { .type = J_BOOT, .cut = { .seq = 1, .pos = 2, .lost_gen = 3 } },
	    { 1, 2, 3 }, 0 },
	{ { .type = J_CUT, .cut = { .seq = 1, .pos = 2, .lost_gen = 3 } },
	    { 1, 2, 3 }, 0 },
	{ { .type = J_EXTEND, .group = 9,
	    .extend = { .start = 1, .deadline_ns = 2 } }, { 9, 1, 2 }, 0 },
	{ { .type = J_FENCE, .group = 9, .fence = { .start = 2, .force = 1 } },
	    { 9, 2, 1 }, 0 },
	{ { .type = J_GONE, .group = 9, .rows = &gone, .rows_cnt = 1 },
	    { 9, 11, 12, 13 }, 24 },
	{ { .type = J_UNACK, .group = 9, .claim_no = 3 }, { 9, 3 }, 0 },
};

static void
encodes_as(const struct record *r, const unsigned char *want, size_t len,
    const char *what)
{
	struct buf got = { .len = 0 };

	if (record_encode(&got, r) == -1)
		tap_bail("no memory");
	is_mem(got.data, got.len, want, len, "type %d: %s", want[0], what);
	buf_release(&got);
}

static void
test_sample(unsigned char type, const struct sample *s)
{
	unsigned char want[128] = { type }, rows[128];
	struct record r = { .type = 0 };
	size_t len = 8, n = 0;

	for (const unsigned char *w = s->words; *w != 0; w++, len += 8)
		want[len] = *w;
	if (s->r.text != NULL)
		memcpy(want + len, s->r.text, s->r.text_len);
	want[4] = (unsigned char)(len - 8 + s->r.text_len);
	len += (s->r.text_len + 7) / 8 * 8;
	encodes_as(&s->r, want, len, "its bytes");

	ok(record_decode(want, len, &r) == len && !r.incomplete,
	    "type %d: decoded whole", type);
	while (record_get_row(&r, n, rows + n * s->row_size, s->row_size))
		n++;
	r.rows = rows;
	encodes_as(&r, want, len, "decoding loses nothing");
}

static void
test_odd_sizes(void)
{
	/* Group 9, claim 3, two rows announced, one and a third present. */
	unsigned char ack[64] = { J_ACK, [4] = 56, [8] = 9, [16] = 3, [24] = 2 };
	struct record r;

	ok(record_decode(ack, 64, &r) == 64 && r.rows_cnt == 1,
	    "an incomplete row is ignored");
	ack[24] = 0;
	ok(record_decode(ack, 64, &r) == 64 && r.rows_cnt == 0 && !r.incomplete,
	    "extra words are ignored");
	is_uint(record_decode(ack, 63, &r), 0, "a body beyond the batch");
	is_uint(record_decode(ack, 7, &r), 0, "a head beyond the batch");
	ack[4] = 12;
	ok(record_decode(ack, 64, &r) == 24 && r.incomplete && r.claim_no == 0,
	    "a short record is stepped over");
	ack[0] = 19;
	ack[4] = 56;
	ok(record_decode(ack, 64, &r) == 64 && r.incomplete,
	    "an unknown type is stepped over");
}

int
main(void)
{
	for (size_t i = 0; i < sizeof(samples) / sizeof(samples[0]); i++)
		test_sample((unsigned char)(i + 1), &samples[i]);
	test_odd_sizes();
	return tap_end();
}
