/*
 * sim_disk: in place of libraft's files and ours.  Writes reach the disk in order, and the
 * node hears of each some time later.  A crash keeps what has reached the disk, and
 * perhaps a part of the next write; a power cut also takes back notes that were not synced.
 */

#include <string.h>

#include "sim.h"
#include "lib/base/array.h"
#include "tests/unit/fsm_bytes.h"

struct op {
	STAILQ_ENTRY(op) entry;
	struct raft_io_append *append;		/* one of these three */
	struct raft_io_snapshot_put *put;
	uint64_t cut;
	const struct raft_entry *entries;
	const struct raft_snapshot *snapshot;
	unsigned int cnt;			/* of entries, or of trailing ones */
	bool written;
};

struct state_file {
	struct state_file *older;
	struct state_record record;
	struct buf bytes;
};

/* In one batch, as libraft reads them. */
struct raft_entry *
copy_entries(const struct raft_entry *entries, size_t cnt)
{
	struct raft_entry *copy;
	size_t len = 0;
	char *batch;

	if (cnt == 0)
		return NULL;
	copy = copy_of(entries, cnt * sizeof(*entries));
	for (size_t i = 0; i < cnt; i++)
		len += entries[i].buf.len;
	batch = raft_malloc(len);
	for (size_t i = 0, at = 0; i < cnt; at += entries[i++].buf.len) {
		copy[i].batch = batch;
		copy[i].buf.base = memcpy(batch + at, entries[i].buf.base,
		    entries[i].buf.len);
	}
	return copy;
}

struct raft_configuration
copy_members(const struct raft_configuration *conf)
{
	struct raft_configuration copy = { 0 };

	for (unsigned int i = 0; i < conf->n; i++)
		(void)raft_configuration_add(&copy, conf->servers[i].id,
		    conf->servers[i].address, conf->servers[i].role);
	return copy;
}

static struct raft_snapshot *
copy_snapshot(const struct raft_snapshot *s)
{
	struct raft_snapshot *copy = copy_of(s, sizeof(*s));

	copy->configuration = copy_members(&s->configuration);
	copy->bufs = copy_of(s->bufs, sizeof(*s->bufs));
	copy->bufs->base = copy_of(s->bufs->base, s->bufs->len);
	return copy;
}

/* --- the log ------------------------------------------------------------- */

const struct raft_entry *
disk_entry(const struct node *n, uint64_t index)
{
	return index <= n->d.base || index > n->d.base + n->d.cnt ? NULL :
	    &n->d.entries[index - n->d.base - 1];
}

static void
write_entries(struct stored *d, const struct raft_entry *entries, size_t cnt)
{
	for (size_t i = 0; i < cnt; i++) {
		if (array_room(&d->entries, d->cnt, &d->cap, sizeof(*entries)) == -1)
			fail("out of memory");
		d->entries[d->cnt] = entries[i];
		d->entries[d->cnt++].buf.base = copy_of(entries[i].buf.base,
		    entries[i].buf.len);
	}
}

/* libraft deletes whole segments, so more than the trailing entries may stay. */
static void
write_snapshot(struct stored *d, const struct raft_snapshot *s, unsigned int trailing)
{
	d->snapshot = copy_snapshot(s);
	if (trailing == 0) {
		d->base = s->index;
		d->cnt = 0;
	} else if (s->index > d->base + d->cnt) {
		fail("a snapshot is taken beyond the stored log");
	} else if (s->index > d->base + trailing && below(4) != 0) {
		size_t gone = s->index - trailing - d->base;

		for (size_t i = 0; i < gone; i++)
			raft_free(d->entries[i].buf.base);
		d->cnt -= gone;
		d->base += gone;
		memmove(d->entries, d->entries + gone, d->cnt * sizeof(*d->entries));
	}
}

static int
outcome(struct node *n)
{
	return n->fails_in > 0 && --n->fails_in == 0 ? RAFT_IOERR : 0;
}

static void
write_op(struct node *n, struct op *op)
{
	op->written = true;
	if (op->append != NULL) {
		write_entries(&n->d, op->entries, op->cnt);
	} else if (op->put != NULL) {
		check_snapshot(n, op->snapshot);
		write_snapshot(&n->d, op->snapshot, op->cnt);
	} else if (op->cut <= n->d.base) {
		fail("n%d takes back entries of its snapshot", (int)n->id);
	} else {
		n->d.cnt = op->cut - 1 - n->d.base;
	}
}

