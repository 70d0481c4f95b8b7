/* admin: the dead, groups, claims, purge, attributes: what administrators do. */

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "record.h"

/* Make what was journaled durable, tell everybody, and once more elsewhere:
 * a damaged place in the journal must not forget a group. */
static int
settled(struct queue *q, bool checkpoint)
{
	if (journal_sync(q) == -1)
		return -1;
	control_ring(q);
	return checkpoint ? checkpoint_make(q) : 0;
}

static int
no_group(void)
{
	errno = ESRCH;
	return -1;
}

/* --- the dead ------------------------------------------------------------ */

struct one_dead {
	uint32_t group;
	uint64_t *seq;
	struct queue_dead *d;
	uint64_t pos;
};

static int
dead_fn(struct queue *q, void *arg)
{
	struct one_dead *a = arg;
	struct dead_row row;
	struct ival v;
	size_t why;
	int got;

	if (group_find(q, a->group) == NULL)
		return no_group();
	if ((got = dead_get(q, a->group, a->seq, &row, &v)) != 1)
		return got;
	a->pos = row.pos;
	memset(a->d, 0, sizeof(*a->d));
	a->d->tries = row.tries;
	a->d->died_ns = (int64_t)row.died_ns;
	a->d->status = (int)(int64_t)row.status;
	why = strnlen((const char *)v.tail, v.tail_len);
	memcpy(a->d->reason, v.tail, why < sizeof(a->d->reason) ? why :
	    sizeof(a->d->reason) - 1);
	if (why + 1 < v.tail_len) {
		a->d->output_len = v.tail_len - why - 1;
		if (a->d->output_len > sizeof(a->d->output))
			a->d->output_len = sizeof(a->d->output);
		memcpy(a->d->output, v.tail + why + 1, a->d->output_len);
	}
	return 1;
}

int
dir_dead_next(struct queue *q, uint32_t group, uint64_t *seq,
    struct queue_dead *d)
{
	struct one_dead a = { .group = group, .seq = seq, .d = d };
	int got = index_run(q, dead_fn, &a);

	if (got != 1)
		return got;
	d->damaged = false;
	got = msg_at(q, a.pos, *seq, &d->m);
	if (got == -1)
		return -1;
	if (got == 0 || d->m.seq != *seq) {	/* its bytes are damaged */
		memset(&d->m, 0, sizeof(d->m));
		d->m.seq = *seq;
		d->damaged = true;
	}
	d->m.attempt = (uint32_t)d->tries;
	return 1;
}

/* Was the message's id pushed again since?  Then it is not done twice. */
static int
replaced(struct queue *q, uint64_t seq, uint64_t pos)
{
	struct queue_message m;
	int got = msg_at(q, pos, seq, &m);

	if (got != 1 || m.seq != seq || m.id == NULL)
		return got == -1 ? -1 : 0;
	return ids_pushed_after(q, m.id, m.id_len, seq);
}

#define DEAD_STEP	10000U		/* in a transaction: others wait for it */

struct many_dead {
	uint32_t group;
	enum record_type type;
	const uint64_t *seqs;
	int *errnums;
	size_t cnt;
};

/* 0, or the errno why it stays as it is; -1: the queue failed. */
static int
one_of_many(struct queue *q, const struct many_dead *a, uint64_t seq)
{
	uint64_t found = seq;
	struct dead_row row;
	int got = dead_get(q, a->group, &found, &row, NULL);

	if (got == -1 || (got == 1 && found == seq && a->type == J_REQUEUE &&
	    (got = 1 + replaced(q, seq, row.pos)) == 0))
		return -1;
	if (got == 0 || found != seq)
		return ENOMSG;
	if (got == 2)
		return EEXIST;
	return journal_add(q, &(struct record){ .type = a->type,
		.group = a->group, .seq = seq });
}

static int
many_fn(struct queue *q, void *arg)
{
	const struct many_dead *a = arg;

	if (group_find(q, a->group) == NULL)
		return no_group();
	for (size_t i = 0; i < a->cnt; i++) {
		a->errnums[i] = one_of_many(q, a, a->seqs[i]);
		if (a->errnums[i] == -1)
			return -1;
	}
	return journal_commit(q);
}

int
dir_dead_many(struct queue *q, uint32_t group, bool back,
    const uint64_t *seqs, int *errnums, size_t cnt)
{
	struct many_dead a = { .group = group,
		.type = back ? J_REQUEUE : J_BURIED };

	for (size_t i = 0; i < cnt; i += a.cnt) {
		a.seqs = seqs + i;
		a.errnums = errnums + i;
		a.cnt = cnt - i < DEAD_STEP ? cnt - i : DEAD_STEP;
		if (index_run(q, many_fn, &a) == -1)
			return -1;
	}
	return settled(q, false);
}

