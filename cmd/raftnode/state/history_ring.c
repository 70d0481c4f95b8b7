/*
 * history_ring: ring buffers of the latest key changes and records, and the
 * commands RWATCH, PROPOSE and TAIL that use them.
 */

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

#define REPLY_CNT	1000		/* items in one reply */
#define REPLY_BYTES	(UINT64_C(1) << 20)
#define ITEM_COST	32

struct item *
ring_at(const struct ring *ring, size_t i)
{
	assert(ring->cap > 0);
	return &ring->items[(ring->head + i) % ring->cap];
}

static uint64_t
count_item_bytes(const struct item *item)
{
	return ITEM_COST + (item->key == NULL ? 0 : item->key->len) +
	    (item->value == NULL ? 0 : item->value->len);
}

static void
drop_first(struct ring *ring)
{
	struct item *item = ring_at(ring, 0);

	ring->bytes -= count_item_bytes(item);
	ring->first++;
	blob_unref(item->key);
	blob_unref(item->value);
	ring->head = (ring->head + 1) % ring->cap;
	ring->cnt--;
}

void
ring_trim(struct ring *ring, size_t cnt, uint64_t bytes)
{
	while (ring->cnt > 0 && (ring->cnt > cnt || ring->bytes > bytes))
		drop_first(ring);
}

static bool
grow_if_full(struct fsm *fsm, struct ring *ring)
{
	size_t cap = ring->cap == 0 ? 64 : ring->cap * 2, i;
	struct item *items;

	if (ring->cnt < ring->cap)
		return true;
	if ((items = calloc(cap, sizeof(*items))) == NULL) {
		fsm->failed = true;
		return false;
	}
	for (i = 0; i < ring->cnt; i++)
		items[i] = *ring_at(ring, i);
	free(ring->items);
	ring->items = items;
	ring->cap = cap;
	ring->head = 0;
	return true;
}

void
ring_add(struct fsm *fsm, struct ring *ring, char kind, struct blob *key,
    struct blob *value)
{
	struct item *item;

	if (!grow_if_full(fsm, ring)) {
		blob_unref(key);
		blob_unref(value);
		return;
	}
	item = ring_at(ring, ring->cnt++);
	*item = (struct item){ key, value, kind };
	ring->bytes += count_item_bytes(item);
}

void
ring_free(struct ring *ring)
{
	while (ring->cnt > 0)
		drop_first(ring);
	free(ring->items);
	memset(ring, 0, sizeof(*ring));
}

/*
 * "PROPOSE record ..." appends the records, and replies with the last number.
 */
void
ring_append_records(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct blob *blob;
	size_t i;

	for (i = 1; i < argc; i++) {
		if (argv[i].len > FSM_VALUE_MAX) {
			reply_error(fsm, out,
			    "TOOBIG a record has at most 1048576 bytes");
			return;
		}
	}
	for (i = 1; i < argc; i++) {
		if ((blob = blob_new(fsm, argv[i].data, argv[i].len)) == NULL)
			return;
		ring_add(fsm, &fsm->records, ITEM_RECORD, NULL, blob);
		fsm->next_record++;
	}
	ring_trim(&fsm->records, SIZE_MAX, fsm->limits.tail_bytes);
	(void)fsm_check_alloc(fsm,
	    resp_int(out, (int64_t)fsm->next_record - 1));
}

/*
 * RECOVERED makes all counters jump ahead, so that a recovered cluster does not
 * reuse revisions, tokens or record numbers that the lost nodes issued.
 */
void
ring_bump_ids_after_recovery(struct fsm *fsm, const struct resp_arg *argv,
    size_t argc, struct buf *out)
{
	(void)argv;
	(void)argc;
	ring_trim(&fsm->history, 0, 0);
	fsm->rev += FSM_RECOVERED_JUMP;
	fsm->history.first = fsm->rev + 1;
	fsm->token += FSM_RECOVERED_JUMP;
	fsm->records.first += FSM_RECOVERED_JUMP;
	fsm->next_record += FSM_RECOVERED_JUMP;
	(void)fsm_check_alloc(fsm, resp_int(out, (int64_t)fsm->rev));
}

struct ring_query {
	const struct ring *ring;
	uint64_t next;		/* the number the next item will have */
	const struct resp_arg *prefix;	/* NULL matches all items. */
	int64_t count;
	bool timed_out;
};

static bool
matches_prefix(const struct ring_query *query, const struct item *item)
{
	return query->prefix == NULL ||
	    (item->key->len >= query->prefix->len &&
	    memcmp(item->key->data, query->prefix->data,
	    query->prefix->len) == 0);
}

