/*
 * raftnode_segment: bytes as an open segment of the log.  Only a truncated file
 * is shortened, and the part that stays is whole.
 */

#include "fuzz.h"
#include "cmd/raftnode/disk/segment_end.h"

#define ALLOCATED_LEN	512

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct segment_end end = segment_find_end(data, size, ALLOCATED_LEN);
	struct segment_end again;

	must(end.is_truncated == (end.loadable_len < size));
	if (!end.is_truncated)
		return 0;
	again = segment_find_end(data, end.loadable_len, ALLOCATED_LEN);
	must(!again.is_truncated && again.loadable_len == end.loadable_len);
	return 0;
}
