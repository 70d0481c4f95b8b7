/*
 * final_read_coverage: decide whether each node has answered enough of the
 * final reads.
 */

#include "final_read_coverage.h"

void
coverage_add_key(struct coverage *coverage, size_t key)
{
	if (key >= coverage->keys_cnt)
		coverage->keys_cnt = key + 1;
}

void
coverage_mark_served(struct coverage *coverage, size_t key, size_t node,
    bool is_write)
{
	coverage->keys[key].served |= NODE_BIT(node);
	if (is_write)
		coverage->writers |= NODE_BIT(node);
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
coverage_mark_read(struct coverage *coverage, size_t key, size_t node)
{
	coverage->keys[key].read |= NODE_BIT(node);
	coverage->keys[key].ever_read |= NODE_BIT(node);
}

void
coverage_mark_refused(struct coverage *coverage, size_t key, size_t node)
{
	coverage->keys[key].refused |= NODE_BIT(node);
}

size_t
coverage_next_unread_key(const struct coverage *coverage, size_t node)
{
	const struct key_coverage *keys = coverage->keys;
	size_t key = 0;

	while (key < coverage->keys_cnt &&
	    ((keys[key].read | keys[key].refused) & NODE_BIT(node)))
		key++;
	return key;
}

/*
 * A store seems sharded if a node reads some keys, and refuses others that it
 * has never served.
 */
static bool
store_seems_sharded(const struct coverage *coverage)
{
	uint64_t readers = 0, non_owners = 0;

	for (size_t i = 0; i < coverage->keys_cnt; i++) {
		const struct key_coverage *key = &coverage->keys[i];

		readers |= key->read;
		non_owners |= key->refused & ~key->served;
	}
	return (readers & non_owners) != 0;
}

static bool
has_read_any_key(const struct coverage *coverage, size_t node)
{
	for (size_t key = 0; key < coverage->keys_cnt; key++)
		if (coverage->keys[key].read & NODE_BIT(node))
			return true;
	return false;
}

uint64_t
coverage_find_refusing_nodes(const struct coverage *coverage)
{
	uint64_t refusing_nodes = 0;

	for (size_t i = 0; i < coverage->keys_cnt; i++) {
		const struct key_coverage *key = &coverage->keys[i];

		refusing_nodes |= key->served & key->refused & ~key->ever_read;
	}
	return refusing_nodes;
}

/* Has the node read the key, or refused a key that another node has read? */
static bool
has_node_answered_for_key(const struct key_coverage *key, uint64_t node)
{
	if (key->read & node)
		return true;
	/* The node's older read would be judged as its final one. */
	if (key->ever_read & node)
		return false;
	return (key->refused & node) && key->read != 0;
}

enum coverage_state
coverage_judge_node(const struct coverage *coverage, size_t node,
    bool has_leader)
{
	uint64_t bit = NODE_BIT(node);
	bool has_refused = false;

	for (size_t key = 0; key < coverage->keys_cnt; key++) {
		if (!has_node_answered_for_key(&coverage->keys[key], bit))
			return COVERAGE_UNREAD;
		has_refused |= !(coverage->keys[key].read & bit);
	}
	if (!has_refused || has_leader)
		return COVERAGE_DONE;
	if (!store_seems_sharded(coverage))
		return COVERAGE_UNREAD;
	if (coverage_find_refusing_nodes(coverage) & bit) {
		/* Only a node that took writes can be a deposed primary. */
		if (coverage->writers & bit)
			return COVERAGE_IDLE;
		return COVERAGE_UNREAD;
	}
	return has_read_any_key(coverage, node) ? COVERAGE_DONE : COVERAGE_IDLE;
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
