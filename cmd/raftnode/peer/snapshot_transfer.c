/*
 * snapshot_transfer: a file of the state goes to a node that is far behind.  It
 * is fetched over a connection of its own, slice by slice, written, synced and
 * read into a new state, all beside the loop.
 *
 * A fetch that breaks off goes on where it was when the same state is offered
 * again; the leader offers as soon as it hears that entries are missing.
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
#define SILENT_NS	INT64_C(5000000000)
#define KEEP_NS		INT64_C(60000000000)

enum step { IDLE, ASKING, READING };

static struct {
	struct peers *peers;
	enum step step;
	struct state_record record;
	int64_t begin_ns, moved_ns;

	struct call call;
	struct buf in;		/* the answer that has come, not written yet */

	int fd;			/* has no name yet; 0: none */
	uint64_t got;		/* bytes, with those that are being written */
	struct buf slice;
	uint64_t slice_at;
	size_t slice_from;	/* where in slice the bytes begin */
	bool working;		/* a thread uses fd */
	int error;
	uv_work_t work;
	struct fsm *fsm;
} fetch;

/* --- giving -------------------------------------------------------------- */

static struct {
	uint64_t index;		/* 0: none */
	int fd;
	int64_t used_ns;
} given;

static void
close_given(void)
{
	if (given.index != 0)
		(void)close(given.fd);
	given.index = 0;
}

/* It stays open: what is being fetched may be deleted meanwhile. */
static int
open_given(const struct peers *p, uint64_t index)
{
	if (given.index != index) {
		int fd = state_open(p->disk, index);

		if (fd == -1)
			return -1;
		close_given();
		given.index = index;
		given.fd = fd;
	}
	given.used_ns = mono_now().ns;
	return given.fd;
}

