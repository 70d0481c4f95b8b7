/*
 * snapshot: libraft's state machine callbacks, which apply entries, and take
 * and restore snapshots.  The host saves the state to a file in the background.
 * Only then does libraft store a record that names the file.
 *
 * If saving fails, the next attempt saves the newer state.  The record has the
 * last entry that is included, so a restart does not apply an entry twice.
 */

#include <assert.h>
#include <inttypes.h>

#include "inside.h"

#define SNAPSHOT_BYTES	(UINT64_C(16) << 20)
#define EARLY_BYTES	(UINT64_C(4) << 20)
/* The pause for each byte of state; it limits early snapshots to 8 MB/s. */
#define EARLY_NS	128
#define GROWTH_MAX	16U

/* --- scheduling ---------------------------------------------------------- */

/*
 * Set the thresholds for the next snapshot from len, the size of the state.  A
 * large state is saved less often, which also keeps enough log for a node that
 * is fetching it.
 */
void
snapshot_set_thresholds(struct consensus *c, uint64_t len)
{
	uint64_t scale = 1 + len / SNAPSHOT_BYTES;

	if (scale > GROWTH_MAX)
		scale = GROWTH_MAX;
	c->snapshot.len = len;
	c->snapshot.entries = c->host.snapshot_entries * (unsigned int)scale;
	c->snapshot.bytes = len / 4 > SNAPSHOT_BYTES ? len / 4 :
	    SNAPSHOT_BYTES;
	raft_set_snapshot_threshold(&c->raft, c->snapshot.entries);
	c->snapshot.early_ns = scale > 1 ? INT64_MAX : now_ns(c) +
	    (int64_t)len * EARLY_NS;
}

/*
 * All entries since the last snapshot stay in memory.  So a small state is
 * saved early, as long as saving takes a small share of the time.
 */
static bool
is_snapshot_due(const struct consensus *c)
{
	return c->snapshot.applied_bytes >= c->snapshot.bytes ||
	    (c->snapshot.applied_bytes >= EARLY_BYTES &&
	    now_ns(c) >= c->snapshot.early_ns);
}

/* Make libraft take a snapshot at its next event. */
static void
take_snapshot_soon(struct consensus *c)
{
	raft_set_snapshot_threshold(&c->raft, 1);
}

uint64_t
consensus_request_snapshot(struct consensus *c)
{
	take_snapshot_soon(c);
	return c->snapshot.asked = raft_last_applied(&c->raft);
}

/* If a client asked for a snapshot after this one began, take another. */
static void
report_snapshot_stored(struct consensus *c, uint64_t applied)
{
	if (c->snapshot.asked > applied)
		take_snapshot_soon(c);
	c->host.user.snapshot(c->host.user.arg, applied);
}

/* --- the state ----------------------------------------------------------- */

/*
 * Return the last index in the state, which a restore can put ahead of
 * libraft's.
 */
uint64_t
snapshot_get_applied_index(struct consensus *c)
{
	uint64_t applied = raft_last_applied(&c->raft);

	return applied > c->snapshot.restored ? applied : c->snapshot.restored;
}

static int
apply_committed_entry(struct raft_fsm *raft_fsm, const struct raft_buffer *buf,
    void **result)
{
	struct consensus *c = raft_fsm->data;
	uint64_t index = raft_last_applied(&c->raft) + 1;

	*result = NULL;
	if (index <= c->snapshot.restored)
		return 0;
	c->snapshot.applied_bytes += buf->len;
	c->host.user.apply(c->host.user.arg, buf->base, buf->len);
	divergence_record_digest(c, index);
	if (is_snapshot_due(c))
		take_snapshot_soon(c);
	return 0;
}

/* libraft calls this to load a snapshot, at startup or after a fetch. */
static int
restore_from_snapshot(struct raft_fsm *raft_fsm, struct raft_buffer *buf)
{
	struct consensus *c = raft_fsm->data;
	const struct consensus_disk *disk = &c->host.disk;
	struct state_record record;
	struct fsm *fsm;

	if (record_decode(buf, &record) == -1)
		node_die(EX_DATAERR, "a snapshot is not readable");
	raft_free(buf->base);
	if ((fsm = install_take_fetched_state(c, record.index)) == NULL)
		fsm = disk->load(disk->arg, &record);
	disk->discard(disk->arg, c->fsm);
	c->fsm = fsm;
	c->snapshot.restored = record.applied;
	c->snapshot.applied_bytes = 0;
	c->snapshot.index = record.index;
	divergence_reset_digests(c, record.applied);
	snapshot_set_thresholds(c, record.len);
	c->host.user.restored(c->host.user.arg);
	report_snapshot_stored(c, record.applied);
	log_info("snapshot_restored index=%" PRIu64 " bytes=%" PRIu64,
	    record.index, record.len);
	return 0;
}

/* --- taking a snapshot --------------------------------------------------- */

static bool
start_saving_state(struct consensus *c, uint64_t index)
{
	if (now_ns(c) < c->snapshot.retry_ns)
		return false;
	if (!c->host.disk.save(c->host.disk.arg, c->fsm, index,
	    snapshot_get_applied_index(c))) {
		c->snapshot.retry_ns = now_ns(c) + RETRY_NS;
		return false;
	}
	c->snapshot.step = SNAPSHOT_SAVING;
	return true;
}

static int
begin_snapshot_unless_busy(struct raft_fsm *raft_fsm,
    struct raft_buffer *bufs[], unsigned int *cnt)
{
	struct consensus *c = raft_fsm->data;
	uint64_t index = raft_last_applied(&c->raft);
	bool is_asked_for = c->snapshot.asked > c->snapshot.index;

