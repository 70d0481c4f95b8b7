/* look: depth, statistics, browsing: leaving everything as it is. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "inside.h"

#define AHEAD_MAX	200000	/* headers looked at beyond a cursor */

struct depth {
	uint32_t group;
	uint64_t depth;
};

static int
depth_fn(struct queue *q, void *arg)
{
	struct depth *d = arg;
	const struct group *g = group_find(q, d->group);
	uint64_t seq = wal_visible(&q->log).seq;

	if (g == NULL) {
		errno = ESRCH;
		return -1;
	}
	d->depth = seq > g->finished ? seq - g->finished : 0;
	return 0;
}

/*
 * The page lags behind the journal while somebody is at work, for microseconds,
 * or because he was killed: then what he left undone is done here.
 */
static int
catch_up(struct queue *q)
{
	static const struct timespec step = { 0, 50000 };
	int tries = 20;

	while (word_get(&q->ctl->applied) < wal_tail(&q->journal)) {
		if (tries-- == 0)
			return q->ctl_readonly ? 0 : index_redo(q);
		(void)nanosleep(&step, NULL);
	}
	return 0;
}

int
dir_depth(struct queue *q, uint32_t group, uint64_t *depth)
{
	struct depth d = { .group = group };
	uint64_t finished, seq;

	if (group != 0) {
		if (index_run(q, depth_fn, &d) == -1)
			return -1;
		*depth = d.depth;
		return 0;
	}
	if (control_fresh(q) == -1 || catch_up(q) == -1)
		return -1;
	finished = word_get(&q->ctl->now.finished);
	seq = wal_visible(&q->log).seq;
	*depth = seq > finished ? seq - finished : 0;
	return 0;
}

/* --- groups -------------------------------------------------------------- */

struct group_name {
	const char *name;
	uint32_t no;
};

static int
name_fn(struct queue *q, void *arg)
{
	struct group_name *n = arg;
	const struct group *g = group_named(q, n->name);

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

	if (index_run(q, name_fn, &n) == -1)
		return -1;
	*group = n.no;
	return 0;
}

/* --- statistics ---------------------------------------------------------- */

/* The first message the group has not finished: 1 and its time, 0 none. */
static int
oldest(struct queue *q, const struct group *g, int64_t *ts_ns)
{
	struct queue_message m;
	struct range r = { 0, 0, 0 };
	struct now now;
	int got;

	*ts_ns = 0;
	if (wal_visible(&q->log).seq <= g->finished)
		return 0;
	if (done_find(q, g->no, 0, &r) == -1)
		return -1;
	if ((got = msg_at(q, r.end_pos, r.end, &m)) != 1)
		return got;
	*ts_ns = m.ts_ns;
	/* Pushed before the wall clock was set back: as it tells that time. */
	now = due_now(q);
	if ((uint64_t)m.ts_ns > now.wall)
		*ts_ns -= (int64_t)(now.steady - now.wall);
	return 1;
}

/* Messages beyond the cursor that are pushed with a delay; partly: there may be
 * more, but others wait for the index. */
static int
delayed_ahead(struct queue *q, const struct group *g, uint64_t *cnt,
    bool *partly)
{
	uint64_t limit = wal_visible(&q->log).pos;
	uint64_t pos = g->cursor_pos;
	struct now now = due_now(q);
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	struct range r;
	int got, done;

	*cnt = 0;
	*partly = false;
	for (int i = 0; pos < limit; i++) {
		if (i == AHEAD_MAX) {
			*partly = true;
			break;
		}
		got = msg_item(&q->data_rd, &pos, limit, &b, &h, &m);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_BATCH) {
			pos += WAL_BATCH_SIZE;
			if (!(b.flags & MSG_DELAYED))
				pos += b.body_len;
		} else if (got == ITEM_MESSAGE) {
			pos += h.size;
			if (h.seq < g->cursor_seq ||
			    due_passed(&now, (uint64_t)m.due_ns))
				continue;
			/* Purged, or before the group's beginning? */
			if ((done = done_find(q, g->no, h.seq, &r)) == -1)
				return -1;
			*cnt += done == 0;
		}
	}
	return 0;
}

