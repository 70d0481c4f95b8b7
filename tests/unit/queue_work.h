/*
 * queue_work: random pushes into a queue and into its twin.
 *
 * Use:     included by one test program only.
 */
#ifndef TESTS_QUEUE_WORK_H
#define TESTS_QUEUE_WORK_H

#include "queue_compare.h"
#include "queue_shortcuts.h"
#include "queue_twin.h"
#include "tap.h"
#include "lib/base/clock.h"
#include "lib/queue/queue.h"

#define BATCH		5
#define BUSY_MAX	120	/* unfinished messages: push no more */
#define SETTLE_NS	INT64_C(50000000)	/* a due time is not so near */

/* --- pushing ------------------------------------------------------------- */

static uint64_t
count_key(int key)
{
	uint64_t most = 0, n;

	for (int g = 0; g < TWIN_GROUPS; g++) {
		n = 0;
		for (uint64_t i = 0; tw->group[g].there && i < tw->cnt; i++)
			n += tw->m[i].key == key && (tw->m[i].cell[g].claim !=
			    0 || tw->m[i].cell[g].state == WAIT);
		if (most < n)
			most = n;
	}
	return most;
}

static uint64_t
used(void)
{
	uint64_t n = 0;

	for (uint64_t i = 0; i < tw->cnt; i++) {
		n += twin_unfinished(tw, i);
		for (int g = 0; g < TWIN_GROUPS; g++)
			n += tw->group[g].there &&
			    tw->m[i].cell[g].state == DEAD;
	}
	return n;
}

/* What a push must do: the errno, and seqs; the kept ones go to add. */
static int
judge_push(struct twin_message *add, size_t cnt, bool moved, size_t *kept,
    uint64_t *seqs)
{
	uint64_t per_key[TWIN_KEYS], own[TWIN_KEYS] = { 0 }, ids[TWIN_IDS];
	uint64_t new_ids = 0;		/* they push older ones out of the window */
	bool full = tw->max_messages != 0 && used() + cnt > tw->max_messages;

	if (tw->closed)
		return ESHUTDOWN;
	if (tw->max_messages != 0 && cnt > tw->max_messages)
		return EMSGSIZE;
	/* One that is there already needs no room. */
	if (full && cnt > 1)
		return EAGAIN;
	for (int k = 0; k < TWIN_KEYS; k++)
		per_key[k] = count_key(k);
	memset(ids, 0xff, sizeof(ids));
	*kept = 0;
	for (size_t i = 0; i < cnt; i++) {
		int id = add[i].id, key = add[i].key;

		if (id >= 0 && tw->dedup_count > 0) {
			if (tw->id_no[id] != 0 && tw->ids + new_ids + 1 -
			    tw->id_no[id] <= tw->dedup_count &&
			    twin_keeps_id(tw, tw->id_seq[id], moved)) {
				seqs[i] = tw->id_seq[id];
				continue;
			}
			if (ids[id] != UINT64_MAX) {
				seqs[i] = ids[id];
				continue;
			}
			ids[id] = tw->cnt + *kept;
			new_ids++;
		}
		if (tw->max_per_key != 0 && key >= 0 &&
		    own[key]++ >= tw->max_per_key)
			return EMSGSIZE;
		if (tw->max_per_key != 0 && key >= 0 &&
		    per_key[key]++ >= tw->max_per_key)
			return EAGAIN;
		seqs[i] = tw->cnt + *kept;
		add[(*kept)++] = add[i];
	}
	return full && *kept > 0 ? EAGAIN : 0;
}

static void
add_messages(const struct twin_message *add, size_t cnt)
{
	for (size_t i = 0; i < cnt; i++) {
		tw->m[tw->cnt] = add[i];
		if (add[i].id >= 0) {
			tw->id_no[add[i].id] = ++tw->ids;
			tw->id_seq[add[i].id] = tw->cnt;
		}
		tw->cnt++;
	}
	for (int g = 0; cnt > 0 && g < TWIN_GROUPS; g++)
		tw->group[g].scanned = false;
}

/* The payload says the number the message will have, if it is kept. */
static void
make_batch(struct queue_batch *b, const struct twin_message *add, size_t cnt,
    const uint64_t *seqs)
{
	static unsigned char payload[PAYLOAD_MAX];
	char id[16];

	for (size_t i = 0; i < cnt; i++) {
		struct queue_message m = { .payload = payload,
			.payload_len = add[i].len, .due_ns = add[i].due };

		payload_of(seqs[i], payload, add[i].len);
		if (add[i].key >= 0) {
			m.key = keys[add[i].key];
			m.key_len = strlen(keys[add[i].key]);
		}
		(void)snprintf(id, sizeof(id), "id%d", add[i].id);
		if (add[i].id >= 0) {
			m.id = id;
			m.id_len = strlen(id);
		}
		if (queue_batch_add(b, &m) == -1)
			tap_bail("queue_batch_add");
	}
}

