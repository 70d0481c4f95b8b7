/* inspect: find the depth and browse the messages, without changing them. */

#include <errno.h>
#include <string.h>
#include <time.h>

#include "verbs.h"
#include "lib/queue/dir/disk/holder.h"
#include "lib/queue/dir/index/dedup_ids.h"
#include "lib/queue/dir/journal/expire_claims.h"

struct depth {
	uint32_t group;
	uint64_t depth;
};

static int
depth_fn(struct txn *tx, void *arg)
{
	struct depth *d = arg;
	const struct group *g = group_find(tx, d->group);
	uint64_t seq = wal_visible(&tx->disk->log).seq;

	if (g == NULL)
		return -1;
	d->depth = seq > g->finished ? seq - g->finished : 0;
	return 0;
}

/*
 * The page lags behind the journal for microseconds during a change, or for
 * ever if that process was killed.  In that case, apply its records here.
 */
static int
catch_up(struct queue *q)
{
	static const struct timespec step = { 0, 50000 };
	int tries = 20;

	while (word_get(&q->disk.page.ctl->applied) <
	    wal_tail(&q->disk.journal)) {
		if (tries-- == 0)
			return q->disk.page.readonly ? 0 :
			    engine_catch_up(q->engine);
		(void)nanosleep(&step, NULL);
	}
	return 0;
}

int
dir_depth(struct queue *q, uint32_t group, uint64_t *depth)
{
	struct depth d = { .group = group };
	uint64_t finished, seq;

	if (group == q->taker.idle.group &&
	    idle_is_current(&q->taker.idle, &q->disk)) {
		*depth = q->taker.idle.depth;
		return 0;
	}
	if (group != 0) {
		if (txn_run_lazy(q->engine, depth_fn, &d) == -1)
			return -1;
		*depth = d.depth;
		return 0;
	}
	if (engine_refresh_page(q->engine) == -1 || catch_up(q) == -1)
		return -1;
	finished = word_get(&q->disk.page.ctl->now.finished);
	seq = wal_visible(&q->disk.log).seq;
	*depth = seq > finished ? seq - finished : 0;
	return 0;
}

/* --- groups -------------------------------------------------------------- */

struct group_name {
	const char *name;
	uint32_t no;
};

static int
name_fn(struct txn *tx, void *arg)
{
	struct group_name *n = arg;
	const struct group *g = group_find_by_name(tx, n->name);

	if (g == NULL) {
		errno = ESRCH;
		return -1;
	}
	n->no = g->no;
	return 0;
}

int
dir_group(struct queue *q, const char *name, uint32_t *group)
{
	struct group_name n = { .name = name };

	if (txn_run_lazy(q->engine, name_fn, &n) == -1)
		return -1;
	*group = n.no;
	return 0;
}

/* --- browsing ------------------------------------------------------------ */

struct state {
	uint32_t group;
	uint64_t seq;
	int64_t due_ns;		/* as pushed, until a try or a kick replaces it */
	uint32_t tries;
	enum queue_state state;
	const struct queue_message *m;	/* for its id, or NULL */
	bool id_passed_on;
	uint64_t same_end;	/* up to there the index says the same, or 0 */
};

/* Nothing at all is said of the messages from s->seq up to s->same_end. */
static int
find_silence(struct txn *tx, const struct group *g, struct state *s)
{
	struct claim_row c;
	struct range r;
	struct ikey k;
	int got;

	s->same_end = UINT64_MAX;
	if ((got = claim_next(tx, g->no, s->seq, &c)) == -1)
		return -1;
	if (got == 1)
		s->same_end = c.start;
	if ((got = done_find_next(tx, g->no, s->seq, &r)) == -1)
		return -1;
	if (got == 1 && r.start < s->same_end)
		s->same_end = r.start;
	row_make_key(&k, T_NOTE, g->no, s->seq);
	if (g->notes > 0 &&
	    (got = index_seek(tx->index, &k, GROUP_PREFIX, NULL)) == -1)
		return -1;
	if (g->notes > 0 && got == 1 &&
	    ikey_get64(&k, GROUP_PREFIX) < s->same_end)
		s->same_end = ikey_get64(&k, GROUP_PREFIX);
	return 0;
}

