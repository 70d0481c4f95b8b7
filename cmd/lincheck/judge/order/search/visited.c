/*
 * visited: remember the configurations of a search, so that none is explored
 * twice.
 *
 * The table is keyed by the completed operations placed and the model's state.
 * The optional operations used are recorded apart from the key, so that one
 * visit also covers all later visits that have used more of them.
 */

#include <errno.h>
#include <stdlib.h>

#include "inside.h"

/*
 * With more optional operations than this in use, they become part of the key,
 * and a visit covers only an equal one.
 */
#define USED_MAX	256

#define TABLE_MIN	256

/* These are the offsets of the words in a usage record. */
enum { RECORD_NEXT, RECORD_PAIRS_CNT, RECORD_PAIRS };

struct search_visit {
	uint64_t fingerprint[2];
	/* The newest usage record, or NONE if the entry needs none. */
	uint32_t first_record;
};

static bool
is_free_entry(const struct search_visit *entry)
{
	return entry->fingerprint[0] == 0 && entry->fingerprint[1] == 0;
}

/* Return the entry with this fingerprint, or the free one where it belongs. */
static struct search_visit *
find_table_entry(struct search_visit *table, size_t cap,
    const uint64_t fingerprint[2])
{
	size_t at = fingerprint[0] % cap;

	while (!is_free_entry(&table[at]) &&
	    (table[at].fingerprint[0] != fingerprint[0] ||
	    table[at].fingerprint[1] != fingerprint[1]))
		at = at + 1 == cap ? 0 : at + 1;
	return &table[at];
}

static int
grow_table_if_half_full(struct search *search)
{
	struct search_visited *visited = &search->visited;
	struct search_budget *budget = &search->budget;
	size_t cap = visited->cap * 2 + TABLE_MIN;
	struct search_visit *table;

	if (visited->cnt * 2 < visited->cap)
		return 0;
	if (budget->bytes + cap * sizeof(*table) > budget->limit->memory_max) {
		errno = ENOMEM;
		return -1;
	}
	table = calloc(cap, sizeof(*table));
	if (table == NULL)
		return -1;
	for (size_t i = 0; i < visited->cap; i++) {
		const struct search_visit *old = &visited->table[i];

		if (!is_free_entry(old))
			*find_table_entry(table, cap, old->fingerprint) = *old;
	}
	budget->bytes += (cap - visited->cap) * sizeof(*table);
	free(visited->table);
	visited->table = table;
	visited->cap = cap;
	return 0;
}

/* Return true if each class is now used at least as often as in the record. */
static bool
is_covered_by_earlier_visit(const struct search_optional *optional,
    const uint32_t *record)
{
	for (uint32_t i = 0; i < record[RECORD_PAIRS_CNT]; i++) {
		uint32_t class = record[RECORD_PAIRS + 2 * i];
		uint32_t count = record[RECORD_PAIRS + 2 * i + 1];

		if (optional->classes[class].used < count)
			return false;
	}
	return true;
}

/* Return true if an earlier visit covers this one, or the search must stop. */
static bool
can_skip_visit(struct search *search, const struct search_visit *entry)
{
	const uint32_t *words = search->visited.usage.words;
	uint32_t at = entry->first_record;

	/* Pruning: the same configuration would fail in the same way. */
	if (at == NONE)
		return true;
	for (; at != NONE; at = words[at + RECORD_NEXT]) {
		/*
		 * Pruning: an earlier visit that had at least the same optional
		 * operations left can do everything that this one can.
		 */
		if (is_covered_by_earlier_visit(&search->optional, &words[at]))
			return true;
		if (search_must_stop(search))
			return true;
	}
	return false;
}

/* Give the entry a record of how many members of each class are used now. */
static int
record_optional_usage(struct search *search, struct search_visit *entry)
{
	const struct search_optional *optional = &search->optional;
	struct search_words *usage = &search->visited.usage;
	size_t start = usage->cnt, used_cnt = optional->used.cnt;
	uint32_t classes[USED_MAX] = { 0 };

	if (start >= NONE) {
		errno = ENOMEM;
		return -1;
	}
	for (size_t i = 0; i < used_cnt; i++)
		classes[i] = optional->used.words[i];
	qsort(classes, used_cnt, sizeof(*classes), op_compare_ids);
	/* Reserve enough zeroed words even if all the classes differ. */
	for (size_t i = 0; i < RECORD_PAIRS + 2 * used_cnt; i++)
		if (search_push_word(search, usage, 0) == -1)
			return -1;
	usage->cnt = start + RECORD_PAIRS;
	for (size_t i = 0; i < used_cnt; i++) {
		if (i > 0 && classes[i] == classes[i - 1])
			continue;
		usage->words[usage->cnt++] = classes[i];
		usage->words[usage->cnt++] = optional->classes[classes[i]].used;
		usage->words[start + RECORD_PAIRS_CNT]++;
	}
	usage->words[start + RECORD_NEXT] = entry->first_record;
	entry->first_record = (uint32_t)start;
	return 0;
}

int
search_mark_visited(struct search *search)
{
	struct search_visited *visited = &search->visited;
	bool is_usage_in_key = search->optional.used.cnt > USED_MAX;
	struct search_visit *entry;
	uint64_t key[2] = { 0 };

	if (grow_table_if_half_full(search) == -1)
		return -1;
	for (int i = 0; i < 2; i++) {
		key[i] = search->order.fingerprint[i] +
		    search->machine.fingerprint[i];
		if (is_usage_in_key)
			key[i] += search->optional.fingerprint[i];
	}
	/* A fingerprint of zero would look like a free entry. */
	key[1] |= 1;
	entry = find_table_entry(visited->table, visited->cap, key);
	if (is_free_entry(entry)) {
		*entry = (struct search_visit){ { key[0], key[1] }, NONE };
		visited->cnt++;
	} else if (can_skip_visit(search, entry)) {
		return 0;
	}
	search->budget.limit->states++;
	if (search->optional.classes_cnt == 0 || is_usage_in_key)
		return 1;
	return record_optional_usage(search, entry) == -1 ? -1 : 1;
}
