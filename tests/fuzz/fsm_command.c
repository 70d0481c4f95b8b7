/*
 * fsm_command: bytes as requests of clients, obeyed by two copies of raftnode's
 * state; the first byte says how many go into a log entry, the second how much
 * time passes in between.  One of them becomes a snapshot and is read again
 * behind every entry: both give the same answers and have the same digest.
 * LEVEL is taken too; STAMP and QUEUE build a transaction, and EXEC sends it.
 *
 * Words:   cmd/raftnode/state
 */

#include <stdlib.h>
#include <string.h>

#include "cmd/raftnode/state/fsm.h"
#include "cmd/raftnode/state/resp.h"
#include "tests/unit/fsm_bytes.h"
#include "fuzz.h"

static struct fsm *a, *b;

static void
same(const struct buf *x, const struct buf *y)
{
	must(x->len == y->len && (x->len == 0 ||
	    memcmp(x->data, y->data, x->len) == 0));
}

static void
keep_reply(void *arg, const void *reply, size_t len)
{
	must(buf_put(arg, reply, len) == 0);
}

static void
apply(struct fsm_batch *batch, int64_t clock_ms)
{
	struct buf x = { 0 }, y = { 0 }, snapshot = { 0 };
	struct fsm_info i, j;

	must(fsm_batch_end(batch, clock_ms, 1) == 0);
	must(fsm_apply(a, batch->b.data, batch->b.len, keep_reply, &x) == 0);
	must(fsm_apply(b, batch->b.data, batch->b.len, keep_reply, &y) == 0);
	same(&x, &y);
	must(fsm_save(b, &snapshot) == 0 &&
	    fsm_load(b, snapshot.data, snapshot.len) == 0);
	fsm_get_info(a, &i);
	fsm_get_info(b, &j);
	must(memcmp(&i, &j, sizeof(i)) == 0 &&
	    fsm_get_next_expiry(a) == fsm_get_next_expiry(b));
	buf_release(&snapshot);
	buf_release(&x);
	buf_release(&y);
	buf_release(&batch->b);
	batch->count = 0;
}

static void
look(const struct resp_request *r, enum command_kind kind)
{
	struct buf x = { 0 }, y = { 0 };
	uint64_t from = 0, from2 = 0;

	if (kind == COMMAND_READ) {
		must(fsm_read(a, r->argv, r->argc, 0, &x) ==
		    fsm_read(b, r->argv, r->argc, 0, &y));
	} else {
		(void)fsm_parse_timeout_ms(r->argv, r->argc);
		must(fsm_poll_blocked(a, r->argv, r->argc, &from, true, &x) ==
		    fsm_poll_blocked(b, r->argv, r->argc, &from2, true, &y));
	}
	same(&x, &y);
	buf_release(&x);
	buf_release(&y);
}

/* What a node does to a request before it sends it on. */
static void
prepare(struct resp_request *r, struct fsm_txn *txn)
{
	static struct rewritten_request room = { .unix_ms = 5000 };
	static struct fsm_txn_request exec;
	const struct resp_arg *argv = r->argv;
	struct buf stamps = { 0 };

	(void)command_rewrite(command_find(argv), &argv, &r->argc, &room);
	if (r->argc > 1 && resp_is(argv, FSM_STAMP)) {
		must(fsm_read(a, argv, r->argc, 0, &stamps) == 0);
		(void)fsm_txn_watch(txn, &(struct resp_arg){ stamps.data, stamps.len }, 1);
		buf_release(&stamps);
	} else if (r->argc > 1 && resp_is(argv, "QUEUE")) {
		(void)fsm_txn_add(txn, argv + 1, r->argc - 1);
	} else if (resp_is(argv, "EXEC")) {
		fsm_txn_build_request(txn, &exec);
		*txn = (struct fsm_txn){ .body = { txn->body.data, 0, txn->body.cap } };
		argv = exec.argv;
		r->argc = exec.argc;
	}
	memmove(r->argv, argv, r->argc * sizeof(*argv));
}

static void
obey(unsigned char *data, size_t size, uint32_t most, int64_t step_ms)
{
	static const char clients[] = "-cd";	/* the first: no session */
	static struct resp_request r;
	struct fsm_batch batch = { 0 };
	struct fsm_txn txn = { 0 };
	enum command_kind kind;
	int64_t clock_ms = 1000;
	uint64_t n = 0;

	while (size > 0 && resp_parse_request(data, size, 4096, &r) == 1) {
		if (r.argc > 0)
			prepare(&r, &txn);
		kind = COMMAND_SERVED;
		if (r.argc > 0 &&
		    command_accepts_argc(command_find(r.argv), r.argc))
			kind = command_find(r.argv)->kind;
		n++;
		if (kind == COMMAND_WRITE)
			/* Some are repeated, some late. */
			must(fsm_batch_add(&batch, clients + r.used % 3,
			    r.used % 3 != 0, n - r.used % 2, r.argv, r.argc)
			    == 0);
		else if (kind == COMMAND_READ || kind == COMMAND_WAIT)
			look(&r, kind);
		if (batch.count >= most)
			apply(&batch, clock_ms += step_ms);
		data += r.used;
		size -= r.used;
	}
	apply(&batch, clock_ms + step_ms);
	buf_release(&txn.body);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fsm_limits small = { 4096, 4096, 4096, 20, 2, 1000 };
	unsigned char *copy;

	if (size < 2)
		return 0;
	must(fsm_open(&a, &small) == 0 && fsm_open(&b, &small) == 0);
	must((copy = malloc(size)) != NULL);
	memcpy(copy, data, size);
	obey(copy + 2, size - 2, data[0] % 8U + 1, data[1] * INT64_C(4));
	free(copy);
	fsm_close(a);
	fsm_close(b);
	return 0;
}
