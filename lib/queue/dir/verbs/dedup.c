/* dedup: find the duplicates in a batch, and number its messages. */

#include "dedup.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "duplicate_rule.h"
#include "max_per_key.h"
#include "seen_in_batch.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/index/dedup_ids.h"
#include "lib/queue/dir/txn/engine.h"
#include "lib/queue/ops.h"

/*
 * The outcome of message i decides what seqs[i] holds before the final numbers.
 */
enum outcome {
	KEPT,			/* Its index among the kept messages. */
	REPEATS_BATCH,		/* Its original's index among the kept ones. */
	REPEATS_QUEUE,		/* The sequence number of its original. */
};

struct dedup {
	struct queue_batch *batch;
	int flags;			/* The flags of queue_push(). */
	uint64_t *seqs;			/* The caller owns this array. */
	enum outcome *outcomes;
	/* The number of messages with and without the duplicates. */
	uint32_t cnt, kept;
	/* The log position after the last batch that holds an original. */
	uint64_t end;
	struct seen ids;
	uint64_t ids_cnt;		/* The batch's new ids so far. */
	bool has_running_original;
};

/* Fail if one more id would make the queue forget its oldest one. */
static int
check_room_for_id(const struct txn *tx, const struct dedup *dedup)
{
	uint64_t window = attr_cached(tx->disk, ATTR_DEDUP_COUNT);

	if (ids_count(tx) + dedup->ids_cnt < window)
		return 0;
	return queue_fail(EMSGSIZE, "the queue remembers at most %" PRIu64
	    " ids; raise dedup-count with qctl set", window);
}

/* Return 1 and set *seq if the message duplicates one that is in the queue. */
static int
find_original_in_queue(struct txn *tx, struct dedup *dedup,
    const struct queue_message *message, uint64_t *seq)
{
	struct id_original original;
	enum id_status status;
	int got = ids_find(tx, message->id, message->id_len, dedup->ids_cnt,
	    &original);

	if (got != 1)
		return got;
	status = duplicate_rule_classify(tx, original.seq, message,
	    dedup->flags);
	if (status == ID_ERROR)
		return -1;
	if (status == ID_FREE)
		return 0;
	if (status == ID_TAKEN_BY_JOB)
		dedup->has_running_original = true;
	if (dedup->end < original.end)
		dedup->end = original.end;
	*seq = original.seq;
	return 1;
}

/*
 * Set the outcome of message i of the batch, and seqs[i] if it is a duplicate.
 */
static int
mark_if_duplicate(struct txn *tx, struct dedup *dedup,
    const struct queue_message *message, uint32_t i)
{
	uint64_t window = attr_cached(tx->disk, ATTR_DEDUP_COUNT);
	struct seen_entry *entry;
	int got;

	dedup->outcomes[i] = KEPT;
	if (message->id == NULL || window == 0 ||
	    attr_cached(tx->disk, ATTR_DEDUP_NS) == 0)
		return 0;
	got = find_original_in_queue(tx, dedup, message, &dedup->seqs[i]);
	if (got == -1)
		return -1;
	if (got == 1) {
		dedup->outcomes[i] = REPEATS_QUEUE;
		return 0;
	}
	entry = seen_find(&dedup->ids, message->id, message->id_len);
	if (entry->bytes != NULL &&
	    dedup->ids_cnt - entry->id.number <= window) {
		dedup->outcomes[i] = REPEATS_BATCH;
		dedup->seqs[i] = entry->id.place;
		return 0;
	}
	if ((dedup->flags & QUEUE_PUSH_RESUME) != 0 &&
	    check_room_for_id(tx, dedup) == -1)
		return -1;
	entry->bytes = message->id;
	entry->id.place = dedup->kept;
	entry->id.number = dedup->ids_cnt++;
	return 0;
}

