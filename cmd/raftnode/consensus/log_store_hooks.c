/*
 * log_store_hooks: wrap libraft's disk operations, to measure them and to
 * record the end of the log (log_end_file.c).  An error stops the node, because
 * libraft would silently continue or retry.  On a full disk the node waits.
 */

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

#define SLOW_NS		INT64_C(100000000)

struct append {
	struct raft_io_append inner, *req;
	raft_io_append_cb cb;
	struct consensus *consensus;
	int64_t begin_ns;
};

/*
 * Stop the node if libraft's code rv is an error, except during shutdown.
 * Return rv.
 */
int
store_die_on_error(struct consensus *c, int rv, const char *what)
{
	if (rv != 0 && !c->stopping) {
		log_error("disk_error op=%s error=\"%s\"", what,
		    raft_strerror(rv));
		c->host.disk.failed(c->host.disk.arg);
	}
	return rv;
}

static void
warn_if_slow(struct consensus *c, int64_t took_ns, const char *what)
{
	int64_t now = now_ns(c);

	if (took_ns <= SLOW_NS || now - c->store.slow_logged_ns <= 1000000000)
		return;
	c->store.slow_logged_ns = now;
	log_warn("slow_disk ms=%lld op=%s", (long long)took_ns / 1000000, what);
}

/* libraft writes terms and votes on the thread of the loop. */
static void
record_vote_and_latency(struct consensus *c, raft_term term, raft_id vote,
    int64_t begin_ns)
{
	int64_t took_ns = now_ns(c) - begin_ns;

	if (term != c->end_file.term)
		backoff_double_for_new_term(c);
	backoff_add_write_time(c, took_ns / 1000000);
	warn_if_slow(c, took_ns, "vote");
	end_file_record_vote(c, term, vote);
}

static int
io_set_term(struct raft_io *io, raft_term term)
{
	struct consensus *c = consensus_of(io);
	int64_t begin_ns = now_ns(c);
	int rv;

	if (works_around(c, FAULT_ERASED_VOTE) && term == c->end_file.term)
		return 0;
	rv = store_die_on_error(c, c->real_io.set_term(io, term), "set_term");
	if (rv == 0)
		record_vote_and_latency(c, term, 0, begin_ns);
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
	if (term == c->end_file.term && id == c->end_file.vote)
		return 0;
	rv = store_die_on_error(c, c->real_io.set_vote(io, id), "set_vote");
	if (rv == 0)
		record_vote_and_latency(c, term, id, begin_ns);
	return rv;
}

/* --- loading ------------------------------------------------------------- */

/* Find the newest member list in the log, committed or not. */
static void
find_newest_member_list(const struct loaded *loaded,
    struct consensus_members *members)
{
	struct raft_configuration conf;
	size_t i = loaded->cnt;

	while (i > 0 && loaded->entries[i - 1].type != RAFT_CHANGE)
		i--;
	if (i > 0 && raft_configuration_decode(&loaded->entries[i - 1].buf,
	    &conf) == 0) {
		members_copy(&conf, members);
		raft_configuration_close(&conf);
	} else if (loaded->snapshot != NULL) {
		members_copy(&loaded->snapshot->configuration, members);
	}
}

/* Load the log without checking it for lost entries.  The caller zeroes end. */
int
store_load(struct consensus *c, struct loaded *loaded,
    struct consensus_end *end)
{
	int rv = c->real_io.load(c->host.disk.io, &loaded->term, &loaded->vote,
	    &loaded->snapshot, &loaded->start, &loaded->entries, &loaded->cnt);

	if (rv != 0)
		return rv;
	/* libraft overlooks an empty snapshot, and counts the log from 1. */
	if (loaded->snapshot == NULL && loaded->cnt > 0 &&
	    loaded->entries[0].type != RAFT_CHANGE)
		node_die(EX_DATAERR, "the snapshot that precedes the log is "
		    "missing or empty");
	if (loaded->cnt > 0) {
		end->index = loaded->start + loaded->cnt - 1;
		end->term = loaded->entries[loaded->cnt - 1].term;
	}
	if (loaded->snapshot != NULL && loaded->snapshot->index > end->index) {
		end->index = loaded->snapshot->index;
		end->term = loaded->snapshot->term;
	}
	find_newest_member_list(loaded, &end->members);
	join_finish_if_caught_up(c, end->term, end->index);
	return 0;
}

/* Is this node the only voter, beside other members? */
static bool
is_only_voter(const struct consensus *c,
    const struct consensus_members *members)
{
	for (size_t i = 0; i < members->cnt; i++)
		if ((members->list[i].role == CONSENSUS_VOTER) !=
		    (members->list[i].id == c->raft.id))
			return false;
	return members->cnt > 1;
}

