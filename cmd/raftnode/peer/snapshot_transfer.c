/*
 * snapshot_transfer: copy a state file to a node that is far behind.  That node
 * fetches it in slices over a separate connection.  Worker threads write, sync
 * and load the file.
 *
 * An interrupted fetch resumes when the leader offers the same state again,
 * which it does as soon as it learns that entries are missing.
 */

#include <sys/stat.h>

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"
#include "lib/service/log.h"

#define SLICE		(UINT64_C(1) << 20)
#define SLICES_PER_SYNC	8
#define SILENT_NS	INT64_C(5000000000)
#define KEEP_NS		INT64_C(60000000000)

enum step { IDLE, ASKING, READING };

static struct {
	struct peers *peers;
	enum step step;
	struct state_record record;
	int64_t begin_ns, progress_ns;

	struct call call;
	struct buf in;		/* the answer that has come, not written yet */

	int fd;			/* The unnamed file being written, or 0. */
	uint64_t got;	/* Bytes received, whether written yet or not. */
	struct buf slice;
	uint64_t slice_at;
	size_t slice_from;	/* where in slice the bytes begin */
	bool working;		/* a thread uses fd */
	int error;
	uv_work_t work;
	struct fsm *fsm;
} fetch;

/* --- serving a state file ------------------------------------------------ */

static struct {
	uint64_t index;		/* 0 if no file is open. */
	int fd;
	int64_t used_ns;
} served;

static void
close_served_file(void)
{
	if (served.index != 0)
		(void)close(served.fd);
	served.index = 0;
}

/* Keep the file open, because it may be deleted during the transfer. */
static int
open_served_file(const struct peers *peers, uint64_t index)
{
	if (served.index != index) {
		int fd = snapshot_file_open(peers->disk, index);

		if (fd == -1)
			return -1;
		close_served_file();
		served.index = index;
		served.fd = fd;
	}
	served.used_ns = mono_now().ns;
	return served.fd;
}

int
snapshot_transfer_serve_slice(struct peers *peers, uint64_t index, uint64_t at,
    struct buf *out)
{
	size_t before = out->len;
	uint64_t len;
	struct stat st;
	int fd = open_served_file(peers, index);

	if (fd == -1 || fstat(fd, &st) == -1 || at > (uint64_t)st.st_size)
		return buf_put_str(out, "-ERR no such state\r\n");
	len = (uint64_t)st.st_size - at;
	len = len < SLICE ? len : SLICE;
	if (buf_printf(out, "$%" PRIu64 "\r\n", len) == -1 ||
	    buf_reserve(out, (size_t)len + 2) == -1)
		return -1;
	if (fsdur_pread_all(fd, out->data + out->len, (size_t)len, (off_t)at) !=
	    (ssize_t)len) {
		out->len = before;
		return buf_put_str(out, "-ERR the state cannot be read\r\n");
	}
	out->len += (size_t)len;
	return buf_put(out, "\r\n", 2);
}

/* --- the end of a fetch -------------------------------------------------- */

static void
close_download(void)
{
	if (fetch.fd != 0)
		(void)close(fetch.fd);
	fetch.fd = 0;
	fetch.got = 0;
}

/* The partial file is kept, so that the next attempt can resume. */
static void
abort_fetch(const char *why)
{
	log_warn("snapshot_fetch_failed index=%" PRIu64 " why=\"%s\" bytes=%"
	    PRIu64, fetch.record.index, why, fetch.got);
	call_close(&fetch.call);
	fetch.in.len = 0;
	fetch.step = IDLE;
	consensus_on_state_fetched(fetch.peers->consensus, NULL);
}

/* --- slices -------------------------------------------------------------- */

static void	advance_fetch(void);

static void
request_next_slice(void)
{
	call_send_query(&fetch.call, "STATE", fetch.record.index, fetch.got);
}

static void
write_slice(uv_work_t *w)
{
	size_t len = fetch.slice.len - fetch.slice_from - 2;

	(void)w;
	if (fsdur_pwrite_all(fetch.fd, fetch.slice.data + fetch.slice_from, len,
	    (off_t)fetch.slice_at) == -1 ||
	    (fetch.slice_at / SLICE % SLICES_PER_SYNC == SLICES_PER_SYNC - 1 &&
	    fsdur_sync(fetch.fd) == -1))
		fetch.error = errno;
}

/* A worker thread runs this once the file is complete. */
static void
publish_and_load_state(uv_work_t *w)
{
	(void)w;
	if (snapshot_file_publish(fetch.peers->disk, fetch.fd,
	    fetch.record.index) == -1 ||
	    (fetch.fsm = snapshot_file_load(fetch.fd, &fetch.record)) == NULL)
		fetch.error = errno;
}

