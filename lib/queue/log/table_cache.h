/*
 * table_cache: the tables of the compact segments that a reader has left.
 *
 * A consumer of an old queue goes back and forth between its lagging keys and
 * the new messages.  A table can have megabytes, too many to read each time.
 *
 * Memory:  At most 8 MiB.  The table that was put first is dropped first.
 */
#ifndef LIB_QUEUE_LOG_TABLE_CACHE_H
#define LIB_QUEUE_LOG_TABLE_CACHE_H

#include <stddef.h>
#include <stdint.h>

#define SHELF_TABLES_MAX	16

struct wal_run {
	uint64_t pos, len, off;		/* logical offset, bytes, file offset */
};

/* A segment may be replaced, so its base alone does not identify a table. */
struct shelf_label {
	uint64_t base;
	size_t runs_cnt;
	uint32_t checksum;
};

/* It starts zeroed. */
struct shelf {
	struct {
		struct shelf_label label;
		struct wal_run *runs;
	} tables[SHELF_TABLES_MAX];
	size_t tables_cnt, runs_cnt;
};

/* The shelf takes over the runs, and may free them at once. */
void	shelf_put(struct shelf *shelf, const struct shelf_label *label,
	    struct wal_run *runs);

/* Return the runs, which are the caller's again, or NULL. */
struct wal_run *shelf_take(struct shelf *shelf,
	    const struct shelf_label *label);

void	shelf_clear(struct shelf *shelf);

#endif /* LIB_QUEUE_LOG_TABLE_CACHE_H */