/* Below the cursor: in waiting, and not due yet. */
static int
delayed_below(struct queue *q, const struct group *g, uint64_t *cnt)
{
	uint64_t due = 0, seq = 0;
	struct now now = due_now(q);
	struct entry e;
	int got = 0;

	*cnt = g->waiting;
	while (*cnt > 0 && (got = view_waiting(q, g, due, seq, &e)) == 1 &&
	    e.due_ns <= now.steady) {
		due = e.due_ns;
		seq = e.seq + 1;
		*cnt -= due_passed(&now, due);
	}
	return got == -1 ? -1 : 0;
}

static int
group_stats(struct queue *q, const struct group *g,
    struct queue_group_stats *s)
{
	uint64_t seq = wal_visible(&q->log).seq, ahead, below;

	memset(s, 0, sizeof(*s));
	memcpy(s->name, g->name, sizeof(s->name));
	s->group = g->no;
	s->depth = seq > g->finished ? seq - g->finished : 0;
	s->in_flight = g->in_flight;
	s->dead = g->dead;
	s->blocked_keys = g->blocked;
	if (delayed_below(q, g, &below) == -1 ||
	    delayed_ahead(q, g, &ahead, &s->partly) == -1 ||
	    oldest(q, g, &s->oldest_ns) == -1)
		return -1;
	s->delayed = below + ahead;
	s->ready = s->depth > s->in_flight + s->delayed ?
	    s->depth - s->in_flight - s->delayed : 0;
	return 0;
}

static int
stats_fn(struct queue *q, void *arg)
{
	struct queue_stats *st = arg;
	const struct root *r = &q->idx.root;
	bool any;

	if (holder_sweep(q, true, &any) == -1)
		return -1;
	free(st->groups);
	st->groups_cnt = 0;
	st->groups = calloc(q->groups_cnt + 1, sizeof(*st->groups));
	if (st->groups == NULL)
		return -1;
	st->oldest_ns = 0;
	for (size_t i = 0; i < q->groups_cnt; i++) {
		struct queue_group_stats *s = &st->groups[i];

		if (group_stats(q, &q->groups[i], s) == -1)
			return -1;
		st->groups_cnt++;
		if (s->oldest_ns != 0 && (st->oldest_ns == 0 ||
		    s->oldest_ns < st->oldest_ns))
			st->oldest_ns = s->oldest_ns;
	}
	st->finished = r->finished;
	st->dead = r->dead;
	st->damaged = r->damaged;
	return 0;
}

int
dir_stats(struct queue *q, struct queue_stats *st)
{
	uint64_t tail, freed;
	uint64_t *points = NULL;
	size_t cnt = 0;

	memset(st, 0, sizeof(*st));
	if (control_fresh(q) == -1)
		return -1;
	if (index_run(q, stats_fn, st) == -1) {
		free(st->groups);
		st->groups = NULL;
		return -1;
	}
	st->pushed = wal_visible(&q->log).seq;
	st->depth = st->pushed > st->finished ? st->pushed - st->finished : 0;
	tail = wal_tail(&q->log);
	freed = word_get(&q->ctl->freed_bytes);
	st->disk_bytes = tail > freed ? tail - freed : 0;
	st->live_bytes = word_get(&q->ctl->now.finished_bytes);
	st->live_bytes = tail > st->live_bytes ? tail - st->live_bytes : 0;
	if (st->depth == 0 && st->dead == 0)
		st->live_bytes = 0;
	if (st->live_bytes > st->disk_bytes)
		st->live_bytes = st->disk_bytes;
	if (holder_count(q, HOLDER_PROCESS, &st->consumers) == -1 ||
	    holder_count(q, HOLDER_PRODUCER, &st->producers_waiting) == -1 ||
	    wal_list(q->journal_fd, &points, &cnt) == -1) {
		free(st->groups);
		st->groups = NULL;
		return -1;
	}
	if (cnt > 0)
		st->disk_bytes += wal_tail(&q->journal) - points[0];
	free(points);
	st->push_rate = control_rate(q->ctl->pushed_rate,
	    wal_tail_seq(&q->log));
	st->finish_rate = control_rate(q->ctl->finished_rate, st->finished);
	st->durable = q->fs_durable;
	st->fs = q->fs;
	return 0;
}