static enum queue_state
waiting(const struct disk *disk, int64_t due_ns)
{
	struct now now = due_now(disk);

	return due_passed(&now, (uint64_t)due_ns) ? QUEUE_READY : QUEUE_DELAYED;
}

static int
state_fn(struct txn *tx, void *arg)
{
	struct state *s = arg;
	const struct group *g = group_find(tx, s->group);
	uint64_t seq = s->seq, tries, due;
	struct claim_row c;
	struct dead_row d;
	struct range r;
	int got;

	if (g == NULL)
		return -1;
	s->tries = 0;
	s->same_end = 0;
	if (s->m != NULL && s->m->id != NULL) {
		got = ids_is_reused_after(tx, s->m->id, s->m->id_len, s->seq);
		if (got == -1)
			return -1;
		s->id_passed_on = got == 1;
	}
	if ((got = claim_find_covering(tx, s->group, s->seq, &c)) == -1)
		return -1;
	if (got == 1 && (c.flags & CLAIM_ACKED) == 0) {
		s->tries = (uint32_t)c.tries;
		s->state = QUEUE_IN_FLIGHT;
		return 0;
	}
	got = g->dead == 0 ? 0 : dead_find_next(tx, s->group, &seq, &d, NULL);
	if (got == -1)
		return -1;
	if (got == 1 && seq == s->seq) {
		s->tries = (uint32_t)d.tries;
		s->state = QUEUE_DEAD;
		return 0;
	}
	if ((got = done_find(tx, s->group, s->seq, &r)) == -1)
		return -1;
	if (got == 1) {
		s->state = QUEUE_FINISHED;
		s->same_end = g->dead > 0 && seq > s->seq && seq < r.end ? seq :
		    r.end;
		return 0;
	}
	if ((got = note_get(tx, g, s->seq, &tries, &due)) == -1 ||
	    (got == 0 && find_silence(tx, g, s) == -1))
		return -1;
	s->tries = (uint32_t)tries;
	if (got == 1)
		s->due_ns = (int64_t)due;
	s->state = waiting(tx->disk, s->due_ns);
	return 0;
}

/* The same, from what was seen last if the journal has not moved since. */
static int
look_up(struct queue *q, struct state *s)
{
	struct said *said = &q->browser.said;
	uint64_t tail = wal_tail(&q->disk.journal);

	if (s->m->id == NULL && said->group == s->group &&
	    said->tail == tail && s->seq >= said->start && s->seq < said->end) {
		s->state = said->finished ? QUEUE_FINISHED :
		    waiting(&q->disk, s->due_ns);
		return 0;
	}
	if (txn_run(q->engine, state_fn, s) == -1)
		return -1;
	*said = (struct said){ .group = s->group, .start = s->seq,
		.end = s->same_end, .finished = s->state == QUEUE_FINISHED,
		.tail = tail };
	return 0;
}

int
dir_browse(struct queue *q, uint32_t group, uint64_t *pos,
    struct queue_message *m, enum queue_state *state)
{
	struct state s = { .group = group };
	struct wal_batch b;
	struct msg_head h;
	uint64_t limit = wal_visible(&q->disk.log).pos;
	bool any;
	int got;

	if (*pos == 0 &&
	    msg_find_log_end(&q->disk, &limit, &q->browser.seen) == -1)
		return -1;
	/* What dead consumers had is not in flight. */
	if (*pos == 0 && limit > 0 &&
	    txn_run(q->engine, expire_all_claims, &any) == -1)
		return -1;
	for (;;) {
		if (*pos >= limit)
			return 0;
		got = msg_read_item(&q->disk.data_rd, pos, limit, &b, &h, m);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			return 0;
		if (got == ITEM_BATCH)
			*pos += WAL_BATCH_SIZE;
		if (got == ITEM_MESSAGE)
			break;
	}
	if (q->browser.seen < h.seq)
		q->browser.seen = h.seq;
	s.seq = h.seq;
	s.due_ns = m->due_ns;
	s.m = m;
	if (look_up(q, &s) == -1)
		return -1;
	m->ready_ns = s.due_ns;
	if (s.due_ns != m->due_ns || s.state == QUEUE_IN_FLIGHT)
		m->due_ns = due_limit_to_now(&q->disk, m->due_ns);
	m->attempt = s.tries + 1;
	m->id_passed_on = s.id_passed_on;
	*state = s.state;
	*pos += h.size;
	return 1;
}

