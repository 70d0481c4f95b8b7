/*
 * sets: see sets.h.
 *
 * The items 1, 2, 3 and so on belong to the keys in turn.  So an item names its
 * key, and its index among the items of that key.
 */

#include "sets.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bits.h"
#include "cmd/lincheck/common/need.h"

/* The manual promises 16 MiB; reads may be longer than we expected. */
#define READS_LEN_MAX	(15.0 * 1024 * 1024)
#define HALF_WAY_ITEMS	20000	/* Until then, reads get half of that. */
#define LINE_LEN	100	/* of a read in the history, without items */

struct set {
	uint64_t items_cnt, acknowledged_cnt;
	struct buf acknowledged;
	struct buf first_read;		/* in this round */
	bool has_first_read;
};

struct sets {
	uint64_t acknowledged_cnt;
	uint64_t reads_len;		/* in the history, or reserved */
	struct buf last_read;
	bool reads_differ, are_mixed;
	size_t keys_cnt;
	struct set keys[];
};

struct sets *
sets_open(size_t keys_cnt)
{
	struct sets *sets = need_memory(calloc(1, sizeof(*sets) +
	    keys_cnt * sizeof(struct set)));

	sets->keys_cnt = keys_cnt;
	return sets;
}

void
sets_close(struct sets *sets)
{
	for (size_t key = 0; key < sets->keys_cnt; key++) {
		buf_release(&sets->keys[key].acknowledged);
		buf_release(&sets->keys[key].first_read);
	}
	buf_release(&sets->last_read);
	free(sets);
}

static size_t
key_of_item(const struct sets *sets, uint64_t item)
{
	return (item - 1) % sets->keys_cnt;
}

static uint64_t
index_of_item(const struct sets *sets, uint64_t item)
{
	return (item - 1) / sets->keys_cnt;
}

uint64_t
sets_new_item(struct sets *sets, size_t key)
{
	uint64_t index = sets->keys[key].items_cnt++;

	return index * sets->keys_cnt + key + 1;
}

void
sets_acknowledge(struct sets *sets, uint64_t item)
{
	struct set *set = &sets->keys[key_of_item(sets, item)];

	(void)bits_set(&set->acknowledged, index_of_item(sets, item));
	set->acknowledged_cnt++;
	sets->acknowledged_cnt++;
}

/* --- reads during the load ----------------------------------------------- */

/* The allowance grows with every item, but never reaches the maximum. */
uint64_t
sets_reserve_read(struct sets *sets, size_t key)
{
	const struct set *set = &sets->keys[key];
	double items_cnt = (double)sets->acknowledged_cnt;
	double share = items_cnt / (items_cnt + HALF_WAY_ITEMS);
	int item_len = snprintf(NULL, 0, "%ju ",
	    (uintmax_t)(set->items_cnt * sets->keys_cnt));
	uint64_t len = LINE_LEN + set->acknowledged_cnt * (uint64_t)item_len;

	if ((double)(sets->reads_len + len) > share * READS_LEN_MAX)
		return 0;
	sets->reads_len += len;
	return len;
}

void
sets_correct_reservation(struct sets *sets, uint64_t reserved_len,
    const char *result)
{
	sets->reads_len -= reserved_len;
	sets->reads_len += LINE_LEN + strlen(result);
}

/* --- final reads --------------------------------------------------------- */

void
sets_begin_round(struct sets *sets)
{
	sets->reads_differ = false;
	for (size_t key = 0; key < sets->keys_cnt; key++)
		sets->keys[key].has_first_read = false;
}

static bool
is_known_item(const struct sets *sets, uint64_t item)
{
	return item != 0 && index_of_item(sets, item) <
	    sets->keys[key_of_item(sets, item)].items_cnt;
}

/* Returns the number of items.  Other words are left to the judge. */
static uint64_t
parse_read(struct sets *sets, size_t key, const char *result)
{
	uint64_t items_cnt = 0;

	sets->last_read.len = 0;
	while (*result != '\0') {
		uint64_t item = bits_parse_item(&result);

		if (!is_known_item(sets, item))
			continue;
		if (key_of_item(sets, item) != key)
			sets->are_mixed = true;
		else if (bits_set(&sets->last_read, index_of_item(sets, item)))
			items_cnt++;
	}
	return items_cnt;
}

uint64_t
sets_observe_final(struct sets *sets, size_t key, const char *result)
{
	struct set *set = &sets->keys[key];
	struct buf *read = &sets->last_read, *first = &set->first_read;
	uint64_t items_cnt = parse_read(sets, key, result);

	if (!set->has_first_read) {
		set->has_first_read = true;
		first->len = 0;
		need(buf_put(first, read->data, read->len));
	}
	if (!bits_are_subset(read, first) || !bits_are_subset(first, read))
		sets->reads_differ = true;
	return items_cnt;
}

bool
sets_have_settled(const struct sets *sets)
{
	for (size_t key = 0; key < sets->keys_cnt; key++) {
		const struct set *set = &sets->keys[key];

		if (!bits_are_subset(&set->acknowledged, &set->first_read))
			return false;
	}
	return !sets->reads_differ;
}

bool
sets_are_mixed(const struct sets *sets)
{
	return sets->are_mixed;
}
