/*
 * log_store: libraft's log on the disk, watched.  Any error ends the node, because libraft
 * would go on or try again in silence; a full disk is waited for.  The time that a write
 * takes is measured, and where the log ends is noted (log_end_file.c).
 */

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

#define SLOW_NS		INT64_C(100000000)

struct append {
	struct raft_io_append mine, *req;
	raft_io_append_cb cb;
	struct consensus *consensus;
	int64_t begin_ns;
};

/* Returns rv, libraft's code, unless it is a failure of the disk. */
int
store_checked(struct consensus *c, int rv, const char *what)
{
	if (rv != 0 && !c->stopping) {
		log_error("disk_error op=%s error=\"%s\"", what, raft_strerror(rv));
		c->host.disk.failed(c->host.disk.arg);
	}
	return rv;
}

static void
warn_if_slow(struct consensus *c, int64_t took_ns, const char *what)
{
	int64_t now = now_ns(c);

	if (took_ns <= SLOW_NS || now - c->store.slow_told_ns <= 1000000000)
		return;
	c->store.slow_told_ns = now;
	log_warn("slow_disk ms=%lld op=%s", (long long)took_ns / 1000000, what);
}

/* libraft writes terms and votes on the thread of the loop. */
static void
finish_vote(struct consensus *c, raft_term term, raft_id vote, int64_t begin_ns)
{
	int64_t took_ns = now_ns(c) - begin_ns;

	if (term != c->last.term)
		backoff_begin_term(c);
	backoff_count_write(c, took_ns / 1000000);
	warn_if_slow(c, took_ns, "vote");
	last_voted(c, term, vote);
}

static int
io_set_term(struct raft_io *io, raft_term term)
{
	struct consensus *c = consensus_of(io);
	int64_t begin_ns = now_ns(c);
	int rv;

	if (cures(c, FAULT_ERASED_VOTE) && term == c->last.term)
		return 0;
	rv = store_checked(c, c->real.set_term(io, term), "set_term");
	if (rv == 0)
		finish_vote(c, term, 0, begin_ns);
	return rv;
}

static int
io_set_vote(struct raft_io *io, raft_id id)
{
	struct consensus *c = consensus_of(io);
	raft_term term = raft_current_term(&c->raft);
	int64_t begin_ns = now_ns(c);
	int rv;

	/* A new term is stored without a vote, so that needs no second sync. */
	if (term == c->last.term && id == c->last.vote)
		return 0;
	rv = store_checked(c, c->real.set_vote(io, id), "set_vote");
	if (rv == 0)
		finish_vote(c, term, id, begin_ns);
	return rv;
}

/* --- loading ------------------------------------------------------------- */

/* The newest members in the log, committed or not. */
static void
find_members(const struct loaded *l, struct consensus_members *m)
{
	struct raft_configuration conf;
	size_t i = l->cnt;

	while (i > 0 && l->entries[i - 1].type != RAFT_CHANGE)
		i--;
	if (i > 0 && raft_configuration_decode(&l->entries[i - 1].buf, &conf) == 0) {
		members_copy(&conf, m);
		raft_configuration_close(&conf);
	} else if (l->snapshot != NULL) {
		members_copy(&l->snapshot->configuration, m);
	}
}

/* As libraft loads the log, damaged or not.  end is zeroed by the caller. */
int
store_load(struct consensus *c, struct loaded *l, struct consensus_end *end)
{
	int rv = c->real.load(c->host.disk.io, &l->term, &l->vote, &l->snapshot,
	    &l->start, &l->entries, &l->cnt);

	if (rv != 0)
		return rv;
	/* libraft overlooks an empty snapshot, and counts the log from 1. */
	if (l->snapshot == NULL && l->cnt > 0 &&
	    l->entries[0].type != RAFT_CHANGE)
		node_die(EX_DATAERR, "the snapshot that precedes the log is "
		    "missing or empty");
	if (l->cnt > 0) {
		end->index = l->start + l->cnt - 1;
		end->term = l->entries[l->cnt - 1].term;
	}
	if (l->snapshot != NULL && l->snapshot->index > end->index) {
		end->index = l->snapshot->index;
		end->term = l->snapshot->term;
	}
	find_members(l, &end->members);
	join_stored(c, end->term, end->index);
	return 0;
}

/* Is this node the only voter, beside other members? */
static bool
votes_alone(const struct consensus *c, const struct consensus_members *m)
{
	for (size_t i = 0; i < m->cnt; i++)
		if ((m->list[i].role == CONSENSUS_VOTER) !=
		    (m->list[i].id == c->raft.id))
			return false;
	return m->cnt > 1;
}