/* --- browsing ------------------------------------------------------------ */

struct state {
	uint32_t group;
	uint64_t seq;
	int64_t due_ns;		/* as pushed */
	uint32_t tries;
	enum queue_state state;
	const struct queue_message *m;	/* for its id, or NULL */
	bool id_passed_on;
	uint64_t same_end;	/* up to there the index says the same, or 0 */
};

/* Nothing at all is said of the messages from s->seq up to s->same_end. */
static int
find_silence(struct queue *q, const struct group *g, struct state *s)
{
	struct claim_row c;
	struct range r;
	struct ikey k;
	int got;

	s->same_end = UINT64_MAX;
	if ((got = claim_next(q, g->no, s->seq, &c)) == -1)
		return -1;
	if (got == 1)
		s->same_end = c.start;
	if ((got = done_next(q, g->no, s->seq, &r)) == -1)
		return -1;
	if (got == 1 && r.start < s->same_end)
		s->same_end = r.start;
	row_key(&k, T_NOTE, g->no, s->seq);
	if (g->notes > 0 && (got = index_seek(q, &k, GROUP_PREFIX, NULL)) == -1)
		return -1;
	if (g->notes > 0 && got == 1 &&
	    ikey_get64(&k, GROUP_PREFIX) < s->same_end)
		s->same_end = ikey_get64(&k, GROUP_PREFIX);
	return 0;
}

/* As pushed, and as its last try left it. */
static enum queue_state
waiting(const struct queue *q, int64_t due_ns, uint64_t again_ns)
{
	struct now now = due_now(q);

	return due_passed(&now, (uint64_t)due_ns) &&
	    due_passed(&now, again_ns) ? QUEUE_READY : QUEUE_DELAYED;
}

static int
state_fn(struct queue *q, void *arg)
{
	struct state *s = arg;
	const struct group *g = group_find(q, s->group);
	uint64_t seq = s->seq, tries, due;
	struct claim_row c;
	struct dead_row d;
	struct range r;
	int got;

	if (g == NULL) {
		errno = ESRCH;
		return -1;
	}
	s->tries = 0;
	s->same_end = 0;
	if (s->m != NULL && s->m->id != NULL) {
		got = ids_pushed_after(q, s->m->id, s->m->id_len, s->seq);
		if (got == -1)
			return -1;
		s->id_passed_on = got == 1;
	}
	if ((got = claim_covers(q, s->group, s->seq, &c)) == -1)
		return -1;
	if (got == 1 && (c.flags & CLAIM_ACKED) == 0) {
		s->tries = (uint32_t)c.tries;
		s->state = QUEUE_IN_FLIGHT;
		return 0;
	}
	got = g->dead == 0 ? 0 : dead_get(q, s->group, &seq, &d, NULL);
	if (got == -1)
		return -1;
	if (got == 1 && seq == s->seq) {
		s->tries = (uint32_t)d.tries;
		s->state = QUEUE_DEAD;
		return 0;
	}
	if ((got = done_find(q, s->group, s->seq, &r)) == -1)
		return -1;
	if (got == 1) {
		s->state = QUEUE_FINISHED;
		s->same_end = g->dead > 0 && seq > s->seq && seq < r.end ? seq :
		    r.end;
		return 0;
	}
	if ((got = note_get(q, g, s->seq, &tries, &due)) == -1 ||
	    (got == 0 && find_silence(q, g, s) == -1))
		return -1;
	s->tries = (uint32_t)tries;
	s->state = waiting(q, s->due_ns, due);
	return 0;
}