/* --- groups -------------------------------------------------------------- */

struct grouping {
	const char *name;
	uint32_t group;
	enum queue_from from;
	uint64_t value;
	struct wal_mark first;
	uint64_t lost_gen;	/* of the log, when these were found */
	struct buf gone;	/* numbers from there on that are not there */
};

/* Where it begins; nothing is given back until it is recorded. */
static int
begin_at(struct queue *q, struct grouping *a)
{
	switch (a->from) {
	case QUEUE_NEW:
		return 0;	/* commit_beginning() sets it */
	case QUEUE_TIME:
		return msg_find_time(q, a->value, &a->first.seq, &a->first.pos);
	case QUEUE_SEQ:
		return msg_find(q, a->value, &a->first.seq, &a->first.pos);
	default:
		return msg_find(q, 0, &a->first.seq, &a->first.pos);
	}
}

static int
find_beginning(struct queue *q, void *arg)
{
	struct grouping *a = arg;

	a->lost_gen = q->idx.root.lost_gen;
	return begin_at(q, a);
}

/* Complete a GROUP or RESET record with where the group begins; commit it. */
static int
commit_beginning(struct queue *q, struct grouping *a, struct record *r)
{
	if (a->from == QUEUE_NEW)
		a->first = wal_visible(&q->log);
	r->from.seq = a->first.seq;
	r->from.pos = a->first.pos;
	if (loss_check(q, a->lost_gen) == -1 || gone_keep(q, &a->gone) == -1 ||
	    journal_add(q, r) == -1 || gone_record(q, r->group, &a->gone) == -1)
		return -1;
	return journal_commit(q);
}

/* Find out where it begins, then change it, with nothing given back meanwhile. */
static int
regroup(struct queue *q, struct grouping *a, int (*fn)(struct queue *q,
    void *arg))
{
	int r = -1;

	if (reclaim_lock(q) == -1)
		return -1;
	/* What the readers hold in memory may be gone already. */
	wal_reader_refresh(&q->log_rd);
	wal_reader_refresh(&q->data_rd);
	if (index_run(q, find_beginning, a) != -1 && (a->from == QUEUE_NEW ||
	    gone_find(q, a->first.seq, a->first.pos, &a->gone) == 0))
		r = index_run(q, fn, a);
	reclaim_unlock(q);
	buf_release(&a->gone);
	return r;
}

static bool
name_ok(const char *name)
{
	size_t len = strlen(name);

	for (size_t i = 0; i < len; i++)
		if (!isalnum((unsigned char)name[i]) &&
		    strchr("._-", name[i]) == NULL)
			return false;
	return len > 0 && len <= QUEUE_NAME_MAX;
}

static int
add_fn(struct queue *q, void *arg)
{
	struct grouping *a = arg;
	const struct group *left = group_left(q, a->name);
	uint32_t no = left != NULL ? left->no :
	    (uint32_t)q->idx.root.next_group;

	if (group_named(q, a->name) != NULL) {
		errno = EEXIST;
		return -1;
	}
	return commit_beginning(q, a, &(struct record){ .type = J_GROUP,
		.group = no, .text = a->name, .text_len = strlen(a->name) });
}

int
dir_group_add(struct queue *q, const char *name, enum queue_from from,
    uint64_t value, uint64_t *first)
{
	struct grouping a = { .name = name, .from = from, .value = value };

	if (!name_ok(name)) {
		errno = EINVAL;
		return -1;
	}
	if (regroup(q, &a, add_fn) == -1)
		return -1;
	*first = a.first.seq;
	return settled(q, true);
}

static int
reset_fn(struct queue *q, void *arg)
{
	struct grouping *a = arg;

	if (group_find(q, a->group) == NULL)
		return no_group();
	return commit_beginning(q, a, &(struct record){ .type = J_RESET,
		.group = a->group });
}

int
dir_group_reset(struct queue *q, uint32_t group, enum queue_from from,
    uint64_t value, uint64_t *first)
{
	struct grouping a = { .group = group, .from = from, .value = value };

	if (regroup(q, &a, reset_fn) == -1)
		return -1;
	*first = a.first.seq;
	return settled(q, false);
}

static int
remove_fn(struct queue *q, void *arg)
{
	const struct grouping *a = arg;

	if (group_find(q, a->group) == NULL)
		return no_group();
	if (q->groups_cnt == 1) {
		errno = EBUSY;
		return -1;
	}
	return journal_write(q, &(struct record){ .type = J_UNGROUP,
		.group = a->group });
}

