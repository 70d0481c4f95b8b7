/*
 * recent_ids: keep the locations of ids in a ring, with hash chains that run
 * from the newest id to the oldest.
 *
 * Ids are numbered as they arrive, so nothing is ever deleted: a chain ends at
 * the first number that is too old.  The ring stores only hashes; the id itself
 * is compared in the log.
 */

#include "recent_ids.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/crc.h"
#include "lib/base/random.h"

struct link {
	struct id_place at;
	/* The number of the next older id in the same hash chain. */
	uint64_t older;
	uint32_t hash_high;
	uint32_t size;
};

struct recent_ids {
	struct disk *disk;
	uint64_t seed;
	/* The log has been read between these two positions. */
	uint64_t from, to;
	/* The log's wal_loss_count() when the ids were read. */
	uint64_t losses;
	uint64_t last_number, count;
	uint64_t chains[RECENT_MAX];
	struct link ring[RECENT_MAX];
};

int
id_walk_next(struct disk *disk, struct id_walk *walk, uint64_t end,
    struct queue_message *message, size_t *size)
{
	struct id_place *at = &walk->at;
	struct wal_batch batch;
	struct msg_head head;

	while (at->pos < end) {
		uint64_t expected = at->pos;
		int got = msg_read_item(&disk->log_rd, &at->pos, end, &batch,
		    &head, message);

		if (got == -1)
			return -1;
		if (got == ITEM_NONE || at->pos != expected)
			walk->met_hole = true;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_BATCH) {
			at->pos += WAL_BATCH_SIZE;
			at->batch_end = at->pos + batch.body_len;
			/* Skip a batch in which no message has an id. */
			if ((batch.flags & MSG_IDS) == 0)
				at->pos = at->batch_end;
		} else if (got == ITEM_MESSAGE && message->id == NULL) {
			at->pos += head.size;
		} else if (got == ITEM_MESSAGE) {
			/*
			 * batch_end is stale if the batch header was damaged.
			 */
			if (at->batch_end < at->pos + head.size)
				at->batch_end = at->pos + head.size;
			*size = head.size;
			return 1;
		}
	}
	return 0;
}

struct recent_ids *
recent_ids_open(struct disk *disk)
{
	struct recent_ids *recent = calloc(1, sizeof(*recent));

	if (recent != NULL) {
		recent->disk = disk;
		recent->seed = random64();
	}
	return recent;
}

void
recent_ids_close(struct recent_ids *recent)
{
	free(recent);
}

static void
forget_all_ids(struct recent_ids *recent)
{
	recent->to = recent->from;
	recent->count = 0;
}

int
recent_ids_follow_log(struct recent_ids *recent, uint64_t from)
{
	struct id_walk walk = { .met_hole = false };
	struct queue_message message;
	uint64_t tail = wal_tail(&recent->disk->log), hash, *chain;
	size_t size;
	int got;

	if (recent->from != from ||
	    recent->losses != wal_loss_count(&recent->disk->log)) {
		recent->from = from;
		recent->losses = wal_loss_count(&recent->disk->log);
		forget_all_ids(recent);
	}
	for (walk.at.pos = recent->to; (got = id_walk_next(recent->disk, &walk,
	    tail, &message, &size)) == 1; walk.at.pos += size) {
		hash = hash64(message.id, message.id_len, recent->seed);
		chain = &recent->chains[hash % RECENT_MAX];
		recent->ring[++recent->last_number % RECENT_MAX] =
		    (struct link){ walk.at, *chain, (uint32_t)(hash >> 32),
		    (uint32_t)size };
		*chain = recent->last_number;
		recent->count++;
	}
	recent->to = tail;
	if (got == -1)
		forget_all_ids(recent);
	return got;
}

uint64_t
recent_ids_count(const struct recent_ids *recent)
{
	return recent->count;
}

struct id_place
recent_ids_locate_nth(const struct recent_ids *recent, uint64_t nth)
{
	return recent->ring[(recent->last_number + 1 - nth) % RECENT_MAX].at;
}

int
recent_ids_find(struct recent_ids *recent, const void *id, size_t len,
    uint64_t within, struct queue_message *message, uint64_t *batch_end)
{
	uint64_t hash = hash64(id, len, recent->seed), pos;
	const struct link *link;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	if (within > recent->count)
		within = recent->count;
	for (uint64_t number = recent->chains[hash % RECENT_MAX];
	    recent->last_number - number < within; number = link->older) {
		link = &recent->ring[number % RECENT_MAX];
		if (link->hash_high != hash >> 32)
			continue;
		pos = link->at.pos;
		got = msg_read_item(&recent->disk->log_rd, &pos,
		    pos + link->size, &batch, &head, message);
		if (got == -1)
			return -1;
		if (got == ITEM_MESSAGE && message->id != NULL &&
		    message->id_len == len &&
		    memcmp(message->id, id, len) == 0) {
			*batch_end = link->at.batch_end;
			return 1;
		}
	}
	return 0;
}