static raft_term
choose_start_term(const struct consensus *c, raft_term term,
    const struct consensus_end *end)
{
	if (works_around(c, FAULT_REUSED_NUMBER) &&
	    term < c->host.disk.added_term)
		term = c->host.disk.added_term;
	/* A recovery accepts a node that has lost its stored term. */
	if (term < end->term)
		return end->term + 1;
	return term +
	    (works_around(c, FAULT_LONE_RESTART) &&
	    is_only_voter(c, &end->members));
}

static int
io_load(struct raft_io *io, raft_term *term, raft_id *voted_for,
    struct raft_snapshot **snapshot, raft_index *start,
    struct raft_entry *entries[], size_t *cnt)
{
	struct consensus *c = consensus_of(io);
	struct consensus_end end = { 0 };
	struct loaded loaded;
	int rv = store_load(c, &loaded, &end);

	if (rv != 0)
		return rv;
	end_file_die_if_data_lost(c, end.index, loaded.term, loaded.vote);
	c->store.loaded = end.index;
	*term = choose_start_term(c, loaded.term, &end);
	*voted_for = *term == loaded.term ? loaded.vote : 0;
	*snapshot = loaded.snapshot;
	*start = loaded.start;
	*entries = loaded.entries;
	*cnt = loaded.cnt;
	return *term == loaded.term ? 0 : io_set_term(io, *term);
}

/* --- writing ------------------------------------------------------------- */

static int
io_truncate(struct raft_io *io, raft_index index)
{
	struct consensus *c = consensus_of(io);

	if (index <= c->end_file.committed)
		node_die(EX_DATAERR, LEADER_LOST_COMMITS);
	return store_die_on_error(c,
	    end_file_record_truncation(c, index - 1) == -1 ?
	    RAFT_IOERR : c->real_io.truncate(io, index),
	    "truncate");
}

static void
on_appended(struct raft_io_append *inner, int status)
{
	struct append *append = inner->data;
	struct consensus *c = append->consensus;
	int64_t now = now_ns(c), took = now - append->begin_ns;

	(void)store_die_on_error(c, status, "append");
	assert(c->store.writing > 0);
	c->store.writing--;
	c->store.writing_ns = now;
	c->store.latency_ns[c->store.latency_cnt++ % LATENCIES] = took;
	warn_if_slow(c, took, "append");
	begin_step(c, true);
	append->cb(append->req, status);
	end_step(c);
	if (status == 0)
		end_file_record_log_end(c, c->raft.last_stored);
	raft_free(append);
}

static int
io_append(struct raft_io *io, struct raft_io_append *req,
    const struct raft_entry entries[], unsigned int cnt, raft_io_append_cb cb)
{
	struct consensus *c = consensus_of(io);
	struct append *append = raft_calloc(1, sizeof(*append));
	int rv;

	*append = (struct append){ { .data = append }, req, cb, c, now_ns(c) };
	c->store.appended = true;
	rv = store_die_on_error(c,
	    c->real_io.append(io, &append->inner, entries, cnt, on_appended),
	    "append");
	if (rv != 0)
		raft_free(append);
	else if (c->store.writing++ == 0)
		c->store.writing_ns = append->begin_ns;
	return rv;
}

void
store_wrap_io(struct raft_io *io)
{
	io->set_term = io_set_term;
	io->set_vote = io_set_vote;
	io->load = io_load;
	io->truncate = io_truncate;
	io->append = io_append;
}

/* --- disk space and latency ---------------------------------------------- */

/*
 * Return whether the disk is full.  libraft's capacity alone does not show
 * that: it is also low while writes use up segments faster than a slow disk
 * creates them.  A full disk counts as full until libraft has created a
 * segment, which it tries every 5 seconds.
 */
bool
store_detect_full_disk(struct consensus *c)
{
	const struct consensus_disk *disk = &c->host.disk;

	c->store.full = disk->io->capacity < CAPACITY_MIN &&
	    (c->store.full || !disk->has_room(disk->arg));
	return c->store.full;
}

void
store_update_capacity(struct consensus *c)
{
	const struct consensus_disk *disk = &c->host.disk;

	if (works_around(c, FAULT_STARTED_FULL) && !c->store.appended &&
	    disk->io->capacity == 0 && disk->has_room(disk->arg))
		disk->io->capacity = CAPACITY_MIN;
	/* Update store.full on a leader too. */
	(void)store_detect_full_disk(c);
	/*
	 * On merely slow disks, libraft must not refuse entries for lack of
	 * space.
	 */
	raft_set_capacity_threshold(&c->raft,
	    consensus_are_disks_slow(c) ? 0 : CAPACITY_MIN);
}

static int
compare_latencies(const void *a, const void *b)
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
	qsort(sorted, cnt, sizeof(sorted[0]), compare_latencies);
	/*
	 * Use the nearest rank: with fewer than 100 samples, p99 is the
	 * slowest.
	 */
	return sorted[(cnt * 99 + 99) / 100 - 1];
}
