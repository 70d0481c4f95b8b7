/*
 * snapshot_record: encode and decode the 48-byte reference to a state file,
 * which libraft stores and sends as its snapshot; see raft-wire(5).
 */

#include "inside.h"
#include "lib/base/crc.h"

#define RECORD_MAGIC	UINT32_C(0x31505352)	/* "RSP1" */

void
record_encode(const struct state_record *record, unsigned char p[RECORD_LEN])
{
	le_put32(p, RECORD_MAGIC);
	le_put64(p + 8, record->index);
	le_put64(p + 16, record->applied);
	le_put64(p + 24, record->len);
	le_put64(p + 32, record->check);
	le_put64(p + 40, 0);
	le_put32(p + 4, (uint32_t)(hash64(p + 8, RECORD_LEN - 8, 0) >> 32));
}

int
record_decode(const struct raft_buffer *b, struct state_record *record)
{
	const unsigned char *p = b->base;

	if (b->len != RECORD_LEN || le_get32(p) != RECORD_MAGIC ||
	    hash64(p + 8, RECORD_LEN - 8, 0) >> 32 != le_get32(p + 4))
		return -1;
	*record = (struct state_record){ le_get64(p + 8), le_get64(p + 16),
	    le_get64(p + 24), le_get64(p + 32) };
	return record->applied < record->index ? -1 : 0;
}
