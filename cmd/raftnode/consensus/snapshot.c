/*
 * snapshot: the state as libraft sees it: entries applied, and when a snapshot
 * is taken.  The host saves the state in a file while the work goes on; only
 * then libraft stores a record that names the file.
 *
 * If saving fails, the next attempt saves the state as it is by then.  The record tells
 * up to which entry, and entries that come again are not applied again.
 */

#include <assert.h>
#include <inttypes.h>

#include "inside.h"

#define SNAPSHOT_BYTES	(UINT64_C(16) << 20)
#define EARLY_BYTES	(UINT64_C(4) << 20)
#define EARLY_NS	128	/* for each byte: 8 MB of snapshots a second */
#define GROWTH_MAX	16U

/* --- when ---------------------------------------------------------------- */

/*
 * When the next one is due: a big state is not written for every few entries,
 * and the log goes back far enough for a node that is just being sent one.
 */
void
snapshot_schedule(struct consensus *c, uint64_t len)
{
	uint64_t times = 1 + len / SNAPSHOT_BYTES;

	if (times > GROWTH_MAX)
		times = GROWTH_MAX;
	c->snapshot.len = len;
	c->snapshot.entries = c->host.snapshot_entries * (unsigned int)times;
	c->snapshot.bytes = len / 4 > SNAPSHOT_BYTES ? len / 4 :
	    SNAPSHOT_BYTES;
	raft_set_snapshot_threshold(&c->raft, c->snapshot.entries);
	c->snapshot.early_ns = times > 1 ? INT64_MAX : now_ns(c) +
	    (int64_t)len * EARLY_NS;
}

/*
 * All entries since the last one are in memory.  So a small state is written
 * sooner, as long as that takes a small part of the time.
 */
static bool
due(const struct consensus *c)
{
	return c->snapshot.applied_bytes >= c->snapshot.bytes ||
	    (c->snapshot.applied_bytes >= EARLY_BYTES &&
	    now_ns(c) >= c->snapshot.early_ns);
}

/* At libraft's next event. */
static void
take_soon(struct consensus *c)
{
	raft_set_snapshot_threshold(&c->raft, 1);
}

uint64_t
consensus_snapshot(struct consensus *c)
{
	take_soon(c);
	return c->snapshot.asked = raft_last_applied(&c->raft);
}

/* A snapshot is on the disk.  A client that asked after it began gets another. */
static void
announce(struct consensus *c, uint64_t applied)
{
	if (c->snapshot.asked > applied)
		take_soon(c);
	c->host.user.snapshot(c->host.user.arg, applied);
}

/* --- the state ----------------------------------------------------------- */

/* The last entry in the state; a restored one may be ahead of libraft. */
uint64_t
snapshot_applied(struct consensus *c)
{
	uint64_t applied = raft_last_applied(&c->raft);

	return applied > c->snapshot.restored ? applied : c->snapshot.restored;
}

static int
on_apply(struct raft_fsm *rf, const struct raft_buffer *buf, void **result)
{
	struct consensus *c = rf->data;
	uint64_t index = raft_last_applied(&c->raft) + 1;

	*result = NULL;
	if (index <= c->snapshot.restored)
		return 0;
	c->snapshot.applied_bytes += buf->len;
	c->host.user.apply(c->host.user.arg, buf->base, buf->len);
	compare_applied(c, index);
	if (due(c))
		take_soon(c);
	return 0;
}

/* At the start, or after a fetch. */
static int
on_restore(struct raft_fsm *rf, struct raft_buffer *buf)
{
	struct consensus *c = rf->data;
	const struct consensus_disk *d = &c->host.disk;
	struct state_record r;
	struct fsm *f;

	if (record_decode(buf, &r) == -1)
		node_die(EX_DATAERR, "a snapshot is not readable");
	raft_free(buf->base);
	if ((f = fetch_take(c, r.index)) == NULL)
		f = d->load(d->arg, &r);
	d->discard(d->arg, c->fsm);
	c->fsm = f;
	c->snapshot.restored = r.applied;
	c->snapshot.applied_bytes = 0;
	c->snapshot.index = r.index;
	compare_restored(c, r.applied);
	snapshot_schedule(c, r.len);
	c->host.user.restored(c->host.user.arg);
	announce(c, r.applied);
	log_info("snapshot_restored index=%" PRIu64 " bytes=%" PRIu64, r.index,
	    r.len);
	return 0;
}

/* --- taking one ---------------------------------------------------------- */

static bool
save(struct consensus *c, uint64_t index)
{
	if (now_ns(c) < c->snapshot.retry_ns)
		return false;
	if (!c->host.disk.save(c->host.disk.arg, c->fsm, index, snapshot_applied(c))) {
		c->snapshot.retry_ns = now_ns(c) + RETRY_NS;
		return false;
	}
	c->snapshot.step = SNAPSHOT_SAVING;
	return true;
}

