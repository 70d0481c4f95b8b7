/* run_table_cache: keep the run tables of recently read compact segments. */

#include "run_table_cache.h"

#include <stdlib.h>
#include <string.h>

#define RUNS_MAX	((8U << 20) / sizeof(struct wal_run))

static struct wal_run *
remove_table(struct table_cache *cache, size_t index)
{
	struct wal_run *runs = cache->tables[index].runs;

	cache->runs_cnt -= cache->tables[index].key.runs_cnt;
	cache->tables_cnt--;
	memmove(cache->tables + index, cache->tables + index + 1,
	    (cache->tables_cnt - index) * sizeof(*cache->tables));
	return runs;
}

void
table_cache_put(struct table_cache *cache, const struct table_key *key,
    struct wal_run *runs)
{
	if (key->runs_cnt > RUNS_MAX) {
		free(runs);
		return;
	}
	while (cache->tables_cnt == TABLE_CACHE_MAX ||
	    cache->runs_cnt + key->runs_cnt > RUNS_MAX)
		free(remove_table(cache, 0));
	cache->tables[cache->tables_cnt].key = *key;
	cache->tables[cache->tables_cnt].runs = runs;
	cache->tables_cnt++;
	cache->runs_cnt += key->runs_cnt;
}

struct wal_run *
table_cache_take(struct table_cache *cache, const struct table_key *key)
{
	for (size_t i = 0; i < cache->tables_cnt; i++) {
		const struct table_key *other = &cache->tables[i].key;

		if (other->base == key->base &&
		    other->runs_cnt == key->runs_cnt &&
		    other->checksum == key->checksum)
			return remove_table(cache, i);
	}
	return NULL;
}

void
table_cache_clear(struct table_cache *cache)
{
	for (size_t i = 0; i < cache->tables_cnt; i++)
		free(cache->tables[i].runs);
	cache->tables_cnt = cache->runs_cnt = 0;
}
