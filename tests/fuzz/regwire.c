/*
 * regwire: bytes as the frames that replicas of a register exchange, behind a
 * length that fits, and as an entry alone.  What is taken is the same when
 * written and read again, and merging it twice changes nothing.
 */

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "cmd/cap-demo/store/register_wire_format.h"

static void
merge_both_ways(const struct dvv *entry)
{
	struct dvv a = { 0 }, b = { 0 };
	uint64_t discarded = 0;

	must(dvv_merge(&a, entry, DVV_VERSIONS_MAX, &discarded) == 0 &&
	    dvv_merge(&b, entry, 1, &discarded) == 0);
	must(dvv_merge(&a, entry, DVV_VERSIONS_MAX, &discarded) == 0 &&
	    dvv_digest(&a, "k", 1) == dvv_digest(entry, "k", 1));
	must(dvv_merge(&b, &a, 1, &discarded) == 0 && b.cnt <= 1);
	dvv_release(&a);
	dvv_release(&b);
}

static void
one_frame(const uint8_t *data, size_t size)
{
	struct buf frame = { 0 }, again = { 0 }, third = { 0 };
	struct regwire_msg m, n;
	size_t used;

	must(buf_put(&frame, "LEN.\0\0\0\0", 8) == 0 &&
	    buf_put(&frame, data, size) == 0);
	le_put32(frame.data, (uint32_t)(frame.len - 4));
	if (regwire_decode(frame.data, frame.len, &m, &used) == 1) {
		must(used == frame.len);
		merge_both_ways(&m.entry);
		must(regwire_encode(&again, &m) == 0 &&
		    regwire_decode(again.data, again.len, &n, &used) == 1 &&
		    used == again.len);
		must(regwire_encode(&third, &n) == 0 &&
		    third.len == again.len &&
		    memcmp(third.data, again.data, again.len) == 0);
		regwire_release(&n);
		regwire_release(&m);
	}
	buf_release(&frame);
	buf_release(&again);
	buf_release(&third);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct regwire_msg m;
	struct dvv entry = { 0 };
	size_t used;

	if (regwire_decode(data, size, &m, &used) == 1)
		regwire_release(&m);
	if (regwire_decode_entry(data, size, &entry) == 0) {
		merge_both_ways(&entry);
		dvv_release(&entry);
	}
	one_frame(data, size);
	return 0;
}
