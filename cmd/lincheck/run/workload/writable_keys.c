/* writable_keys: see writable_keys.h. */

#include "writable_keys.h"

#define VAIN_WRITES_PER_NODE	6	/* Fewer may be bad luck. */

void
uptake_note_attempt(struct uptake *uptake, size_t key, size_t node)
{
	uptake->keys[key].vain_writes++;
	uptake->keys[key].vain_nodes |= NODE_BIT(node);
}

void
uptake_note_write(struct uptake *uptake, size_t key)
{
	if (uptake->keys[key].is_awaited)
		uptake->awaited_cnt--;
	uptake->keys[key] = (struct key_uptake){ .is_written = true };
}

void
uptake_await_writes(struct uptake *uptake)
{
	uptake->awaited_cnt = 0;
	for (size_t i = 0; i < COVERAGE_KEYS_MAX; i++) {
		struct key_uptake *key = &uptake->keys[i];

		key->is_awaited = key->is_written;
		if (key->is_awaited)
			uptake->awaited_cnt++;
	}
}

size_t
uptake_next_awaited(const struct uptake *uptake, size_t key)
{
	while (uptake->awaited_cnt > 0 && !uptake->keys[key].is_awaited)
		key = (key + 1) % COVERAGE_KEYS_MAX;
	return key;
}

bool
uptake_is_stuck(const struct uptake *uptake, size_t key, size_t nodes_cnt)
{
	const struct key_uptake *state = &uptake->keys[key];

	return count_nodes(state->vain_nodes) == nodes_cnt &&
	    state->vain_writes >= VAIN_WRITES_PER_NODE * nodes_cnt;
}
