/* max_per_key: count the messages of each key, in the queue and in a batch. */

#include "max_per_key.h"

#include <errno.h>

#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/index/waiting_messages.h"
#include "lib/queue/dir/journal/scan_log.h"

/* The counts of keys are exact only if every group's cursor is at the end. */
static int
index_all_messages(struct txn *tx)
{
	struct scanned scanned;
	int got;

	for (size_t i = 0; i < tx->groups_cnt; i++) {
		while ((got = scan_next(tx, &tx->groups[i], &scanned)) == 1) {
			if (view_add(tx, &tx->groups[i], &scanned.e) == -1)
				return -1;
			scan_move_cursor_past(&tx->groups[i], &scanned);
		}
		if (got == -1)
			return -1;
	}
	return 0;
}

/*
 * Count the messages with this message's key, in the group that has the most.
 */
static int
count_key_in_queue(struct txn *tx, const struct queue_message *message,
    uint64_t *cnt)
{
	uint64_t hash = msg_key_hash(message->key, message->key_len);

	*cnt = 0;
	for (size_t i = 0; i < tx->groups_cnt; i++) {
		struct key_row row;
		uint64_t in_group;

		if (view_get_key_row(tx, &tx->groups[i], hash, &row) == -1)
			return -1;
		in_group = row.claimed + row.parked;
		if (row.leader != 0)
			in_group++;
		if (*cnt < in_group)
			*cnt = in_group;
	}
	return 0;
}

int
key_limit_init(struct key_limit *limit, struct txn *tx, uint32_t cnt)
{
	*limit = (struct key_limit){
	    .max_per_key = attr_cached(tx->disk, ATTR_MAX_PER_KEY) };
	if (limit->max_per_key == 0)
		return 0;
	if (index_all_messages(tx) == -1)
		return -1;
	return seen_init(&limit->keys, cnt);
}

void
key_limit_release(struct key_limit *limit)
{
	free(limit->keys.entries);
}

int
key_limit_count_message(struct key_limit *limit, struct txn *tx,
    const struct queue_message *message)
{
	struct seen_entry *entry;

	if (limit->max_per_key == 0)
		return 0;
	entry = seen_find(&limit->keys, message->key, message->key_len);
	if (entry->bytes == NULL) {
		if (count_key_in_queue(tx, message, &entry->key.in_queue) == -1)
			return -1;
		entry->bytes = message->key;
	}
	entry->key.in_batch++;
	if (entry->key.in_batch > limit->max_per_key) {
		errno = EMSGSIZE;
		return -1;
	}
	if (entry->key.in_queue + entry->key.in_batch > limit->max_per_key)
		limit->is_exceeded = true;
	return 0;
}
