/*
 * set: add items to one or more sets, to find lost writes.
 *
 * The items 1, 2, 3 and so on belong to the keys in turn.  So an item names its
 * key, and its index among the items of that key.  The note of a read is the
 * room that was reserved for it in the history.
 *
 * Memory:  three bits for each item.
 */

#include <stdio.h>
#include <string.h>

#include "inside.h"
#include "item_bitset.h"
#include "cmd/lincheck/common/out_of_memory.h"

/*
 * The reads of the load may fill this much of the history.  The manual promises
 * 16 MiB, and a read may be longer than its estimate.
 */
#define READS_LEN_MAX	(15.0 * 1024 * 1024)
/* After this many adds, the reads may have used half of READS_LEN_MAX. */
#define HALF_WAY_ITEMS	20000
/* The estimated length of a read's line in the history, without its items. */
#define LINE_LEN	100
#define READ_ODDS	4	/* A writer reads once in this many turns. */

struct set {
	uint64_t items_cnt, acknowledged_cnt;
	struct buf acknowledged;
	struct buf first_read;		/* The first result of this round. */
	bool has_first_read;
};

struct replica {
	size_t next_key;		/* The key of the node's next add. */
	/* The node has answered a final read. */
	bool was_read;
	/* The number of items that the node returned in this round. */
	uint64_t items_read;
	uint64_t most_items;	/* The highest items_read of any round. */
};

struct sets {
	struct set keys[COVERAGE_KEYS_MAX];
	struct replica nodes[NODE_SET_MAX];
	size_t freshest_key;	/* The key of the last acknowledged add. */
	/* The bytes that reads have used or reserved in the history. */
	uint64_t reads_len;
	struct buf last_read;
	/* Two reads of a key have differed in this round. */
	bool reads_differ;
	/* A read has returned an item that belongs to another key. */
	bool are_mixed;
};

static void
release_sets(struct workload *workload)
{
	struct sets *sets = workload->state;

	for (size_t key = 0; key < workload->plan.keys_cnt; key++) {
		buf_release(&sets->keys[key].acknowledged);
		buf_release(&sets->keys[key].first_read);
	}
	buf_release(&sets->last_read);
}

static size_t
key_of_item(const struct workload *workload, uint64_t item)
{
	return (item - 1) % workload->plan.keys_cnt;
}

static uint64_t
index_of_item(const struct workload *workload, uint64_t item)
{
	return (item - 1) / workload->plan.keys_cnt;
}

/* --- the load ------------------------------------------------------------ */

/*
 * Reserve room in the history for a read.  Returns the bytes, or 0 if the read
 * has to wait.  The allowance grows with every item, but never reaches the
 * maximum.
 */
static uint64_t
reserve_history_for_read(struct workload *workload, size_t key)
{
	struct sets *sets = workload->state;
	const struct set *set = &sets->keys[key];
	double items_cnt = (double)workload->writes_done;
	double share = items_cnt / (items_cnt + HALF_WAY_ITEMS);
	int item_len = snprintf(NULL, 0, "%ju ",
	    (uintmax_t)(set->items_cnt * workload->plan.keys_cnt));
	uint64_t len = LINE_LEN + set->acknowledged_cnt * (uint64_t)item_len;

	if ((double)(sets->reads_len + len) > share * READS_LEN_MAX)
		return 0;
	sets->reads_len += len;
	return len;
}

static void
charge_actual_read_size(struct sets *sets, const struct request *request,
    const char *result)
{
	if (request->note == 0)
		return;
	sets->reads_len -= request->note;
	sets->reads_len += LINE_LEN + strlen(result);
}

/*
 * Read the key that was written last, because only there can a lagging replica
 * differ.  Return false if the history has no room for a read now.
 */
static bool
choose_read(struct workload *workload, struct request *request)
{
	const struct sets *sets = workload->state;
	uint64_t reserved_len =
	    reserve_history_for_read(workload, sets->freshest_key);

	if (reserved_len == 0)
		return false;
	build_read(workload, "read", sets->freshest_key, request);
	request->note = reserved_len;
	return true;
}

/* Each node gets the keys in turn, so it soon gets a key of its own shard. */
static void
choose_add(struct workload *workload, size_t node, struct request *request)
{
	struct sets *sets = workload->state;
	const struct writable_keys *writable = &workload->writable;
	size_t keys_cnt = workload->plan.keys_cnt;
	size_t key = sets->nodes[node].next_key;
	uint64_t index;

	if (writable->is_urgent)
		key = writable_next_awaited(writable, key);
	index = sets->keys[key].items_cnt++;
	build_write(workload, "add", key, index * keys_cnt + key + 1, request);
	sets->nodes[node].next_key = (key + 1) % keys_cnt;
}

/*
 * A reader waits for room instead of adding, because an add may hang at a node
 * that still serves stale reads.
 */