static void
on_disk(struct node *n, void *arg)
{
	struct op *op = STAILQ_FIRST(&n->p.ops);
	int status;

	if (n->hangs) {
		after(20 * MS, n, on_disk, arg);
		return;
	}
	if ((status = op->cut != 0 ? 0 : outcome(n)) == 0 && !op->written) {
		write_op(n, op);
		if (op->put != NULL) {		/* old files are deleted meanwhile */
			after(up_to(sim.save_us), n, on_disk, arg);
			return;
		}
	}
	STAILQ_REMOVE_HEAD(&n->p.ops, entry);
	/* Appends that have waited share a sync. */
	if (!STAILQ_EMPTY(&n->p.ops))
		after(below(2) == 0 ? 0 : up_to(n->disk_us), n, on_disk, arg);
	if (status != 0)
		STAILQ_INIT(&n->p.ops);
	if (op->append != NULL)
		op->append->cb(op->append, status);
	else if (op->put != NULL)
		op->put->cb(op->put, status);
	raft_free(op);
}

static int
enqueue(struct node *n, const struct op *what)
{
	struct op *op = copy_of(what, sizeof(*what));

	if (STAILQ_EMPTY(&n->p.ops))
		after(up_to(n->disk_us), n, on_disk, NULL);
	STAILQ_INSERT_TAIL(&n->p.ops, op, entry);
	return 0;
}

void
disk_crash(struct node *n, bool power)
{
	struct op *op = STAILQ_FIRST(&n->p.ops);

	if (op != NULL && !op->written && !n->hangs && below(2) == 0) {
		if (op->append != NULL)
			op->cnt = 1 + (unsigned int)below(op->cnt);
		write_op(n, op);
	}
	if (power) {
		memcpy(n->d.cached, n->d.synced, sizeof(n->d.cached));
		n->d.served = 0;
	}
}

static int
io_append(struct raft_io *io, struct raft_io_append *req,
    const struct raft_entry entries[], unsigned int cnt, raft_io_append_cb cb)
{
	struct node *n = io->impl;

	req->cb = cb;
	n->p.next += cnt;
	n->p.started_full = false;
	return enqueue(n, &(struct op){ .append = req, .entries = entries, .cnt = cnt });
}

static int
io_truncate(struct raft_io *io, raft_index index)
{
	struct node *n = io->impl;

	if (index > n->p.next)
		fail("n%d leaves a gap before entry %llu", (int)n->id, index);
	if (index == n->p.next)
		return 0;
	n->p.next = index;
	return enqueue(n, &(struct op){ .cut = index });
}

static int
io_put(struct raft_io *io, unsigned int trailing, struct raft_io_snapshot_put *req,
    const struct raft_snapshot *s, raft_io_snapshot_put_cb cb)
{
	struct node *n = io->impl;

	req->cb = cb;
	if (trailing == 0)
		n->p.next = s->index + 1;
	return enqueue(n, &(struct op){ .put = req, .snapshot = s, .cnt = trailing });
}

static void
on_get(struct node *n, void *arg)
{
	struct raft_io_snapshot_get *req = arg;

	req->cb(req, copy_snapshot(n->d.snapshot), 0);
}

static int
io_get(struct raft_io *io, struct raft_io_snapshot_get *req, raft_io_snapshot_get_cb cb)
{
	struct node *n = io->impl;

	req->cb = cb;
	after(up_to(n->disk_us), n, on_get, req);
	return 0;
}

static int
io_set_term(struct raft_io *io, raft_term term)
{
	struct node *n = io->impl;

	if (outcome(n) != 0)
		return RAFT_IOERR;
	sim.blocked_us += n->vote_us;
	n->d.term = term;
	n->d.vote = 0;
	return 0;
}

static int
io_set_vote(struct raft_io *io, raft_id id)
{
	struct node *n = io->impl;

	if (outcome(n) != 0)
		return RAFT_IOERR;
	sim.blocked_us += n->vote_us;
	n->d.vote = id;
	return 0;
}

static int
io_bootstrap(struct raft_io *io, const struct raft_configuration *conf)
{
	struct raft_entry e = { .term = 1, .type = RAFT_CHANGE };
	struct node *n = io->impl;
	int rv = raft_configuration_encode(conf, &e.buf);

	n->d.term = 1;
	write_entries(&n->d, &e, 1);
	return rv;
}

