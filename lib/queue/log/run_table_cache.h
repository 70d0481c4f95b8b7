/*
 * run_table_cache: keep the run tables of recently read compact segments.
 *
 * A consumer of an old queue goes back and forth between its lagging keys and
 * the new messages.  A table can have megabytes, too many to read each time.
 *
 * Memory:  At most 8 MiB.  The table that was put first is dropped first.
 */
#ifndef LIB_QUEUE_LOG_RUN_TABLE_CACHE_H
#define LIB_QUEUE_LOG_RUN_TABLE_CACHE_H

#include <stddef.h>
#include <stdint.h>

#define TABLE_CACHE_MAX	16

/* A run is a range of the log that survived the compaction of its segment. */
struct wal_run {
	uint64_t pos, len, off;		/* logical offset, bytes, file offset */
};

/* A segment may be replaced, so its base alone does not identify a table. */
struct table_key {
	uint64_t base;
	size_t runs_cnt;
	uint32_t checksum;
};

/* A zeroed cache is empty and ready for use. */
struct table_cache {
	struct {
		struct table_key key;
		struct wal_run *runs;
	} tables[TABLE_CACHE_MAX];
	size_t tables_cnt, runs_cnt;
};

/*
 * Add a table.  The cache becomes the owner of runs, and may free it at once.
 */
void	table_cache_put(struct table_cache *cache, const struct table_key *key,
	    struct wal_run *runs);

/* Remove a table and return it for the caller to free, or return NULL. */
struct wal_run *table_cache_take(struct table_cache *cache,
	    const struct table_key *key);

void	table_cache_clear(struct table_cache *cache);

#endif /* LIB_QUEUE_LOG_RUN_TABLE_CACHE_H */
