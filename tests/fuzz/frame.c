/*
 * frame: bytes as records; the first byte chooses framing and longest record,
 * the second how the bytes arrive.  Records that arrive in pieces are those
 * that arrive at once, all bytes are accounted for, and records written again
 * are the same bytes but for a delimiter that was missing at the end.
 */

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "lib/cli/record_framing.h"

/* All records, in steps of `step`, as the framing has them. */
static int
copy(const struct frame *how, size_t max, const uint8_t *data, size_t size,
    size_t step, struct buf *out)
{
	struct frame_reader r;
	struct frame_record rec;
	size_t from = 0, to = 0;
	int rc;

	frame_reader_init(&r, how, max);
	for (;;) {
		rc = frame_next(&r, data + from, to - from, to == size, &rec);
		if (rc == -1)
			return -1;
		if (rc == 1) {
			must(rec.len <= max && rec.used <= to - from &&
			    rec.data >= data + from &&
			    rec.data + rec.len <= data + from + rec.used);
			from += rec.used;
			must(frame_put(how, out, rec.data, rec.len) == 0);
		} else if (to == size) {
			must(from == size);
			return 0;
		} else {
			to += step < size - to ? step : size - to;
		}
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole = { 0 }, pieces = { 0 };
	struct frame how;
	size_t max, step;
	int rc;

	if (size < 2)
		return 0;
	how = (struct frame){ (enum frame_kind)(data[0] % 3), '\n' };
	max = data[0] & 0x80 ? 16 : 4096;
	step = 1 + data[1] % 16;
	data += 2;
	size -= 2;
	rc = copy(&how, max, data, size, size + 1, &whole);
	must(copy(&how, max, data, size, step, &pieces) == rc);
	/* Too long may be noticed before or after the records in front. */
	if (rc == 0) {
		must(whole.len == pieces.len && (whole.len == 0 ||
		    memcmp(whole.data, pieces.data, whole.len) == 0));
		must(whole.len == size || (how.kind == FRAME_DELIM &&
		    whole.len == size + 1));
		must(size == 0 || memcmp(whole.data, data, size) == 0);
	}
	buf_release(&whole);
	buf_release(&pieces);
	return 0;
}
