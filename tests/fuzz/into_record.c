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
check_round_trip(const struct ledger *ledger)
{
	struct ledger copy = { .ranges = NULL };
	struct buf text = { 0 };

	must(ledger_encode(ledger, &text) == 0);
	must(ledger_decode(&copy, text.data, text.len) == 0);
	must(copy.length == ledger->length && copy.closed == ledger->closed &&
	    copy.ranges_cnt == ledger->ranges_cnt);
	for (size_t i = 0; i < ledger->ranges_cnt; i++) {
		const struct ledger_range *range = &ledger->ranges[i];

		must(ledger_has(&copy, (uint32_t)range->epoch, range->first));
		must(ledger_has(&copy, (uint32_t)range->epoch, range->last));
	}
	ledger_release(&copy);
	buf_release(&text);
}

static void
decode_and_extend(const uint8_t *text, size_t len)
{
	struct ledger ledger = { .ranges = NULL };

	if (ledger_decode(&ledger, text, len) == 0) {
		for (size_t i = 0; i < len; i++) {
			must(ledger_add(&ledger, i % 2, text[i]) == 0);
			must(ledger_has(&ledger, i % 2, text[i]));
		}
		check_round_trip(&ledger);
	} else {
		must(errno == EBADMSG || errno == EPROTONOSUPPORT);
	}
	ledger_release(&ledger);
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