static int64_t
some_due(void)
{
	int64_t now = wall_now_ns();

	if (!tw->has_delays)
		return 0;
	switch (rnd(20)) {
	case 0:
	case 1:
		return now - (int64_t)rnd(1000000000);
	case 2:
		return now + INT64_C(3600000000000);
	case 3:
		return chance(30) ? now + 2 * SETTLE_NS : 0;
	default:
		return 0;
	}
}

static size_t
some_messages(struct twin_message *add, bool ids)
{
	size_t cnt = 1 + rnd(BATCH);

	memset(add, 0, BATCH * sizeof(*add));
	for (size_t i = 0; i < cnt; i++) {
		add[i].key = -1;
		if (chance(tw->keyed_percent))
			add[i].key = (int)rnd(TWIN_KEYS);
		add[i].id = ids && chance(50) ? (int)rnd(TWIN_IDS) : -1;
		add[i].len = rnd(chance(10) ? PAYLOAD_MAX : 60);
		add[i].due = some_due();
	}
	return cnt;
}

static void
push_more(struct queue *q, struct queue_batch *b)
{
	struct twin_message add[BATCH];
	struct queue_pushed p;
	uint64_t seqs[BATCH], first = tw->cnt;
	bool abandon = chance(25);
	size_t cnt;

	step("push -A%s", abandon ? ", abandoned" : "");
	for (int i = 0; i < 3; i++) {
		queue_batch_clear(b);
		cnt = some_messages(add, false);
		for (size_t n = 0; n < cnt; n++)
			seqs[n] = tw->cnt + n;
		make_batch(b, add, cnt, seqs);
		add_messages(add, cnt);
		if (i == 2 && abandon)
			break;
		want_rc("push", queue_push(q, b, i < 2 ? QUEUE_PUSH_MORE : 0,
		    &p, NULL), 0);
	}
	if (abandon) {
		queue_push_abandon(q);
		tw->cnt = first;
	} else {
		want_rc("commit", queue_push_commit(q, &p), 0);
	}
}

static void
op_push(void)
{
	struct twin_message add[BATCH];
	struct queue *q = any();
	struct queue_batch b;
	struct queue_pushed p;
	uint64_t seqs[BATCH], got[BATCH];
	size_t cnt, all, kept = 0, unfinished = 0;
	int late = chance(20) ? QUEUE_PUSH_NOSYNC : 0, want;
	int flags = late | (chance(30) ? QUEUE_PUSH_MOVED : 0);

	for (uint64_t i = 0; i < tw->cnt; i++)
		unfinished += twin_unfinished(tw, i);
	if (unfinished > BUSY_MAX || tw->cnt + 4 * BATCH > TWIN_MESSAGES)
		return;
	queue_batch_init(&b);
	if (chance(8) && !tw->closed && tw->max_messages == 0 &&
	    tw->max_per_key == 0) {
		push_more(q, &b);
		queue_batch_release(&b);
		return;
	}
	all = cnt = some_messages(add, chance(40));
	for (size_t i = 0; i < cnt; i++)
		seqs[i] = i;
	/* The twin says which numbers they get, and squeezes add. */
	{
		struct twin_message asked[BATCH];

		memcpy(asked, add, sizeof(asked));
		want = judge_push(add, cnt, (flags & QUEUE_PUSH_MOVED) != 0,
		    &kept, seqs);
		make_batch(&b, asked, cnt, seqs);
	}
	step("push %zu, %zu new, from %" PRIu64 "%s%s: %s", all, kept, tw->cnt,
	    late != 0 ? " -S" : "", flags != late ? " -J" : "",
	    want == 0 ? "done" : strerror(want));
	if (want == 0 && (b.flags & MSG_IDS) != 0 &&
	    q->producer.indexed_cnt == 0)
		want_rc("look", txn_run_keep_deferred(q->engine,
		    count_shortcuts_of_push, NULL), 0);
	want_rc("push", queue_push(q, &b, flags, &p, got), want);
	if (want == 0) {
		want_u("stored", p.stored, kept);
		if (kept > 0)
			want_u("first number", p.seq, tw->cnt);
		for (size_t i = 0; i < all; i++)
			want_u("number", got[i], seqs[i]);
		if (late == 0 || kept == 0)
			want_rc("commit", queue_push_commit(q, &p), 0);
		add_messages(add, kept);
		if (kept < all)
			count_shortcuts_of_duplicate(q);
	}
	queue_batch_release(&b);
}

#endif /* TESTS_QUEUE_WORK_H */