static int
io_load(struct raft_io *io, raft_term *term, raft_id *vote,
    struct raft_snapshot **snapshot, raft_index *start, struct raft_entry *entries[],
    size_t *cnt)
{
	struct node *n = io->impl;

	*term = n->d.term;
	*vote = n->d.vote;
	*snapshot = n->d.snapshot == NULL ? NULL : copy_snapshot(n->d.snapshot);
	*start = n->d.base + 1;
	*entries = copy_entries(n->d.entries, n->d.cnt);
	*cnt = n->d.cnt;
	n->p.next = *start + *cnt;
	return 0;
}

/* --- our own files ------------------------------------------------------- */

static ssize_t
note_read(void *arg, enum consensus_note note, void *data, size_t len)
{
	const struct note *file = &((struct node *)arg)->d.cached[note];

	memcpy(data, file->data, len);
	return file->len == 0 ? -1 : (ssize_t)file->len;
}

static int
note_write(void *arg, enum consensus_note note, const void *data, size_t len, bool sync)
{
	struct stored *d = &((struct node *)arg)->d;

	memcpy(d->cached[note].data, data, len);
	d->cached[note].len = len;
	if (sync || below(16) == 0)
		d->synced[note] = d->cached[note];
	return 0;
}

static void
started(void *arg)
{
	((struct node *)arg)->d.cluster.state = CLUSTER_STARTED;
}

static bool
has_room(void *arg)
{
	return !((struct node *)arg)->full;
}

static void
publish(struct node *n, struct state_file *file)
{
	file->older = n->d.states;
	n->d.states = file;
}

/* A newer file with the same index has replaced an older one. */
static const struct state_file *
find(const struct node *n, const struct state_record *r)
{
	const struct state_file *file = n->d.states;

	while (file != NULL && file->record.index != r->index)
		file = file->older;
	return file != NULL && memcmp(&file->record, r, sizeof(*r)) == 0 ? file : NULL;
}

static void
on_saved(struct node *n, void *arg)
{
	struct state_file *file = arg;

	if (n->full || below(250) < sim.mishaps) {
		sim.counts->failed_saves++;
		consensus_on_state_saved(n->p.c, NULL);
		return;
	}
	publish(n, file);
	consensus_on_state_saved(n->p.c, &file->record);
}

static bool
save(void *arg, struct fsm *f, uint64_t index, uint64_t applied)
{
	struct state_file file = { 0 };

	if (fsm_save(f, &file.bytes) == -1 || file.bytes.data == NULL)
		fail("out of memory");
	file.record = (struct state_record){ index, applied, file.bytes.len,
	    le_get32(file.bytes.data + 4) };
	after(up_to(sim.save_us), arg, on_saved, copy_of(&file, sizeof(file)));
	return true;
}

static void
recorded(void *arg, const struct state_record *r)
{
	(void)arg;
	(void)r;
	sim.counts->snapshots++;
}

static struct fsm *
load(void *arg, const struct state_record *r)
{
	const struct state_file *file = find(arg, r);
	struct fsm *f;

	if (file == NULL || fsm_open(&f, NULL) == -1 ||
	    fsm_load(f, file->bytes.data, file->bytes.len) == -1)
		fail("the state of snapshot %d is missing", (int)r->index);
	return f;
}

struct fsm *
disk_copy(const struct node *from, struct node *to, const struct state_record *r)
{
	const struct state_file *file = find(from, r);

	if (file == NULL)
		return NULL;
	publish(to, copy_of(file, sizeof(*file)));
	return load(to, r);
}

static void
discard(void *arg, struct fsm *f)
{
	(void)arg;
	fsm_close(f);
}

void
disk_attach(struct node *n, struct consensus_disk *host)
{
	struct raft_io *io = &n->p.io;

	STAILQ_INIT(&n->p.ops);
	n->p.started_full = n->full;
	io->load = io_load;
	io->bootstrap = io_bootstrap;
	io->set_term = io_set_term;
	io->set_vote = io_set_vote;
	io->append = io_append;
	io->truncate = io_truncate;
	io->snapshot_put = io_put;
	io->snapshot_get = io_get;
	*host = (struct consensus_disk){ .arg = n, .name = "log",
	    .cluster = &n->d.cluster, .added_term = n->d.added_term, .io = io,
	    .note_read = note_read, .note_write = note_write, .started = started,
	    .has_room = has_room, .save = save, .recorded = recorded, .load = load,
	    .discard = discard };
}