int
dir_find(struct queue *q, uint32_t group, uint64_t seq,
    struct queue_message *m, enum queue_state *state)
{
	uint64_t found, pos;
	bool any;

	if (engine_refresh_page(q->engine) == -1 ||
	    txn_run(q->engine, expire_all_claims, &any) == -1)
		return -1;
	if (msg_find_log_end(&q->disk, &pos, &q->browser.seen) == -1 ||
	    msg_find(&q->disk, seq, &found, &pos) == -1)
		return -1;
	return found != seq ? 0 : dir_browse(q, group, &pos, m, state);
}

struct expecting {
	uint32_t group;
	uint64_t *seq, end;
	enum queue_state *state;
};

static int
expect_fn(struct txn *tx, void *arg)
{
	struct expecting *a = arg;
	struct state s = { .group = a->group, .seq = *a->seq };
	uint64_t dead;
	struct dead_row d;
	struct range r;
	int got;

	while (s.seq < a->end) {
		if (state_fn(tx, &s) == -1)
			return -1;
		if (s.state != QUEUE_FINISHED) {
			*a->seq = s.seq;
			*a->state = s.state;
			return 1;
		}
		/* On to where that ends, or to a dead one within. */
		dead = s.seq;
		if ((got = done_find(tx, a->group, s.seq, &r)) != 1)
			return got;
		s.seq = r.end;
		if ((got = dead_find_next(tx, a->group, &dead, &d, NULL)) == -1)
			return -1;
		if (got == 1 && dead < s.seq)
			s.seq = dead;
	}
	return 0;
}

int
dir_expect(struct queue *q, uint32_t group, uint64_t *seq, uint64_t end,
    enum queue_state *state)
{
	uint64_t stored = wal_visible(&q->disk.log).seq;
	struct expecting a = { group, seq, end < stored ? end : stored, state };

	/* One that came after the look at the log is not missing from it. */
	if (a.end > q->browser.seen)
		a.end = q->browser.seen;
	return *seq >= a.end ? 0 : txn_run(q->engine, expect_fn, &a);
}

/* --- holds --------------------------------------------------------------- */

struct holding {
	uint32_t group;
	uint64_t seq;
	struct queue_hold *h;
};

static int
hold_fn(struct txn *tx, void *arg)
{
	struct holding *a = arg;
	struct queue_hold *h = a->h;
	struct claim_row c;
	int got = claim_find_covering(tx, a->group, a->seq, &c);
	char name[24];

	if (got != 1)
		return got;
	if ((c.flags & CLAIM_LEASE) == 0 && c.holder != tx->disk->holder &&
	    (got = holder_alive(tx->disk, c.holder, NULL)) != 1)
		return got;
	memset(h, 0, sizeof(*h));
	h->claim = c.no;
	h->fenced = (c.flags & CLAIM_FENCED) != 0;
	h->lease_left_ns = -1;
	if (c.flags & CLAIM_LEASE) {
		h->lease_left_ns = (int64_t)(c.deadline_ns -
		    (uint64_t)boot_now_ns());
		if (h->lease_left_ns < 0)
			h->lease_left_ns = 0;
	} else {
		holder_name(c.holder, name);
		strlcpy(h->holder, "holders/", sizeof(h->holder));
		strlcat(h->holder, name, sizeof(h->holder));
	}
	return 1;
}

int
dir_hold(struct queue *q, uint32_t group, uint64_t seq,
    struct queue_hold *h)
{
	struct holding a = { group, seq, h };

	return txn_run(q->engine, hold_fn, &a);
}
