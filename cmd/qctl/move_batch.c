/*
 * move_batch: every message travels with an id, so a repeated move stores
 * nothing twice.  A duplicate counts as stored only if it equals its original.
 */

#include "move_batch.h"

#include <errno.h>

#include "lib/base/crc.h"
#include "lib/base/num.h"

uint64_t
cargo_hash_key(const struct queue_message *m)
{
	return m->key == NULL ? 0 : hash64(m->key, m->key_len, 0) | 1;
}

/* A server keeps the time in milliseconds. */
static uint64_t
digest_message(const struct queue_message *m)
{
	return hash64(m->payload, m->payload_len,
	    cargo_hash_key(m) + (uint64_t)(m->ts_ns / NUM_NS_PER_MS));
}

bool
cargo_is_full(const struct cargo *cargo)
{
	return cargo->cnt == CARGO_MAX || cargo->batch.len >= CARGO_BYTES;
}

int
cargo_add(struct cargo *cargo, const struct queue_message *m)
{
	if (queue_batch_add(&cargo->batch, m) == -1)
		return -1;
	cargo->items[cargo->cnt++] = (struct cargo_item){ .seq = m->seq,
	    .key_hash = cargo_hash_key(m), .digest = digest_message(m) };
	return 0;
}

/* The next cnt items have these numbers in the new queue. */
static int
judge_items(struct cargo *cargo, const struct queue_pushed *pushed,
    const uint64_t *seqs, size_t cnt)
{
	struct queue_message original;
	enum queue_state state;
	size_t recent = 0;

	/* If the count agrees, the high numbers are the new messages. */
	for (size_t i = 0; i < cnt; i++)
		recent += seqs[i] >= pushed->seq;
	for (size_t i = 0; i < cnt; i++, cargo->sent++) {
		struct cargo_item *item = &cargo->items[cargo->sent];
		int found;

		item->stored = recent == pushed->stored &&
		    seqs[i] >= pushed->seq;
		if (item->stored)
			continue;
		found = queue_find(cargo->to, cargo->group, seqs[i], &original,
		    &state);
		if (found == -1)
			return -1;
		item->stored = found == 1 &&
		    digest_message(&original) == item->digest;
	}
	return 0;
}

static int
send_first(struct cargo *cargo, uint32_t cnt)
{
	struct queue_pushed pushed = { 0 };
	struct queue_batch head;
	uint64_t seqs[CARGO_MAX];
	int rc, errnum;

	queue_batch_init(&head);
	rc = queue_batch_head(&cargo->batch, cnt, &head);
	if (rc == 0)
		rc = queue_push(cargo->to, &head, QUEUE_PUSH_MOVED, &pushed,
		    seqs);
	errnum = errno;
	queue_batch_release(&head);
	if (rc != 0)
		cnt = (uint32_t)pushed.done;
	if (cnt > 0) {
		if (queue_push_commit(cargo->to, &pushed) == -1 ||
		    judge_items(cargo, &pushed, seqs, cnt) == -1)
			return -1;
		queue_batch_drop(&cargo->batch, cnt);
	}
	errno = errnum;
	return rc;
}

/* The room in a directory is found by halving. */
int
cargo_send(struct cargo *cargo)
{
	uint32_t cnt = cargo->batch.count;
	size_t before = cargo->sent;

	while (send_first(cargo, cnt) == -1) {
		if (errno != EAGAIN && errno != EMSGSIZE)
			return -1;
		if (cargo->sent > before)
			break;
		if (cnt == 1)
			return -1;
		cnt = queue_room(cargo->to) == 0 ? 1 : cnt / 2;
	}
	return 0;
}
