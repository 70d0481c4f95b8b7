/* dedup: check a batch against the window of ids and against max-per-key. */

#include "dedup.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/crc.h"
#include "lib/queue/dir/index/ids.h"
#include "lib/queue/dir/index/view.h"
#include "lib/queue/dir/journal/scan.h"
#include "lib/queue/dir/txn/engine.h"
#include "lib/queue/ops.h"

struct seen {			/* ids or keys within the batch */
	uint64_t hash;
	const void *p;
	size_t len;
	uint64_t n;		/* number in the batch; or how many */
	uint64_t own;		/* of them in the batch; of an id: its number */
};

struct dedup {
	struct queue_batch *b;
	int flags;		/* QUEUE_PUSH_... */
	uint64_t *seqs;		/* the caller's */
	uint64_t *keep;		/* each message's place among the kept ones */
	bool *inside;		/* it repeats an id of this batch */
	uint32_t cnt, kept;	/* messages before and after dedup_squeeze() */
	uint64_t end;		/* of the last batch that holds an original */
	struct seen *ids, *keys;	/* hash tables of `size` places */
	size_t size;
	uint64_t ids_cnt;	/* in the batch so far */
	bool has_running_original;
};

/* The place of the bytes in the table: empty (p NULL), or equal ones. */
static struct seen *
look_up(struct seen *t, size_t size, const void *p, size_t len)
{
	uint64_t h = hash64(p, len, 2);
	size_t i = (size_t)h & (size - 1);

	while (t[i].p != NULL && (t[i].hash != h || t[i].len != len ||
	    memcmp(t[i].p, p, len) != 0))
		i = (i + 1) & (size - 1);
	t[i].hash = h;
	t[i].len = len;
	return &t[i];
}

/* How many messages of the key are there, in the group that has most? */
static int
count_key(struct txn *tx, uint64_t kh, uint64_t *cnt)
{
	struct key_row row;

	*cnt = 0;
	for (size_t i = 0; i < tx->groups_cnt; i++) {
		if (key_get(tx, &tx->groups[i], kh, &row) == -1)
			return -1;
		row.claimed += row.parked + (row.leader != 0);
		if (*cnt < row.claimed)
			*cnt = row.claimed;
	}
	return 0;
}

/* Every group's cursor at the end: then the keys' counts are exact. */
static int
scan_all(struct txn *tx)
{
	struct scanned s;
	int got;

	for (size_t i = 0; i < tx->groups_cnt; i++) {
		while ((got = scan_next(tx, &tx->groups[i], &s)) == 1) {
			if (view_add(tx, &tx->groups[i], &s.e) == -1)
				return -1;
			scan_pass(&tx->groups[i], &s);
		}
		if (got == -1)
			return -1;
	}
	return 0;
}

/* Fail if one more id would make the queue forget its oldest one. */
static int
check_window(const struct txn *tx, const struct dedup *d)
{
	uint64_t window = attr_now(tx->disk, ATTR_DEDUP_COUNT);

	if (ids_count(tx) + d->ids_cnt < window)
		return 0;
	return queue_fail(EMSGSIZE, "the queue remembers at most %" PRIu64
	    " ids; raise dedup-count with qctl set", window);
}

/* 1: a duplicate, of *seq. */
static int
duplicate(struct txn *tx, struct dedup *d, const struct queue_message *m,
    uint64_t n, bool *inside, uint64_t *seq)
{
	struct id_original original;
	struct seen *s;
	int got;

	*inside = false;
	if (m->id == NULL || attr_now(tx->disk, ATTR_DEDUP_COUNT) == 0 ||
	    attr_now(tx->disk, ATTR_DEDUP_NS) == 0)
		return 0;
	got = ids_find(tx, m, d->ids_cnt, d->flags, &original);
	if (got == 1) {
		*seq = original.seq;
		if (d->end < original.end)
			d->end = original.end;
		if (original.is_running)
			d->has_running_original = true;
	}
	if (got != 0)
		return got;
	s = look_up(d->ids, d->size, m->id, m->id_len);
	if (s->p != NULL &&
	    d->ids_cnt - s->own <= attr_now(tx->disk, ATTR_DEDUP_COUNT)) {
		*inside = true;
		*seq = s->n;
		return 1;
	}
	if ((d->flags & QUEUE_PUSH_RESUME) != 0 && check_window(tx, d) == -1)
		return -1;
	s->p = m->id;
	s->n = n;
	s->own = d->ids_cnt++;
	return 0;
}