static void
on_work_done(uv_work_t *w, int status)
{
	(void)w;
	(void)status;
	fetch.working = false;
	fetch.progress_ns = mono_now().ns;
	if (fetch.error != 0) {
		if (fetch.step != IDLE)
			abort_fetch(strerror(fetch.error));
		close_download();
		return;
	}
	if (fetch.step == READING) {
		fetch.step = IDLE;
		close_download();
		log_info("snapshot_fetched index=%" PRIu64 " bytes=%" PRIu64
		    " ms=%lld", fetch.record.index, fetch.record.len,
		    (long long)(fetch.progress_ns - fetch.begin_ns) / 1000000);
		consensus_on_state_fetched(fetch.peers->consensus, fetch.fsm);
		return;
	}
	advance_fetch();
}

static void
run_in_thread(uv_work_cb fn)
{
	fetch.working = true;
	fetch.error = 0;
	if (uv_queue_work(fetch.peers->loop, &fetch.work, fn,
	    on_work_done) != 0)
		node_die(EX_OSERR, "cannot start a background task");
}

/* Write the received slice, and request the next one meanwhile. */
static void
store_slice_and_request_next(void)
{
	uint64_t want = fetch.record.len - fetch.got;
	const unsigned char *nl;
	struct buf swap;

	want = want < SLICE ? want : SLICE;
	if (fetch.in.data[0] != '$' ||
	    (nl = memchr(fetch.in.data, '\n', fetch.in.len)) == NULL ||
	    fetch.in.len - (size_t)(nl + 1 - fetch.in.data) != want + 2) {
		abort_fetch("it is not there any more");
		return;
	}
	swap = fetch.slice;
	fetch.slice = fetch.in;
	fetch.slice_from = (size_t)(nl + 1 - fetch.in.data);
	fetch.slice_at = fetch.got;
	fetch.in = swap;
	fetch.in.len = 0;
	fetch.got += want;
	run_in_thread(write_slice);
	if (fetch.got < fetch.record.len)
		request_next_slice();
}

static void
advance_fetch(void)
{
	if (fetch.step != ASKING || fetch.working)
		return;
	if (fetch.got < fetch.record.len) {
		if (fetch.in.len > 0)
			store_slice_and_request_next();
		return;
	}
	call_close(&fetch.call);
	buf_release(&fetch.in);
	buf_release(&fetch.slice);
	fetch.step = READING;
	run_in_thread(publish_and_load_state);
}

/* Only one slice is requested at a time, so fetch.in is empty. */
static void
on_slice_received(struct call *call, const unsigned char *data, size_t len)
{
	(void)call;
	if (buf_put(&fetch.in, data, len) == -1)
		node_die(EX_OSERR, "out of memory");
	fetch.progress_ns = mono_now().ns;
	advance_fetch();
}

static void
on_connection_lost(struct call *call, const char *why)
{
	(void)call;
	abort_fetch(why);
}

void
snapshot_transfer_fetch(void *arg, uint64_t from,
    const struct state_record *record)
{
	struct peers *peers = arg;

	if (fetch.working) {		/* The last attempt is still writing. */
		consensus_on_state_fetched(peers->consensus, NULL);
		return;
	}
	if (memcmp(record, &fetch.record, sizeof(*record)) != 0)
		close_download();
	fetch.peers = peers;
	fetch.record = *record;
	if (fetch.fd == 0 &&
	    (fetch.fd = snapshot_file_create_temp(peers->disk)) == -1) {
		fetch.fd = 0;
		abort_fetch(strerror(errno));
		return;
	}
	fetch.call.answer = on_slice_received;
	fetch.call.ended = on_connection_lost;
	fetch.begin_ns = fetch.progress_ns = mono_now().ns;
	fetch.step = ASKING;
	log_info("snapshot_offered index=%" PRIu64 " bytes=%" PRIu64
	    " from=n%" PRIu64 " have=%" PRIu64,
	    record->index, record->len, from, fetch.got);
	if (fetch.got == record->len)
		advance_fetch();
	else if (call_open(&fetch.call, peers, from))
		request_next_slice();
	else
		abort_fetch("no connection");
}

void
snapshot_transfer_check_timeouts(void)
{
	int64_t now = mono_now().ns;

	if (fetch.step == ASKING && !fetch.working &&
	    now - fetch.progress_ns > SILENT_NS &&
	    now - fetch.call.received_ns > SILENT_NS)
		abort_fetch("silence");
	if (served.index != 0 && now - served.used_ns > KEEP_NS)
		close_served_file();
}