static void
append_item_to_reply(struct fsm *fsm, uint64_t num, const struct item *item,
    struct buf *out)
{
	const char *kind = item->kind == ITEM_PUT ? "put" :
	    item->kind == ITEM_DELETE ? "del" : "expire";

	if (item->kind == ITEM_RECORD) {
		if (fsm_check_alloc(fsm, resp_array(out, 2)) &&
		    fsm_check_alloc(fsm, resp_int(out, (int64_t)num)))
			(void)fsm_check_alloc(fsm,
			    resp_bulk(out, item->value->data,
			    item->value->len));
		return;
	}
	if (!fsm_check_alloc(fsm, resp_array(out, 4)) ||
	    !fsm_check_alloc(fsm, resp_int(out, (int64_t)num)) ||
	    !fsm_check_alloc(fsm, resp_bulk(out, kind, strlen(kind))) ||
	    !fsm_check_alloc(fsm,
	    resp_bulk(out, item->key->data, item->key->len)))
		return;
	if (item->value == NULL)
		(void)fsm_check_alloc(fsm, resp_nil(out));
	else
		(void)fsm_check_alloc(fsm, resp_bulk(out, item->value->data,
		    item->value->len));
}

/*
 * Reply [next cursor, item ...] with the items from *cursor on, and return 1.
 * Return 0 if the query must wait for an item.
 */
static int
answer_query(struct fsm *fsm, const struct ring_query *query, uint64_t *cursor,
    struct buf *out)
{
	const struct ring *ring = query->ring;
	struct buf found = { 0 };
	int64_t n = 0;

	if (*cursor < ring->first) {
		(void)fsm_check_alloc(fsm,
		    buf_printf(out, "-COMPACTED %llu is the oldest\r\n",
		    (unsigned long long)ring->first));
		return 1;
	}
	for (; *cursor < query->next && n < query->count &&
	    found.len < REPLY_BYTES;
	    (*cursor)++) {
		const struct item *item = ring_at(ring,
		    (size_t)(*cursor - ring->first));

		if (!matches_prefix(query, item))
			continue;
		append_item_to_reply(fsm, *cursor, item, &found);
		n++;
	}
	if (n == 0 && !query->timed_out)
		return 0;
	if (fsm_check_alloc(fsm, resp_array(out, (size_t)n + 1)) &&
	    fsm_check_alloc(fsm, resp_int(out, (int64_t)*cursor)))
		(void)fsm_check_alloc(fsm, buf_put(out, found.data, found.len));
	buf_release(&found);
	return 1;
}

static int
parse_and_answer_query(struct fsm *fsm, struct ring_query *query,
    const struct resp_arg *from, const struct resp_arg *ms,
    const struct resp_arg *count, uint64_t default_start, uint64_t *cursor,
    struct buf *out)
{
	int64_t n, wait;

	query->count = REPLY_CNT;
	if (!arg_parse_int(from, 0, INT64_MAX - 1, &n) ||
	    !arg_parse_int(ms, 0, FSM_TTL_MAX, &wait) ||
	    (count != NULL &&
	    !arg_parse_int(count, 1, REPLY_CNT, &query->count))) {
		reply_error(fsm, out,
		    "ERR value is not an integer or out of range");
		return 1;
	}
	if (*cursor == 0)
		*cursor = n == 0 ? default_start : (uint64_t)n;
	return answer_query(fsm, query, cursor, out);
}

/*
 * "RWATCH prefix from ms [count]" waits for changes from that revision on.  If
 * from is 0, it starts with the next change.
 */
int
ring_watch_key_changes(struct fsm *fsm, const struct resp_arg *argv,
    size_t argc, uint64_t *cursor, bool timed_out, struct buf *out)
{
	struct ring_query query = { &fsm->history, fsm->rev + 1, &argv[1], 0,
	    timed_out };

	return parse_and_answer_query(fsm, &query, &argv[2], &argv[3],
	    argc > 4 ? &argv[4] : NULL, fsm->rev + 1, cursor, out);
}

/*
 * "TAIL from ms [count]" waits for records from that number on.  If from is 0,
 * it starts with the oldest record that is kept.
 */
int
ring_tail_records(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    uint64_t *cursor, bool timed_out, struct buf *out)
{
	struct ring_query query = { &fsm->records, fsm->next_record, NULL, 0,
	    timed_out };

	return parse_and_answer_query(fsm, &query, &argv[1], &argv[2],
	    argc > 3 ? &argv[3] : NULL, fsm->records.first, cursor, out);
}