	if (works_around(c, FAULT_ENDLESS_FETCH) && !is_asked_for &&
	    retention_delays_snapshot(c))
		return RAFT_BUSY;
	if (c->fetch.step != FETCH_IDLE ||
	    (works_around(c, FAULT_SNAPSHOT_MEMBERS) &&
	    !libraft_are_members_current(&c->raft)) ||
	    !start_saving_state(c, index))
		return RAFT_BUSY;
	*bufs = raft_malloc(sizeof(**bufs));
	**bufs = (struct raft_buffer){ raft_calloc(1, RECORD_LEN), RECORD_LEN };
	*cnt = 1;
	raft_set_snapshot_trailing(&c->raft, retention_count_kept_entries(c));
	raft_set_snapshot_threshold(&c->raft, c->snapshot.entries);
	c->snapshot.applied_bytes = 0;
	c->snapshot.index = index;
	return 0;
}

static void
on_stored(struct raft_io_snapshot_put *inner, int status)
{
	struct consensus *c = inner->data;
	bool taken = store_die_on_error(c, status, "snapshot_put") == 0 &&
	    c->snapshot.step == SNAPSHOT_STORING;

	c->snapshot.step = SNAPSHOT_IDLE;
	/* This callback may start the next snapshot. */
	c->snapshot.cb(c->snapshot.req, status);
	if (!taken)
		return;
	c->host.disk.recorded(c->host.disk.arg, &c->snapshot.record);
	report_snapshot_stored(c, c->snapshot.record.applied);
}

static int
store_snapshot_record(struct consensus *c)
{
	/* The record cuts the log, so its state must be on the disk first. */
	assert(c->snapshot.step == SNAPSHOT_STORING ||
	    c->snapshot.step == SNAPSHOT_INSTALLING);
	c->snapshot.inner.data = c;
	return c->real_io.snapshot_put(c->host.disk.io, c->snapshot.trailing,
	    &c->snapshot.inner, c->snapshot.put, on_stored);
}

static int
io_snapshot_put(struct raft_io *io, unsigned int trail,
    struct raft_io_snapshot_put *req, const struct raft_snapshot *snapshot,
    raft_io_snapshot_put_cb cb)
{
	struct consensus *c = consensus_of(io);

	c->snapshot.trailing = trail;
	c->snapshot.req = req;
	c->snapshot.put = snapshot;
	c->snapshot.cb = cb;
	if (c->snapshot.step == SNAPSHOT_SAVING)
		return 0;
	/* This snapshot came from the leader, and replaces the log. */
	c->snapshot.step = SNAPSHOT_INSTALLING;
	(void)store_die_on_error(c,
	    end_file_record_truncation(c, snapshot->index) == -1 ?
	    RAFT_IOERR : store_snapshot_record(c),
	    "snapshot_put");
	return 0;
}

void
consensus_on_state_saved(struct consensus *c, const struct state_record *record)
{
	assert(c->snapshot.step == SNAPSHOT_SAVING);
	if (record == NULL) {
		c->snapshot.step = SNAPSHOT_FAILED;
		c->snapshot.retry_ns = now_ns(c) + RETRY_NS;
		return;
	}
	c->snapshot.step = SNAPSHOT_STORING;
	c->snapshot.record = *record;
	record_encode(record, c->snapshot.put->bufs[0].base);
	snapshot_set_thresholds(c, record->len);
	(void)store_die_on_error(c, store_snapshot_record(c), "snapshot_put");
}

void
snapshot_retry_failed(struct consensus *c)
{
	if (c->snapshot.step == SNAPSHOT_FAILED)
		(void)start_saving_state(c, c->snapshot.index);
}

/*
 * Cancel libraft's postponed snapshot request.  Call this after raft_close().
 */
void
snapshot_stop(struct consensus *c)
{
	if (c->snapshot.step != SNAPSHOT_SAVING &&
	    c->snapshot.step != SNAPSHOT_FAILED)
		return;
	c->snapshot.step = SNAPSHOT_IDLE;
	c->snapshot.cb(c->snapshot.req, RAFT_CANCELED);
}

/* --- reading a snapshot for another node --------------------------------- */

struct get_request {
	struct raft_io_snapshot_get inner, *req;
	raft_io_snapshot_get_cb cb;
	struct consensus *consensus;
};

/*
 * A read error is fatal, because libraft would free memory that it never had.
 */
static void
on_snapshot_read(struct raft_io_snapshot_get *inner,
    struct raft_snapshot *snapshot, int status)
{
	struct get_request *get = inner->data;

	get->cb(get->req, snapshot,
	    store_die_on_error(get->consensus, status, "snapshot_get"));
	raft_free(get);
}

static int
io_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *req,
    raft_io_snapshot_get_cb cb)
{
	struct consensus *c = consensus_of(io);
	struct get_request *get = raft_malloc(sizeof(*get));

	*get = (struct get_request){ { .data = get }, req, cb, c };
	return store_die_on_error(c,
	    c->real_io.snapshot_get(io, &get->inner, on_snapshot_read),
	    "snapshot_get");
}

void
snapshot_wrap_io(struct consensus *c, struct raft_io *io)
{
	c->raft_fsm = (struct raft_fsm){ .version = 1, .data = c,
	    .apply = apply_committed_entry,
	    .snapshot = begin_snapshot_unless_busy,
	    .restore = restore_from_snapshot };
	io->snapshot_put = io_snapshot_put;
	io->snapshot_get = io_snapshot_get;
}