static bool
choose_operation(struct workload *workload, struct client_state *client,
    struct request *request)
{
	bool may_read = workload->plan.has_readers && !workload->only_writes;

	if (may_read && client->prefers_reads)
		return choose_read(workload, request);
	if (may_read && draw_random_below(client, READ_ODDS) == 0 &&
	    choose_read(workload, request))
		return true;
	choose_add(workload, client->node, request);
	return true;
}

static void
record_successful_op(struct workload *workload, struct client_state *client,
    const struct request *request, const char *result)
{
	struct sets *sets = workload->state;
	struct set *set = &sets->keys[request->key_index];

	(void)client;
	if (!request->is_write) {
		charge_actual_read_size(sets, request, result);
		return;
	}
	(void)bits_set(&set->acknowledged,
	    index_of_item(workload, request->item));
	set->acknowledged_cnt++;
	sets->freshest_key = request->key_index;
}

static void
refund_failed_read_size(struct workload *workload,
    const struct client_state *client, const struct request *request)
{
	(void)client;
	charge_actual_read_size(workload->state, request, "");
}

/* --- final reads --------------------------------------------------------- */

static void
begin_final_read_round(struct workload *workload)
{
	struct sets *sets = workload->state;

	sets->reads_differ = false;
	for (size_t key = 0; key < workload->plan.keys_cnt; key++)
		sets->keys[key].has_first_read = false;
	for (size_t node = 0; node < NODE_SET_MAX; node++)
		sets->nodes[node].items_read = 0;
}

static bool
is_known_item(const struct workload *workload, uint64_t item)
{
	const struct sets *sets = workload->state;

	return item != 0 && index_of_item(workload, item) <
	    sets->keys[key_of_item(workload, item)].items_cnt;
}

/*
 * Parse a result into last_read, and return the number of its items.  Unknown
 * words are left to the judge.
 */
static uint64_t
parse_read(struct workload *workload, size_t key, const char *result)
{
	struct sets *sets = workload->state;
	uint64_t items_cnt = 0;

	sets->last_read.len = 0;
	while (*result != '\0') {
		uint64_t item = parse_next_item_number(&result);

		if (!is_known_item(workload, item))
			continue;
		if (key_of_item(workload, item) != key)
			sets->are_mixed = true;
		else if (bits_set(&sets->last_read,
		    index_of_item(workload, item)))
			items_cnt++;
	}
	return items_cnt;
}

static void
compare_with_first_read(struct sets *sets, struct set *set)
{
	struct buf *read = &sets->last_read, *first = &set->first_read;

	if (!set->has_first_read) {
		set->has_first_read = true;
		first->len = 0;
		need(buf_put(first, read->data, read->len));
	}
	if (!bits_are_subset(read, first) || !bits_are_subset(first, read))
		sets->reads_differ = true;
}

static bool
observe_final_read(struct workload *workload, struct client_state *client,
    const struct request *request, const char *result)
{
	struct sets *sets = workload->state;
	struct replica *replica = &sets->nodes[client->node];

	replica->items_read += parse_read(workload, request->key_index, result);
	compare_with_first_read(sets, &sets->keys[request->key_index]);
	/* A replica gets more time for as long as it is catching up. */
	if (replica->items_read > replica->most_items) {
		replica->most_items = replica->items_read;
		if (replica->was_read)
			workload->progress++;
	}
	replica->was_read = true;
	return true;
}

/* Do the reads of this round agree, and is no item missing? */
static bool
have_converged(const struct workload *workload)
{
	const struct sets *sets = workload->state;

	for (size_t key = 0; key < workload->plan.keys_cnt; key++) {
		const struct set *set = &sets->keys[key];

		if (!bits_are_subset(&set->acknowledged, &set->first_read))
			return false;
	}
	return !sets->reads_differ;
}

static const char *
get_mixed_keys_warning(const struct workload *workload)
{
	const struct sets *sets = workload->state;

	if (!sets->are_mixed)
		return NULL;
	return "a read returned the items of other keys; with --keys, the "
	    "client must not ignore the key";
}

const struct workload_type set_workload = {
	.name = "set",
	.requests = "add key N; read key -",
	.model = "set",
	.level = "eventual",
	.no_write_reason = "no add succeeded",
	.choose = choose_operation,
	.choose_final = build_final_read,
	.choose_probe = build_probe_read,
	.has_separate_keys = true,
	.takes_keys_option = true,
	.has_readers = true,
	.state_size = sizeof(struct sets),
	.release_state = release_sets,
	.observe = record_successful_op,
	.observe_failure = refund_failed_read_size,
	.observe_final = observe_final_read,
	.begin_round = begin_final_read_round,
	.has_settled = have_converged,
	.find_warning = get_mixed_keys_warning,
};
