/*
 * fsm_snapshot: bytes as a snapshot of raftnode's state, with a right length
 * and hash.  It is refused, or gives a state that is saved as the same bytes
 * and goes on obeying.  New inputs begin with a snapshot that is right.
 */

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "fuzz.h"
#include "cmd/raftnode/state/fsm.h"
#include "cmd/raftnode/state/resp.h"
#include "lib/base/crc.h"
#include "tests/unit/fsm_bytes.h"

#define HEAD	120U

static const struct fsm_limits small = { 4096, 4096, 4096, 20, 4, 1000 };

static void
obey(struct fsm *f, const char *script, int64_t clock_ms)
{
	static struct resp_request r;
	struct fsm_batch batch = { 0 };
	unsigned char copy[512];
	size_t size = strlen(script), at = 0;

	memcpy(copy, script, size + 1);
	while (resp_parse_request(copy + at, size - at, 100, &r) == 1) {
		must(fsm_batch_add(&batch, "c", at % 2, at + 1, r.argv,
		    r.argc) == 0);
		at += r.used;
	}
	must(at == size && fsm_batch_end(&batch, clock_ms, 1) == 0 &&
	    fsm_apply(f, batch.b.data, batch.b.len, NULL, NULL) == 0);
	buf_release(&batch.b);
}

/* Something of everything. */
static size_t
sample(uint8_t *data, size_t max_size)
{
	struct buf out = { 0 };
	struct fsm *f;
	size_t size;

	must(fsm_open(&f, &small) == 0);
	obey(f, "SET a 1 PX 90\r\nLOCK l o 50\r\nLOCK l p 60\r\n"
	    "PROPOSE x yy\r\nDEL a\r\nSET b 22\r\nSET c 3 PX 70\r\n"
	    "ELECT e q 40 v\r\nINCR n\r\n", 1000);
	must(fsm_save(f, &out) == 0);
	size = out.len < max_size ? out.len : max_size;
	memcpy(data, out.data, size);
	buf_release(&out);
	fsm_close(f);
	return size;
}

size_t
LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size,
    unsigned int seed)
{
	(void)seed;
	if (size < HEAD)
		size = sample(data, max_size);
	return LLVMFuzzerMutate(data, size, max_size);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf in = { 0 }, out = { 0 };
	struct fsm_info before, after;
	struct fsm *f;

	if (size < HEAD)
		return 0;
	must(fsm_open(&f, &small) == 0 && buf_put(&in, data, size) == 0);
	le_put64(in.data + 8, size);
	le_put32(in.data + 4, (uint32_t)(hash64(in.data + 8, size - 8, 0) >>
	    32));
	fsm_get_info(f, &before);
	if (fsm_load(f, in.data, size) == -1) {
		must(errno == EBADMSG);
		fsm_get_info(f, &after);
		must(memcmp(&before, &after, sizeof(before)) == 0);
	} else {
		must(fsm_save(f, &out) == 0 && out.len == size &&
		    memcmp(out.data, in.data, size) == 0);
		fsm_get_info(f, &after);
		/* Beyond this no entry's clock may be. */
		if (after.clock_ms > INT64_MAX / 2 - 100)
			goto out;
		obey(f, "SET a 1 PX 9\r\nUNLOCK l o\r\nPROPOSE z\r\nDEL b c\r\n"
		    "LOCK l q 9\r\nINCR n\r\n", after.clock_ms + 60);
		obey(f, "SET d 2\r\n", after.clock_ms + 100);
	}
out:
	buf_release(&in);
	buf_release(&out);
	fsm_close(f);
	return 0;
}