int
dir_group_remove(struct queue *q, uint32_t group)
{
	struct grouping a = { .group = group };

	return index_run(q, remove_fn, &a) == -1 ? -1 : settled(q, true);
}

/* --- claims -------------------------------------------------------------- */

struct nacks {
	uint32_t group;
	bool force;
	const uint64_t *seqs;
	int *errnums;
	size_t cnt;
};

/*
 * 0, ENOMSG or EBUSY; -1: the queue failed.  A consumer that writes messages to
 * its output has many in one claim, and can only be told about all of them.
 */
static int
nack_one(struct queue *q, const struct nacks *a, uint64_t seq)
{
	struct claim_row c;
	int got = claim_covers(q, a->group, seq, &c);

	if (got != 1)
		return got == -1 ? -1 : ENOMSG;
	/* Finished already: what is left of the claim is its key. */
	if (!a->force && (c.flags & CLAIM_ACKED) != 0)
		return ENOMSG;
	if (!a->force && c.count > 1)
		return EBUSY;
	return journal_add(q, &(struct record){ .type = J_FENCE,
		.group = a->group, .fence = { .start = c.start,
		.force = a->force || (c.flags & CLAIM_LEASE) != 0 } });
}

static int
nack_fn(struct queue *q, void *arg)
{
	const struct nacks *a = arg;
	bool any;

	if (group_find(q, a->group) == NULL)
		return no_group();
	if (holder_sweep(q, true, &any) == -1)
		return -1;
	for (size_t i = 0; i < a->cnt; i++)
		if ((a->errnums[i] = nack_one(q, a, a->seqs[i])) == -1)
			return -1;
	return journal_commit(q);
}

int
dir_nack(struct queue *q, uint32_t group, bool force, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	struct nacks a = { group, force, seqs, errnums, cnt };

	return index_run(q, nack_fn, &a) == -1 ? -1 : settled(q, false);
}

/* --- purge --------------------------------------------------------------- */

struct purge {
	uint32_t group;
	uint64_t *count;
};

static int
purge_fn(struct queue *q, void *arg)
{
	const struct purge *a = arg;
	const struct group *g = group_find(q, a->group);
	struct wal_mark end = wal_visible(&q->log);

	if (g == NULL)
		return no_group();
	*a->count = end.seq > g->finished ? end.seq - g->finished : 0;
	return journal_write(q, &(struct record){ .type = J_PURGE,
		.group = a->group,
		    .from = { .seq = end.seq, .pos = end.pos } });
}

int
dir_purge(struct queue *q, uint32_t group, uint64_t *count)
{
	struct purge a = { group, count };

	/* What was appended before is purged too. */
	if (wal_commit_all(&q->log) == -1 ||
	    index_run(q, purge_fn, &a) == -1 || settled(q, false) == -1)
		return -1;
	(void)reclaim_if_due(q);
	return 0;
}

/* --- attributes ---------------------------------------------------------- */

struct setting {
	enum attr which;
	uint64_t value;
};

static int
add_attr(struct queue *q, enum attr which, uint64_t value)
{
	return journal_add(q, &(struct record){ .type = J_ATTR,
		.attr = { which, value } });
}

static int
set(struct queue *q, void *arg)
{
	const struct setting *s = arg;

	/* retain=0 keeps nothing, even when a size was set before. */
	if (add_attr(q, s->which, s->value) == -1 ||
	    (s->which == ATTR_RETAIN_NS && s->value == 0 &&
	    add_attr(q, ATTR_RETAIN_BYTES, 0) == -1))
		return -1;
	return journal_commit(q);
}

int
dir_check(struct queue *q, const char *name, const char *value)
{
	struct setting s = { 0 };

	(void)q;
	return attr_parse(name, value, &s.which, &s.value);
}

int
dir_set(struct queue *q, const char *name, const char *value)
{
	struct setting s;

	if (attr_parse(name, value, &s.which, &s.value) == -1)
		return -1;
	if (index_run(q, set, &s) == -1 || journal_sync(q) == -1)
		return -1;
	control_ring(q);
	/* Two files should know it: one damaged place forgets nothing. */
	return checkpoint_make(q);
}

/* Of those that are not in the page. */
static int
get_fn(struct queue *q, void *arg)
{
	return attr_get(q, ATTR_RATE, arg);
}

const char *
dir_attribute(struct queue *q, size_t i, char *value, size_t value_len)
{
	uint64_t v = 0;

	if (i >= ATTR_ALL)
		return NULL;
	if (i < ATTR_CNT)
		v = attr_now(q, (enum attr)i);
	else if (index_run(q, get_fn, &v) == -1)
		return NULL;
	return attr_text((enum attr)i, v, value, value_len);
}
