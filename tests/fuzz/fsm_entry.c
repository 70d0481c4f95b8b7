/*
 * fsm_entry: bytes as an entry of the Raft log, behind a right head, as a peer
 * or a disk may bring it.  What is refused changes nothing; what is taken can
 * be put into a snapshot and read again.
 *
 * Words:   cmd/raftnode/state
 */

#include <errno.h>
#include <string.h>

#include "fuzz.h"
#include "cmd/raftnode/state/fsm.h"
#include "lib/base/crc.h"
#include "tests/unit/fsm_bytes.h"

#define HEAD	32U

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fsm_limits small = { 4096, 4096, 4096, 20, 4, 1000 };
	struct buf entry = { 0 }, snapshot = { 0 };
	struct fsm_info before, after;
	struct fsm *f;

	if (size < 1 || fsm_open(&f, &small) == -1)
		return 0;
	must(buf_reserve(&entry, HEAD + size + 8) == 0);
	memset(entry.data, 0, HEAD + size + 8);
	le_put32(entry.data, UINT32_C(0x31424652));	/* "RFB1" */
	le_put64(entry.data + 8, 1000);
	le_put32(entry.data + 24, data[0]);		/* commands */
	le_put32(entry.data + 28, (uint32_t)size - 1);
	memcpy(entry.data + HEAD, data + 1, size - 1);
	le_put32(entry.data + 4, (uint32_t)(hash64(entry.data + 8, HEAD - 8 +
	    size - 1, 0) >> 32));
	entry.len = (HEAD + size - 1 + 7) & ~(size_t)7;
	fsm_get_info(f, &before);
	if (fsm_apply(f, entry.data, entry.len, NULL, NULL) == -1) {
		must(errno == EBADMSG);
		fsm_get_info(f, &after);
		must(memcmp(&before, &after, sizeof(before)) == 0);
	} else {
		fsm_get_info(f, &before);
		must(fsm_save(f, &snapshot) == 0 && fsm_load(f,
		    snapshot.data, snapshot.len) == 0);
		fsm_get_info(f, &after);
		must(memcmp(&before, &after, sizeof(before)) == 0);
	}
	buf_release(&entry);
	buf_release(&snapshot);
	fsm_close(f);
	return 0;
}