static raft_term
first_term(const struct consensus *c, raft_term term, const struct consensus_end *end)
{
	if (cures(c, FAULT_REUSED_NUMBER) && term < c->host.disk.added_term)
		term = c->host.disk.added_term;
	if (term < end->term)		/* recover accepts a node that has lost it */
		return end->term + 1;
	return term + (cures(c, FAULT_LONE_RESTART) && votes_alone(c, &end->members));
}

static int
io_load(struct raft_io *io, raft_term *term, raft_id *voted_for,
    struct raft_snapshot **snapshot, raft_index *start,
    struct raft_entry *entries[], size_t *cnt)
{
	struct consensus *c = consensus_of(io);
	struct consensus_end end = { 0 };
	struct loaded l;
	int rv = store_load(c, &l, &end);

	if (rv != 0)
		return rv;
	last_loaded(c, end.index, l.term, l.vote);
	c->store.loaded = end.index;
	*term = first_term(c, l.term, &end);
	*voted_for = *term == l.term ? l.vote : 0;
	*snapshot = l.snapshot;
	*start = l.start;
	*entries = l.entries;
	*cnt = l.cnt;
	return *term == l.term ? 0 : io_set_term(io, *term);
}

/* --- writing ------------------------------------------------------------- */

static int
io_truncate(struct raft_io *io, raft_index index)
{
	struct consensus *c = consensus_of(io);

	if (index <= c->last.committed)
		node_die(EX_DATAERR, FORGOTTEN);
	return store_checked(c, last_shorten(c, index - 1) == -1 ? RAFT_IOERR :
	    c->real.truncate(io, index), "truncate");
}

static void
on_appended(struct raft_io_append *mine, int status)
{
	struct append *a = mine->data;
	struct consensus *c = a->consensus;
	int64_t now = now_ns(c), took = now - a->begin_ns;

	(void)store_checked(c, status, "append");
	assert(c->store.writing > 0);
	c->store.writing--;
	c->store.writing_ns = now;
	c->store.latency_ns[c->store.latency_cnt++ % LATENCIES] = took;
	warn_if_slow(c, took, "append");
	begin_step(c, true);
	a->cb(a->req, status);
	end_step(c);
	if (status == 0)
		last_stored(c, c->raft.last_stored);
	raft_free(a);
}

static int
io_append(struct raft_io *io, struct raft_io_append *req,
    const struct raft_entry entries[], unsigned int cnt, raft_io_append_cb cb)
{
	struct consensus *c = consensus_of(io);
	struct append *a = raft_calloc(1, sizeof(*a));
	int rv;

	*a = (struct append){ { .data = a }, req, cb, c, now_ns(c) };
	c->store.appended = true;
	rv = store_checked(c, c->real.append(io, &a->mine, entries, cnt,
	    on_appended), "append");
	if (rv != 0)
		raft_free(a);
	else if (c->store.writing++ == 0)
		c->store.writing_ns = a->begin_ns;
	return rv;
}

void
store_wrap(struct raft_io *io)
{
	io->set_term = io_set_term;
	io->set_vote = io_set_vote;
	io->load = io_load;
	io->truncate = io_truncate;
	io->append = io_append;
}

/* --- room and speed ------------------------------------------------------ */

/*
 * libraft also counts too little room while large writes use up segments faster
 * than a slow disk makes new ones.  A disk that was full counts as full until libraft
 * has made a segment, which it tries only every 5 seconds.
 */
bool
store_full(struct consensus *c)
{
	const struct consensus_disk *d = &c->host.disk;

	c->store.full = d->io->capacity < CAPACITY_MIN &&
	    (c->store.full || !d->has_room(d->arg));
	return c->store.full;
}

void
store_turn(struct consensus *c)
{
	const struct consensus_disk *d = &c->host.disk;

	if (cures(c, FAULT_STARTED_FULL) && !c->store.appended &&
	    d->io->capacity == 0 && d->has_room(d->arg))
		d->io->capacity = CAPACITY_MIN;
	(void)store_full(c);	/* a leader must notice it, too */
	/* libraft would refuse all entries, as if the disks were full. */
	raft_set_capacity_threshold(&c->raft,
	    consensus_disks_lag(c) ? 0 : CAPACITY_MIN);
}

static int
compare(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return x < y ? -1 : x > y;
}

int64_t
consensus_sync_p99_ns(const struct consensus *c)
{
	int64_t sorted[LATENCIES];
	size_t cnt = c->store.latency_cnt < LATENCIES ?
	    (size_t)c->store.latency_cnt : LATENCIES;

	if (cnt == 0)
		return 0;
	memcpy(sorted, c->store.latency_ns, cnt * sizeof(sorted[0]));
	qsort(sorted, cnt, sizeof(sorted[0]), compare);
	/* The nearest rank: of fewer than 100, p99 is the slowest. */
	return sorted[(cnt * 99 + 99) / 100 - 1];
}
