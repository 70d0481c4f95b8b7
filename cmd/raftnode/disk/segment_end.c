/* segment_end: find the end of the complete batches in an open log segment. */

#include "segment_end.h"

#include <isa-l/crc.h>
#include <stdint.h>

#include "lib/base/buf.h"

#define FORMAT_LEN	8
/* A batch has one checksum for its headers, and one for its data. */
#define CHECKSUMS_LEN	8
/* A batch starts with the checksums and the number of entries. */
#define START_LEN	16
/* An entry's header ends with the length of its data, in 4 bytes. */
#define HEADER_LEN	16
#define ENTRIES_MAX	262144	/* libraft treats a larger count as damage. */
/* No batch is larger than the largest message with its headers. */
#define BATCH_MAX	(UINT64_C(260) << 20)

bool
segment_is_all_zeros(const unsigned char *bytes, size_t len)
{
	for (size_t i = 0; i < len; i++)
		if (bytes[i] != 0)
			return false;
	return true;
}

/* libraft's CRC-32 lacks the two inversions of the standard. */
static uint32_t
compute_checksum(const unsigned char *bytes, size_t len)
{
	return ~crc32_ieee(UINT32_MAX, bytes, len);
}

/*
 * Returns the length of this batch, as far as the left bytes of the file show
 * it.  Returns 0 if libraft takes the batch for the end of the segment.
 */
static uint64_t
measure_batch(const unsigned char *batch, size_t left)
{
	uint64_t cnt, data_len = 0;
	size_t head_len;

	if (left < START_LEN)
		return START_LEN;
	cnt = le_get64(batch + CHECKSUMS_LEN);
	if (cnt == 0 || cnt > ENTRIES_MAX)
		return 0;
	head_len = START_LEN + (size_t)cnt * HEADER_LEN;
	if (left < head_len)
		return head_len;
	if (le_get32(batch) !=
	    compute_checksum(batch + CHECKSUMS_LEN, head_len - CHECKSUMS_LEN))
		return 0;
	for (size_t at = START_LEN; at < head_len; at += HEADER_LEN)
		data_len += le_get32(batch + at + HEADER_LEN - 4);
	return head_len + data_len;
}

struct segment_end
segment_find_end(const unsigned char *bytes, size_t len, size_t allocated_len)
{
	size_t at = FORMAT_LEN, whole_len = 0;
	uint64_t batch_len = START_LEN;
	bool is_torn;

	while (at < len) {
		batch_len = measure_batch(bytes + at, len - at);
		if (batch_len == 0)
			return (struct segment_end){ .loadable_len = len };
		if (batch_len > len - at)
			break;
		at += (size_t)batch_len;
		whole_len = at;
	}
	/* libraft cuts the zeros off before it renames a finished segment. */
	if (whole_len == len)
		return (struct segment_end){ .loadable_len = len };
	/* A batch that is longer than a segment makes its file grow. */
	is_torn = len >= allocated_len && batch_len <= BATCH_MAX;
	if (is_torn || segment_is_all_zeros(bytes + whole_len, len - whole_len))
		return (struct segment_end){
		    .loadable_len = at + (size_t)batch_len };
	return (struct segment_end){ .is_truncated = true,
	    .loadable_len = whole_len };
}