static int
mark_duplicates_in_batch(struct txn *tx, struct dedup *dedup,
    struct key_limit *limit)
{
	struct queue_message message;
	struct msg_head head;
	size_t off = WAL_BATCH_SIZE;

	for (uint32_t i = 0; i < dedup->batch->count; i++) {
		if (msg_parse(dedup->batch->data + off, dedup->batch->len - off,
		    &head, &message) == -1)
			return -1;
		off += head.size;
		if (mark_if_duplicate(tx, dedup, &message, i) == -1)
			return -1;
		if (dedup->outcomes[i] != KEPT)
			continue;
		dedup->seqs[i] = dedup->kept++;
		if (message.key != NULL &&
		    key_limit_count_message(limit, tx, &message) == -1)
			return -1;
		/* Read an atomic batch to its end: it may never fit at all. */
		if (limit->is_exceeded &&
		    (dedup->flags & QUEUE_PUSH_WHOLE) == 0)
			break;
	}
	if (limit->is_exceeded) {
		errno = EAGAIN;
		return -1;
	}
	return 0;
}

int
dedup_find_duplicates(struct txn *tx, struct dedup *dedup, uint32_t *kept,
    uint64_t *end)
{
	struct key_limit limit;
	uint64_t ids_cnt;
	int rc;

	/* Start from scratch, because the transaction may be run again. */
	memset(dedup->ids.entries, 0,
	    dedup->ids.size * sizeof(*dedup->ids.entries));
	dedup->cnt = dedup->batch->count;
	dedup->kept = 0;
	dedup->ids_cnt = dedup->end = 0;
	dedup->has_running_original = false;
	if (key_limit_init(&limit, tx, dedup->cnt) == -1)
		return -1;
	rc = mark_duplicates_in_batch(tx, dedup, &limit);
	key_limit_release(&limit);
	if (rc == -1)
		return -1;
	if ((ids_cnt = ids_count_to_reserve(tx, dedup->ids_cnt)) > 0 &&
	    reserve_for_ids(tx->disk, ids_cnt) == -1)
		return -1;
	*kept = dedup->kept;
	*end = dedup->end;
	return 0;
}

bool
dedup_has_running_original(const struct dedup *dedup)
{
	return dedup->has_running_original;
}

void
dedup_remove_duplicates(struct dedup *dedup)
{
	struct queue_batch *batch = dedup->batch;
	size_t from = WAL_BATCH_SIZE, to = WAL_BATCH_SIZE;
	struct queue_message message;
	struct msg_head head;

	for (uint32_t i = 0; i < batch->count; i++) {
		if (msg_parse(batch->data + from, batch->len - from, &head,
		    &message) == -1)
			break;
		if (dedup->outcomes[i] == KEPT) {
			memmove(batch->data + to, batch->data + from,
			    head.size);
			to += head.size;
		}
		from += head.size;
	}
	batch->len = to;
	batch->count = dedup->kept;
}

void
dedup_assign_numbers(struct dedup *dedup, uint64_t first)
{
	for (uint32_t i = 0; i < dedup->cnt; i++)
		if (dedup->outcomes[i] != REPEATS_QUEUE)
			dedup->seqs[i] += first;
}

struct dedup *
dedup_open(struct queue_batch *batch, int flags, uint64_t *seqs)
{
	struct dedup *dedup = malloc(sizeof(*dedup));

	if (dedup == NULL)
		return NULL;
	*dedup = (struct dedup){ .batch = batch, .flags = flags, .seqs = seqs };
	dedup->outcomes = calloc(batch->count, sizeof(*dedup->outcomes));
	if (dedup->outcomes != NULL &&
	    seen_init(&dedup->ids, batch->count) == 0)
		return dedup;
	dedup_close(dedup);
	return NULL;
}

void
dedup_close(struct dedup *dedup)
{
	if (dedup == NULL)
		return;
	free(dedup->ids.entries);
	free(dedup->outcomes);
	free(dedup);
}
