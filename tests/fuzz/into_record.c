/*
 * into_record: bytes as the record of qpop --into, with and without a valid
 * checksum.  A record that is accepted is written and read back unchanged.
 *
 * Words:   cmd/qpop/sink/into/commit_record.c
 */

#include <errno.h>
#include <inttypes.h>

#include "fuzz.h"
#include "cmd/qpop/sink/into/commit_record.h"
#include "lib/base/crc.h"

static void
check_round_trip(const struct commit_record *record)
{
	struct commit_record copy = { .ranges = NULL };
	struct buf text = { 0 };

	must(commit_record_encode(record, &text) == 0);
	must(commit_record_decode(&copy, text.data, text.len) == 0);
	must(copy.length == record->length && copy.closed == record->closed &&
	    copy.ranges_cnt == record->ranges_cnt);
	for (size_t i = 0; i < record->ranges_cnt; i++) {
		const struct committed_range *range = &record->ranges[i];

		must(commit_record_has_message(&copy, (uint32_t)range->epoch,
		    range->first));
		must(commit_record_has_message(&copy, (uint32_t)range->epoch,
		    range->last));
	}
	commit_record_release(&copy);
	buf_release(&text);
}

static void
decode_and_extend(const uint8_t *text, size_t len)
{
	struct commit_record record = { .ranges = NULL };

	if (commit_record_decode(&record, text, len) == 0) {
		for (size_t i = 0; i < len; i++) {
			must(commit_record_add(&record, i % 2, text[i]) == 0);
			must(commit_record_has_message(&record, i % 2,
			    text[i]));
		}
		check_round_trip(&record);
	} else {
		must(errno == EBADMSG || errno == EPROTONOSUPPORT);
	}
	commit_record_release(&record);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf text = { 0 };

	decode_and_extend(data, size);
	must(buf_put(&text, data, size) == 0 &&
	    buf_printf(&text, "crc %08" PRIx32 "\n", crc32c(data, size)) == 0);
	decode_and_extend(text.data, text.len);
	buf_release(&text);
	return 0;
}
