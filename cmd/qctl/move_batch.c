/*
 * move_batch: push moved messages, and find out which of them were stored.
 *
 * Every message is sent with an id, so a repeated move stores nothing twice.  A
 * duplicate counts as stored only if it equals its original.
 */

#include "move_batch.h"

#include <errno.h>

#include "lib/base/crc.h"
#include "lib/base/num.h"

uint64_t
move_hash_key(const struct queue_message *message)
{
	return message->key == NULL ? 0 :
	    hash64(message->key, message->key_len, 0) | 1;
}

/* Only whole milliseconds count, because a server keeps no finer time. */
static uint64_t
digest_message(const struct queue_message *message)
{
	return hash64(message->payload, message->payload_len,
	    move_hash_key(message) +
	    (uint64_t)(message->ts_ns / NUM_NS_PER_MS));
}

bool
move_batch_is_full(const struct move_batch *batch)
{
	return batch->cnt == MOVE_BATCH_MAX ||
	    batch->unsent.len >= MOVE_BATCH_BYTES;
}

int
move_batch_add(struct move_batch *batch, const struct queue_message *message)
{
	if (queue_batch_add(&batch->unsent, message) == -1)
		return -1;
	batch->items[batch->cnt++] = (struct move_item){ .seq = message->seq,
	    .key_hash = move_hash_key(message),
	    .digest = digest_message(message) };
	return 0;
}

/*
 * Set `stored` in the next cnt items.  seqs has their numbers in the new queue.
 */
static int
mark_stored_items(struct move_batch *batch, const struct queue_pushed *pushed,
    const uint64_t *seqs, size_t cnt)
{
	struct queue_message original;
	enum queue_state state;
	size_t recent = 0;

	/*
	 * The numbers from pushed->seq on belong to new messages if there are
	 * as many of them as were stored.  Other items are compared with their
	 * originals.
	 */
	for (size_t i = 0; i < cnt; i++)
		recent += seqs[i] >= pushed->seq;
	for (size_t i = 0; i < cnt; i++, batch->sent++) {
		struct move_item *item = &batch->items[batch->sent];
		int found;

		item->stored = recent == pushed->stored &&
		    seqs[i] >= pushed->seq;
		if (item->stored)
			continue;
		found = queue_find(batch->to, batch->group, seqs[i], &original,
		    &state);
		if (found == -1)
			return -1;
		item->stored = found == 1 &&
		    digest_message(&original) == item->digest;
	}
	return 0;
}

static int
send_first_messages(struct move_batch *batch, uint32_t cnt)
{
	struct queue_pushed pushed = { 0 };
	struct queue_batch head;
	uint64_t seqs[MOVE_BATCH_MAX];
	int rc, errnum;

	queue_batch_init(&head);
	rc = queue_batch_copy_first(&batch->unsent, cnt, &head);
	if (rc == 0)
		rc = queue_push(batch->to, &head, QUEUE_PUSH_MOVED, &pushed,
		    seqs);
	errnum = errno;
	queue_batch_release(&head);
	if (rc != 0)
		cnt = (uint32_t)pushed.done;
	if (cnt > 0) {
		if (queue_push_commit(batch->to, &pushed) == -1 ||
		    mark_stored_items(batch, &pushed, seqs, cnt) == -1)
			return -1;
		queue_batch_drop(&batch->unsent, cnt);
	}
	errno = errnum;
	return rc;
}

/* Halve the number of messages until they fit into the new queue. */
int
move_batch_send(struct move_batch *batch)
{
	uint32_t cnt = batch->unsent.count;
	size_t before = batch->sent;

	while (send_first_messages(batch, cnt) == -1) {
		if (errno != EAGAIN && errno != EMSGSIZE)
			return -1;
		if (batch->sent > before)
			break;
		if (cnt == 1)
			return -1;
		cnt = queue_room(batch->to) == 0 ? 1 : cnt / 2;
	}
	return 0;
}
