/* writable_keys: count the attempted and acknowledged writes of each key. */

#include "writable_keys.h"

/*
 * A key counts as stuck after this many failed writes per node.  Fewer failures
 * may be chance.
 */
#define UNACKED_WRITES_PER_NODE	6

void
writable_record_attempt(struct writable_keys *writable, size_t key, size_t node)
{
	writable->keys[key].unacked_writes++;
	writable->keys[key].unacked_nodes |= NODE_BIT(node);
}

void
writable_record_success(struct writable_keys *writable, size_t key)
{
	if (writable->keys[key].is_awaited)
		writable->awaited_cnt--;
	writable->keys[key] = (struct key_writes){ .is_written = true };
}

void
writable_mark_keys_awaited(struct writable_keys *writable)
{
	writable->awaited_cnt = 0;
	for (size_t i = 0; i < COVERAGE_KEYS_MAX; i++) {
		struct key_writes *key = &writable->keys[i];

		key->is_awaited = key->is_written;
		if (key->is_awaited)
			writable->awaited_cnt++;
	}
}

size_t
writable_next_awaited(const struct writable_keys *writable, size_t key)
{
	while (writable->awaited_cnt > 0 && !writable->keys[key].is_awaited)
		key = (key + 1) % COVERAGE_KEYS_MAX;
	return key;
}

bool
writable_is_stuck(const struct writable_keys *writable, size_t key,
    size_t nodes_cnt)
{
	const struct key_writes *state = &writable->keys[key];

	return count_nodes(state->unacked_nodes) == nodes_cnt &&
	    state->unacked_writes >= UNACKED_WRITES_PER_NODE * nodes_cnt;
}