/* The same, from what was seen last if the journal has not moved since. */
static int
look_up(struct queue *q, struct state *s)
{
	struct said *said = &q->said;
	uint64_t tail = wal_tail(&q->journal);

	if (s->m->id == NULL && said->group == s->group &&
	    said->tail == tail && s->seq >= said->start && s->seq < said->end) {
		s->state = said->finished ? QUEUE_FINISHED :
		    waiting(q, s->due_ns, 0);
		return 0;
	}
	if (index_run(q, state_fn, s) == -1)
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
	uint64_t limit = wal_visible(&q->log).pos;
	bool any;
	int got;

	if (*pos == 0 && msg_end(q, &limit, &q->browsed) == -1)
		return -1;
	/* What dead consumers had is not in flight. */
	if (*pos == 0 && limit > 0 && index_run(q, holder_sweep_fn, &any) == -1)
		return -1;
	for (;;) {
		if (*pos >= limit)
			return 0;
		got = msg_item(&q->data_rd, pos, limit, &b, &h, m);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			return 0;
		if (got == ITEM_BATCH)
			*pos += WAL_BATCH_SIZE;
		if (got == ITEM_MESSAGE)
			break;
	}
	if (q->browsed < h.seq)
		q->browsed = h.seq;
	s.seq = h.seq;
	s.due_ns = m->due_ns;
	s.m = m;
	if (look_up(q, &s) == -1)
		return -1;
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

	if (control_fresh(q) == -1 || index_run(q, holder_sweep_fn, &any) == -1)
		return -1;
	if (msg_end(q, &pos, &q->browsed) == -1 ||
	    msg_find(q, seq, &found, &pos) == -1)
		return -1;
	return found != seq ? 0 : dir_browse(q, group, &pos, m, state);
}

struct expecting {
	uint32_t group;
	uint64_t *seq, end;
	enum queue_state *state;
};

static int
expect_fn(struct queue *q, void *arg)
{
	struct expecting *a = arg;
	struct state s = { .group = a->group, .seq = *a->seq };
	uint64_t dead;
	struct dead_row d;
	struct range r;
	int got;

	while (s.seq < a->end) {
		if (state_fn(q, &s) == -1)
			return -1;
		if (s.state != QUEUE_FINISHED) {
			*a->seq = s.seq;
			*a->state = s.state;
			return 1;
		}
		/* On to where that ends, or to a dead one within. */
		dead = s.seq;
		if ((got = done_find(q, a->group, s.seq, &r)) != 1)
			return got;
		s.seq = r.end;
		if ((got = dead_get(q, a->group, &dead, &d, NULL)) == -1)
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
	uint64_t stored = wal_visible(&q->log).seq;
	struct expecting a = { group, seq, end < stored ? end : stored, state };

	/* One that came after the look at the log is not missing from it. */
	if (a.end > q->browsed)
		a.end = q->browsed;
	return *seq >= a.end ? 0 : index_run(q, expect_fn, &a);
}

/* --- holds --------------------------------------------------------------- */

struct holding {
	uint32_t group;
	uint64_t seq;
	struct queue_hold *h;
};

static int
hold_fn(struct queue *q, void *arg)
{
	struct holding *a = arg;
	struct queue_hold *h = a->h;
	struct claim_row c;
	int got = claim_covers(q, a->group, a->seq, &c);
	char name[24];

	if (got != 1)
		return got;
	if ((c.flags & CLAIM_LEASE) == 0 && c.holder != q->holder &&
	    (got = holder_alive(q, c.holder, NULL)) != 1)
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

	return index_run(q, hold_fn, &a);
}