int
copy_serve(struct peers *p, uint64_t index, uint64_t at, struct buf *out)
{
	size_t before = out->len;
	uint64_t len;
	struct stat st;
	int fd = open_given(p, index);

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
forget_file(void)
{
	if (fetch.fd != 0)
		(void)close(fetch.fd);
	fetch.fd = 0;
	fetch.got = 0;
}

/* What has come stays, for the next time. */
static void
give_up(const char *why)
{
	log_warn("snapshot_fetch_failed index=%" PRIu64 " why=\"%s\" bytes=%"
	    PRIu64, fetch.record.index, why, fetch.got);
	call_end(&fetch.call);
	fetch.in.len = 0;
	fetch.step = IDLE;
	consensus_on_state_fetched(fetch.peers->consensus, NULL);
}

/* --- slices -------------------------------------------------------------- */

static void	go_on(void);

static void
ask(void)
{
	call_ask(&fetch.call, "STATE", fetch.record.index, fetch.got);
}

static void
on_write(uv_work_t *w)
{
	size_t len = fetch.slice.len - fetch.slice_from - 2;

	(void)w;
	if (fsdur_pwrite_all(fetch.fd, fetch.slice.data + fetch.slice_from,
	    len, (off_t)fetch.slice_at) == -1 || (fetch.slice_at / SLICE % 8 ==
	    7 && fsdur_sync(fetch.fd) == -1))
		fetch.error = errno;
}

/* All is there: on the disk, and in a state of its own. */
static void
on_load(uv_work_t *w)
{
	(void)w;
	if (state_publish(fetch.peers->disk, fetch.fd, fetch.record.index) ==
	    -1 ||
	    (fetch.fsm = state_read(fetch.fd, &fetch.record)) == NULL)
		fetch.error = errno;
}

static void
on_worked(uv_work_t *w, int status)
{
	(void)w;
	(void)status;
	fetch.working = false;
	fetch.moved_ns = mono_now().ns;
	if (fetch.error != 0) {
		if (fetch.step != IDLE)
			give_up(strerror(fetch.error));
		forget_file();
		return;
	}
	if (fetch.step == READING) {
		fetch.step = IDLE;
		forget_file();
		log_info("snapshot_fetched index=%" PRIu64 " bytes=%" PRIu64
		    " ms=%lld", fetch.record.index, fetch.record.len,
		    (long long)(fetch.moved_ns - fetch.begin_ns) / 1000000);
		consensus_on_state_fetched(fetch.peers->consensus, fetch.fsm);
		return;
	}
	go_on();
}

static void
work(uv_work_cb fn)
{
	fetch.working = true;
	fetch.error = 0;
	if (uv_queue_work(fetch.peers->loop, &fetch.work, fn, on_worked) != 0)
		node_die(EX_OSERR, "cannot start a background task");
}

/* A slice that has come whole is written while the next one is on its way. */
static void
take_slice(void)
{
	uint64_t want = fetch.record.len - fetch.got;
	const unsigned char *nl;
	struct buf swap;

	want = want < SLICE ? want : SLICE;
	if (fetch.in.data[0] != '$' ||
	    (nl = memchr(fetch.in.data, '\n', fetch.in.len)) == NULL ||
	    fetch.in.len - (size_t)(nl + 1 - fetch.in.data) != want + 2) {
		give_up("it is not there any more");
		return;
	}
	swap = fetch.slice;
	fetch.slice = fetch.in;
	fetch.slice_from = (size_t)(nl + 1 - fetch.in.data);
	fetch.slice_at = fetch.got;
	fetch.in = swap;
	fetch.in.len = 0;
	fetch.got += want;
	work(on_write);
	if (fetch.got < fetch.record.len)
		ask();
}

static void
go_on(void)
{
	if (fetch.step != ASKING || fetch.working)
		return;
	if (fetch.got < fetch.record.len) {
		if (fetch.in.len > 0)
			take_slice();
		return;
	}
	call_end(&fetch.call);
	buf_release(&fetch.in);
	buf_release(&fetch.slice);
	fetch.step = READING;
	work(on_load);
}

/* One question at a time, so in is empty. */
static void
on_answer(struct call *c, const unsigned char *data, size_t len)
{
	(void)c;
	if (buf_put(&fetch.in, data, len) == -1)
		node_die(EX_OSERR, "out of memory");
	fetch.moved_ns = mono_now().ns;
	go_on();
}

static void
on_ended(struct call *c, const char *why)
{
	(void)c;
	give_up(why);
}

void
copy_begin(void *arg, uint64_t from, const struct state_record *r)
{
	struct peers *p = arg;

	if (fetch.working) {		/* on a slice of the last attempt */
		consensus_on_state_fetched(p->consensus, NULL);
		return;
	}
	if (memcmp(r, &fetch.record, sizeof(*r)) != 0)
		forget_file();
	fetch.peers = p;
	fetch.record = *r;
	if (fetch.fd == 0 && (fetch.fd = state_new(p->disk)) == -1) {
		fetch.fd = 0;
		give_up(strerror(errno));
		return;
	}
	fetch.call.answer = on_answer;
	fetch.call.ended = on_ended;
	fetch.begin_ns = fetch.moved_ns = mono_now().ns;
	fetch.step = ASKING;
	log_info("snapshot_offered index=%" PRIu64 " bytes=%" PRIu64 " from=n%"
	    PRIu64 " have=%" PRIu64, r->index, r->len, from, fetch.got);
	if (fetch.got == r->len)
		go_on();
	else if (call_begin(&fetch.call, p, from))
		ask();
	else
		give_up("no connection");
}

void
copy_sweep(void)
{
	int64_t now = mono_now().ns;

	if (fetch.step == ASKING && !fetch.working &&
	    now - fetch.moved_ns > SILENT_NS &&
	    now - fetch.call.heard_ns > SILENT_NS)
		give_up("silence");
	if (given.index != 0 && now - given.used_ns > KEEP_NS)
		close_given();
}
