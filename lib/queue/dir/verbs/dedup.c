/* dedup: find the duplicates in a batch, and number its messages. */

#include "dedup.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/index/dedup_ids.h"
#include "lib/queue/dir/txn/engine.h"
#include "lib/queue/ops.h"
#include "id_rule.h"
#include "key_limit.h"
#include "seen_table.h"

/* What becomes of a message, and what seqs[] has until dedup_number(). */
enum outcome {
	KEPT,			/* its place among the kept messages */
	REPEATS_BATCH,		/* the place of its original among them */
	REPEATS_QUEUE,		/* the number of its original */
};

struct dedup {
	struct queue_batch *b;
	int flags;		/* QUEUE_PUSH_... */
	uint64_t *seqs;		/* the caller's */
	enum outcome *outcomes;
	uint32_t cnt, kept;	/* messages before and after dedup_squeeze() */
	uint64_t end;		/* of the last batch that holds an original */
	struct seen ids;
	uint64_t ids_cnt;	/* in the batch so far */
	bool has_running_original;
};

/* Fail if one more id would make the queue forget its oldest one. */
static int
check_window(const struct txn *tx, const struct dedup *d)
{
	uint64_t window = attr_cached(tx->disk, ATTR_DEDUP_COUNT);

	if (ids_count(tx) + d->ids_cnt < window)
		return 0;
	return queue_fail(EMSGSIZE, "the queue remembers at most %" PRIu64
	    " ids; raise dedup-count with qctl set", window);
}

/* Does a message in the queue hold the id of m?  1 and its *seq, 0, or -1. */
static int
find_in_queue(struct txn *tx, struct dedup *d, const struct queue_message *m,
    uint64_t *seq)
{
	struct id_original original;
	enum id_verdict verdict;
	int got = ids_find(tx, m->id, m->id_len, d->ids_cnt, &original);

	if (got != 1)
		return got;
	verdict = id_rule_judge(tx, original.seq, m, d->flags);
	if (verdict == ID_ERROR)
		return -1;
	if (verdict == ID_FREE)
		return 0;
	if (verdict == ID_TAKEN_BY_JOB)
		d->has_running_original = true;
	if (d->end < original.end)
		d->end = original.end;
	*seq = original.seq;
	return 1;
}

/* Set the outcome of m, which is message i, and seqs[i] if it is dropped. */
static int
judge_message(struct txn *tx, struct dedup *d, const struct queue_message *m,
    uint32_t i)
{
	uint64_t window = attr_cached(tx->disk, ATTR_DEDUP_COUNT);
	struct seen_entry *entry;
	int got;

	d->outcomes[i] = KEPT;
	if (m->id == NULL || window == 0 ||
	    attr_cached(tx->disk, ATTR_DEDUP_NS) == 0)
		return 0;
	got = find_in_queue(tx, d, m, &d->seqs[i]);
	if (got == -1)
		return -1;
	if (got == 1) {
		d->outcomes[i] = REPEATS_QUEUE;
		return 0;
	}
	entry = seen_find(&d->ids, m->id, m->id_len);
	if (entry->bytes != NULL && d->ids_cnt - entry->id.number <= window) {
		d->outcomes[i] = REPEATS_BATCH;
		d->seqs[i] = entry->id.place;
		return 0;
	}
	if ((d->flags & QUEUE_PUSH_RESUME) != 0 && check_window(tx, d) == -1)
		return -1;
	entry->bytes = m->id;
	entry->id.place = d->kept;
	entry->id.number = d->ids_cnt++;
	return 0;
}

static int
judge_batch(struct txn *tx, struct dedup *d, struct key_limit *limit)
{
	struct queue_message m;
	struct msg_head h;
	size_t off = WAL_BATCH_SIZE;

	for (uint32_t i = 0; i < d->b->count; i++) {
		if (msg_parse(d->b->data + off, d->b->len - off, &h, &m) == -1)
			return -1;
		off += h.size;
		if (judge_message(tx, d, &m, i) == -1)
			return -1;
		if (d->outcomes[i] != KEPT)
			continue;
		d->seqs[i] = d->kept++;
		if (m.key != NULL && key_limit_count(limit, tx, &m) == -1)
			return -1;
		/* Read an atomic batch to its end: it may never fit at all. */
		if (limit->is_exceeded && (d->flags & QUEUE_PUSH_WHOLE) == 0)
			break;
	}
	if (limit->is_exceeded) {
		errno = EAGAIN;
		return -1;
	}
	return 0;
}

int
dedup_decide(struct txn *tx, struct dedup *d, uint32_t *kept, uint64_t *end)
{
	struct key_limit limit;
	uint64_t ids_cnt;
	int rc;

	/* The transaction may be run again. */
	memset(d->ids.entries, 0, d->ids.size * sizeof(*d->ids.entries));
	d->cnt = d->b->count;
	d->kept = 0;
	d->ids_cnt = d->end = 0;
	d->has_running_original = false;
	if (key_limit_init(&limit, tx, d->cnt) == -1)
		return -1;
	rc = judge_batch(tx, d, &limit);
	key_limit_release(&limit);
	if (rc == -1)
		return -1;
	if ((ids_cnt = ids_count_to_reserve(tx, d->ids_cnt)) > 0 &&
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
		if (d->outcomes[i] == KEPT) {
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
		if (d->outcomes[i] != REPEATS_QUEUE)
			d->seqs[i] += first;
}

struct dedup *
dedup_open(struct queue_batch *b, int flags, uint64_t *seqs)
{
	struct dedup *d = malloc(sizeof(*d));

	if (d == NULL)
		return NULL;
	*d = (struct dedup){ .b = b, .flags = flags, .seqs = seqs };
	d->outcomes = calloc(b->count, sizeof(*d->outcomes));
	if (d->outcomes != NULL && seen_init(&d->ids, b->count) == 0)
		return d;
	dedup_close(d);
	return NULL;
}

void
dedup_close(struct dedup *d)
{
	if (d == NULL)
		return;
	free(d->ids.entries);
	free(d->outcomes);
	free(d);
}