/* 1: there is no room for one more of its key. */
static int
check_key(struct txn *tx, struct dedup *d, const struct queue_message *m)
{
	uint64_t most = attr_now(tx->disk, ATTR_MAX_PER_KEY), cnt;
	struct seen *s;

	if (most == 0 || m->key == NULL)
		return 0;
	s = look_up(d->keys, d->size, m->key, m->key_len);
	if (s->p == NULL) {
		if (count_key(tx, msg_key_hash(m->key, m->key_len), &cnt) == -1)
			return -1;
		s->p = m->key;
		s->n = cnt;
	}
	if (++s->own > most) {
		errno = EMSGSIZE;
		return -1;
	}
	return s->n++ >= most;
}

/*
 * Decide for each message; keep[] gets the number among those kept, or
 * UINT64_MAX: seqs[] is then the original's, or (inside) its place in keep.
 */
static int
decide(struct txn *tx, struct dedup *d)
{
	struct queue_message m;
	struct msg_head h;
	size_t off = WAL_BATCH_SIZE;
	bool full = false;
	int got;

	for (uint32_t i = 0; i < d->b->count; i++) {
		if (msg_parse(d->b->data + off, d->b->len - off, &h, &m) == -1)
			return -1;
		got = duplicate(tx, d, &m, d->kept, &d->inside[i], &d->seqs[i]);
		if (got == -1)
			return -1;
		d->keep[i] = got == 1 ? UINT64_MAX : d->kept++;
		if ((got = got == 1 ? 0 : check_key(tx, d, &m)) == -1)
			return -1;
		full |= got == 1;
		/* Of what must go as a whole the rest may never fit. */
		if (full && !(d->flags & QUEUE_PUSH_WHOLE))
			break;
		off += h.size;
	}
	errno = EAGAIN;
	return full ? -1 : 0;
}

int
dedup_decide(struct txn *tx, struct dedup *d, uint32_t *kept, uint64_t *end)
{
	uint64_t ids_cnt;

	memset(d->ids, 0, d->size * sizeof(*d->ids));
	if (attr_now(tx->disk, ATTR_MAX_PER_KEY) != 0)
		memset(d->keys, 0, d->size * sizeof(*d->keys));
	d->cnt = d->b->count;
	d->kept = 0;
	d->ids_cnt = d->end = 0;
	d->has_running_original = false;
	if ((attr_now(tx->disk, ATTR_MAX_PER_KEY) != 0 && scan_all(tx) == -1) ||
	    decide(tx, d) == -1)
		return -1;
	if ((ids_cnt = ids_to_reserve(tx, d->ids_cnt)) > 0 &&
	    reserve_for_ids(tx->disk, ids_cnt) == -1)
		return -1;
	*kept = d->kept;
	*end = d->end;
	return 0;
}

bool
dedup_has_running_original(const struct dedup *d)
{
	return d->has_running_original;
}

void
dedup_squeeze(struct dedup *d)
{
	struct queue_batch *b = d->b;
	size_t from = WAL_BATCH_SIZE, to = WAL_BATCH_SIZE;
	struct queue_message m;
	struct msg_head h;

	for (uint32_t i = 0; i < b->count; i++) {
		if (msg_parse(b->data + from, b->len - from, &h, &m) == -1)
			break;
		if (d->keep[i] != UINT64_MAX) {
			memmove(b->data + to, b->data + from, h.size);
			to += h.size;
		}
		from += h.size;
	}
	b->len = to;
	b->count = d->kept;
}

void
dedup_number(struct dedup *d, uint64_t first)
{
	for (uint32_t i = 0; i < d->cnt; i++)
		if (d->keep[i] != UINT64_MAX)
			d->seqs[i] = first + d->keep[i];
		else if (d->inside[i])
			d->seqs[i] += first;
}

struct dedup *
dedup_open(struct queue_batch *b, int flags, uint64_t *seqs)
{
	struct dedup *d = malloc(sizeof(*d));

	if (d == NULL)
		return NULL;
	*d = (struct dedup){ .b = b, .flags = flags, .seqs = seqs, .size = 16 };
	while (d->size < 2 * (size_t)b->count)
		d->size *= 2;
	d->ids = calloc(d->size, sizeof(*d->ids));
	d->keys = calloc(d->size, sizeof(*d->keys));
	d->keep = calloc(b->count, sizeof(*d->keep));
	d->inside = calloc(b->count, sizeof(*d->inside));
	if (d->ids != NULL && d->keys != NULL && d->keep != NULL &&
	    d->inside != NULL)
		return d;
	dedup_close(d);
	return NULL;
}

void
dedup_close(struct dedup *d)
{
	if (d == NULL)
		return;
	free(d->ids);
	free(d->keys);
	free(d->keep);
	free(d->inside);
	free(d);
}