static int
on_snapshot(struct raft_fsm *rf, struct raft_buffer *bufs[], unsigned int *cnt)
{
	struct consensus *c = rf->data;
	uint64_t index = raft_last_applied(&c->raft);
	bool is_asked_for = c->snapshot.asked > c->snapshot.index;

	if (cures(c, FAULT_ENDLESS_FETCH) && !is_asked_for &&
	    backlog_is_needed(c))
		return RAFT_BUSY;
	if (c->fetch.step != FETCH_IDLE ||
	    (cures(c, FAULT_SNAPSHOT_MEMBERS) && !guard_members_fit(&c->raft)) ||
	    !save(c, index))
		return RAFT_BUSY;
	*bufs = raft_malloc(sizeof(**bufs));
	**bufs = (struct raft_buffer){ raft_calloc(1, RECORD_LEN), RECORD_LEN };
	*cnt = 1;
	raft_set_snapshot_trailing(&c->raft, backlog_trailing(c));
	raft_set_snapshot_threshold(&c->raft, c->snapshot.entries);
	c->snapshot.applied_bytes = 0;
	c->snapshot.index = index;
	return 0;
}

static void
on_stored(struct raft_io_snapshot_put *mine, int status)
{
	struct consensus *c = mine->data;
	bool taken = store_checked(c, status, "snapshot_put") == 0 &&
	    c->snapshot.step == SNAPSHOT_STORING;

	c->snapshot.step = SNAPSHOT_IDLE;
	c->snapshot.cb(c->snapshot.req, status);	/* may begin the next one */
	if (!taken)
		return;
	c->host.disk.recorded(c->host.disk.arg, &c->snapshot.record);
	announce(c, c->snapshot.record.applied);
}

static int
store(struct consensus *c)
{
	/* The record cuts the log, so its state must be on the disk first. */
	assert(c->snapshot.step == SNAPSHOT_STORING ||
	    c->snapshot.step == SNAPSHOT_INSTALLING);
	c->snapshot.mine.data = c;
	return c->real.snapshot_put(c->host.disk.io, c->snapshot.trailing,
	    &c->snapshot.mine, c->snapshot.put, on_stored);
}

static int
io_put(struct raft_io *io, unsigned int trail, struct raft_io_snapshot_put *req,
    const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
	struct consensus *c = consensus_of(io);

	c->snapshot.trailing = trail;
	c->snapshot.req = req;
	c->snapshot.put = snapshot;
	c->snapshot.cb = cb;
	if (c->snapshot.step == SNAPSHOT_SAVING)
		return 0;
	/* It was fetched, and takes the place of the log. */
	c->snapshot.step = SNAPSHOT_INSTALLING;
	(void)store_checked(c, last_shorten(c, snapshot->index) == -1 ? RAFT_IOERR :
	    store(c), "snapshot_put");
	return 0;
}

void
consensus_saved(struct consensus *c, const struct state_record *r)
{
	assert(c->snapshot.step == SNAPSHOT_SAVING);
	if (r == NULL) {
		c->snapshot.step = SNAPSHOT_FAILED;
		c->snapshot.retry_ns = now_ns(c) + RETRY_NS;
		return;
	}
	c->snapshot.step = SNAPSHOT_STORING;
	c->snapshot.record = *r;
	record_encode(r, c->snapshot.put->bufs[0].base);
	snapshot_schedule(c, r->len);
	(void)store_checked(c, store(c), "snapshot_put");
}

void
snapshot_turn(struct consensus *c)
{
	if (c->snapshot.step == SNAPSHOT_FAILED)
		(void)save(c, c->snapshot.index);
}

/* After raft_close(): the request that was kept back is canceled. */
void
snapshot_stop(struct consensus *c)
{
	if (c->snapshot.step != SNAPSHOT_SAVING && c->snapshot.step != SNAPSHOT_FAILED)
		return;
	c->snapshot.step = SNAPSHOT_IDLE;
	c->snapshot.cb(c->snapshot.req, RAFT_CANCELED);
}

/* --- reading one for another node ---------------------------------------- */

struct get {
	struct raft_io_snapshot_get mine, *req;
	raft_io_snapshot_get_cb cb;
	struct consensus *consensus;
};

/* After an error libraft would free memory that it never had. */
static void
on_got(struct raft_io_snapshot_get *mine, struct raft_snapshot *snapshot,
    int status)
{
	struct get *g = mine->data;

	g->cb(g->req, snapshot, store_checked(g->consensus, status, "snapshot_get"));
	raft_free(g);
}

static int
io_get(struct raft_io *io, struct raft_io_snapshot_get *req,
    raft_io_snapshot_get_cb cb)
{
	struct consensus *c = consensus_of(io);
	struct get *g = raft_malloc(sizeof(*g));

	*g = (struct get){ { .data = g }, req, cb, c };
	return store_checked(c, c->real.snapshot_get(io, &g->mine, on_got),
	    "snapshot_get");
}

void
snapshot_wrap(struct consensus *c, struct raft_io *io)
{
	c->raft_fsm = (struct raft_fsm){ .version = 1, .data = c, .apply = on_apply,
	    .snapshot = on_snapshot, .restore = on_restore };
	io->snapshot_put = io_put;
	io->snapshot_get = io_get;
}
