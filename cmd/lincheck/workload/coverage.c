/* coverage: see coverage.h. */

#include "coverage.h"

void
coverage_use_key(struct coverage *coverage, size_t key)
{
	if (key >= coverage->keys_cnt)
		coverage->keys_cnt = key + 1;
}

void
coverage_note_served(struct coverage *coverage, size_t key, size_t node)
{
	coverage->keys[key].served |= NODE_BIT(node);
}

void
coverage_begin_round(struct coverage *coverage, bool reads_again)
{
	for (size_t key = 0; key < coverage->keys_cnt; key++) {
		coverage->keys[key].refused = 0;
		if (reads_again)
			coverage->keys[key].read = 0;
	}
}

void
coverage_note_read(struct coverage *coverage, size_t key, size_t node)
{
	coverage->keys[key].read |= NODE_BIT(node);
	coverage->keys[key].ever_read |= NODE_BIT(node);
}

void
coverage_note_refusal(struct coverage *coverage, size_t key, size_t node)
{
	coverage->keys[key].refused |= NODE_BIT(node);
}

size_t
coverage_next_key(const struct coverage *coverage, size_t node)
{
	const struct key_coverage *keys = coverage->keys;
	size_t key = 0;

	while (key < coverage->keys_cnt &&
	    ((keys[key].read | keys[key].refused) & NODE_BIT(node)))
		key++;
	return key;
}

/* The node of a shard reads some keys, and refuses some that it never had. */
static bool
has_shards(const struct coverage *coverage)
{
	uint64_t readers = 0, strangers = 0;

	for (size_t i = 0; i < coverage->keys_cnt; i++) {
		const struct key_coverage *key = &coverage->keys[i];

		readers |= key->read;
		strangers |= key->refused & ~key->served;
	}
	return (readers & strangers) != 0;
}

static enum coverage_state
judge_key(const struct key_coverage *key, uint64_t node, bool may_refuse)
{
	if (key->read & node)
		return COVERAGE_DONE;
	if (!(key->refused & node) || key->read == 0)
		return COVERAGE_UNREAD;
	/* The node's older read would be judged as its final one. */
	if (key->ever_read & node)
		return COVERAGE_UNREAD;
	if (may_refuse)
		return COVERAGE_DONE;
	if (key->served & node)
		return COVERAGE_UNREAD;
	return COVERAGE_IDLE;
}

enum coverage_state
coverage_judge_node(const struct coverage *coverage, size_t node,
    bool has_leader)
{
	bool may_refuse = has_leader || has_shards(coverage);
	enum coverage_state worst = COVERAGE_DONE;

	for (size_t key = 0; key < coverage->keys_cnt; key++) {
		enum coverage_state state = judge_key(&coverage->keys[key],
		    NODE_BIT(node), may_refuse);

		if (state < worst)
			worst = state;
	}
	return worst;
}

size_t
coverage_find_refused_key(const struct coverage *coverage, size_t nodes_cnt)
{
	size_t key = 0;

	while (key < coverage->keys_cnt &&
	    count_nodes(coverage->keys[key].refused) < nodes_cnt)
		key++;
	return key;
}
