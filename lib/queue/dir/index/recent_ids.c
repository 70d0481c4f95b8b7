/*
 * recent_ids: a ring of places, chained by the hash of the id, latest first.
 *
 * Ids are numbered as they come, so nothing is ever deleted: a chain ends at the
 * first number that is too old.  A hash only says where to look; the id itself is
 * compared in the log.
 */

#include "recent_ids.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/crc.h"
#include "lib/base/random.h"

struct link {
	struct id_place at;
	uint64_t older;		/* number of the next one in the chain */
	uint32_t check;		/* upper half of the hash */
	uint32_t size;
};

struct recent_ids {
	struct disk *disk;
	uint64_t seed;
	uint64_t from, to;	/* the part of the log that is covered */
	uint64_t losses;	/* wal_losses() when it was read */
	uint64_t last, count;	/* number of the latest id; ids in that part */
	uint64_t chains[RECENT_MAX];
	struct link ring[RECENT_MAX];
};

int
id_walk_next(struct disk *disk, struct id_walk *walk, uint64_t end,
    struct queue_message *m, size_t *size)
{
	struct id_place *at = &walk->at;
	struct wal_batch b;
	struct msg_head h;

	while (at->pos < end) {
		uint64_t expected = at->pos;
		int got = msg_read_item(&disk->log_rd, &at->pos, end, &b, &h,
		    m);

		if (got == -1)
			return -1;
		if (got == ITEM_NONE || at->pos != expected)
			walk->met_hole = true;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_BATCH) {
			at->pos += WAL_BATCH_SIZE;
			at->batch_end = at->pos + b.body_len;
			if ((b.flags & MSG_IDS) == 0)
				at->pos = at->batch_end;
		} else if (got == ITEM_MESSAGE && m->id == NULL) {
			at->pos += h.size;
		} else if (got == ITEM_MESSAGE) {
			/* The header of its batch may be damaged. */
			if (at->batch_end < at->pos + h.size)
				at->batch_end = at->pos + h.size;
			*size = h.size;
			return 1;
		}
	}
	return 0;
}

struct recent_ids *
recent_ids_open(struct disk *disk)
{
	struct recent_ids *r = calloc(1, sizeof(*r));

	if (r != NULL) {
		r->disk = disk;
		r->seed = random64();
	}
	return r;
}

void
recent_ids_close(struct recent_ids *r)
{
	free(r);
}

static void
reset(struct recent_ids *r)
{
	r->to = r->from;
	r->count = 0;
}

int
recent_ids_follow_log(struct recent_ids *r, uint64_t from)
{
	struct id_walk walk = { .met_hole = false };
	struct queue_message m;
	uint64_t tail = wal_tail(&r->disk->log), hash, *chain;
	size_t size;
	int got;

	if (r->from != from || r->losses != wal_losses(&r->disk->log)) {
		r->from = from;
		r->losses = wal_losses(&r->disk->log);
		reset(r);
	}
	for (walk.at.pos = r->to; (got = id_walk_next(r->disk, &walk, tail, &m,
	    &size)) == 1; walk.at.pos += size) {
		hash = hash64(m.id, m.id_len, r->seed);
		chain = &r->chains[hash % RECENT_MAX];
		r->ring[++r->last % RECENT_MAX] = (struct link){ walk.at,
			*chain, (uint32_t)(hash >> 32), (uint32_t)size };
		*chain = r->last;
		r->count++;
	}
	r->to = tail;
	if (got == -1)
		reset(r);
	return got;
}

uint64_t
recent_ids_count(const struct recent_ids *r)
{
	return r->count;
}

struct id_place
recent_ids_locate_nth(const struct recent_ids *r, uint64_t nth)
{
	return r->ring[(r->last + 1 - nth) % RECENT_MAX].at;
}

int
recent_ids_find(struct recent_ids *r, const void *id, size_t len,
    uint64_t within, struct queue_message *m, uint64_t *batch_end)
{
	uint64_t hash = hash64(id, len, r->seed), pos;
	const struct link *link;
	struct wal_batch b;
	struct msg_head h;
	int got;

	if (within > r->count)
		within = r->count;
	for (uint64_t no = r->chains[hash % RECENT_MAX]; r->last - no < within;
	    no = link->older) {
		link = &r->ring[no % RECENT_MAX];
		if (link->check != hash >> 32)
			continue;
		pos = link->at.pos;
		got = msg_read_item(&r->disk->log_rd, &pos, pos + link->size,
		    &b, &h, m);
		if (got == -1)
			return -1;
		if (got == ITEM_MESSAGE && m->id != NULL && m->id_len == len &&
		    memcmp(m->id, id, len) == 0) {
			*batch_end = link->at.batch_end;
			return 1;
		}
	}
	return 0;
}
